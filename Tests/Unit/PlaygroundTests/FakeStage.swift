import Client
import Foundation
import QuarterdeckTestSupport
import Synchronization
import Testing
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckPlayground

private func words(_ fault: Fault) -> String {
    switch fault {
    case .partition(let groups):
        "partition " + groups.map { $0.map { "n\($0)" }.joined(separator: " ") }.joined(separator: " | ")
    default: "\(fault.verb) " + fault.nodes.map { "n\($0)" }.joined(separator: " ")
    }
}

/// Five nodes that do as told: node 1 leads until it dies, then the first that lives.
final class FakeStage: ScenarioStage {
    var time: ClusterTime? { state.withLock { ClusterTime(mode: $0.timeMode) } }

    func changeTime(_ command: TimeCommand) async throws {
        change { $0.timeMode = command == .hold ? .held : command == .slow ? .slow : .normal }
    }

    struct State {
        var down: Set<MemberID> = []
        var paused: Set<MemberID> = []
        var leader: MemberID? = 1
        var term: Term = 2
        var electsAtOnce = true
        var active: [Fault] = []
        var done: [String] = []
        var refusesWrites = false
        var hashes: [MemberID: UInt32] = [1: 7, 2: 7, 3: 7, 4: 7, 5: 7]
        var failsToBegin: String?
        var timeMode: ClusterTime.Mode = .normal
    }
    let nodes = (1...5).map {
        HostedNode(id: MemberID(UInt64($0)), name: "n\($0)", clientEndpoint: "127.0.0.1:1", peerEndpoint: "127.0.0.1:2")
    }
    let log = ScenarioLog()
    let state = Mutex(State())

    func change(_ body: (inout State) -> Void) { state.withLock { body(&$0) } }
    var done: [String] { state.withLock { $0.done } }

    private func elect(_ state: inout State) {
        guard state.electsAtOnce, state.leader == nil || state.down.union(state.paused).contains(state.leader!) else {
            return
        }
        let running = nodes.map(\.id).filter { !state.down.contains($0) && !state.paused.contains($0) }
        state.leader = running.count > nodes.count / 2 ? running.first : nil
        state.term = state.term.next
        report(state.leader, state.term)
    }

    private func report(_ leader: MemberID?, _ term: Term) {
        guard let leader else { return }
        let kind = ObservedEvent.Kind.elected(votes: 3, voters: 5)
        let event = RaftEvent(node: leader, atMicroseconds: Clock.nowMicroseconds(), term: term, kind: kind)
        log.receive(.raft([event]), at: Clock.now())
    }

    func begin() async throws {
        let (failure, leader, term) = state.withLock { ($0.failsToBegin, $0.leader, $0.term) }
        if let failure { throw NodeHostError(failure) }
        report(leader, term)
    }

    func views() -> [NodeView] {
        state.withLock { state in
            let hasQuorum = nodes.count - state.down.union(state.paused).count > nodes.count / 2
            return nodes.map { node in
                var view = NodeView(
                    id: node.id,
                    process: state.down.contains(node.id) ? .down : state.paused.contains(node.id) ? .paused : .answers,
                    isAnswering: !state.down.contains(node.id) && !state.paused.contains(node.id),
                    leader: state.leader ?? 0, term: state.term, commit: 10, applied: 10, revision: 10)
                view.isInOffice = hasQuorum && state.leader == node.id
                return view
            }
        }
    }

    func add(_ fault: Fault, milliseconds: Int64?) async throws -> String {
        state.withLock { state in
            state.active.append(fault)
            state.done.append("add \(words(fault))\(milliseconds.map { " for \($0)" } ?? "")")
            switch fault {
            case .kill(let node), .stop(let node): state.down.insert(node)
            case .pause(let node): state.paused.insert(node)
            default: break
            }
            elect(&state)
            return words(fault)
        }
    }

    func heal(_ fault: Fault) async throws {
        state.withLock { state in
            state.active.removeAll { $0 == fault }
            state.done.append("heal \(words(fault))")
            if let node = fault.mustRun {
                state.down.remove(node)
                state.paused.remove(node)
            }
            elect(&state)
        }
    }

    func faults() async -> [Fault] { state.withLock { $0.active } }

    func restart(_ node: MemberID) async throws {
        state.withLock { state in
            state.done.append("restart n\(node)")
            state.down.remove(node)
            state.active.removeAll { $0 == .kill(node) || $0 == .stop(node) }
            elect(&state)
        }
    }

    func addNodes(_ names: [String]) async throws -> String {
        change { $0.done.append("add nodes \(names)") }
        return "added"
    }

    func removeNodes(_ nodes: [MemberID]) async throws -> String {
        change { $0.done.append("remove " + nodes.map { "n\($0)" }.joined(separator: " ")) }
        return "removed"
    }

    func transferLeadership(to node: MemberID) async throws {
        state.withLock { state in
            state.done.append("lead n\(node)")
            state.leader = node
            state.term = state.term.next
        }
    }

    func setLoad(_ settings: WorkloadSettings?) async throws {
        state.withLock { $0.done.append(settings.map { "load \($0.putsPerSecond)" } ?? "load off") }
        let verdict = ConsistencyVerdict(acknowledgedWrites: 500, confirmedWrites: 500, checkedReads: 9)
        let sample = WorkloadSample(
            at: Clock.now(), put: nil, read: nil, failed: 0, putBuckets: [], verdict: verdict, isFinal: settings == nil)
        log.receive(.workload(sample), at: Clock.now())
    }

    func put(_ key: String, _ value: String, timeoutMilliseconds: Int64) async throws {
        if state.withLock({ $0.refusesWrites }) { throw NodeHostError("no leader") }
        if key != ScenarioRunner.probeKey { state.withLock { $0.done.append("put \(key) \(value)") } }
    }

    func freshViews() async -> [NodeView] { views() }
    func key(_ name: String) async throws -> KeyValue? { nil }
    func record(_ wish: SimulationWish, to path: String) async throws -> (at: Moment, command: String) {
        throw NodeHostError("no simulator")
    }
    func compact() async throws -> Revision { 10 }
    func hashes() async throws -> (revision: Revision, hashes: [MemberID: UInt32]) {
        (10, state.withLock { $0.hashes })
    }
    func end() async { state.withLock { $0.done.append("end") } }
}
