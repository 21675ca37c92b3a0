import Base
import Replica
import Store

/// Calls one process without a login, from the moment at which its port opens.
///
/// No response may come from a state older than the cluster's at that moment. If the cluster has required a login ever
/// since, no call may succeed. The client judges by the true log, and never asks the member whether it is ready.
struct EarlyClient {
    /// Between the tokens of the other clients and those of the nemesis. Its streams have the same numbers.
    private static let numbers: Range<UInt64> = (1 << 61)..<(1 << 62)
    private static let delaysNanoseconds: [Int64] = [0, 1_000_000, 10_000_000, 100_000_000, 1_000_000_000]
    private static let range = RangeRequest(key: Array("unwritten".utf8), serializable: true)

    private let revision: Int64
    private let requiredLogin: Bool
    /// `Simulation.commitsWithoutAuth` at the start.
    private let commitsWithoutAuth: Int
    /// The calls that have succeeded in this turn, with the revisions of their responses.
    private var served: [(call: String, revision: Int64?)] = []

    init(calling node: SimulatedNode, in simulation: Simulation) {
        revision = simulation.world.truth.revision
        requiredLogin = simulation.world.truth.accounts.isEnabled
        commitsWithoutAuth = simulation.commitsWithoutAuth
        var number: UInt64 = Self.numbers.lowerBound
        for delay in Self.delaysNanoseconds {
            func post(_ event: ReplicaEvent, later: Int64 = 0) {
                simulation.schedule(.post(node, life: node.life, event), after: delay + later)
            }
            for request: Request in [.localRead, .status, .leases, .members(linearizable: false), .permission(.root)] {
                number += 1
                post(.request(RequestToken(rawValue: number), request, requiresLeader: false))
            }
            post(.watch(WatchStreamID(number), .open(requiresLeader: false)))
            post(.watch(WatchStreamID(number), .request(.create(WatchCreateRequest(key: Self.range.key)))), later: 1)
        }
    }

    mutating func receive(_ effects: ReplicaEffects, from node: SimulatedNode, in simulation: Simulation) {
        for (token, answer) in effects.answers where Self.numbers.contains(token.rawValue) {
            switch answer {
            case .status(let status): served.append(("Status", status.revision.rawValue))
            case .leases: served.append(("LeaseLeases", nil))
            case .members: served.append(("MemberList", nil))
            case .permitted: served.append(("a call for root", nil))
            default: break
            }
        }
        for grant in effects.grants {
            for token in grant.tokens where Self.numbers.contains(token.rawValue) {
                guard (try? grant.auth.requirePermission(for: Self.range, by: grant.callers[token])) != nil else {
                    continue
                }
                served.append(("Range", grant.snapshot.revision.rawValue))
            }
        }
        for output in effects.watch where Self.numbers.contains(output.stream.rawValue) {
            if !output.response.canceled { served.append(("Watch", output.response.headerRevision.rawValue)) }
            simulation.post(.watch(output.stream, .close), to: node)
        }
    }

    /// Call it after each turn, when the true log has the commits of that turn.
    mutating func check(in simulation: Simulation) -> Violation? {
        for (call, shown) in exchange(&served, with: []) {
            simulation.statistics.earlyCalls += 1
            if requiredLogin, simulation.commitsWithoutAuth == commitsWithoutAuth {
                let facts: String = "the cluster has required one since before the member's start"
                return Violation("ready-state", "\(call) is served without a login, and \(facts)")
            }
            if let shown, shown < revision {
                let facts: String = "the cluster was at \(revision) when the member started"
                return Violation("ready-state", "\(call) is served at revision \(shown), and \(facts)")
            }
        }
        return nil
    }
}
