import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckValues

/// A row that counts events without rows of their own. All of them lie between the same two listed lines.
struct Fold: Sendable {
    /// With so many bursts, the row is named after the watch.
    static let burstLimit = 8

    /// The number of its row. No line has that number.
    let row: Int
    /// It counts only this burst, which began here. nil: it counts all other events.
    let newBurst: Int?
    fileprivate(set) var events: EventSpan
    /// The bursts of its events. nil stands for events that were not folded, but dropped.
    fileprivate(set) var bursts: [Int?] = []
}

/// A number of events, with their first and last line and time.
struct EventSpan: Sendable {
    var count: Int
    private(set) var lines: ClosedRange<Int>
    private(set) var times: ClosedRange<Moment>
    /// Some of them arrived late, so the times are those of their arrival.
    private(set) var isLate: Bool

    init(oneOf line: StreamLine) {
        (count, lines, times, isLate) = (1, line.number...line.number, line.at...line.at, line.writtenBy != nil)
    }

    mutating func add(_ other: EventSpan) {
        count += other.count
        lines = min(lines.lowerBound, other.lines.lowerBound)...max(lines.upperBound, other.lines.upperBound)
        times = min(times.lowerBound, other.times.lowerBound)...max(times.upperBound, other.times.upperBound)
        isLate = isLate || other.isLate
    }
}

/// The folds between two listed lines.
struct FoldRun: Sendable {
    /// The lines that it was counted from.
    fileprivate var lines: ClosedRange<Int>
    /// By ascending row.
    fileprivate var folds: [Fold] = []
}

/// Each event that passes the selection has a row, or counts in exactly one fold at its place in the list.
extension WatchSession {
    /// Further bursts that begin in one line get no rows. Twice as many numbers must be free between two lines.
    private static let rowsPerLine = 24

    private func run(at row: Int) -> FoldRun? {
        let index: Int = runs.partitioningIndex { $0.folds[0].row > row }
        return index > 0 ? runs[index - 1] : nil
    }

    func fold(in row: StreamList.Row?) -> Fold? {
        row.flatMap { row in run(at: row.line)?.folds.first { $0.row == row.line } }
    }

    /// The events that Enter lists: a whole burst, or else those that the row counts.
    func part(for fold: Fold) -> Selection.Part {
        guard fold.newBurst == nil else { return Selection.Part(name: name(of: fold), burst: fold.newBurst) }
        let others: [Int] = run(at: fold.row)?.folds.compactMap(\.newBurst) ?? []
        return Selection.Part(name: name(of: fold), lines: fold.events.lines, otherBursts: others)
    }

    /// nil: it has the events of several bursts.
    func onlyBurst(of fold: Fold) -> Burst? { fold.bursts.count == 1 ? families.bursts[fold.bursts[0]] : nil }

    func name(of fold: Fold) -> String {
        let names: [Key] = fold.bursts.compactMap { families.bursts[$0]?.name }
        let isComplete: Bool = names.count == fold.bursts.count && names.count < Fold.burstLimit
        return isComplete ? Format.text(KeyOutline.name(of: names)) : target.title
    }

    /// From the longest to the shortest: `183 more keys deleted in 3 s`, `1,200 events folded in 9 s`.
    func texts(of fold: Fold) -> [String] {
        let (count, times) = (fold.events.count, fold.events.times)
        let events: String = Format.plural(Int64(count), "event")
        guard selection.folds, fold.bursts != [nil] else {
            return ["\(events) dropped to save memory", "\(events) dropped"]
        }
        let length: TimeSpan = max(.seconds(1), times.upperBound.since(times.lowerBound))
        let texts: [String] = onlyBurst(of: fold)?.texts(for: count) ?? ["\(events) folded", events]
        return texts.flatMap { count > 1 ? ["\($0) in \(Format.age(length))", $0] : [$0] }
    }

    /// Counts the events from a line on again. A run that ends before that line continues, so a flood costs only its
    /// new lines.
    mutating func countFolds(from changed: Int) {
        var start: Int = changed
        while let run = runs.last, run.lines.upperBound >= start {
            for fold in runs.removeLast().folds { list.set(fold.row, isListed: false) }
            start = min(start, run.lines.lowerBound)
        }
        let first: Int = max(0, runs.count - 1)
        var isOpen: Bool = runs.last?.folds.last.map { list.line(after: $0.row) ?? .max >= start } ?? false
        for line in log.lines[log.lines.partitioningIndex { $0.number >= start }...] where line.listing == listingCount
        {
            for dropped in line.dropped {
                var events: EventSpan = dropped.events
                events.count = passingCount(of: dropped)
                if events.count > 0 { add(events, of: dropped.burst, in: line.number, isAbove: false, &isOpen) }
            }
            if line.isListed { isOpen = false }
            guard selection.folds, !line.isListed || line.hasRareChange else { continue }
            for change in line.changes where change.isPassing && change.isFolded {
                add(EventSpan(oneOf: line), of: change.burst, in: line.number, isAbove: true, &isOpen)
            }
        }
        // The newest lines get their own rows in a moment, so a row for them would only flicker.
        for index in runs.indices.dropFirst(first)
        where !isOpen || index < runs.count - 1 || runs[index].lines.lowerBound < recent.end {
            for fold in runs[index].folds { list.set(fold.row, isListed: true) }
        }
    }

    /// A filter cannot test dropped events. Those that it has not seen count unless it asks for something.
    private func passingCount(of dropped: DroppedEvents) -> Int {
        if dropped.listing == listingCount { return dropped.passingCount }
        let burst: Burst? = families.bursts[dropped.burst]
        let lines: ClosedRange<Int> = dropped.events.lines
        guard lines.lowerBound >= selection.firstLine, !selection.filter.selects,
            selection.part?.contains(dropped.burst, in: lines.lowerBound) != false,
            burst.map({ selection.filter.passes(FilterRow(keys: [$0.name.bytes], kind: $0.kind)) }) != false
        else { return 0 }
        if let family = selection.family { return burst?.family == family ? dropped.events.count : 0 }
        let isMuted: Bool = burst.flatMap { families[$0.family]?.isMuted } == true
        return isMuted || dropped.isOwn && !selection.showsOwn ? 0 : dropped.events.count
    }

    /// - Parameters:
    ///   - isAbove: the events belong above the line's row, and not below it.
    ///   - isOpen: no listed line has ended the last run.
    private mutating func add(_ events: EventSpan, of burst: Int?, in line: Int, isAbove: Bool, _ isOpen: inout Bool) {
        if !exchange(&isOpen, with: true) { runs.append(FoldRun(lines: line...line)) }
        let last: Int = runs.count - 1
        runs[last].lines = runs[last].lines.lowerBound...line
        let lowest: Int = isAbove ? line + 1 : line - Self.rowsPerLine - 1
        let row: Int = max(lowest, (runs[last].folds.last?.row ?? .min) + 1)
        let isNew: Bool =
            selection.folds && row < lowest + Self.rowsPerLine
            && families.bursts.begins(burst, in: events.lines.lowerBound, after: openedAt)
        let own: Int? = runs[last].folds.lastIndex { $0.newBurst == burst }
        guard let index = own ?? (isNew ? nil : runs[last].folds.firstIndex { $0.newBurst == nil }) else {
            return runs[last].folds.append(
                Fold(row: row, newBurst: isNew ? burst : nil, events: events, bursts: [burst]))
        }
        runs[last].folds[index].events.add(events)
        if runs[last].folds[index].bursts.count < Fold.burstLimit, !runs[last].folds[index].bursts.contains(burst) {
            runs[last].folds[index].bursts.append(burst)
        }
    }
}
