import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

// A round makes the calls of a new client, and the others that the claims need. `evaluate` makes checks of them.
extension Observer {
    /// The end of an inspection.
    package enum Goal: Hashable, Sendable {
        /// Each endpoint was probed once for its member's state. The checks stay as they were.
        case statusOnly
        /// Every claim is decided, or the time is over.
        case claims(withinMilliseconds: Int64)
        /// Also the state of each member is known, and an election has had time to end.
        case verdict(withinMilliseconds: Int64 = OneTimeCheck.limit.milliseconds)
    }

    /// The result of an inspection.
    package struct InspectionResult: Sendable {
        package var endpoints: [EndpointStatus]
        package var members: [KnownMember]
        package var cluster: ClusterState
        package var clusterID: ClusterID?
        package var mismatch: ClusterMismatch?
        package var at: Moment

        /// Whether any member has responded.
        package var hasResponse: Bool { endpoints.contains { $0.silence == nil } }
    }

    struct Rounds: Sendable {
        var current: Round?
        /// Something has changed since the last round began.
        var isWanted = false
        fileprivate(set) var inspection: Inspection?
        /// The mark of the last round that has identified all its endpoints.
        fileprivate(set) var identifiedMark: Int = -1
        fileprivate var last: (start: Moment, end: Moment)?
        /// In the last round every member responded, and every check was decided without a failure.
        fileprivate var isCalm = false
        fileprivate var outline: [Outline] = []

        var wantsVerdict: Bool { if case .verdict? = inspection?.goal { true } else { false } }
    }

    struct Round: Sendable {
        let start: Moment
        /// The round needs responses to probes after this mark.
        fileprivate let mark: Int
        /// The endpoints among which it has chosen the cluster.
        fileprivate var chosenAmong: [Endpoint]?
        /// nil: the members have not served yet, so the further probes are not known.
        fileprivate var further: [Probe]?
        var rereadMark: Int?
    }

    struct Inspection: Sendable {
        /// The rounds without any response after which an inspection gives up.
        fileprivate static let maxSilences = 3

        fileprivate let goal: Goal
        fileprivate let start: Moment
        fileprivate let mark: Int
        fileprivate var check = OneTimeCheck()
        fileprivate var silences = 0
    }

    /// The facts about a member whose change makes the last round obsolete.
    fileprivate struct Outline: Equatable {
        var id: MemberID
        /// A member that refuses connections seems down, until its peers show that it runs.
        var state: MemberCondition
        var isUp: Bool
        var role: MemberState.Role
        var hearsLeader: Bool?
        var refusal: String?
        var lostPeers: [MemberID]

        init(_ member: MemberState) {
            (id, state, isUp, role) = (member.id, member.presence.state, member.isUp, member.role)
            (hearsLeader, refusal) = (member.hearsLeader, member.refusal)
            lostPeers = member.peers?.filter { $0.isConnected == false }.map(\.id) ?? []
        }
    }

    /// The interval of the test for a load balancer, and its interval while that leads to two clusters.
    private static let balancerMilliseconds: (calm: Int64, split: Int64) = (5 * 60_000, 10_000)

    /// During an inspection, an endpoint that has not responded yet counts as silent.
    package func inspectionResult(at now: Moment) -> InspectionResult {
        var seen = self
        seen.schedule.now = now
        if let mark = rounds.inspection?.mark {
            for endpoint in directory.endpoints where !schedule.hasEnded(.status(endpoint), after: mark) {
                seen.takeStatus(.noResponse(Silence(.unknown, "no answer in time")), from: endpoint)
            }
        }
        let statuses = seen.directory.conclusive.map { probed in
            var probed = probed
            probed.page = probed.silence == nil ? pages.page(of: probed) : nil
            return probed
        }
        return InspectionResult(
            endpoints: statuses, members: directory.members, cluster: seen.cluster,
            clusterID: contact.identity.clusterID,
            mismatch: mismatch, at: now)
    }

    var probedMembers: [ProbedMember] {
        directory.members.filter(\.hasStarted).map { member in
            let probed = directory.endpointStatus(of: member.id)
            let isRejected = probed?.read?.refusal.map(login.isTokenRejected) ?? false
            var result = ProbedMember(
                known: member, endpointStatus: probed, silence: directory.absence(of: member)?.silence,
                page: probed.flatMap(pages.page), lastEndpoint: directory.lastEndpoints[member.id],
                isGiven: directory.given.contains(where: member.advertises), rejectsToken: isRejected)
            result.descriptors = pages.recent(of: member.id, at: now)?.reading.descriptors
            return result
        }
    }

    // MARK: The time of a round

    mutating func beginInspection(_ goal: Goal) {
        guard rounds.inspection == nil else { return }
        (rounds.inspection, rounds.last) = (Inspection(goal: goal, start: now, mark: schedule.mark), nil)
        if case .onDemand(pageMilliseconds: 0, _) = options.polling { pages.keep(endpoints: []) }
    }

    mutating func restartRound() { (rounds.current, rounds.isWanted) = (nil, true) }

    mutating func advanceRounds() {
        let outline = knowledge.cluster.members.map(Outline.init)
        let hasReturned = directory.conclusive.contains { $0.member.map(evidence.absent.contains) == true }
        if exchange(&rounds.outline, with: outline) != outline || hasReturned && rounds.current == nil {
            (rounds.isWanted, rounds.isCalm) = (true, false)
        }
        if rounds.current == nil, isRoundDue() {
            (rounds.current, rounds.isWanted) = (Round(start: now, mark: schedule.mark), false)
            directory.change(directory.endpoints) { ($0.read, $0.reread) = (nil, nil) }
        }
        guard let round = rounds.current, gather(round) else { return }
        (rounds.current, rounds.last) = (nil, (round.start, now))
        if isSlowed { suspendChecks() } else if rounds.inspection?.goal != .statusOnly { evaluate() }
        if rounds.inspection != nil, isInspectionOver() {
            if rounds.wantsVerdict, !options.polling.isContinuous { recordProblems() }
            rounds.inspection = nil
        }
        schedule.forgetOldProbes()
        advanceRounds()
    }

    private mutating func isRoundDue() -> Bool {
        let pause = Polling.roundMilliseconds
        guard options.polling.isContinuous else {
            // The members' heartbeats must show between two rounds.
            return isInspecting && schedule.hasPassed(pause.open, since: rounds.last?.start)
        }
        guard let end = rounds.last?.end else { return true }
        guard schedule.hasPassed(pause.changed, since: end) else { return false }
        let checks = knowledge.cluster.checks ?? ClusterChecks()
        let isFailing = checks.failures.contains { $0.topic.mayPassSoon }
        let wait = !checks.isDecided ? pause.open : isFailing ? pause.failed : options.polling.calmMilliseconds
        // Aligned with a poll, whose responses it shares.
        let lastPoll = Moment(milliseconds: end.milliseconds - end.milliseconds % Polling.pollMilliseconds.normal)
        return rounds.isWanted || schedule.hasPassed(wait, since: lastPoll)
    }

    private mutating func isInspectionOver() -> Bool {
        guard var inspection = rounds.inspection else { return true }
        defer { rounds.inspection = inspection }
        assess()
        let (limit, isDecided): (Int64, Bool) =
            switch inspection.goal {
            case .statusOnly: (0, true)
            case .claims(let limit): (limit, cluster.checks?.isDecided == true)
            case .verdict(let limit): (limit, inspection.check.isDecided(cluster, at: now) && !assessment.isOpen)
            }
        guard (0..<limit).contains(now.since(inspection.start).milliseconds) else { return true }
        let silences = directory.statuses.compactMap(\.silence)
        guard silences.count == directory.statuses.count else { return isDecided || directory.members.isEmpty }
        // A load balancer may have chosen a member that hangs. The next connection reaches another one.
        inspection.silences += 1
        guard silences.contains(where: \.mayPass) else { return true }
        return inspection.silences >= Inspection.maxSilences && now.since(inspection.start) >= options.patience
    }

    // MARK: The probes of a round

    /// Sends the probes that the round still lacks. A slow endpoint does not delay the others.
    /// - Returns: whether the round is complete.
    private mutating func gather(_ round: Round) -> Bool {
        let isStatusOnly = isSlowed || rounds.inspection?.goal == .statusOnly
        let isIdentified = identify(round)
        let isServed = isStatusOnly || serve(round)
        guard isIdentified else { return false }
        if round.chosenAmong != directory.endpoints {
            rounds.current?.chosenAmong = directory.endpoints
            chooseCluster()
            return rounds.current.map { gather($0) } ?? false
        }
        rounds.identifiedMark = round.mark
        // A continuous observer reads this at its own interval.
        let backup = rounds.wantsVerdict ? contact.identity.clusterID.map { [Probe.backup($0)] } : nil
        guard schedule.require(backup ?? [], after: round.mark), isServed else { return false }
        if round.further == nil {
            inferMembers()
            for member in directory.members where member.hasStarted && member.endpoints.isEmpty {
                reportAbsence(of: member)
            }
        }
        let isConfirmed: Bool = isStatusOnly || confirm(round)
        return (backup == nil || chooseBackup()) && isConfirmed
    }

    /// Identifies the member and the cluster at each endpoint.
    private mutating func identify(_ round: Round) -> Bool {
        var isComplete = schedule.require(directory.endpoints.map(Probe.status), after: round.mark)
        for endpoint in directory.endpoints {
            guard let probed = directory[endpoint] else {
                schedule.send(.status(endpoint))
                isComplete = false
                continue
            }
            guard schedule.hasEnded(.status(endpoint), after: round.mark), probed.mayList else { continue }
            guard schedule.require([.members(endpoint)], after: round.mark) else {
                isComplete = false
                continue
            }
            guard directory.given.contains(endpoint), let known = probed.identity, !known.isAdvertised else { continue }
            let test = directory.balancers[endpoint]
            let isSplit = test?.found.others.contains { $0.clusterID != known.clusterID } == true
            let pause = isSplit ? Self.balancerMilliseconds.split : Self.balancerMilliseconds.calm
            let interval = test?.found.hasStranger == true ? 0 : pause
            if test?.at.map({ $0 >= round.start || (0..<interval).contains(now.since($0).milliseconds) }) == true {
                continue
            }
            schedule.send(.others(behind: known))
            isComplete = false
        }
        return isComplete
    }

    /// A read through each voter on a new connection, and each member's metrics.
    private mutating func serve(_ round: Round) -> Bool {
        let statuses = directory.conclusive.filter {
            $0.silence == nil && schedule.hasEnded(.status($0.endpoint), after: round.mark)
        }
        let reads = statuses.filter { $0.status?.isLearner != true }.map { Probe.read($0.endpoint) }
        var isComplete = schedule.require(reads, after: round.mark)
        // The round does not wait for the metrics port of a silent member, which may be silent too.
        for probed in directory.conclusive where probed.silence != nil && pages.hasOwnPort(probed.endpoint) {
            schedule.send(.page(probed.endpoint), every: Polling.pageMilliseconds.fast)
        }
        let maxAge: Int64 =
            switch options.polling {
            case .onDemand(let milliseconds, _): rounds.isCalm ? milliseconds : 0
            case .console, .recorder: rounds.isCalm ? Polling.pageMilliseconds.normal : Polling.pageMilliseconds.fast
            }
        for endpoint in pages.endpoints(for: statuses) {
            let isRecent =
                pages.outcomes[endpoint]?.value.map { (0..<maxAge).contains(round.start.since($0.at).milliseconds) }
                ?? false
            let isNew = pages.outcomes[endpoint] != nil && schedule.hasEnded(.page(endpoint), after: round.mark)
            if isRecent || isNew || pages.outcomes[endpoint]?.value.map({ $0.at > round.start }) == true { continue }
            schedule.send(.page(endpoint))
            isComplete = false
        }
        return isComplete
    }

    /// A commit, the certificates and hashes that are due, and second reads where the first ones have differed.
    private mutating func confirm(_ round: Round) -> Bool {
        let further = round.further ?? evidence.probes(about: probedMembers, options, given: directory.given, at: now)
        let rereadMark = round.rereadMark ?? schedule.mark
        rounds.current?.further = further
        rounds.current?.rereadMark = rereadMark
        let isConfirmed = schedule.require(further, after: round.mark)
        let isReread = schedule.require(RevisionChecks.probes(about: probedMembers), after: rereadMark)
        return isConfirmed && isReread && !evidence.hashes.delaysRound && !login.delays(&schedule)
    }

    mutating func suspendChecks() {
        evidence.forgetSuspicions()
        let list = Check.Topic.allCases.map { Check($0, .unchecked, [], ClusterChecks.slowMotionReason, at: now) }
        knowledge.cluster.checks = ClusterChecks(at: now, list: list, certificates: evidence.certificates.certificates)
    }

    private mutating func evaluate() {
        let members = probedMembers
        // Polls on demand are too rare to distinguish a hand-over from a failover.
        evidence.restarts.findRolls(members, failovers: options.polling.isContinuous ? history.failovers : [], at: now)
        history.excuseElections(for: evidence.restarts.log)
        var checks = evidence.beginChecks(at: now)
        contact.identity.check(members, directory, checksStrays: !options.ownsMembers, into: &checks)
        for member in directory.members where !member.hasStarted {
            if !member.isLearner { checks.add(.links, .unchecked, [member.id], "a voter has not joined") }
            guard checks.excused.contains(member.id) else { continue }
            checks.add(.progress, .unchecked, [member.id], "the member that you have added has not started yet")
        }
        if members.contains(where: { $0.endpointStatus != nil }) { login.check(members, into: &checks) }
        let verdict = knowledge.cluster.verdict(at: now)
        let result = evidence.check(members, verdict, isListed: directory.isListed, options, into: &checks)
        knowledge.cluster.checks = members.isEmpty ? ClusterChecks() : result
        rounds.isCalm = result.isDecided && result.failures.isEmpty && evidence.absent.isEmpty
        knowledge.cluster.split = mismatch.map(ClusterSplit.init)
        dropSilentGuesses()
        noticeRestore(result)
    }
}

extension Check.Topic {
    /// Whether a failure may end within seconds, so that it is worth frequent rounds.
    fileprivate var mayPassSoon: Bool {
        switch self {
        case .clientCertificates, .peerCertificates, .descriptors, .answers: false
        default: true
        }
    }
}
