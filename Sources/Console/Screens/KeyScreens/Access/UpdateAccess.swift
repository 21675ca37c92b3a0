import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension AccessScreen {
    /// How often it is looked whether users or roles changed. Each look is an entry of real etcd's log.
    private static let checkInterval: TimeSpan = .seconds(10)
    private static let retryDelay: TimeSpan = .seconds(5)
    /// An answer that does not come is not waited for any longer. Partial ones count.
    private static let responseTimeout: TimeSpan = .seconds(30)

    // MARK: Asking

    package mutating func advance() {
        if let subject = state.lacking {
            state.detailed = subject
            ask(.access(.loadDetails(subject, revision: state.control?.revision)))
        }
        guard let listsDue, listsDue <= now else { return }
        state.askedAt = now
        ask(.access(.load(unlessRevision: state.control?.isComplete == true ? state.control?.revision : nil)))
    }

    package var due: Moment? { state.lacking == nil ? listsDue : now }

    /// nil: it is known, and the servers do not count changes, so that all would have to be read again to see one. F5 does.
    private var listsDue: Moment? {
        if let asked = state.askedAt { return asked.later(by: Self.responseTimeout) }
        guard let control = state.control, let heard = state.heardAt else { return now }
        if replay != nil { return nil }
        if control.failure != nil { return heard.later(by: Self.retryDelay) }
        // A user without the root role has only a few entries to read.
        let isCostly = control.revision == nil && control.refusals.isEmpty
        return isCostly ? nil : heard.later(by: Self.checkInterval)
    }

    /// Everything is read again.
    mutating func reload() {
        state.askedAt = nil
        state.heardAt = nil
        state.control?.revision = nil
    }

    // MARK: Hearing

    package static func hears(_ event: DataEvent) -> Bool { if case .accounts = event { true } else { false } }

    package mutating func hear(_ event: DataEvent) {
        guard case .accounts(let news) = event else { return }
        switch news {
        case .unchanged:
            state.askedAt = nil
            state.heardAt = now
        case .details(let details):
            state.control?.fill(from: details)
            state.rebuild()
        case .read(var control):
            let isOver = control.isComplete || control.failure != nil
            state.askedAt = isOver ? nil : now
            if isOver { state.heardAt = now }
            // The old answers stay until all new ones are here.
            if let old = state.control, old.isComplete, !control.isComplete {
                state.control!.failure = control.failure
                return
            }
            if let old = state.control, !old.isComplete, old.failure == nil { control.fill(from: old) }
            if isOver { state.detailed = nil }
            state.control = control
            state.rebuild()
        case .refused(let user, let reason):
            if overlay == nil { overlay = Form(LogInForm(user), at: \.password, problem: reason) } else { say("log in as \(user) failed: \(reason)", .bad) }
        }
    }

    package mutating func forget() { state = AccessState() }

    package mutating func settle() {
        switch panel {
        case .users: state.subject = .user
        case .roles: state.subject = .role
        default: break
        }
        state.rightList.show(state.rights)
    }

    // MARK: Acting

    package mutating func perform(_ verb: Verb) {
        switch verb {
        case .left: if panel == .rights { panel = state.subject == .user ? .users : .roles }
        case .right, .open: if panel == .users || panel == .roles, subjectName != nil { panel = .rights } else if panel == .test, verb == .open { state.isTyping = true }
        case .refresh: reload()
        case .own(let own): if let verb = own.verb as? AccessVerb { perform(verb) }
        default: break
        }
    }

    private mutating func perform(_ verb: AccessVerb) {
        switch verb {
        case .test:
            panel = .test
            state.isTyping = true
        case .logIn: overlay = Form(LogInForm())
        case .copy:
            if let name = subjectName { send(.copy(EtcdctlText.show(name, isRole: state.subject == .role))) }
        case .addUser: overlay = Form(NewUser())
        case .addRole: overlay = Form(NewRole())
        case .password: if let user = state.user { overlay = Form(ChangedPassword(user: user.name)) }
        case .deleteUser: if let user = state.user { askDelete(user) }
        case .deleteRole: if let role = state.role { askDelete(role) }
        case .editRights:
            if state.subject == .user {
                if let user = state.user, let roles = user.roles { overlay = Form(RolesForm(user.name, has: roles, state.control)) }
            } else if let role = state.role {
                let right = panel == .rights ? selectedRight?.right : nil
                let form = RightForm(role.name, right)
                overlay = right == nil ? Form(form, at: \.key) : Form(form)
            }
        case .revoke: if let row = selectedRight { askRevoke(row) }
        case .authentication: switchAuthentication()
        case .undo: undo()
        }
    }

    /// Who may do what with a key, or with all that is below a directory.
    mutating func test(_ key: Key) {
        panel = .test
        state.isTyping = false
        state.test = TextField(KeyNotation.write(key.bytes), holdsKey: true)
    }

    /// The keys that the text names: one key, all keys below it if it ends with the separator, or all keys if it is empty.
    func testedKeys() throws(KeyNotation.Problem) -> KeyRange {
        let key = try Key(typed: state.test.text)
        return TypedPlace(path: key, separator: others[KeysScreen.self].separator).isPrefix ? .prefix(key) : .single(key)
    }
}
