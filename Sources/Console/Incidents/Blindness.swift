import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// The times that the recorder did not observe. They remove the findings that only its own trouble has caused.
struct Blindness {
    /// A shorter pause ends no time limit of a poll.
    private static let shortestMilliseconds: Int64 = 2_000
    /// The verdicts on the members begin this much before a gap, and need this long to recover.
    private static let marginMilliseconds: Int64 = 4_000

    private let gaps: SpanSet
    /// By member: only the recorder could not reach it.
    private let unreached: [String?: SpanSet]
    /// By member: its peers or its own machine confirm that it did not answer.
    private let confirmed: [String?: SpanSet]
    /// The cluster refused the recorder's login.
    private let lockedOut: SpanSet

    init(_ findings: [Finding]) {
        func byMember(_ findings: [Finding]) -> [String?: SpanSet] {
            Dictionary(grouping: findings, by: \.member).mapValues { SpanSet($0.map(\.span)) }
        }
        let whole = findings.of(.gap, .unreached).filter { $0.member == nil }.map(\.span)
        gaps = SpanSet(whole.filter { $0.milliseconds >= Self.shortestMilliseconds })
        lockedOut = SpanSet(findings.of(.loginRefused).map(\.span))
        unreached = byMember(findings.of(.unreached))
        confirmed = byMember(findings.of(.silent, .down, .slowReads))
    }

    /// Whether the recorder's own pause or refused login accounts for the whole episode.
    func explains(_ episode: ProblemEpisode) -> Bool {
        let margin = Self.marginMilliseconds
        let lag = episode.isDegradation ? Incident.lagMilliseconds : margin
        let start = (episode.from...episode.from).widened(before: 2 * margin, after: margin)
        let lockout = episode.rule == .refusedCalls ? lockedOut.first(overlapping: start) : nil
        guard let own = lockout ?? gaps.first(overlapping: start) else { return false }
        return episode.until.since(own.upperBound).milliseconds <= lag
    }

    /// nil: the finding shows nothing about the cluster.
    func corrected(_ finding: Finding) -> Finding? {
        let near = finding.span.widened(before: Self.marginMilliseconds, after: Self.marginMilliseconds)
        let gap = gaps.first(overlapping: near)
        let around = gap?.widened(before: Self.marginMilliseconds, after: Self.marginMilliseconds)
        let beginsInGap = around?.contains(finding.from) == true && finding.isOver
        let isConfirmed = confirmed[finding.member]?.overlaps(finding.span) == true
        // The refused calls and the missing answers are the recorder's own. After its next login, it needs a poll to
        // find the leader.
        let isMomentary = finding.kind == .noLeader && finding.span.milliseconds < Self.shortestMilliseconds
        let mayBeOwn = [.refusedCalls, .unseen].contains(finding.kind) || isMomentary
        if mayBeOwn, lockedOut.overlaps(near) { return nil }
        if finding.kind == .failedCheck, lockedOut.overlaps((finding.from...finding.from).widened(after: 4_000)) {
            return nil
        }
        switch finding.kind {
        case .noAnswer, .noLeader, .silent:
            return beginsInGap && around?.contains(finding.until) == true ? nil : finding
        // A time that the recorder reads after its pause is old by the length of the pause.
        case .clocks: return beginsInGap ? nil : finding
        case .unseen, .stalledReads:
            let isOwnTrouble = beginsInGap || unreached[finding.member]?.overlaps(near) == true
            return isOwnTrouble && !isConfirmed ? nil : finding
        // The peers of a member that has stopped need some seconds to miss it.
        case .unreached, .noPath: return finding.member != nil && (isConfirmed || beginsInGap) ? nil : finding
        case .election:
            // The recorder has noticed it when it saw the cluster again.
            guard let gap, gap.widened(after: 1_500).contains(finding.from), finding.from == finding.until
            else { return finding }
            var moved = finding
            moved.from = gap.lowerBound
            moved.figure = 0
            return moved
        default: return finding
        }
    }
}

extension [String: RecordingSummary.Mark] {
    /// The leader with the highest term.
    private var leadership: (name: String, term: Term)? {
        compactMap { name, mark in mark.leadingTerm.map { (name: name, term: $0) } }
            .max { ($0.term, $0.name) < ($1.term, $1.name) }
    }

    /// The events between these marks and later ones.
    /// - Parameter gap: the time between them. nil: the recorder ran, and has seen elections and counters itself.
    func events(until later: Self, across gap: TimeRange?) -> [Finding] {
        var found: [Finding] = []
        for (name, new) in later.sorted(by: { $0.key < $1.key }) {
            guard let old = self[name], let start = new.process, let before = old.process else { continue }
            if start.isRestart(after: before) {
                found.append(.restart(of: name, at: start.startedAt))
            } else if let gap {
                func grown(_ count: KeyPath<RecordingSummary.Mark, Int?>) -> Int64 {
                    old[keyPath: count].flatMap { old in new[keyPath: count].map { Int64($0 - old) } } ?? 0
                }
                func add(_ kind: Finding.Kind, figure: Int64, _ text: String) {
                    found.append(Finding(kind, name, from: gap.lowerBound, until: gap.upperBound, figure: figure, text))
                }
                if grown(\.slowFsyncs) > 0 {
                    let text = "\(Format.plural(grown(\.slowFsyncs), "fsync")) on \(name) took more than 500 ms"
                    add(.slowFsync, figure: Finding.stallMicroseconds, text)
                }
                let failed = grown(\.failedCalls)
                if failed >= 3 { add(.failedCalls, figure: failed, Finding.counted(.failedCalls, name, failed) ?? "") }
            }
        }
        if let gap, let old = leadership, let new = later.leadership, new.term > old.term {
            let text = Finding.election(of: new.name, after: old.name, term: new.term)
            found.append(Finding(.election, old.name, from: gap.lowerBound, until: gap.upperBound, text))
        }
        return found
    }
}
