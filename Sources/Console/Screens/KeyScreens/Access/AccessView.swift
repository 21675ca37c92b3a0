import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension AccessScreen {
    func layout(_ body: Rect) -> AccessLayout {
        AccessLayout(
            body: body, users: state.control?.users.count ?? 0, roles: state.control?.roles.count ?? 0,
            rights: state.rightList.count + rightRemarks.count, enlarged: enlargedPanel)
    }

    package func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout(body)
        return [(.users, layout.users), (.roles, layout.roles), (.rights, layout.rights), (.test, layout.test)]
    }

    package func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        var rest = inside
        if panel == .test { _ = rest.takeTop(1) }
        if panel == .rights, rest.rows > 2 { _ = rest.takeBottom(rightRemarks.count) }
        return rest
    }

    package func draw(_ canvas: inout Canvas, _ body: Rect) {
        let layout = layout(body)
        drawUsers(&canvas, layout.users)
        drawRoles(&canvas, layout.roles)
        drawRights(&canvas, layout.rights)
        drawPermissions(&canvas, layout.matrix)
        drawTest(&canvas, layout.test)
    }

    // MARK: The sentence

    /// Whether users have to log in, the user of this console, and what the servers refused to it.
    package var sentence: Sentence {
        guard problems.first?.isUrgent != true, let control = state.control else { return clusterSentence }
        if let failure = control.failure {
            let facts: [[Span]] = control.isComplete ? [.text(age, .warn, keys: ["F5"])] : []
            return Sentence(replay == nil ? .bad : .neutral, failure, facts: facts)
        }
        switch control.isEnabled {
        case false?:
            let effect = "Every client may read and change everything"
            return Sentence(
                cluster.kind == .playground ? .neutral : .warning, "Authentication is OFF. \(effect), also users and roles.", "Authentication is OFF. \(effect).",
                "Authentication is OFF.",
                facts: mode == .readOnly ? [] : [[Span("O", .key, .bold), Span(" turns it on", .dim)]])
        case true? where control.you == nil && !control.refusals.isEmpty:
            return Sentence(
                .warning, "Authentication is ON, and this console has not logged in.", "Authentication is ON.", facts: [[Span("i", .key, .bold), Span(" logs in", .dim)]])
        case true?:
            let refused = control.refusals.joined(separator: ", ")
            let you = control.you.map { "You are \($0)." } ?? "Your certificate names you."
            return Sentence(
                .good, "Authentication is ON. \(you)", "Authentication is ON.", facts: [.text(age, .dim, keys: ["F5"])],
                next: refused.isEmpty ? nil : Sentence.Line(tone: .warning, texts: ["The cluster refused to show: \(refused)"]))
        case nil: return clusterSentence
        }
    }

    private var age: String {
        guard let read = state.heardAt else { return "reading…" }
        // Some servers count changes. Those are asked all the time.
        if state.control?.revision != nil, now.since(read) < .seconds(30) { return "live" }
        return "as of \(Format.age(now.since(read))) ago, F5 reads again"
    }

    // MARK: Users and roles

    private func drawUsers(_ canvas: inout Canvas, _ rect: Rect) {
        let width = min(24, max(10, (rect.columns - 2) * 2 / 5)), control = state.control
        let columns: [Column<AccessControl.User>] = [
            Column("", width, rank: 0) { .text($0.name.text, $0.name == control?.you ? .accent : .text) },
            Column("", 8, rank: 1, isFlexible: true) { user in
                let roles = user.roles.map { $0.isEmpty ? "no role" : $0.map(\.text).joined(separator: " ") } ?? (control?.isComplete == true ? "not asked" : "…")
                return .text(roles, user.roles?.isEmpty == false ? .dim : .faint)
            },
        ]
        drawList(
            &canvas, rect, .users, title: [Span("Users", .title, .bold)], right: count(state.users.count, of: control?.users.count),
            keys: [Span("/", .key, .bold), Span(" filter", .faint)],
            Table(state.users, columns, empty: emptyLines("no users", state.userList.isFiltered, in: .users)))
    }

    private func count(_ shown: Int, of all: Int?) -> [Span] {
        // A list that was refused or not read is not known to be empty.
        if all == 0, state.control?.refusals.isEmpty == false || state.control?.failure != nil { return [] }
        return all.map { [Span(shown == $0 ? Format.count($0) : "\(Format.count(shown)) of \(Format.count($0))", .dim)] } ?? []
    }

    private func emptyLines(_ none: String, _ isFiltered: Bool, in own: Panel) -> [[Span]] {
        guard let control = state.control else { return [[Span("reading…", .dim)]] }
        guard control.failure == nil else { return [[Span("not read", .dim)]] }
        if isFiltered { return [[Span("no name matches", .dim)]] }
        guard control.refusals.isEmpty else { return [[Span("not shown to you", .dim)]] }
        // The key adds to the list that has the focus.
        let hint = [Span(key: "A", isOff: mode == .readOnly), Span(" adds one", .dim)]
        return [[Span(none, .dim)]] + (panel == own ? [hint] : [])
    }

    private func drawRoles(_ canvas: inout Canvas, _ rect: Rect) {
        let isComplete = state.control?.isComplete == true
        let columns: [Column<AccessControl.Role>] = [
            Column("", rect.columns - 4, rank: 0) { role in
                let rights = role.rights.map { $0.isEmpty ? "nothing yet" : Format.plural(Int64($0.count), "permission") } ?? (isComplete ? "not asked" : "…")
                let facts = role.name == .root ? "everything" : rights, room = rect.columns - 4
                let name = Format.fitted(role.name.text, room - facts.cellWidth - 1)
                return .spans([Span(name, .text), Span(facts.leftPadded(room - name.cellWidth), role.rights?.isEmpty == false ? .dim : .faint)])
            }
        ]
        drawList(
            &canvas, rect, .roles, title: [Span("Roles", .title, .bold)], right: count(state.roles.count, of: state.control?.roles.count),
            Table(state.roles, columns, empty: emptyLines("no roles", state.roleList.isFiltered, in: .roles)))
    }

    // MARK: Rights

    private func drawRights(_ canvas: inout Canvas, _ rect: Rect) {
        let name = subjectName ?? "", isUser = state.subject == .user, kind = isUser ? "User" : "Role"
        let separator = others[KeysScreen.self].separator
        func keys(_ row: AccessState.RightRow) -> String { (row.right?.rangeText ?? row.note ?? "") + (row.right?.neighbour(separator: separator) != nil ? "  !" : "") }
        // The role is near the keys that it gives.
        let longest = state.rights.map { keys($0).cellWidth }.max() ?? 0
        let columns: [Column<AccessState.RightRow>] = [
            Column("MAY", 3, rank: 0) { .text($0.right?.kind.letters ?? ($0.role == .root ? "rw" : "—")) },
            Column("KEYS", min(max(28, longest + 2), max(14, rect.columns - 28)), rank: 1) { .text(keys($0), $0.right == nil ? .dim : .text) },
            Column("BY ROLE", 16, rank: 2, isFlexible: true) { .text($0.role.text, .dim) },
        ]
        let isKnown = isUser ? state.user?.roles != nil : state.role?.rights != nil
        var empty = !isKnown ? "not known" : isUser ? "no role: this user may read and write nothing" : "no permission yet"
        if !isUser, state.role?.name == .root { empty = "holders of this role may do everything" }
        let inside = drawList(
            &canvas, rect, .rights, title: [Span(name.isEmpty ? kind : "\(kind) ", .title, .bold), Span(Format.fitted(name, max(8, rect.columns / 2)), .text, .bold)],
            right: rightFacts, keys: name.isEmpty ? [] : [Span(key: "E", isOff: mode == .readOnly), Span(isUser ? " roles" : " adds a permission", .faint)],
            Table(state.rights, isUser ? columns : Array(columns.dropLast()), empty: name.isEmpty ? [[]] : [[Span(empty, .dim)]]))
        for (index, line) in rightRemarks.enumerated() { canvas.spans(line, inside.column, inside.endRow - rightRemarks.count + index, width: inside.columns) }
    }

    private var rightFacts: [Span] {
        guard let control = state.control, state.subject == .role, let role = state.role else { return [] }
        let holders = control.holders(of: role.name)
        if holders.isEmpty, !state.knowsAllHolders { return [Span("its users are not known", .dim)] }
        return [Span(holders.isEmpty ? "no user has it" : "used by \(Self.list(holders))", .dim)]
    }

    /// A prefix without its separator is the usual way to give more than was meant.
    private var rightRemarks: [[Span]] {
        for row in state.rights {
            guard let right = row.right, let neighbour = right.neighbour(separator: others[KeysScreen.self].separator) else { continue }
            return [[Span("! \(right.rangeText) covers \(Format.text(neighbour)), too", .warn)]]
        }
        return []
    }

    // MARK: Users and keys

    /// The users in sight, and their rights on each range of keys that a role names.
    private func drawPermissions(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        var area = canvas.panel(rect, title: [Span("Users and keys", .title, .bold)], right: [Span("r reads, w writes", .dim)])
        guard let control = state.control else { return }
        var known: Set<KeyRange> = []
        let ranges = control.roles.flatMap { $0.rights ?? [] }.filter { known.insert($0.range).inserted }
        guard control.isComplete || !ranges.isEmpty else { return }
        if ranges.isEmpty { return drawPlaceholder(&canvas, area, control.refusals.isEmpty ? "No role has a permission yet." : "The permissions are not shown to you.") }
        _ = area.takeTop(1)
        var columns = [
            Column<AccessControl.User>("USER", min(24, max(8, state.users.prefix(200).map(\.name.text.cellWidth).max() ?? 8)), rank: 0) { user in
                .text(user.name.text, user.name == state.user?.name ? .title : .text, user.name == state.user?.name ? .bold : [])
            }
        ]
        for (index, right) in ranges.enumerated() {
            let width = min(22, max(4, right.rangeText.cellWidth))
            columns.append(
                Column(Format.fittedTail(right.rangeText, width), width, rank: index + 1) { user in
                    let read = control.verdict(on: right.range, for: .read, by: user).extent, write = control.verdict(on: right.range, for: .write, by: user).extent
                    if read == .unknown || write == .unknown { return .text("?", .dim) }
                    let letters = (read == .all ? "r" : "") + (write == .all ? "w" : "")
                    return letters.isEmpty ? read == .part || write == .part ? .text("part", .dim) : .text(nil) : .text(letters)
                })
        }
        canvas.list(Table(state.users.dropFirst(state.userList.top), columns), ListCursor(isPage: true), area)
    }

    // MARK: Who may do what

    private func drawTest(_ canvas: inout Canvas, _ rect: Rect) {
        let isOff = state.control?.isEnabled == false
        let facts = isOff ? [Span("once authentication is on", .warn)] : [Span("t", .key, .bold), Span(" types a key, ", .faint), Span("p", .key, .bold), Span(" in Keys", .faint)]
        var remark = Span(""), keys: KeyRange?
        do {
            let tested = try testedKeys(), bounds = KeyBounds(tested)
            remark = Span(bounds.isOneKey ? "this key" : bounds.isEverything ? "every key · t names one" : "all keys below it", .faint)
            keys = tested
        } catch { remark = Span(error.description, .warn) }
        let users = keys == nil || state.control == nil ? [] : state.users
        func verdict(_ user: AccessControl.User, _ act: AccessControl.Operation) -> AccessControl.Verdict { state.control!.verdict(on: keys!, for: act, by: user) }
        let columns: [Column<AccessControl.User>] = [
            Column("USER", min(24, max(12, (rect.columns - 2) / 5)), rank: 0) { .text($0.name.text) },
            Column("READ", 5, rank: 1) { word(verdict($0, .read)) }, Column("WRITE", 5, rank: 2) { word(verdict($0, .write)) },
            Column("BECAUSE", 20, rank: 3, isFlexible: true) { .text(reason($0, verdict($0, .read), verdict($0, .write)), .dim) },
        ]
        let inside = drawList(
            &canvas, rect, .test, title: [Span("Effective access", .title, .bold)], right: facts, Table(users, columns))
        guard !inside.isEmpty else { return }
        let field = Self.button { screen in
            screen.panel = .test
            screen.state.isTyping = true
        }
        canvas.button(Rect(column: inside.column, row: inside.row, columns: inside.columns, rows: 1), field)
        canvas.text("key", inside.column, inside.row, .ink(.dim))
        let x = inside.column + 5, width = inside.columns / 2
        if state.test.isEmpty, !state.isTyping {
            canvas.spans([remark], x, inside.row, width: inside.columns - 5)
            return
        }
        if state.isTyping, overlay == nil { canvas.field(state.test, x, inside.row, width: width) } else { canvas.text(state.test.text, x, inside.row, width: width, .ink(.match)) }
        canvas.spans([remark], x + width + 2, inside.row, width: inside.endColumn - x - width - 2)
    }

    private func word(_ verdict: AccessControl.Verdict) -> TableCell {
        switch verdict.extent {
        case .all: .text("yes", .ok, .bold)
        case .part: .text("part", .text, .bold)
        case .none: .text("no", .dim, .bold)
        case .unknown: .text("?", .dim, .bold)
        }
    }

    /// The role and the range that give it, or why nothing does.
    private func reason(_ user: AccessControl.User, _ read: AccessControl.Verdict, _ write: AccessControl.Verdict) -> String {
        guard let roles = user.roles else { return "its roles are not known" }
        if read.extent == .unknown || write.extent == .unknown { return "the permissions of its roles are not known" }
        var grounds: [AccessControl.Ground] = []
        // What allows writing often allows reading, too: then it is the shorter reason.
        let isBoth = read.extent == write.extent && write.grounds.allSatisfy { $0.right?.kind != .write }
        for ground in (isBoth ? [] : read.grounds) + write.grounds where !grounds.contains(ground) { grounds.append(ground) }
        if !grounds.isEmpty {
            return grounds.map { ground in ground.right.map { "\(ground.role) \($0.kind.letters) \($0.rangeText)" } ?? "role \(ground.role)" }.joined(separator: " + ")
        }
        if roles.isEmpty { return "it has no role" }
        let all = roles.flatMap { name in (state.control?.role(name)?.rights ?? []).map { "\(name) \($0.kind.letters) \($0.rangeText)" } }
        return all.count <= 2 && !all.isEmpty ? "it has only \(all.joined(separator: " + "))" : "none of its \(Format.plural(Int64(all.count), "permission")) covers it"
    }
}
