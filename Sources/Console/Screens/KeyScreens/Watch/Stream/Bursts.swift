import Base
import QuarterdeckModel
import QuarterdeckValues

/// Folded events of one family, one kind and one set of fields, without a pause.
struct Burst: Sendable {
    /// Beyond it, keys are not compared. Changes then count as events, creations and deletions still as keys.
    private static let keyLimit = 2_000
    /// The pause that ends a burst, in milliseconds: ten times its usual one, within these bounds.
    fileprivate static let pauseBounds: ClosedRange<Int64> = 3_000...60_000
    /// Fewer events do not show the usual pause. They may be the first of a slow stream.
    fileprivate static let fewEvents = (count: 20, pauseMilliseconds: Int64(30_000))
    /// A burst that begins within this time after an equal one is a recurrence, and waits for the next.
    fileprivate static let recurrenceWindow: TimeSpan = .minutes(1)

    let family: Int
    let kind: ChangeKind
    /// The changed fields that no other open burst of its family and kind had.
    let fields: [String]
    private let shape: KeyShape
    private var outline: KeyOutline
    fileprivate var count = 0
    fileprivate var first: Moment
    fileprivate var last: Moment
    fileprivate var firstLine: Int
    /// The last event with one of its fields, which may count in another burst.
    private var activeAt: Moment
    /// The pause since the equal burst before it. 0: there was none.
    fileprivate var periodMilliseconds: Int64 = 0
    /// The hashes of its keys, while `countsKeys` is true.
    fileprivate var keys: Set<Int> = []
    /// Each event had a key of its own.
    private var countsKeys = true

    fileprivate init(_ change: KeptChange, line: Int, shape: KeyShape, fields: [String]) {
        (firstLine, self.shape, self.fields) = (line, shape, fields)
        (family, kind) = (change.family, change.kind)
        outline = KeyOutline(change.event.key)
        (first, last, activeAt) = (change.event.at, change.event.at, change.event.at)
    }

    var name: Key { outline.name(in: shape) }

    fileprivate mutating func stayActive(until time: Moment) { activeAt = max(activeAt, time) }

    fileprivate mutating func add(_ event: ReceivedEvent, line: Int) {
        stayActive(until: event.at)
        firstLine = min(firstLine, line)
        count += 1
        (first, last) = (min(first, event.at), max(last, event.at))
        outline.add(event.key)
        guard countsKeys, count > Self.keyLimit || !keys.insert(event.key.hashValue).inserted else { return }
        (keys, countsKeys) = ([], count > Self.keyLimit && [.created, .deleted, .expired].contains(kind))
    }

    fileprivate func isOver(at now: Moment) -> Bool {
        let pause = min(
            max(10 * last.since(first).milliseconds / Int64(count), Self.pauseBounds.lowerBound),
            Self.pauseBounds.upperBound)
        let least: Int64 = count < Self.fewEvents.count ? Self.fewEvents.pauseMilliseconds : 0
        return now.since(activeAt).magnitude.milliseconds >= max(pause, least, 3 * periodMilliseconds)
    }

    /// From the longest to the shortest: `200 keys deleted`, or `changed 40 more times` for a part of its events.
    func texts(for part: Int) -> [String] {
        let more: String = part < count ? "more " : ""
        let amount: String = Format.plural(Int64(part), more + (countsKeys ? "key" : "time"))
        return [kind.word, kind.briefWord].map { countsKeys ? "\(amount) \($0)" : "\($0) \(amount)" }
    }
}

/// The bursts of a watch. Each folded event belongs to exactly one.
struct Bursts: Sendable {
    private struct Group: Hashable {
        let family: Int
        let kind: ChangeKind
    }

    /// Beyond it, events with new fields join the youngest burst of their group.
    private static let groupLimit = 8

    /// Older bursts are forgotten when they have ended. Their events still count.
    private static let keptLimit = 2_000

    private var all: [Int: Burst] = [:]
    /// Oldest first.
    private var open: [Group: [Int]] = [:]
    /// The burst of each group that ended last, for as long as it may recur.
    private var ended: [Group: (fields: [String], at: Moment)] = [:]
    private var lastID = 0

    subscript(id: Int?) -> Burst? { id.flatMap { all[$0] } }

    /// Whether a burst of more than a few events begins in this line. One that begins with the watch may be older.
    func begins(_ id: Int?, in line: Int, after opening: Moment) -> Bool {
        guard let index = id.flatMap(all.index), all.values[index].firstLine == line else { return false }
        return all.values[index].count >= Burst.fewEvents.count
            && all.values[index].first.since(opening).milliseconds > Burst.pauseBounds.lowerBound
    }

    /// - Returns: the ID of the event's burst. New fields begin a new one, so a rollout does not hide among heartbeats.
    mutating func add(_ change: KeptChange, line: Int, shape: KeyShape) -> Int {
        let group = Group(family: change.family, kind: change.kind)
        var ids: [Int] = open[group] ?? []
        let (fields, time) = (change.event.changedFields, change.event.at)
        let fresh = fields.filter { field in !ids.contains { all[$0]?.fields.contains(field) == true } }
        if ids.isEmpty || !fresh.isEmpty && ids.count < Self.groupLimit {
            lastID += 1
            var burst = Burst(change, line: line, shape: shape, fields: fresh)
            if let last = ended[group], last.fields == fresh {
                burst.periodMilliseconds = time.since(last.at).milliseconds
            }
            ids.append(lastID)
            (all[lastID], open[group]) = (burst, ids)
        }
        var chosen: Int = ids[fields.isEmpty ? 0 : ids.count - 1]
        for id in ids where all[id]?.fields.contains(where: fields.contains) == true {
            all[id]?.stayActive(until: time)
            chosen = id
        }
        all[chosen]?.add(change.event, line: line)
        return chosen
    }

    mutating func endQuietOnes(at now: Moment) {
        for (group, ids) in exchange(&open, with: [:]) {
            for id in ids {
                guard let burst = all[id], burst.isOver(at: now) else {
                    open[group, default: []].append(id)
                    continue
                }
                ended[group] = (burst.fields, burst.last)
                all[id]?.keys = []
            }
        }
        ended = ended.filter { now.since($0.value.at).magnitude < Burst.recurrenceWindow }
        guard all.count > 2 * Self.keptLimit else { return }
        let running: Set<Int> = Set(open.values.joined())
        all = all.filter { $0.key > lastID - Self.keptLimit || running.contains($0.key) }
    }
}
