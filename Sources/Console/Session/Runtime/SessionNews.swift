import QuarterdeckModel
import QuarterdeckMonitoring

/// What one part of a session publishes for the others, through `Mailbox.publish`. The screen does not get it.
enum SessionNews: Sendable {
    /// An event for the cluster's list of events.
    case event(ClusterEvent.Kind)
    /// The process of a playground's node has changed its state.
    case node(NodeEvent)
    /// This node will end, at a request.
    case nodeWillEnd(MemberID)
    /// The member's process has ended, or it refuses connections.
    case memberLost(MemberID)
    case outage(OutageNews)
    /// The store was restored or replaced.
    case newHistory(reason: String, revision: Revision)
    /// The user has logged in, and the password is right.
    case loggedIn(user: String, password: Secret)
}
