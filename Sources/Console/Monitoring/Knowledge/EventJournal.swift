import QuarterdeckModel

/// Numbers the events of a cluster, and keeps them until they are taken.
struct EventJournal: Sendable {
    private static let unrestAfterEvent = TimeSpan.seconds(5)
    private static let unrestAfterWrite = TimeSpan.seconds(2)

    /// The reports of earlier times are not events.
    let begin: Moment
    private(set) var unsettledUntil: Moment
    private var events: [ClusterEvent] = []
    private var lastID: UInt64 = 0

    init(begin: Moment) {
        self.begin = begin
        unsettledUntil = begin.later(by: Self.unrestAfterEvent)
    }

    mutating func add(_ kind: ClusterEvent.Kind, at: Moment) { add(next(kind, at: at)) }

    /// The event that `add` would make, for a caller that adds details first.
    func next(_ kind: ClusterEvent.Kind, at: Moment) -> ClusterEvent {
        ClusterEvent(id: lastID + 1, at: at, kind: kind)
    }

    mutating func add(_ event: ClusterEvent) {
        lastID = event.id
        events.append(event)
        unsettledUntil = max(unsettledUntil, event.at.later(by: Self.unrestAfterEvent))
    }

    /// Adds an event that follows from published evidence. It has no number, since the publisher has its own.
    mutating func addFinal(_ kind: ClusterEvent.Kind, at: Moment) {
        events.append(ClusterEvent(id: 0, at: at, kind: kind))
    }

    mutating func noteWrite(at now: Moment) {
        unsettledUntil = max(unsettledUntil, now.later(by: Self.unrestAfterWrite))
    }

    mutating func take() -> [ClusterEvent] { exchange(&events, with: []) }
}
