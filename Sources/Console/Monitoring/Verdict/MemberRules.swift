import QuarterdeckModel

/// Decides the state of each member, from its presence, its own report, the reports of its peers, and its log.
struct MemberRules {
    /// The connection to a member, as another member's metrics report it.
    typealias Contact = (reporter: MemberState, peer: PeerContact)
    /// A state, and the peers' report that shows it.
    private typealias Finding = (state: MemberCondition, report: String?)

    /// etcd waits up to 7 s for open calls, and does that twice at worst.
    static let shutdownLimit = TimeSpan.seconds(15)
    /// A silent member is asked for a sign of life after each poll.
    private static let livenessLife = TimeSpan.seconds(5)
    /// `/metrics` is read every 5 s.
    private static let contactLife = TimeSpan.seconds(15)
    /// A member closes a connection on which nothing has arrived for 5 s.
    private static let linkTimeout = TimeSpan.seconds(6)
    /// Longer than any sensible heartbeat, since the member itself reports that all is well.
    private static let oneWayLimit = TimeSpan.seconds(10)
    /// The time for a new leader's first heartbeat, and for the member's next report to this console.
    private static let heartbeatDelay = TimeSpan.seconds(1)

    let cluster: ClusterState
    let now: Moment
    let leadership: Leadership
    private let faults: [Fault]

    init(_ cluster: ClusterState, faults: [Fault], at now: Moment) {
        self.cluster = cluster
        self.faults = faults
        self.now = now
        leadership = cluster.leadership(at: now)
    }

    private var isOwned: Bool { cluster.kind == .playground }
    private var leader: MemberState? { cluster.members.first { $0.id == leadership.member } }

    var verdicts: [MemberVerdict] {
        var verdicts = cluster.members.map(verdict)
        // A member that has lost its network sees the same as one whose peers have failed.
        let hidden = verdicts.filter { $0.isVoter && $0.isSeenOnlyFromPeers }.map(\.id)
        if mayBeQuorum(hidden.count) {
            verdicts = verdicts.map { hidden.contains($0.id) ? $0.unseen : $0 }
        }
        let stuck = stuckMembers(verdicts)
        for place in verdicts.indices where stuck.contains(verdicts[place].id) {
            verdicts[place].state = .blocked
            verdicts[place].basis.source = .peers
            verdicts[place].basis.isInferred = true
        }
        return verdicts
    }

    /// Whether that many voters may work without the members that respond here, none of which has a leader. A node that
    /// ssh does not reach either is missed from two places.
    func mayBeQuorum(_ count: Int) -> Bool {
        let voters = cluster.members.count { $0.role != .learner }
        return !leadership.exists && count - (cluster.survey?.failures.count ?? 0) > voters / 2
    }

    private func isSeenOnlyFromPeers(_ member: MemberState) -> Bool {
        guard let survey = cluster.survey, survey.probesFromNode, !member.responds else { return false }
        let own = survey.members.filter(\.hasNode)
        if own.contains(where: { $0.isSame(name: member.name, peerURLs: member.peerURLs) }) { return false }
        // Several members may share a machine.
        let hosts = own.map(\.endpoint.hostPart) + (survey.nodes.isEmpty ? [cluster.name.hostPart] : [])
        let host = member.endpoint.hostPart
        return !hosts.contains(host) && !host.isLoopback
    }

    private func vantage(of member: MemberState) -> String {
        let own = cluster.survey?.members.filter(\.hasNode) ?? []
        guard let first = own.first else { return "from this machine" }
        if cluster.survey?.nodes.isEmpty == true { return "through kubectl" }
        let hasNode = own.contains { $0.isSame(name: member.name, peerURLs: member.peerURLs) }
        return hasNode ? "from its own node" : "from the node of \(first.name)"
    }

    private func verdict(_ member: MemberState) -> MemberVerdict {
        let presence = member.presence
        var found: Finding = (presence.state, nil)
        var since = presence.since
        var reason = presence.reason
        var hasEnded = false
        var isHeard = false
        let trouble = member.loggedTrouble?.current(at: now.later(by: member.clock?.ahead ?? .zero))
        let isReported = cluster.isReportedByOwner(member)
        let hasResponded = isOwned || member.sampledAt != nil || member.refusal != nil
        var basis = Basis(isReported ? .owner : cluster.isPushed ? .stream : .probe, isBeginningSeen: hasResponded)
        if isReported {
            if presence.state == .paused { reason = "paused from here" }
            if presence.state == .cutOff { reason = "this console cut its links to the other nodes" }
            hasEnded = presence.state == .down
        } else if cluster.hasReport(of: member, at: now) {
            found = responding(member)
            // A report does not say since when it has been true.
            basis.isBeginningSeen = isOwned
            if found.report != nil { basis = Basis(.peers, isInferred: true, isBeginningSeen: false) }
        } else if let start = since ?? (member.responds ? cluster.reportedAt(member) : nil) {
            since = start
            reason = reason ?? "its last answer is \(Format.age(now.since(start))) old"
            found = silent(member, since: start)
            basis.source = .probe
            if presence.state == .down {
                hasEnded = found.state == .down
                isHeard = found.state == .unreachable || found.state == .hung
                found = (.down, hasEnded || found.state == .hung ? found.report : nil)
            } else if trouble?.waitingAt != nil, found.state != .leader {
                found = (leadership.exists ? .cutOff : .noLeader, "it has started, and waits for a quorum")
                basis.source = .log
            } else if found.state != .unknown {
                basis.source = .peers
                basis.isInferred = true
            }
        }
        var verdict = MemberVerdict(
            id: member.id, name: member.name, isVoter: member.role != .learner, state: found.state, basis: basis,
            standing: found.state, since: since, reason: reason, report: found.report, isReached: member.responds,
            hasEnded: hasEnded, isHeardByPeers: isHeard, isSeenOnlyFromPeers: isSeenOnlyFromPeers(member))
        verdict.trouble = trouble
        verdict.isConnected = !isOwned && decidingContacts(member).contains { $0.peer.isConnected == true }
        verdict.hasJoined = isOwned || member.hasStarted || member.responds
        verdict.isProbedLocally = cluster.survey?.hosts == nil && !verdict.isSeenOnlyFromPeers
        verdict.vantage = vantage(of: member)
        if !member.isUp, !verdict.works, basis.source != .log { verdict.fatalLine = member.fatalLine }
        if !isReported, let (state, source) = activity(of: member) {
            verdict.state = state
            verdict.basis.source = source
            verdict.basis.isInferred = source != .log
        }
        return verdict
    }

    /// Whether the process is stopping or blocked, which says more than its role or its silence.
    private func activity(of member: MemberState) -> (MemberCondition, Basis.Source)? {
        func isRecent(_ moment: Moment?, _ limit: TimeSpan) -> Bool {
            moment.map { now.since($0).magnitude < limit } ?? false
        }
        let hasSignal = isRecent(member.stopSignalAt, Self.shutdownLimit)
        switch (member.presence.state, member.presence.since) {
        case (.answers, _): return hasSignal && !isOwned ? (.stopping, .log) : nil
        case (.unknown, _):
            return hasSignal ? (.stopping, .log) : isRecent(member.liveAt, Self.livenessLife) ? (.blocked, .probe) : nil
        case (.down, let since?):
            let peers = contacts(member).map(\.peer).filter { $0.at >= since }
            if peers.contains(where: { $0.isConnected == false }) { return nil }
            if hasSignal { return (.stopping, .log) }
            // A firewall that has just begun to refuse this machine looks the same.
            let isConnected = member.refusesWhileLinked == true && peers.contains { $0.isConnected == true }
            let isNew = member.sampledAt != nil && now.since(since) < Self.shutdownLimit
            return isConnected && isNew ? (.stopping, .peers) : nil
        default: return nil
        }
    }

    // MARK: The peers' reports

    private func contacts(_ member: MemberState) -> [Contact] {
        cluster.members.compactMap { reporter in
            guard reporter.isUp, let peer = reporter.peers?.first(where: { $0.id == member.id }) else { return nil }
            return (reporter, peer)
        }
    }

    private func currentContacts(_ member: MemberState) -> [Contact] {
        contacts(member).filter {
            $0.reporter.id != member.id && $0.reporter.responds && now.since($0.peer.at) <= Self.contactLife
        }
    }

    /// The leader exchanges heartbeats with every member, so its report is enough. Without one, every report counts.
    func decidingContacts(_ member: MemberState) -> [Contact] {
        currentContacts(member).filter { !leadership.exists || $0.reporter.id == leadership.member }
    }

    /// The others decide about a member that does not respond here. Only data that reached them since then prove that
    /// it still works.
    private func silent(_ member: MemberState, since: Moment) -> Finding {
        if leadership.member == member.id { return (.leader, nil) }
        let contacts = decidingContacts(member)
        guard let first = contacts.first else {
            // Followers send each other nothing that the metrics count. But a connection that outlasts the member's
            // silence shows that it runs.
            let witness = currentContacts(member).first {
                $0.peer.isConnected == true && $0.peer.at.since(since) >= Self.linkTimeout
            }
            return witness.map { (.unreachable, "\($0.reporter.name) is connected to it") } ?? (.unknown, nil)
        }
        if let witness = contacts.first(where: { $0.peer.quietTime == .zero }) {
            guard witness.peer.comparedWith ?? since >= since else { return (.unknown, nil) }
            return (.unreachable, "\(witness.reporter.name) receives data from it")
        }
        // Heartbeats come ten times a second. Without a leader only elections cause traffic.
        let quietLimit: TimeSpan = leadership.exists ? .milliseconds(2_500) : .seconds(10)
        let open = contacts.filter { $0.peer.isConnected != false }
        if open.isEmpty { return (.down, "\(first.reporter.name) has no connection to it") }
        let isQuiet = open.allSatisfy { $0.peer.quietTime ?? .zero >= quietLimit }
        return isQuiet ? (.hung, "\(first.reporter.name) receives nothing from it") : (.unknown, nil)
    }

    /// With a hung log, Status still responds. But a leader without a majority steps down unless it is blocked, and
    /// a majority without a leader elects one. Their open connections exclude the network.
    private func stuckMembers(_ verdicts: [MemberVerdict]) -> [MemberID] {
        guard !isOwned, let leader, leader.responds else { return [] }
        let waiting = contacts(leader).filter { contact in
            contact.peer.isConnected == true && contact.peer.quietTime ?? .zero >= Self.linkTimeout
                && verdicts.contains { $0.id == contact.reporter.id && $0.isVoter && $0.standing == .cutOff }
        }
        return 2 * waiting.count > verdicts.count(where: \.isVoter) ? [leader.id] + waiting.map(\.reporter.id) : []
    }

    // MARK: A member's own report

    private func responding(_ member: MemberState) -> Finding {
        if leadership.member == member.id { return (.leader, nil) }
        // A known fault outranks the guesses below, that the first heartbeat is still on its way.
        let isCut: Bool = leader.map { leader in faults.contains { $0.cuts(from: leader.id, to: member.id) } } ?? false
        if member.role == .leader {
            // The last leader learns of its successor a moment later too.
            if !isCut, awaitsWinner(member, isSlowed: false) { return (.follower, nil) }
            return (.cutOff, "they follow \(leader?.name ?? "another leader") in a later term")
        }
        // The first heartbeat reaches a new process within a second. In slow motion it takes any time.
        let isSlowed = cluster.checks?.isSuspended == true
        if leadership.exists, member.hearsLeader == false, isCut || !awaitsWinner(member, isSlowed: isSlowed) {
            let isNew = startedAt(member).map { (.zero..<Self.heartbeatDelay).contains(now.since($0)) } ?? false
            return (isSlowed || isNew) && !isCut ? (.starting, nil) : (.cutOff, "it has no leader, and they have one")
        }
        // One direction of its links may be broken: then heartbeats arrive, and its responses are lost.
        if leadership.exists, let contact = decidingContacts(member).first,
            contact.peer.quietTime ?? .zero >= Self.oneWayLimit
        {
            return (.cutOff, "\(contact.reporter.name) receives nothing from it")
        }
        return switch (member.role, member.hearsLeader) {
        case (.follower, false), (.unknown, false): (.noLeader, nil)
        case (.unknown, true): (.answers, nil)
        default: (MemberCondition(member.role), nil)
        }
    }

    /// Only the owner of a process knows its start to a fraction of a second.
    private func startedAt(_ member: MemberState) -> Moment? { isOwned ? member.startedAt : nil }

    /// A voter learns the result of an election after the winner does. It works in the meantime.
    private func awaitsWinner(_ member: MemberState, isSlowed: Bool) -> Bool {
        guard let electedAt = cluster.electedAt, startedAt(member) ?? electedAt <= electedAt else { return false }
        // In slow motion the heartbeat takes any time. The winner's term shows that the member took part.
        let hasVoted = isSlowed && member.term != nil && leader?.responds == true && leader?.term == member.term
        return hasVoted || now.since(electedAt).magnitude <= Self.heartbeatDelay
    }
}

extension MemberVerdict {
    /// Without the reports of its peers.
    fileprivate var unseen: MemberVerdict {
        MemberVerdict(
            id: id, name: name, isVoter: isVoter, state: .unknown,
            basis: Basis(.probe, isBeginningSeen: basis.isBeginningSeen), standing: .unknown, since: since,
            reason: reason, isReached: false, isSeenOnlyFromPeers: true, fatalLine: fatalLine, vantage: vantage)
    }
}

extension String {
    var isLoopback: Bool { ["localhost", "::1", "[::1]"].contains(self) || hasPrefix("127.") }

    /// Of `HOST:PORT`, or of a URL.
    var hostPart: String {
        let address = firstRange(of: "://").map { self[$0.upperBound...] } ?? self[...]
        return String(address[..<(address.lastIndex(of: ":") ?? address.endIndex)])
    }
}
