import Base
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// The values of an event, decoded for its row. A stream is fast, so only the beginnings of large values are read.
struct EventValues: Hashable, Sendable {
    struct ID: Hashable, Sendable {
        let revision: Revision
        let key: Key

        init(_ event: ReceivedEvent) { (revision, key) = (event.revision, event.key) }
    }

    /// A larger value is not decoded as a whole.
    static let limitBytes = 32 << 10
    private static let rowLimitBytes = 2_048
    /// Larger values are not compared by their parts.
    private static let comparedBytes = 512

    /// nil: the key was deleted.
    private let new: ValueSummary?
    private let old: ValueSummary?
    private let isSame: Bool
    private var changes: [ValueChange]?
    private var coveredChanges: [ValueChange]?

    init(_ event: ReceivedEvent) {
        let value = event.kv.value
        new = event.isDelete ? nil : Self.summary(value, of: event.key)
        old = event.previousValue.map { Self.summary($0, of: event.key) }
        isSame = event.previousValue == value
        guard !event.isDelete, !isSame, let previous = event.previousValue,
            max(previous.count, value.count) < Self.comparedBytes
        else { return }
        changes = ValueChange.between(previous, value)
        coveredChanges = changes?.covered(previous, value, of: event.key)
    }

    /// The beginning of a value, or all of it if a part could not be decoded.
    static func head(of value: [UInt8], limitBytes: Int = limitBytes) -> [UInt8] {
        guard value.count > limitBytes else { return value }
        let end = value[...limitBytes].suffix(4).lastIndex { $0 & 0xc0 != 0x80 } ?? limitBytes
        let head = Array(value[..<end])
        return value.count <= Self.limitBytes && !Format.isText(head) ? value : head
    }

    private static func summary(_ value: [UInt8], of key: Key) -> ValueSummary {
        let head = head(of: value, limitBytes: rowLimitBytes)
        var summary = ValueSummary(head, of: key, limitBytes: limitBytes, isCut: head.count < value.count)
        summary.sizeBytes = value.count
        return summary
    }

    var hasSecret: Bool {
        changes == nil ? new?.coveredText != nil || old?.coveredText != nil : changes != coveredChanges
    }

    func spans(width: Int, now: Moment, showsSecrets: Bool) -> [Span] {
        func text(_ value: ValueSummary) -> String {
            value.shown(withSecrets: showsSecrets).spans(width: width, now: now, .text).map(\.text).joined()
        }
        guard let new else { return [Span(old.map { "was " + text($0) } ?? "deleted", .dim)] }
        guard let old else { return [Span(text(new), .text)] }
        if isSame { return [Span("same value written again", .dim)] }
        if let changes = showsSecrets ? changes : coveredChanges { return changes.spans(width: width) }
        let before = Format.fitted(text(old), max(8, (width - 3) / 2))
        return [Span(before, .dim), Span(" → ", .faint), Span(text(new), .text)]
    }
}
