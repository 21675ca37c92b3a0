import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// The change of one key in words, for its row.
struct ChangeText: Sendable {
    /// Up to this size, a comparison takes about a millisecond.
    static let smallBytes = 16 << 10
    /// etcd refuses larger values by default.
    static let limitBytes = 2 << 20
    private static let summaryLimitBytes = 32 << 10

    private let kind: ChangeKind
    private var new: ValueSummary?
    private var old: ValueSummary?
    private var changes: [ValueChange]?
    private var coveredChanges: [ValueChange]?
    /// Replaces the values.
    private var remark: String?

    /// - Parameter compares: false gives only the names of the changed fields, which is fast at any size.
    init(_ change: KeptChange, compares: Bool = true) {
        let event = change.event
        let fields = event.changedFields.map { ValueText.plain($0.utf8) }.joined(separator: ", ")
        kind = change.kind
        if change.droppedBytes != nil || !compares {
            let size = Format.bytes(change.droppedBytes ?? event.kv.value.count)
            let state = change.droppedBytes == nil ? size : "\(size), dropped to save memory"
            remark = fields.isEmpty ? "(\(state))" : "\(fields) (\(state))"
            return
        }
        if kind == .changed, let previous = event.previousValue {
            changes = ValueChange.between(previous, event.kv.value, limitBytes: Self.limitBytes)
            coveredChanges = changes?.covered(previous, event.kv.value, of: event.key, limitBytes: Self.limitBytes)
        }
        if kind == .changed, let previous = event.previousValue { refine(previous, event) }
        guard changes == nil else { return }
        new = event.isDelete ? nil : Self.summary(event.kv.value, of: event.key)
        if kind == .changed || event.isDelete { old = event.previousValue.map { Self.summary($0, of: event.key) } }
    }

    /// Short binary values are compared as digits, and JSON whose members have only moved says so.
    private mutating func refine(_ previous: [UInt8], _ event: ReceivedEvent) {
        let values = [previous, event.kv.value]
        if changes?.isEmpty == true, values[0].filter({ $0 > 0x20 }) != values[1].filter({ $0 > 0x20 }) {
            remark = "only the order of fields differs"
        }
        guard changes == nil, values.allSatisfy({ $0.count <= 32 && Secrets.covered($0, of: event.key) == $0 }) else {
            return
        }
        let digits = values.map { "0x" + Hexadecimal.text($0) }
        changes = [ValueChange(path: "", old: digits[0], new: digits[1])]
        coveredChanges = changes
    }

    private static func summary(_ value: [UInt8], of key: Key) -> ValueSummary {
        var head = value
        if value.count > summaryLimitBytes {
            let end = value[...2_048].suffix(4).lastIndex { $0 & 0xc0 != 0x80 } ?? 2_048
            if Format.isText(Array(value[..<end])) { head = Array(value[..<end]) }
        }
        var summary = ValueSummary(head, of: key, limitBytes: limitBytes, isCut: head.count < value.count)
        summary.sizeBytes = value.count
        return summary
    }

    var hasSecret: Bool {
        changes == nil ? new?.coveredText != nil || old?.coveredText != nil : changes != coveredChanges
    }

    /// - Parameter usual: the family's common fields. Other fields come first.
    func spans(width: Int, usual: [String] = [], now: Moment, showsSecrets: Bool) -> [Span] {
        func text(_ value: ValueSummary, _ width: Int) -> String {
            let spans = value.shown(withSecrets: showsSecrets).spans(width: width, now: now, .text)
            return Format.fitted(spans.map(\.text).joined(), width)
        }
        if let remark { return [Span(remark, .dim)] }
        if let changes = showsSecrets ? changes : coveredChanges {
            let names = Set(usual.map(Self.lastName))
            // The API server notes each change a second time.
            let own = changes.filter { !$0.path.hasPrefix("metadata.managedFields") }
            var ordered = own.isEmpty ? changes : own
            _ = ordered.stablePartition { names.contains(Self.lastName($0.path)) }
            return ordered.texts(width: width)
        }
        guard let new else { return [Span(old.map { "was " + text($0, width - 4) } ?? "deleted", .dim)] }
        let before =
            switch kind {
            case .unchanged: "same value: "
            case .newLease: "same value, other lease: "
            case .changed: (old.map { text($0, max(8, (width - 3) / 2)) } ?? "(compacted)") + " → "
            default: ""
            }
        return [Span(before, .dim), Span(text(new, width - before.cellWidth), kind == .unchanged ? .dim : .text)]
    }

    /// `lag` of `members[].lag`.
    static func lastName(_ path: String) -> String {
        path.hasSuffix("\"]") ? path : path.split(separator: ".").last { $0 != "*" }.map(String.init) ?? path
    }
}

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
        if freeAt - now > 10_000 { freeAt = now }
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
                    freeAt = now.advanced(byMilliseconds: Int64(change.valueBytes / Self.bytesPerMillisecond))
                }
            } else {
                isWaiting = true
            }
        }
        (texts, listings) = (fresh, freshListings)
    }
}
