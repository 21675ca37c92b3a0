import Base
import QuarterdeckAuth

/// Permissions by etcd's rules. Everything that is not granted is denied. Holders of the role root may do everything. The permissions of all roles of a user
/// are joined, so that [a, c) and [c, e) cover [a, e).
extension AccessControl {
    public enum Operation: Hashable, Sendable, CaseIterable { case read, write }

    /// The reason why an operation is allowed: a permission of a role, or the role root itself.
    public struct Ground: Hashable, Sendable {
        public var role: RoleName
        public var right: Permission?
    }

    public struct Verdict: Hashable, Sendable {
        public enum Extent: Hashable, Sendable {
            case all, none
            /// The user may access some of the keys. A request for all of them is refused.
            case part
            /// The user's roles, or their permissions, are not known.
            case unknown
        }

        public var extent: Extent
        /// A range may need several permissions. With `.part`, all permissions that overlap the range.
        public var grounds: [Ground]
    }

    /// The verdict for a cluster with authentication enabled.
    /// Cost: O(permissions of the user's roles × permissions that are needed).
    public func verdict(on range: KeyRange, for operation: Operation, by user: User) -> Verdict {
        guard let names = user.roles else { return Verdict(extent: .unknown, grounds: []) }
        if names.contains(.root) { return Verdict(extent: .all, grounds: [Ground(role: .root, right: nil)]) }
        let wanted = KeyBounds(range)
        var candidates: [(keys: KeyBounds, ground: Ground)] = []
        var isSure = true
        for name in names {
            guard let rights = role(name)?.rights else {
                isSure = false
                continue
            }
            for right in rights where right.kind != (operation == .read ? .write : .read) {
                let keys = KeyBounds(right.range)
                if !keys.isEmpty { candidates.append((keys, Ground(role: name, right: right))) }
            }
        }
        // Cover the range from its start, each time with the permission that reaches farthest.
        var reached = wanted.start
        var grounds: [Ground] = []
        while true {
            var best: (keys: KeyBounds, ground: Ground)?
            for candidate in candidates where candidate.keys.contains(reached) {
                if best.map({ $0.keys.endsBefore(candidate.keys.end) }) ?? true { best = candidate }
            }
            guard let best else { break }
            grounds.append(best.ground)
            guard let end = best.keys.end, best.keys.endsBefore(wanted.end) else { return Verdict(extent: .all, grounds: grounds) }
            reached = end
        }
        if !isSure { return Verdict(extent: .unknown, grounds: []) }
        let touching = candidates.filter { $0.keys.overlaps(wanted) }.map(\.ground)
        return Verdict(extent: touching.isEmpty ? .none : .part, grounds: touching)
    }
}

extension KeyBounds {
    /// nil: where all keys end.
    fileprivate func endsBefore(_ other: [UInt8]?) -> Bool { end.map { end in other.map { compareBytes(end, $0) < 0 } ?? true } ?? false }
}

// MARK: The effects of changes

extension AccessControl {
    /// Applies a change that the cluster has accepted. It increases the revision, too.
    public mutating func apply(_ step: AccessStep) {
        switch step {
        case .addUser(let name, _): users.insert(User(name: name, roles: []), at: users.firstIndex { name < $0.name } ?? users.count)
        case .deleteUser(let name): users.removeAll { $0.name == name }
        case .setPassword: break
        case .grantRole(let role, let name):
            // etcd does not count this as a change.
            if user(name)?.roles?.contains(role) == true { return }
            changeRoles(of: name) { roles in roles.insert(role, at: roles.firstIndex { role < $0 } ?? roles.count) }
        case .revokeRole(let role, let name): changeRoles(of: name) { roles in roles.removeAll { $0 == role } }
        case .addRole(let name): roles.insert(Role(name: name, rights: []), at: roles.firstIndex { name < $0.name } ?? roles.count)
        case .deleteRole(let name):
            roles.removeAll { $0.name == name }
            for index in users.indices { users[index].roles?.removeAll { $0 == name } }
        case .grant(let right, let role):
            changeRights(of: role) { rights in
                if let index = rights.firstIndex(where: { $0.range == right.range }) {
                    rights[index].kind = right.kind
                } else {
                    rights.insert(right, at: rights.firstIndex { right.range.start < $0.range.start } ?? rights.count)
                }
            }
        case .revoke(let right, let role): changeRights(of: role) { rights in rights.removeAll { $0.range == right.range } }
        }
        revision = revision.map { $0 + 1 }
    }

    private mutating func changeRoles(of user: UserName, _ change: (inout [RoleName]) -> Void) {
        guard let index = users.firstIndex(where: { $0.name == user }), var roles = users[index].roles else { return }
        change(&roles)
        users[index].roles = roles
    }

    private mutating func changeRights(of role: RoleName, _ change: (inout [Permission]) -> Void) {
        guard let index = roles.firstIndex(where: { $0.name == role }), var rights = roles[index].rights else { return }
        change(&rights)
        roles[index].rights = rights
    }

    /// The steps that undo a change that has not been made yet. nil: it cannot be undone, or not everything about it is known.
    public func inverse(of step: AccessStep) -> [AccessStep]? {
        switch step {
        case .addUser(let name, _): return [.deleteUser(name)]
        // The old password is not known.
        case .deleteUser, .setPassword: return nil
        case .grantRole(let role, let name): return user(name)?.roles?.contains(role) == true ? [] : [.revokeRole(role, from: name)]
        case .revokeRole(let role, let name): return [.grantRole(role, to: name)]
        case .addRole(let name):
            // Users can hold the role root without a record of it. Deleting the record takes the role from all of them.
            guard name != .root || users.allSatisfy({ $0.roles != nil }) else { return nil }
            return [.deleteRole(name)] + holders(of: name).map { AccessStep.grantRole(name, to: $0) }
        case .deleteRole(let name):
            guard let rights = role(name)?.rights, users.allSatisfy({ $0.roles != nil }) else { return nil }
            var steps: [AccessStep] = [.addRole(name)]
            for right in rights { steps.append(.grant(right, to: name)) }
            for holder in holders(of: name) { steps.append(.grantRole(name, to: holder)) }
            return steps
        case .grant(let right, let name):
            guard let old = role(name)?.rights?.first(where: { $0.range == right.range }) else { return [.revoke(right, from: name)] }
            return [.grant(old, to: name)]
        case .revoke(let right, let name):
            // The caller knows only the range. The kind is in the role.
            guard let old = role(name)?.rights?.first(where: { $0.range == right.range }) else { return nil }
            return [.grant(old, to: name)]
        }
    }

    /// The steps that undo several changes, in the order to run them. nil: some cannot be undone.
    public func inverse(of steps: [AccessStep]) -> [AccessStep]? {
        var state = self
        var back: [AccessStep] = []
        for step in steps {
            guard let inverse = state.inverse(of: step) else { return nil }
            back = inverse + back
            state.apply(step)
        }
        return back
    }
}
