import Base
import Client
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem
import Server
import Synchronization

/// The playground of a test, and the things that the steps do to it.
package final class TestCluster: Sendable {
    private static let author = "test"
    private static let changePeriod = Duration.milliseconds(500)
    /// A cluster that cannot serve a call for this long is broken, and not only slow.
    private static let electionLimit = Duration.seconds(30)

    let host: any NodeHost
    let board: FaultBoard
    let survey: PlaygroundNodes
    let client: EtcdClient
    let access: PlaygroundAccess
    private let changeLog = Mutex<[Situation.Change]>([])
    private let lastChange = Mutex(0)

    /// - Parameter client: is root if there is a login.
    package init(
        host: any NodeHost, board: FaultBoard, survey: PlaygroundNodes, client: EtcdClient, access: PlaygroundAccess
    ) {
        self.host = host
        self.board = board
        self.survey = survey
        self.client = client
        self.access = access
    }

    var names: [MemberID: String] { Dictionary(uniqueKeysWithValues: host.nodes.map { ($0.id, $0.name) }) }

    // MARK: Faults

    func add(_ fault: Fault, milliseconds: Int64? = nil) async throws {
        try await board.add(fault, milliseconds: milliseconds, by: Self.author)
    }

    /// Adds this fault for each of these rows of the ledger.
    func add(_ effect: ClientFault.Effect, to programs: Set<Int>) async throws {
        for program in host.programs where programs.contains(program.number) {
            if effect == .reset {
                // A program without a connection needs no reset, and the board would refuse it.
                _ = await host.clients?.reset(program: program.number)
            } else {
                try await add(.client(ClientFault(program: program.number, name: program.name, effect)))
            }
        }
    }

    func killAll() async throws { for node in host.nodes { try await add(.kill(node.id)) } }

    /// No node may run.
    func restore(from snapshot: String) async throws {
        try await host.restore(from: snapshot)
        // etcd lets a call wait until its log has reached the index in the call's token, and the new log is short.
        guard let password = access.credentials.password else { return }
        client.logIn(as: PlaygroundCredentials.administrator, password: password)
    }

    /// Returns when all nodes follow a leader.
    func heal() async throws {
        try await board.healAll()
        try await survey.awaitAllFollowing()
    }

    func lead(_ member: MemberID) async throws {
        try await acrossElections { options in
            let leader = try await survey.awaitAllFollowing()
            guard leader != member else { return }
            var options = options
            options.endpoint = survey.endpoints[leader]
            try await client.moveLeader(to: member, options: options)
            try await survey.awaitAllFollowing()
        }
    }

    // MARK: Calls

    /// Names a member that works, the leader if there is one.
    func options(avoiding bad: MemberID? = nil, timeout: TimeSpan = .seconds(10)) -> CallOptions {
        let running = host.statuses().filter { $0.process == .running && $0.id != bad }.map(\.id)
        let leader = survey.views().agreedLeader?.id
        let member = running.first { $0 == leader } ?? running.first
        return CallOptions(timeout: timeout, endpoint: member.flatMap { survey.endpoints[$0] })
    }

    /// Makes a call of the test, again if an election interrupts it. Members on an overloaded machine miss heartbeats,
    /// so an election without a fault is legal. The call must be harmless if it is carried out twice.
    func acrossElections<Answer>(_ call: (CallOptions) async throws -> Answer) async throws -> Answer {
        let deadline = ContinuousClock.now + Self.electionLimit
        while true {
            do {
                return try await call(options())
            } catch let error as EtcdError where error.mayComeFromElection && ContinuousClock.now < deadline {
                try await survey.awaitAllFollowing()
            }
        }
    }

    /// nil: no answer.
    func leases(avoiding bad: MemberID?) async -> Set<LeaseID>? {
        (try? await client.leases(options: options(avoiding: bad, timeout: .milliseconds(300)))).map(Set.init)
    }

    func revoke(_ lease: LeaseID) async throws {
        do {
            _ = try await acrossElections { try await client.revokeLease(lease, options: $0) }
        } catch let error as EtcdError where error.isService(.leaseNotFound) {
            // It has expired, or an interrupted call has revoked it.
        }
    }

    func compact(_ revision: Revision) async throws {
        do {
            _ = try await acrossElections { try await client.compact(revision, options: $0) }
        } catch let error as EtcdError where error.isService(.compacted) {
            // An interrupted call has done it.
        }
        try await awaitApplied()
    }

    /// Raises the revision with a key that is deleted again, and returns when every member has the new revision.
    func advanceRevision(by count: Int, on key: Key) async throws -> Revision {
        let writers = min(count, 32)
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<writers {
                group.addTask {
                    for _ in 0..<count / writers {
                        _ = try await self.acrossElections { try await self.client.put(key.bytes, [], options: $0) }
                    }
                }
            }
        }
        let deletion = try await acrossElections { try await client.delete(DeleteCommand(.single(key)), options: $0) }
        try await awaitApplied()
        return deletion.header.revision
    }

    /// Returns when every member has applied all that is committed.
    func awaitApplied() async throws {
        for endpoint in survey.endpoints.values {
            let options = CallOptions(timeout: .seconds(10), endpoint: endpoint)
            _ = try await acrossElections { _ in try await client.get([0], options: options) }
        }
    }

    // MARK: The user's keys

    var changes: [Situation.Change] { changeLog.withLock(\.self) }

    /// Writes each key once. A write that fails is not counted, since a fault may be the reason.
    func change(_ puts: [TestPlan.Put], avoiding bad: MemberID? = nil) async {
        let number = lastChange.withLock { last in
            last += 1
            return last
        }
        for put in puts {
            let value = Array(put.value.replacing(TestPlan.Put.counter, with: "\(number)").utf8)
            let limit = options(avoiding: bad, timeout: .seconds(1))
            guard let result = try? await client.put(put.key.bytes, value, options: limit) else { continue }
            changeLog.withLock { $0.append(.init(key: put.key, revision: result.header.revision)) }
        }
    }

    /// Until the task is cancelled.
    func keepChanging(_ puts: [TestPlan.Put], avoiding bad: MemberID?) async {
        while !puts.isEmpty, !Task.isCancelled {
            await ignoringCancellation { await self.change(puts, avoiding: bad) }
            try? await Task.sleep(for: Self.changePeriod)
        }
    }

    func forgetChanges() { changeLog.withLock { $0 = [] } }
}

extension EtcdError {
    fileprivate var mayComeFromElection: Bool {
        if case .deadlineExceeded = self { return true }
        let errors: [ServiceError] = [
            .noLeader, .notLeader, .leaderChanged, .timeout, .timeoutDueToLeaderFail, .timeoutDueToConnectionLost,
            .leaderTransferTimeout,
        ]
        return errors.contains(where: isService)
    }
}
