import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckYAML

/// Users, roles and the switch for authentication, as the file wants them. Those that it has never named stay.
package struct AccessSettings: Hashable, Sendable {
    package struct User: Hashable, Sendable {
        package var name: String
        package var roles: [String]
        /// Prints the password. nil: a user known by certificate alone.
        package var passwordCommand: String?
    }

    package struct Role: Hashable, Sendable {
        package var name: String
        package var permissions: [Permission]
    }

    package var roles: [Role] = []
    package var users: [User] = []
    /// nil: as it is.
    package var isOn: Bool?

    package init() {}

    package var isEmpty: Bool { roles.isEmpty && users.isEmpty && isOn == nil }
    package var root: User? { users.first { $0.name == "root" } }
}

extension AccessSettings {
    init(_ top: Entries) throws(TextFile.Fault) {
        isOn = try top.truth("auth")
        for (name, key, value) in try top.sections("roles") {
            if name == "root" { throw Entries.fault(key, "the role root may do everything, and is there by itself") }
            let entries = try Entries(value, of: "role \(name)", known: ["read", "write", "read-write"])
            var permissions: [Permission] = []
            for (entry, kind) in [("read", Permission.Kind.read), ("write", .write), ("read-write", .readWrite)] {
                for text in try entries.list(entry) ?? [] {
                    let range = try AccessSettings.range(text, entries[entry]!, entry)
                    if permissions.contains(where: { $0.range == range }) { throw Entries.fault(entries[entry]!, "\(entry): \(text) is there twice: read-write allows both") }
                    permissions.append(Permission(kind, range))
                }
            }
            roles.append(Role(name: name, permissions: permissions))
        }
        for (name, key, value) in try top.sections("users") {
            var user = User(name: name, roles: name == "root" ? ["root"] : [])
            if !value.isNull {
                if let mapping = value.mapping, let (entry, _) = mapping.first(where: { ["password", "passwd", "pass"].contains(Spelling.folded($0.key.scalar?.string ?? "")) }) {
                    throw Entries.fault(entry, "a password is not kept in a file: write password-command, such as: pass show etcd/\(name)")
                }
                let entries = try Entries(value, of: "user \(name)", known: ["roles", "password-command"])
                user.passwordCommand = try entries.text("password-command")
                for role in try entries.list("roles") ?? [] where !user.roles.contains(role) {
                    let known = roles.map(\.name) + ["root"]
                    guard known.contains(role) else {
                        throw Entries.fault(entries["roles"]!, "no role \(role) is in this file" + (Spelling.nearest(to: role, in: known).map { ": \($0)?" } ?? ""))
                    }
                    user.roles.append(role)
                }
            }
            if name == "root", user.passwordCommand == nil { throw Entries.fault(key, "user root needs a password-command: apply works as root once authentication is on") }
            users.append(user)
        }
        if isOn == true, root == nil { throw top.fault(at: "auth", "authentication needs a user root: write it below users, with a password-command") }
    }

    /// The file gives a role one key where it has the folder of that name: a missing slash would lock its clients out.
    package func doubt(about change: AccessChange) -> Doubt? {
        guard case .deny(let name, let range) = change, let role = roles.first(where: { $0.name == name }) else { return nil }
        for case .single(let key) in role.permissions.map(\.range) where range == .prefix(Key(key.bytes + [UInt8(ascii: "/")])) {
            let text = KeyNotation.drawn(key.bytes)
            return Doubt(
                .slash, stops: .losses,
                "role \(name): the file allows \(text), one key, and the cluster the prefix \(text)/: write \(text)/, or revoke the prefix first"
            )
        }
        return nil
    }

    /// `KEY`, `FOLDER/` with all that is in it, `BEGINNING*`. A star alone is every key.
    private static func range(_ text: String, _ node: YAMLNode, _ entry: String) throws(TextFile.Fault) -> KeyRange {
        do throws(KeyNotation.Problem) {
            if text.hasSuffix("*") { return .prefix(Key(try KeyNotation.read(String(text.dropLast()), isPart: true))) }
            let key = Key(try KeyNotation.read(text))
            return text.hasSuffix("/") ? .prefix(key) : .single(key)
        } catch { throw Entries.fault(node, "\(entry): \(text): \(error)") }
    }
}

/// How users and roles are in the cluster.
package struct AccessFindings: Hashable, Sendable {
    package var isOn = false
    package var roles: [String: [Permission]] = [:]
    package var users: [String: [String]] = [:]

    package init() {}
}

/// One call that changes who may do what.
package enum AccessChange: Hashable, Sendable {
    case addRole(String)
    case deny(role: String, KeyRange)
    case allow(role: String, Permission)
    case addUser(String)
    case take(role: String, from: String)
    case give(role: String, to: String)
    case turn(on: Bool)
    case deleteUser(String)
    case deleteRole(String)

    /// The next one on the way from what is to what is wanted; nil: nothing differs.
    /// - Parameter named: the users and roles that the file has named before.
    package static func next(_ wanted: AccessSettings, _ found: AccessFindings, named: ApplyRecord.Accounts? = nil)
        -> AccessChange?
    {
        for role in wanted.roles {
            guard let permissions = found.roles[role.name] else { return .addRole(role.name) }
            // What is allowed too much goes first.
            if let extra = permissions.first(where: { permission in !role.permissions.contains { $0.range == permission.range } }) { return .deny(role: role.name, extra.range) }
            if let missing = role.permissions.first(where: { !permissions.contains($0) }) { return .allow(role: role.name, missing) }
        }
        for user in wanted.users {
            guard let roles = found.users[user.name] else { return .addUser(user.name) }
            if let extra = roles.first(where: { !user.roles.contains($0) }) { return .take(role: extra, from: user.name) }
            if let missing = user.roles.first(where: { !roles.contains($0) }) { return .give(role: missing, to: user.name) }
        }
        // Their successors exist by now.
        for user in named?.users ?? [] where found.users[user] != nil {
            if !wanted.users.contains(where: { $0.name == user }) { return .deleteUser(user) }
        }
        for role in named?.roles ?? [] where found.roles[role] != nil {
            if !wanted.roles.contains(where: { $0.name == role }) { return .deleteRole(role) }
        }
        if let isOn = wanted.isOn, isOn != found.isOn { return .turn(on: isOn) }
        return nil
    }

    func foresee(_ found: inout AccessFindings) {
        switch self {
        case .addRole(let role): found.roles[role] = []
        case .deny(let role, let range): found.roles[role]?.removeAll { $0.range == range }
        case .allow(let role, let permission):
            found.roles[role]?.removeAll { $0.range == permission.range }
            found.roles[role]?.append(permission)
        case .addUser(let user): found.users[user] = []
        case .take(let role, let user): found.users[user]?.removeAll { $0 == role }
        case .give(let role, let user): found.users[user]?.append(role)
        case .turn(let isOn): found.isOn = isOn
        case .deleteUser(let user): found.users[user] = nil
        case .deleteRole(let role):
            found.roles[role] = nil
            found.users = found.users.mapValues { $0.filter { $0 != role } }
        }
    }

    package var text: String {
        switch self {
        case .addRole(let role): "add the role \(role)"
        case .deny(let role, let range): "take the right on \(AccessChange.text(range)) from the role \(role)"
        case .allow(let role, let permission):
            "let the role \(role) \([.read: "read", .write: "write", .readWrite: "read and write"][permission.kind]!) \(AccessChange.text(permission.range))"
        case .addUser(let user): "add the user \(user)"
        case .take(let role, let user): "take the role \(role) from \(user)"
        case .give(let role, let user): "give the role \(role) to \(user)"
        case .turn(let isOn): "turn authentication \(isOn ? "on" : "off")"
        case .deleteUser(let user): "delete the user \(user), which the file no longer has"
        case .deleteRole(let role): "delete the role \(role), which the file no longer has"
        }
    }

    package var cost: String? {
        switch self {
        case .turn(on: true): "from then on every call needs a user: clients without one are refused"
        case .turn(on: false): "from then on everybody may read and write everything"
        case .deny, .take, .deleteUser, .deleteRole: "calls that need it are refused at once"
        case .addRole, .allow, .addUser, .give: nil
        }
    }

    private static func text(_ range: KeyRange) -> String {
        if range == .prefix(Key([])) { return "every key" }
        let start = KeyNotation.drawn(range.start.bytes)
        switch range {
        case .single: return start
        case .from: return "\(start) and all keys behind it"
        case .bounded(let from, let end):
            return KeyRange.prefixEnd(from.bytes) == end.bytes ? (start.hasSuffix("/") ? start : start + "*") : "\(start) up to \(KeyNotation.drawn(end.bytes))"
        }
    }
}
