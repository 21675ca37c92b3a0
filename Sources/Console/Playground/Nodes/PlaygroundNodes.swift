import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring

/// The nodes of a playground and their roles, as the session's observer knows them.
package struct PlaygroundNodes: Sendable {
    /// Older answers say nothing about the current state, unless the observer is resting.
    private static let staleAge: TimeSpan = .milliseconds(800)

    private let host: any NodeHost
    private let observer: LiveObserver
    private let client: EtcdClient

    package init(_ host: any NodeHost, _ observer: LiveObserver, client: EtcdClient) throws {
        self.host = host
        self.observer = observer
        self.client = client
        for node in host.nodes { _ = try Endpoint(node.clientEndpoint) }
    }

    package var endpoints: [MemberID: Endpoint] {
        Dictionary(uniqueKeysWithValues: host.nodes.map { ($0.id, try? Endpoint($0.clientEndpoint)) }).compactMapValues(
            \.self)
    }

    /// The last known view of each node. Never waits.
    package func views() -> [NodeView] { views(at: Clock.now()) }

    private func views(at now: Moment) -> [NodeView] {
        let (isResting, leader) = observer.read { ($0.isResting, $0.leaderInOffice) }
        return host.statuses().map { node in
            let process = node.process == .isolated ? .answers : Presence(node.process, since: now).state
            let (answer, revision, isMember) = observer.read {
                ($0.consensus(of: node.id), $0.status(of: node.id)?.status.header.revision, $0.isMember(node.id))
            }
            var view = NodeView(id: node.id, process: process, isAnswering: false)
            // The answer may have been given at any time after the request.
            if let (report, askedAt) = answer, isResting || now.since(askedAt) < Self.staleAge {
                view = NodeView(
                    id: node.id, process: process, isAnswering: true, leader: report.leader, term: report.term,
                    commit: report.commit, applied: report.applied, revision: revision ?? 0)
            }
            (view.isMember, view.isInOffice) = (isMember, node.id == leader)
            return view
        }
    }

    /// Asks the running nodes. Their answers count however long the slowest of them takes.
    package func freshViews() async -> [NodeView] {
        let began = Clock.now()
        let running = host.statuses().filter { $0.process == .running || $0.process == .isolated }
        await observer.probe(
            observer.read { observer in running.compactMap { observer.endpoint(of: $0.id) } }.map(Probe.status))
        return views(at: began)
    }

    /// The console's verdict, after the running nodes were asked.
    func freshVerdict(faults: [Fault]) async -> ClusterVerdict {
        _ = await freshViews()
        return observer.read(\.cluster).verdict(at: Clock.now(), faults: faults)
    }

    /// Returns the leader when all nodes run and follow it.
    /// - Throws: `NodeHostError` after the time limit, or at once if a node has ended.
    @discardableResult
    package func awaitAllFollowing() async throws -> MemberID {
        let limit = host.recoveryTimeout
        let deadline = ContinuousClock.now + limit
        while true {
            let isLate = ContinuousClock.now > deadline
            let views = await freshViews()
            if let leader = views.agreedLeader?.id ?? addedLeader(views),
                views.allSatisfy({ $0.isUp && $0.leader == leader })
            {
                return leader
            }
            for (node, status) in zip(host.nodes, host.statuses()) {
                if case .dead(let reason) = status.process { throw NodeHostError("\(node.name) is down: \(reason)") }
            }
            if isLate { throw NodeHostError("the nodes have no leader after \(limit.components.seconds) s") }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Returns when each of these nodes answers or does not run, or after a time limit.
    func awaitAnswerOrEnd(of nodes: Set<MemberID>) async {
        let deadline = ContinuousClock.now + host.leaderTimeout
        while !nodes.isEmpty, !Task.isCancelled, ContinuousClock.now < deadline {
            let views = await freshViews().filter { nodes.contains($0.id) }
            if views.allSatisfy({ $0.isAnswering || $0.process != .answers }) { return }
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    /// The leader, if it is a member that the user has added and runs.
    private func addedLeader(_ views: [NodeView]) -> MemberID? {
        views.first.flatMap { $0.leader != .none && endpoints[$0.leader] == nil ? $0.leader : nil }
    }

    /// Asks the leader to hand over.
    package func transferLeadership(to node: MemberID) async throws {
        guard let leader = await freshViews().agreedLeader else {
            throw FaultMistake("no leader is known to ask", needsLeader: true)
        }
        guard leader.id != node else { return }
        do {
            try await client.moveLeader(
                to: node, options: CallOptions(timeout: .seconds(10), endpoint: endpoints[leader.id]))
        } catch let error as EtcdError where error.isService(.userEmpty) || error.isService(.authFailed) {
            throw NodeHostError(
                "only root may move the leader, and the playground does not know its password: "
                    + "run \(CtlProgram.command) move-leader as root")
        }
    }
}

extension FaultScene {
    package init(_ views: [NodeView]) {
        self.init(
            nodes: views.map(\.id), running: Set(views.filter { $0.process == .answers }.map(\.id)),
            down: Set(views.filter { $0.process == .down }.map(\.id)), leader: views.agreedLeader?.id)
    }
}
