import Client
import QuarterdeckModel

/// An input of `ClusterKnowledge`.
package enum ClusterEvidence: Sendable {
    // From the observer's probes.
    /// - Parameter isChange: false: it is the first list, whose members are not new.
    case members([ListedMember], isChange: Bool)
    /// - Parameter sentAt: of the request. nil: its round trip before now.
    case status(MemberStatus, sentAt: Moment?)
    /// The member has refused Status, which proves that it runs.
    /// - Parameter hasLeader: nil: not reported.
    case refusal(MemberID, reason: String, hasLeader: Bool?)
    /// A node of this console has refused Status, and reports its state without a login.
    case refusedConsensus(ConsensusReport, reason: String, sentAt: Moment)
    case noResponse(MissedProbe)
    /// The result of a probe at the address of a member of the `Survey`.
    case expected(name: String, Presence)
    /// A poll has timed out because this console has filled the link.
    case queued(MemberID)
    /// A member that has not responded to Status has responded to a call without its disk.
    case liveness(MemberID)
    /// A linearizable read has succeeded.
    case quorum(sentAt: Moment)
    case connection(ConnectionState)
    case alarms([(member: MemberID, kind: String)])
    case revision(Revision)

    // From the members' metrics.
    case peers([PeerContact], of: MemberID)
    /// - Parameter isRough: the member's own stream has a more exact value, which takes precedence.
    case clock(MemberID, ClockOffset, isRough: Bool = false)
    case start(MemberID, Moment)

    // From the streams of our own nodes.
    /// The stream has delivered its first state.
    case streamOpened(MemberID)
    /// - Parameter isUnsupported: the member has no such stream.
    case streamEnded(MemberID, isUnsupported: Bool)
    case raft([RaftEvent])
    /// The latest states, one for each member.
    case samples([NodeSample])

    // From the owner of the nodes.
    case processes([NodeStatus])
    case process(NodeEvent)
    /// The user ends this node.
    case willEnd(MemberID)
    case clockFault(MemberID)
    case faults([ActiveFault])
    case time(ClusterTime)

    // From other parts of the session.
    /// An event that has no other source.
    case event(ClusterEvent.Kind)
    /// As the console's own writes measure it.
    case outage(OutageNews)
    case logs([LogLine])
    /// By the logs' own clocks.
    case consensus([LogEntry])

    /// A post of a session, live or from a recording. Its states and events are those that an observer has concluded.
    case published(DataEvent)
}

/// A row of the list of members.
package struct ListedMember: Sendable {
    let id: MemberID
    let name: String
    let endpoint: String
    let isLearner: Bool
    /// nil: not reported.
    package var urls: (peer: [String], client: [String])?

    package init(id: MemberID, name: String, endpoint: String, isLearner: Bool) {
        self.id = id
        self.name = name.isEmpty ? Format.hex(id) : name
        self.endpoint = endpoint
        self.isLearner = isLearner
    }
}

/// A probe without a response.
package struct MissedProbe: Sendable {
    let member: MemberID
    let reason: String
    /// The member's own address refuses connections. Any other failure shows only that it cannot be reached from here.
    let isRefusal: Bool
    /// No second probe follows soon, so the first failure counts.
    let isFinal: Bool
    let sentAt: Moment?

    package init(_ member: MemberID, reason: String, isRefusal: Bool, isFinal: Bool = false, sentAt: Moment? = nil) {
        self.member = member
        self.reason = reason
        self.isRefusal = isRefusal
        self.isFinal = isFinal
        self.sentAt = sentAt
    }
}

extension ConsensusReport {
    package init(_ status: MemberStatus) {
        self.init(
            member: status.header.memberID, leader: status.leader, term: status.raftTerm,
            commit: status.raftIndex.rawValue, applied: status.raftAppliedIndex.rawValue)
    }
}
