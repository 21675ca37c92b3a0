import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import Synchronization

/// Asks the nodes of a playground for their roles, and keeps their last answers.
package final class NodeSurvey: Sendable {
    private struct Answer {
        var status: MemberStatus
        var at: Int64
    }

    private static let askTimeout = TimeSpan.milliseconds(500)
    /// Older answers say nothing about the current state.
    private static let staleNanoseconds: Int64 = 800_000_000

    package let endpoints: [MemberID: Endpoint]
    private let host: any NodeHost
    private let client: EtcdClient
    private let answers = Mutex<[MemberID: Answer]>([:])

    package init(_ host: any NodeHost, client: EtcdClient) throws {
        self.host = host
        self.client = client
        endpoints = Dictionary(uniqueKeysWithValues: try host.nodes.map { ($0.id, try Endpoint($0.clientEndpoint)) })
    }

    package func ask(_ node: MemberID) async {
        // The answer may have been given at any time after the request.
        let began = Clock.monotonicNanoseconds()
        let status = try? await client.status(of: endpoints[node], options: CallOptions(timeout: Self.askTimeout))
        answers.withLock { $0[node] = status.map { Answer(status: $0, at: began) } }
    }

    /// The last known view of each node. Never waits.
    package func views() -> [NodeView] {
        let answers = answers.withLock { $0 }
        let now = Clock.monotonicNanoseconds()
        return host.statuses().map { node in
            let process: NodeView.Process =
                switch node.process {
                case .starting: .starting
                case .running, .isolated: .running
                case .paused: .paused
                case .dead: .down
                }
            guard let last = answers[node.id], now - last.at < Self.staleNanoseconds,
                case let status = last.status, status.header.memberID == node.id
            else { return NodeView(id: node.id, process: process, isAnswering: false) }
            return NodeView(
                id: node.id, process: process, isAnswering: true, leader: status.leader, term: status.raftTerm,
                commit: status.raftIndex.rawValue, applied: status.raftAppliedIndex.rawValue,
                revision: status.header.revision)
        }
    }

    package func freshViews() async -> [NodeView] {
        await withDiscardingTaskGroup { group in
            for view in views() where view.process == .running { group.addTask { await self.ask(view.id) } }
        }
        return views()
    }

    /// Returns the leader when all nodes run and follow it.
    /// - Throws: `NodeHostError` after the time limit, or at once if a node has ended.
    @discardableResult
    package func awaitAllFollowing(within limit: Duration = .seconds(30)) async throws -> MemberID {
        let deadline = ContinuousClock.now + limit
        while true {
            let isLate = ContinuousClock.now > deadline
            let views = await freshViews()
            if let leader = views.agreedLeader, views.allSatisfy({ $0.isUp && $0.leader == leader.id }) {
                return leader.id
            }
            for (node, status) in zip(host.nodes, host.statuses()) {
                if case .dead(let reason) = status.process { throw NodeHostError("\(node.name) is down: \(reason)") }
            }
            if isLate { throw NodeHostError("the nodes have no leader after \(limit.components.seconds) s") }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Asks the leader of the last answers to hand over.
    package func transferLeadership(to node: MemberID) async throws {
        guard let leader = views().agreedLeader else { throw NodeHostError("no leader is known to ask") }
        guard leader.id != node else { return }
        try await client.moveLeader(
            to: node, options: CallOptions(timeout: .seconds(10), endpoint: endpoints[leader.id]))
    }
}

extension FaultScene {
    package init(_ views: [NodeView]) {
        self.init(
            nodes: views.map(\.id), running: Set(views.filter { $0.process == .running }.map(\.id)),
            down: Set(views.filter { $0.process == .down }.map(\.id)), leader: views.agreedLeader?.id)
    }
}
