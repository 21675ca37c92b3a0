import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension ClusterReader {
    /// The worst problem of the cluster, or else the worst trouble of a client. The next one is below it.
    package var clusterSentence: Sentence { addingTakeover(to: addingClients(to: membersSentence)) }

    /// The same for a view of keys, to which one member is as good as all. Behind a port-forward the others never
    /// respond. That is left out while the cluster has a leader, unless a member was reached before.
    /// Slowness takes the headline only when it has lasted as long as an alert must.
    package var dataSentence: Sentence {
        let problems = problems
        let trouble = problems.filter { $0.severity > .note }
        if !trouble.isEmpty, trouble.allSatisfy(isBriefSlowness), leadText.isLed {
            let way = [Span("slow now: press ", .dim), Span("6", .key, .bold)]
            return addingClients(to: Sentence(.neutral, leadText.text, facts: [way]))
        }
        let wasLost = cluster.members.contains { !$0.isUp && $0.sampledAt != nil }
        let others = problems.filter { problem in
            if case .unreachable = problem.kind { false } else { problem.kind != .unseen }
        }
        guard leadText.isLed, !wasLost, others.count < problems.count else { return clusterSentence }
        if others.contains(where: { $0.severity > .note }) { return clusterSentence }
        let reached = Format.list(cluster.members.filter(\.isUp).map(\.name))
        return addingClients(to: Sentence(.neutral, "Connected through \(reached). \(leadText.text)", leadText.text))
    }

    private func isBriefSlowness(_ problem: Problem) -> Bool {
        guard case .alert(let rule, _) = problem.kind, rule.isAboutSpeed, problem.severity == .warning,
            let since = problem.since
        else { return false }
        return now.since(since) < problem.kind.alertDelay
    }

    /// A program's own failover is the news for a minute, until something else happens.
    package func addingTakeover(to sentence: Sentence) -> Sentence {
        guard let takeover = clients.locks.takeovers.last, now.since(takeover.at) < .minutes(1),
            clients.locks.records.contains(where: { $0.name == takeover.lock && $0.holder != nil }),
            (elections.pending ?? elections.elections.last)?.lostAt ?? .distantPast <= takeover.at
        else { return sentence }
        let line = Sentence.Line(tone: .neutral, texts: takeover.texts)
        let trouble = problems.filter { $0.severity > .note }
        guard trouble.isEmpty else {
            let isNewer = trouble.contains { $0.since ?? .distantPast > takeover.at }
            return isNewer ? sentence : Sentence(line: sentence.line, facts: sentence.facts, next: line)
        }
        if headlineTroubles.contains(where: { $0.onset?.lowerBound ?? .distantPast > takeover.at }) { return sentence }
        var below = sentence.line
        if below.tone == .good { below.tone = .neutral }
        return Sentence(line: line, next: below)
    }

    private func addingClients(to members: Sentence) -> Sentence {
        var sentence = members
        let troubles = headlineTroubles
        guard let worst = troubles.first else { return sentence }
        guard sentence.tone == .good || sentence.tone == .neutral else {
            // The state of the members does not show that a program is without the cluster.
            let absence = troubles.first(where: \.isAbsence).map(Self.line(of:))
            sentence.next = absence ?? sentence.next ?? Self.line(of: worst)
            return sentence
        }
        let label = troubles.count > 1 ? " shows \(troubles.count - 1) more" : " Clients"
        let way = [Span("#", .key, .bold), Span(label, .dim)]
        let below = Sentence.Line(tone: .neutral, texts: sentence.line.texts)
        return Sentence(line: Self.line(of: worst), facts: [way], next: below)
    }

    /// A user's programs keep their own clocks, so their calls time out in slow motion. Only Clients lists that.
    package var headlineTroubles: [ClientTrouble] {
        let time = elections.time
        return clientTroubles.filter { trouble in
            trouble.onset.map { !time.wasSlowed(from: $0.lowerBound, to: $0.upperBound) } ?? true
        }
    }

    package var clientSurroundings: ClientSurroundings { ClientSurroundings(verdict, faults: faults) }

    /// The worst first, without the dismissed ones.
    package var clientTroubles: [ClientTrouble] {
        if world.lag.isCatchingUp(at: now) || clients.programs.isEmpty { return [] }
        return clients.troubles(at: now, in: clientSurroundings).filter { !world.dismissedTroubles.contains($0.id) }
    }

    /// One cause often gives a program several troubles, so they are dismissed together.
    package static func line(of trouble: ClientTrouble) -> Sentence.Line {
        let dismissal: Button = .choice { model in
            model.world.dismissedTroubles.formUnion(model.clientTroubles.filter { $0.program == trouble.program }.map(\.id))
            model.say("dismissed · # marks the program until it recovers", .dim, keys: ["#"])
        }
        var line = Sentence.Line(tone: .warning, texts: trouble.texts)
        line.hint = [Span("Esc", .key, .bold), Span(" dismisses", .dim).with(dismissal)]
        return line
    }

    private static func sentence(of rescue: RescueNotice) -> Sentence {
        guard let problem = rescue.problems.first else {
            let verdict = "Complete up to revision \(Format.count(rescue.revision))"
            return Sentence(.neutral, "\(verdict): the keys of a member's data directory.", verdict + ".")
        }
        let marks = rescue.doubtfulKeyCount == 0 ? nil : Format.plural(Int64(rescue.doubtfulKeyCount), "doubtful key")
        let facts = [rescue.lostText, marks.map { $0 + " (?)" }].compactMap(\.self)
        let all = facts.isEmpty ? "Partial: keys may be missing." : "Partial: \(facts.joined(separator: "; "))."
        let short = marks.map { "Partial: \($0) (?)" } ?? "Partial: keys may be missing."
        let more = "The full report is printed when you quit."
        return Sentence(
            .warning, all, short, "Partial",
            next: Sentence.Line(tone: .neutral, texts: ["\(problem) \(more)", problem, more, "Report: after you quit"]))
    }

    /// The state of the cluster in one line. With trouble it is the worst problem, and the next one is below it.
    package var membersSentence: Sentence {
        if let file = cluster.file {
            if case .lost(_, let reason) = cluster.connection { return Sentence(.bad, "The snapshot cannot be read: \(reason)") }
            if let rescue = cluster.rescue { return Self.sentence(of: rescue) }
            return Sentence(
                .neutral, "These are the keys of a snapshot file. They cannot be changed.", "The keys of a snapshot", facts: [[Span(Format.fittedTail(file, 40), .dim)]])
        }
        let all = problems, problems = all.filter { $0.severity > .note }
        if let worst = problems.first {
            // Each member on the smaller side of a partition has the same problem.
            var result = sentence(of: worst, next: problems.dropFirst().filter { $0.cause != worst.cause }[...])
            guard let writes = cluster.writeText(verdict, problems: problems, at: now) else { return result }
            let texts = result.line.texts, brief = writes.prefix { $0 != ":" && $0 != "." } + "."
            result.line.texts = texts.map { "\(writes) \($0)" } + texts.map { "\(brief) \($0)" } + texts.suffix(1)
            return result
        }
        guard case .connected = cluster.connection, hasClusterData else { return Sentence(.neutral, connectionText.capitalizedFirst) }
        let (lead, isLed) = leadText, quorum = quorumText
        // Members that are a little behind are marked where they are listed.
        let note = all.first { if case .behind = $0.kind { false } else { true } }
        let next = note.map { Sentence.Line(tone: .neutral, texts: Self.line(of: $0).texts) }
        // A simulation has no checks, and all is known about its nodes.
        guard isLed, cluster.checks != nil || cluster.kind == .attached else {
            return Sentence(isLed ? .good : .neutral, "\(lead) \(quorum)", quorum, lead, next: next)
        }
        return checkedSentence(lead: lead, quorum: quorum, next: next)
    }

    package var health: Health { Health(cluster, verdict, at: now) }

    /// Green only for the checks that were made. Every form of the line names the others.
    private func checkedSentence(lead: String, quorum: String, next: Sentence.Line?) -> Sentence {
        if cluster.checks?.isSuspended == true {
            return Sentence(.neutral, "\(lead) The health checks pause in slow motion.", lead, next: next)
        }
        let health = health
        guard !health.isOpen else {
            // Members lists the checks that are open.
            return Sentence(.neutral, "Checking. \(lead) \(quorum)", "Checking. \(lead)", "Checking.", next: next)
        }
        if let silence = health.silence {
            let step = problems.lazy.compactMap(\.furtherLook).first.map(Self.line(ofCommand:))
            return Sentence(.neutral, "\(health.writes ?? lead) \(silence)", "\(lead) \(silence)", silence, next: step ?? next)
        }
        guard let gaps = health.gapTexts.first else {
            return Sentence(.good, "Healthy. \(lead) \(quorum)", "Healthy. \(quorum)", "Healthy. \(lead)", next: next)
        }
        // Without any check there is no reason for green.
        guard cluster.checks?.isCurrent(at: now) == true else {
            let texts = health.gapTexts.map { "\(lead) \($0)" } + health.gapTexts.suffix(1)
            return Sentence(line: Sentence.Line(tone: .neutral, texts: texts), next: next)
        }
        let texts = ["Healthy. \(lead) \(quorum) \(gaps)"] + health.gapTexts.map { "Healthy. \($0)" }
        let isWhole = texts[0].cellWidth <= size.columns - 2 * Rect.marginColumns
        let rest = isWhole ? nil : Sentence.Line(tone: .neutral, texts: ["\(lead) \(quorum)", quorum])
        return Sentence(line: Sentence.Line(tone: .good, texts: texts), next: next ?? rest)
    }

    private func sentence(of problem: Problem, next: ArraySlice<Problem>) -> Sentence {
        /// The problems that have no line here. Members lists them.
        func others(_ count: Int) -> [[Span]] {
            guard count > 0 else { return [] }
            let texts = [Format.plural(Int64(count), "more problem"), "\(count) more"]
            return texts.map { [Span("\($0): press ", .dim), Span("6", .key, .bold)] }
        }
        if problem.kind == .unanswered, let advice = cluster.attachAdvice {
            var line: Sentence.Line = Self.line(of: problem)
            line.texts.removeAll { $0.hasSuffix(advice) }
            // The Overview has room for a long command.
            let texts = [advice, "This machine has settings of etcd. View 1 shows the command that uses them."]
            let isLocal = cluster.survey?.localCommand != nil
            return Sentence(line: line, next: Sentence.Line(tone: .neutral, texts: isLocal ? texts : [advice]))
        }
        // A member's fatal line does not fit behind the problem, and is its cause.
        if let quote = problem.quotes.first {
            var brief = problem
            brief.cause = problem.cause.replacing(" " + problem.quotes.joined(separator: " "), with: "")
            let text = quote.drop { $0 != "\"" }.dropFirst().dropLast(2)
            let short = "Log: " + Format.fittedMiddle(String(text), max(10, size.columns - 12))
            let below = Sentence.Line(tone: .neutral, texts: [quote, short])
            return Sentence(line: Self.line(of: brief), facts: others(next.count), next: below)
        }
        let alike = next.prefix { isDown($0) && $0.quotes.isEmpty }
        if isDown(problem), !alike.isEmpty {
            let rest = next.dropFirst(alike.count)
            let line = Self.line(ofDown: [problem] + alike)
            return Sentence(line: line, facts: others(rest.count - 1), next: rest.first.map(Self.line))
        }
        if let command = problem.furtherLook, next.isEmpty {
            var line: Sentence.Line = Self.line(of: problem)
            line.texts.removeAll { $0.hasSuffix(command) }
            return Sentence(line: line, next: Self.line(ofCommand: command))
        }
        return Sentence(line: Self.line(of: problem), facts: others(next.count - 1), next: next.first.map(Self.line))
    }

    private static func line(ofCommand command: String) -> Sentence.Line {
        Sentence.Line(tone: .neutral, texts: ["To see more: \(command)", command, "View 6 has the next step."])
    }

    private func isDown(_ problem: Problem) -> Bool {
        guard case .down(let id) = problem.kind, let member = verdict[id] else { return false }
        return member.state == .down && member.isProbedLocally && problem.subject != nil
    }

    /// Names all members that are down, and says once what follows from that.
    private static func line(ofDown problems: [Problem]) -> Sentence.Line {
        let parts = problems.map { $0.cause.split(separator: ". ") }
        let effect = parts[0].count > 1 ? " " + parts[0][parts[0].count - 1] : ""
        let each = parts.map { String($0[0].dropLast($0.count > 1 ? 0 : 1)) + "." }.joined(separator: " ")
        let all = "\(Format.list(problems.compactMap(\.subject))) are down."
        return Sentence.Line(tone: line(of: problems[0]).tone, texts: [each + effect, all + effect, all])
    }

    /// With the fix, unless the Members screen leads to it. The first sentence of the cause says what is wrong, and the others what follows from it.
    /// Details in brackets are left out where they have no room.
    private static func line(of problem: Problem) -> Sentence.Line {
        let first = problem.cause.firstRange(of: ". ").map { String(problem.cause[..<$0.lowerBound]) + "." }
        // The first bracket would leave only one of two clusters.
        let detail = problem.kind.rule == .twoClusters ? ": " : " ("
        let brief = (first ?? problem.cause).firstRange(of: detail)
            .map { String((first ?? problem.cause)[..<$0.lowerBound]) + "." }
        let withRemedy = !problem.hasWayOut ? "\(problem.cause) \(problem.remedy)" : nil
        let isSplit = problem.cause.hasPrefix(Problem.splitText)
        let sides = isSplit ? String(problem.cause.dropFirst(Problem.splitText.count)) : nil
        let effect = problem.kind.rule == .twoClusters ? problem.cause.split(separator: ". ").last : nil
        let both = brief.flatMap { brief in effect.map { "\(brief) \($0)" } }
        let texts = [withRemedy, problem.cause, sides, first, both, brief]
        return Sentence.Line(tone: problem.severity == .critical ? .bad : .warning, texts: texts.compactMap(\.self))
    }

    package var leadText: (text: String, isLed: Bool) {
        switch verdict.leadership {
        case .member(let id): ("\(name(of: id)) leads.", true)
        case .unnamed: ("There is a leader.", true)
        case .none: (elections.elections.isEmpty ? "No leader yet: writes wait." : "No leader: writes wait until one is elected.", false)
        case .unknown: ("The leader is not known from here.", false)
        }
    }

    package var quorumText: String {
        if cluster.isBehindProxy { return "The proxy serves." }
        let facts = quorumFacts(), noun = cluster.kind == .playground ? "node" : "member"
        let outlook = outlook(facts).map { "; \($0)" } ?? ""
        switch facts.voters {
        case 0: return "No \(noun) is known yet."
        case 1: return facts.working == 1 ? "It is the only \(noun), and must not fail." : "The only \(noun) does not work yet."
        case 2 where facts.working == 2: return "Both \(noun)s work; none may fail."
        case facts.working: return "All \(facts.voters) \(noun)s work\(outlook)."
        default: return "\(facts.working) of \(facts.voters) \(noun)s work\(outlook)."
        }
    }

    /// Which members may fail. nil: the checks do not show it.
    private func outlook(_ facts: QuorumFacts) -> String? {
        if let spare = facts.spare, spare > 0 {
            let numbers = ["none", "one", "two", "three", "four"]
            let number = numbers.indices.contains(spare) ? numbers[spare] : "\(spare)"
            return facts.working == facts.voters ? "any \(number) may fail" : "\(number) more may fail"
        }
        let dispensable = verdict.quorum.dispensable
        let names = verdict.members.filter { dispensable.contains($0.id) }.map(\.name)
        guard cluster.checks?.isDecided != false else { return facts.working > facts.needed ? nil : "none may fail" }
        guard !names.isEmpty else { return facts.spare == nil ? nil : "none may fail" }
        return (facts.spare == nil ? "" : "only ") + "\(Format.list(names, "or")) may fail"
    }
}

extension String {
    package var capitalizedFirst: String { prefix(1).uppercased() + dropFirst() }
}
