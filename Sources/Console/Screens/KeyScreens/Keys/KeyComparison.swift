import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// The differences between the keys at another point and now.
@dynamicMemberLookup
package struct KeyComparison: Hashable, Sendable {
    package var from: KeyPoint
    /// `rev 48,102`, `backup.db`.
    var fromText: String
    package var prefix: Key
    package var request: RequestID
    package var tree: DifferenceTree
    package var news = DifferenceNews(found: [], counts: DifferenceCounts(), scanned: 0, isFinished: false)
    package var cursor = ListCursor(holdsKey: true)
    var values = ComparedValues()
    private(set) var snapshot: SnapshotFacts?

    package subscript<Value>(dynamicMember member: KeyPath<DifferenceNews, Value>) -> Value { news[keyPath: member] }

    /// It compares one directory with its own past or copy, and could compare all keys.
    var isPart: Bool { !prefix.bytes.isEmpty && !from.isDirectory }

    var selectedRow: DifferenceTree.Row? {
        tree.rows.indices.contains(cursor.selection) ? tree.rows[cursor.selection] : nil
    }

    /// The point at which the value of the selected key is read: now, if the key did not exist before.
    package var point: KeyPoint {
        if case .key(let difference)? = selectedRow?.kind, difference.old == nil { return .now }
        return from
    }

    /// The list has the first differences, so it has all of a directory that ends before the last one.
    func listsAll(below prefix: Key) -> Bool {
        news.counts.sum <= tree.listed || tree.keys.last.map { $0.key > prefix && !$0.key.hasPrefix(prefix) } == true
    }

    /// `backup.db (rev 48,102, 3 h old)`.
    func fullName(at now: Moment) -> String {
        guard let snapshot else { return fromText }
        let age = snapshot.savedAt.map { ", \(Format.age(now.since($0))) old" } ?? ""
        return "\(fromText) (rev \(Format.count(snapshot.revision))\(age))"
    }

    var keysInSight: [Key] {
        tree.rows.dropFirst(cursor.first(of: cursor.visible)).prefix(cursor.visible).compactMap {
            if case .key = $0.kind { $0.path } else { nil }
        }
    }

    var command: PastCommand {
        let filter = tree.filter.needsValues ? tree.filter.text : ""
        return .compare(request, prefix: prefix, from: from, to: .now, limit: DifferenceTree.limit, filter: filter)
    }

    /// The same comparison with its filter and order, before any result.
    func restarted(as request: RequestID) -> KeyComparison {
        var next = KeyComparison(from: from, fromText: fromText, prefix: prefix, request: request, tree: tree.emptied)
        next.cursor = cursor
        next.cursor.select(0)
        return next
    }

    mutating func receive(_ id: RequestID, _ part: DifferenceNews) {
        guard id == request else { return }
        tree.add(part.found)
        snapshot = part.snapshot ?? snapshot
        news = part
        news.found = []
    }

    mutating func receive(_ id: RequestID, _ pairs: [ValuePair]) {
        values.receive(id, pairs, showsCopy: from.isDirectory)
    }
}
