import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The calls behind the faults in a playground's data. The phrases of `fault` and the steps of `test` share them.
package struct PlaygroundData: Sendable {
    /// It is written and deleted to raise the revision.
    package static let scratchKey = "/quarterdeck/test/revision"
    static let unknownLogin = "the cluster has a login that the playground does not know"
    /// The calls in flight, where many are made.
    static let parallelCalls = 32
    private static let rivalSeconds: Int64 = 3_600

    let host: any NodeHost
    let survey: PlaygroundNodes
    let client: EtcdClient
    /// The members that a fault may hold back. No call waits for them.
    var disturbed: Set<MemberID> = []

    /// - Parameter client: is root if there is a login.
    package init(host: any NodeHost, survey: PlaygroundNodes, client: EtcdClient) {
        self.host = host
        self.survey = survey
        self.client = client
    }

    // MARK: Calls

    private var running: [MemberID] { host.statuses().filter { $0.process == .running }.map(\.id) }

    /// Names a member that works, the leader if there is one.
    package func options(avoiding bad: MemberID? = nil, timeout: TimeSpan = .seconds(10)) -> CallOptions {
        let running = running.filter { $0 != bad }
        let leader = survey.views().agreedLeader?.id
        let member = running.first { $0 == leader } ?? running.first
        return CallOptions(timeout: timeout, endpoint: member.flatMap { survey.endpoints[$0] })
    }

    func awaitLeader(within limit: Duration? = nil) async throws {
        let deadline = ContinuousClock.now + (limit ?? host.recoveryTimeout)
        while await survey.freshViews().agreedLeader == nil {
            guard ContinuousClock.now < deadline else { throw NodeHostError("there is no leader now") }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// Makes a call, again if an election interrupts it. Members on an overloaded machine miss heartbeats, so an
    /// election without a fault is legal. The call must be harmless if it is carried out twice.
    package func acrossElections<Answer>(_ call: (CallOptions) async throws -> Answer) async throws -> Answer {
        try await Self.retry(until: .now + host.recoveryTimeout) {
            try await call(options())
        } between: {
            try await Task.sleep(for: .milliseconds(20))
            try await awaitLeader()
        }
    }

    /// Repeats a call after an election or a timeout. The client makes only one attempt of a call that names its
    /// endpoint, and a node on a busy machine can miss the dial timeout.
    static func retry<Answer>(
        until deadline: ContinuousClock.Instant, _ call: () async throws -> Answer, between: () async throws -> Void
    ) async throws -> Answer {
        while true {
            do {
                return try await call()
            } catch let error as EtcdError where error.mayComeFromElection || error.isTimeout {
                guard ContinuousClock.now < deadline else { throw error }
                try await between()
            }
        }
    }

    /// Returns when the voters have applied all that is committed.
    package func awaitApplied() async throws {
        for member in running where !disturbed.contains(member) { _ = try await serves(member) }
    }

    /// Waits for a linearizable read on a member. False: it is a learner, and refuses such reads.
    func serves(_ member: MemberID) async throws -> Bool {
        let options = CallOptions(timeout: .seconds(10), endpoint: survey.endpoints[member])
        do {
            _ = try await acrossElections { _ in try await client.get([0], options: options) }
            return true
        } catch let error as EtcdError where error.isService(.notSupportedForLearner) {
            return false
        }
    }

    func memberIDs() async throws -> Set<MemberID> {
        Set(try await acrossElections { try await client.members(options: $0) }.members.map(\.id))
    }

    /// Runs `work` for all items, several at a time.
    func forEach<Item: Sendable>(_ items: [Item], _ work: @escaping @Sendable (Item) async throws -> Void) async throws
    {
        _ = try await items.concurrentMap(width: Self.parallelCalls, work)
    }

    // MARK: History

    /// Raises the revision with a key that is deleted again, and returns when the members have the new revision.
    package func advanceRevision(by count: Int, on key: Key) async throws -> Revision {
        try await forEach(Array(0..<count)) { _ in
            _ = try await acrossElections { try await client.put(key.bytes, [], options: $0) }
        }
        let deletion = try await acrossElections { try await client.delete(DeleteCommand(.single(key)), options: $0) }
        try await awaitApplied()
        return deletion.header.revision
    }

    package func compact(_ revision: Revision) async throws {
        do {
            _ = try await acrossElections { try await client.compact(revision, options: $0) }
        } catch let error as EtcdError where error.isService(.compacted) {
            // An interrupted call has done it.
        }
        try await awaitApplied()
    }

    // MARK: Leases and locks

    func leases() async throws -> [LeaseID] { try await acrossElections { try await client.leases(options: $0) } }

    package func revoke(_ lease: LeaseID) async throws {
        do {
            _ = try await acrossElections { try await client.revokeLease(lease, options: $0) }
        } catch let error as EtcdError where error.isService(.leaseNotFound) {
            // It has expired, or an interrupted call has revoked it.
        }
    }

    /// A revoked lease looks like an expired one to its owner, and needs no wait.
    package func expire(_ leases: [LeaseID]) async throws {
        try await forEach(leases) { try await revoke($0) }
        try await awaitApplied()
    }

    /// Writes the key with which a rival holds a lock.
    /// - Parameter isQueue: the lock follows etcd's recipe, with a key below `name` for each candidate.
    package func addRival(at name: Key, isQueue: Bool, value: String) async throws
        -> (lease: LeaseID, key: Key, revision: Revision)
    {
        let lease = try await acrossElections {
            try await client.grantLease(ttlSeconds: Self.rivalSeconds, options: $0)
        }
        let key = name.bytes + (isQueue ? "/\(String(lease.id.rawValue, radix: 16))" : "").utf8
        let put = try await acrossElections {
            try await client.put(key, Array(value.utf8), lease: lease.id, options: $0)
        }
        try await awaitApplied()
        return (lease.id, Key(key), put.header.revision)
    }

    // MARK: Tokens and alarms

    /// A token of etcd lives for as long as it is used, but none survives a moment without authentication.
    package func expireTokens() async throws {
        guard let logins = host.logins else { throw NodeHostError("only a playground with --auth has tokens") }
        // A login that fails behind the closed gate would leave it closed.
        try await awaitApplied()
        try await logins.whileClosed {
            try await acrossElections { try await client.disableAuth(options: $0) }
            try await acrossElections { try await client.enableAuth(options: $0) }
            try await awaitApplied()
        }
    }

    func alarms() async throws -> [Alarm] { try await acrossElections { try await client.alarms(options: $0) } }

    func endAlarms() async throws {
        for alarm in try await alarms() {
            _ = try await acrossElections { try await client.disarm(alarm, options: $0) }
        }
    }

    /// The alarm is what clients see of a full quota.
    /// - Parameter member: nil: the first node.
    func quotaAlarm(of member: MemberID?) -> Alarm { Alarm(member: member ?? host.nodes[0].id, kind: .noSpace) }

    func setQuota(isFull: Bool, of member: MemberID?) async throws {
        let alarm = quotaAlarm(of: member)
        _ = try await acrossElections {
            try await isFull ? client.raise(alarm, options: $0) : client.disarm(alarm, options: $0)
        }
        try await awaitApplied()
    }

    // MARK: Snapshots

    package func saveSnapshot(to path: String) async throws {
        _ = try await SnapshotSave.run(client, of: options().endpoint, to: path, replaces: true, timeout: nil) { _, _ in
        }
    }

    /// No node may run. After an error the nodes have their data as before.
    /// - Parameters:
    ///   - snapshot: nil: the nodes found a new, empty cluster at their next start.
    ///   - bump: as in `RevisionBump`. With 0 the revision goes back, which is a fault that clients must survive.
    ///   - start: starts the nodes on the new data. If it throws, it must leave no node running.
    package func restore(from snapshot: String?, bump: UInt64 = 0, start: () async throws -> Void = {}) async throws {
        guard host.statuses().allSatisfy({ if case .dead = $0.process { true } else { false } }) else {
            throw NodeHostError("a node runs")
        }
        let old = ReplacedData(in: host.dataDirectory)
        do {
            try old.setAside(host.nodes)
            func begin() async throws {
                if let snapshot { try await host.restore(from: snapshot, bump: bump) }
                renewLogin()
                try await start()
            }
            if let growth = PlaygroundGrowth(host) { try await growth.refound(begin) } else { try await begin() }
        } catch {
            try old.putBack()
            let advice = host.engine?.hasPrefix("etcd") == true ? " etcd 3.6 needs etcdutl in PATH." : ""
            throw NodeHostError("\("\(error)".trimmed) (The data are unchanged.\(advice))")
        }
        try old.discard()
    }

    private func renewLogin() {
        // etcd lets a call wait until its log has reached the index in the call's token, and the new log is short.
        guard let password = host.credentials.password else { return }
        client.logIn(as: PlaygroundCredentials.administrator, password: password)
    }
}

extension EtcdError {
    /// The cluster demands a login that the caller does not have.
    package var lacksLogin: Bool { [.userEmpty, .authFailed, .permissionDenied].contains(where: isService) }

    var mayComeFromElection: Bool {
        if case .deadlineExceeded = self { return true }
        let errors: [ServiceError] = [
            .noLeader, .notLeader, .leaderChanged, .timeout, .timeoutDueToLeaderFail, .timeoutDueToConnectionLost,
            .leaderTransferTimeout,
        ]
        return errors.contains(where: isService)
    }
}
