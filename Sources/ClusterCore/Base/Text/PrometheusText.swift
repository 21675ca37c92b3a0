/// Writes Prometheus' text format 0.0.4.
package struct PrometheusText: Sendable {
    package enum Kind: String, Sendable { case counter, gauge, histogram, summary, untyped }

    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    package private(set) var text = ""

    package init(capacityBytes: Int = 0) { text.reserveCapacity(capacityBytes) }

    /// Begins a family. Its series must follow at once.
    package mutating func describe(_ name: String, _ help: String, _ kind: Kind) {
        if !help.isEmpty { text += "# HELP \(name) \(help)\n" }
        text += "# TYPE \(name) \(kind.rawValue)\n"
    }

    /// - Parameters:
    ///   - labels: as they are written between the braces.
    ///   - more: further labels, with the comma before them.
    package mutating func line(_ name: String, _ labels: String, more: String = "", _ value: String) {
        text += name
        if !labels.isEmpty {
            text += "{"
            text += labels
            text += more
            text += "}"
        }
        text += " "
        text += value
        text += "\n"
    }

    /// The series of a histogram.
    /// - Parameter counts: one for each bound, and one for larger values.
    package mutating func buckets(
        _ name: String, _ labels: String, bounds: [String], _ counts: some BidirectionalCollection<UInt64>, sum: Double
    ) {
        let prefix = labels.isEmpty ? "" : labels + ","
        var total: UInt64 = 0
        for (bound, count) in zip(bounds + ["+Inf"], counts) {
            total += count
            line("\(name)_bucket", "\(prefix)le=\"\(bound)\"", "\(total)")
        }
        line("\(name)_sum", labels, "\(sum)")
        line("\(name)_count", labels, "\(total)")
    }

    package static func number(_ value: Double) -> String {
        if value.isNaN { return "NaN" }
        if value.isInfinite { return value > 0 ? "+Inf" : "-Inf" }
        return value == value.rounded() && abs(value) < 1e15 ? String(Int64(value)) : String(value)
    }

    /// The value of a label with escapes, without its quotes. Invalid UTF-8 becomes U+FFFD.
    package static func escaped(_ bytes: some Sequence<UInt8>) -> String {
        var result: [UInt8] = []
        for byte in bytes {
            switch byte {
            case UInt8(ascii: "\\"), UInt8(ascii: "\""): result += [UInt8(ascii: "\\"), byte]
            case 10: result += #"\n"#.utf8
            default: result.append(byte)
            }
        }
        return String(decoding: result, as: UTF8.self)
    }
}
