import Base
import Client

extension ChangeSet {
    /// One transaction of the write.
    package struct Step: Sendable {
        /// The places of the edits that it writes.
        package var edits: Range<Int>
        package var transaction: Transaction
    }

    /// By default etcd takes 128 conditions and 1.5 MiB in a transaction. One condition is left for the directory.
    private static let editLimit = 127
    private static let transactionLimitBytes = 1_400_000

    /// The transactions, in order. Each is sent only if the one before it has succeeded.
    package var steps: [Step] {
        if let directory, directory.isDeleted { return deletions(of: directory) }
        let parts = parts
        return parts.enumerated().map { index, part in
            var conditions = edits[part].map {
                Comparison(.single($0.key), .equal, .modRevision($0.seen?.modRevision ?? .zero))
            }
            // etcd reads the whole range for this condition. The last transaction finds keys that came in between.
            if let directory, index == 0 || index == parts.count - 1 {
                conditions.append(directory.condition(on: .prefix(directory.prefix)))
            }
            return Step(edits: part, transaction: Transaction(if: conditions, then: edits[part].map(\.operation)))
        }
    }

    package var transactionCount: Int { directory.flatMap { $0.isDeleted ? $0.cuts.count + 1 : nil } ?? parts.count }

    private var parts: [Range<Int>] {
        var parts: [Range<Int>] = []
        var (start, end, bytes) = (0, 0, 0)
        let limit = isUnguarded ? 1 : Self.editLimit
        while end < edits.count {
            let group = end..<min(edits.count, end + (edits[end].partner == nil ? 1 : 2))
            let size = edits[group].reduce(0) { $0 + 2 * $1.key.bytes.count + ($1.value?.count ?? 0) + 64 }
            if end > start, group.upperBound - start > limit || bytes + size > Self.transactionLimitBytes {
                parts.append(start..<end)
                (start, bytes) = (end, 0)
            }
            (end, bytes) = (group.upperBound, bytes + size)
        }
        return end > start ? parts + [start..<end] : parts
    }

    private func deletions(of directory: Directory) -> [Step] {
        let starts = [KeyRange.prefix(directory.prefix).start] + directory.cuts
        let ends = directory.cuts + [directory.prefix.prefixEnd]
        return zip(starts, ends).map { start, end in
            let range = end.map { KeyRange.bounded(start: start, end: $0) } ?? .from(start)
            let transaction = Transaction(if: [directory.condition(on: range)], then: [.delete(DeleteCommand(range))])
            return Step(edits: canUndo ? edits.indices : 0..<0, transaction: transaction)
        }
    }
}

extension ChangeSet.Directory {
    fileprivate func condition(on range: KeyRange) -> Comparison {
        Comparison(range, .less, .modRevision(revision + 1))
    }
}

extension KeyEdit {
    fileprivate var operation: Transaction.Operation {
        value.map { .put(PutCommand(key.bytes, $0, lease: lease)) } ?? .delete(DeleteCommand(.single(key)))
    }
}

/// The part of a write that was carried out, also if a later part failed.
public struct WrittenKeys: Hashable, Sendable {
    /// A renamed key counts once.
    package private(set) var count = 0
    /// The edits that take the write back. nil: the earlier values are not known.
    package private(set) var undo: [KeyEdit]? = []

    package init() {}

    package mutating func add(_ edits: some Collection<KeyEdit>, at revision: Revision) {
        count += edits.keyCount
        // A rename over another key is taken back by two puts, which is not a rename.
        let overwritten = Set(edits.filter { $0.partner != nil && $0.value != nil && $0.seen != nil }.map(\.key))
        for edit in edits {
            var reverse = edit.reversed(at: revision)
            if overwritten.contains(edit.value == nil ? edit.partner ?? edit.key : edit.key) { reverse.partner = nil }
            undo?.append(reverse)
        }
    }

    /// Counts deleted keys whose values were not kept.
    package mutating func addUnlisted(_ number: Int) {
        count += number
        undo = nil
    }
}
