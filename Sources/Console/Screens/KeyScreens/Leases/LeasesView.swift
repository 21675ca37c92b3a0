import Base
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension LeasesScreen {
    /// The keys that are about to be deleted since their lease was not renewed.
    package var sentence: Sentence {
        guard let list = state.list, list.failure == nil || !list.ids.isEmpty, problems.first?.isUrgent != true else { return dataSentence }
        if let (id, left) = endangered, let fact = state.facts[id] {
            let keys = fact.keys.map { $0.count == 0 ? "It has no keys" : "\(Format.plural(Int64($0.count), "key")) will be deleted" } ?? "Its keys will be deleted"
            let silence = fact.silentSeconds(at: now).map { ", not renewed for \(LeaseText.age($0))" } ?? ""
            return Sentence(.warning, "Lease …\(LeaseText.short(id)) ends in \(left) s\(silence). \(keys).", "A lease ends in \(left) s. \(keys).", "\(keys) in \(left) s")
        }
        if list.count == 0, case .keys(let scanned, _, _) = list.source {
            let read = Format.plural(scanned, "key")
            return Sentence(.neutral, "No lease on the \(read) read. This user may not list leases.", "No lease found.")
        }
        if list.count == 0 { return Sentence(.neutral, "No key has a lease, so no key will expire.", "No leases.") }
        if list.count == 1, let id = list.ids.first, state.facts[id]?.isGone == true { return Sentence(.neutral, "The only lease has ended.") }
        let count = "\(Format.plural(Int64(list.count), "lease"))."
        guard state.order == .ends, !state.isReversed, !state.leases.isFiltered,
            let next = soonestEnd
        else {
            return Sentence(.neutral, count)
        }
        return Sentence(
            .neutral, "\(count) The next one ends in \(LeaseText.seconds(next)) unless its client renews it.", "\(count) The next one ends in \(LeaseText.seconds(next)).", count)
    }

    /// The rows were sorted when the list was read, and leases have been renewed since then.
    private var soonestEnd: Int64? {
        let first = state.rows.prefix(max(1, state.leases.visible)).compactMap { state.facts[$0] }
        return first.filter { !$0.isGone }.compactMap { $0.leftSeconds(at: now) }.min()
    }

    /// The first visible lease that ends within seconds, and should have been renewed.
    private var endangered: (id: LeaseID, leftSeconds: Int64)? {
        for id in state.rows.dropFirst(state.leases.top).prefix(state.leases.visible) {
            guard let fact = state.facts[id], !fact.isGone, state.isSilent(fact),
                let left = fact.leftSeconds(at: now), left < 10
            else { continue }
            return (id, left)
        }
        return nil
    }

    private func layout(in body: Rect) -> LeasesLayout {
        // A refusal has two lines.
        let keyRows = max(state.selectedFacts?.keys?.refusal == nil ? 1 : 2, state.keys.rows.count)
        let filterRows = state.keys.cursor.showsFilter ? 1 : 0
        return LeasesLayout(body: body, keyRows: keyFacts.count + 1 + keyRows + filterRows, enlarged: enlargedPanel)
    }

    package func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout(in: body)
        return [(.leaseList, layout.list), (.leaseKeys, layout.keys)]
    }

    /// The facts about the lease are above its keys.
    package func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        var rest = inside
        if panel == .leaseKeys { _ = rest.takeTop(min(rows(of: keyFacts, inside.columns).count + 1, rest.rows - 1)) }
        return rest
    }

    package func draw(_ canvas: inout Canvas, _ body: Rect) {
        let layout = layout(in: body)
        drawLeases(&canvas, layout.list)
        drawKeys(&canvas, layout.keys)
        drawGroups(&canvas, layout.groups)
    }

    // MARK: The list

    private func drawLeases(_ canvas: inout Canvas, _ rect: Rect) {
        var facts: [Span] = []
        if let list = state.list, list.failure == nil || !list.ids.isEmpty {
            facts = [Span(state.leases.isFiltered ? "\(Format.count(state.rows.count)) of \(Format.count(list.count))" : Format.count(list.count), .dim)]
            if list.count > 0 { facts.append(Span(" · \(state.order.rawValue)", .dim)) }
            if state.isReversed { facts.append(Span(", reversed", .dim)) }
        }
        var title = [Span("Leases", .title, .bold)]
        if case .keys? = state.list?.source { title.append(Span(" · of readable keys", .dim)) }
        drawList(
            &canvas, rect, .leaseList, title: title, right: facts, keys: listFooter, hint: remark ?? [], Table(state.rows, columns(room: rect.columns - 4), empty: emptyLines))
    }

    /// How many leases have been read, until all have.
    private var listFooter: [Span] {
        if !state.unread.isEmpty, let all = state.list?.ids.prefix(LeasesState.factLimit).count {
            return [Span("read \(Format.count(all - state.unread.count)) of \(Format.count(all))…", .warn)]
        }
        if state.isCut { return [Span("some leases or keys are not read", .warn)] }
        guard !state.rows.isEmpty else { return [] }
        let asked = state.askedCount
        let filter = [Span("/", .key, .bold), Span(" filter", .faint)]
        return asked >= state.rows.count ? filter : [Span("read \(Format.count(asked)) of \(Format.count(state.rows.count)): the visible ones · ", .faint)] + filter
    }

    private var emptyLines: [[Span]] {
        guard let list = state.list else { return [[Span(hasClusterData && cluster.connection == .connected ? "loading…" : connectionText, .dim)]] }
        if let failure = list.failure {
            return [[Span(failure, replay == nil ? .bad : .dim)]]
                + (replay == nil
                    ? [[Span("retries automatically; ", .dim), Span("F5", .key, .bold), Span(" now", .dim)]] : [])
        }
        if state.leases.isFiltered {
            let none = state.isCut ? "no match in what was read" : "no lease has this in its ID or its keys"
            return [[Span(state.unread.isEmpty ? none : "searching…", .dim)]]
        }
        return [
            [Span("A key that is put with a lease is deleted when the lease ends.", .dim)],
            [Span(key: "A", isOff: mode == .readOnly), Span(" grants one", .dim)],
            shopOffer,
        ].compactMap(\.self)
    }

    private func columns(room: Int) -> [Column<LeaseID>] {
        /// A cell that needs the lease's answer: `…` before it, `?` where it failed.
        func cell(_ id: LeaseID, _ slot: Slot = .dim, _ text: (LeaseFacts) -> (String, Slot)?) -> TableCell {
            guard let fact = state.facts[id] else { return .text("…", slot) }
            return text(fact).map { .text($0.0, $0.1) } ?? .text(fact.failure == nil ? "…" : "?", slot)
        }
        func urgency(_ fact: LeaseFacts) -> Slot? {
            state.isSilent(fact) ? fact.leftSeconds(at: now) ?? 0 < 10 ? .bad : .warn : nil
        }
        let idWidth = room >= 100 ? 16 : 8
        var times: [Column<LeaseID>] = [
            Column("TTL", 6, .right, rank: 5) { cell($0) { $0.state.map { ($0.leftSeconds < 0 ? "—" : LeaseText.seconds($0.grantedSeconds), .dim) } } },
            Column("LEFT", 6, .right, rank: 1) { id in
                cell(id, .faint) { fact in fact.isGone ? ("ended", .dim) : fact.leftSeconds(at: now).map { (LeaseText.seconds($0), urgency(fact) ?? .text) } }
            },
            Column("", 8, rank: 6) { id in
                guard let fact = state.facts[id], !fact.isGone, let left = fact.leftSeconds(at: now), let granted = fact.state?.grantedSeconds else { return .empty }
                return .drawing { $0.gauge(Int(min(left, granted)), of: Int(max(1, granted)), $1.column, $1.row, width: $1.columns, .ink(urgency(fact) ?? .dim)) }
            },
            Column("KEYS", 5, .right, rank: 3) { cell($0, .faint) { $0.keys.map { ($0.refusal == nil ? Format.short($0.count) : "?", $0.count == 0 ? .dim : .text) } } },
            Column("RENEWED", 13, rank: 4) { id in
                guard let fact = state.facts[id], !fact.isGone, let silent = fact.silentSeconds(at: now) else { return .empty }
                if state.renewing.contains(id) { return .text("from here", .accent) }
                return urgency(fact).map { .text("silent \(LeaseText.age(silent))", $0) } ?? .text("\(LeaseText.age(silent)) ago", .dim)
            },
        ]
        if room >= 100 {
            let end = Column<LeaseID>("ENDS AT", 8, rank: 7) { id in
                cell(id, .faint) { fact in fact.isGone ? ("", .dim) : fact.endsAt.map { (Format.clock($0, zone: timeZone), .dim) } }
            }
            times.insert(end, at: 3)
        }
        let known = knownRoles
        func role(_ id: LeaseID) -> Role? {
            // The keys `NAME/LEASE` prove their order, but not that a program uses them as a lock.
            let queue = state.facts[id]?.keys?.queue
            return known[id] ?? queue.map { Role(text: $0.isFirst ? "oldest key" : "later key", name: $0.name) }
        }
        let keys = Column<LeaseID>("WHICH KEYS", 14, rank: 2, isFlexible: true) { id in
            // A narrow table has no column for renewals.
            let sign = room < 60 && state.facts[id].map(state.isSilent) == true ? "silent " : ""
            return .fitted { [Span(sign, .warn), Span(names(of: id, lock: role(id)?.name, room: $0 - sign.count), .dim)] }
        }
        let inSight = state.rows.dropFirst(state.leases.top).prefix(state.leases.visible)
        let roleWidth = inSight.compactMap { role($0)?.text.cellWidth }.max()
        let roles = roleWidth.map { [Column<LeaseID>("ROLE", max(5, $0), rank: 1) { role($0)?.cell ?? .empty }] } ?? []
        let holderWidth = state.holders.values.map(\.cellWidth).max()
        let ids = Column<LeaseID>("LEASE", idWidth, rank: holderWidth == nil ? 0 : 5) { id in
            .text(String(EtcdctlText.lease(id).leftPadded(16).suffix(idWidth)), state.facts[id] == nil ? .dim : .text)
        }
        // Without a ledger, the ID is the only name of a lease.
        guard let holderWidth else { return [ids] + roles + [keys] + times }
        let holders = Column<LeaseID>("HOLDER", holderWidth.clamped(to: 8...20), rank: 0) { id in
            state.holders[id].map { name in .fitted { [Span(Format.fittedMiddle(name, $0), .text)] } }
                ?? .text(LeaseText.short(id), .dim)
        }
        return [holders] + roles + [keys] + times + [ids]
    }

    /// The purpose of a lease's keys.
    private struct Role {
        var text: String
        /// Of the lock or the queue.
        var name: Key?
        var slot = Slot.dim

        var cell: TableCell { .text(text, slot) }
    }

    /// The roles that the client statistics show. A lease that is not renewed only limits the life of its keys.
    private var knownRoles: [LeaseID: Role] {
        var roles: [LeaseID: Role] = [:]
        for program in clients.programs where !program.isObserver {
            for lease in program.liveLeases(at: now) where lease.renewals > 0 && !lease.keys.isEmpty {
                roles[lease.id] = Role(text: "registered")
            }
        }
        let claims = clients.locks.claims
        for (claim, isHeld) in claims where !isHeld {
            roles[claim.lock.lease] = Role(text: "waits", name: claim.lock.name)
        }
        for (claim, isHeld) in claims where isHeld {
            roles[claim.lock.lease] = Role(text: "holds lock", name: claim.lock.name, slot: .leader)
        }
        return roles
    }

    /// A lock has its name, and several keys of one directory have that.
    private func names(of id: LeaseID, lock: Key?, room: Int) -> String {
        if let lock { return Format.fitted(key: Format.text(lock), room) }
        guard let keys = state.facts[id]?.keys, let first = keys.first.first else {
            return state.facts[id]?.keys?.refusal == nil ? "" : "may not be read"
        }
        let all = keys.first.prefix(3).map { Format.text($0) }.joined(separator: "  ")
        if all.cellWidth <= room, keys.count <= 3 { return all }
        let directory = Key(Array(first.bytes.prefix(first.bytes.lastIndex(of: UInt8(ascii: "/")).map { $0 + 1 } ?? 0)))
        let isShared = keys.count > 1 && !directory.bytes.isEmpty && keys.first.allSatisfy { $0.hasPrefix(directory) }
        return Format.fitted(key: isShared ? Format.text(directory) + "*" : Format.text(first), room)
    }

    /// The most important of what there is to say.
    private var remark: [Span]? {
        if let failure = state.list?.failure, !state.rows.isEmpty {
            return [Span("▲ this list is old: \(failure)", .warn)]
        }
        guard let list = state.list, list.failure == nil else { return nil }
        switch list.source {
        case .keys(let scanned, let isComplete, let refusal):
            return [Span("cannot list all: \(Self.reason(refusal))" + (isComplete ? "" : "; read \(Format.plural(scanned, "key"))"), .warn)]
        case .leader, .member: return nil
        }
    }

    /// "etcdserver: permission denied" says enough without its first word.
    private static func reason(_ text: String) -> String { text.hasPrefix("etcdserver: ") ? String(text.dropFirst(12)) : text }

    // MARK: Leases of a kind

    /// The leases that were granted for the same time. Most often they belong to the same program.
    private struct Group {
        var seconds: Int64
        var leases = 0, keys = 0, silent = 0
        var renewedEvery: Int64?
    }

    private func drawGroups(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        // Times that read the same share a row.
        var groups: [String: Group] = [:]
        for fact in state.facts.values where !fact.isGone {
            guard let granted = fact.state?.grantedSeconds else { continue }
            var group = groups[LeaseText.seconds(granted)] ?? Group(seconds: granted)
            group.seconds = min(group.seconds, granted)
            group.leases += 1
            group.keys += fact.keys?.count ?? 0
            if state.isSilent(fact) { group.silent += 1 }
            // Leases that are never renewed have any age, which would suggest an interval of about their TTL.
            let likely: Int64? = state.expectedSeconds(fact).flatMap { $0 <= granted / 2 ? $0 : fact.intervalSeconds }
            group.renewedEvery = [likely, group.renewedEvery].compactMap(\.self).max()
            groups[LeaseText.seconds(granted)] = group
        }
        let count = state.list?.count ?? 0, known = groups.values.reduce(0) { $0 + $1.leases }
        let columns: [Column<Group>] = [
            Column("TTL", 6, .right, rank: 0) { .text(LeaseText.seconds($0.seconds)) }, Column("LEASES", 6, .right, rank: 1) { .text(Format.count($0.leases), .dim) },
            Column("KEYS", 6, .right, rank: 2) { .text(Format.count($0.keys), .dim) },
            Column("RENEWED", 12, .right, rank: 4) {
                .text($0.renewedEvery.map { "every \(LeaseText.age($0))" }, .dim)
            },
            Column("SILENT", 6, .right, rank: 3) { .text(Format.count($0.silent), $0.silent > 0 ? .warn : .dim) },
        ]
        let inside = canvas.panel(
            rect, title: [Span("By time to live", .title, .bold)], right: known < count ? [Span("the \(Format.count(known)) that were read", .dim)] : [])
        var area = inside
        _ = area.takeTop(1)
        canvas.list(Table(groups.values.sorted { ($1.leases, $0.seconds) < ($0.leases, $1.seconds) }, columns), ListCursor(isPage: true), area)
    }

    // MARK: Its keys

    /// The time that is left, and the effect of the end.
    private var keyFacts: [[Span]] {
        guard let id = state.selected else { return [] }
        guard let fact = state.facts[id], let lease = fact.state else {
            return [[Span(state.facts[id]?.failure ?? "asking…", state.facts[id]?.failure == nil ? .faint : .bad)]]
        }
        if fact.isGone { return [[Span("this lease has ended", .warn)], [Span("its keys are deleted", .dim)]] }
        let left = fact.leftSeconds(at: now).map(LeaseText.seconds) ?? "…"
        let isSilent = state.isSilent(fact)
        var lines: [[Span]] = [
            [
                Span("\(left) left", isSilent ? .warn : .text, .bold),
                Span(" of \(LeaseText.seconds(lease.grantedSeconds))", .dim),
            ]
        ]
        if let holder = state.holders[id] { lines.append([Span("held by ", .dim), Span(holder, .text)]) }
        if state.renewing.contains(id) {
            lines.append([Span("renewed by this console", .accent)])
        } else if let silent = fact.silentSeconds(at: now) {
            lines.append([Span("renewed or granted \(LeaseText.age(silent)) ago", isSilent ? .warn : .dim)])
            if isSilent, let expected = state.expectedSeconds(fact) {
                lines.append([
                    Span(
                        fact.intervalSeconds == nil
                            ? "others renew every \(LeaseText.age(expected))"
                            : "it used to renew every \(LeaseText.age(expected))", .warn)
                ])
            }
        }
        if let keys = fact.keys, keys.refusal == nil {
            lines.append([Span(keys.count == 0 ? "it has no keys" : keys.count == 1 ? "expiry deletes its key" : "expiry deletes its keys", .dim)])
        }
        return lines
    }

    private func drawKeys(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let keys = state.selectedFacts?.keys
        let title = state.selected.map { [Span("Keys of ", .title, .bold), Span("…\(LeaseText.short($0))", .text, .bold)] } ?? [Span("Keys", .title, .bold)]
        var facts: [Span] = [], empty: [[Span]] = []
        if let keys, keys.refusal == nil {
            facts = [Span(keys.first.count < keys.count && keys.first.count >= 1_000 ? "first 1,000 of \(Format.count(keys.count))" : Format.count(keys.count), .dim)]
        }
        if let refusal = keys?.refusal { empty = [[Span("its keys may not be read:", .warn)], [Span(Self.reason(refusal), .warn)]] }
        let column = Column<Key>("", 10, rank: 0, isFlexible: true) { .tail(Format.text($0), .ink(.text)) }
        let inside = drawList(&canvas, rect, .leaseKeys, title: title, right: facts, Table(keys?.refusal == nil ? state.keys.rows : [], [column], empty: empty))
        drawLines(Array(keyFacts.prefix(max(0, inside.rows - 1))), &canvas, inside)
    }
}
