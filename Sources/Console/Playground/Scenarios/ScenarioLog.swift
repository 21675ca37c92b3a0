import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import Synchronization

/// The reports of the nodes, the canary and the load during a scenario. Any thread may add to it. The runner reads it.
package final class ScenarioLog: Sendable {
    package struct Facts: Sendable {
        fileprivate var knowledge = ClusterKnowledge()
        package var canary = WriteRecord()
        package var canaryCheck = CanaryCheck()
        /// The results of loads that have ended, and of the running one.
        package var pastLoads: [ConsistencyVerdict] = []
        package var load: ConsistencyVerdict?
        package var failedOperations = 0
        /// The number of loads that have ended, with everything read back.
        package var endedLoads = 0
        package var snapshotsInstalled = 0
        /// When each node last asked for pre-votes, and when it was last refused, in milliseconds since 1970.
        var campaignedAt: [MemberID: Int64] = [:]
        var refusedAt: [MemberID: Int64] = [:]
        /// The first problem of the nodes themselves.
        package var trouble: String?

        package var elections: ElectionHistory { knowledge.elections }
        package var accounts: [HarmAccount] { knowledge.harm.accounts }
        /// A program other than a console has called the cluster.
        var hasCaller: Bool { knowledge.clients.programs.contains { !$0.isObserver && $0.report.callCount > 0 } }
        /// The times without a leader, in milliseconds.
        package var leaderless: [Int64] { elections.vacancies(at: Clock.now()).map(\.milliseconds) }
        package var verdicts: [ConsistencyVerdict] { pastLoads + [load].compactMap { $0 } }
        package var acknowledgedWrites: Int { verdicts.reduce(0) { $0 + $1.acknowledgedWrites } }
        package var violations: [String] { verdicts.flatMap(\.violations) }
        /// Acknowledged writes that are missing, as far as everything was read back.
        package var lostWrites: Int { canaryCheck.lost + pastLoads.reduce(0) { $0 + max(0, $1.acknowledgedWrites - $1.confirmedWrites) } }
    }

    private let state = Mutex(Facts())
    package init() {}

    package var facts: Facts { state.withLock { $0 } }

    package func change(_ body: (inout Facts) -> Void) { state.withLock { body(&$0) } }

    /// Takes each event that is posted to the console.
    package func receive(_ event: DataEvent, at now: Moment) {
        if event.isAboutElections { change { $0.knowledge.apply(.published(event), at: now) } }
        switch event {
        case .canary(let writes): change { $0.canary.add(writes) }
        case .canaryCheck(let check): change { $0.canaryCheck = check }
        case .workload(let sample):
            change { facts in
                facts.failedOperations += sample.failed
                facts.load = sample.verdict
                guard sample.isFinal else { return }
                facts.pastLoads.append(sample.verdict)
                facts.load = nil
                facts.endedLoads += 1
            }
        case .raft(let events):
            for event in events {
                switch event.kind {
                case .snapshotInstalled?: change { $0.snapshotsInstalled += 1 }
                case .preVoteAsked?: change { $0.campaignedAt[event.node] = event.at.milliseconds }
                case .voteRefused(let candidate, _, _)?: change { $0.refusedAt[candidate] = event.at.milliseconds }
                default: break
                }
            }
        case .notice(let text, isBad: true): change { $0.trouble = $0.trouble ?? text }
        default: break
        }
    }
}

extension DataEvent {
    /// A scenario does not need the frames and writes, which would take most of the memory.
    fileprivate var isAboutElections: Bool {
        switch self {
        case .cluster, .faults, .samples, .raft, .events, .clients, .momentaryFault: true
        default: false
        }
    }
}

/// The last known state of a node and its view of the cluster.
package struct NodeView: Hashable, Sendable {
    package var id: MemberID
    /// As its owner reports it. A node that runs `.answers`, also behind cut links.
    package var process: MemberCondition
    /// Whether it has answered recently.
    package var isAnswering: Bool
    /// 0: it does not know a leader.
    package var leader: MemberID = 0
    package var term: Term = 0
    package var commit: UInt64 = 0
    package var applied: UInt64 = 0
    package var revision: Revision = 0
    /// False: it was removed from the cluster.
    package var isMember = true
    /// By `ClusterKnowledge.leaderInOffice`.
    package var isInOffice = false

    package var isUp: Bool { process == .answers && isAnswering }
}

extension [NodeView] {
    /// The owner of a process reports its end before the observer knows it.
    package var agreedLeader: (id: MemberID, term: Term)? {
        first { $0.isInOffice && $0.isUp && $0.leader == $0.id }.map { ($0.id, $0.term) }
    }
}
