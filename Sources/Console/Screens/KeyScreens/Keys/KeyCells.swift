import Base
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// The parts of a key's row that the tree, the search and the table share.
struct KeyCells {
    private let listed: ListedValues
    private let changes: RecentChanges?
    private let isBySize: Bool
    private let search: KeySearch?
    private let index: KeyIndex
    private let console: Console
    private let now: Moment
    private let leases: [LeaseState]
    private let rescue: RescueNotice?
    /// nil: the cluster does not report its clients.
    private let locks: LockBook?

    init(_ screen: KeysScreen) {
        (listed, isBySize, console) = (screen.state.listed, screen.state.search?.isBySize == true, screen.console)
        (search, index) = (screen.state.search, screen.state.loader.index)
        changes = screen.state.past == nil ? screen.state.changes : nil
        (now, leases, rescue) = (screen.world.now, screen.world.leases, screen.world.cluster.rescue)
        locks = screen.world.clients.hasLedger ? screen.world.clients.locks : nil
    }

    /// From the first width on, the rows have the age of the last change. From the second, also size and version.
    static let wideTree = 44
    private static let widestTree = 90
    private static let contenderLimit = 1_000

    /// The columns before the values. They grow in steps of four, so that values seldom move while the list scrolls.
    static func nameColumns(_ widths: [Int], in rect: Rect, share percent: Int) -> Int {
        min(((widths.max() ?? 0) + 7) / 4 * 4, rect.content.columns * percent / 100)
    }

    /// The summary of a key's value. One of an earlier version is faint until the new one has been read.
    func listedValue(of key: KeySummary, width: Int) -> [Span] {
        guard let preview = listed[key.key] else { return [] }
        return spans(of: preview.value, width: width, preview.key.modRevision < key.modRevision ? .faint : .dim)
    }

    func spans(of value: ValueSummary, width: Int, _ slot: Slot) -> [Span] {
        value.shown(withSecrets: console.showsSecrets).spans(width: width, now: now, slot)
    }

    /// The key that uncovers, if the summary of one of these keys has a secret.
    func secretKeys(among keys: some Sequence<KeySummary>) -> [Span] {
        console.secretKeys(if: keys.contains { listed[$0.key]?.value.coveredText != nil })
    }

    /// - Parameter used: the end of the name, which may reach beyond `names`.
    func drawListedValue(
        _ canvas: inout Canvas, _ key: KeySummary, _ place: Rect, names: Int, used: Int, end: Int
    ) {
        let start = max(place.column + names, used + 2)
        if end - start >= 4 {
            canvas.summary(listedValue(of: key, width: end - start), start, place.row, width: end - start)
        }
    }

    /// Marks a rescued key that may be old, wrong or deleted.
    func drawDoubt(_ canvas: inout Canvas, about summary: KeySummary, _ column: Int, _ row: Int) {
        guard rescue?.doubts.contains(summary.key.bytes, changedAt: summary.modRevision) == true else { return }
        canvas.text("?", column, row, .ink(.warn, .bold))
    }

    /// Aligned at the right. The value's panel has the same facts of the selected key.
    func keyFacts(_ summary: KeySummary, _ row: KeyRow?, columns: Int) -> [Span] {
        if let deletion = search?.deletion(of: summary.key) {
            return columns < Self.wideTree ? [] : [Span(" rev \(Format.count(deletion))", .delete)]
        }
        var spans: [Span] = []
        // etcd 3.7 omits the leases from a keys-only response. The read of the value has them.
        let read = listed[summary.key]?.key
        if case let lease = read?.modRevision == summary.modRevision ? read?.lease ?? 0 : summary.lease, lease != 0 {
            spans.append(Span(" ◷" + (leaseLeft(lease).map { " " + LeaseText.age($0) } ?? ""), .learner))
            if let place = lockPlace(of: summary, lease: lease) { spans.append(place) }
        }
        if let row, columns >= Self.wideTree { spans.insert(ageSpan(row), at: 0) }
        if isBySize {
            return spans + [Span(" " + (summary.valueSizeBytes.map { Format.bytes($0) } ?? "").leftPadded(8), .text)]
        }
        guard columns >= Self.widestTree else { return spans }
        if let size = summary.valueSizeBytes ?? listed[summary.key]?.value.sizeBytes {
            spans.append(Span(" " + Format.shortBytes(Int64(size)).leftPadded(5), .dim))
        }
        return spans + [Span(" " + "v\(summary.version)".leftPadded(4), .dim)]
    }

    /// Only the client statistics show that a key holds a lock. Without them, the keys prove no more than their order.
    private func lockPlace(of key: KeySummary, lease: LeaseID) -> Span? {
        if let locks { return locks.isHeld(with: key.key, lease: lease) ? Span(" holder", .ok) : nil }
        guard let name = LockKey.name(of: key.key.bytes, lease: lease) else { return nil }
        let bounds = KeyBounds(prefix: Key(name.bytes + [UInt8(ascii: "/")]))
        let contenders = index.keys.positions(in: bounds)
        guard (2...Self.contenderLimit).contains(contenders.count), index.missing(in: bounds).isEmpty,
            let oldest = LockOrder(createRevisions: contenders.map { index.keys[$0].createRevision }).holder,
            index.keys[contenders.lowerBound + oldest].key == key.key
        else { return nil }
        return Span(" oldest", .dim)
    }

    /// nil: no change in the last minute.
    func changeSlot(_ row: KeyRow) -> Slot? {
        changes?[row.path].flatMap { now.since($0) < .seconds(5) ? .change : now.since($0) < .minutes(1) ? .dim : nil }
    }

    func ageSpan(_ row: KeyRow) -> Span {
        Span(
            changeSlot(row).map { _ in " Δ" + Format.age(now.since(changes?[row.path] ?? now)).leftPadded(4)
            }
                ?? "", changeSlot(row) ?? .dim)
    }

    func leaseLeft(_ id: LeaseID) -> Int64? {
        guard let lease = leases.first(where: { $0.id == id }), lease.leftSeconds >= 0 else { return nil }
        return lease.secondsLeft(at: now)
    }

}
