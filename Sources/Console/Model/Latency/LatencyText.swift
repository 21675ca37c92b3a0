/// The sentences of a `LatencyDiagnosis`. Each list has the same text from its longest form to its shortest.
package struct LatencyText {
    private let diagnosis: LatencyDiagnosis
    private let history: LatencyHistory
    private let zone: Int

    package init(_ diagnosis: LatencyDiagnosis, _ history: LatencyHistory, zone: Int) {
        (self.diagnosis, self.history, self.zone) = (diagnosis, history, zone)
    }

    /// `4.8 ms`.
    package static func time(_ microseconds: Int) -> String { Format.milliseconds(microseconds) + " ms" }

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

    private func clock(_ second: Int64) -> String { Format.clock(Moment(milliseconds: second * 1_000), zone: zone) }

    /// The first sentence. Empty: there were no calls.
    /// - Parameter isPast: the diagnosis is about a cursor.
    package func measurement(isPast: Bool) -> [String] {
        guard let now = diagnosis.meanNow else { return [] }
        guard diagnosis.isSlower, let before = diagnosis.meanBefore else { return level(now, isPast: isPast) }
        let factor = "\(Format.count((now + before / 2) / max(1, before))) times slower"
        let change = "\(Format.milliseconds(before)) → \(Self.time(now))"
        let claim: String
        if let slowdown = diagnosis.slowdown, slowdown.before == diagnosis.before {
            let (start, length) = (clock(slowdown.seconds.lowerBound), Int64(slowdown.seconds.count))
            claim =
                slowdown.isOver
                ? "\(title) were \(factor) for \(Format.span(seconds: length)) from \(start)"
                : "\(title) have been \(factor) since \(start)"
        } else {
            claim = "\(title) are \(factor) than at the baseline"
        }
        let cause = diagnosis.causes.first
        let whole = cause.map { " \($0.percent) % of the added time is \($0.phrase)." } ?? ""
        let word = cause?.kind.rawValue ?? "unexplained"
        let brief = "\(title): \(change), \(word)"
        return ["\(claim): mean \(change).\(whole)", "\(claim): mean \(change).", "\(claim): \(change).", brief]
    }

    private func level(_ mean: Int, isPast: Bool) -> [String] {
        let verb = isPast ? "took" : "take"
        let start = isPast ? "At \(clock(diagnosis.now.lowerBound)), \(subject)" : title
        let sum = history.sum(diagnosis.keys, diagnosis.now)
        let tail = sum?.percentile(0.99).map { ", and 99 % at most \(Self.time($0))" } ?? ""
        let usual = diagnosis.meanBefore.map { " Before: \(Self.time($0))." } ?? ""
        let claim = "\(start) \(verb) \(Self.time(mean)) on average"
        return ["\(claim)\(tail).\(usual)", "\(claim)\(tail).", "\(claim).", "\(title): \(Self.time(mean))"]
    }

    /// The second sentence of a slowdown: the other causes, the unexplained rest, and what has not changed.
    /// - Parameter namesFirstCause: the first sentence had room for it.
    package func explanation(namesFirstCause: Bool) -> [String] {
        let causes = diagnosis.causes
        let rest = diagnosis.unexplainedPercent
        func shares(isShort: Bool = false, _ text: (LatencySuspect) -> String) -> String {
            var parts = causes.enumerated().dropFirst(namesFirstCause ? 1 : 0).map { place, cause in
                "\(cause.percent) % \(place == 0 && !isShort ? "of the added time " : "")is \(text(cause))"
            }
            if rest >= 10 { parts.append("\(rest) % is unexplained") }
            if causes.isEmpty { return "The added time is unexplained." }
            return parts.isEmpty ? "" : parts.joined(separator: "; ") + "."
        }
        func names(_ isWanted: (LatencySuspect) -> Bool) -> String? {
            let kinds = diagnosis.suspects.filter(isWanted).map(\.kind.rawValue)
            return kinds.isEmpty ? nil : kinds.joined(separator: ", ")
        }
        var facts: [String] = []
        if let load = diagnosis.suspects.last, load.hasGrown, let before = load.before, let now = load.now {
            facts.append("The load grew from \(Format.count(before)) to \(Format.count(now)) \(load.owner).")
        }
        let start = diagnosis.slowdown?.seconds.lowerBound ?? diagnosis.now.lowerBound
        if let compaction = history.compactions.last(where: { abs($0.second - start) <= 5 }) {
            facts.append("A compaction began at \(clock(compaction.second)).")
        }
        if let unknown = names({ $0.gap != nil }) { facts.append("Not measured: \(unknown).") }
        if let same = names({ $0.gap == nil && $0.now != nil && $0.before != nil && !$0.hasGrown }) {
            facts.append("Not grown: \(same).")
        }
        let long = (0...facts.count).reversed().map { count in
            ([shares(\.phrase)] + facts.prefix(count)).filter { !$0.isEmpty }.joined(separator: " ")
        }
        let owned = shares(isShort: true) { "\($0.kind.rawValue) (\($0.owner))" }
        return long + [shares(isShort: true, \.phrase), owned, shares(isShort: true, \.kind.rawValue)]
    }
}
