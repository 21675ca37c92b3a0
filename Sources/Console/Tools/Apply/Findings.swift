import QuarterdeckModel
import QuarterdeckMonitoring

/// What was seen of a cluster: what its members answer, and how their processes and files are. `Planner` goes by this alone.
package struct Findings: Hashable, Sendable {
    /// How a member's place is: its process, its data and its program.
    package struct Place: Hashable, Sendable {
        package enum Process: Hashable, Sendable {
            /// With these flags; nil: not told.
            case running(flags: [String: String]?)
            case stopped
            /// Nobody could look: why.
            case unknown(String)
        }

        package enum Data: Hashable, Sendable {
            case none
            case of(Blueprint.Program.Kind)
            /// Not told, or not to be read.
            case unknown
        }

        package var process = Process.stopped
        package var data = Data.none
        /// Of the program that the file names, as it is now; nil: not told.
        package var version: String?
        /// The program cannot be run: why.
        package var problem: String?
        /// The program is another file than the one that runs.
        package var isReplaced = false
        /// The releases that lie ready where the file has `{version}` in the program's path.
        package var installed: Set<String> = []

        var runs: Bool { if case .running = process { true } else { false } }
        var hasData: Bool { data != .none }
    }

    /// A member as the cluster lists it.
    package struct Listed: Hashable, Sendable {
        package var id: MemberID
        package var name: String
        package var peerURLs: [String]
        package var clientURLs: [String]
        package var isLearner = false
        /// nil: it does not answer.
        package var answer: Answer?

        /// A member that was added and never ran has told nothing yet.
        var hasStarted: Bool { !clientURLs.isEmpty }
        /// It answers, and has a leader.
        var works: Bool { answer.map { $0.leader != 0 } ?? false }

        /// Its data have the form that a release reads. Before 3.6, etcd does not report the form.
        func isStored(for release: Release) -> Bool { answer.flatMap { Release(reported: $0.storage) }.map { $0.minor <= release } ?? true }

        /// - Parameter isFollowed: a member names it as its leader.
        fileprivate func state(isFollowed: Bool) -> MemberState {
            let leads = answer.map { $0.leader == id } ?? isFollowed
            var state = MemberState(
                id: id, name: name, endpoint: "", role: isLearner ? .learner : leads ? .leader : .follower,
                presence: answer == nil ? .unknown(since: .epoch, reason: "no answer") : .answers)
            state.clientURLs = clientURLs
            state.hearsLeader = answer.map { $0.leader != 0 }
            return state
        }
    }

    package struct Answer: Hashable, Sendable {
        package var version: String
        /// 0: it knows none.
        package var leader: MemberID
        package var applied: UInt64 = 0
        package var newest: UInt64 = 0
        /// The release whose form its data have. Empty before etcd 3.6.
        package var storage = ""
        /// The release to which the cluster is going back. Empty: none.
        package var downgradeTarget = ""
    }

    package struct Logins: Hashable, Sendable {
        package var areNeeded: Bool
        package var hasUsers: Bool
    }

    package struct Cluster: Hashable, Sendable {
        package var id: UInt64
        package var members: [Listed]
        /// nil: the claims were not checked, as without a leader.
        package var checks: ClusterChecks?
        /// The verdict that the console would show.
        package var health: Health?

        /// By the rules that the console goes by. The answers are all of the same moment.
        var verdict: ClusterVerdict {
            let named = Set(members.compactMap(\.answer?.leader))
            var cluster = ClusterState(name: "", kind: .attached)
            cluster.members = members.map { $0.state(isFollowed: named.contains($0.id)) }
            cluster.checks = checks
            return cluster.verdict(at: checks?.at ?? .epoch)
        }
        var leader: Listed? {
            // Swift 6.3's optimizer stops with an ownership error if the leader is read from a temporary verdict.
            let verdict = verdict
            return members.first { $0.id == verdict.leader }
        }
        var voters: [Listed] { members.filter { !$0.isLearner } }
        var quorum: QuorumFacts { verdict.quorum.facts }

        /// The older release to which the cluster is going back. nil: none.
        var downgradeTarget: Release? { members.lazy.compactMap { $0.answer.flatMap { Release(reported: $0.downgradeTarget) } }.first?.minor }

        func member(at peerURLs: [String]) -> Listed? { members.first { Set($0.peerURLs) == Set(peerURLs) } }
    }

    /// By the member's name: those of the file, and those that the record has besides.
    package var places: [String: Place] = [:]
    /// nil: nobody answers.
    package var cluster: Cluster?
    /// nil: they cannot be asked for now, or nobody wants to know.
    package var access: AccessFindings?
    package var accessProblem: String?
    package var record = ApplyRecord()
    /// Why the snapshot cannot be read or restored.
    package var snapshotProblem: String?
    /// Whether clients have to log in. nil: unknown, or not asked.
    package var logins: Logins?
    /// The minor releases before whose first member a snapshot was saved and proven in this run.
    package var saved: Set<String> = []

    package init() {}
}
