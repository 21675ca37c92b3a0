import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The two lines above the panels: who took over, how long writes stopped, and why.
extension ElectionsScreen {
    /// An election that is under way in the picture comes first. The news of the logs replace the second line, except
    /// in the story of an election.
    var sentence: Sentence {
        let isCloseUp = state.layoutKind == .closeUp
        let text = pictureText
        let since = moment == nil ? .distantPast : shown?.lostAt ?? .distantPast
        let news = (isCloseUp || state.selection == nil ? text.logNews(since: since) : nil).map {
            Sentence.Line(tone: .warning, texts: $0)
        }
        let isPast = moment != nil
        if let election = isPast ? shown : world.elections.pending, isCloseUp || !isPast,
            let line = text.headline(of: election)
        {
            return Sentence(line: line, next: news ?? storyLine(of: election))
        }
        var sentence = reportSentence
        if let outage = programOutage(below: sentence.line) {
            sentence.next = outage
            return sentence
        }
        guard let news else { return sentence }
        // A first line that needs both rows would hide the news.
        if !sentence.line.texts.contains(where: { $0.cellWidth <= size.columns - 2 * Rect.marginColumns }) || isSmall {
            return Sentence(line: news, next: sentence.line)
        }
        sentence.next = news
        return sentence
    }

    /// Trouble that lasts is more important than an election that is over.
    private var reportSentence: Sentence {
        let members = membersSentence
        if cluster.members.isEmpty, let logs = logsLine {
            guard state.selection != nil, let election = shown, election.previous != nil, election.electedAt != nil
            else {
                return Sentence(line: members.line, next: logs)
            }
            return takeoverSentence(of: election)
        }
        // The old leader is still cut off. Without the takeover, that line would read like an outage of all nodes.
        if members.tone == .bad, state.selection != nil, let election = shown, isLatest(election),
            let previous = election.previous, problems.contains(where: { $0.kind == .cutOff(previous) }),
            verdict.leader == election.leader
        {
            var line = takeoverSentence(of: election).line
            if line.tone == .good { line.tone = .neutral }
            return Sentence(line: line, next: members.line)
        }
        guard members.tone != .bad, let election = state.selection == nil ? world.elections.pending : shown else {
            var sentence = clusterSentence
            sentence.next = sentence.next ?? lastElectionLine ?? logsLine
            return sentence
        }
        guard election.electedAt != nil else {
            return Sentence(line: resultLine(of: election), next: storyLine(of: election))
        }
        if election.cause == .firstLeader {
            let leads = "\(name(election.leader)) leads term \(election.term)"
            return Sentence(.good, "\(leads), the first known leader.", "\(leads).")
        }
        return takeoverSentence(of: election)
    }

    /// A log that is not understood must not look like a quiet night. nil: no log is read.
    private var logsLine: Sentence.Line? {
        let logs = elections.logs.coverage
        guard !logs.isEmpty, cluster.kind == .attached else { return nil }
        guard elections.changes.isEmpty else {
            let count = Format.plural(Int64(elections.changes.count), "change")
            return Sentence.Line(
                tone: .neutral, texts: ["The logs show \(count) of the leader. ( goes back through them."])
        }
        let lines = Format.plural(Int64(logs.reduce(0) { $0 + $1.lineCount }), "line")
        let read = "\(lines), \(Format.count(logs.reduce(0) { $0 + $1.understoodCount })) understood."
        let terms = elections.missingTermsText.map { " of \($0)" } ?? ""
        return Sentence.Line(
            tone: .neutral, texts: ["The logs have no election\(terms): \(read)", "The logs have \(read)"])
    }

    private var lastElectionLine: Sentence.Line? {
        guard let last = world.elections.elections.last(where: { $0.cause != .firstLeader }) else { return nil }
        let age = Format.age(world.elections.clock.since(last.end))
        let change = "Last election \(age) ago: \(takeover(in: last))"
        let rest = last.isSlowed ? ", in slow motion." : ". " + last.outageText
        return Sentence.Line(tone: .neutral, texts: [change + rest, change + "."])
    }

    /// It has a tick only if calls of every program were answered after the fault, and none was harmed.
    /// In slow motion, programs wait in real time and time out. That says nothing about a real failover.
    private func takeoverSentence(of election: Election) -> Sentence {
        var line = resultLine(of: election, isNumbered: !isLatest(election))
        let programs = election.isSlowed ? nil : programSentence(of: election)
        if line.tone == .good, programs?.tone ?? .good != .good { line.tone = .neutral }
        return Sentence(line: line, next: storyLine(of: election, programs))
    }

    private func isLatest(_ election: Election) -> Bool { election.number == world.elections.newest?.number }

    private func takeover(in election: Election) -> String { election.takeoverText(name(of:)) }

    /// The cause and the votes. A harmed program replaces the votes, and its remedy may replace the cause.
    private func storyLine(of election: Election, _ programs: Sentence.Line? = nil) -> Sentence.Line {
        let cause = causeText(of: election) + "."
        if let programs, programs.tone == .warning {
            return Sentence.Line(tone: .warning, texts: programs.texts.flatMap { ["\(cause) \($0)", $0] })
        }
        guard election.electedAt != nil else { return Sentence.Line(tone: .neutral, texts: [cause]) }
        let term = "\(cause) \(name(election.leader)) \(isLatest(election) ? "leads" : "won") term \(election.term)"
        let whole = term + (election.votes > 0 ? ", with \(election.votes) of \(election.voters) votes." : ".")
        let texts = (programs?.texts ?? []).map { "\(whole) \($0)" } + [whole, term + ".", cause]
        return Sentence.Line(tone: .neutral, texts: texts)
    }
}
