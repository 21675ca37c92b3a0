import Base
import QuarterdeckAuth

/// Users, roles and their permissions, as far as the servers report them.
public struct AccessControl: Hashable, Sendable {
    public struct User: Hashable, Sendable {
        public var name: UserName
        /// Ascending. nil: not reported, or not read yet.
        public var roles: [RoleName]?

        public init(name: UserName, roles: [RoleName]? = nil) {
            self.name = name
            self.roles = roles
        }
    }

    public struct Role: Hashable, Sendable {
        public var name: RoleName
        /// By key. nil: not reported, or not read yet.
        public var rights: [Permission]?

        public init(name: RoleName, rights: [Permission]? = nil) {
            self.name = name
            self.rights = rights
        }
    }

    /// nil: not known.
    public var isEnabled: Bool?
    /// Number of changes to users, roles and permissions. nil: not reported (etcd 3.4, or a missing permission).
    public var revision: UInt64?
    /// The user that the console is logged in as. nil: without a login, or as the user in the client certificate.
    public var you: UserName?
    /// Ascending, as are the roles.
    public var users: [User] = []
    public var roles: [Role] = []
    /// The responses that the servers refused because a permission is missing: "list of users".
    public var refusals: [String] = []
    /// Whether all details that the console reads have arrived.
    public var isComplete = false
    /// The reason why nothing is known. nil: something is known.
    public var failure: String?

    /// The console reads this many users, and this many roles, without a selection. Each read is an entry of etcd's log.
    public static let detailLimit = 1_000

    public init() {}

    public func user(_ name: UserName) -> User? { users.first { $0.name == name } }
    public func role(_ name: RoleName) -> Role? { roles.first { $0.name == name } }
    public func holders(of role: RoleName) -> [UserName] { users.filter { $0.roles?.contains(role) == true }.map(\.name) }

    /// Takes the missing details from another read of the same revision.
    package mutating func fill(from other: AccessControl) {
        guard revision == other.revision else { return }
        let held = Dictionary(other.users.map { ($0.name, $0.roles) }) { first, _ in first }
        let granted = Dictionary(other.roles.map { ($0.name, $0.rights) }) { first, _ in first }
        for index in users.indices { users[index].roles = users[index].roles ?? held[users[index].name] ?? nil }
        for index in roles.indices { roles[index].rights = roles[index].rights ?? granted[roles[index].name] ?? nil }
    }
}

/// The selection of the Access view.
public enum AccessSubject: Hashable, Sendable {
    case user(UserName)
    case role(RoleName)
}

/// Reports of the runtime about users and roles.
public enum AccountNews: Hashable, Sendable {
    case read(AccessControl)
    /// Only the users and roles that one subject needs.
    case details(AccessControl)
    /// The revision is the same as in the last report.
    case unchanged
    /// The servers refuse the password that the console was opened with.
    case refused(UserName, reason: String)
}

/// Reads and changes of users and roles.
public enum AccessCommand: Hashable, Sendable {
    /// Answers: `.accounts`, the last of which is complete.
    case load(unlessRevision: UInt64?)
    /// Read it now, with the roles of a user. Answer: `.accounts(.details)`, which repeats the revision.
    case loadDetails(AccessSubject, revision: UInt64?)
    /// Make all later calls of the console as this user. Answer: `.finished`.
    case logIn(RequestID, UserName, Secret)
    /// Run the steps in order until one fails. Answer: `.finished`.
    case change(RequestID, [AccessStep])
    /// Enable authentication, after adding the user and the role that it needs, and log in as root. If that login fails, authentication is disabled again.
    /// Answer: `.finished`.
    case enable(RequestID, rootPassword: Secret)
    case disable(RequestID)
}

/// A change that takes one call.
public enum AccessStep: Hashable, Sendable {
    /// Without a password, the user logs in by a client certificate.
    case addUser(UserName, Secret?)
    case deleteUser(UserName)
    case setPassword(UserName, Secret)
    case grantRole(RoleName, to: UserName)
    case revokeRole(RoleName, from: UserName)
    case addRole(RoleName)
    case deleteRole(RoleName)
    /// Granting the same range again replaces the kind of the permission.
    case grant(Permission, to: RoleName)
    case revoke(Permission, from: RoleName)
}

extension AccessCommand {
    /// nil: the command changes nothing.
    public var change: Change? {
        switch self {
        case .load, .loadDetails, .logIn: nil
        case .change(let id, let steps): Change(request: id, title: "access") { _ in steps.map(EtcdctlText.access).joined(separator: " && ") }
        case .enable(let id, _):
            Change(request: id, title: "authentication on") { _ in "etcdctl auth enable  # needs the user root with the role root" }
        case .disable(let id): Change(request: id, title: "authentication off") { _ in "etcdctl --user root auth disable" }
        }
    }
}

extension UserName { package var text: String { description } }
extension RoleName { package var text: String { description } }
