import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// The summaries of the values in sight. One read runs at a time.
struct ListedValues: Hashable, Sendable {
    private struct Entry: Hashable, Sendable {
        /// nil: the key could not be read.
        var preview: KeyPreview?
        /// A key that has changed since is not read again before this time.
        var restsUntil: Moment
    }

    private struct Read: Hashable, Sendable {
        var id: RequestID
        var keys: [Key]
        var since: Moment
    }

    private static let entryLimit = 2_000
    /// A read without a response is replaced after this time, or when its rows have left the screen.
    private static let timeoutMilliseconds: Int64 = 120_000
    /// The pause for a key that could not be read.
    private static let retryDelay: TimeSpan = .seconds(5)
    /// Limits the traffic for large values that change all the time to 1 MB a second.
    private static let bytesPerMillisecond = 1_000
    private static let restMilliseconds: Int64 = 100

    private var entries: [Key: Entry] = [:]
    private var read: Read?
    /// When the next read starts.
    private(set) var due: Moment?

    /// The summary, which may be of an earlier version.
    subscript(key: Key) -> KeyPreview? { entries[key]?.preview }

    /// - Returns: the keys to read now. The caller must call `begin` for them.
    mutating func plan(for visible: [KeySummary], at now: Moment) -> [Key] {
        if let read {
            let isWanted = visible.contains { read.keys.contains($0.key) }
            if isWanted, (0..<Self.timeoutMilliseconds).contains(now.since(read.since).milliseconds) { return [] }
        }
        var wanted: [(key: Key, from: Moment)] = []
        for summary in visible where self[summary.key].map({ $0.key.modRevision < summary.modRevision }) ?? true {
            wanted.append((summary.key, entries[summary.key]?.restsUntil ?? now))
        }
        guard let first = wanted.map(\.from).min() else {
            due = nil
            return []
        }
        // Rows that scroll by are not read.
        let next = max(first, now.later(by: .milliseconds(KeysState.restMilliseconds)))
        due = min(due ?? next, next)
        guard let due, due <= now else { return [] }
        self.due = nil
        if entries.count > Self.entryLimit {
            let kept = Set(visible.map(\.key))
            entries = entries.filter { kept.contains($0.key) }
        }
        return wanted.filter { $0.from <= now }.map(\.key)
    }

    mutating func begin(_ id: RequestID, _ keys: [Key], at now: Moment) { read = Read(id: id, keys: keys, since: now) }

    mutating func forget(_ key: Key) {
        entries[key] = nil
        if read?.keys.contains(key) == true { read = nil }
    }

    /// Takes the value of the selected key, which the value panel has read.
    mutating func learn(_ preview: KeyPreview, at now: Moment) {
        entries[preview.key.key] = Entry(preview: preview, restsUntil: now)
    }

    /// Returns false for the answer to an earlier read.
    mutating func receive(_ id: RequestID, _ previews: [KeyPreview], at now: Moment) -> Bool {
        guard let read, read.id == id else { return false }
        self.read = nil
        let retry = now.later(by: Self.retryDelay)
        // Only changed keys are read, so the old summary of one that could not be read is wrong.
        for key in read.keys { entries[key] = Entry(preview: nil, restsUntil: retry) }
        let traffic = Int64(previews.reduce(0) { $0 + $1.value.sizeBytes } / Self.bytesPerMillisecond)
        // On a slow link they take at most a quarter of the time.
        let pause = traffic >= 32 ? max(traffic, 3 * now.since(read.since).milliseconds) : 0
        let until = now.later(by: .milliseconds(max(Self.restMilliseconds, pause)))
        for preview in previews { entries[preview.key.key] = Entry(preview: preview, restsUntil: until) }
        return true
    }
}
