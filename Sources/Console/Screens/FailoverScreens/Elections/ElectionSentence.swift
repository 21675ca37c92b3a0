import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The two lines above the panels: who took over, how long writes stopped, and why.
extension ElectionsScreen {
    /// An election that is under way in the picture comes first. The news of the logs replace the second line, except
    /// in the story of an election at normal speed.
    var sentence: Sentence {
        let isCloseUp = moment != nil || timeMode != .normal
        let text = pictureText
        let since = moment == nil ? .distantPast : shown?.lostAt ?? .distantPast
        let news = (isCloseUp || state.selection == nil ? text.logNews(since: since) : nil).map {
            Sentence.Line(tone: .warning, texts: $0)
        }
        let isPast = moment != nil
        if let election = isPast ? shown : world.elections.pending, let line = text.headline(of: election) {
            return Sentence(line: line, next: news ?? waitingLine(in: election))
        }
        // The members of a real etcd report no timers and votes for a headline.
        if let moment, let election = shown, picture.leader == nil, moment < election.electedAt ?? .distantFuture {
            let line = Sentence.Line(
                tone: .bad, texts: ["No leader for \(Format.span(elapsed(moment, in: election)))."])
            return Sentence(line: line, next: waitingLine(in: election))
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
            sentence.next = sentence.next ?? lastElectionLine ?? logsLine ?? calmLine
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
        let missing: String = elections.elections.isEmpty || !terms.isEmpty ? "election" : "later election"
        return Sentence.Line(
            tone: .neutral, texts: ["The logs have no \(missing)\(terms): \(read)", "The logs have \(read)"])
    }

    /// Explains the picture before the first election.
    private var calmLine: Sentence.Line {
        let texts: [String] = [
            "The leader sends each write to the followers' logs, and commits it when a majority has stored it.",
            "A write is committed when a majority has it in its log.", "A majority commits each write.",
        ]
        return Sentence.Line(tone: .neutral, texts: texts)
    }

    private var lastElectionLine: Sentence.Line? {
        guard let last = world.elections.elections.last(where: { $0.cause != .firstLeader }) else { return nil }
        let age = Format.age(world.elections.clock.since(last.end))
        let change = "Last election \(age) ago: \(last.takeoverText(name(of:)))"
        let rest = last.isSlowed ? ", in slow motion." : ". " + last.outageText
        return Sentence.Line(tone: .neutral, texts: [change + rest, change + "."])
    }

    private func takeoverSentence(of election: Election) -> Sentence {
        let line = resultLine(of: election, isNumbered: !isLatest(election))
        return Sentence(line: line, next: storyLine(of: election, programSentence(of: election)))
    }

    /// The cause, and the programs whose calls wait for its end.
    private func waitingLine(in election: Election) -> Sentence.Line {
        let cause: String = causeText(of: election) + "."
        let names: [String] = state.scene.waitingPrograms.sorted()
        guard let first = names.first else { return Sentence.Line(tone: .neutral, texts: [cause]) }
        let some: String = names.count > 2 ? "\(first) and \(names.count - 1) others" : Format.list(names)
        let texts: [String] = [Format.list(names), some].map { "\(cause) Calls of \($0) wait for a leader." }
        return Sentence.Line(tone: .neutral, texts: texts + [cause])
    }

    private func isLatest(_ election: Election) -> Bool { election.number == world.elections.newest?.number }

    /// Why the winner won. nil: it was not simply the first.
    private func reason(for election: Election) -> String? {
        guard let notice = election.notice, notice.isByTimer, notice.node == election.leader, election.splitVotes == 0,
            election.votes > 0
        else { return nil }
        return
            "\(name(election.leader))'s timer ran out first, and it got \(election.votes) of \(election.voters) votes."
    }

    /// The cause and the votes. A harmed program replaces the votes, and its remedy may replace the cause.
    private func storyLine(of election: Election, _ programs: Sentence.Line? = nil) -> Sentence.Line {
        let cause = causeText(of: election) + "."
        if let programs, programs.tone == .warning || outsideHarm(of: election) != nil {
            let texts = programs.texts.flatMap { ["\(cause) \($0)", $0] }
            // Without evidence of harm, the cause matters more than the reason for the doubt.
            let ordered =
                programs.tone == .warning ? texts : programs.texts.map { "\(cause) \($0)" } + programs.texts.suffix(1)
            return Sentence.Line(tone: programs.tone, texts: ordered)
        }
        guard election.electedAt != nil else { return Sentence.Line(tone: .neutral, texts: [cause]) }
        let term = "\(cause) \(name(election.leader)) \(isLatest(election) ? "leads" : "won") term \(election.term)"
        let whole = term + (election.votes > 0 ? ", with \(election.votes) of \(election.voters) votes." : ".")
        let story: [String] = [reason(for: election).map { "\(cause) \($0)" }, whole].compactMap(\.self)
        let texts = (programs?.texts ?? []).map { "\(story[0]) \($0)" } + story + [term + ".", cause]
        return Sentence.Line(tone: .neutral, texts: texts)
    }
}
