import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

/// One watch and what came of it.
package struct WatchSession: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        case opening
        case live
        case resuming(since: Moment)
        /// The server ended it; it is opened again at `nextTry`.
        case stopped(since: Moment, reason: String, nextTry: Moment)
        case failed(String)
    }

    /// A line of the stream: an event, or what happened to the stream itself.
    package enum Line: Hashable, Sendable {
        case event(ReceivedEvent)
        case note(at: Moment, text: String, isBad: Bool)
    }

    static let bufferLimit = 10_000

    package let id: WatchID
    var target: WatchTarget
    var fromRevision: Revision?
    package var state: State = .opening
    package var revision: Revision?
    /// Changes up to this revision are older than the watch. The times of these changes are not known.
    private(set) var past: Revision = 0
    /// Changes were compacted before the server could send them.
    private(set) var hasGap = false
    /// All events ever received.
    package private(set) var total: Int64 = 0
    /// Events of each of the last seconds, oldest first.
    package private(set) var perSecond: [Int] = []
    private var thisSecond = 0
    private var secondStart: Moment?

    package var lines = LineBuffer<Line>(limit: WatchSession.bufferLimit, newestFirst: true)
    package var filter = EventFilter("") {
        didSet {
            let filter = filter
            if filter != oldValue { lines.filter(isOn: !filter.text.isEmpty) { filter.passes($0) } }
        }
    }

    init(id: WatchID, target: WatchTarget, fromRevision: Revision?) {
        self.id = id
        self.target = target
        self.fromRevision = fromRevision
    }

    package var title: String {
        switch target {
        case .key(let key): Format.text(key)
        case .prefix(let prefix): prefix.bytes.isEmpty ? "all keys" : Format.text(prefix) + "*"
        }
    }

    // MARK: Receiving

    /// A server has taken the watch.
    mutating func wentLive(at revision: Revision) {
        if state == .opening, fromRevision != nil { past = revision }
        state = .live
        self.revision = max(revision, self.revision ?? revision)
    }

    mutating func missed() { hasGap = true }

    package mutating func append(_ events: [ReceivedEvent]) {
        total += Int64(events.count)
        thisSecond += events.count
        if let last = events.last { revision = max(revision ?? 0, last.revision) }
        // Of a batch that is larger than the buffer, only the end is kept.
        add(events.suffix(WatchSession.bufferLimit).map { .event($0) })
    }

    package mutating func note(_ text: String, at now: Moment, isBad: Bool = false) { add([.note(at: now, text: text, isBad: isBad)]) }

    private mutating func add(_ fresh: [Line]) {
        let filter = filter
        lines.append(fresh) { filter.passes($0) }
    }

    /// Closes the seconds that ended before `now`.
    package mutating func advance(to now: Moment) {
        guard let start = secondStart else {
            secondStart = now
            return
        }
        // The clock was set back.
        if now < start { secondStart = now }
        let elapsed = Int((now - start) / 1_000)
        guard elapsed >= 1 else { return }
        perSecond.append(thisSecond / elapsed)
        for _ in 1..<max(1, min(elapsed, 60)) { perSecond.append(thisSecond / elapsed) }
        if perSecond.count > 60 { perSecond.removeFirst(perSecond.count - 60) }
        thisSecond = 0
        secondStart = start.advanced(byMilliseconds: Int64(elapsed) * 1_000)
    }

    /// One of so many events is drawn while the list follows a fast stream, so that a person can read them. All are counted and kept.
    func oneIn(visibleRows: Int) -> Int {
        guard filter.text.isEmpty, let rate = perSecond.last else { return 1 }
        var n = 1
        while rate / n > max(1, visibleRows) * 2 { n *= 2 }
        return n
    }

    /// All events that match the filter, oldest first.
    var keptEvents: [ReceivedEvent] { lines.kept.compactMap(\.event) }
}

extension WatchSession.Line {
    package var event: ReceivedEvent? { if case .event(let event) = self { event } else { nil } }
}

/// The events that a stream shows: part of a key or value, `put` or `del`.
package struct EventFilter: Hashable, Sendable {
    package let text: [UInt8]
    /// A key is typed as it is drawn.
    private let name: TextSearch
    private let part: TextSearch
    private let forms: SearchedForms

    /// Each key press filters all events again, so only the beginning of a value is searched.
    private static let limitBytes = 4_096

    init(_ text: String) {
        self.text = Array(text.utf8)
        name = TextSearch((try? KeyNotation.read(text, isPart: true)) ?? self.text)
        part = TextSearch(self.text)
        forms = SearchedForms(for: self.text, limitBytes: Self.limitBytes)
    }

    package func passes(_ line: WatchSession.Line) -> Bool {
        guard case .event(let event) = line else { return false }
        if text == Array("put".utf8) { return !event.isDelete || event.key.bytes.containsBytes(text) }
        if text == Array("del".utf8) { return event.isDelete || event.key.bytes.containsBytes(text) }
        return name.occurs(in: event.key.bytes)
            || forms.any(of: Array(event.kv.value.prefix(Self.limitBytes)), passes: part.occurs)
    }
}

/// State of the Watch view.
package struct WatchState: Hashable, Sendable {
    package var sessions: [WatchSession] = [] { didSet { if sessions.count != list.rows.count { list.show(sessions.map(\.id)) } } }
    package var list = ListPanel<WatchID>()
    private var lastID = 0
    /// The values of the events in sight, so that a frame does not decode them again.
    private(set) var decoded: [EventValues.ID: EventValues] = [:]

    /// The place of the selected watch in `sessions`. nil: no watch is open.
    package var index: Int? { list.selected.flatMap { id in sessions.firstIndex { $0.id == id } } }
    package var selected: WatchSession? { index.map { sessions[$0] } }
    /// The person's place in the stream of the selected watch.
    var stream: ListCursor {
        get { selected?.lines.cursor ?? ListCursor() }
        set { if let index { sessions[index].lines.cursor = newValue } }
    }

    func values(of event: ReceivedEvent) -> EventValues { decoded[EventValues.ID(event)] ?? EventValues(event) }

    mutating func decode(_ visible: [ReceivedEvent]) {
        decoded = Dictionary(visible.map { (EventValues.ID($0), values(of: $0)) }) { first, _ in first }
    }

    mutating func newID() -> WatchID {
        lastID += 1
        return WatchID(number: lastID)
    }
}

extension Collection<UInt8> {
    /// Whether `needle` occurs. Letters match in either case unless the needle has a capital.
    package func containsBytes(_ needle: [UInt8]) -> Bool { TextSearch(needle).occurs(in: Array(self)) }
}
