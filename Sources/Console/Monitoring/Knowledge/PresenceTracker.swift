import QuarterdeckModel

/// Remembers how each member is observed, and decides what a missing response means.
struct PresenceTracker: Sendable {
    struct Contact: Sendable {
        enum Stream { case closed, open, unsupported }

        /// It has responded in this session.
        var isKnown = false
        var stream = Stream.closed
        /// nil: its stream is open, or has never been.
        var brokenAt: Moment?
        /// Probes in a row without a response.
        var failures = 0
        /// It refuses this machine, and its peers receive data from it.
        var isFirewalled = false
        /// It stays while the member starts again.
        var downSince: Moment?
        var isEndedByUser = false
        var hasClockFault = false
        /// Of an embedded node. It may arrive before the report of its fault.
        var ignoredOffset: ClockOffset?
        /// As it has reported last.
        var revision: Revision?
    }

    /// The nodes of this console. Their owner reports their processes, which decides whether they are up.
    var hosted: Set<MemberID>
    private var contacts: [MemberID: Contact] = [:]

    init(hosted: Set<MemberID>) { self.hosted = hosted }

    subscript(id: MemberID) -> Contact {
        get { contacts[id] ?? Contact() }
        set { contacts[id] = newValue }
    }

    func isHosted(_ id: MemberID) -> Bool { hosted.contains(id) }
    func isStreaming(_ id: MemberID) -> Bool { self[id].stream == .open }
    /// The console owns the process, or has seen its connection break.
    func witnessesEnd(of id: MemberID) -> Bool { isHosted(id) || self[id].brokenAt != nil }
    var hasPolledMember: Bool { contacts.values.contains { $0.stream == .unsupported } }

    /// Another cluster has these addresses now.
    mutating func forgetCluster() {
        for (id, old) in contacts {
            contacts[id] = Contact(
                isKnown: old.isKnown, downSince: isHosted(id) ? old.downSince : nil, isEndedByUser: old.isEndedByUser,
                hasClockFault: old.hasClockFault)
        }
    }

    /// The presence after a probe without a response. nil: it stays, since one lost response proves nothing.
    mutating func presence(
        of member: MemberState, after probe: MissedProbe, among members: [MemberState], at now: Moment
    ) -> Presence? {
        self[member.id].failures += 1
        let contact = self[member.id]
        if member.presence.state == .down, let since = member.presence.since {
            // A shutdown looks the same for a while.
            let end = since.later(by: contact.isKnown ? MemberRules.shutdownLimit : .zero)
            guard probe.isRefusal, Self.isHeard(member.id, by: members, since: end) else { return nil }
            self[member.id].isFirewalled = true
            return .unknown(since: since, reason: probe.reason)
        }
        let since = contact.brokenAt ?? now
        if probe.isRefusal, !contact.isFirewalled { return .down(since: since, reason: probe.reason) }
        return probe.isFinal || contact.failures >= 2 ? .unknown(since: since, reason: probe.reason) : nil
    }

    /// Whether a port that has been closed for a while was still closed after a peer had reported their connection.
    /// The order matters: a restarted member is connected again before the next probe finds its port open.
    static func isRefusalWhileLinked(
        _ probe: MissedProbe, of member: MemberState, among members: [MemberState], at now: Moment
    ) -> Bool {
        guard probe.isRefusal, member.presence.state == .down, let since = member.presence.since else { return false }
        let earliest: Moment = since.later(by: .milliseconds(500))
        let latest: Moment = probe.sentAt ?? now
        let contacts: [PeerContact] = members.filter(\.isUp).flatMap { $0.peers ?? [] }.filter { $0.id == member.id }
        return contacts.contains { $0.isConnected == true && $0.at >= earliest && $0.at <= latest }
    }

    private static func isHeard(_ id: MemberID, by members: [MemberState], since: Moment) -> Bool {
        members.filter(\.isUp).flatMap { $0.peers ?? [] }.contains { peer in
            let isNew = peer.quietTime == .zero && peer.comparedWith.map { $0 >= since } == true
            return peer.id == id && peer.isConnected != false && isNew
        }
    }
}
