import QuarterdeckLedger

/// etcd's trace of a request that took more than 100 ms. It leaves out the short steps.
package struct LoggedTrace: Hashable, Codable, Sendable {
    package struct Step: Hashable, Codable, Sendable {
        package var title: String
        package var microseconds: Int

        package var duration: TimeSpan { .microseconds(Int64(microseconds)) }
    }

    private static let stepLimit = 8
    private static let textLimit = 256
    private static let kinds: [Substring: CallKind] = [
        "put": .put, "range": .get, "transaction": .txn, "delete_range": .del, "compact": .other,
        "range_streaming": .get,
    ]

    package var kind: CallKind
    /// Empty for a transaction.
    @Masked package var key: String
    package var microseconds: Int
    package var steps: [Step]

    package var duration: TimeSpan { .microseconds(Int64(microseconds)) }

    /// Whether it is the periodic read of a console or a recorder.
    package var isProbe: Bool { key == "quarterdeck/read-check" }

    /// - Parameter fields: of the line's JSON. `steps` has its notation.
    /// - Returns: nil for any other line, and for the traces of etcd's own loops.
    package init?(message: String, fields: [(key: String, value: String)]) {
        func field(_ name: String) -> String { fields.first { $0.key == name }?.value ?? "" }
        guard message == "trace" || message.hasPrefix("trace[") else { return nil }
        // Before etcd 3.7 the message names the operation: `trace[1] put`.
        let operation = message == "trace" ? field("operation") : message
        guard let kind = operation.split(separator: " ").last.flatMap({ Self.kinds[$0] }),
            let took = Self.microseconds(field("duration")[...])
        else { return nil }
        (self.kind, microseconds) = (kind, took)
        let detail = ForeignText.masked(field("detail"))
        let named = ["{key:", "{range_begin:"].first(where: detail.hasPrefix).map { detail.dropFirst($0.count) } ?? ""
        key = String(named[..<(named.firstRange(of: "; ")?.lowerBound ?? named.startIndex)].prefix(Self.textLimit))
        // `"trace[1] 'title' {fields} (duration: 1.5ms)"`. etcd 3.7 omits `trace[1]`.
        steps = field("steps").split(separator: ")\"").prefix(Self.stepLimit).compactMap { step in
            let parts = step.split(separator: "'")
            guard parts.count >= 3, let mark = step.ranges(of: "(duration: ").last,
                let took = Self.microseconds(step[mark.upperBound...].prefix { $0 != ")" })
            else { return nil }
            return Step(title: String(parts[1].prefix(Self.textLimit)), microseconds: took)
        }
    }

    /// Reads a duration of Go below an hour: `12.5µs`, `1.2s`, `1m3s`.
    private static func microseconds(_ text: Substring) -> Int? {
        let scales: [Substring: Double] = ["ns": 0.001, "µs": 1, "ms": 1_000, "s": 1e6, "m": 6e7]
        var (rest, sum) = (text, 0.0)
        repeat {
            let digits = rest.prefix { $0.isNumber || $0 == "." }
            let unit = rest[digits.endIndex...].prefix { !$0.isNumber }
            guard let value = Double(digits), let scale = scales[unit] else { return nil }
            sum += value * scale
            rest = rest[unit.endIndex...]
        } while !rest.isEmpty
        return Bounds.count(sum)
    }

    var bounded: LoggedTrace {
        var result = self
        result.microseconds = microseconds.clamped(to: Bounds.count)
        result.steps = steps.prefix(Self.stepLimit).map {
            Step(title: $0.title, microseconds: $0.microseconds.clamped(to: Bounds.count))
        }
        return result
    }
}
