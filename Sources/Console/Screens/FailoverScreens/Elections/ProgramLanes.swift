import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// A row of the timeline: one program, or all that have no row of their own.
struct ProgramLane {
    /// The worst first. Never empty.
    var impacts: [ClientImpact]
    var label: String
}

/// The user's programs in the Elections view.
extension ElectionsScreen {
    /// A call that begins this long after the first commit of the new leader is not part of the election.
    private static let aftermathMicroseconds: Int64 = 1_000_000

    /// The effect on each program that existed then, the worst first.
    func impacts(of election: Election) -> [ClientImpact] {
        guard election.cause != .firstLeader else { return [] }
        let end = election.electedAt == nil ? now.microseconds : election.end + Self.aftermathMicroseconds
        let recovery = election.committedAt ?? election.electedAt ?? now.microseconds
        return impacts(during: election.lostAt - 50_000...max(election.lostAt, end), recovery: recovery)
    }

    private func impacts(during window: ClosedRange<Int64>, recovery: Int64? = nil) -> [ClientImpact] {
        let time = now.microseconds
        let all = clients.userPrograms.filter { $0.report.summedPrograms == 0 && $0.existed(during: window, now: time) }
            .map { ClientImpact($0, during: window, recovery: recovery, now: time) }
        return all.sorted { $0.severity > $1.severity }
    }

    /// The programs of the selected election, or else those of the last minute. The worst first.
    var programImpacts: [ClientImpact] {
        guard clients.hasLedger else { return [] }
        let election = state.selection == nil ? nil : shown
        return election.map(impacts(of:)) ?? impacts(during: now.microseconds - 60_000_000...now.microseconds)
    }

    /// Every program has a lane, or is counted in the last one.
    func programLanes(rows: Int) -> [ProgramLane] {
        let all = programImpacts
        let own = all.count <= rows ? all.count : max(0, rows - 1)
        let lanes = all.prefix(own).map { ProgramLane(impacts: [$0], label: $0.program.label) }
        let rest = Array(all.dropFirst(own))
        let label = "\(Format.count(rest.count)) \(own == 0 ? "programs" : "more")"
        return rest.isEmpty ? lanes : lanes + [ProgramLane(impacts: rest, label: label)]
    }

    var programLanes: [ProgramLane] {
        programLanes(rows: max(2, (bodyRect.rows - elections.lanes.count) / (enlargedPanel == .timeline ? 2 : 4)))
    }

    /// The room for the figures beside the lanes of one election.
    var figuresWidth: Int { state.selection != nil && bodyRect.columns >= 78 && !programImpacts.isEmpty ? 21 : 0 }

    /// A lane of several programs shows the worst sign of each moment.
    func drawLane(of lane: ProgramLane, _ canvas: inout Canvas, _ axis: TimeAxis, _ row: Int) {
        let (programs, time) = (lane.impacts.map(\.program), now.microseconds)
        func fill(_ span: ClosedRange<Int64>, _ glyph: Unicode.Scalar, _ slot: Slot) {
            for column in axis.columns(from: span.lowerBound, to: span.upperBound) ?? 0..<0 {
                canvas.glyph(glyph, column, row, .ink(slot))
            }
        }
        for program in programs {
            let last = program.isPresent(at: time) ? time : program.report.lastAt
            fill(program.report.firstAt...max(last, program.report.firstAt), "─", .ok)
        }
        for wait in programs.flatMap({ $0.waits(at: time) }) {
            fill(wait, "╌", .warn)
            if wait.upperBound < time { fill(wait.upperBound...wait.upperBound, "●", .ok) }
        }
        for impact in lane.impacts {
            for absence in impact.program.absences(at: time) where absence.isOver || absence == impact.absence {
                fill(absence.time, "?", absence.hasLostConnection ? .bad : .warn)
            }
        }
        for call in programs.flatMap(\.report.failedCalls) {
            if let column = axis.column(of: call.end) { canvas.glyph("✕", column, row, .ink(.bad, .bold)) }
        }
        guard figuresWidth > 0 else { return }
        let figures = lane.impacts.count == 1 ? lane.impacts[0].figures : Self.tally(lane.impacts)[0]
        let slot: Slot = lane.impacts[0].isHarmed ? .warn : .dim
        canvas.text(figures, axis.endColumn + 1, row, width: figuresWidth - 1, .ink(slot))
    }

    /// The counts by outcome, the worst first: `2 harmed`, `3 answered`.
    private static func tally(_ impacts: [ClientImpact]) -> [String] {
        let names: [(ClientImpact.Outcome, String)] = [
            (.stuck, "not back"), (.harmed, "harmed"), (.unknown, "not seen"), (.delayed, "delayed"),
            (.unharmed, "answered"),
        ]
        return names.compactMap { outcome, name in
            let count = impacts.count { $0.outcome == outcome }
            return count == 0 ? nil : "\(Format.count(count)) \(name)"
        }
    }

    /// The sentence about an election that is over. It has a tick only if calls of every program were answered after
    /// the fault. nil: no program existed then.
    func programSentence(of election: Election) -> Sentence.Line? {
        let impacts = impacts(of: election)
        guard let worst = impacts.first else { return nil }
        let cluster = clientSurroundings
        let own = worst.sentences(in: cluster, suspect: election.previous)
        let others = Array(impacts.dropFirst())
        var rests = others.count == 1 ? others[0].sentences(in: cluster, suspect: election.previous) : []
        if !others.isEmpty {
            let subject = others.count == 1 ? "The other program" : "Other programs"
            rests.append("\(subject): \(Self.tally(others).joined(separator: ", ")).")
        }
        let tone: Sentence.Tone =
            worst.outcome >= .harmed ? .warning : impacts.contains { $0.outcome == .unknown } ? .neutral : .good
        // The remedy of the worst program matters more than the news of the others.
        let first = worst.outcome >= .harmed ? own.prefix(1) : own[...]
        return Sentence.Line(tone: tone, texts: first.flatMap { text in rests.map { "\(text) \($0)" } } + own)
    }

    /// The line about a program that is still without the cluster, unless the first line has that news. In slow motion
    /// programs are expected to wait, and the logs are the news.
    func programOutage(below first: Sentence.Line) -> Sentence.Line? {
        guard moment == nil, elections.time.now.mode == .normal else { return nil }
        return clientTroubles.first { $0.kind == .failing || $0.isAbsence && first.tone == .bad }.map(Self.line(of:))
    }

    /// The rows of the Cost panel: the wait of each harmed program, and the fate of its failed calls.
    func programCosts(of election: Election) -> [(title: String, text: String, isBad: Bool)] {
        impacts(of: election).filter(\.isHarmed).prefix(3).flatMap { impact in
            let calls = impact.failedCalls.sorted { $0.doubt != nil && $1.doubt == nil }.prefix(2).map { call in
                let title = "  \(ClientText.safe(call.operation)) \(Format.text(call.key))"
                return (title: title, text: ClientText.shortFate(of: call, clients.finding(of: call)), isBad: true)
            }
            let isBad = impact.failedCount > 0 || impact.absence != nil
            return [(title: impact.program.label, text: impact.figures, isBad: isBad)] + calls
        }
    }
}
