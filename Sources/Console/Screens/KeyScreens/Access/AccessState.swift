import Base
import QuarterdeckAuth
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// State of the Access view.
package struct AccessState: Sendable {
    /// The owner of the rights that are shown.
    package enum Subject: Hashable, Sendable { case user, role }

    package var control: AccessControl?
    /// When it was read, or found to be unchanged.
    var heardAt: Moment?
    /// The question that is under way.
    var askedAt: Moment?
    /// The last selection whose details were requested.
    var detailed: AccessSubject?
    /// Those that pass the filters of their lists.
    private(set) var users: [AccessControl.User] = []
    private(set) var roles: [AccessControl.Role] = []
    var userList = ListPanel<UserName>()
    var roleList = ListPanel<RoleName>()
    var rightList = ListPanel<RightRow>()
    /// The users again, below the key that is asked about.
    var testList = ListPanel<UserName>()
    package var subject = Subject.user
    /// The key that is asked about.
    var test = TextField(holdsKey: true)
    var isTyping = false

    package var user: AccessControl.User? { users.indices.contains(userList.selection) ? users[userList.selection] : nil }
    package var role: AccessControl.Role? { roles.indices.contains(roleList.selection) ? roles[roleList.selection] : nil }

    /// The selection, if its details would come late or never, and have not been requested.
    var lacking: AccessSubject? {
        guard let control, control.failure == nil,
            !control.isComplete || max(control.users.count, control.roles.count) > AccessControl.detailLimit
        else { return nil }
        var found: AccessSubject?
        if subject == .role, let role, role.rights == nil { found = .role(role.name) }
        if subject == .user, let user, user.roles?.allSatisfy({ $0 == .root || control.role($0)?.rights != nil }) != true {
            found = .user(user.name)
        }
        return found == detailed ? nil : found
    }

    /// False: a role may have users whom `holders(of:)` does not list.
    var knowsAllHolders: Bool {
        control.map { $0.refusals.isEmpty && $0.users.allSatisfy { $0.roles != nil } } ?? false
    }

    /// After news or another filter.
    mutating func rebuild() {
        users = control?.users.filter { userList.cursor.passes([$0.name.text]) } ?? []
        roles = control?.roles.filter { roleList.cursor.passes([$0.name.text]) } ?? []
        userList.show(users.map(\.name))
        testList.show(userList.rows)
        roleList.show(roles.map(\.name))
    }

    /// A row of the panel of rights: a permission of a role, or of a user by one of its roles.
    struct RightRow: Hashable, Sendable {
        var role: RoleName
        /// nil: the role gives everything, or nothing yet, or is not known.
        var right: Permission?
        var note: String?
    }

    var rights: [RightRow] {
        switch subject {
        case .role:
            guard let role else { return [] }
            return role.rights?.map { RightRow(role: role.name, right: $0) } ?? []
        case .user:
            return user?.roles?.flatMap { name -> [RightRow] in
                if name == .root { return [RightRow(role: name, note: "everything")] }
                guard let rights = control?.role(name)?.rights else { return [RightRow(role: name, note: "not known")] }
                return rights.isEmpty ? [RightRow(role: name, note: "nothing yet")] : rights.map { RightRow(role: name, right: $0) }
            } ?? []
        }
    }
}

extension Permission.Kind {
    /// As in the tables: r, w, rw.
    var letters: String {
        switch self {
        case .read: "r"
        case .write: "w"
        case .readWrite: "rw"
        }
    }

    package var words: String {
        switch self {
        case .read: "read"
        case .write: "write"
        case .readWrite: "read and write"
        }
    }
}

extension Permission {
    /// `/app/web/*`
    var rangeText: String { keys.isEmpty ? "no key" : keys.text }
    package var keys: KeyBounds { KeyBounds(range) }

    /// A key beside the directory that a prefix without its separator covers as well; nil: it is not such a prefix.
    func neighbour(separator: UInt8?) -> Key? {
        guard let separator, !keys.isOneKey, let last = keys.start.last, last != separator, keys.isPrefix else { return nil }
        return Key(keys.start + [UInt8(ascii: "2")])
    }
}

/// The Access view's panels.
struct AccessLayout: Hashable {
    var users: Rect
    var roles: Rect
    var rights: Rect
    /// The users beside the keys that roles name. Only where the rights of one user leave room for it.
    var matrix = Rect.empty
    var test: Rect

    /// - Parameter rights: the rows of the selected user's or role's permissions, with their remarks.
    init(
        body: Rect, users userCount: Int = 0, roles roleCount: Int = 0, rights rightCount: Int = 0,
        enlarged: Panel? = nil
    ) {
        var rest = body
        if let enlarged {
            users = enlarged == .users ? rest : .empty
            roles = enlarged == .roles ? rest : .empty
            rights = enlarged == .rights ? rest : .empty
            test = enlarged == .test ? rest : .empty
            return
        }
        test = rest.takeBottom(max(8, rest.rows * 2 / 5))
        var left = rest.takeLeft(max(30, min(70, body.columns * 35 / 100)))
        // A list may get a row for its filter, or a text in place of its rows.
        users = left.takeTop(left.rows - max(5, left.rows * 2 / 5), wanted: userCount + 3, below: max(2, roleCount) + 3)
        roles = left
        rights = rest
        guard rest.rows >= 16 else { return }
        rights = rest.takeTop(rest.rows - rest.rows * 3 / 5, wanted: max(2, rightCount) + 3, below: userCount + 3)
        matrix = rest
    }
}
