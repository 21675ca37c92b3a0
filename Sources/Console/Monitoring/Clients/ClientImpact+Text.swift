import Base
import QuarterdeckLedger
import QuarterdeckModel

extension ClientImpact {
    /// - Parameter suspect: the member whose failure began it.
    package func harm(in cluster: ClientSurroundings, suspect: MemberID?, book: ClientBook) -> ProgramHarm {
        var harm = ProgramHarm(program: program.label, outcome: outcome)
        (harm.wait, harm.silence, harm.watchLag) = (waited, absence?.length ?? .zero, lag?.length ?? .zero)
        (harm.failedCount, harm.lostLeases, harm.lostLocks) = (failedCount, lostLeaseCount, lockNames)
        harm.failures = namedFailures.map { call in
            ProgramHarm.Failure(
                call: ClientText.safe(call.operation) + (call.key.bytes.isEmpty ? "" : " " + Format.text(call.key)),
                fate: ClientText.shortFate(of: call, book.finding(of: call)), error: ClientText.safe(call.failure ?? "")
            )
        }
        harm.figures = figures
        harm.texts = sentences(in: cluster, suspect: suspect)
        harm.fact = fact ?? harm.texts[harm.texts.count - 1]
        return harm
    }

    /// The calls in `ProgramHarm.failures`.
    var namedFailures: [CallRecord] { Array(failedCalls.sorted { $0.doubt != nil && $1.doubt == nil }.prefix(2)) }

    private var lockNames: [String] { lostLocks.sorted().map { Format.text($0) } }

    /// The harm beside its calls, as clauses.
    private var losses: [String] {
        let late: [String] = [lag].compactMap(\.self).map { lag in
            let length: String = lag.isOver ? Format.span(lag.length) : Format.age(lag.length)
            return "\(lag.isOver ? "was" : "is") \(lag.text) behind on \(lag.range) for \(length)"
        }
        let leases: String = lostLeaseCount == 1 ? "a lease" : "\(lostLeaseCount) leases"
        return late + (lostLeaseCount > 0 ? ["lost \(leases)"] : []) + lockNames.prefix(3).map { "lost the lock \($0)" }
    }

    /// All harm that is known. nil: there is none.
    private var fact: String? {
        var clauses: [String] = []
        // A call that has not reached a node may have waited for all of a silence.
        if waited > .zero, waited * 2 >= absence?.length ?? .zero || waited >= .seconds(1) {
            // Whole seconds would leave out up to a tenth of it.
            let tenths: Int64 = waited.milliseconds / 100
            let time: String = (100..<600).contains(tenths) ? "\(tenths / 10).\(tenths % 10) s" : Format.span(waited)
            clauses.append(isWaiting ? "has waited \(time) so far" : "waited up to \(time)")
        }
        if let failures { clauses.append("had \(failures) fail") }
        if let absence, !absence.isOver || absence.length - waited > .milliseconds(500) {
            clauses.append("\(absence.isOver ? "was" : "has been") silent for \(absence.lengthText)")
        }
        clauses += losses
        return clauses.isEmpty ? nil : "\(program.label) \(Format.list(clauses))."
    }

    /// For the side of a lane: `1,310 ms, 1 failed`.
    package var figures: String {
        if let absence = mainAbsence { return "silent for \(absence.lengthText)" }
        let wait = waited > .zero ? [Format.span(waited)] : []
        let parts = wait + (failedCount > 0 ? ["\(Format.count(failedCount)) failed"] : [])
        if let lag, lag.length > waited { return "\(Format.age(lag.length)) behind" }
        if parts.isEmpty, !losses.isEmpty { return lostLocks.isEmpty ? "lost a lease" : "lost a lock" }
        if !parts.isEmpty { return parts.joined(separator: ", ") }
        if let rates { return "\(ClientText.rate(rates.before)) → \(ClientText.rate(rates.after)) calls/s" }
        if hasEnded { return "has ended" }
        return answeredCount.map { $0 == 0 ? "no call seen" : "\(Format.count($0)) answered" } ?? "no longer known"
    }

    /// From the longest to the shortest: `orders-api waited 1,310 ms, and a put failed.`
    /// - Parameter suspect: the member whose failure began the election.
    package func sentences(in cluster: ClientSurroundings, suspect: MemberID?) -> [String] {
        let calls: [String] = callSentences(in: cluster, suspect: suspect)
        guard !losses.isEmpty, let fact else { return calls }
        let brief: String = "\(program.label) \(losses[0])."
        guard waited > .zero || failedCount > 0 || absence != nil else { return [fact, brief] }
        return ["\(calls[0]) It \(Format.list(losses)).", fact, brief]
    }

    private func callSentences(in cluster: ClientSurroundings, suspect: MemberID?) -> [String] {
        let name = program.label
        if let absence = mainAbsence {
            let texts = program.sentences(about: absence, in: cluster, suspect: suspect)
            return (failures.map { [texts[0] + " At the nodes, \($0) failed."] } ?? []) + texts
        }
        let drop = rates.map {
            "answered calls fell from \(ClientText.rate($0.before)) to \(ClientText.rate($0.after)) a second"
        }
        if let seen = waitsAndFailures {
            let advice = outcome >= .harmed ? cluster.advice(for: program, suspect: suspect) : nil
            let more = advice.map { "\($0.fact) \($0.remedy)" } ?? drop.map { "Its \($0)." }
            return (more.map { ["\(seen) \($0)"] } ?? []) + [seen]
        }
        if let drop {
            return ["\(name): \(drop). Nodes cannot see a call that fails inside it.", "\(name): \(drop)."]
        }
        if hasEnded { return ["\(name) ended at about the time of the fault.", "\(name) has ended."] }
        guard let answeredCount else { return ["The calls of \(name) at that time are no longer known."] }
        guard answeredCount > 0 else {
            let fact = "No call of \(name) was answered after the fault"
            return ["\(fact), so its state is not known.", "\(fact)."]
        }
        let verb = answeredCount == 1 ? "was" : "were"
        let calls = "\(Format.plural(Int64(answeredCount), "call")) of \(name) \(verb) answered"
        return ["\(calls) after the fault. None waited or failed at a node.", "\(calls) after the fault."]
    }

    /// The absence, unless a wait was longer.
    private var mainAbsence: ClientAbsence? {
        absence.flatMap { !$0.isOver || $0.length > waited ? $0 : nil }
    }

    /// `a put`, `2 calls`. nil: none has failed.
    private var failures: String? {
        guard failedCount > 0 else { return nil }
        let operations = Set(failedCalls.map { ClientText.safe($0.operation) })
        let kind = operations.count == 1 && failedCalls.count == failedCount ? operations.first ?? "call" : "call"
        let article = kind.first.map { "aeiou".contains($0) } == true ? "an" : "a"
        return failedCount == 1
            ? "\(article) \(kind)" : Format.plural(Int64(failedCount), kind == "watch" ? "call" : kind)
    }

    private var waitsAndFailures: String? {
        let name = program.label
        guard waited > .zero else { return failures.map { "\(name) did not wait, but \($0) failed." } }
        let time = Format.span(waited)
        let wait = isWaiting ? "\(name) has waited \(time) so far" : "\(name) waited \(time)"
        let since = answeredCount == 0 && !isWaiting && failedCount > 0 ? " It got no response after the fault." : ""
        return wait + (failures.map { ", and \($0) failed." } ?? ".") + since
    }
}

extension ProgramHarm {
    /// The larger one is worse.
    package var severity: (Outcome, Int, Int, TimeSpan) {
        (outcome, min(1, lostLeases + lostLocks.count), min(1, failedCount), max(wait, silence, watchLag))
    }
}
