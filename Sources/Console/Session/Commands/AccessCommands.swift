import Algorithms
import Base
import Client
import QuarterdeckAuth
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlayground

/// Users, roles, permissions, and the switch for authentication.
///
/// Each read of users and roles is an entry of etcd's log. So these reads have a limited rate, and are repeated only
/// after the cluster's count of changes has moved.
struct AccessCommands: SessionPart {
    let context: SessionContext

    /// The number of reads in a row, and the time that they take at least.
    private static let questionsAtOnce = 10
    private static let questionsMilliseconds: Int64 = 100
    /// The time for logging in after authentication was enabled. Members may restart or elect a leader in this time.
    private static let proofNanoseconds: Int64 = 60_000_000_000

    func perform(_ command: AccessCommand) {
        switch command {
        case .load(let revision): commands.replace(.accounts) { await loadAccounts(unlessRevision: revision) }
        case .loadDetails(let subject, let revision):
            commands.replace(.accountDetails) { await loadDetails(of: subject, at: revision) }
        case .logIn(let id, let user, let password): commands.run(id) { try await logIn(user, password) }
        case .change(let id, let steps): change(id) { $0.outcome = await changeAccess(id, steps) }
        case .enable(let id, let password): change(id) { $0.outcome = await enableAuthentication(id, password) }
        case .disable(let id): change(id) { $0.outcome = try await disableAuthentication(id) }
        }
    }

    // MARK: Reading

    private func loadAccounts(unlessRevision known: UInt64?) async {
        var control = AccessControl()
        control.you = client.configuration.user.map { UserName($0) }
        do {
            do {
                let status = try await client.authStatus()
                control.isEnabled = status.isEnabled
                // etcd 3.4 does not count the changes.
                control.revision = status.authRevision == 0 ? nil : status.authRevision
            } catch let error as EtcdError where Self.isAboutRights(error) {
                // While authentication is disabled, no permission is needed.
                control.isEnabled = true
            }
            if let known, known == control.revision { return mailbox.post(.accounts(.unchanged)) }
            try await readNames(&control)
            mailbox.post(.accounts(.read(control)))
            // Each report also shows the view that the work continues.
            let report: (AccessControl) -> Void = { mailbox.post(.accounts(.read($0))) }
            try await readUsers(&control, beforeBatch: report)
            // If the list of roles is refused, the user's own roles can still be read.
            if !control.refusals.isEmpty { Self.addHeldRoles(to: &control) }
            try await readRoles(&control, beforeBatch: report)
            control.isComplete = true
        } catch {
            if Task.isCancelled || error is CancellationError { return }
            control.failure = errorText(error)
        }
        mailbox.post(.accounts(.read(control)))
    }

    /// After a failure the details stay missing. The read of all accounts reports its cause.
    private func loadDetails(of subject: AccessSubject, at revision: UInt64?) async {
        var control = AccessControl()
        control.revision = revision
        switch subject {
        case .user(let name): control.users = [AccessControl.User(name: name)]
        case .role(let name): control.roles = [AccessControl.Role(name: name)]
        }
        try? await readUsers(&control) { _ in }
        Self.addHeldRoles(to: &control)
        try? await readRoles(&control) { _ in }
        mailbox.post(.accounts(.details(control)))
    }

    private static func isAboutRights(_ error: EtcdError) -> Bool {
        guard case .service(let service) = error else { return false }
        return service.code == .permissionDenied || service.code == .unauthenticated || error.isService(.userEmpty)
    }

    private func readNames(_ control: inout AccessControl) async throws {
        do {
            control.users = try await client.users().map { AccessControl.User(name: UserName($0)) }
        } catch let error as EtcdError where Self.isAboutRights(error) {
            control.refusals.append("list of users")
            // Every user may read their own entry.
            control.users = control.you.map { [AccessControl.User(name: $0)] } ?? []
        }
        do {
            control.roles = try await client.roles().map { AccessControl.Role(name: RoleName($0)) }
        } catch let error as EtcdError where Self.isAboutRights(error) {
            control.refusals.append("list of roles")
        }
        control.users.sort { $0.name < $1.name }
        control.roles.sort { $0.name < $1.name }
    }

    private static func addHeldRoles(to control: inout AccessControl) {
        let held = Set(control.users.compactMap(\.roles).joined()).subtracting(control.roles.map(\.name) + [.root])
        control.roles = (control.roles + held.map { AccessControl.Role(name: $0) }).sorted { $0.name < $1.name }
    }

    private func readUsers(_ control: inout AccessControl, beforeBatch report: (AccessControl) -> Void) async throws {
        for batch in control.users.indices.prefix(AccessControl.detailLimit).chunks(ofCount: Self.questionsAtOnce) {
            report(control)
            let roles = try await ask(batch.map { control.users[$0].name }) { [client] name in
                try await client.roles(of: name.text).map { RoleName($0) }.sorted()
            }
            for (index, held) in zip(batch, roles) { control.users[index].roles = held }
        }
    }

    private func readRoles(_ control: inout AccessControl, beforeBatch report: (AccessControl) -> Void) async throws {
        for batch in control.roles.indices.prefix(AccessControl.detailLimit).chunks(ofCount: Self.questionsAtOnce) {
            report(control)
            let rights = try await ask(batch.map { control.roles[$0].name }) { [client] name in
                try await client.permissions(of: name.text)
            }
            for (index, granted) in zip(batch, rights) { control.roles[index].rights = granted }
        }
    }

    /// Sends a request for each name, and pauses after a full batch. nil: refused, or deleted since.
    private func ask<Name: Sendable, Answer: Sendable>(
        _ names: [Name], _ question: @escaping @Sendable (Name) async throws -> Answer
    ) async throws -> [Answer?] {
        let start = Clock.monotonicNanoseconds()
        let answers = try await names.concurrentMap(width: names.count) { name -> Answer? in
            do {
                return try await question(name)
            } catch let error as EtcdError
                where Self.isAboutRights(error) || error.isService(.userNotFound) || error.isService(.roleNotFound)
            {
                return nil
            }
        }
        let left = Self.questionsMilliseconds - Int64(Clock.microseconds(since: start) / 1_000)
        if left > 0, names.count == Self.questionsAtOnce { try await Clock.sleep(for: .milliseconds(left)) }
        return answers
    }

    // MARK: The console's user

    private func logIn(_ user: UserName, _ password: Secret) async throws -> CommandOutcome {
        do {
            try await client.authenticate(as: user.text, password: password.revealed)
            mailbox.publish(.loggedIn(user: user.text, password: password))
            return .succeeded("logged in as \(user)")
        } catch let error as EtcdError where error.isService(.authNotEnabled) {
            return .failed("authentication is off: no login is needed")
        }
    }

    // MARK: Changes

    private func changeAccess(_ id: RequestID, _ steps: [AccessStep]) async -> CommandOutcome {
        // The user's readable keys may change.
        defer { scope.forget() }
        var done = 0
        do {
            for step in steps {
                try await carryOut(step, id)
                done += 1
            }
            return .succeeded()
        } catch {
            let before = done == 0 ? "" : " (\(done) of \(steps.count) changes were made before)"
            return CommandOutcome(error, before)
        }
    }

    private func carryOut(_ step: AccessStep, _ id: RequestID) async throws {
        try await commands.write(id, { try await perform(step) }) { try await isDone(step) ? .done(()) : .unchanged }
        // The change has ended the tokens of the old password.
        if case .setPassword(let user, let password) = step, client.configuration.user == user.text {
            mailbox.publish(.loggedIn(user: user.text, password: password))
        }
    }

    private func perform(_ step: AccessStep) async throws {
        switch step {
        case .addUser(let user, let password): try await client.addUser(user.text, password: password?.revealed)
        case .deleteUser(let user): try await client.deleteUser(user.text)
        case .setPassword(let user, let password): try await client.changePassword(of: user.text, to: password.revealed)
        case .grantRole(let role, let user): try await client.grantRole(role.text, to: user.text)
        case .revokeRole(let role, let user): try await client.revokeRole(role.text, from: user.text)
        case .addRole(let role): try await client.addRole(role.text)
        case .deleteRole(let role): try await client.deleteRole(role.text)
        case .grant(let right, let role): try await client.grantPermission(right, to: role.text)
        case .revoke(let right, let role): try await client.revokePermission(on: right.range, from: role.text)
        }
    }

    /// Whether the step has already taken effect.
    private func isDone(_ step: AccessStep) async throws -> Bool {
        switch step {
        case .addUser(let user, _): return try await client.users().contains(user.text)
        case .deleteUser(let user): return try await !client.users().contains(user.text)
        case .setPassword(let user, let password):
            do { try await client.authenticate(as: user.text, password: password.revealed) } catch let error
                as EtcdError where error.isService(.authFailed)
            { return false }
            return true
        case .grantRole(let role, let user): return try await client.roles(of: user.text).contains(role.text)
        case .revokeRole(let role, let user): return try await !client.roles(of: user.text).contains(role.text)
        case .addRole(let role): return try await client.roles().contains(role.text)
        case .deleteRole(let role): return try await !client.roles().contains(role.text)
        case .grant(let right, let role): return try await client.permissions(of: role.text).contains(right)
        case .revoke(let right, let role):
            return try await !client.permissions(of: role.text).contains { $0.range == right.range }
        }
    }

    // MARK: Enabling and disabling authentication

    /// A password cannot be checked while authentication is disabled. A second administrator prevents that a wrong
    /// password locks out all users. It exists until root has logged in, and only this function knows its password.
    private func enableAuthentication(_ id: RequestID, _ password: Secret) async -> CommandOutcome {
        let root = UserName.root.text
        let helper = "quarterdeck-" + String(UInt32.random(in: .min ... .max), radix: 16)
        let helperPassword = (0..<2).map { _ in String(UInt64.random(in: .min ... .max), radix: 36) }.joined()
        var facts: [String] = []
        var hasHelper = false
        do {
            if try await client.authStatus().isEnabled { throw NodeHostError("authentication is on already") }
            if try await !client.users().contains(root) {
                try await carryOut(.addUser(.root, password), id)
                facts.append("user root added")
            } else {
                hasHelper = true
                try await carryOut(.addUser(UserName(helper), Secret(helperPassword)), id)
                try await carryOut(.grantRole(.root, to: UserName(helper)), id)
            }
            if try await !client.roles(of: root).contains(root) {
                try await carryOut(.grantRole(.root, to: .root), id)
                facts.append("role root granted to it")
            }
            try await switchAuthentication(id, on: true)
        } catch {
            if hasHelper { try? await client.deleteUser(helper) }
            return CommandOutcome(error)
        }

        let answer = await proof(of: root, password.revealed)
        guard let refusal = answer else {
            mailbox.publish(.loggedIn(user: root, password: password))
            if hasHelper {
                do { try await client.deleteUser(helper) } catch {
                    facts.append("user \(helper) is left over: delete it")
                }
            }
            return .succeeded((["authentication is on, logged in as root"] + facts).joined(separator: ", "))
        }
        guard hasHelper else { return .failed("authentication is on, but root cannot log in: \(refusal)") }
        do {
            var configuration = client.learnedConfiguration
            (configuration.user, configuration.password) = (helper, helperPassword)
            let other = try EtcdClient(configuration: configuration)
            try await other.disableAuth()
            try await other.deleteUser(helper)
            await other.close()
            return .failed("authentication is off again: root could not log in (\(refusal))")
        } catch {
            return .failed("authentication is on, but root cannot log in (\(refusal)): \(errorText(error))")
        }
    }

    /// Checks a password. nil: it is right. Only an answer of the servers counts, so that this retries without one.
    private func proof(of user: String, _ password: String) async -> String? {
        let end = Clock.monotonicNanoseconds() + Self.proofNanoseconds
        while true {
            do {
                try await client.authenticate(as: user, password: password)
                return nil
            } catch {
                if case EtcdError.service(let refusal) = error, refusal.code != .unavailable,
                    refusal.message != ServiceError.authNotEnabled.message
                {
                    return refusal.message
                }
                if Task.isCancelled || Clock.monotonicNanoseconds() > end { return errorText(error) }
                try? await Clock.sleep(for: .milliseconds(250))
            }
        }
    }

    private func disableAuthentication(_ id: RequestID) async throws -> CommandOutcome {
        defer { scope.startAnew() }
        try await switchAuthentication(id, on: false)
        return .succeeded("authentication is off: every client may read and write everything")
    }

    private func switchAuthentication(_ id: RequestID, on: Bool) async throws {
        try await commands.write(
            id, { if on { try await client.enableAuth() } else { try await client.disableAuth() } }
        ) {
            do { return try await client.authStatus().isEnabled == on ? .done(()) : .unchanged } catch let error
                as EtcdError where Self.isAboutRights(error)
            {
                // Only a cluster with authentication refuses this request.
                return on ? .done(()) : .unchanged
            }
        }
    }
}
