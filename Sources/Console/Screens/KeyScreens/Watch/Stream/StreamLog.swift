import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckValues

/// An event in the memory of a watch.
struct KeptChange: Sendable {
    private(set) var event: ReceivedEvent
    private(set) var kind: ChangeKind
    /// The console's canary or workload wrote it.
    let isOwn: Bool
    let isInTransaction: Bool
    var family: Int
    /// The ID of the burst that it is folded into.
    var burst: Int?
    /// It passed the selection that judged its line.
    var isPassing = true
    /// The size of its value, once both values were dropped to save memory.
    private(set) var droppedBytes: Int?
    /// Both values, and the whole event. They are stored, so that a pass over all events reads no other memory.
    private(set) var valueBytes: Int
    private(set) var weightBytes: Int

    init(_ event: ReceivedEvent, family: Int, isInTransaction: Bool) {
        (self.event, self.family, self.isInTransaction) = (event, family, isInTransaction)
        kind = ChangeKind(event)
        (valueBytes, weightBytes) = (event.kv.value.count + (event.previousValue?.count ?? 0), event.weightBytes)
        isOwn = event.kv.key.starts(with: Key.consolePrefix.utf8)
    }

    var isFolded: Bool { burst != nil }

    /// A call that the ledger knows has deleted the key, so its lease ended only afterwards.
    mutating func noteCall() { if kind == .expired { kind = .deleted } }

    fileprivate mutating func dropValues() {
        droppedBytes = event.isDelete ? valueBytes : event.kv.value.count
        (valueBytes, weightBytes) = (0, weightBytes - valueBytes)
        event.change.kv.value = []
        event.change.previous?.value = []
    }
}

/// Events of one burst that were dropped to save memory. The next line that stays keeps their count.
struct DroppedEvents: Sendable {
    /// A line keeps the events of further bursts under no burst.
    fileprivate static let limit = 12

    fileprivate(set) var burst: Int?
    let isOwn: Bool
    fileprivate(set) var events: EventSpan
    /// The selection that has judged them all, and how many passed it.
    fileprivate(set) var listing: Int?
    fileprivate(set) var passingCount: Int
}

/// One revision of a watch, or a note about the stream.
struct StreamLine: Sendable {
    struct Note: Sendable {
        var text: String
        var isBad: Bool
        /// It reports an election or an interruption, and no lost event. The Overview shows those elsewhere.
        var isPassing = false
    }

    enum Writer: Sendable {
        case unasked, asked
        /// The ledger has no call for this revision: a lease expired, or the call is too old.
        case unknown
        case known(name: String, user: String, at: Moment)

        var name: String? { if case .known(let name, _, _) = self { name } else { nil } }
        var isOpen: Bool {
            switch self {
            case .unasked, .asked: true
            case .unknown, .known: false
            }
        }
    }

    let number: Int
    let at: Moment
    var revision: Revision = 0
    var changes: [KeptChange] = []
    /// The number of the revision's events, including those that were dropped.
    var eventCount = 0
    var note: Note?
    var writer = Writer.unasked
    /// It is older than the watch, so `at` is not its time.
    var isPast = false
    /// It arrived late, and was written at this time or before.
    var writtenBy: Moment?
    /// The filter has not judged it yet.
    var isNew = true
    /// The `listingCount` of the selection that has judged it, and the result.
    var listing: Int?
    var isListed = false
    /// It came in a stream that is too fast to read, so its usual events fold.
    var isFast = false
    /// The events that were dropped from it, and since the line before it.
    var dropped: [DroppedEvents] = []

    var hasRareChange: Bool { changes.contains { $0.isPassing && !$0.isFolded } }
    var weightBytes: Int { changes.reduce(note == nil ? 0 : 400) { $0 + $1.weightBytes } }
}

/// The lines of a watch within a budget of memory.
///
/// Each busy family drops its own oldest events, so a flood displaces neither rare events nor the history of a slower
/// family. Rare events lose their large values before they lose their rows.
struct StreamLog: Sendable {
    /// The events that share one part of the budget.
    fileprivate enum Shelf: Hashable {
        case rareRows, rareValues
        /// Busy events that the list shows.
        case listed
        case family(Int)
    }

    /// The numbers between two lines are free for the rows of folds.
    private static let numberStep = 64

    /// By ascending number.
    private(set) var lines: [StreamLine] = []
    private(set) var nextNumber = 0
    private(set) var weightBytes = 0
    private(set) var dropped = (busy: 0, rare: 0, values: 0)

    func index(of number: Int) -> Int? {
        let index = lines.partitioningIndex { $0.number >= number }
        return index < lines.count && lines[index].number == number ? index : nil
    }

    subscript(number: Int) -> StreamLine? { index(of: number).map { lines[$0] } }

    /// - Parameter change: must keep the line's events.
    mutating func update(_ number: Int, _ change: (inout StreamLine) -> Void) {
        if let index = index(of: number) { change(&lines[index]) }
    }

    mutating func append(_ line: StreamLine) {
        precondition(line.number == nextNumber, "line \(line.number) in place of \(nextNumber)")
        lines.append(line)
        nextNumber += Self.numberStep
        weightBytes += line.weightBytes
    }

    /// Does nothing below the limit. Above it, two passes over all lines free a quarter of the limit.
    /// - Parameters:
    ///   - spared: the lines that stay whole, and do not count.
    ///   - shownEnd: listed lines from this number on are not shown yet.
    ///   - listing: the `listingCount` of the present selection.
    /// - Returns: whether it has dropped anything.
    mutating func trim(limitBytes: Int, spared: Set<Int>, shownEnd: Int, listing: Int) -> Bool {
        guard weightBytes > limitBytes,
            weightBytes - spared.reduce(0, { $0 + (self[$1]?.weightBytes ?? 0) }) > limitBytes
        else { return false }
        let isListed: [Bool] = lines.map { $0.isListed && $0.number < shownEnd }
        var used: [Shelf: Int] = [:]
        for index in lines.indices where !spared.contains(lines[index].number) {
            if lines[index].note != nil { used[.rareRows, default: 0] += lines[index].weightBytes }
            for place in lines[index].changes.indices {
                let (large, weight) = (
                    lines[index].changes[place].largeValueBytes, lines[index].changes[place].weightBytes
                )
                if large > 0 { used[.rareValues, default: 0] += large }
                used[lines[index].changes[place].shelf(isListed: isListed[index]), default: 0] += weight - large
            }
        }
        var excess = Self.excess(of: used, over: limitBytes / 4 * 3)
        var carried: [DroppedEvents] = []
        for index in lines.indices {
            for events in exchange(&lines[index].dropped, with: []) { carried.add(events, listing: listing) }
            if !spared.contains(lines[index].number) {
                trimLine(index, isListed: isListed[index], &excess) { carried.add($0, listing: listing) }
            }
            let isEmpty: Bool = lines[index].changes.isEmpty && lines[index].note == nil
            if lines[index].note == nil, !lines[index].changes.contains(where: \.isPassing) {
                lines[index].isListed = false
            }
            // The newest line stays even if it is empty.
            if !isEmpty || index == lines.count - 1 { lines[index].dropped = exchange(&carried, with: []) }
        }
        lines.removeAll { $0.changes.isEmpty && $0.note == nil && $0.dropped.isEmpty }
        return true
    }

    private mutating func trimLine(
        _ index: Int, isListed: Bool, _ excess: inout [Shelf: Int], drop: (DroppedEvents) -> Void
    ) {
        func takes(_ bytes: Int, from shelf: Shelf) -> Bool {
            guard let place = excess.index(forKey: shelf), excess.values[place] > 0 else { return false }
            excess.values[place] -= bytes
            return true
        }
        var (freed, counts) = (0, dropped)
        if lines[index].note != nil, takes(lines[index].weightBytes, from: .rareRows) {
            (freed, counts.rare) = (lines[index].weightBytes, counts.rare + 1)
            lines[index].note = nil
        }
        for place in lines[index].changes.indices {
            let large = lines[index].changes[place].largeValueBytes
            guard large > 0, takes(large, from: .rareValues) else { continue }
            lines[index].changes[place].dropValues()
            (freed, counts.values) = (freed + large, counts.values + 1)
        }
        let (count, one, listing) = (lines[index].changes.count, EventSpan(oneOf: lines[index]), lines[index].listing)
        lines[index].changes.removeAll { change in
            let (shelf, weight) = (change.shelf(isListed: isListed), change.weightBytes)
            guard takes(weight - change.largeValueBytes, from: shelf) else { return false }
            freed += weight
            if shelf == .rareRows { counts.rare += 1 } else { counts.busy += 1 }
            if change.droppedBytes != nil { counts.values -= 1 }
            drop(
                DroppedEvents(
                    burst: change.burst, isOwn: change.isOwn, events: one, listing: listing,
                    passingCount: change.isPassing ? 1 : 0))
            return true
        }
        // The rest of a large transaction must not keep its whole array.
        if lines[index].changes.count < count { lines[index].changes = lines[index].changes.map(\.self) }
        (weightBytes, dropped) = (weightBytes - freed, counts)
    }

    /// Max-min fairness. Each shelf that is not a family weighs as much as all families together.
    private static func excess(of used: [Shelf: Int], over budget: Int) -> [Shelf: Int] {
        func family(_ shelf: Shelf) -> Int? { if case .family(let id) = shelf { id } else { nil } }
        let familyCount = max(1, used.keys.count { family($0) != nil })
        let order: [Shelf] = [.rareRows, .rareValues, .listed]
        let shelves = used.map { (shelf: $0.key, bytes: $0.value, weight: family($0.key) == nil ? familyCount : 1) }
            .map { ($0, rank: ($0.bytes / $0.weight, family($0.shelf) ?? -(order.firstIndex(of: $0.shelf) ?? 0))) }
            .sorted { $0.rank < $1.rank }.map(\.0)
        var (left, weights) = (budget, shelves.reduce(0) { $0 + $1.weight })
        var excess: [Shelf: Int] = [:]
        for (shelf, bytes, weight) in shelves {
            let granted = min(bytes, left * weight / weights)
            if granted < bytes { excess[shelf] = bytes - granted }
            (left, weights) = (left - granted, weights - weight)
        }
        return excess
    }
}

extension [DroppedEvents] {
    fileprivate mutating func add(_ dropped: DroppedEvents, listing: Int) {
        var new: DroppedEvents = dropped
        if new.listing != listing { new.listing = nil }
        if count >= DroppedEvents.limit, !contains(where: { $0.burst == new.burst }) { new.burst = nil }
        let index: Int? = firstIndex { $0.burst == new.burst && $0.isOwn == new.isOwn && $0.listing == new.listing }
        guard let index else { return append(new) }
        self[index].events.add(new.events)
        self[index].passingCount += new.passingCount
    }
}

extension Filter {
    /// - Parameter work: grows by the cost.
    func passes(_ change: KeptChange, in line: StreamLine, work: inout Int) -> Bool {
        guard !terms.isEmpty else { return true }
        var row = FilterRow(keys: [change.event.kv.key], kind: change.kind)
        if change.droppedBytes == nil {
            row.value = change.event.isDelete ? nil : change.event.kv.value
            row.oldValue = change.event.previousValue
        }
        row.isInTransaction = line.eventCount > 1
        if case .known(let name, let user, _) = line.writer { row.writers = [name, user] }
        return passes(row, work: &work)
    }
}

extension KeptChange {
    fileprivate func shelf(isListed: Bool) -> StreamLog.Shelf {
        !isFolded ? .rareRows : isListed ? .listed : .family(family)
    }

    /// Small values belong to their row.
    fileprivate var largeValueBytes: Int { !isFolded && valueBytes > 256 ? valueBytes : 0 }
}
