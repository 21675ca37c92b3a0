import Algorithms
import Base
import DequeModule
import QuarterdeckModel
import QuarterdeckValues

/// One watch: its state, its memory of events, and the person's view of them.
package struct WatchSession: Sendable {
    package enum State: Hashable, Sendable {
        case opening
        case live
        case resuming(since: Moment)
        /// The server ended it. It is opened again at `nextTry`.
        case stopped(since: Moment, reason: String, nextTry: Moment)
        case failed(String)
    }

    /// The reaction to a new event in the list.
    enum Alarm: CaseIterable, Sendable { case off, bell, hold }

    /// The settings that decide which events are listed.
    struct Selection: Sendable {
        /// The events behind the row of a fold.
        struct Part: Sendable {
            var name: String
            /// nil: all bursts but the other ones, which have their own rows.
            var burst: Int?
            var lines: ClosedRange<Int> = 0...Int.max
            var otherBursts: [Int] = []

            func contains(_ id: Int?, in line: Int) -> Bool {
                guard let id, lines.contains(line) else { return false }
                return id == burst ?? id && !otherBursts.contains(id)
            }
        }

        var filter = Filter()
        /// Busy keys are listed too.
        var isPlain = false
        var showsOwn = false
        /// Only this family is listed, with all its events.
        var family: Int?
        /// Only these events are listed.
        var part: Part?
        /// Lines before this number are cleared. They stay in the log, so that they can come back.
        var firstLine = 0

        var folds: Bool { !isPlain && family == nil && part == nil && !filter.selects }
    }

    /// The limit for the events of all watches in the Watch view, by `weightBytes`.
    static let limitBytes = 24 << 20
    static let pinLimit = 6
    /// A person can follow ten rows a second. The rest is a margin for uneven arrival.
    private static let readable: (count: Int, time: TimeSpan) = (60, .seconds(5))

    package let id: WatchID
    let target: WatchTarget
    let fromRevision: Revision?
    let openedAt: Moment
    /// The console chose `fromRevision`, to have something to show. A compaction before the opening is not a gap.
    var isLookingBack = false
    package var state = State.opening
    var revision: Revision?
    /// Changes up to this revision are older than the watch.
    private(set) var past: Revision = 0
    /// The cause of the last gap in the events.
    var gap: WatchGap?
    var hasGap: Bool { gap != nil }
    /// Events arrive about so long after their writes. nil: the watch keeps up.
    var behindSeconds: Int64?
    /// A read found no key of the target at this revision.
    var emptyAt: Revision?
    private var lastEventRevision: Revision = 0
    /// All events of other programs, and those of the console's canary and workload.
    private(set) var total = 0
    private(set) var ownTotal = 0
    /// Events that came too fast for a comparison of their fields.
    private(set) var uncomparedCount = 0
    private(set) var traffic = Traffic()
    /// The newest lines that are neither hidden nor muted, within `readable`.
    private var arrivals = Deque<(line: Int, at: Moment)>()
    private var lastFastLine = -1

    var log = StreamLog()
    var families = Families()
    var pins: [PinnedField] = []
    var alarm = Alarm.off
    var list = StreamList()
    var recent = RecentLines()
    /// Oldest first. None is empty.
    var runs: [FoldRun] = []
    var busy = BusyList()
    var selection = Selection() { didSet { relist() } }

    /// A filter that is being typed takes effect at a pause.
    var nextFilter: (filter: Filter, at: Moment)?

    /// The lines that the selection has not judged, oldest first.
    var unjudged = Deque<Int>()
    /// The lines that cannot be judged without their writer.
    var awaitingWriter = Deque<Int>()
    /// The lines whose writers were asked for.
    var asked: [(line: Int, revision: Revision, at: Moment)] = []
    /// Lines that were dropped before the filter saw them.
    var unfilteredCount = 0
    /// The families with an event that passes the filter.
    var matchingFamilies: Set<Int> = []
    /// For each busy family, an event of the last second.
    var samples: [Int: (line: Int, key: Key)] = [:]
    /// The recent writers of those events, the latest last.
    var writers: [Int: [String]] = [:]
    /// Counts the changes of the selection, so that views know when their texts are old.
    var listingCount = 0
    /// While changes are read, the panel of details only grows, so that the list does not move with each of them.
    var mostDetailRows = 0
    var busyStamp: [Int] = []
    var tickedSecond: Int64 = 0

    init(id: WatchID, target: WatchTarget, fromRevision: Revision?, at now: Moment) {
        (self.id, self.target, self.fromRevision, openedAt) = (id, target, fromRevision, now)
        if case .key = target { selection.isPlain = true }
        selection.showsOwn = target.bytes.bytes.starts(with: Key.consolePrefix.utf8.dropLast())
    }

    package var isInterrupted: Bool { state != .opening && state != .live }
    /// A younger watch has seen too little for a rate.
    func hasRate(at now: Moment) -> Bool { now.since(openedAt) >= .seconds(3) }
    var hasNoKeys: Bool { emptyAt.map { !hasGap && lastEventRevision <= $0 } ?? false }
    /// The last event of a replay that lacks its end. Only a watch of all keys knows that more must come.
    var unfinishedReplay: Revision? { target == .prefix(Key([])) && lastEventRevision < past ? lastEventRevision : nil }

    // MARK: Receiving

    /// A server has taken the watch.
    mutating func wentLive(at revision: Revision) {
        if state == .opening, fromRevision != nil { past = revision }
        state = .live
        self.revision = max(revision, self.revision ?? revision)
    }

    /// The session opens the watch again after `revision`.
    mutating func beginHistory(_ reason: String, at revision: Revision, _ now: Moment) {
        (gap, isLookingBack) = (.newHistory, false)
        behindSeconds = nil
        (state, self.revision, past) = (.resuming(since: now), revision, 0)
        note("\(reason): watching after rev \(Format.count(revision))", at: now, isBad: true)
    }

    /// - Parameter events: whole revisions, in their order.
    mutating func append(_ events: [ReceivedEvent]) {
        for group in events.chunked(by: { $0.revision == $1.revision }) {
            guard let first = group.first else { continue }
            var line = StreamLine(number: log.nextNumber, at: first.at, revision: first.revision)
            (line.eventCount, line.isPast) = (group.count, first.revision <= past)
            line.changes = group.map { [line] in count($0, in: line) }
            if !line.isPast { fold(&line) }
            line.writtenBy = first.writtenBy
            lastEventRevision = first.revision
            add(line)
            revision = max(revision ?? 0, first.revision)
        }
    }

    private mutating func count(_ event: ReceivedEvent, in line: StreamLine) -> KeptChange {
        let change = families.add(event, line: line)
        if change.isOwn { ownTotal += 1 } else { total += 1 }
        guard !line.isPast else { return change }
        if !change.isOwn || selection.showsOwn { traffic.add(bytes: 0, isUnchanged: false, at: event.at) }
        for index in pins.indices where pins[index].id.key.bytes == event.kv.key { pins[index].add(event) }
        return change
    }

    /// A readable stream is a plain tail. Hidden events fold at any rate, so that they do not displace the others.
    private mutating func fold(_ line: inout StreamLine) {
        if line.changes.contains(where: { !isHidden($0) }) {
            arrivals.append((line.number, line.at))
            while let first = arrivals.first, line.at.since(first.at).magnitude >= Self.readable.time {
                arrivals.removeFirst()
            }
        }
        if arrivals.count > Self.readable.count {
            for earlier in arrivals.reversed().prefix(while: { $0.line > lastFastLine }) {
                log.update(earlier.line) { $0.isFast = true }
            }
            arrivals.removeFirst()
            (line.isFast, lastFastLine) = (true, line.number)
        }
        for index in line.changes.indices where line.isFast || isHidden(line.changes[index]) {
            families.fold(&line.changes[index], line: line.number, at: line.at)
            if line.changes[index].isFolded, line.changes[index].event.traits == nil { uncomparedCount += 1 }
        }
    }

    func isHidden(_ change: KeptChange) -> Bool { change.isOwn && !selection.showsOwn || families.isMuted(change) }

    mutating func note(_ text: String, at now: Moment, isBad: Bool = false, isPassing: Bool = false) {
        let note = StreamLine.Note(text: text, isBad: isBad, isPassing: isPassing)
        add(StreamLine(number: log.nextNumber, at: now, note: note))
    }

    private mutating func add(_ line: StreamLine) {
        log.append(line)
        unjudged.append(line.number)
    }

    mutating func trim(limitBytes: Int) {
        let spared = Set([list.selected?.line, list.opened?.line].compactMap(\.self))
        let end = list.isHeld ? list.end : .max
        guard log.trim(limitBytes: limitBytes, spared: spared, shownEnd: end, listing: listingCount) else { return }
        let (log, waiting) = (log, unjudged.count + awaitingWriter.count)
        list.keep { log[$0]?.isListed == true }
        countFolds(from: 0)
        unjudged.removeAll { log.index(of: $0) == nil }
        awaitingWriter.removeAll { log.index(of: $0) == nil }
        if !selection.filter.terms.isEmpty { unfilteredCount += waiting - unjudged.count - awaitingWriter.count }
    }

    mutating func clear() {
        list.follow()
        selection.part = nil
        selection.firstLine = log.nextNumber
    }

    /// Renews the samples, folds the first events of busy keys, and ends bursts. Called once a second.
    mutating func tick(at now: Moment) {
        tickedSecond = now.milliseconds / 1_000
        if tickedSecond % 10 == 0 { families.forget(at: now, keeping: selection.family) }
        samples = families.all.mapValues(\.newest)
        writers = writers.filter { families[$0.key] != nil }
        // Rows do not vanish while a person reads them.
        if selection.folds, !list.isHeld { foldFirstEvents(at: now) }
        families.bursts.endQuietOnes(at: now)
    }

    private mutating func foldFirstEvents(at now: Moment) {
        // Taken out, so that the log's closure can change it in place.
        var taken = exchange(&families, with: Families())
        var work = 0
        for number in list.lines.reversed().prefix(5_000) where number <= lastFastLine && work < 5_000 {
            guard let line = log[number], line.isFast else { continue }
            guard now.since(line.at) < .minutes(2) else { break }
            work += line.changes.count
            var hasFolded = false
            log.update(number) { line in
                for index in line.changes.indices where !line.changes[index].isFolded {
                    taken.fold(&line.changes[index], line: number, at: now)
                    hasFolded = hasFolded || line.changes[index].isFolded
                }
            }
            if hasFolded { unjudged.append(number) }
        }
        families = taken
    }

    // MARK: Pins

    /// Pins a field with the history that is kept, or unpins it.
    mutating func togglePin(_ id: PinnedField.ID) {
        if let index = pins.firstIndex(where: { $0.id == id }) {
            pins.remove(at: index)
            return
        }
        var pin = PinnedField(id)
        let isWhole = !hasGap && log.dropped == (0, 0, 0)
        for line in log.lines {
            for change in line.changes where change.event.kv.key == id.key.bytes && change.droppedBytes == nil {
                // Changes from before the watch have no time. The last of them held at its opening.
                var event = change.event
                if line.isPast { (pin, event.change.previous) = (PinnedField(id), nil) }
                pin.add(event, since: isWhole ? openedAt : nil)
            }
        }
        pins.append(pin)
    }
}

extension WatchTarget {
    var title: String {
        switch self {
        case .key: literal
        case .prefix(let prefix): prefix.bytes.isEmpty ? "all keys" : prefixText
        // The user's permissions may have narrowed the range.
        case .pattern(let text, let prefix):
            prefix.bytes.isEmpty || prefix.bytes == filter.keyPrefix ? text : "\(text) in \(prefixText)"
        }
    }

    /// Without the anchor, `test-*` is the pattern that also matches `/a/test-1`.
    private var prefixText: String { (literal.first == "/" ? "" : "^") + literal + "*" }
    private var literal: String { Format.text(bytes).replacing("*", with: #"\x2a"#) }
}
