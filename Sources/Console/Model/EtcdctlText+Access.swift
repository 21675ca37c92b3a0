import Base

/// Lines about leases, users and roles.
extension EtcdctlText {
    /// The id of a lease as etcdctl prints and reads it.
    package static func lease(_ id: LeaseID) -> String { String(id.rawValue, radix: 16) }

    /// The line that reads a lease and its keys.
    package static func timeToLive(_ id: LeaseID) -> String { "etcdctl lease timetolive --keys \(lease(id))" }

    // MARK: Users and roles

    /// Passwords are never part of a line: etcdctl asks for them.
    package static func access(_ step: AccessStep) -> String {
        switch step {
        case .addUser(let user, let password): account("user add", password == nil ? ["--no-password"] : [], [user.text])
        case .deleteUser(let user): account("user delete", [], [user.text])
        case .setPassword(let user, _): account("user passwd", [], [user.text])
        case .grantRole(let role, let user): account("user grant-role", [], [user.text, role.text])
        case .revokeRole(let role, let user): account("user revoke-role", [], [user.text, role.text])
        case .addRole(let role): account("role add", [], [role.text])
        case .deleteRole(let role): account("role delete", [], [role.text])
        case .grant(let right, let role):
            permission("role grant-permission", right, [Array(role.text.utf8), Array(right.kind.etcdctlName.utf8)])
        case .revoke(let right, let role): permission("role revoke-permission", right, [Array(role.text.utf8)])
        }
    }

    /// The line that shows a user or a role.
    package static func show(_ name: String, isRole: Bool) -> String { account(isRole ? "role get" : "user get", [], [name]) }

    private static func account(_ verb: String, _ flags: [String], _ names: [String]) -> String { words(verb, flags, names.map { Array($0.utf8) }) }

    private static func permission(_ verb: String, _ right: Permission, _ head: [[UInt8]]) -> String {
        // An empty key with --prefix is every key, also where the key itself would be a zero byte.
        switch right.range {
        case .single(let key): return words(verb, [], head + [key.bytes])
        case .from(let start) where start == Key([0]): return words(verb, ["--prefix"], head + [[]])
        case .from(let start): return words(verb, ["--from-key"], head + [start.bytes])
        case .bounded(let start, let end): return end == start.prefixEnd ? words(verb, ["--prefix"], head + [start.bytes]) : words(verb, [], head + [start.bytes, end.bytes])
        }
    }

    /// A program cannot receive a zero byte in an argument, and etcdctl does not read these names from elsewhere.
    private static func words(_ verb: String, _ flags: [String], _ arguments: [[UInt8]]) -> String {
        if arguments.contains(where: { $0.contains(0) }) { return "# \(verb): etcdctl cannot take a zero byte" }
        let head = flags + (arguments.contains { $0.first == UInt8(ascii: "-") } ? ["--"] : [])
        return (["etcdctl", verb] + head + arguments.map { ShellText.isPlain($0) ? String(decoding: $0, as: UTF8.self) : quoted($0) }).joined(separator: " ")
    }
}

extension Permission.Kind {
    /// The name that etcdctl uses.
    var etcdctlName: String {
        switch self {
        case .read: "read"
        case .write: "write"
        case .readWrite: "readwrite"
        }
    }
}
