import Base
import QuarterdeckModel

/// Turns the events of a session into `Facts`, for the recorder and for the console. A value without clock or I/O.
package struct FactWatch {
    package static let periodMilliseconds: Int64 = 5_000
    /// The limits for one period. The rows that say least are cut.
    private static let changeLimit = 20
    private static let movementLimit = 14
    private static let patternLimit = 24
    /// After these rows, one more is kept for each interval. Trouble that lasts a day then takes about 5 MB.
    private static let burstRows: Int64 = 4_000
    private static let rowMilliseconds: Int64 = 500
    /// Every page of a report has a line from this time.
    private static let reminderInterval: TimeSpan = .seconds(15)

    private var cluster = ChangeWatch()
    private var counters: [MemberID: CounterWatch] = [:]
    private var logs: LogWatch
    private var changes: [ClusterChange] = []
    private var omittedCount = 0
    /// The time at which the allowance of rows is whole again.
    private var wholeAt: Moment
    private var remindedAt: Moment

    /// - Parameters:
    ///   - start: older lines of logs only show what is not new.
    ///   - logs: the names of the logs that should give lines.
    package init(from start: Moment, logs: [String] = []) {
        self.logs = LogWatch(from: start, sources: logs)
        wholeAt = start
        remindedAt = start
    }

    /// Takes the last state of an earlier run, so that the changes since then are found.
    package mutating func remember(_ state: ClusterState, at moment: Moment) { _ = cluster.read(state, at: moment) }

    package mutating func receive(_ event: DataEvent, at now: Moment) {
        switch event {
        case .cluster(let state): keep(cluster.read(state, at: now))
        case .metrics(let samples):
            for sample in samples {
                guard let series = sample.series else { continue }
                let name = cluster.name(sample.node)
                keep(counters[sample.node, default: CounterWatch()].add(series, from: sample, of: name))
            }
        case .logs(let lines): for line in lines { receive(line) }
        case .events(let events):
            for event in events {
                if let text = event.changeOfHistory { keep([ClusterChange(.starts, at: event.at, text)]) }
                guard case .faultOn(let text) = event.kind else { continue }
                keep([ClusterChange(.console, at: event.at, "a fault was switched on: \(text)")])
            }
        default: break
        }
    }

    private mutating func receive(_ line: LogLine) {
        if line.part == "journal" {
            let text = "from a console: \(Format.fittedMiddle(line.recorded.text, 200))"
            keep([ClusterChange(.console, at: line.at, text)])
        } else if line.source != nil || line.node != 0 {
            logs.add(line, of: line.source ?? cluster.name(line.node))
        }
    }

    private mutating func keep(_ fresh: [ClusterChange]) {
        guard !fresh.isEmpty else { return }
        changes += fresh
        omittedCount += max(0, changes.count - Self.changeLimit)
        changes = changes.mostImportant(Self.changeLimit)
    }

    /// The facts since the last call, which was about `periodMilliseconds` ago.
    package mutating func take(at now: Moment) -> Facts {
        var facts = Facts()
        var movements: [(rank: Int, row: Movement)] = []
        for id in counters.keys.sorted() {
            guard let taken = counters[id]?.take(of: cluster.name(id)), let watch = counters[id] else { continue }
            omittedCount += taken.omittedCount + max(0, taken.movements.count - Self.movementLimit)
            let ranked = taken.movements.mostSignificant(Self.movementLimit) { (SeriesName($0.series), $0, 1) }
            movements += ranked.enumerated().map { ($0.offset, $0.element) }
            if watch.isReady { facts.pastSeconds = max(facts.pastSeconds ?? 0, Int(watch.pastSeconds)) }
            if !cluster.has(id) { counters[id] = nil }
        }
        let lines = logs.take(at: now)
        let patterns = lines.patterns.sorted {
            ($1.level, $1.firstAt, $1.count, $0.id, $0.source) < ($0.level, $0.firstAt, $0.count, $1.id, $1.source)
        }
        // The lists share the allowance, so that neither displaces the other.
        wholeAt = max(wholeAt, now)
        let room = max(0, Int(Self.burstRows - wholeAt.since(now).milliseconds / Self.rowMilliseconds))
        let keptPatterns = patterns.prefix(min(Self.patternLimit, max(room / 2, room - movements.count)))
        let keptMovements = movements.sorted { ($0.rank, $0.row.member) < ($1.rank, $1.row.member) }
            .prefix(room - keptPatterns.count)
        wholeAt = wholeAt.later(
            by: .milliseconds(Int64(keptPatterns.count + keptMovements.count) * Self.rowMilliseconds))
        omittedCount += lines.omittedCount + patterns.count - keptPatterns.count + movements.count - keptMovements.count
        facts.changes = exchange(&changes, with: []).nonEmpty
        facts.patterns = Array(keptPatterns).nonEmpty
        facts.movements = keptMovements.map { named($0.row) }.nonEmpty
        facts.omittedCount = omittedCount > 0 ? exchange(&omittedCount, with: 0) : nil
        if now.since(remindedAt) >= Self.reminderInterval, !logs.unread.isEmpty {
            facts.unreadLogs = logs.unread
            remindedAt = now
        }
        return facts
    }

    /// By name: the reason why a log gives no lines that can be used.
    package var unreadLogs: [String: String] { logs.unread }

    private func named(_ movement: Movement) -> Movement {
        var result = movement
        result.series = cluster.named(movement.series)
        return result
    }
}

/// The facts of one period, with its end.
typealias DatedFacts = (at: Moment, facts: Facts)

extension [RecordedEvent] {
    /// The facts that a recorder has stored. Of other recordings, those that their states and lines still show.
    var facts: [DatedFacts] {
        let stored = compactMap { recorded -> DatedFacts? in
            guard case .measured(let measured) = recorded.event else { return nil }
            return measured.facts.map { (recorded.at, $0) }
        }
        guard stored.isEmpty, var taken = first?.at, let end = last?.at else { return stored }
        var watch = FactWatch(from: taken)
        var found: [DatedFacts] = []
        for recorded in self {
            if recorded.at.since(taken).milliseconds >= FactWatch.periodMilliseconds {
                taken = recorded.at
                found.append((taken, watch.take(at: taken)))
            }
            watch.receive(recorded.event, at: recorded.at)
        }
        return found + [(end, watch.take(at: end))]
    }
}

extension [ClusterChange] {
    /// By their time. The rare kinds and the newest changes are kept first.
    func mostImportant(_ limit: Int) -> [ClusterChange] {
        let ranked = enumerated().sorted { ($0.element.kind.rank, $1.offset) < ($1.element.kind.rank, $0.offset) }
        return ranked.prefix(limit).sorted { ($0.element.at, $0.offset) < ($1.element.at, $1.offset) }.map(\.element)
    }
}

extension ClusterChange.Kind {
    /// 0 is the most likely to matter.
    var rank: Int {
        [Self.members, .expiry, .versions, .certificates, .settings, .access, .starts].firstIndex(of: self) ?? 7
    }
}

extension Array {
    var nonEmpty: Self? { isEmpty ? nil : self }

    /// The rows with the highest scores. One load moves many series, so a further row about the same part of the
    /// server counts less.
    func mostSignificant(_ limit: Int, _ describe: (Element) -> (name: SeriesName, peak: Movement, factor: Double))
        -> Self
    {
        var rest = map { row in
            let (name, peak, factor) = describe(row)
            return (row: row, text: name.text, part: name.part, score: name.score(of: peak) * factor)
        }
        var chosen: Self = []
        while chosen.count < limit,
            let best = rest.indices.max(by: { (rest[$0].score, rest[$1].text) < (rest[$1].score, rest[$0].text) })
        {
            let taken = rest.remove(at: best)
            chosen.append(taken.row)
            for index in rest.indices where rest[index].part == taken.part { rest[index].score *= 0.6 }
        }
        return chosen
    }
}
