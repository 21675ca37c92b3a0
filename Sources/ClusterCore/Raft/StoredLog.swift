import Base
import DequeModule

/// Describes the entries that are in the log's files but not in memory: their terms and sizes. All are committed.
package struct StoredLog: Sendable {
    /// Consecutive entries of one term. Retention drops whole pieces.
    private struct Piece: Sendable {
        var last: LogPosition
        var bytes: Int
    }

    /// An entry takes at most this much more in a file than its `cost`.
    static let recordOverheadBytes = 40

    /// The entry before the first one that can be read.
    package private(set) var start: LogPosition
    /// The space that the entries take in the files.
    package private(set) var bytes = 0
    private var pieces: Deque<Piece> = []

    package init(start: LogPosition) { self.start = start }

    package var last: LogPosition { pieces.last?.last ?? start }

    /// Adds the entries after `last`, up to `position`. All have its term.
    /// - Parameter pieceBytes: they join the newest piece if it stays within this size.
    package mutating func extend(to position: LogPosition, bytes added: Int, pieceBytes: Int = 0) {
        bytes += added
        if let newest = pieces.last, newest.last.term == position.term, newest.bytes + added <= pieceBytes {
            pieces[pieces.count - 1] = Piece(last: position, bytes: newest.bytes + added)
        } else {
            pieces.append(Piece(last: position, bytes: added))
        }
    }

    /// nil before `start` and after `last`.
    package func term(at index: LogIndex) -> Term? {
        guard index > start.index else { return index == start.index ? start.term : nil }
        let place = firstPiece { $0.index >= index }
        return place < pieces.count ? pieces[place].last.term : nil
    }

    /// As `LogView.lastIndex(withTermAtMost:upTo:)`.
    func lastIndex(withTermAtMost term: Term, upTo index: LogIndex) -> LogIndex {
        guard start.term <= term else { return min(index, start.index == .zero ? .zero : start.index.previous) }
        let place = firstPiece { $0.term > term }
        return min(index, place == 0 ? start.index : pieces[place - 1].last.index)
    }

    /// Drops the oldest pieces that end at or before `index`, as long as `keptBytes` remain.
    mutating func drop(through index: LogIndex, keeping keptBytes: Int) {
        while let first = pieces.first, first.last.index <= index, bytes - first.bytes >= keptBytes { dropFirst() }
    }

    /// Drops the oldest pieces that end at or before `index`, until at most `maxBytes` remain.
    mutating func drop(through index: LogIndex, toFit maxBytes: Int) {
        while let first = pieces.first, first.last.index <= index, bytes > maxBytes { dropFirst() }
    }

    private mutating func dropFirst() {
        let first = pieces.removeFirst()
        start = first.last
        bytes -= first.bytes
    }

    /// Binary search. `isReached` must be true for all pieces after the first one for which it is true.
    private func firstPiece(where isReached: (LogPosition) -> Bool) -> Int {
        var low = 0
        var high = pieces.count
        while low < high {
            let middle = (low + high) / 2
            if isReached(pieces[middle].last) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

/// A request to read entries from the log's files for a peer.
package struct LogRead: Hashable, Sendable {
    /// Unique for the life of the process.
    package let number: UInt64
    package let from: LogIndex
    /// The read may end earlier.
    package let through: LogIndex
    /// The limit for the entries' `cost`. The first entry is returned even if it is larger.
    package let maxBytes: Int
}
