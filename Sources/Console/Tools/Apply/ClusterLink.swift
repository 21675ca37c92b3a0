import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// What the cluster itself is asked and told.
struct ClusterLink: Sendable {
    let client: EtcdClient
    private let observer: LiveObserver
    /// By the member's name.
    private let endpoints: [String: [Endpoint]]
    /// Where each member answered last.
    private let places = Places()
    /// Of the user root; nil: the file has none.
    private let rootPassword: (@Sendable () async throws -> String)?
    private let login = Login()

    private final class Login: Sendable { let isDone = Mutex(false) }
    private final class Places: Sendable { let byMember = Mutex<[MemberID: Endpoint]>([:]) }

    private static let statusTimeout = TimeSpan.seconds(1)
    private static let callLimit = CallOptions(timeout: .seconds(5))
    private static let checkMilliseconds: Int64 = 10_000

    init(_ blueprint: Blueprint, record: ApplyRecord, route: (any ConnectionRoute)?, rootPassword: (@Sendable () async throws -> String)?) throws(CommandFailure) {
        self.rootPassword = rootPassword
        do {
            // Those that the file names no more may be the only ones that answer.
            let former = record.members.filter { blueprint.member($0.name) == nil }.flatMap(\.clientURLs)
            var configuration = try blueprint.connection(besides: former).configurationForMembers()
            configuration.route = route
            client = try EtcdClient(configuration: configuration)
            var options = Observer.Options(.onDemand())
            options.ownsMembers = true
            let cluster = ClusterState(name: blueprint.name, kind: .attached)
            observer = LiveObserver(client, cluster: cluster, options: options, timeout: .seconds(1))
            endpoints = try Dictionary(uniqueKeysWithValues: blueprint.members.map { ($0.name, try $0.clientURLs.map { try Endpoint($0) }) })
        } catch { throw CommandFailure(description: "\(error)") }
    }

    func close() async {
        await observer.stop()
        await client.close()
    }

    // MARK: Asking

    /// nil: the member responds at none of its endpoints. `.refused`: it runs, and does not accept the login yet. A new
    /// member knows a token only once it has caught up.
    ///
    /// This call bypasses the observer, which treats the member of a newly founded or restored cluster as foreign.
    func status(of member: Blueprint.Member) async throws -> Outcome<MemberStatus>? {
        var refusal: Outcome<MemberStatus>?
        for endpoint in endpoints[member.name] ?? [] {
            let options = CallOptions(timeout: ClusterLink.statusTimeout)
            let outcome = try await ClusterLink.status({ try await client.status(of: endpoint, options: options) }, logIn: logInAsRoot)
            if outcome.value != nil { return outcome }
            if outcome.refusal?.isAboutUser == true { refusal = outcome }
        }
        return refusal
    }

    /// Calls Status. With authentication on, etcd 3.6 refuses it without a login: then logs in, and calls it again.
    /// - Parameter logIn: returns false if the client was logged in before.
    /// - Throws: if there is no password, or it is wrong. Waiting does not change that.
    static func status(_ call: () async throws -> MemberStatus, logIn: () async throws -> Bool) async throws -> Outcome<MemberStatus> {
        let first = try await outcome(of: call)
        guard first.refusal?.isAboutUser == true, try await logIn() else { return first }
        return try await outcome(of: call)
    }

    private static func outcome(of call: () async throws -> MemberStatus) async throws -> Outcome<MemberStatus> {
        do {
            let status = try await call()
            return .success(status)
        } catch {
            let outcome = Outcome<MemberStatus>(error, timeout: statusTimeout)
            guard outcome.refusal?.cause == .password else { return outcome }
            throw StepFailure(description: "the cluster refuses the password of root: correct its password-command. A cluster from a snapshot has the snapshot's passwords")
        }
    }

    /// nil: nobody answers.
    func look() async throws -> Findings.Cluster? {
        var look = await observer.inspect(.statusOnly)
        if look.hasResponse, try await logIn() { look = await observer.inspect(.statusOnly) }
        if let mismatch = look.mismatch {
            throw CommandFailure(description: "\(mismatch)")
        }
        let statuses = look.endpoints.compactMap { probed in probed.status.map { (probed.endpoint, $0) } }
        let answers = Dictionary(statuses) { first, _ in first }
        if case .refused = look.cluster.connection, login.isDone.withLock({ $0 }) {
            let reason = "the password of root may be wrong"
            throw CommandFailure(description: "the members answer, and refuse to say how they are: \(reason)")
        }
        if answers.isEmpty, let reason = look.endpoints.compactMap(\.refusal).first {
            throw CommandFailure(description: "the members answer, and refuse to say how they are: \(reason)")
        }
        // The leader knows who belongs to the cluster. A learner may still be reading how it began.
        let first = answers.first { $0.value.leader == $0.value.header.memberID } ?? answers.first { $0.value.leader != .none && !$0.value.isLearner } ?? answers.first
        guard let first else { return nil }
        let list: MemberList
        do { list = try await members(at: first.key) } catch { return nil }
        let found = Dictionary(answers.map { ($0.value.header.memberID, $0.key) }) { $0.text <= $1.text ? $0 : $1 }
        places.byMember.withLock { $0 = found }
        let byID = Dictionary(answers.values.map { ($0.header.memberID, $0) }, uniquingKeysWith: { first, _ in first })
        let members = list.members.map { member in
            Findings.Listed(
                id: member.id, name: member.name, peerURLs: member.peerURLs, clientURLs: member.clientURLs, isLearner: member.isLearner,
                answer: byID[member.id].map { status in
                    var answer = Findings.Answer(
                        version: status.version, leader: status.leader, applied: status.raftAppliedIndex.rawValue, newest: status.raftIndex.rawValue)
                    answer.storage = status.storageVersion
                    answer.downgradeTarget = status.downgradeTarget
                    return answer
                })
        }
        return Findings.Cluster(id: first.value.header.clusterID.rawValue, members: members)
    }

    private func members(at endpoint: Endpoint) async throws -> MemberList {
        let options = CallOptions(timeout: .seconds(3), endpoint: endpoint)
        do { return try await client.members(options: options) } catch { return try await client.members(isLinearizable: false, options: options) }
    }

    /// Checks the claims of the cluster, until each is decided.
    func examine() async -> ClusterState {
        await observer.inspect(.claims(withinMilliseconds: ClusterLink.checkMilliseconds)).cluster
    }

    // MARK: Who asks

    /// As root, once the cluster wants to know who asks.
    /// - Returns: whether that has changed now.
    @discardableResult
    func logIn() async throws -> Bool {
        guard !login.isDone.withLock({ $0 }), await wantsLogin() else { return false }
        return try await logInAsRoot()
    }

    /// - Returns: false if the client was logged in before.
    private func logInAsRoot() async throws -> Bool {
        guard !login.isDone.withLock({ $0 }) else { return false }
        guard let rootPassword else { throw CommandFailure(description: "authentication is on: the file needs a user root below users, with a password-command") }
        client.logIn(as: "root", password: try await rootPassword())
        login.isDone.withLock { $0 = true }
        return true
    }

    /// etcd tells whether authentication is on; once it is, only to those who have logged in, or whom a certificate names.
    private func wantsLogin() async -> Bool {
        do { return try await client.authStatus(options: CallOptions(timeout: .seconds(2))).isEnabled } catch {
            guard case EtcdError.service(let refusal)? = error as? EtcdError else { return false }
            return ClusterLink.isAboutLogin(refusal)
        }
    }

    /// nil: no member answered the question.
    func logins() async -> Findings.Logins? {
        if login.isDone.withLock({ $0 }) { return Findings.Logins(areNeeded: true, hasUsers: true) }
        if await wantsLogin() { return Findings.Logins(areNeeded: true, hasUsers: true) }
        // etcd 3.4 has no AuthStatus. With authentication on, it does not list its users for strangers.
        do { return Findings.Logins(areNeeded: false, hasUsers: try await !client.users(options: CallOptions(timeout: .seconds(2))).isEmpty) } catch {
            guard case EtcdError.service(let refusal)? = error as? EtcdError, ClusterLink.isAboutLogin(refusal) else { return nil }
            return Findings.Logins(areNeeded: true, hasUsers: true)
        }
    }

    static func isAboutLogin(_ refusal: ServiceError) -> Bool {
        [ServiceError.userEmpty, .userNotFound].map(\.message).contains(refusal.message) || [.permissionDenied, .unauthenticated].contains(refusal.code)
    }

    // MARK: Going back to an older release

    func startDowngrade(to release: String) async throws {
        try await client.validateDowngrade(to: release, options: ClusterLink.callLimit)
        try await client.startDowngrade(to: release, options: CallOptions(timeout: .seconds(15)))
    }

    func cancelDowngrade() async throws { try await client.cancelDowngrade(options: ClusterLink.callLimit) }

    // MARK: Users and roles

    func access() async throws -> AccessFindings {
        var found = AccessFindings()
        let options = ClusterLink.callLimit
        found.isOn = try await client.authStatus(options: options).isEnabled
        for role in try await client.roles(options: options) { found.roles[role] = try await client.permissions(of: role, options: options) }
        for user in try await client.users(options: options) { found.users[user] = try await client.roles(of: user, options: options) }
        return found
    }

    func perform(_ change: AccessChange, password: String?) async throws {
        let options = ClusterLink.callLimit
        switch change {
        case .addRole(let role): try await client.addRole(role, options: options)
        case .deny(let role, let range): try await client.revokePermission(on: range, from: role, options: options)
        case .allow(let role, let permission): try await client.grantPermission(permission, to: role, options: options)
        case .addUser(let user): try await client.addUser(user, password: password, options: options)
        case .take(let role, let user): try await client.revokeRole(role, from: user, options: options)
        case .give(let role, let user): try await client.grantRole(role, to: user, options: options)
        case .turn(on: true):
            try await client.enableAuth(options: options)
            try await logIn()
        case .turn(on: false): try await client.disableAuth(options: options)
        case .deleteUser(let user): try await client.deleteUser(user, options: options)
        case .deleteRole(let role): try await client.deleteRole(role, options: options)
        }
    }

    // MARK: Members

    func add(_ member: Blueprint.Member) async throws { _ = try await client.addMember(peerURLs: member.peerURLs, isLearner: true, options: ClusterLink.callLimit) }
    func move(_ id: MemberID, to peerURLs: [String]) async throws { try await client.updateMember(id, peerURLs: peerURLs, options: ClusterLink.callLimit) }

    /// With authentication, only etcd's leader can promote.
    func promote(_ id: MemberID, _ cluster: Findings.Cluster) async throws {
        let leader: Endpoint? = cluster.leader.flatMap { endpoint(of: $0) }
        try await client.promoteMember(id, options: CallOptions(timeout: .seconds(5), endpoint: leader))
    }

    /// Asked of another member: this one may be gone before its answer has left.
    func remove(_ id: MemberID, _ cluster: Findings.Cluster) async throws {
        let other = cluster.members.first { $0.id != id && $0.works && !$0.isLearner }.flatMap { endpoint(of: $0) }
        try await client.removeMember(id, options: CallOptions(timeout: .seconds(5), endpoint: other))
    }

    /// Has to be asked of the leader.
    func handOver(from leader: Findings.Listed, to heir: MemberID) async throws {
        try await client.moveLeader(to: heir, options: CallOptions(timeout: .seconds(10), endpoint: endpoint(of: leader)))
    }

    private func endpoint(of member: Findings.Listed) -> Endpoint? { places.byMember.withLock { $0[member.id] } ?? member.clientURLs.first.flatMap { try? Endpoint($0) } }
}
