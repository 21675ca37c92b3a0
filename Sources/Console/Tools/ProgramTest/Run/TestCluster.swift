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

    let host: any NodeHost
    let board: FaultBoard
    let survey: PlaygroundNodes
    let client: EtcdClient
    let access: PlaygroundAccess
    let data: PlaygroundData
    private let changeLog = Mutex<[Situation.Change]>([])
    private let lastChange = Mutex(0)
    /// `keepChanging` writes nothing while this is true.
    let changesRest = Atomic(false)

    /// - Parameter client: is root if there is a login.
    package init(
        host: any NodeHost, board: FaultBoard, survey: PlaygroundNodes, client: EtcdClient, access: PlaygroundAccess
    ) {
        self.host = host
        self.board = board
        self.survey = survey
        self.client = client
        self.access = access
        data = PlaygroundData(host: host, survey: survey, client: client)
    }

    var names: [MemberID: String] { Dictionary(uniqueKeysWithValues: host.nodes.map { ($0.id, $0.name) }) }

    // MARK: Faults

    func add(_ fault: Fault, milliseconds: Int64? = nil) async throws {
        try await board.add(fault, milliseconds: milliseconds, by: Self.author)
    }

    /// Adds this fault for each of these rows of the ledger.
    func add(_ effect: ClientFault.Effect, to programs: Set<Int>) async throws {
        for program in host.programs where programs.contains(program.number) {
            let fault = ClientFault(program: program.number, name: program.identity.word, effect)
            if effect == .reset {
                // A program without a connection needs no reset, and the board would refuse it.
                await host.clients?.reset(coveredBy: fault)
            } else {
                try await add(.client(fault))
            }
        }
    }

    func killAll() async throws { for node in host.nodes { try await add(.kill(node.id)) } }

    /// Keeps the other faults. Returns when all nodes follow a leader.
    func restartAll() async throws {
        for node in host.nodes { _ = try await board.heal(.kill(node.id)) }
        try await survey.awaitAllFollowing()
    }

    /// Returns when all nodes follow a leader.
    func heal() async throws {
        try await board.healAll()
        try await survey.awaitAllFollowing()
    }

    func lead(_ member: MemberID) async throws {
        try await data.acrossElections { options in
            let leader = try await survey.awaitAllFollowing()
            guard leader != member else { return }
            var options = options
            options.endpoint = survey.endpoints[leader]
            try await client.moveLeader(to: member, options: options)
            try await survey.awaitAllFollowing()
        }
    }

    // MARK: Calls

    /// nil: no answer.
    func leases(avoiding bad: MemberID?) async -> Set<LeaseID>? {
        (try? await client.leases(options: data.options(avoiding: bad, timeout: .milliseconds(300)))).map(Set.init)
    }

    /// Whether a linearizable read is answered within 1 s.
    func isResponsive(avoiding bad: MemberID?) async -> Bool {
        (try? await client.range(
            RangeQuery(.single(Key([0]))), options: data.options(avoiding: bad, timeout: .seconds(1)))) != nil
    }

    // MARK: The user's keys

    var changes: [Situation.Change] { changeLog.withLock(\.self) }

    /// Writes each key once. A write that fails is not counted, since a fault may be the reason.
    func change(_ puts: [TestPlan.Put], avoiding bad: MemberID? = nil) async {
        for (put, value) in zip(puts, nextValues(of: puts)) {
            let limit = data.options(avoiding: bad, timeout: .seconds(1))
            guard let result = try? await client.put(put.key.bytes, value, options: limit) else { continue }
            changeLog.withLock { $0.append(.init(key: put.key, revision: result.header.revision)) }
        }
    }

    /// The same on a healthy cluster, where each write must succeed.
    func write(_ puts: [TestPlan.Put], deleting others: [TestPlan.Put]) async throws {
        for key in others.map(\.key) {
            let result = try await data.acrossElections {
                try await client.delete(DeleteCommand(.single(key)), options: $0)
            }
            changeLog.withLock { $0.append(.init(key: key, revision: result.header.revision)) }
        }
        for (put, value) in zip(puts, nextValues(of: puts)) {
            let result = try await data.acrossElections { try await client.put(put.key.bytes, value, options: $0) }
            changeLog.withLock { $0.append(.init(key: put.key, revision: result.header.revision)) }
        }
    }

    private func nextValues(of puts: [TestPlan.Put]) -> [[UInt8]] {
        let number = lastChange.withLock { last in
            last += 1
            return last
        }
        return puts.map { Array($0.value.replacing(TestPlan.Put.counter, with: "\(number)").utf8) }
    }

    /// Until the task is cancelled.
    func keepChanging(_ puts: [TestPlan.Put], avoiding bad: MemberID?) async {
        while !puts.isEmpty, !Task.isCancelled {
            if !changesRest.load(ordering: .relaxed) {
                await ignoringCancellation { await self.change(puts, avoiding: bad) }
            }
            try? await Task.sleep(for: Self.changePeriod)
        }
    }

    func forgetChanges() { changeLog.withLock { $0 = [] } }
}
