import QuarterdeckAuth
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Changes of users, roles and permissions, with what is said of them before and after.
struct ChangeAccess: Request, Question {
    var verb: String
    var title: String
    var lines: [[Span]]
    var steps: [AccessStep]
    var receipt: String
    var reverts: RequestID?

    private var isUndo: Bool { reverts != nil }

    func command(_ id: RequestID) -> Command { .cluster(.access(.change(id, steps))) }

    func done(_ answer: Answer, in model: inout Model) {
        AccessScreen.act(in: &model) { screen in
            let back = screen.state.control?.inverse(of: steps)
            for step in steps { screen.state.control?.apply(step) }
            screen.state.rebuild()
            let redo = back.flatMap { screen.state.control?.inverse(of: $0) }
            screen.console.undo.amend(answer.result.request) { entry in
                entry.title = receipt
                guard let back else { return }
                (entry.reversal, entry.obstacle) = (.access(steps: back, redo: redo), nil)
            }
            // Nothing has changed, as when a user gets a role that they had.
            if back?.isEmpty == true { screen.console.undo.passOver(answer.result.request) }
            let end = !isUndo && back?.isEmpty == false ? " · U undoes" : ""
            screen.say("\(receipt)\(answer.receipt)\(end)", keys: end.isEmpty ? [] : ["U"])
        }
    }

    func failed(_ message: String, in model: inout Model) {
        model.say("\(verb) failed: \(message)", .bad)
        // Some of the steps may have been taken.
        AccessScreen.act(in: &model) { $0.reload() }
    }

    func unknown(_ message: String, in model: inout Model) {
        model.say("\(verb): may or may not have happened: \(message)", .bad)
        AccessScreen.act(in: &model) { $0.reload() }
    }

    func text(_ model: Model) -> QuestionText {
        let canUndo = !isUndo && model.screens[AccessScreen.self].control?.inverse(of: steps) != nil
        return QuestionText(title, note: [Span(isUndo ? "" : canUndo ? "U undoes" : "no undo", canUndo || isUndo ? .dim : .warn)], lines + [[], sameByHand])
    }
}

extension AccessScreen {
    /// etcd has no guards for users and roles, so the undo compares them as they were last read.
    mutating func undo(_ entry: UndoEntry, _ steps: [AccessStep], redo: [AccessStep]?) {
        guard state.control?.inverse(of: steps) == redo else {
            console.undo.amend(entry.id) { $0.obstacle = "Another client has changed it since." }
            return say("cannot undo \(entry.title): another client has changed it since", .warn)
        }
        propose(
            ChangeAccess(
                verb: "undo", title: "Undo?", lines: [[Span("This undoes: \(entry.title)", .text, .bold)]],
                steps: steps, receipt: "undone: \(entry.title)", reverts: entry.id))
    }

    mutating func askDelete(_ user: AccessControl.User) {
        var lines: [[Span]] = [[Span(user.name.text, .text, .bold), Span(user.roles.map { $0.isEmpty ? "  no roles" : "  " + $0.map(\.text).joined(separator: " ") } ?? "", .dim)]]
        lines.append([Span("Its sessions end at once. Its password is lost: there is no undo.", .text)])
        if state.control?.you == user.name { lines.append([Span("This console is logged in as \(user.name): it will be refused from then on.", .bad, .bold)]) }
        let change = ChangeAccess(verb: "delete user", title: "Delete this user?", lines: lines, steps: [.deleteUser(user.name)], receipt: "user \(user.name) deleted")
        overlay = Confirmation(change, proof: Self.proof(user.name.text))
    }

    mutating func askDelete(_ role: AccessControl.Role) {
        let holders = state.control?.holders(of: role.name) ?? []
        let isUnused: Bool = holders.isEmpty && state.knowsAllHolders
        let lines: [[Span]] = [
            [Span(role.name.text, .text, .bold), Span(role.rights.map { "  \(Format.plural(Int64($0.count), "permission"))" } ?? "", .dim)],
            [Span(isUnused ? "No user has it." : "Revoked from \(affected(holders)).", isUnused ? .dim : .warn)],
        ]
        let change = ChangeAccess(verb: "delete role", title: "Delete this role?", lines: lines, steps: [.deleteRole(role.name)], receipt: "role \(role.name) deleted")
        overlay = Confirmation(change, proof: isUnused && mode != .ask ? nil : Self.proof(role.name.text))
    }

    private func affected(_ holders: [UserName]) -> String {
        guard !state.knowsAllHolders else { return Self.list(holders) }
        return holders.isEmpty ? "its users, who are not known" : "\(Self.list(holders)), and perhaps others"
    }

    mutating func askRevoke(_ row: AccessState.RightRow) {
        if state.subject == .user, let user = state.user {
            let lines: [[Span]] = [
                [Span("\(user.name) loses what only the role \(row.role) gives.", .text)],
                state.control?.you == user.name ? [Span("This console is logged in as \(user.name).", .bad, .bold)] : [],
            ]
            overlay = Confirmation(
                ChangeAccess(
                    verb: "revoke role", title: "Revoke the role \(row.role) from \(user.name)?", lines: lines,
                    steps: [.revokeRole(row.role, from: user.name)],
                    receipt: "role \(row.role) revoked from \(user.name)"))
        } else if let right = row.right {
            let holders = state.control?.holders(of: row.role) ?? []
            let isUnused: Bool = holders.isEmpty && state.knowsAllHolders
            let lines: [[Span]] = [
                [Span("\(right.kind.words) ", .dim), Span(right.rangeText, .text, .bold)],
                [Span(isUnused ? "No user has the role." : "Affects \(affected(holders)).", .dim)],
            ]
            overlay = Confirmation(
                ChangeAccess(
                    verb: "revoke permission", title: "Revoke this permission from \(row.role)?", lines: lines,
                    steps: [.revoke(right, from: row.role)],
                    receipt: "\(row.role) lost \(right.kind.letters) \(right.rangeText)"))
        }
    }

    package static func list(_ names: [some CustomStringConvertible]) -> String {
        let shown = names.prefix(5).map(\.description).joined(separator: ", ")
        return names.count > 5 ? "\(shown) and \(Format.count(names.count - 5)) more" : shown
    }

    /// A name to type; of a long one its end.
    private static func proof(_ name: String) -> String { name.count <= 40 ? name : String(name.suffix(12)) }
}
