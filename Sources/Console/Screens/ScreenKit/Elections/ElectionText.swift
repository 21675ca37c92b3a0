import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The headline of an election, for Elections and the Overview.
extension ClusterReader {
    /// The evidence about clients where the members keep no statistics of them. nil: they do.
    package func outsideHarm(of election: Election) -> OutsideHarm? {
        if let account = world.harm.account(of: election) { return account.outside }
        return cluster.kind == .attached ? OutsideHarm() : nil
    }

    /// A tick needs evidence: calls of every program were answered after the fault, and none was harmed.
    private func tone(after election: Election) -> Sentence.Tone {
        let programs: [ProgramHarm] = world.harm.account(of: election)?.programs ?? []
        let isHarmless: Bool = programs.allSatisfy { $0.outcome == .unharmed || $0.outcome == .delayed }
        return isHarmless && outsideHarm(of: election) == nil ? .good : .neutral
    }

    /// Who took over and how long writes stopped, or how long they have waited so far.
    package func resultLine(of election: Election, isNumbered: Bool = false) -> Sentence.Line {
        guard let electedAt = election.electedAt else {
            let length = Format.span(elapsed(world.elections.clock, in: election))
            return Sentence.Line(tone: .bad, texts: ["No leader for \(length): writes wait."])
        }
        let takeover = election.takeoverText(name(of:))
        if election.isSlowed {
            let length = Format.exact(elapsed(electedAt, in: election))
            let long = "\(takeover). No leader for \(length), by the nodes' clocks."
            return Sentence.Line(
                tone: tone(after: election), texts: [long, "\(takeover) in \(length).", takeover + "."])
        }
        let change = (isNumbered ? "Election \(election.number): " : "") + takeover + "."
        let outage = election.outageText
        let leader = election.leader.map(name(of:)) ?? "—"
        var texts = ["\(change) \(outage)", "\(leader) took over. \(outage)", outage]
        if let lost = election.check?.lost, lost > 0 {
            let loss = "\(Format.plural(Int64(lost), "acknowledged write")) lost."
            return Sentence.Line(tone: .bad, texts: ["\(texts[0]) \(loss)", "\(change) \(loss)", loss])
        }
        if election.check != nil { texts.insert(texts[0] + " No write was lost.", at: 0) }
        guard let wait = election.record.outage?.atLeast else { return Sentence.Line(tone: .neutral, texts: texts) }
        // The usual time limit of a request.
        return Sentence.Line(tone: wait >= .seconds(5) ? .warning : tone(after: election), texts: texts)
    }

    package func causeText(of election: Election) -> String {
        let previous = election.previous.map(name(of:)) ?? "—"
        switch election.cause {
        case .fault(let words, "you"): return FaultText.byYou(words)
        case .fault(let words, let by): return "\(by): \(words)"
        case .transfer(_, true): return "You transferred leadership from \(previous)"
        case .transfer: return "\(previous) transferred its leadership"
        case .stopped(let node, _): return "\(name(of: node)) was stopped"
        case .died(let node): return "\(name(of: node)) went down"
        case .connectionLost(let node): return "The connection to \(name(of: node)) broke"
        case .majorityLost(let nodes):
            let names = Format.list(nodes.map { name(of: $0) }.sorted())
            return "Too few voters ran: \(names) \(nodes.count == 1 ? "was" : "were") down"
        case .timer(let node): return "\(name(of: node)) received nothing from \(previous)"
        case .steppedDown, .silent, .stalled, .logged: return election.causeText
        case .unknown where election.isOutline: return "The cause is not visible from outside"
        case .firstLeader, .unknown: return "The reason is not known"
        }
    }
}
