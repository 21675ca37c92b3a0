import QuarterdeckModel
import QuarterdeckMonitoring

/// The causes of an incident.
///
/// It begins with the harm, second by second and member by member. The suspects are tried in order, a cause before
/// the things that it can lead to. One counts only if it explains harm that no earlier one explains,
/// and the oddities of its time. An event that was seen counts in any case, with the oddities that it leaves open.
struct Diagnosis {
    /// A suspect that counts.
    struct Explanation {
        var suspect: Suspect
        var elections: [Finding] = []
        /// The start of the harm that it explains.
        var start: Moment
        /// The amount of that harm.
        var weight: Int

        /// Whole sentences.
        var statement: String {
            let consequence = elections.first.map { ", so \($0.text)" } ?? ""
            let rest = [suspect.question?.sentences, suspect.openFact.map { "Around that time: \($0)." }]
            let sentences = ["\(suspect.fact)\(consequence)."] + suspect.details + rest
            return sentences.compactMap(\.self).joined(separator: " ")
        }
    }

    /// One second of a finding. A finding from counters is not divided.
    private struct Harm {
        var finding: Finding
        var span: TimeRange
    }

    /// A member needs this long to catch up, and clients to notice it.
    private static let aftermathMilliseconds: Int64 = 6_000
    /// Beside a known cause, a coincidence or a question must concern so many seconds of harm.
    private static let leastSeconds = 3

    static let generalAdvice =
        "Begin with the first row of each list above, and read the logs of the members at that time."

    /// The one that explains the most harm is first. Never empty.
    private(set) var explanations: [Explanation] = []
    private let evidence: Evidence
    private let oddities: [Oddity]
    private var open: [Harm]
    /// The oddities for which a suspect was dropped.
    private var objections: [Oddity] = []

    init(of incident: Incident, _ evidence: Evidence, oddities: [Oddity], problem: ProblemEpisode?) {
        self.evidence = evidence
        self.oddities = oddities
        open = incident.findings.filter(\.isHarm).flatMap { Self.divide($0, within: incident.onset) }
        guard !open.isEmpty else {
            var suspect = Self.warning(incident.main)
            if incident.main.kind == .refusedCalls { suspect.openFact = oddities.unexplained(by: suspect).headline }
            explanations = [Explanation(suspect: suspect, start: incident.start, weight: 0)]
            return
        }
        let harm = open
        // A busy member may be the victim of a load. One that is slow without more work is not.
        let cuts = evidence.cuts
        let order: [[Suspect]] = [
            evidence.alarms, evidence.endedProcesses, evidence.fullDisks, evidence.slowProcesses(isBusy: false),
            evidence.loads(.largeValues), evidence.slowDisks, evidence.defragmentations, evidence.slowNetworks,
            cuts.filter { $0.question == nil }, evidence.loads(.watchFlood, .leaseStorm, .largeRanges),
            evidence.compactions, evidence.slowProcesses(isBusy: true), evidence.slowCommits, evidence.silences,
            cuts.filter { $0.question != nil }, evidence.electionCauses,
        ]
        // A slow disk or link that the console has measured replaces the guesses.
        let measured = problem.flatMap { Self.slowComponent(in: $0, members: evidence.members) }
        for suspect in order.joined() where measured == nil || suspect.question == nil { consider(suspect) }
        if let measured { consider(measured) }
        // A snapshot follows another cause, and lengthens its harm.
        for suspect in evidence.snapshots where harm.contains(where: { explains(suspect, $0, elections: []) }) {
            guard !consider(suspect), !explanations.isEmpty else { continue }
            add(Explanation(suspect: suspect, start: suspect.span.lowerBound, weight: 0))
        }
        admitTheRest(mayGuess: problem?.isDegradation != true)
        explanations.sort { $0.weight > $1.weight }
    }

    /// The causes that are stated as facts.
    var causes: [Attribution] {
        let stated = explanations.map(\.suspect).filter { $0.question == nil && $0.attribution.cause != .unknown }
        return stated.flatMap { suspect in
            [suspect.attribution] + suspect.companions.map { Attribution(suspect.attribution.cause, $0) }
        }
    }

    var questions: [OpenQuestion] { explanations.compactMap(\.suspect.question) }

    /// The disk or the network, if the console's problem is about one of them.
    private static func slowComponent(in problem: ProblemEpisode, members: [MemberState]) -> Suspect? {
        let causes: [Alert.Rule: Cause] = [.slowFsync: .slowDisk, .slowCommit: .slowDisk, .slowPeers: .slowNetwork]
        guard let rule = problem.rule, let cause = causes[rule] else { return nil }
        let member = members.first(where: { $0.name == problem.subject })?.name
        let span = problem.span.widened(before: Incident.chainMilliseconds)
        var suspect = Suspect(cause, member, during: span, problem.title)
        suspect.reach = .cluster
        return suspect
    }

    // MARK: Harm

    private static func divide(_ finding: Finding, within onset: TimeRange) -> [Harm] {
        guard finding.touches(onset) else { return [] }
        let span = finding.span.clamped(to: onset)
        if finding.isVague || finding.kind == .election { return [Harm(finding: finding, span: span)] }
        return stride(from: 0, through: span.milliseconds, by: 1_000).map { offset in
            let at = span.lowerBound.later(by: .milliseconds(offset))
            return Harm(finding: finding, span: at...at)
        }
    }

    private static func seconds(of harm: [Harm]) -> Int {
        Set(harm.filter { !$0.finding.isVague }.map { $0.span.lowerBound.milliseconds / 1_000 }).count
    }

    /// - Returns: whether it counts.
    @discardableResult
    private mutating func consider(_ suspect: Suspect) -> Bool {
        let elections = open.map(\.finding).of(.election).filter { explains(suspect, election: $0) }
        let explained = open.filter { explains(suspect, $0, elections: elections) }
        guard let start = explained.map(\.span.lowerBound).min() else { return false }
        let seconds = Self.seconds(of: explained)
        let isSubstantial =
            suspect.isProven
            ? seconds > 0 || explained.contains { !$0.finding.isCountOfFailures } : seconds >= Self.leastSeconds
        guard isSubstantial || explanations.isEmpty && 2 * explained.count >= open.count else { return false }
        var suspect = suspect
        let unexplained = oddities.unexplained(by: suspect)
        if !unexplained.isEmpty {
            let cause = suspect.attribution.cause
            guard suspect.question == nil, cause.isSeen || cause == .slowDisk else {
                objections += unexplained
                return false
            }
            suspect.openFact = unexplained.headline
        }
        if suspect.attribution.cause == .processEnded, let name = suspect.attribution.member,
            oddities.contains(where: { $0.text.contains("member \(name) was removed") })
        {
            suspect.advice = ["\(name) was removed from the cluster. If that was not planned, read its log."]
        }
        open.removeAll { [self] in explains(suspect, $0, elections: elections) }
        add(Explanation(suspect: suspect, elections: elections, start: start, weight: explained.count))
        return true
    }

    /// Joins it with an earlier explanation of the same kind.
    private mutating func add(_ new: Explanation) {
        let cause = new.suspect.attribution.cause
        let place = explanations.firstIndex { old in
            guard old.suspect.attribution.cause == cause, (old.suspect.question == nil) == (new.suspect.question == nil)
            else { return false }
            let isShared =
                [.quota, .plannedRestart].contains(cause)
                || cause == .slowDisk && old.suspect.span.overlaps(new.suspect.span)
            return old.suspect.attribution == new.suspect.attribution || isShared && new.suspect.question == nil
        }
        guard let place else { return explanations.append(new) }
        var joined = explanations[place]
        if let member = new.suspect.attribution.member, !joined.suspect.members.contains(member) {
            joined.suspect.companions.append(member)
            if cause == .slowDisk { joined.suspect.details.append("The disk of \(member) was slow, too.") }
            if cause == .plannedRestart {
                joined.suspect.fact = "\(Format.list(joined.suspect.members)) were stopped on purpose"
            }
        }
        joined.suspect.openFact = joined.suspect.openFact ?? new.suspect.openFact
        joined.suspect.span = joined.suspect.span.joined(with: new.suspect.span)
        joined.suspect.evidence += new.suspect.evidence
        joined.elections += new.elections
        joined.start = min(joined.start, new.start)
        joined.weight += new.weight
        explanations[place] = joined
    }

    private func explains(_ suspect: Suspect, election: Finding) -> Bool {
        let cause = suspect.attribution.cause
        guard ![.quota, .corruption, .compaction, .snapshots].contains(cause),
            election.touches(suspect.span.widened(before: 1_000, after: Self.aftermathMilliseconds))
        else { return false }
        if let named = evidence.election(election).flatMap(Cause.init(of:)) {
            // A full disk ends a process, and our own leader hands over when its disk is stuck.
            let deeper: Cause? = named == .processEnded ? .diskFull : evidence.isOwnEngine ? .slowDisk : nil
            return election.member == suspect.attribution.member && (cause == named || cause == deeper)
        }
        if election.member == suspect.attribution.member || suspect.reach == .cluster { return true }
        // Without pre-vote, a follower that has missed its leader's heartbeats deposes the leader.
        guard [.linkCut, .memberSilent, .overload, .slowDisk].contains(cause), !evidence.isOwnEngine else {
            return false
        }
        let around = election.span.widened(before: 3_000, after: 3_000)
        let ownFaults = evidence.findings(.down, .silent, .cutOff, .transfer, of: election.member ?? "", during: around)
        guard ownFaults.allSatisfy(Self.isMomentary) else { return false }
        // Behind a cut or in a pause it cannot reach the others.
        return cause == .overload || cause == .slowDisk || suspect.span.upperBound.since(election.until) <= .seconds(3)
    }

    /// In an election, the members learn of the new leader at different times.
    private static func isMomentary(_ finding: Finding) -> Bool {
        finding.kind == .cutOff && finding.span.milliseconds < Evidence.shortestCutMilliseconds
    }

    private func explains(_ suspect: Suspect, _ harm: Harm, elections: [Finding]) -> Bool {
        let kind = harm.finding.kind
        let cause = suspect.attribution.cause
        if kind == .election { return elections.contains(harm.finding) }
        let isOwn = harm.finding.member == suspect.attribution.member && harm.finding.member != nil
        let time = suspect.span.widened(before: 1_000, after: Self.aftermathMilliseconds)
        let isEnd = [.processEnded, .plannedRestart, .diskFull].contains(cause)
        switch kind {
        case .down, .restart:
            return isEnd && isOwn && harm.span.overlaps(suspect.span.widened(before: 2_000, after: 2_000))
        case .noSpace: return cause == .quota
        case .corrupt: return cause == .corruption
        case .slowFsync, .slowWrites:
            let isSlowing = !isEnd && ![.linkCut, .slowNetwork, .quota, .corruption, .transfer].contains(cause)
            return isSlowing && (isOwn || suspect.attribution.member == nil)
                && harm.span.overlaps(suspect.span.widened(after: 1_000))
        case .cutOff where Self.isMomentary(harm.finding): break
        case .silent, .unseen, .cutOff:
            return (isOwn && cause != .quota && cause != .transfer || suspect.reach == .cluster)
                && harm.span.overlaps(time)
        default: break
        }
        // Calls through any member wait for an election.
        let isWaiting = elections.contains { harm.span.overlaps($0.span.widened(before: 3_000, after: 4_000)) }
        guard harm.span.overlaps(time) else { return isWaiting && harm.span.upperBound >= time.lowerBound }
        if isOwn || isWaiting || suspect.reach == .cluster { return true }
        let end = elections.first?.until ?? time.upperBound
        return suspect.reach == .untilElection && harm.span.lowerBound <= end
            || lacksQuorum(with: suspect, at: harm.span)
    }

    /// Whether this suspect and the earlier ones leave no majority.
    private func lacksQuorum(with suspect: Suspect, at span: TimeRange) -> Bool {
        let active = (explanations.map(\.suspect) + [suspect]).filter { $0.span.widened(after: 3_000).overlaps(span) }
        return 2 * Set(active.flatMap(\.members)).count >= max(1, evidence.voterCount)
    }

    // MARK: Without a suspect

    /// States the harm that nothing explains, with the candidates for it.
    private mutating func admitTheRest(mayGuess: Bool) {
        guard let first = open.min(by: { $0.span.lowerBound < $1.span.lowerBound }),
            explanations.isEmpty || Self.seconds(of: open) >= Self.leastSeconds
        else { return }
        let span = open.reduce(first.span) { $0.joined(with: $1.span) }
        let harm = open.map(\.finding)
        let main =
            [Finding.Kind.noAnswer, .election, .slowReads].lazy.compactMap { harm.of($0).first }.first ?? first.finding
        var suspect = Suspect(.unknown, nil, during: span, String(main.text.asSentence.dropLast()))
        if mayGuess { suspect.question = evidence.question(about: harm, during: span) }
        let unexplained = Set((oddities.unexplained(by: suspect) + objections).map(\.text))
        let remaining = oddities.timelyFirst(for: span).filter { unexplained.contains($0.text) }
        suspect.openFact = remaining.headline
        if !remaining.isEmpty { suspect.question = nil }
        suspect.advice = [Self.generalAdvice]
        if main.kind == .noAnswer {
            suspect.details.append("The cluster may have been down, or only the recorder's way to it.")
        } else if main.kind == .unseen {
            suspect.details.append("The member may have worked, and only the recorder's way to it may have failed.")
        }
        // A known cause comes first.
        explanations.append(Explanation(suspect: suspect, start: span.lowerBound, weight: -1))
    }

    private static func warning(_ finding: Finding) -> Suspect {
        let causes: [Finding.Kind: Cause] = [.nearlyFull: .quota, .clocks: .clock, .compaction: .compaction]
        let cause = causes[finding.kind] ?? .unknown
        var suspect = Suspect(cause, finding.member, during: finding.span, String(finding.text.asSentence.dropLast()))
        switch cause {
        case .quota:
            suspect.details = ["At 100% puts are refused."]
            suspect.advice = [Evidence.spaceAdvice]
        case .clock:
            suspect.details = ["Certificates, tokens and the times in logs depend on them; elections do not."]
        case .compaction: suspect.advice = Evidence.compactionAdvice(isFrequent: true)
        case _ where finding.kind == .loginRefused:
            suspect.details = ["This does not show that other clients were refused."]
            suspect.advice = ["Give the recorder a login that the cluster accepts, and start it again."]
        default: suspect.advice = [generalAdvice]
        }
        return suspect
    }
}

extension [Oddity] {
    /// The row to quote in the opening. Watch traffic is skipped: watchers move to another member in any outage.
    fileprivate var headline: String? {
        for oddity in self {
            if case .calls(let method) = oddity.kind, method.hasPrefix("Watch.") { continue }
            return oddity.text
        }
        return nil
    }
}

extension String {
    /// Adds a full stop. A name at the start keeps its spelling.
    var asSentence: String {
        let articles = ["the ", "a ", "no ", "nothing ", "from ", "linearizable ", "clients ", "packets "]
        return (articles.contains(where: hasPrefix) ? prefix(1).uppercased() + dropFirst() : self) + "."
    }
}
