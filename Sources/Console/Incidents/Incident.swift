import QuarterdeckModel

/// A time in which clients suffered, or a state that needs attention.
struct Incident {
    /// Harm that begins this soon after other harm belongs to it.
    static let chainMilliseconds: Int64 = 8_000
    /// Harm that begins in the midst of older harm has a cause of its own.
    static let freshMilliseconds: Int64 = 60_000
    /// Continuous trouble is split into incidents of this length.
    static let longestMilliseconds: Int64 = 10 * 60_000
    /// The console's metrics show a slowdown for up to this long after its end.
    static let lagMilliseconds: Int64 = 20_000

    /// By their start. Never empty.
    private(set) var findings: [Finding]
    private(set) var span: TimeRange

    private init(_ finding: Finding) {
        findings = [finding]
        span = finding.span
    }

    private mutating func add(_ finding: Finding) {
        findings.append(finding)
        span = span.joined(with: finding.span)
    }

    /// Both lists are sorted by their start.
    static func all(in findings: [Finding], problems: [ProblemEpisode]) -> [Incident] {
        var incidents: [Incident] = []
        /// By member: the incident in which it was away last.
        var absences: [String?: (place: Int, until: Moment)] = [:]
        for finding in findings where finding.isHarm {
            var place = incidents.count - 1
            // A process starts some time before its first answer.
            let lead = finding.kind == .restart ? freshMilliseconds : 2_000
            // The return of a member ends the incident of its absence, however long that was.
            if let absence = absences[finding.member],
                (-lead...chainMilliseconds).contains(finding.from.since(absence.until).milliseconds)
            {
                place = absence.place
                incidents[place].add(finding)
            } else if incidents.last?.isContinued(by: finding) == true {
                incidents[place].add(finding)
            } else {
                incidents.append(Incident(finding))
                place += 1
            }
            if [.down, .silent, .cutOff].contains(finding.kind), finding.span.milliseconds > freshMilliseconds {
                absences[finding.member] = (place, finding.until)
            }
        }
        // A warning that leads to harm is a part of that incident's time line.
        let harmed = SpanSet(incidents.map { $0.onset.widened(before: freshMilliseconds, after: chainMilliseconds) })
        var warnings: [Incident] = []
        let onsets = SpanSet(incidents.map { $0.onset.widened(before: chainMilliseconds, after: chainMilliseconds) })
        for finding in findings where finding.isWarning {
            // These are over when their cause is, so one that has ended before the harm is an incident of its own.
            let isPassing = [.failedCheck, .refusedCalls, .loginRefused].contains(finding.kind)
            let start = finding.from...finding.from
            if harmed.overlaps(start), !isPassing || onsets.overlaps(finding.span) { continue }
            if let last = warnings.last, last.main.kind == finding.kind, last.isContinued(by: finding) {
                warnings[warnings.count - 1].add(finding)
            } else {
                warnings.append(Incident(finding))
            }
        }
        incidents += warnings
        for episode in problems where episode.isDegradation { insert(episode.finding, into: &incidents) }
        return incidents.map { (start: $0.start, incident: $0) }.sorted { $0.start < $1.start }.map(\.incident)
    }

    /// Makes a degradation an incident, unless an incident of the same time covers it or can be extended.
    private static func insert(_ degradation: Finding, into incidents: inout [Incident]) {
        let alike: [Finding.Kind] = [.slowReads, .slowCalls, .slowFsync, .slowWrites, .refusedCalls]
        for index in incidents.indices {
            let span = incidents[index].span
            guard span.lowerBound.since(degradation.from).milliseconds <= chainMilliseconds,
                degradation.from.since(span.upperBound).milliseconds <= chainMilliseconds,
                degradation.from.since(span.lowerBound).milliseconds <= freshMilliseconds, degradation.until >= span.lowerBound
            else { continue }
            let main = incidents[index].main
            if alike.contains(main.kind) {
                incidents[index].span = span.lowerBound...max(span.upperBound, degradation.until)
                return
            }
            if main.isHarm, degradation.until.since(span.upperBound).milliseconds <= lagMilliseconds { return }
        }
        incidents.append(Incident(degradation))
    }

    private func isContinued(by finding: Finding) -> Bool {
        let age = finding.from.since(span.lowerBound).milliseconds
        guard age <= Self.longestMilliseconds, finding.from.since(span.upperBound).milliseconds <= Self.chainMilliseconds
        else { return false }
        return age <= Self.freshMilliseconds
            || finding.from.since(findings[findings.count - 1].from).milliseconds <= Self.chainMilliseconds
    }

    /// Its time in lists and titles. Metrics place an event only within five seconds, so other findings come first.
    var start: Moment { (findings.first { !$0.isVague } ?? findings[0]).from }

    /// The time that its report examines.
    var onset: TimeRange {
        let limit = span.lowerBound.later(by: .milliseconds(Self.longestMilliseconds))
        let starts = findings.map(\.from).filter { $0 <= limit }
        let end = (starts.max() ?? span.lowerBound).later(by: .milliseconds(Self.freshMilliseconds))
        return span.lowerBound...min(span.upperBound, end)
    }

    /// The worst finding. It names the incident if the console showed no problem.
    var main: Finding {
        let order: [Finding.Kind] = [
            .corrupt, .noSpace, .down, .restart, .silent, .cutOff, .noAnswer, .election, .noLeader, .slowReads,
            .slowCalls,
        ]
        func longest(_ kind: Finding.Kind) -> Finding? {
            findings.filter { $0.kind == kind }.max { $0.span.milliseconds < $1.span.milliseconds }
        }
        return order.lazy.compactMap(longest).first ?? findings[0]
    }

    var isOver: Bool { findings.allSatisfy(\.isOver) }
}

extension Finding {
    /// Whether it comes from counters, so that it happened at an unknown time of its span.
    var isVague: Bool { [.slowFsync, .slowWrites].contains(kind) || isCountOfFailures }

    /// Such counters grow with every kind of harm.
    var isCountOfFailures: Bool { kind == .failedCalls || kind == .failedWrites }
}
