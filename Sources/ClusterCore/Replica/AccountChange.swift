import Base
import QuarterdeckAuth
import Raft

/// A change of roles or of who has them. It may compute the rights of every user again, so a job makes it on a copy.
struct AccountChange {
    /// The accounts after the change.
    private(set) var auth: AuthStore
    private(set) var writes: [AuthWrite] = []
    private(set) var failure: Replica.ApplyFailure?

    static func isOfAccounts(_ entry: Entry) -> Bool {
        entry.commandHeader.map { $0.kind.rawValue >= Command.Kind.authEnable.rawValue } ?? false
    }

    static func isLong(_ entry: Entry) -> Bool {
        switch entry.commandHeader?.kind {
        case .userGrantRole, .userRevokeRole, .roleAdd, .roleDelete, .roleGrantPermission, .roleRevokePermission: true
        default: false
        }
    }

    /// Whether the caller may make the change is judged when the entry is applied.
    init(_ entry: Entry, on auth: AuthStore) {
        guard let header = entry.commandHeader else { preconditionFailure("entry \(entry.index) is not a command") }
        self.auth = auth
        do throws(DecodingFault) {
            if header.kind == .roleGrantPermission {
                let grant = try entry.readBody(after: header, PermissionGrant.decode)
                change { auth, writes throws(ServiceError) in
                    try auth.grantPermission(grant.permission, to: grant.role, into: &writes)
                }
            } else {
                let names = try entry.readBody(after: header, NameFields.decode)
                change { auth, writes throws(ServiceError) in try auth.change(header.kind, names, &writes) }
            }
        } catch {
            failure = .undecodable(error)
        }
    }

    private mutating func change(_ body: (inout AuthStore, inout [AuthWrite]) throws(ServiceError) -> Void) {
        do { try body(&auth, &writes) } catch { failure = .refused(error) }
    }
}

extension AuthStore {
    fileprivate mutating func change(
        _ kind: Command.Kind, _ names: NameFields, _ writes: inout [AuthWrite]
    ) throws(ServiceError) {
        switch kind {
        case .userGrantRole: try grantRole(RoleName(names.second), to: UserName(names.first), into: &writes)
        case .userRevokeRole: try revokeRole(RoleName(names.second), from: UserName(names.first), into: &writes)
        case .roleAdd: try addRole(RoleName(names.first), into: &writes)
        case .roleDelete: try deleteRole(RoleName(names.first), into: &writes)
        case .roleRevokePermission:
            try revokePermission(key: names.second, rangeEnd: names.third, from: RoleName(names.first), into: &writes)
        default: preconditionFailure("\(kind) is not a change of roles")
        }
    }
}
