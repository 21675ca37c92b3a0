import Client
import QuarterdeckModel

// The list of members, their figures, and their presence.
extension ClusterKnowledge {
    /// A request that fails after this time has timed out.
    private static let shortestTimeout = TimeSpan.milliseconds(900)

    func index(of id: MemberID) -> Int? { cluster.members.firstIndex { $0.id == id } }
    func name(of id: MemberID) -> String { index(of: id).map { cluster.members[$0].name } ?? Format.hex(id) }

    /// Changes a member, if it is listed.
    package mutating func change(_ id: MemberID, _ change: (inout MemberState) -> Void) {
        if let place = index(of: id) { change(&cluster.members[place]) }
    }

    /// - Parameter nodes: the members that this console runs. Other members may join them.
    package mutating func setHosted(_ nodes: [MemberID]) { presences.hosted = Set(nodes) }

    /// - Parameter now: nil: new and removed members are not events.
    mutating func setMembers(_ listed: [ListedMember], at now: Moment?) {
        let before = cluster.members
        cluster.members = listed.map { new in
            var member = before.first { $0.id == new.id } ?? MemberState(id: new.id, name: "", endpoint: "")
            member.name = new.name
            member.endpoint = new.endpoint
            member.peerURLs = new.urls?.peer ?? member.peerURLs
            member.clientURLs = new.urls?.client ?? member.clientURLs
            if new.isLearner { member.role = .learner } else if member.role == .learner { member.role = .follower }
            return member
        }
        showLoggedTrouble()
        elections.evidence.setMembers(cluster.members)
        // A member may have led before its name was known.
        if let new = listed.first(where: { $0.id == leadership.leader?.id }) { leadership.leader?.name = new.name }
        guard let now, !before.isEmpty else { return }
        func note(_ text: String) { journal.add(.note(text, isBad: false), at: now) }
        for member in cluster.members {
            let old = before.first { $0.id == member.id }
            if old == nil { note("\(member.name) was added to the cluster") }
            if old?.role == .learner, member.role != .learner { note("\(member.name) is a voter now") }
        }
        for member in before where index(of: member.id) == nil { note("\(member.name) was removed from the cluster") }
    }

    /// Gives each member the trouble that its log shows. Without a list of members, a log stands for its member.
    mutating func showLoggedTrouble() {
        for (place, member) in cluster.members.enumerated() {
            cluster.members[place].fatalLine = memberLogs.line(of: member.id, named: member.name, member.presence)
            cluster.members[place].loggedTrouble = memberLogs.trouble(of: member.id, named: member.name)
        }
        for name in memberLogs.sources where cluster.members.isEmpty {
            guard cluster.survey?.members.contains(where: { $0.name == name }) != true else { continue }
            cluster.survey = cluster.survey ?? Survey()
            cluster.survey?.members.append(ExpectedMember(name: name, endpoint: ""))
        }
        for (place, member) in (cluster.survey?.members ?? []).enumerated() {
            let line = memberLogs.line(of: nil, named: member.name, member.presence)
            let trouble = memberLogs.trouble(of: nil, named: member.name)
            cluster.survey?.members[place].fatalLine = line
            cluster.survey?.members[place].loggedTrouble = trouble
        }
    }

    mutating func setPresence(_ new: Presence, ofExpected name: String) {
        guard let place = cluster.survey?.members.firstIndex(where: { $0.name == name }) else { return }
        if cluster.survey?.members[place].presence.state == new.state {
            cluster.survey?.members[place].presence.reason = new.reason
        } else {
            cluster.survey?.members[place].presence = new
            showLoggedTrouble()
        }
    }

    // MARK: Probes

    mutating func take(_ response: MemberStatus, sentAt: Moment?, at now: Moment) {
        let id = response.header.memberID
        guard let place = index(of: id) else { return }
        let revision = response.header.revision
        take(revision)
        change(id) { member in
            member.refusal = nil
            member.queuedAt = nil
            member.version = response.version
            member.latency = response.latency
            member.dbSizeBytes = Bounds.size(response.dbSizeBytes)
            member.dbSizeInUseBytes = Bounds.size(response.dbSizeInUseBytes)
            member.errors = response.errors
            guard response.dbQuotaBytes > 0 else { return }
            member.quotaBytes = Bounds.size(response.dbQuotaBytes)
            // etcd 3.5 does not report its quota. Without /metrics, this is the only sign of our engine.
            if response.version.hasPrefix("3.5.") { member.isQuotaOnUsedBytes = true }
        }
        responded(place, at: now)
        // Our own nodes push the rest sooner and more exactly. Do not guess between their reports.
        // An attached one may refuse the stream for good: without a leader, it cannot check a new token.
        let isPushed = cluster.isPushed && (presences.isHosted(id) || hasJustLostStream(id, at: now))
        guard !presences.isStreaming(id), !isPushed, cluster.members[place].isUp else { return }
        // Not by the applied index, which the observer's own commits move.
        if followsWrites, exchange(&presences[id].revision, with: revision) != revision { journal.noteWrite(at: now) }
        let report = ConsensusReport(response)
        let latest = now.earlier(by: .milliseconds(response.latency.milliseconds))
        take(report, isLearner: response.isLearner, sentAt: min(sentAt ?? latest, latest), at: now)
    }

    mutating func refused(_ report: ConsensusReport, reason: String, _ sentAt: Moment, at now: Moment) {
        guard let place = index(of: report.member) else { return }
        presences[report.member].failures = 0
        guard !presences.isStreaming(report.member), cluster.members[place].isUp else { return }
        cluster.members[place].refusal = reason
        take(report, isLearner: false, sentAt: sentAt, at: now)
    }

    mutating func refused(_ id: MemberID, reason: String, hasLeader: Bool?, at now: Moment) {
        guard let place = index(of: id) else { return }
        responded(place, at: now)
        guard !presences.isStreaming(id) else { return }
        cluster.members[place].refusal = reason
        cluster.members[place].forgetRole()
        setLeader(hasLeader.map { $0 ? LeaderTracker.unnamed : .none }, of: id, at: now)
        showReportedLeaders()
    }

    mutating func take(_ probe: MissedProbe, at now: Moment) {
        guard let place = index(of: probe.member) else { return }
        cluster.members[place].latency = nil
        if presences.isHosted(probe.member) { return }
        if !probe.isRefusal, presences[probe.member].isKnown {
            // A request that has timed out was not answered from its start on.
            let since = probe.sentAt.flatMap { now.since($0) >= Self.shortestTimeout ? $0 : nil } ?? now
            addAbsence(.unknown(since: since, reason: probe.reason), of: probe.member)
        }
        let members = cluster.members
        if PresenceTracker.isRefusalWhileLinked(probe, of: members[place], among: members, at: now) {
            cluster.members[place].refusesWhileLinked = members[place].refusesWhileLinked ?? true
        }
        guard let new = presences.presence(of: members[place], after: probe, among: members, at: now) else { return }
        setPresence(new, place, at: now)
    }

    /// Takes the connections of a member from its metrics.
    mutating func take(_ peers: [PeerContact], of id: MemberID) {
        guard let place = index(of: id), let at = peers.first?.at else { return }
        // etcd has no series for a peer that it has never reached.
        let missing = cluster.members.filter { other in
            other.id != id && peers.contains { $0.isConnected != nil } && !peers.contains { $0.id == other.id }
        }
        let unreached = missing.map { PeerContact(id: $0.id, isConnected: false, quietMilliseconds: nil, at: at) }
        for peer in peers where peer.isConnected == false {
            change(peer.id) { if $0.presence.state == .down { $0.refusesWhileLinked = false } }
        }
        cluster.members[place].peers = (peers + unreached).map { peer in
            guard let since = leadership.reportedSince[id], let quiet = peer.quietTime else { return peer }
            var peer = peer
            peer.quietTime = min(quiet, max(.zero, peer.at.since(since)))
            return peer
        }
    }

    mutating func setClock(_ offset: ClockOffset, of id: MemberID, isRough: Bool) {
        guard let place = index(of: id), !isRough || !presences.isStreaming(id) else { return }
        cluster.members[place].clock = offset.bounded
        // Nodes in one process read one clock, so their offsets only measure how busy the machine is.
        guard presences.isHosted(id), cluster.engine == nil, !presences[id].hasClockFault else { return }
        presences[id].ignoredOffset = offset
        cluster.members[place].clock?.milliseconds = 0
    }

    mutating func injectClockFault(_ id: MemberID) {
        presences[id].hasClockFault = true
        if let offset = presences[id].ignoredOffset.take() { setClock(offset, of: id, isRough: false) }
    }

    // MARK: Streams

    mutating func openStream(of id: MemberID, at now: Moment) {
        guard let place = index(of: id) else { return }
        presences[id].stream = .open
        presences[id].brokenAt = nil
        cluster.members[place].isQuotaOnUsedBytes = true
        responded(place, at: now)
        cluster.isPushed = !presences.hasPolledMember
    }

    mutating func endStream(of id: MemberID, isUnsupported: Bool, at now: Moment) {
        if isUnsupported {
            let text = "state is polled: votes are read from the members' logs"
            if !presences.hasPolledMember { journal.add(.note(text, isBad: false), at: now) }
            presences[id].stream = .unsupported
            cluster.isPushed = false
            change(id) { $0.isQuotaOnUsedBytes = nil }
        } else if presences.isStreaming(id) {
            presences[id].stream = .closed
            presences[id].brokenAt = now
        }
    }

    package func hasJustLostStream(_ id: MemberID, at now: Moment) -> Bool {
        presences[id].brokenAt.map { now.since($0) < .seconds(1) } ?? false
    }

    // MARK: The owner's reports

    mutating func take(_ status: NodeStatus, at now: Moment) {
        take(status.process, of: status.id, at: now)
        change(status.id) { member in
            member.startedAt = status.startedAt
            guard !member.isUp else { return }
            // The size of the database stays, since it does not change.
            member.commit = nil
            member.applied = nil
            member.lastIndex = nil
            member.lag = nil
        }
    }

    mutating func take(_ process: NodeProcessState, of id: MemberID, at now: Moment) {
        if let place = index(of: id) { setPresence(Presence(process, since: now), place, at: now) }
    }

    // MARK: Presence

    /// Any response, also a refusal, shows that the member runs.
    private mutating func responded(_ place: Int, at now: Moment) {
        let member = cluster.members[place]
        presences[member.id].failures = 0
        if presences.isHosted(member.id) { return }
        setPresence(.answers, place, at: now)
        presences[member.id].isKnown = true
        presences[member.id].isFirewalled = false
        cluster.members[place].liveAt = nil
        cluster.members[place].refusesWhileLinked = nil
        // A member may respond once more after its signal.
        if member.presence != .answers { cluster.members[place].stopSignalAt = nil }
    }

    /// The only function that changes a member's presence.
    private mutating func setPresence(_ new: Presence, _ place: Int, at now: Moment) {
        let member = cluster.members[place]
        let id = member.id
        let name = member.name
        let reason = new.reason ?? ""
        if new == .answers {
            memberLogs.clear(member, at: now)
            cluster.members[place].fatalLine = memberLogs.line(of: id, named: name, new)
            elections.evidence.add(new, of: id, isWitnessed: true, at: now)
        }
        guard new.state != member.presence.state else { return cluster.members[place].presence.reason = new.reason }
        cluster.members[place].presence = new
        cluster.members[place].fatalLine = memberLogs.line(of: id, named: name, new)
        let wasLeader = leadership.leader?.id == id && member.role == .leader
        var event: ClusterEvent.Kind?
        switch (member.presence.state, new.state) {
        case (.paused, .answers), (.cutOff, .answers):
            if leadership.leader?.id == id { noticeRecovery() }
            event = member.presence.state == .paused ? .resumed(member: name) : .rejoined(member: name)
        case (.unknown, .answers):
            cluster.members[place].forgetRole()
            let away = now.since(member.presence.since ?? now)
            if presences[id].isKnown { event = .memberReachable(member: name, afterMilliseconds: away.milliseconds) }
        case (_, .answers):
            // The first start of a playground's node is not an event.
            let away = presences[id].downSince.take().map(now.since)
            let isMeasured = presences.isHosted(id) || presences[id].isKnown
            event = away.map { .memberUp(member: name, afterMilliseconds: isMeasured ? $0.milliseconds : nil) }
        case (.down, .unknown):
            presences[id].downSince = nil
            elections.evidence.doubtAbsence(of: id)
            if leadership.leader?.id == id { withdrawLoss() }
            let text = "\(name) is not down: it refuses this console, but its peers receive data from it"
            event = .note(text, isBad: false)
        case (_, .unknown):
            // A member that has never responded causes no event. Its row shows the state.
            if presences[id].isKnown { event = .memberUnreachable(member: name, reason: reason, wasLeader: wasLeader) }
        case (_, .down):
            cluster.members[place].forgetRole()
            cluster.members[place].latency = nil
            presences[id].downSince = new.since
            let byYou = exchange(&presences[id].isEndedByUser, with: false)
            event = .memberDown(member: name, reason: reason, byYou: byYou, wasLeader: wasLeader)
        case (_, .paused): event = .paused(member: name)
        case (_, .cutOff): event = .isolated(member: name)
        default: break
        }
        if new.state == .down || new.state == .unknown {
            leadership.reported[id] = nil
            showReportedLeaders()
        }
        if new.state != .unknown { addAbsence(new, of: id) }
        if let event { journal.add(event, at: now) }
    }

    private mutating func addAbsence(_ presence: Presence, of id: MemberID) {
        guard let since = presence.since else { return }
        elections.evidence.add(presence, of: id, isWitnessed: presences.witnessesEnd(of: id), at: since)
        elections.review(at: since, .poll)
        if presence.state != .unknown, leadership.leader?.id == id { leadership.leader?.isLossReported = true }
    }
}

extension Presence {
    package init(_ process: NodeProcessState, since: Moment) {
        self =
            switch process {
            case .starting: .starting
            case .running: .answers
            case .paused: .paused(since: since)
            case .isolated: .cutOff(since: since)
            case .dead(let reason): .down(since: since, reason: reason)
            }
    }
}

extension MemberState {
    /// The list of members still shows a learner.
    fileprivate mutating func forgetRole() { if role != .learner { role = .unknown } }
}
