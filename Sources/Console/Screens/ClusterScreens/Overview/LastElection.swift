import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Tells a failover on the Overview, in the headline and in a panel of steps.
extension OverviewScreen {
    /// After this time, the events have the place of an election again.
    private static let shownTime = TimeSpan.minutes(2)
    /// The headline reports the election for this time.
    private static let toldTime = TimeSpan.seconds(30)
    /// The width of the sign between a step's time and its text, with its blanks.
    private static let signColumns = 3
    /// Most steps need two rows of this width.
    private static let leastTextColumns = 30

    var recentElection: Election? {
        guard let election = world.elections.pending ?? lastElection, election.cause != .firstLeader else { return nil }
        let isRecent = election.electedAt == nil || isAnimated || now.since(election.end) < Self.shownTime
        return isRecent ? election : nil
    }

    // MARK: The headline

    /// The headline while no node leads, and in a replay.
    var electionSentence: Sentence? {
        guard let scene = state.scene, let election = scene.election else { return nil }
        let text = PictureText(scene.picture, scene.ballots, in: world.elections)
        let news = text.logNews(since: election.lostAt).map { Sentence.Line(tone: .warning, texts: $0) }
        // Without a panel for the steps, the second line has the newest one.
        let step = layout(bodyRect).election.isEmpty ? steps(of: election).last : nil
        let told = step.map { Sentence.Line(tone: .neutral, texts: [$0.text + ".", ($0.shortText ?? $0.text) + "."]) }
        guard scene.isReplay else {
            return text.headline(of: election).map { Sentence(line: $0, next: news ?? told) }
        }
        let isOver = scene.picture.at >= election.electedAt ?? .distantFuture
        let cause = Sentence.Line(tone: .neutral, texts: [causeText(of: election) + "."])
        var line = text.headline(of: election) ?? (isOver ? resultLine(of: election) : cause)
        let below = line == cause ? news : told ?? news
        line.texts = line.texts.map { "Replay: " + $0 }
        line.tone = .neutral
        return Sentence(line: line, next: below)
    }

    /// Adds an election that the nodes do not report as frames, or one that has just ended.
    func addingElection(to sentence: Sentence) -> Sentence {
        guard let election = recentElection, now.since(election.end) < Self.toldTime || election.electedAt == nil
        else { return sentence }
        var line = resultLine(of: election)
        guard election.electedAt != nil else {
            return sentence.tone == .bad ? sentence : Sentence(line: line, next: sentence.line)
        }
        // A tick needs the effect on the programs, which Elections shows.
        if line.tone == .good { line.tone = .neutral }
        guard sentence.next == nil else { return sentence }
        // A playground's user knows the fault, and waits for its result. Elsewhere the trouble comes first.
        let isQuiet = world.elections.marks.last.map { $0.at <= election.end } ?? true
        guard cluster.kind == .playground, isQuiet, sentence.tone != .bad else {
            return Sentence(line: sentence.line, facts: sentence.facts, next: line)
        }
        let key = playObstacle == nil ? [[Span("p", .key, .bold), Span(" replays it slowly", .dim)]] : []
        return Sentence(line: line, facts: key, next: sentence.line)
    }

    // MARK: The steps

    /// In a replay, only those that it has reached.
    private func steps(of election: Election) -> ArraySlice<Election.Step> {
        world.elections.summary(of: election).prefix { $0.at <= console.electionReplay?.moment ?? .distantFuture }
    }

    /// The rows of each step. A long one continues below its text, or below its time in a narrow panel.
    func stepRows(of election: Election, width: Int) -> [[[Span]]] {
        let steps = world.elections.summary(of: election)
        let times = times(of: steps, in: election)
        let timeColumns = times.map(\.cellWidth).max() ?? 0
        let room = max(8, width - timeColumns - Self.signColumns)
        let indent = room >= Self.leastTextColumns ? width - room : 2
        return zip(steps, times).map { step, time in
            let text = step.text.cellWidth <= room ? step.text : step.shortText ?? step.text
            let slot: Slot = step.slot == .dim ? .dim : .text
            let lines = Format.wrapped(text, room)
            let head = [Span(time.leftPadded(timeColumns), .dim), Span(" \(step.glyph) ", step.slot, .bold)]
            let rest = lines.count > 1 ? Format.wrapped(lines.dropFirst().joined(separator: " "), width - indent) : []
            return [head + [Span(lines.first ?? "", slot)]] + rest.map { [Span("".padded(indent) + $0, slot)] }
        }
    }

    func drawElection(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let election = recentElection else { return }
        let age = election.electedAt == nil ? "now" : Format.age(now.since(election.end)) + " ago"
        let facts = [isAnimated ? Span("replay", .accent, .bold) : Span(age, .dim)]
        let inside = canvas.panel(rect, isFocused: panel == .election, title: title(of: .election), right: facts)
        let shown = stepRows(of: election, width: inside.columns).prefix(steps(of: election).count)
        var rows: [[[Span]]] = shown.enumerated().map { step, lines in
            lines.map { $0.with(.open(election: election.number, step: step)) }
        }
        // The first commit ends the election. The test write's step after it goes first.
        let commit = steps(of: election).firstIndex { $0.glyph == "✓" }
        if let commit, rows.joined().count > inside.rows { rows.removeLast(rows.count - commit - 1) }
        // The first step is the cause, and the last ones are the result.
        var omitted = 0
        while rows.count > 2, rows.joined().count + min(1, omitted) > inside.rows {
            rows.remove(at: 1)
            omitted += 1
        }
        if omitted > 0, rows.joined().count < inside.rows {
            let more = Span("\(Format.plural(Int64(omitted), "more step")) in ", .dim)
            rows.insert([[more] + ViewID.elections.panelTitle], at: 1)
        }
        drawLines(Array(rows.joined()), &canvas, inside)
    }

    /// Without those that the panel of steps shows.
    func events(beside layout: OverviewLayout) -> [ClusterEvent]? {
        guard !layout.election.isEmpty, let election = recentElection else { return nil }
        let start = election.lostAt.earlier(by: .seconds(1))
        let end = election.electedAt == nil ? .distantFuture : election.end.later(by: .seconds(1))
        return events.filter { event in
            guard event.at >= start, event.at <= end else { return true }
            switch event.kind {
            case .elected(_, _, _, let term, _, _): return term != election.term
            case .campaign, .leaderLost, .memberDown(_, _, _, wasLeader: true): return false
            default: return true
            }
        }
    }
}
