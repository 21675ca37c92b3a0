import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

// A round makes the calls of a new client, and the others that the claims need. `judge` turns them into checks.
extension Observer {
    /// The end of an inspection.
    package enum Goal: Hashable, Sendable {
        /// Each endpoint was asked once for its member's state. The checks stay as they were.
        case glance
        /// Every claim is decided, or the time is over.
        case claims(withinMilliseconds: Int64)
        /// Also the state of each member is known, and an election has had time to end.
        case verdict(withinMilliseconds: Int64 = OneTimeCheck.limitMilliseconds)
    }

    /// The result of an inspection.
    package struct Look: Sendable {
        package var visits: [Visit]
        package var members: [KnownMember]
        package var cluster: ClusterState
        package var clusterID: ClusterID?
        package var mismatch: ClusterMismatch?
        package var at: Moment

        /// Whether any member has answered.
        package var isAnswered: Bool { visits.contains { $0.silence == nil } }
    }

    struct Rounds: Sendable {
        var current: Round?
        /// Something has changed since the last round began.
        var isWanted = false
        fileprivate(set) var inspection: Inspection?
        fileprivate var last: (start: Moment, end: Moment)?
        /// In the last round every member answered, and every check was decided without a failure.
        fileprivate var isCalm = false
        fileprivate var outline: [Outline] = []

        var wantsVerdict: Bool { if case .verdict? = inspection?.goal { true } else { false } }
    }

    struct Round: Sendable {
        let start: Moment
        /// The round needs answers to questions after this mark.
        fileprivate let mark: Int
        /// The endpoints among which it has chosen the cluster.
        fileprivate var chosenAmong: [Endpoint]?
        /// nil: the members have not served yet, so it is not known who is asked for more.
        fileprivate var further: [Question]?
        var rereadMark: Int?
    }

    struct Inspection: Sendable {
        /// The rounds without any answer after which an inspection gives up.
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
        var isRunning: Bool
        var isUp: Bool
        var role: MemberState.Role
        var hearsLeader: Bool?
        var refusal: String?
        var lostPeers: [MemberID]

        init(_ member: MemberState) {
            (id, isRunning, isUp, role) = (member.id, member.health == .up, member.isUp, member.role)
            (hearsLeader, refusal) = (member.hearsLeader, member.refusal)
            lostPeers = member.peers?.filter { $0.isConnected == false }.map(\.id) ?? []
        }
    }

    /// The period of the test for a load balancer, and its period while that leads to two clusters.
    private static let balancerMilliseconds: (calm: Int64, split: Int64) = (5 * 60_000, 10_000)

    /// During an inspection, an endpoint that has not answered yet counts as silent.
    package func look(at now: Moment) -> Look {
        var seen = self
        seen.schedule.now = now
        if let mark = rounds.inspection?.mark {
            for endpoint in directory.endpoints where !schedule.hasEnded(.status(endpoint), after: mark) {
                seen.takeStatus(.unanswered(Silence(.unknown, "no answer in time")), from: endpoint)
            }
        }
        let visits = seen.directory.telling.map { visit in
            var visit = visit
            visit.page = visit.silence == nil ? pages.page(of: visit) : nil
            return visit
        }
        return Look(
            visits: visits, members: directory.members, cluster: seen.cluster, clusterID: contact.identity.clusterID,
            mismatch: mismatch, at: now)
    }

    var sightings: [Sighting] {
        directory.members.filter(\.hasStarted).map { member in
            let visit = directory.visit(of: member.id)
            let isRejected = visit?.read?.refusal.map(login.isTokenRejected) ?? false
            return Sighting(
                member: member, visit: visit, silence: directory.absence(of: member)?.silence,
                page: visit.flatMap(pages.page), place: directory.places[member.id],
                isGiven: directory.given.contains(where: member.advertises), rejectsToken: isRejected)
        }
    }

    // MARK: The time of a round

    mutating func beginInspection(_ goal: Goal) {
        guard rounds.inspection == nil else { return }
        (rounds.inspection, rounds.last) = (Inspection(goal: goal, start: now, mark: schedule.mark), nil)
        if case .onDemand(pageMilliseconds: 0, _) = options.pace { pages.keep(endpoints: []) }
    }

    mutating func restartRound() { (rounds.current, rounds.isWanted) = (nil, true) }

    mutating func advanceRounds() {
        let outline = tracker.state.members.map(Outline.init)
        let hasReturned = directory.telling.contains { $0.member.map(evidence.absent.contains) == true }
        if exchange(&rounds.outline, with: outline) != outline || hasReturned && rounds.current == nil {
            (rounds.isWanted, rounds.isCalm) = (true, false)
        }
        if rounds.current == nil, isRoundDue() {
            (rounds.current, rounds.isWanted) = (Round(start: now, mark: schedule.mark), false)
            directory.change(directory.endpoints) { ($0.read, $0.reread) = (nil, nil) }
        }
        guard let round = rounds.current, gather(round) else { return }
        (rounds.current, rounds.last) = (nil, (round.start, now))
        if isSlowed { suspendChecks() } else if rounds.inspection?.goal != .glance { judge() }
        if rounds.inspection != nil, isInspectionOver() { rounds.inspection = nil }
        schedule.forgetOldQuestions()
        advanceRounds()
    }

    private mutating func isRoundDue() -> Bool {
        let pause = Pace.roundMilliseconds
        guard options.pace.isLasting else {
            // The members' heartbeats must show between two rounds.
            return isInspecting && schedule.hasPassed(pause.open, since: rounds.last?.start)
        }
        guard let end = rounds.last?.end else { return true }
        guard schedule.hasPassed(pause.changed, since: end) else { return false }
        let checks = tracker.state.checks ?? ClusterChecks()
        let isFailing = checks.failures.contains { $0.topic.mayPassSoon }
        let wait = !checks.isDecided ? pause.open : isFailing ? pause.failed : options.pace.calmMilliseconds
        // On a beat, whose answers it shares.
        let beat = Moment(milliseconds: end.milliseconds - end.milliseconds % Pace.beatMilliseconds.quiet)
        return rounds.isWanted || schedule.hasPassed(wait, since: beat)
    }

    private mutating func isInspectionOver() -> Bool {
        guard var inspection = rounds.inspection else { return true }
        defer { rounds.inspection = inspection }
        assess()
        let (limit, isDecided): (Int64, Bool) =
            switch inspection.goal {
            case .glance: (0, true)
            case .claims(let limit): (limit, cluster.checks?.isDecided == true)
            case .verdict(let limit): (limit, inspection.check.isDecided(cluster, at: now) && !assessment.isOpen)
            }
        guard (0..<limit).contains(now - inspection.start) else { return true }
        let silences = directory.visits.compactMap(\.silence)
        guard silences.count == directory.visits.count else { return isDecided || directory.members.isEmpty }
        // A load balancer may have chosen a member that hangs. The next connection reaches another one.
        inspection.silences += 1
        return !silences.contains(where: \.mayPass) || inspection.silences >= Inspection.maxSilences
    }

    // MARK: The questions of a round

    /// Asks what the round still lacks. Each endpoint proceeds alone, so a slow one does not hide the others' answers.
    /// - Returns: whether the round is complete.
    private mutating func gather(_ round: Round) -> Bool {
        let isGlance = isSlowed || rounds.inspection?.goal == .glance
        let isIdentified = identify(round)
        let isServed = isGlance || serve(round)
        guard isIdentified else { return false }
        if round.chosenAmong != directory.endpoints {
            rounds.current?.chosenAmong = directory.endpoints
            chooseCluster()
            return rounds.current.map { gather($0) } ?? false
        }
        // An observer that polls all the time reads this at its own interval.
        let backup = rounds.wantsVerdict ? contact.identity.clusterID.map { [Question.backup($0)] } : nil
        guard schedule.require(backup ?? [], after: round.mark), isServed else { return false }
        if round.further == nil {
            inferMembers()
            for member in directory.members where member.hasStarted && member.endpoints.isEmpty {
                reportAbsence(of: member)
            }
        }
        return isGlance || confirm(round)
    }

    /// Who answers at each endpoint, and for which cluster.
    private mutating func identify(_ round: Round) -> Bool {
        var isComplete = schedule.require(directory.endpoints.map(Question.status), after: round.mark)
        for endpoint in directory.endpoints {
            guard let visit = directory[endpoint] else {
                schedule.ask(.status(endpoint))
                isComplete = false
                continue
            }
            guard schedule.hasEnded(.status(endpoint), after: round.mark), visit.mayList else { continue }
            guard schedule.require([.members(endpoint)], after: round.mark) else {
                isComplete = false
                continue
            }
            guard directory.given.contains(endpoint), let known = visit.identity, !known.isAdvertised else { continue }
            let test = directory.balancers[endpoint]
            let isSplit = test?.others.contains { $0.clusterID != known.clusterID } == true
            let period = isSplit ? Self.balancerMilliseconds.split : Self.balancerMilliseconds.calm
            if test?.at.map({ $0 >= round.start || (0..<period).contains(now - $0) }) == true { continue }
            schedule.ask(.others(behind: known))
            isComplete = false
        }
        return isComplete
    }

    /// A read through each voter on a new connection, and each member's metrics.
    private mutating func serve(_ round: Round) -> Bool {
        let visits = directory.telling.filter {
            $0.silence == nil && schedule.hasEnded(.status($0.endpoint), after: round.mark)
        }
        let reads = visits.filter { $0.status?.isLearner != true }.map { Question.read($0.endpoint) }
        var isComplete = schedule.require(reads, after: round.mark)
        let life: Int64 =
            switch options.pace {
            case .onDemand(let milliseconds, _): rounds.isCalm ? milliseconds : 0
            case .console, .recorder: rounds.isCalm ? Pace.pageMilliseconds.quiet : Pace.pageMilliseconds.quick
            }
        for endpoint in pages.endpoints(for: visits) {
            let isRecent = pages.outcomes[endpoint]?.value.map { (0..<life).contains(round.start - $0.at) } ?? false
            let isNew = pages.outcomes[endpoint] != nil && schedule.hasEnded(.page(endpoint), after: round.mark)
            if isRecent || isNew || pages.outcomes[endpoint]?.value.map({ $0.at > round.start }) == true { continue }
            schedule.ask(.page(endpoint))
            isComplete = false
        }
        return isComplete
    }

    /// A commit, the certificates and hashes that are due, and second reads where the first ones have differed.
    private mutating func confirm(_ round: Round) -> Bool {
        let further = round.further ?? evidence.questions(about: sightings, options, given: directory.given, at: now)
        let rereadMark = round.rereadMark ?? schedule.mark
        rounds.current?.further = further
        rounds.current?.rereadMark = rereadMark
        let isConfirmed = schedule.require(further, after: round.mark)
        let isReread = schedule.require(RevisionChecks.questions(about: sightings), after: rereadMark)
        return isConfirmed && isReread && !evidence.hashes.delaysRound && !login.delays(&schedule)
    }

    mutating func suspendChecks() {
        let list = Check.Topic.allCases.map { Check($0, .unchecked, [], ClusterChecks.slowMotionReason, at: now) }
        tracker.setChecks(ClusterChecks(at: now, list: list, certificates: evidence.certificates.certificates))
    }

    private mutating func judge() {
        let sightings = sightings
        var checks = evidence.beginChecks(at: now)
        contact.identity.check(sightings, directory, checksStrays: !options.ownsMembers, into: &checks)
        for member in directory.members where !member.hasStarted && checks.excused.contains(member.id) {
            checks.add(.progress, .unchecked, [member.id], "the member that you have added has not started yet")
        }
        if sightings.contains(where: { $0.visit != nil }) { login.check(sightings, into: &checks) }
        let verdict = tracker.state.verdict(at: now)
        let result = evidence.check(sightings, verdict, isListed: directory.isListed, options, into: &checks)
        tracker.setChecks(sightings.isEmpty ? ClusterChecks() : result)
        rounds.isCalm = result.isDecided && result.failures.isEmpty && evidence.absent.isEmpty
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
