import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// Findings from the members' metrics and from the recorder's own measurements.
extension FindingReader {
    private typealias Levels = Thresholds.Findings

    /// Healthy clusters have a slow or a failed request now and then.
    private static let fewestRequests = 3

    mutating func read(_ measurements: Measurements) {
        for gap in measurements.gaps ?? [] {
            let text =
                switch gap.reason {
                case .notRunning: "the recorder did not run"
                case .paused: "the recorder was paused, or starved of processor time"
                case .overflow: "the recorder's disk was stalled"
                }
            // The figure lets this text replace that of a gap without a known reason.
            list.add(Finding(.gap, nil, from: gap.from, until: gap.until, figure: 1, text))
        }
        for movement in measurements.facts?.movements ?? [] {
            let name = SeriesName(movement.series)
            // `failedCalls` has the errors of a server that is out of space or broken.
            let isOfServer = ["ResourceExhausted", "Internal", "DataLoss"].contains(name.errorCode)
            guard name.isRefusal, !isOfServer else { continue }
            let calls = (movement.value - movement.usual) * Double(movement.span.milliseconds) / 1_000
            count(.refusedCalls, nil, Bounds.count(calls.rounded()), movement.span)
        }
        for timed in measurements.slowReads ?? [] { read(timed) }
        for echo in measurements.echoes ?? [] where echo.isLost {
            add(.noPath, name(echo.node), echo.span, "packets between the recorder and \(name(echo.node)) were lost")
        }
        for stall in measurements.stalls ?? [] {
            let length = stall.until.since(stall.from).milliseconds
            let text = "clients of \(name(stall.node)) waited up to \(Format.span(milliseconds: length)) for a call"
            add(.slowCalls, name(stall.node), stall.from...stall.until, milliseconds: length, text)
        }
    }

    mutating func add(
        _ kind: Finding.Kind, _ member: String?, _ span: TimeRange, milliseconds: Int64 = 0, _ text: String
    ) {
        list.add(
            Finding(kind, member, from: span.lowerBound, until: span.upperBound, figure: milliseconds * 1_000, text))
    }

    private mutating func read(_ read: TimedRead) {
        guard !read.isAnswered || read.milliseconds >= Levels.slowReads.duration.milliseconds else { return }
        let member = name(read.node)
        let recent = (sluggishReads[read.node] ?? []).filter { read.at.since($0.at) <= .seconds(5) }.suffix(16) + [read]
        sluggishReads[read.node] = Array(recent)
        let isHarm = !read.isAnswered || read.milliseconds >= Levels.harmfulRead.milliseconds
        guard isHarm || recent.count >= Levels.slowReads.count else { return }
        let outcome =
            if read.isAnswered {
                "took up to \(Format.span(milliseconds: read.milliseconds))"
            } else if read.milliseconds < TimedRead.limitMilliseconds - TimedRead.slowMilliseconds {
                "failed"
            } else {
                "got no answer within \(Format.period(milliseconds: TimedRead.limitMilliseconds))"
            }
        let span = isHarm ? read.span : read.span.joined(with: (recent.first ?? read).span)
        // A read without an answer is worse than one that was answered at the time limit.
        let figure = read.milliseconds + (read.isAnswered ? 0 : 500)
        add(.slowReads, member, span, milliseconds: figure, "linearizable reads through \(member) \(outcome)")
    }

    mutating func read(_ sample: MetricsSample) {
        let member = name(sample.node)
        let span = sample.span
        measure(.slowFsync, member, sample.walFsync, span)
        measure(.slowCommit, member, sample.backendCommit, span)
        measure(.slowLinks, member, sample.peerRoundTrip, span)
        if let mean = sample.walFsync?.sustainedMilliseconds {
            let text = "fsync on \(member) took \(Format.span(milliseconds: mean)) on average"
            add(.slowWrites, member, span, milliseconds: mean, text)
        }
        if sample.slowApplies >= Self.fewestRequests { count(.slowApplies, member, sample.slowApplies, span) }
        if let failed = sample.failedCalls, failed >= Self.fewestRequests { count(.failedCalls, member, failed, span) }
        if sample.proposalsFailed > 0 { addFailedProposals(sample.proposalsFailed, span) }
        if let late = sample.lateHeartbeats { count(.lateHeartbeats, member, late, span) }
        guard let activity = sample.activity else { return }
        // The counters grow at the end of the work, which was at some time of the span.
        let defragmentation = Int64(activity[.defragmentationMilliseconds])
        let isLogged = list.newest(.defragmentation, of: member)?.touches(span) == true
        if defragmentation > 0, !isLogged {
            addDefragmentation(of: member, during: span.widened(before: defragmentation), milliseconds: defragmentation)
        }
        if activity[.snapshots] > 0 {
            addSnapshot(to: member, during: span.widened(before: Int64(activity[.snapshotMilliseconds])))
        }
    }

    /// A client that waits for its time limit has only one failure in each sample.
    private mutating func addFailedProposals(_ number: Int, _ span: TimeRange) {
        let recent = span.widened(before: 12_000)
        failedProposals = failedProposals.filter { $0.span.overlaps(recent) } + [(span, number)]
        let total = failedProposals.reduce(0) { $0 + $1.count }
        guard total >= Self.fewestRequests || list.newest(.failedWrites, of: nil)?.touches(recent) == true
        else { return }
        count(.failedWrites, nil, total, failedProposals.reduce(span) { $0.joined(with: $1.span) })
        failedProposals = []
    }

    mutating func addDefragmentation(of member: String, during span: TimeRange, milliseconds: Int64) {
        let text = "a defragmentation of \(member) took \(Format.span(milliseconds: milliseconds))"
        add(.defragmentation, member, span, milliseconds: milliseconds, text)
    }

    mutating func addSnapshot(to member: String, during span: TimeRange) {
        snapshots[member] = nil
        add(.snapshot, member, span, "\(member) received a snapshot from the leader")
    }

    mutating func read(_ sample: NodeSample) {
        let at = Moment(milliseconds: sample.atMicroseconds / 1_000)
        for stage in sample.stages where stage.stage == .logWrite || stage.stage == .backendCommit {
            measure(stage.stage == .logWrite ? .slowFsync : .slowCommit, name(sample.node), stage.histogram, at...at)
        }
    }

    mutating func count(_ kind: Finding.Kind, _ member: String?, _ count: Int, _ span: TimeRange) {
        let text = Finding.counted(kind, member, Int64(count)) ?? ""
        list.add(Finding(kind, member, from: span.lowerBound, until: span.upperBound, figure: Int64(count), text))
    }

    private mutating func measure(
        _ kind: Finding.Kind, _ member: String, _ histogram: LatencyHistogram?, _ span: TimeRange
    ) {
        let (limit, what) =
            switch kind {
            case .slowFsync: (Levels.fsync, "fsync on \(member)")
            case .slowCommit: (Thresholds.commitStall, "a commit of the database on \(member)")
            default: (Thresholds.roundTrip, "a round trip from \(member) to a peer")
            }
        guard let longest = histogram?.longest, longest.least >= limit.microseconds else { return }
        let start = min(span.lowerBound, span.upperBound.later(by: .milliseconds(Int64(-longest.least / 1_000))))
        let text = "\(what) took \(longest.text)"
        list.add(Finding(kind, member, from: start, until: span.upperBound, figure: Int64(longest.least), text))
    }
}
