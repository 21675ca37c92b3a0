import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckValues

/// Counts the events of this minute and the last.
struct Tally: Sendable {
    private var minute: Int64 = 0
    private var current = 0
    private var previous = 0

    mutating func add(at now: Moment) {
        let present = now.milliseconds / 60_000
        if present != minute { (previous, current, minute) = (present == minute + 1 ? current : 0, 0, present) }
        current += 1
    }

    func count(at now: Moment) -> Int {
        let age = now.milliseconds / 60_000 - minute
        return age == 0 ? current + previous : age == 1 ? current : 0
    }
}

/// The writes of each of the last 60 seconds.
struct Traffic: Sendable {
    struct Second: Sendable {
        var events = 0
        var bytes = 0
        var unchanged = 0
    }

    static let secondCount = 60

    private var ring = [Second](repeating: Second(), count: secondCount + 1)
    private var first: Int64?
    private var newest: Int64 = 0

    mutating func add(bytes: Int, isUnchanged: Bool, at now: Moment) {
        let second = now.milliseconds / 1_000
        if second != newest {
            // A clock that was set back also clears the ring.
            let passed = second > newest ? Int(min(second - newest, Int64(ring.count))) : ring.count
            for age in 0..<passed { ring[place(second - Int64(age))] = Second() }
            (first, newest) = (min(first ?? second, second), second)
        }
        ring[place(second)].events += 1
        ring[place(second)].bytes += bytes
        if isUnchanged { ring[place(second)].unchanged += 1 }
    }

    private func place(_ second: Int64) -> Int { Int(second.magnitude % UInt64(ring.count)) }

    /// The seconds that have ended since the first event, oldest first.
    func seconds(until now: Moment) -> [Second] {
        let end = now.milliseconds / 1_000
        return (min(end, max(first ?? end, end - Int64(Self.secondCount)))..<end).map { second in
            second > newest || newest - second >= ring.count ? Second() : ring[place(second)]
        }
    }

    /// The mean of the last three seconds. With few events in them, the mean of the minute.
    func rates(at now: Moment) -> (events: Double, bytes: Double) {
        let minute = seconds(until: now)
        let span = minute.suffix(3).reduce(0) { $0 + $1.events } >= 30 ? minute.suffix(3) : minute[...]
        let events = span.reduce(0) { $0 + $1.events }
        // One event a moment ago is not a rate of one a second.
        let count = Double(events < 5 ? Self.secondCount : span.count)
        return (Double(events) / count, Double(span.reduce(0) { $0 + $1.bytes }) / count)
    }

    /// The share of the minute's writes that changed nothing.
    func unchangedPercent(at now: Moment) -> Int {
        let minute = seconds(until: now)
        return 100 * minute.reduce(0) { $0 + $1.unchanged } / max(1, minute.reduce(0) { $0 + $1.events })
    }
}

/// Keys of one shape, and what is usual for them. A usual event is folded into the family's row.
///
/// An event is usual if its kind and each of its changed fields are common in the family, and its key is written again
/// and again, or new keys are common too. So a deletion among heartbeats is rare, and so is a new role among new lags.
struct KeyFamily: Sendable {
    /// The writes of a key without a pause of 30 s.
    struct Streak: Sendable {
        var count = 1
        let first: Moment
        var last: Moment

        init(at now: Moment) { (first, last) = (now, now) }

        /// A short burst, such as a rollout, is worth reading.
        var isBusy: Bool { count >= 30 || count >= 10 && last.since(first) >= .seconds(20) }
    }

    /// The counts are those of a `Tally`.
    private enum Threshold {
        /// Transactions are common from this count on.
        static let transactions = 10
        /// The same for the ends of leases with several keys. No program has chosen to change those together.
        static let expiries = 3
        /// A kind or a field is common from this count on, if it also has its share.
        static let common = 5
        /// Writes to keys that are not busy are common from this count on, if they also have their share.
        static let manyKeys = 30
        /// The share is one in so many: of the family's events, or for `manyKeys` of all events.
        static let share = 20
        /// A person cannot read so many rows, whatever their share is.
        static let flood = 300
    }

    static let keyLimit = 2_000
    private static let keyLimitBytes = 512
    private static let fieldLimit = 128
    /// Stands for the fields beyond the limit.
    private static let otherFields = "…"

    let id: Int
    let shape: KeyShape
    /// The console's canary or workload writes these keys.
    let isOwn: Bool
    var isMuted = false
    private(set) var traffic = Traffic()
    private(set) var keys: [Key: Streak] = [:]
    /// When a key last found no room in `keys`.
    private var overflowAt: Moment?
    private var all = Tally()
    private var folded = Tally()
    /// Revisions with several keys. One large transaction does not make its keys busy.
    private var transactions = Tally()
    private var countedLine = -1
    /// Events on keys that are not busy.
    private var scattered = Tally()
    /// Events with a kind or a field below its share.
    private var odd = Tally()
    private var kinds = [Tally](repeating: Tally(), count: ChangeKind.allCases.count)
    private var fields: [String: Tally] = [:]
    private var vocabulary = Vocabulary()
    private var outline: KeyOutline
    private var busyOutline: KeyOutline?
    /// The line and the key of the newest event.
    private(set) var newest: (line: Int, key: Key)

    init(id: Int, shape: KeyShape, key: Key) {
        (self.id, self.shape) = (id, shape)
        isOwn = key.bytes.starts(with: Key.consolePrefix.utf8)
        outline = KeyOutline(key)
        newest = (0, key)
    }

    /// - Parameter hasRoom: the family may remember one more key.
    mutating func count(_ change: KeptChange, line: Int, hasRoom: Bool) {
        let (event, kind) = (change.event, change.kind)
        let (key, now) = (event.key, event.at)
        traffic.add(bytes: key.bytes.count + event.kv.value.count, isUnchanged: kind == .unchanged, at: now)
        all.add(at: now)
        kinds[kind.rawValue].add(at: now)
        for field in event.traits ?? [] { fields[slot(of: field), default: Tally()].add(at: now) }
        for word in event.words { vocabulary.add(word, at: now) }
        if !isCommon(change, at: now, needsShare: true) { odd.add(at: now) }
        var isRepeated = false
        if let index = keys.index(forKey: key) {
            isRepeated = now.since(keys.values[index].last) <= .seconds(30)
            if isRepeated { keys.values[index].count += 1 } else { keys.values[index] = Streak(at: now) }
            keys.values[index].last = now
        } else if hasRoom, keys.count < Self.keyLimit, key.bytes.count <= Self.keyLimitBytes {
            keys[key] = Streak(at: now)
        } else {
            overflowAt = now
        }
        // The first writes of busy keys would make new keys look common.
        if !isRepeated { scattered.add(at: now) }
        if change.isInTransaction, line != countedLine { transactions.add(at: now) }
        countedLine = line
        outline.add(key)
        if key.bytes.count <= Self.keyLimitBytes { newest = (line, key) }
    }

    /// - Parameter total: the tally of all events of the watch.
    func isUsual(_ change: KeptChange, total: Int, at now: Moment) -> Bool {
        let common: Int = change.kind == .expired ? Threshold.expiries : Threshold.transactions
        guard !change.isInTransaction || transactions.count(at: now) >= common,
            isCommon(change, at: now, needsShare: odd.count(at: now) < Threshold.flood)
        else { return false }
        let count = scattered.count(at: now)
        if count >= Threshold.flood || count >= Threshold.manyKeys && count * Threshold.share >= total { return true }
        return keys[change.event.key]?.isBusy == true
    }

    private func isCommon(_ change: KeptChange, at now: Moment, needsShare: Bool) -> Bool {
        func needed(of total: Int) -> Int {
            max(Threshold.common, needsShare ? min(Threshold.flood, total / Threshold.share) : 0)
        }
        let least = needed(of: all.count(at: now))
        return kinds[change.kind.rawValue].count(at: now) >= least
            && (change.event.traits ?? []).allSatisfy { fields[slot(of: $0)]?.count(at: now) ?? 0 >= least }
            && change.event.words.allSatisfy { vocabulary.isCommon($0, at: now, least: needed) }
    }

    private func slot(of field: String) -> String {
        fields.count < Self.fieldLimit || fields[field] != nil ? field : Self.otherFields
    }

    mutating func fold(_ key: Key, at now: Moment) {
        folded.add(at: now)
        if busyOutline?.add(key) == nil { busyOutline = KeyOutline(key) }
    }

    /// Drops the keys and fields that have been quiet for a minute.
    mutating func forget(at now: Moment) {
        keys = keys.filter { now.since($0.value.last).magnitude < .minutes(1) }
        fields = fields.filter { $0.value.count(at: now) > 0 }
        vocabulary.forget(at: now)
        if let time = overflowAt, now.since(time).magnitude >= .minutes(1) { overflowAt = nil }
    }

    // MARK: The row

    func isQuiet(at now: Moment) -> Bool { all.count(at: now) == 0 }
    func isBusy(at now: Moment) -> Bool { folded.count(at: now) > 0 }
    /// It has more keys than `keys` holds.
    var hasMoreKeys: Bool { overflowAt != nil }

    /// The busy keys, or else all of them.
    var name: Key { (busyOutline ?? outline).name(in: shape) }
    var isOneKey: Bool { (busyOutline ?? outline).isOneKey }
    /// Whether `name` stands for a key of this family.
    func covers(_ key: Key) -> Bool { (busyOutline ?? outline).covers(key) }

    /// The most frequent first.
    func commonFields(at now: Moment) -> [String] {
        let least = all.count(at: now) / Threshold.share
        let counts = fields.mapValues { $0.count(at: now) }.filter { $0.value > least }
        let ranked = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        return ranked.map(\.key).filter(ReceivedEvent.isField)
    }

    /// The most frequent first.
    func commonKinds(at now: Moment) -> [ChangeKind] {
        let counts = kinds.map { $0.count(at: now) }
        return ChangeKind.allCases.filter { counts[$0.rawValue] > all.count(at: now) / Threshold.share }
            .sorted { counts[$0.rawValue] > counts[$1.rawValue] }
    }

    func busiestKeys(_ limit: Int) -> [(key: Key, streak: Streak)] {
        keys.min(count: limit) { ($1.value.count, $0.key) < ($0.value.count, $1.key) }.map { ($0.key, $0.value) }
    }
}
