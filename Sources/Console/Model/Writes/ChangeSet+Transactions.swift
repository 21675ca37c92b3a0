import Base
import Client

extension ChangeSet {
    /// One transaction of the write.
    package struct Step: Sendable {
        /// The places of the edits that it writes.
        package var edits: Range<Int>
        package var transaction: Transaction
    }

    /// By default etcd takes 1.5 MiB in a transaction.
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
            let operations = edits[part].map { $0.operation(wantsPrevious: isForced) }
            return Step(edits: part, transaction: Transaction(if: isForced ? [] : conditions, then: operations))
        }
    }

    package var transactionCount: Int { directory.flatMap { $0.isDeleted ? $0.cuts.count + 1 : nil } ?? parts.count }

    /// The edits that a step of a forced write has made.
    /// - Parameter previous: the versions that it has replaced, as the server returned them.
    package func edits(of step: Step, replacing previous: [KeyValue]) -> [KeyEdit] {
        let replaced = Dictionary(previous.map { ($0.path, $0) }) { first, _ in first }
        let puts = edits[step.edits].filter { $0.value != nil }.map {
            KeyEdit($0.key, seen: replaced[$0.key], value: $0.value, lease: $0.lease)
        }
        let kept = Set(puts.map(\.key))
        return puts + previous.filter { !kept.contains($0.path) }.map(KeyEdit.delete)
    }

    /// The rest of the write, from a step that was too large for the server, in smaller transactions.
    /// - Returns: nil if the step cannot be divided.
    package func divided(at step: Step) -> ChangeSet? {
        guard directory?.isDeleted != true, edits[step.edits].keyCount > 1 else { return nil }
        var rest = self
        rest.edits.removeFirst(step.edits.lowerBound)
        rest.limit.lower(afterRefusalOf: step.edits.count)
        return rest
    }

    private var parts: [Range<Int>] {
        var parts: [Range<Int>] = []
        var (start, end, bytes) = (0, 0, 0)
        let limit = isUnguarded ? 1 : self.limit.operationCount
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
            let deletion = DeleteCommand(range, wantsPrevious: isForced && canUndo)
            let transaction = Transaction(
                if: isForced ? [] : [directory.condition(on: range)], then: [.delete(deletion)])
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
    fileprivate func operation(wantsPrevious: Bool) -> Transaction.Operation {
        guard let value else { return .delete(DeleteCommand(.single(key), wantsPrevious: wantsPrevious)) }
        var put = PutCommand(key.bytes, value, lease: lease)
        put.wantsPrevious = wantsPrevious
        return .put(put)
    }
}

/// The part of a write that was carried out, also if a later part failed.
public struct WrittenKeys: Hashable, Sendable {
    /// A renamed key counts once.
    package private(set) var count = 0
    /// The edits that take the write back. nil: the earlier values are not known.
    package private(set) var undo: [KeyEdit]? = []
    /// The revision before its first change. nil: nothing was written, or the response was lost.
    package private(set) var revisionBefore: Revision?

    package init() {}

    package mutating func add(_ edits: some Collection<KeyEdit>, at revision: Revision) {
        if !edits.isEmpty { note(revision) }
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
    package mutating func addUnlisted(_ number: Int, at revision: Revision) {
        note(revision)
        count += number
        undo = nil
    }

    private mutating func note(_ revision: Revision) {
        if count == 0, revision > 1 { revisionBefore = revision - 1 }
    }
}
