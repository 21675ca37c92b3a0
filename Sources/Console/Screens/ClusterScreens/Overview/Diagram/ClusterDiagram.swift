import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The content of the cluster's diagram. `DiagramLayout` has its places, and `Canvas.diagram` draws it.
struct ClusterDiagram: Hashable {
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
        /// The votes that a candidate has, and those that it needs.
        var votes: String?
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

    struct Figure: Hashable {
        var title: String
        var value: Span
    }

    /// The nodes on one side of a partition.
    struct Side: Hashable {
        /// Indexes of `nodes`.
        var nodes: [Int]
        var hasQuorum: Bool
        var title: [Span]
    }

    struct Program: Hashable {
        enum State: Hashable { case cutOff, troubled, working }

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
        /// Its name, from the longest to the shortest. Empty: it is not a part of an election.
        var labels: [String] = []
        var isRefusal = false
    }

    /// In the order of the cluster's members, so that each keeps its place.
    var nodes: [Node] = []
    /// A link is missing if one of its ends does not run, or if its state is not known.
    var links: [Set<MemberID>: Link] = [:]
    /// The side with most voters first. Empty: there is no partition.
    var sides: [Side] = []
    /// The part of its path that a heartbeat has travelled, in thousandths.
    var heartbeatProgress = 0
    /// Only in a close-up, which has these in place of the regular heartbeats. The newest comes first.
    var messages: [Message] = []
    /// Whether the cluster can write, and its quorum. The most important fact comes first.
    var summary: [Span] = []
    /// The faults of links and programs in words. Empty: there is none.
    var remarks: [Span] = []
}
