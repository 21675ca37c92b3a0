import QuarterdeckModel

/// The state of one member, judged from all evidence.
package struct MemberVerdict: Hashable, Sendable {
    package let id: MemberID
    package let name: String
    package let isVoter: Bool
    package var state: MemberCondition
    package var basis: Basis
    /// Its part in the consensus. This is `state`, except that a stopping or blocked member may still lead or follow.
    package let standing: MemberCondition
    /// Since when it is away, if that is known.
    package var since: Moment?
    /// Why it does not respond here, or what its owner reports.
    package var reason: String?
    /// The report of the members that decided, as a clause: `n1 receives nothing from it`.
    package var report: String?
    /// Whether it responds to calls from this machine.
    package var isReached: Bool
    /// Its owner reports its end, or its address refuses connections and its peers have lost it too. A fault between
    /// this machine and the member does not explain that.
    package var hasEnded = false

    /// Its address refuses this machine, while its peers have a connection to it.
    var isHeardByPeers = false
    /// The members that decide about it have a connection to it.
    var isConnected = false
    /// It does not respond, and was probed only from the nodes of other members.
    package var isSeenOnlyFromPeers = false
    /// nil: it runs, or its log is not read or has no such line.
    package var fatalLine: FatalLine?
    /// The current trouble in its log.
    var trouble: LoggedTrouble?
    /// False: an attached cluster lists it, and it has neither registered nor responded.
    var hasJoined = true
    /// A firewall refuses connections too, so only a probe on its own machine shows that it is down.
    package var isProbedLocally = true
    /// The place at which the probes start: `from its own node`.
    package var vantage = "from this machine"

    var peerError: PeerError? { trouble?.peerError }
    /// The starts in its log since it last served.
    var starts: Int { trouble?.starts ?? 0 }
    /// It has begun a handshake, so it runs.
    package var failsHandshake: Bool { reason?.contains("TLS") == true }

    /// The cluster has it.
    package var works: Bool { !isMissing && !isUnseen && standing != .starting }
    /// The cluster lacks it.
    package var isMissing: Bool { [.cutOff, .paused, .hung, .down].contains(standing) }
    /// It does not respond here, and no other member reports whether it works.
    package var isUnseen: Bool { standing == .unknown }

    /// The time of its absence, for a table: `12 s`, or `≥12 s` if its beginning was not seen.
    package func age(at now: Moment) -> String? {
        since.map { (basis.isBeginningSeen ? "" : "≥") + Format.age(now.since($0)) }
    }

    /// The same for a sentence: ` for 12 s`. Empty: not known.
    func span(at now: Moment) -> String {
        guard let age = since.map({ Format.age(now.since($0)) }) else { return "" }
        return basis.isBeginningSeen ? " for \(age)" : " since before the first probe \(age) ago"
    }
}

extension MemberVerdict {
    /// Of a member that the cluster has not listed. A log that ends with a fatal line shows that it is down.
    init(_ expected: ExpectedMember, at now: Moment) {
        let presence = expected.presence
        let hasFatalLine = expected.fatalLine != nil && presence != .answers
        let trouble = expected.loggedTrouble?.current(at: now)
        let isWaiting = presence.state == .unknown && trouble?.waitingAt != nil
        let probed: MemberCondition = presence.state == .starting ? .unknown : presence.state
        let state: MemberCondition = isWaiting ? .noLeader : hasFatalLine ? .down : probed
        self.init(
            id: .none, name: expected.name, isVoter: true, state: state,
            basis: Basis(presence.state == state ? .probe : .log, isBeginningSeen: false), standing: state,
            since: presence.since, reason: presence.reason, isReached: presence == .answers)
        isSeenOnlyFromPeers = !expected.hasNode && !expected.endpoint.isEmpty
        isProbedLocally = !isSeenOnlyFromPeers
        fatalLine = state == .down ? expected.fatalLine : nil
        self.trouble = trouble
    }
}

extension [MemberVerdict] {
    /// The place at which the probes of all these members start.
    var vantage: String {
        guard count > 1 else { return first?.vantage ?? "" }
        return Set(map(\.vantage)).count > 1
            ? "through ssh" : self[0].vantage.replacing("its own node", with: "their nodes")
    }
}

extension LoggedTrouble {
    /// etcd repeats these lines every 5 to 7 s, and a mismatch ten times a second.
    private static let life = TimeSpan.seconds(15)

    /// Without the lines that the member has stopped repeating.
    /// - Parameter now: by the member's clock.
    func current(at now: Moment) -> LoggedTrouble {
        var result = self
        if let at = peerError?.at, now.since(at) > Self.life { result.peerError = nil }
        if let at = waitingAt, now.since(at) > Self.life { result.waitingAt = nil }
        if let until = shortRun?.until, now > until { result.shortRun = nil }
        result.errors = errors?.filter { now.since($0.at) <= .minutes(5) }
        return result
    }
}
