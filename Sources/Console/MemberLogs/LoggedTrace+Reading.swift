import Base
import QuarterdeckLedger
import QuarterdeckModel

extension LoggedTrace {
    private static let textLimit = 256
    private static let kinds: [Substring: QuarterdeckModel.CallKind] = [
        "put": .put, "range": .get, "transaction": .txn, "delete_range": .del, "compact": .other,
        "range_streaming": .get,
    ]

    /// - Parameter fields: of the line's JSON. `steps` has its notation.
    /// - Returns: nil for any other line, and for the traces of etcd's own loops.
    package init?(message: String, fields: LogFields) {
        func field(_ name: String) -> String { fields[name] ?? "" }
        guard message == "trace" || message.hasPrefix("trace[") else { return nil }
        // Before etcd 3.7 the message names the operation: `trace[1] put`.
        let operation = message == "trace" ? field("operation") : message
        guard let kind = operation.split(separator: " ").last.flatMap({ Self.kinds[$0] }),
            let took = Self.microseconds(field("duration")[...])
        else { return nil }
        let detail = ForeignText.masked(field("detail"))
        let named = ["{key:", "{range_begin:"].first(where: detail.hasPrefix).map { detail.dropFirst($0.count) } ?? ""
        let key = String(named[..<(named.firstRange(of: "; ")?.lowerBound ?? named.startIndex)].prefix(Self.textLimit))
        // `"trace[1] 'title' {fields} (duration: 1.5ms)"`. etcd 3.7 omits `trace[1]`.
        let steps: [Step] = field("steps").split(separator: ")\"").prefix(Self.stepLimit).compactMap { step in
            let parts = step.split(separator: "'")
            guard parts.count >= 3, let mark = step.ranges(of: "(duration: ").last,
                let took = Self.microseconds(step[mark.upperBound...].prefix { $0 != ")" })
            else { return nil }
            return Step(title: String(parts[1].prefix(Self.textLimit)), microseconds: took)
        }
        self.init(kind: kind, key: key, microseconds: took, steps: steps)
    }

    private static func microseconds(_ text: Substring) -> Int? {
        TimeSpan(goDuration: String(text)).map { Int($0.microseconds).clamped(to: Bounds.count) }
    }
}
