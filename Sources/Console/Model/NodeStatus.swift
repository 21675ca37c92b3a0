/// The state of a node's process, as its owner reports it.
package struct NodeStatus: Hashable, Codable, Sendable {
    package var id: MemberID
    package var process: NodeProcessState
    /// Wall clock, milliseconds since 1970. 0: the node does not run.
    package var startedAtMilliseconds: Int64

    package var startedAt: Moment? { startedAtMilliseconds > 0 ? Moment(milliseconds: startedAtMilliseconds) : nil }

    package init(id: MemberID, process: NodeProcessState, startedAtMilliseconds: Int64) {
        self.id = id
        self.process = process
        self.startedAtMilliseconds = startedAtMilliseconds
    }
}

/// A change of a node's process, with its time.
package struct NodeEvent: Sendable {
    /// Member ID.
    package var node: MemberID
    package var at: Moment
    package var process: NodeProcessState

    package init(node: MemberID, at: Moment, process: NodeProcessState) {
        self.node = node
        self.at = at
        self.process = process
    }
}

/// The report of a node's owner about its process. A playground sends it to its guests, so the names of its cases stay.
package enum NodeProcessState: Hashable, Codable, Sendable {
    case starting
    case running
    case paused
    /// Running with its peer links cut.
    case isolated
    /// Killed, or stopped by an error of its own (disk full, damaged log ...).
    case dead(reason: String)
}
