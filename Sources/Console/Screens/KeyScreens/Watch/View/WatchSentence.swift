import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension WatchScreen {
    /// A watch that does not receive its changes, or else the news of the selected one.
    package var sentence: Sentence {
        guard let selected = state.selected else { return dataSentence }
        let cluster = dataSentence
        guard cluster.tone != .bad else { return cluster }
        if let trouble = ([selected] + state.sessions).lazy.compactMap(trouble).first { return trouble }
        var own = news(of: selected)
        own.next = losses(of: selected)
        if own.next == nil, selected.total > 0, selected.hasNoKeys {
            own.next = Sentence.Line(tone: .neutral, texts: ["No key matches now."])
        }
        if cluster.tone == .warning {
            (own.line, own.next) = (cluster.line, Sentence.Line(tone: .neutral, texts: own.line.texts))
        }
        return own
    }

    /// nil: the changes arrive.
    private func trouble(of session: WatchSession) -> Sentence? {
        let watch = "The watch on \(Format.fittedTail(session.target.title, 40))"
        switch session.state {
        case .opening: return nil
        case .live:
            guard let seconds = session.behindSeconds else { return nil }
            let lag = "about \(Format.span(seconds: seconds)) behind"
            var sentence = Sentence(.warning, "\(watch) is \(lag).", "The watch is \(lag).")
            let advice = "Narrow the prefix."
            let cause = "The writes are too much for the link or this console."
            sentence.next = Sentence.Line(tone: .neutral, texts: ["\(cause) \(advice)", cause, advice])
            return sentence
        case .resuming(let since):
            let age = Format.age(now.since(since))
            return Sentence(.warning, "\(watch) has been interrupted for \(age).", "Interrupted for \(age).")
        case .stopped(let since, let reason, let nextTry):
            let age = Format.age(now.since(since))
            guard session.revision != nil else {
                return Sentence(
                    .warning, "\(watch) cannot start: \(reason). x closes it.", "It cannot start: \(reason).")
            }
            let again = "Again in \(Format.age(nextTry.since(now)))."
            return Sentence(
                .warning, "\(watch) has been interrupted for \(age): \(reason). \(again)",
                "No changes for \(age): \(reason). \(again)", "No changes for \(age). \(again)",
                "No changes for \(age).",
                facts: [[Span("F5", .key, .bold), Span(" now", .dim)]])
        case .failed(let reason):
            return Sentence(.bad, "\(watch) has failed: \(reason)", "The watch has failed: \(reason)")
        }
    }

    private func news(of session: WatchSession) -> Sentence {
        let name = Format.fittedTail(session.target.title, 40)
        if session.state == .opening {
            return Sentence(.neutral, "Opening the watch on \(name).", "Opening the watch.")
        }
        if session.list.isHeld {
            let newer = session.list.newer
            let text =
                newer == 0
                ? "No newer row waits." : newer == 1 ? "1 newer row waits." : "\(Format.count(newer)) newer rows wait."
            let hint = [Span("space", .key, .bold), Span(" follows", .dim)]
            return Sentence(.neutral, "The stream is frozen. \(text)", "Frozen. \(text)", facts: [hint])
        }
        if session.total == 0, let start = session.fromRevision, let newest = session.revision, start > newest + 1 {
            let fact = "The watch begins at revision \(Format.count(start))"
            return Sentence(.warning, "\(fact), and the cluster is only at \(Format.count(newest)).", fact + ".")
        }
        if session.total == 0, session.hasNoKeys {
            let fact = "No key matches \(name) now."
            return Sentence(.neutral, "\(fact) The watch is live.", fact, "No key matches now.")
        }
        if session.total == 0 {
            return Sentence(.good, "The watch on \(name) is live. No change yet.", "Live. No change yet.")
        }
        let rate = session.traffic.rates(at: now).events
        let total = Format.plural(Int64(session.total), "event")
        let end = Format.count(session.past)
        let replayed = session.unfinishedReplay.map { Span("at rev \(Format.count($0)) of \(end)", .warn) }
        let missed = session.gap.map { Span($0.rawValue, .warn) } ?? replayed ?? Span("none missed", .ok)
        let speed = Span(rate >= 1 || session.hasRate(at: now) ? "\(Format.rate(rate)) events/s · " : "", .dim)
        let texts = ["\(total) on \(name).", "\(total)."]
        return Sentence(
            line: Sentence.Line(tone: session.hasGap || replayed != nil ? .neutral : .good, texts: texts),
            facts: [[speed, missed], [missed]])
    }

    /// The events that the watch has received, and cannot show in full.
    private func losses(of session: WatchSession) -> Sentence.Line? {
        let dropped = session.log.dropped
        let parts = [
            (dropped.rare, "other"), (dropped.busy, "busy"),
        ].filter { $0.0 > 0 }.map { "the oldest \(Format.count($0.0)) \($0.1) events" }
        let values = dropped.values > 0 ? ["the values of \(Format.plural(Int64(dropped.values), "event"))"] : []
        var texts = parts.isEmpty && values.isEmpty ? [] : ["Dropped \(Format.list(parts + values)) to save memory."]
        if session.unfilteredCount > 0 {
            texts.insert(
                "The filter could not keep up with \(Format.plural(Int64(session.unfilteredCount), "revision")).", at: 0
            )
        }
        if session.uncomparedCount > 0 {
            texts.append("\(Format.count(session.uncomparedCount)) came too fast to compare their fields.")
        }
        guard !texts.isEmpty else { return nil }
        return Sentence.Line(
            tone: session.unfilteredCount > 0 ? .warning : .neutral,
            texts: (1...texts.count).reversed().map { texts.prefix($0).joined(separator: " ") })
    }
}
