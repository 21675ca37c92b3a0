import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// The change of one key in one row: `timeout  2500 → 900`. Watch, History, the comparison and the review draw it.
struct ChangeText: Hashable, Sendable {
    /// Up to this size, a comparison takes about a millisecond.
    static let smallBytes = 16 << 10
    /// etcd refuses larger values by default.
    static let limitBytes = 2 << 20
    private static let summaryLimitBytes = 32 << 10

    private var kind = ChangeKind.changed
    private var new: ValueSummary?
    private var old: ValueSummary?
    /// nil: the row has the summaries of the values.
    private(set) var changes: [ValueChange]?
    private var coveredChanges: [ValueChange]?
    /// Replaces the values.
    private var remark: String?

    init(remark: String) { self.remark = remark }

    /// - Parameters:
    ///   - kind: nil takes it from the values. A changed key without an old value has lost that to a compaction.
    ///   - limitBytes: larger values are summarized, and not compared.
    init(_ old: [UInt8]?, _ new: [UInt8]?, of key: Key, kind: ChangeKind? = nil, limitBytes: Int = smallBytes) {
        self.kind = kind ?? (new == nil ? .deleted : old == nil ? .created : old == new ? .unchanged : .changed)
        if self.kind == .changed, let old, let new, !Self.isRenewal(old, new, of: key) {
            changes = ValueChange.between(old, new, limitBytes: limitBytes)
            coveredChanges = changes?.covered(old, new, of: key, limitBytes: limitBytes)
            refine([old, new], of: key)
        }
        guard changes == nil else { return }
        self.new = new.map { Self.summary($0, of: key) }
        if self.kind == .changed || new == nil { self.old = old.map { Self.summary($0, of: key) } }
    }

    /// The expiry of a certificate says more than its base64.
    private static func isRenewal(_ old: [UInt8], _ new: [UInt8], of key: Key) -> Bool {
        func expiry(_ value: [UInt8]) -> Moment? {
            guard value.first == 0x30 || TextSearch(Array("-----BEGIN ".utf8)).occurs(in: value) else { return nil }
            return if case .certificate(let expires) = summary(value, of: key).kind { expires } else { nil }
        }
        guard let before = expiry(old), let after = expiry(new) else { return false }
        return before != after
    }

    /// Short binary values are compared as digits, and JSON whose members have only moved says so.
    private mutating func refine(_ values: [[UInt8]], of key: Key) {
        if changes?.isEmpty == true, values[0].filter({ $0 > 0x20 }) != values[1].filter({ $0 > 0x20 }) {
            remark = "only the order of fields differs"
        }
        guard changes == nil, values.allSatisfy({ $0.count <= 32 && Secrets.covered($0, of: key) == $0 }) else {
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
