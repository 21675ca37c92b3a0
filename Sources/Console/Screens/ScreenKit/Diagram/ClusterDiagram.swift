import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The content of the cluster's diagram. `DiagramLayout` has its places, and `Canvas.diagram` draws it.
package struct ClusterDiagram: Hashable {
    struct Node: Hashable {
        var id: MemberID
        var name: String
        var endpoint: String
        var state: MemberCondition
        /// The state that its box names. nil: `state`, which is its part in the consensus.
        var named: MemberCondition?
        /// nil: it is not known, or a follower's is the same as the leader's.
        var term: Term?
        /// nil: it is not known, or the node keeps up.
        var lag: UInt64?
        /// Its election timer, in microseconds. nil: it does not report one.
        var timer: Timer?
        /// The votes that a candidate has, and those that it needs, from the longest text to the shortest.
        var votes: [String] = []
        /// Its term and its vote, from the longest text to the shortest. Empty: the diagram does not show them.
        var ballot: [String] = []
        /// The candidate that it voted for, if that is another node.
        var choice: String?
        /// nil: the diagram does not show the logs, or this one is not known.
        var log: Log?
        /// Its last report shows that the leader's heartbeats arrive.
        var hearsLeader = false
        /// The most important first. A box shows as many as it has rows for.
        var figures: [Figure] = []
        /// A voter that runs, and is not a part of a quorum.
        var isOutside: Bool = false
        /// It is cut off together with other nodes, and so is not isolated.
        var isInMinority = false
        /// Its most important trouble, from the longest text to the shortest.
        var notes: [Span] = []
        /// Those with a trouble come first.
        var programs: [Program] = []

        /// Its process answers here, or other members report that it works.
        var isRunning: Bool { ![.starting, .paused, .hung, .down, .unknown].contains(state) }
    }

    struct Timer: Hashable {
        var left: Int64
        var length: Int64
    }

    /// The end of a log. All nodes show the same indexes, so a shorter log has fewer cells.
    struct Log: Hashable {
        enum Entry: Hashable {
            case committed, open
            /// The leader's log has another entry at this index, or none.
            case conflicting
        }

        var entries: [Entry] = []
        /// The cells of the longest log.
        var length: Int = 0
        /// The place of the entry that the user has opened.
        var marked: Int?
        var lastIndex: String
    }

    struct Figure: Hashable {
        var title: String
        var value: Span
    }

    /// The nodes on one side of a partition.
    package struct Side: Hashable {
        /// Indexes of `nodes`.
        var nodes: [Int]
        package var hasQuorum: Bool
        package var title: [Span]
    }

    struct Program: Hashable {
        enum State: Hashable { case cutOff, troubled, waiting, working }

        var name: String
        var state: State
        /// It holds a lock or an election that its replicas want.
        var leads = false
    }

    enum Link: Hashable {
        case open
        /// The texts go from the longest to the shortest.
        case slow([String])
        /// Only the messages of this node are lost.
        case oneWay(from: MemberID)
        case cut
    }

    /// A message on a link, from the frames of its two nodes.
    struct Message: Hashable {
        var from: MemberID
        var to: MemberID
        /// The part of its way behind it. nil: it has arrived.
        var percent: Int?
        var kind: MessageKind
    }

    enum MessageKind: Hashable, CaseIterable {
        case preVoteRequest, voteRequest, agreement, vote, refusal, handOver, entries, stored, heartbeat

        /// - Returns: the sign that travels, and its words from the longest to the shortest.
        var look: (sign: Unicode.Scalar, slot: Slot, labels: [String]) {
            switch self {
            case .preVoteRequest: ("◌", .candidate, ["pre-vote?", "pre?"])
            case .voteRequest: ("●", .candidate, ["vote?"])
            case .agreement: ("✓", .candidate, ["agreed", "yes"])
            case .vote: ("✓", .ok, ["my vote", "vote"])
            case .refusal: ("!", .warn, ["refused", "no"])
            case .handOver: ("●", .accent, ["take over", "go"])
            case .entries: ("□", .series1, ["new entry", "entry"])
            case .stored: ("✓", .series1, ["stored"])
            case .heartbeat: ("•", .leader, [])
            }
        }

        var concernsElection: Bool { ![.entries, .stored, .heartbeat].contains(self) }
    }

    /// In the order of the cluster's members, so that each keeps its place.
    var nodes: [Node] = []
    /// A link is missing if one of its ends does not run, or if its state is not known.
    var links: [Set<MemberID>: Link] = [:]
    /// The side with most voters first. Empty: there is no partition.
    package var sides: [Side] = []
    /// The part of its path that a heartbeat has travelled, in thousandths.
    var heartbeatProgress = 0
    /// Only with a scene. The newest comes first.
    var messages: [Message] = []
    /// Whether the cluster can write, and its quorum. The most important fact comes first.
    package var summary: [Span] = []
    /// The faults of links and programs in words. Empty: there is none.
    package var remarks: [Span] = []
}
