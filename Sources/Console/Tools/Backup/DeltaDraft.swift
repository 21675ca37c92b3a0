import QuarterdeckModel
import Server

/// What was heard of the cluster and is not in a file yet. A value without clock or I/O.
///
/// A watch does not report changes of users and roles. So a change waits here until `confirm` names their version.
struct DeltaDraft: Sendable {
    private(set) var timeline: Timeline
    /// The first revision that was not heard of.
    private(set) var next: Int64
    /// What the cluster said its newest revision was, and when it was asked: whatever is newer happened after that. Ascending.
    private var marks: [BackupState.Reach]
    /// The first revision that is not in a file.
    private var start: Int64
    private var arrivals: [Delta.Arrival] = []
    private(set) var bytes = 0
    /// The last arrivals, which have no version of the accounts yet.
    private var unconfirmed = (count: 0, bytes: 0)
    /// Where the history has a gap, what was heard before it: to be written by itself.
    private var closed: [DeltaDraft] = []

    /// More come only while the watch stands still.
    private static let markLimit = 1_024

    /// - Parameter quietAt: a moment when `next` had not happened yet.
    init(_ timeline: Timeline, from next: Int64, quietAt: Moment) {
        (self.timeline, self.next, start) = (timeline, next, next)
        marks = [BackupState.Reach(revision: Revision(next - 1), at: quietAt)]
    }

    /// The last moment that is known to be before everything newer than a revision.
    private func quiet(after revision: Int64) -> Moment { marks.last { $0.revision.rawValue <= revision }?.at ?? marks[0].at }

    /// Until when everything that happened was heard of.
    var quietAt: Moment { quiet(after: next - 1) }

    /// - Parameter moment: before the cluster was asked.
    mutating func said(_ revision: Int64, at moment: Moment) {
        guard let last = marks.last, moment > last.at, revision >= last.revision.rawValue else { return }
        if revision == last.revision.rawValue { marks[marks.count - 1].at = moment } else { marks.append(BackupState.Reach(revision: Revision(revision), at: moment)) }
        if marks.count > DeltaDraft.markLimit { marks.remove(at: marks.count / 2) }
    }

    var isEmpty: Bool { arrivals.isEmpty && closed.isEmpty }
    /// Of the changes that `take` gives.
    var confirmedBytes: Int { bytes - unconfirmed.bytes }

    /// - Parameter changes: of whole revisions. What is known already is left out.
    mutating func heard(_ changes: [Delta.Change], at now: Moment) {
        let news = changes.first.map { $0.revision >= next } ?? true ? changes : changes.filter { $0.revision >= next }
        guard let first = news.first, let last = news.last else { return }
        let since = quiet(after: first.revision - 1)
        // A clock that was set back must not make changes older than those before them.
        arrivals.append(Delta.Arrival(at: max(now, since, arrivals.last?.at ?? since), since: since, changes: news))
        next = last.revision + 1
        let size: Int = Self.size(of: arrivals[arrivals.count - 1])
        bytes += size
        unconfirmed = (unconfirmed.count + 1, unconfirmed.bytes + size)
    }

    /// - Parameter limit: `next` at the time when the cluster was asked for its accounts.
    mutating func confirm(below limit: Int64, _ accounts: AccountsVersion) {
        for index in arrivals.indices.suffix(unconfirmed.count) {
            guard let last = arrivals[index].changes.last, last.revision < limit else { return }
            arrivals[index].accounts = accounts
            unconfirmed = (unconfirmed.count - 1, unconfirmed.bytes - Self.size(of: arrivals[index]))
        }
    }

    /// What lies between is gone, or is another history.
    mutating func goOn(_ timeline: Timeline, from next: Int64, at now: Moment) {
        confirm(below: self.next, .unknown)
        var former = self
        former.closed = []
        let bytes = self.bytes, closed = self.closed + (former.arrivals.isEmpty ? [] : [former])
        self = DeltaDraft(timeline, from: next, quietAt: now)
        (self.bytes, self.closed) = (bytes, closed)
    }

    /// The oldest of it, of about so many bytes; nil: there is nothing.
    mutating func take(bytes limit: Int) -> Delta? {
        if !closed.isEmpty {
            guard let delta = closed[0].take(bytes: limit) else { return nil }
            bytes -= DeltaDraft.size(delta)
            if closed[0].isEmpty { closed.removeFirst() }
            return delta
        }
        var count = 0, size = 0
        while count < arrivals.count - unconfirmed.count, size < limit {
            size += Self.size(of: arrivals[count])
            count += 1
        }
        guard count > 0, let through = arrivals[count - 1].changes.last?.revision else { return nil }
        let taken = Array(arrivals[..<count])
        arrivals.removeFirst(count)
        bytes -= size
        defer { start = through + 1 }
        let delta = Delta(timeline: timeline, from: start, through: through, until: quiet(after: through), arrivals: taken)
        // Only those from here on are asked for again.
        if let known = marks.lastIndex(where: { $0.revision.rawValue <= through }) { marks.removeFirst(known) }
        return delta
    }

    private static func size(_ delta: Delta) -> Int { delta.arrivals.reduce(0) { $0 + size(of: $1) } }

    private static func size(of arrival: Delta.Arrival) -> Int {
        arrival.changes.reduce(0) { $0 + $1.stored.count + 32 }
    }
}
