import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform

// Finds the cluster behind the endpoints, lists its members, and tracks which of them respond.
extension Observer {
    struct Contact: Sendable {
        /// The cluster counts as lost after this time without any response.
        fileprivate static let timeout: TimeSpan = .milliseconds(2_500)

        var identity = IdentityChecks()
        /// The last response of any member, or the start of the observer.
        fileprivate var lastResponseAt: Moment
        fileprivate var hasResponse = false
        /// Members that refuse connections.
        fileprivate var notListening: Set<MemberID> = []
        /// The endpoints that respond to `Probe.liveness`, and not to Status.
        fileprivate var blocked: Set<Endpoint> = []
        fileprivate var disputes = Disputes()
        /// Lists that were requested up to this mark are older than the user's change of the members.
        fileprivate var listMark = 0
        /// The result of the last round's linearizable reads.
        fileprivate var readRevision: Revision?
        /// A round has reported the new history before `Input.newHistory` came.
        fileprivate var hasReportedHistory = false

        init(at now: Moment) { lastResponseAt = now }
    }

    mutating func takeStatus(_ outcome: Outcome<MemberStatus>, from endpoint: Endpoint) {
        let header = outcome.value?.header
        let isForeign = header.map { contact.identity.isForeign($0, at: endpoint) || isTwin($0, at: endpoint) } ?? false
        if let status = outcome.value, status.isLeader {
            let mayDispute: Bool = options.polling.isContinuous && !isForeign
            if mayDispute, contact.disputes.begin(with: status, at: endpoint, in: directory, now: now) {
                restartRound()
            }
            let maySucceed: Bool = mismatch == nil && directory.given.contains(endpoint)
            if !isForeign || maySucceed { output.leader = (status, endpoint) }
        }
        if outcome.silence?.cause != .unknown { contact.blocked.remove(endpoint) }
        directory.setStatus(outcome, at: endpoint, isForeign: isForeign, sentAt: schedule.sentAt(.status(endpoint)))
        reportEndpoint(at: endpoint)
        reportExpectedMember(at: endpoint, outcome)
        updateConnection(hasResponse: directory[endpoint].map { $0.silence == nil } ?? false)
    }

    mutating func takeLiveness(_ isLive: Bool, at endpoint: Endpoint) {
        contact.blocked.remove(endpoint)
        guard isLive, directory[endpoint]?.silence?.cause == .unknown else { return }
        contact.blocked.insert(endpoint)
        for member in directory.members
        where member.advertises(endpoint) || directory.lastEndpoints[member.id] == endpoint {
            apply(.liveness(member.id))
        }
        updateConnection()
    }

    /// Reports an endpoint's status to the knowledge: for the member that responds there, and for those that should.
    private mutating func reportEndpoint(at endpoint: Endpoint) {
        guard let probed = directory[endpoint], !contact.disputes.contains(endpoint) else { return }
        if let id = probed.member, directory.lastEndpoints[id] == endpoint {
            contact.notListening.remove(id)
            knowledge.change(id) { $0.endpoint = endpoint.shown }
            if probed.isProxy {
                apply(.refusal(id, reason: MemberState.proxyRefusal, hasLeader: probed.status?.leader != 0))
            } else if let status = probed.status {
                apply(.status(status, sentAt: probed.sentAt))
                if options.nodes.isEmpty { knowledge.cluster.serverVersion = "etcd \(status.version)" }
            } else if let refusal = probed.response.refusal {
                if let report = refusal.consensus {
                    apply(.refusedConsensus(report, reason: refusal.reason, sentAt: probed.sentAt ?? now))
                } else {
                    apply(.refusal(id, reason: refusal.reason, hasLeader: refusal.hasLeader))
                }
            }
            reportAlarms()
        }
        for member in directory.members
        where member.advertises(endpoint) || directory.lastEndpoints[member.id] == endpoint {
            reportAbsence(of: member)
        }
    }

    mutating func reportAbsence(of member: KnownMember) {
        guard let (silence, isProof) = directory.absence(of: member) else { return }
        // Another cluster's stream may have the same member ID.
        if silence == .otherCluster { apply(.streamEnded(member.id, isUnsupported: false)) }
        // Only continuous polling retries soon, and with a short timeout.
        let isFinal = !options.polling.isContinuous || member.endpoints.isEmpty
        let sentAt = directory.endpoint(of: member.id).flatMap { directory[$0]?.sentAt }
        let probe = MissedProbe(member.id, reason: silence.reason, isRefusal: isProof, isFinal: isFinal, sentAt: sentAt)
        apply(.noResponse(probe))
        if silence.cause == .notListening, contact.notListening.insert(member.id).inserted {
            output.lost.append(member.id)
        }
    }

    /// Reports a probe that has succeeded, and could not have without a quorum.
    mutating func reportQuorum(_ probe: Probe, at endpoint: Endpoint) {
        guard directory[endpoint]?.member != nil, let sentAt = schedule.sentAt(probe) else { return }
        apply(.quorum(sentAt: sentAt))
    }

    /// Each member lists the alarms of all. The highest applied index has the newest list.
    private mutating func reportAlarms() {
        let statuses = directory.conclusive.compactMap(\.status)
        guard let newest = statuses.map(\.raftAppliedIndex).max() else { return }
        apply(.alarms(statuses.filter { $0.raftAppliedIndex == newest }.flatMap(\.alarms)))
    }

    mutating func take(_ report: ClusterEvidence) {
        switch report {
        case .streamOpened(let id) where isDisplaced(id), .clock(let id, _, _) where isDisplaced(id): break
        case .raft(let events): apply(.raft(events.filter { !isDisplaced($0.node) }))
        case .streamOpened, .samples:
            apply(report)
            updateConnection(hasResponse: true)
        case .streamEnded(let id, _):
            apply(report)
            // If the member has ended, it refuses the next connection.
            guard knowledge.hasJustLostStream(id, at: now), let endpoint = directory.endpoint(of: id) else { return }
            schedule.send(.status(endpoint))
        default: apply(report)
        }
    }

    private mutating func setLost(_ reason: String) { apply(.connection(.lost(since: now, reason: reason))) }

    private func isDisplaced(_ id: MemberID) -> Bool {
        directory.endpoint(of: id).flatMap { directory[$0] }?.isForeign == true
    }

    // MARK: The connection

    mutating func updateConnection(hasResponse: Bool = false) {
        if hasResponse { (contact.lastResponseAt, contact.hasResponse) = (now, true) }
        let statuses = directory.statuses
        let silences = statuses.compactMap(\.silence)
        if !hasResponse, silences.count == directory.endpoints.count {
            // A playground that is still starting is not lost.
            guard options.polling.isContinuous, contact.hasResponse || options.nodes.isEmpty, !statuses.isEmpty else {
                return
            }
            let isCertain = !contact.hasResponse && !silences.contains(where: \.mayPass)
            guard isCertain || now.since(contact.lastResponseAt) >= Contact.timeout else { return }
            guard contact.blocked.isEmpty else { return setLost(ConnectionState.blocked) }
            let each = statuses.map { "\($0.endpoint.text): \($0.silence?.reason ?? "")" }
            return setLost(contact.hasResponse ? silences[0].reason : each.joined(separator: ", "))
        }
        if let reason = login.refusedPassword ?? listRefusal {
            apply(.connection(.refused(since: now, reason: reason)))
        } else if contact.hasResponse, !directory.members.isEmpty {
            apply(.connection(.connected))
        }
    }

    /// Newer releases do not even list their members without a login.
    private var listRefusal: String? {
        guard !login.hasPassword, !directory.isListed, !directory.members.isEmpty,
            directory.statuses.allSatisfy({ $0.status == nil })
        else { return nil }
        return directory.statuses.compactMap(\.response.refusal).first(where: \.isAboutUser)?.reason
    }

    // MARK: The members

    mutating func takeList(_ outcome: Outcome<MemberList>, from endpoint: Endpoint) {
        guard schedule.wasSent(.members(endpoint), after: contact.listMark) else { return }
        directory.change([endpoint]) { $0.list = outcome }
        guard let probed = directory[endpoint], !probed.isForeign, let found = probed.identity,
            let list = found.members,
            !list.isEmpty
        else { return }
        // The first list is shown at once. The round decides later, when all endpoints have responded.
        if contact.identity.clusterID == nil { contact.identity.assume(found) }
        guard !contact.identity.isForeign(found) else { return }
        let isTrusted: Bool = contact.identity.isChosen && !contact.disputes.contains(endpoint)
        if !directory.isListed || isTrusted && found.leader == found.memberID { setListed(list) }
    }

    mutating func takeChangedMembers(_ list: MemberList) {
        guard list.header.clusterID == contact.identity.clusterID ?? list.header.clusterID else { return }
        contact.listMark = schedule.mark
        directory.change(directory.endpoints) { $0.list = nil }
        setListed(list.members)
        restartRound()
    }

    private mutating func setListed(_ list: [Member]) {
        setMembers(
            list.map { listed in
                var member = KnownMember(listed)
                if member.name.isEmpty { member.name = expectedName(of: member) ?? "" }
                // A node registers its name only when it starts, and may advertise the address of a proxy.
                guard let node = options.nodes.first(where: { $0.id == listed.id }) else { return member }
                if !member.hasStarted { (member.peerURLs, member.clientURLs) = (node.peerURLs, node.clientURLs) }
                (member.name, member.endpoints) = (node.name, node.endpoints)
                return member
            })
    }

    mutating func setMembers(_ members: [KnownMember]) {
        guard !members.isEmpty, Set(members) != Set(directory.members) else { return }
        let wasListed = directory.isListed
        directory.setMembers(members)
        if directory.isListed { directory.setUnlisted(unlistedMembers.map(\.endpoint)) }
        let rows = directory.members.map { member in
            let endpoint = directory.endpoint(of: member.id)?.shown ?? "no client URL"
            var row = ListedMember(id: member.id, name: member.name, endpoint: endpoint, isLearner: member.isLearner)
            if let peer = member.peerURLs, let client = member.clientURLs { row.urls = (peer, client) }
            return row
        }
        apply(.members(rows, isChange: wasListed))
        pages.keep(members: members.map(\.id))
        // These responded before they were listed.
        let isNew = Set(knowledge.cluster.members.filter { $0.presence == .starting }.map(\.id))
        for probed in directory.statuses
        where !isNew.isDisjoint(with: [probed.member, probed.expected].compactMap(\.self)) {
            reportEndpoint(at: probed.endpoint)
        }
        for member in directory.members where isNew.contains(member.id) { reportPage(of: member.id) }
        updateConnection()
    }

    /// Chooses the cluster that the endpoints lead to, and takes the list of its leader.
    mutating func chooseCluster() {
        let disputed: Set<Endpoint> = contact.disputes.endpoints
        let witnesses: [EndpointStatus] = contact.identity.isChosen ? directory.statuses : []
        contact.disputes.settle(among: witnesses.compactMap(\.identity), now: now)
        if !contact.disputes.endpoints.isEmpty { rounds.isWanted = true }
        let statuses = directory.statuses.filter { !contact.disputes.contains($0.endpoint) }
        let (given, advertised) = (statuses.filter(isGiven), statuses.filter { !isGiven($0) })
        // The leaders and lists behind a balancer soon grow old. Only another cluster's ID still counts then.
        let balanced = given.compactMap(\.identity).flatMap { known -> [EndpointIdentity] in
            guard let (found, at) = directory.balancers[known.endpoint] else { return [] }
            let isFresh = at.map { $0 >= rounds.current?.start ?? now } ?? false
            return found.others.filter { isFresh || $0.clusterID != known.clusterID }
        }
        let before = contact.identity
        let awaitsLogin: Bool = given.contains { $0.response.refusal.map(login.isTokenRejected) == true }
        contact.identity.choose(
            given: given.compactMap(\.identity) + balanced, advertised: advertised.compactMap(\.identity),
            isFinal: !awaitsLogin)
        let chosen = ClusterFingerprint(cluster: contact.identity.clusterID)
        let misjudged: [EndpointStatus] = statuses.filter {
            $0.identity.map(contact.identity.isForeign) == !$0.isForeign
        }
        let hasCountedStranger: Bool = misjudged.contains {
            // A follower may only be new, and missing from the list of one that lags.
            !$0.isForeign && !disputed.contains($0.endpoint) && (!before.isChosen || $0.status?.isLeader == true)
        }
        for probed in misjudged { directory.change([probed.endpoint]) { $0.isForeign.toggle() } }
        if let reason = chosen.difference(from: ClusterFingerprint(cluster: before.clusterID)) {
            forgetCluster(before.isChosen ? reason : nil)
        } else if hasCountedStranger {
            forgetCluster(nil)
        }
        for endpoint in statuses.map(\.endpoint) where disputed.union(misjudged.map(\.endpoint)).contains(endpoint) {
            reportEndpoint(at: endpoint)
        }
        if let list = contact.identity.members { setListed(list) }
    }

    private func isGiven(_ probed: EndpointStatus) -> Bool { directory.given.contains(probed.endpoint) }

    /// Without a list, the members are those that respond, and the peers that their metrics name.
    mutating func inferMembers() {
        guard !directory.isListed else { return }
        var members: [KnownMember] = []
        var peers: [MemberID] = []
        var hasStandIn = false
        for (index, probed) in directory.conclusive.enumerated() where probed.silence == nil {
            guard probed.status?.isLearner != true else { continue }
            let page = pages.page(of: probed)?.value?.reading
            // Without an ID, its position among the endpoints is used.
            let named = probed.isProxy ? nil : probed.namedMember ?? page?.member
            let id = named ?? MemberID(UInt64(index + 1))
            let name = probed.isProxy ? "proxy" : probed.endpoint.shown
            members.append(KnownMember(id: id, name: name, endpoints: [probed.endpoint]))
            peers += page?.peers ?? []
            hasStandIn = hasStandIn || named == nil
        }
        // One that has stopped responding is still a member.
        members += directory.members.filter { old in
            old.endpoints.isEmpty ? !hasStandIn : !members.contains { $0.endpoints == old.endpoints }
        }
        // A stand-in may be one of the peers.
        if !hasStandIn { members += peers.map { KnownMember(id: $0, name: "", endpoints: []) } }
        var seen: Set<MemberID> = []
        setMembers(members.filter { seen.insert($0.id).inserted })
        guard directory.members.isEmpty, options.polling.isContinuous else { return }
        if directory.statuses.contains(where: { $0.status?.isLearner == true }) {
            setLost(ConnectionState.onlyLearner)
        }
    }

    /// A cluster that goes back in time as a whole, as after a restore, is healthy. That is an event.
    mutating func noticeRestore(_ checks: ClusterChecks) {
        let own: [EndpointStatus] = directory.conclusive.filter { !$0.isForeign }
        guard contact.disputes.endpoints.isEmpty, let revision = own.compactMap({ $0.read?.value??.revision }).max()
        else { return }
        // One member with old data is a problem of its own.
        guard let before = exchange(&contact.readRevision, with: revision),
            let reason = ClusterFingerprint(revision: revision).difference(from: ClusterFingerprint(revision: before)),
            !checks.failures.contains(where: { $0.topic.claim == .data })
        else { return }
        forgetCluster(reason)
        if let list = contact.identity.members { setListed(list) }
    }

    /// Rounds are too rare to notice every restore, so the consumers that poll all the time have a `HistoryGuard`.
    mutating func beginHistory(_ reason: String) {
        directory = Directory(given: directory.given)
        (contact.identity, contact.listMark, contact.notListening) = (IdentityChecks(), schedule.mark, [])
        forgetCluster(contact.hasReportedHistory ? nil : reason)
        contact.hasReportedHistory = false
        knowledge.cluster.checks = ClusterChecks()
        restartRound()
    }

    private mutating func forgetCluster(_ note: String?) {
        directory.setMembers([])
        for endpoint in directory.given {
            if let old = directory.balancers[endpoint] { directory.setOthers(old.found, behind: endpoint, at: nil) }
        }
        knowledge.forgetCluster()
        knowledge.cluster.backup = nil
        pages.keep(members: [])
        setMembers(options.nodes)
        contact.hasReportedHistory = note != nil
        (evidence, contact.readRevision, rounds.isWanted) = (RoundEvidence(at: now), nil, true)
        if let note { apply(.event(.note(note, isBad: true))) }
    }
}

extension Endpoint {
    /// The address without its scheme.
    var shown: String { String(text.withoutScheme) }
}
