import Base
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// The texts of the rows in sight, so that a frame does not compare their values again.
struct RowTexts: Sendable {
    private struct ID: Hashable {
        let revision: Revision
        let key: Key
        let isDropped: Bool
        /// Revisions are used again after a restore.
        let at: Moment

        init(_ change: KeptChange) {
            (revision, key, isDropped) = (change.event.revision, change.event.key, change.droppedBytes != nil)
            at = change.event.at
        }
    }

    private struct Listing {
        /// The list is made again if this has changed.
        var stamp: [Int]
        var indexes: [Int]
    }

    /// A transaction's row looks at so many of its keys for a common change.
    static let sampleCount = 64
    /// Large values take turns, at this speed: a megabyte a second.
    private static let bytesPerMillisecond = 1_000

    private var texts: [ID: ChangeText] = [:]
    private var listings: [Int: Listing] = [:]
    /// The next large value is compared from then on.
    private var freeAt = Moment(milliseconds: 0)
    private var isWaiting = false

    var due: Moment? { isWaiting ? freeAt : nil }
    var hasSecret: Bool { texts.values.contains(where: \.hasSecret) }

    /// nil: its turn has not come.
    subscript(change: KeptChange) -> ChangeText? { texts[ID(change)] }

    func listedChanges(of line: StreamLine, in session: WatchSession) -> [Int] {
        guard let known = listings[line.number], known.stamp == Self.stamp(line, session) else {
            return session.listedChanges(of: line)
        }
        return known.indexes
    }

    private static func stamp(_ line: StreamLine, _ session: WatchSession) -> [Int] {
        [session.id.number, session.listingCount, line.changes.count, line.changes.count(where: \.isFolded)]
    }

    mutating func prepare(_ rows: [StreamList.Row], in session: WatchSession, at now: Moment) {
        var (fresh, freshListings) = ([ID: ChangeText](), [Int: Listing]())
        // One update compares about 4 ms' worth of small values, the first key of each row before the others.
        var budgetBytes = 64 << 10
        var wanted: [[KeptChange]] = []
        for row in rows {
            guard let line = session.log[row.line] else { continue }
            let indexes = row.change.map { [$0] } ?? listedChanges(of: line, in: session)
            if row.change == nil {
                freshListings[row.line] = Listing(stamp: Self.stamp(line, session), indexes: indexes)
            }
            wanted.append(indexes.prefix(Self.sampleCount).map { line.changes[$0] })
        }
        isWaiting = false
        if freeAt.since(now) > .seconds(10) { freeAt = now }
        // A fast stream has moved on before the other keys are compared.
        let isFast = !session.list.isHeld && !session.selection.folds && session.traffic.rates(at: now).events > 500
        for change in wanted.flatMap({ $0.prefix(1) }) + wanted.flatMap({ $0.dropFirst().prefix(isFast ? 0 : .max) }) {
            let (id, isLarge) = (ID(change), change.valueBytes > 2 * ChangeText.smallBytes)
            if let known = texts[id] ?? fresh[id] {
                fresh[id] = known
            } else if isLarge ? freeAt <= now : budgetBytes > 0 {
                fresh[id] = ChangeText(change)
                budgetBytes -= change.valueBytes + 200
                if isLarge {
                    freeAt = now.later(by: .milliseconds(Int64(change.valueBytes / Self.bytesPerMillisecond)))
                }
            } else {
                isWaiting = true
            }
        }
        (texts, listings) = (fresh, freshListings)
    }
}

extension ChangeText {
    /// - Parameter compares: false gives only the names of the changed fields, which is fast at any size.
    init(_ change: KeptChange, compares: Bool = true) {
        let event = change.event
        guard change.droppedBytes != nil || !compares else {
            let new = event.isDelete ? nil : event.kv.value
            self.init(event.previousValue, new, of: event.key, kind: change.kind, limitBytes: Self.limitBytes)
            return
        }
        let fields = event.changedFields.map { ValueText.plain($0.utf8) }.joined(separator: ", ")
        let size = Format.bytes(change.droppedBytes ?? event.kv.value.count)
        let state = change.droppedBytes == nil ? size : "\(size), dropped to save memory"
        self.init(remark: fields.isEmpty ? "(\(state))" : "\(fields) (\(state))")
    }
}
