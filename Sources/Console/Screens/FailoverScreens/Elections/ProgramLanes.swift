import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The user's programs in the Elections view.
extension ElectionsScreen {
    /// A call that begins this long after the first commit of the new leader is not part of the election.
    private static let aftermathMicroseconds: Int64 = 1_000_000

    /// The effect on each program that existed then, the worst first.
    func impacts(of election: Election) -> [ClientImpact] {
        guard election.cause != .firstLeader else { return [] }
        let end = election.electedAt == nil ? now.microseconds : election.end + Self.aftermathMicroseconds
        return impacts(during: election.lostAt - 50_000...max(election.lostAt, end))
    }

    private func impacts(during window: ClosedRange<Int64>) -> [ClientImpact] {
        let time = now.microseconds
        let all = clients.userPrograms.filter { $0.report.summedPrograms == 0 && $0.existed(during: window, now: time) }
            .map { ClientImpact($0, during: window, now: time) }
        return all.indices.sorted {
            (all[$1].waitedMicroseconds, all[$1].failedCount, $0) < (
                all[$0].waitedMicroseconds, all[$0].failedCount, $1
            )
        }.map { all[$0] }
    }

    /// The programs that have a lane: those of the selected election, or else those of the last minute.
    var programLanes: [ClientImpact] {
        guard clients.hasLedger else { return [] }
        let limit =
            switch SizeClass(bodyRect) {
            case .small: 2
            case .medium: 3
            case .large: 8
            }
        let election = state.selection == nil ? nil : shown
        let all = election.map(impacts(of:)) ?? impacts(during: now.microseconds - 60_000_000...now.microseconds)
        return Array(all.prefix(enlargedPanel == .timeline ? max(limit, bodyRect.rows / 3) : limit))
    }

    /// The room for the figures beside the lanes of one election.
    var figuresWidth: Int { state.selection != nil && bodyRect.columns >= 78 && !programLanes.isEmpty ? 21 : 0 }

    func drawLane(of impact: ClientImpact, _ canvas: inout Canvas, _ axis: TimeAxis, _ row: Int) {
        let (program, time) = (impact.program, now.microseconds)
        let last = program.isPresent(at: time) ? time : program.report.lastAt
        for column in axis.columns(from: program.report.firstAt, to: last) ?? 0..<0 {
            canvas.glyph("─", column, row, .ink(.ok))
        }
        for wait in program.waits(at: time) {
            for column in axis.columns(from: wait.lowerBound, to: wait.upperBound) ?? 0..<0 {
                canvas.glyph("╌", column, row, .ink(.warn))
            }
            if wait.upperBound < time, let end = axis.column(of: wait.upperBound) {
                canvas.glyph("●", end, row, .ink(.ok))
            }
        }
        for call in program.report.failedCalls {
            if let column = axis.column(of: call.end) { canvas.glyph("✕", column, row, .ink(.bad, .bold)) }
        }
        guard figuresWidth > 0 else { return }
        canvas.text(
            impact.figures, axis.endColumn + 1, row, width: figuresWidth - 1, .ink(impact.isHarmed ? .warn : .dim))
    }

    /// The sentence about an election that is over. nil: no program existed then.
    func programSentence(of election: Election) -> Sentence.Line? {
        let impacts = impacts(of: election)
        guard let worst = impacts.first else { return nil }
        var texts = [worst.sentence]
        if impacts.count == 2 { texts.insert(worst.sentence + " " + impacts[1].sentence, at: 0) }
        if impacts.count > 2 {
            let harmed = impacts.dropFirst().count(where: \.isHarmed)
            let rest =
                "\(harmed == 0 ? "None" : Format.count(harmed)) of \(impacts.count - 1) other programs "
                + "waited or failed."
            texts.insert(worst.sentence + " " + rest, at: 0)
        }
        let isBad = impacts.contains { $0.failedCount > 0 || $0.isWaiting || $0.waitedMicroseconds >= 1_000_000 }
        return Sentence.Line(tone: isBad ? .warning : .good, texts: texts)
    }

    /// The rows of the Cost panel: the wait of each harmed program, and the fate of its failed calls.
    func programCosts(of election: Election) -> [(title: String, text: String, isBad: Bool)] {
        impacts(of: election).filter(\.isHarmed).prefix(3).flatMap { impact in
            let calls = impact.failedCalls.sorted { $0.doubt != nil && $1.doubt == nil }.prefix(2).map { call in
                let title = "  \(ClientText.safe(call.operation)) \(Format.text(call.key))"
                return (title: title, text: ClientText.shortFate(of: call, clients.finding(of: call)), isBad: true)
            }
            return [(title: impact.program.label, text: impact.figures, isBad: impact.failedCount > 0)] + calls
        }
    }
}
