import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// A row of the timeline: one program, or all that have no row of their own.
struct ProgramLane {
    /// The worst first. Never empty.
    var tracks: [ProgramEffects.Track]
    var label: String
}

/// The user's programs in the Elections view.
extension ElectionsScreen {
    /// With fewer rows, a choice of some programs would hide more than it shows.
    private static let rowsForSome = 3

    /// Programs share one lane, unless there is room. Every program is in one of the lanes.
    func programLanes(rows: Int) -> [ProgramLane] {
        let all = state.effects.tracks
        let own = all.count <= rows ? all.count : rows < Self.rowsForSome ? 0 : rows - 1
        let lanes = all.prefix(own).map { ProgramLane(tracks: [$0], label: $0.harm.program) }
        let rest = Array(all.dropFirst(own))
        let label = "\(Format.count(rest.count)) \(own == 0 ? "programs" : "more")"
        return rest.isEmpty ? lanes : lanes + [ProgramLane(tracks: rest, label: label)]
    }

    /// The room for the figures beside the lanes of one election.
    var figuresWidth: Int {
        guard state.selection != nil, state.effects.nameWidth > 0, timelineRect.columns >= 78 else { return 0 }
        return timelineRect.columns >= ElectionsLayout.wideColumns ? 34 : 26
    }

    /// A lane of several programs shows the worst sign of each moment.
    func drawLane(of lane: ProgramLane, _ canvas: inout Canvas, _ axis: TimeAxis, _ row: Int) {
        let derivedAt = state.effects.at
        let start = axis.start
        let end = axis.end
        func fill(_ from: Moment, _ to: Moment, _ glyph: Unicode.Scalar, _ slot: Slot) {
            let last = to >= derivedAt ? max(to, world.now) : to
            guard from < end, to >= start || to >= derivedAt,
                let columns = axis.columns(from: from, to: last)
            else { return }
            canvas.fill(Rect(column: columns.lowerBound, row: row, columns: columns.count, rows: 1), glyph, .ink(slot))
        }
        for track in lane.tracks { fill(track.presence.lowerBound, track.presence.upperBound, "─", .ok) }
        let waits = lane.tracks.flatMap(\.waits).filter { $0.upperBound >= min(start, derivedAt) }
        for wait in waits where wait.upperBound < derivedAt { fill(wait.upperBound, wait.upperBound, "●", .ok) }
        // The answer to one program does not interrupt the wait of another.
        for wait in waits {
            let isWide = axis.column(of: wait.lowerBound) != axis.column(of: wait.upperBound)
            if isWide || wait.upperBound >= min(end, derivedAt) { fill(wait.lowerBound, wait.upperBound, "~", .warn) }
        }
        // In the live timeline no text names the absent program, so a shared lane would accuse all of them.
        let showsAbsences = lane.tracks.count == 1 || state.selection != nil
        for absence in lane.tracks.flatMap(\.absences) where showsAbsences {
            fill(absence.time.lowerBound, absence.time.upperBound, "?", absence.hasLostConnection ? .bad : .warn)
        }
        for failure in lane.tracks.flatMap(\.failures) {
            if let column = axis.column(of: failure) { canvas.glyph("✕", column, row, .ink(.bad, .bold)) }
        }
        let width = figuresWidth - 2
        guard width > 0 else { return }
        let harms = lane.tracks.map(\.harm)
        let texts = Self.figures(of: harms)
        let text = texts.first { $0.cellWidth <= width } ?? texts[texts.count - 1]
        canvas.text(text, axis.endColumn + 2, row, width: width, .ink(harms[0].outcome >= .harmed ? .warn : .dim))
    }

    /// The text beside a lane, from the longest to the shortest.
    private static func figures(of harms: [ProgramHarm]) -> [String] {
        let worst = harms[0]
        guard harms.count > 1 else { return [worst.figures] }
        guard worst.isHarmed else { return [tally(harms).joined(separator: ", "), tally(harms)[0]] }
        let named = "\(worst.program), \(worst.figures)"
        let first = "\(worst.program), \(worst.figures.split(separator: ", ")[0])"
        return ["worst: \(named)", "worst: \(first)", first, tally(harms)[0]]
    }

    /// The counts by outcome, the worst first: `2 not recovered`, `3 got responses`.
    private static func tally(_ harms: [ProgramHarm]) -> [String] {
        let names: [(ProgramHarm.Outcome, String)] = [
            (.stuck, "not recovered"), (.harmed, "had errors or stalls"), (.unknown, "not seen"),
            (.delayed, "waited under 1 s"), (.unharmed, "got responses"),
        ]
        return names.compactMap { outcome, name in
            let count = harms.count { $0.outcome == outcome }
            return count == 0 ? nil : "\(Format.count(count)) \(name)"
        }
    }

    /// The programs in the election that is shown. The tone is good only if calls of every program were answered after
    /// the fault. nil: no program existed then.
    func programSentence(of election: Election) -> Sentence.Line? {
        if let outside = outsideHarm(of: election) {
            return Sentence.Line(tone: outside.hasHarm ? .warning : .neutral, texts: outside.texts)
        }
        let harms = harms
        guard let worst = harms.first else { return nil }
        let own = worst.texts
        let others = Array(harms.dropFirst())
        var rests = others.count == 1 ? others[0].texts : []
        if !others.isEmpty {
            let subject = others.count == 1 ? "The other program" : "Other programs"
            rests.append("\(subject): \(Self.tally(others).joined(separator: ", ")).")
        }
        let tone: Sentence.Tone =
            worst.outcome >= .harmed ? .warning : harms.contains { $0.outcome == .unknown } ? .neutral : .good
        // The remedy of the worst program matters more than the news of the others.
        let first = worst.outcome >= .harmed ? own.prefix(1) : own[...]
        return Sentence.Line(tone: tone, texts: first.flatMap { text in rests.map { "\(text) \($0)" } } + own)
    }

    /// The line about a program that is still without the cluster, unless the first line has that news. In slow motion
    /// programs are expected to wait, and the logs are the news.
    func programOutage(below first: Sentence.Line) -> Sentence.Line? {
        guard moment == nil, elections.time.now.mode == .normal else { return nil }
        return headlineTroubles.first { $0.kind == .failing || $0.isAbsence && first.tone == .bad }.map(Self.line(of:))
    }

    /// The rows of the Cost panel: the wait of each harmed program, and the fate of its failed calls.
    func programCosts(of election: Election) -> [(title: String, text: String, isBad: Bool)] {
        guard let outside = outsideHarm(of: election) else {
            return harms.filter(\.isHarmed).prefix(3).flatMap { harm in
                [(harm.program, harm.figures, harm.failedCount > 0 || harm.silence > .zero)]
                    + harm.failures.map { ("  " + $0.call, $0.fate, true) }
            }
        }
        let slowest = outside.slowestCall > .zero ? "≥ \(Format.span(outside.slowestCall))" : nil
        let counts = [("failed calls", outside.failedCalls), ("failed proposals", outside.failedProposals)]
        return [("clients' longest wait", slowest ?? "not seen", slowest != nil)]
            + outside.hangs.map { ("calls sent to \($0.member)", "up to \($0.lengthText)", true) }
            + counts.filter { $0.1 > 0 }.map { ($0, "≥ \(Format.count($1))", true) }
    }
}
