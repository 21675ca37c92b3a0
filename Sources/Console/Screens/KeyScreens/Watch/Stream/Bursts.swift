import Base
import QuarterdeckModel
import QuarterdeckValues

/// Folded events of one family, one kind and one set of fields, without a pause.
struct Burst: Sendable {
    /// Beyond it, the row counts events and not keys.
    private static let keyLimit = 2_000
    /// The pause that ends a burst, in milliseconds: ten times its usual one, within these bounds.
    private static let pauseBounds: ClosedRange<Int64> = 3_000...60_000
    /// Fewer events do not show the usual pause. They may be the first of a slow stream.
    private static let fewEvents = (count: 20, pauseMilliseconds: Int64(30_000))
    /// A burst that begins within this time after an equal one is a recurrence, and waits for the next.
    fileprivate static let recurrenceWindow: TimeSpan = .minutes(1)

    let id: Int
    let family: Int
    let kind: ChangeKind
    let isOwn: Bool
    /// The changed fields that no other open burst of its family and kind had.
    let fields: [String]
    private let shape: KeyShape
    private var outline: KeyOutline
    private(set) var count = 0
    private(set) var first: Moment
    private(set) var last: Moment
    /// Some of its events arrived late, so its times are those of their arrival.
    private(set) var isLate = false
    /// The numbers of the lines with its first and its last event.
    private(set) var lines: ClosedRange<Int>
    /// The number of the line that stands for it. nil: it has none yet.
    var row: Int?
    /// The last event with one of its fields, which may count in another burst.
    fileprivate var activeAt: Moment
    /// The pause since the equal burst before it. 0: there was none.
    fileprivate var periodMilliseconds: Int64 = 0
    /// The hashes of its keys, while `countsKeys` is true.
    private var keys: Set<Int> = []
    /// Each event had a key of its own.
    private(set) var countsKeys = true

    fileprivate init(id: Int, _ change: KeptChange, line: Int, shape: KeyShape, fields: [String]) {
        lines = line...line
        (self.id, self.shape, self.fields) = (id, shape, fields)
        (family, kind, isOwn) = (change.family, change.kind, change.isOwn)
        outline = KeyOutline(change.event.key)
        (first, last, activeAt) = (change.event.at, change.event.at, change.event.at)
    }

    var name: Key { outline.name(in: shape) }

    fileprivate mutating func add(_ event: ReceivedEvent, line: Int) {
        lines = min(lines.lowerBound, line)...max(lines.upperBound, line)
        count += 1
        (first, last) = (min(first, event.at), max(last, event.at))
        if event.writtenBy != nil { isLate = true }
        outline.add(event.key)
        guard countsKeys, count > Self.keyLimit || !keys.insert(event.key.hashValue).inserted else { return }
        (keys, countsKeys) = ([], false)
    }

    /// Whether a pause lies between that time and its first event. Otherwise it may have been running before.
    func began(after time: Moment) -> Bool {
        let usualPause =
            count < Self.fewEvents.count
            ? Self.fewEvents.pauseMilliseconds : 3 * last.since(first).milliseconds / Int64(count)
        return first.since(time).milliseconds > max(Self.pauseBounds.lowerBound, usualPause)
    }

    fileprivate func isOver(at now: Moment) -> Bool {
        let pause = min(
            max(10 * last.since(first).milliseconds / Int64(count), Self.pauseBounds.lowerBound),
            Self.pauseBounds.upperBound)
        let least: Int64 = count < Self.fewEvents.count ? Self.fewEvents.pauseMilliseconds : 0
        return now.since(activeAt).magnitude.milliseconds >= max(pause, least, 3 * periodMilliseconds)
    }

    /// Without the memory that only counting needs.
    var summary: Burst {
        var burst = self
        burst.keys = []
        return burst
    }
}

/// The open bursts of a watch. Each folded event counts in exactly one, and each burst gets a line in the list. So
/// folding loses nothing.
struct Bursts: Sendable {
    private struct Group: Hashable {
        let family: Int
        let kind: ChangeKind
    }

    /// Beyond it, events with new fields join the youngest burst of their group.
    private static let groupLimit = 8

    /// Oldest first.
    private var open: [Group: [Burst]] = [:]
    /// The burst of each group that ended last, for as long as it may recur.
    private var ended: [Group: (fields: [String], at: Moment)] = [:]
    private var lastID = 0

    /// - Returns: the ID of the event's burst. New fields begin a new one, so a rollout does not hide among heartbeats.
    mutating func add(_ change: KeptChange, line: Int, shape: KeyShape) -> Int {
        let group = Group(family: change.family, kind: change.kind)
        var bursts = open.removeValue(forKey: group) ?? []
        let fields = change.event.changedFields
        let fresh = fields.filter { field in !bursts.contains { $0.fields.contains(field) } }
        if bursts.isEmpty || !fresh.isEmpty && bursts.count < Self.groupLimit {
            lastID += 1
            var burst = Burst(id: lastID, change, line: line, shape: shape, fields: fresh)
            if let last = ended[group], last.fields == fresh {
                burst.periodMilliseconds = change.event.at.since(last.at).milliseconds
            }
            bursts.append(burst)
        }
        var chosen = fields.isEmpty ? 0 : bursts.count - 1
        for index in bursts.indices where bursts[index].fields.contains(where: fields.contains) {
            bursts[index].activeAt = max(bursts[index].activeAt, change.event.at)
            chosen = index
        }
        bursts[chosen].activeAt = max(bursts[chosen].activeAt, change.event.at)
        bursts[chosen].add(change.event, line: line)
        open[group] = bursts
        return bursts[chosen].id
    }

    /// Visits the open bursts, oldest first, and removes those that have ended.
    mutating func update(at now: Moment, endsAll: Bool, _ visit: (inout Burst, _ hasEnded: Bool) -> Void) {
        for var burst in exchange(&open, with: [:]).values.joined().sorted(by: { $0.id < $1.id }) {
            let hasEnded = endsAll || burst.isOver(at: now)
            visit(&burst, hasEnded)
            let group = Group(family: burst.family, kind: burst.kind)
            if hasEnded { ended[group] = (burst.fields, burst.last) } else { open[group, default: []].append(burst) }
        }
        ended = ended.filter { !endsAll && now.since($0.value.at).magnitude < Burst.recurrenceWindow }
    }
}

extension Burst {
    /// `200 keys deleted in 3 s`, or `changed 40 times in 12 s`.
    var text: String { texts[0] }

    /// From the longest to the shortest.
    var texts: [String] {
        let span = count > 1 ? " in \(Format.age(milliseconds: max(1_000, last.since(first).milliseconds)))" : ""
        let keys = Format.plural(Int64(count), "key")
        let whole = countsKeys ? "\(keys) \(kind.word)" : "\(kind.word) \(Format.count(count)) times"
        let brief = countsKeys ? "\(keys) \(kind.briefWord)" : "\(kind.briefWord) \(Format.count(count))×"
        return [whole + span, whole, brief + span, brief]
    }
}
