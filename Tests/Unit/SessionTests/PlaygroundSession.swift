import Base
import Client
import QuarterdeckTestSession
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckPlayground
@testable import QuarterdeckSession

/// A console's session with an embedded playground, without a screen. It keeps what the session has posted.
final class PlaygroundSession {
    let runner: ClusterSession
    let host: any NodeHost
    private(set) var cluster: ClusterState
    private(set) var frames: [NodeFrame] = []
    private(set) var times = TimeHistory()
    private(set) var raft: [RaftEvent] = []
    private(set) var samples: [NodeSample] = []
    private(set) var canary: [CanaryWrite] = []
    private(set) var notices: [String] = []
    private(set) var logs: [LogLine] = []
    private(set) var results: [RequestID: CommandResult.Outcome] = [:]
    private(set) var watchUpdates: [WatchUpdate] = []
    let mailbox = Mailbox()
    private var lastRequest: UInt64 = 0

    /// Runs `body` when all nodes follow one leader and have the same log.
    /// - Parameter electionMilliseconds: by default so long that only the test lets a timer run out.
    static func run(
        nodes: Int = 3, electionMilliseconds: Int = 20_000, quotaBytes: Int64? = nil,
        _ body: (PlaygroundSession) async throws -> Void
    ) async throws {
        let base = try TestPorts.base(nodes)
        var options = PlaygroundOptions(nodeCount: nodes, basePort: base)
        options.electionMilliseconds = electionMilliseconds
        options.quotaBytes = quotaBytes
        let session = try PlaygroundSession(options)
        do {
            try await session.settle()
            try await body(session)
        } catch {
            await session.runner.stop()
            throw error
        }
        await session.runner.stop()
    }

    private init(_ options: PlaygroundOptions) throws {
        host = try PlaygroundLauncher.make(options, logs: LogFunnel(mailbox))
        let members = host.nodes.map { MemberState(id: $0.id, name: $0.name, endpoint: $0.clientEndpoint) }
        cluster = ClusterState(name: "test", kind: .playground, members: members)
        let connection = ConnectionOptions(endpoints: host.nodes.map(\.clientEndpoint))
        runner = try ClusterSession(cluster: cluster, connection: connection, host: host, mailbox: mailbox)
        runner.start()
    }

    var time: ClusterTime { times.now }
    var ids: [MemberID] { host.nodes.map(\.id) }
    var leader: MemberID { ids.compactMap { self[$0] }.max { $0.term < $1.term }?.leader ?? .none }
    var followers: [MemberID] { ids.filter { $0 != leader } }

    /// The newest frame of a node.
    subscript(id: MemberID) -> NodeFrame? { frames.last { $0.node == id } }

    func client(of id: MemberID) throws -> EtcdClient {
        let endpoints = host.nodes.filter { $0.id == id }.map(\.clientEndpoint)
        return try EtcdClient(configuration: ConnectionOptions(endpoints: endpoints).configurationForMembers())
    }

    // MARK: Waiting

    func wait(_ what: String, _ condition: () -> Bool) async throws {
        try await mailbox.wait("\(what), with \(time) and \(ids.map { self[$0] })") {
            read()
            return condition()
        }
    }

    /// Returns when all commands have ended, with their state and results.
    func idle() async {
        await runner.idle()
        read()
    }

    func settle() async throws {
        try await wait("one leader, and equal logs") {
            let all = ids.compactMap { self[$0] }
            return all.count == ids.count && cluster.checks?.isDecided == true && cluster.leader != nil
                && all.allSatisfy { $0.leader == leader && leader != .none && $0.commit == self[leader]?.lastIndex }
        }
    }

    private func read() {
        for event in mailbox.take() {
            switch event {
            case .cluster(let state): cluster = state
            case .frames(let fresh): frames += fresh
            case .time(let report): times.take(report)
            case .raft(let fresh): raft += fresh
            case .samples(let fresh): samples += fresh
            case .canary(let writes): canary += writes
            case .notice(let text, _): notices.append(text)
            case .logs(let lines): logs += lines
            case .watch(_, let update): watchUpdates.append(update)
            case .finished(let result): results[result.request] = result.outcome
            default: break
            }
        }
    }

    // MARK: Commands

    func begin(_ command: (RequestID) -> ClusterCommand) -> RequestID {
        lastRequest += 1
        let id = RequestID(number: lastRequest)
        runner.perform(command(id))
        return id
    }

    func outcome(_ command: (RequestID) -> ClusterCommand) async throws -> CommandResult.Outcome? {
        let id = begin(command)
        // An earlier command may wait for this one, so the session would not become idle.
        if results.count + 1 < lastRequest {
            try await wait("the result of \(command(id))") { results[id] != nil }
        } else {
            await idle()
        }
        return results[id]
    }

    func perform(_ command: (RequestID) -> ClusterCommand) async throws {
        let outcome = try await outcome(command)
        guard case .done? = outcome else { throw NodeHostError("\(String(describing: outcome))") }
    }

    func change(_ command: TimeCommand) async throws { try await perform { .time($0, command) } }
    func add(_ fault: Fault) async throws { try await perform { .addFault($0, fault, milliseconds: nil) } }

    /// Holds the time, with equal logs and only heartbeats on their way. The observer's last write may have been under
    /// way, and a later heartbeat shows that a node has received it.
    func hold() async throws {
        try await change(.hold)
        #expect(time.mode == .held)
        let start = time.atMicroseconds
        let running = host.statuses().filter { $0.process == .running }.map(\.id)
        try await step(until: "a round of heartbeats") {
            let messages = frames.filter { $0.atMicroseconds > start }.flatMap(\.messages)
            let answered = messages.filter { $0.kind == .heartbeatReply }.map(\.from)
            let flights = host.time?.flights ?? []
            return running.allSatisfy { $0 == leader || answered.contains($0) } && flights.allSatisfy(\.isHeartbeat)
        }
    }

    func step() async throws {
        let start = Clock.nowMicroseconds()
        try await change(.step)
        try await wait("the end of the step") { host.time?.mode == .held }
        try await wait("the report of the step") { time.mode == .held && time.atMicroseconds >= start }
    }

    /// Steps until the condition holds. Reports of a step may come during a later one.
    func step(until what: String, _ condition: () -> Bool) async throws {
        for _ in 0..<2_000 where !condition() { try await step() }
        try await wait(what, condition)
    }

    var voteFlights: [ClusterTime.Flight] {
        time.flights.filter {
            switch $0.message.kind {
            case .voteRequest, .voteReply: true
            default: false
            }
        }
    }
}

extension ClusterTime.Flight {
    fileprivate var isHeartbeat: Bool {
        switch message.kind {
        case .heartbeat, .heartbeatReply: true
        default: false
        }
    }
}
