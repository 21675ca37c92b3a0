import Base
import QuarterdeckModel

/// The sentences of a `LatencyDiagnosis`. Each list has the same text from its longest form to its shortest.
package struct LatencyText {
    private let diagnosis: LatencyDiagnosis
    private let history: LatencyHistory
    private let zone: ZoneRules

    package init(_ diagnosis: LatencyDiagnosis, _ history: LatencyHistory, zone: ZoneRules) {
        (self.diagnosis, self.history, self.zone) = (diagnosis, history, zone)
    }

    /// `4.8 ms`.
    package static func time(_ span: TimeSpan) -> String { number(span) + " ms" }

    /// `4.8`, in milliseconds.
    package static func number(_ span: TimeSpan) -> String { Format.milliseconds(Int(span.microseconds)) }

    private var subject: String {
        let owner = diagnosis.scope.program.map { " of \($0)" } ?? ""
        return switch diagnosis.scope.subject {
        case .calls(let kind): kind.plural + owner + (diagnosis.source == .store ? " in the store" : "")
        case .ownReads: "this console's reads"
        case .members(.walFsync): "log writes"
        case .members(.backendCommit): "backend commits"
        case .members(.peerRoundTrip): "round trips between peers"
        }
    }

    private var title: String { subject.prefix(1).uppercased() + subject.dropFirst() }

    private func clock(_ second: Second) -> String { Format.clock(second.start, zone: zone) }

    /// The first sentence. Empty: there were no calls.
    /// - Parameter isPast: the diagnosis is about a cursor.
    package func measurement(isPast: Bool) -> [String] {
        if let stall = diagnosis.stall { return texts(of: stall) }
        guard let now = diagnosis.meanNow else { return [] }
        guard diagnosis.isSlower, let before = diagnosis.meanBefore, let slowdown = diagnosis.slowdown else {
            return level(now, isPast: isPast)
        }
        let factor = "\(Format.count((now + before / 2).count(of: max(.microseconds(1), before)))) times slower"
        let change = "\(Self.number(before)) → \(Self.time(now))"
        let start = clock(slowdown.seconds.lowerBound)
        let claim =
            slowdown.isOver
            ? "\(title) were \(factor) for \(Format.period(slowdown.seconds.length)) from \(start)"
            : "\(title) have been \(factor) since \(start)"
        let cause = diagnosis.causes.first
        let whole = cause.map { " \($0.percent) % of the added time is \($0.phrase)." } ?? ""
        let brief = "\(title): \(change)" + (cause.map { ", \($0.kind.rawValue)" } ?? "")
        let short = "\(title) \(slowdown.isOver ? "were" : "are") \(factor): \(change)."
        let texts = ["\(claim): mean \(change).\(whole)", "\(claim): mean \(change).", "\(claim): \(change)."]
        let dated = slowdown.isOver ? [] : ["\(title) are \(factor) since \(start): \(change)."]
        return texts + dated + [short, brief]
    }

    private func texts(of stall: CallStall) -> [String] {
        let length = Format.period(stall.seconds.length)
        let since = clock(stall.seconds.lowerBound)
        let none = diagnosis.scope.subject == .ownReads ? "None of \(subject)" : "No \(subject)"
        let unanswered = "\(none) have been answered for \(length)"
        switch stall.evidence {
        case nil: return ["\(none) were measured since \(since).", "\(title): none since \(since)"]
        case .openCall(let wait):
            let call = Self.text(of: wait, at: stall.seconds.upperBound)
            return ["\(unanswered). \(call)", "\(unanswered), and calls wait.", "Calls wait: no answer for \(length)"]
        case .ownReads where diagnosis.scope.subject == .ownReads: return ["\(unanswered).", "No answer for \(length)"]
        case .ownReads:
            let fact = "\(none) have been measured for \(length)"
            return ["\(fact), and this console's reads get no answer.", "\(fact).", "No answer for \(length)"]
        case .members(let names):
            let fact = "\(none) have been measured for \(length)"
            let cause = "\(Format.list(names)), which got them, \(names.count > 1 ? "do" : "does") not answer"
            return ["\(fact): \(cause).", "\(fact).", "No answer for \(length)"]
        }
    }

    /// `A call of orders-api has waited 7 s.`
    package static func text(of wait: LatencyHistory.Wait, at second: Second) -> String {
        "A call of \(wait.program) has waited \(Format.period(second.since(wait.since)))."
    }

    /// The slow calls that etcd has traced, where the metrics do not cover whole calls. Empty: there are none.
    package func traces(in seconds: Range<Second>) -> [String] {
        guard diagnosis.source == .store || diagnosis.source == nil else { return [] }
        let traced = history.slow.all.filter { call in
            call.isTraced && call.kind != .other && call.member == diagnosis.scope.node ?? call.member
                && seconds.contains(call.endSecond)
        }
        let own = traced.filter { diagnosis.scope.subject == .calls($0.kind) }
        guard let worst = (own.isEmpty ? traced : own).max(by: { $0.took < $1.took }) else { return [] }
        let count = Format.count(traced.count { $0.kind == worst.kind })
        let fact = "etcd's log has \(worst.kind.plural) of up to \(Self.time(worst.took))"
        return ["Whole calls are slower: \(fact) (\(count) traced in \(seconds.count) s).", "\(fact)."]
    }

    private func level(_ mean: TimeSpan, isPast: Bool) -> [String] {
        let verb = isPast ? "took" : "take"
        let start = isPast ? "At \(clock(diagnosis.now.lowerBound)), \(subject)" : title
        let sum = history.sum(diagnosis.keys, diagnosis.now)
        let tail = sum?.percentile(0.99).map { ", with a p99 of \(Self.time($0))" } ?? ""
        let usual = diagnosis.meanBefore.map { " Earlier mean: \(Self.time($0))." } ?? ""
        let claim = "\(start) \(verb) \(Self.time(mean)) on average"
        return ["\(claim)\(tail).\(usual)", "\(claim)\(tail).", "\(claim).", "\(title): \(Self.time(mean))"]
    }

    /// The second sentence of a slowdown: the other causes, the rest that is not measured, and what has not changed.
    /// - Parameter namesFirstCause: the first sentence had room for it.
    package func explanation(namesFirstCause: Bool) -> [String] {
        let causes = diagnosis.causes
        let rest = diagnosis.unmeasuredPercent
        func shares(isShort: Bool = false, _ text: (LatencySuspect) -> String) -> String {
            var parts = causes.enumerated().dropFirst(namesFirstCause ? 1 : 0).map { place, cause in
                "\(cause.percent) % \(place == 0 && !isShort ? "of the added time " : "")is \(text(cause))"
            }
            if rest >= 10 { parts.append("\(parts.isEmpty ? "The other " : "")\(rest) % is not measured") }
            if causes.isEmpty { return "No measured part has grown." }
            return parts.isEmpty ? "" : parts.joined(separator: "; ") + "."
        }
        func names(_ isWanted: (LatencySuspect) -> Bool) -> String? {
            let kinds = diagnosis.suspects.filter(isWanted).map(\.kind.rawValue)
            return kinds.isEmpty ? nil : Format.list(kinds, "or")
        }
        var facts: [String] = []
        if causes.isEmpty, case .calls = diagnosis.scope.subject, !diagnosis.slowMembers.isEmpty {
            facts.append("The slow calls go to \(Format.list(diagnosis.slowMembers)).")
        }
        if let load = diagnosis.suspects.last, load.hasGrown, let before = load.rateBefore, let now = load.rateNow {
            facts.append("The load grew from \(Format.count(before)) to \(Format.count(now)) \(load.owner).")
        }
        let start = diagnosis.slowdown?.seconds.lowerBound ?? diagnosis.now.lowerBound
        if let compaction = history.compactions.last(where: { Second($0).since(start).magnitude <= .seconds(5) }) {
            facts.append("A compaction began at \(clock(Second(compaction))).")
        }
        if let unknown = names({ $0.gap != nil && $0.isOnPath }) { facts.append("No data for \(unknown).") }
        if let same = names({ $0.isCompared && !$0.hasGrown && ($0.isOnPath || $0.kind == .load) }) {
            facts.append("No clear rise in \(same).")
        }
        let long = (0...facts.count).reversed().map { count in
            ([shares(\.phrase)] + facts.prefix(count)).filter { !$0.isEmpty }.joined(separator: " ")
        }
        let owned = shares(isShort: true) { "\($0.kind.rawValue) (\($0.owner))" }
        return long + [shares(isShort: true, \.phrase), owned, shares(isShort: true, \.kind.rawValue)]
    }
}
