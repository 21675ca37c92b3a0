import QuarterdeckLedger
import QuarterdeckModel

extension LoggedRequest {
    /// With its escapes, which take four bytes for one.
    private static let longestKeyBytes = 800
    private static let controls: [UInt8: UInt8] = [UInt8(ascii: "n"): 10, UInt8(ascii: "r"): 13, UInt8(ascii: "t"): 9]

    /// Reads the fields `request`, `response` and `remote` of etcd's warnings, or the text of earlier releases.
    /// - Parameter text: the whole line, without JSON's escapes.
    /// - Returns: nil for any other line.
    init?(message: String, _ text: @autoclosure () -> String) {
        guard message == "request stats" || message.contains("took too long") else { return nil }
        var plain = ForeignText.masked(text())
        // Releases before 3.5 quote the whole request once more.
        if let mark = plain.firstRange(of: "key:"), plain[mark.upperBound...].hasPrefix("\\\"") {
            plain = String(decoding: Self.unescaped(plain.utf8), as: UTF8.self)
        }
        guard let start = plain.firstRange(of: "key:\"")?.upperBound else { return nil }
        var isEscaped = false
        let quoted = plain.utf8[start...].prefix { byte in
            defer { isEscaped = !isEscaped && byte == UInt8(ascii: "\\") }
            return isEscaped || byte != UInt8(ascii: "\"")
        }
        let key = String(decoding: quoted.prefix(Self.longestKeyBytes), as: UTF8.self)
        // The key's own text must not count as a field.
        plain.removeSubrange(quoted.startIndex..<quoted.endIndex)
        func value(after marks: String..., until isEnd: (Character) -> Bool) -> String? {
            marks.lazy.compactMap { plain.firstRange(of: $0) }.first.map { mark in
                String(plain[mark.upperBound...].prefix(200).prefix { !isEnd($0) })
            }
        }
        let valueSize = value(after: "value_size:", until: { !$0.isNumber })
        // etcd does not print a size of 0.
        let isPut = valueSize != nil || plain.contains("put:<") || plain.contains("KV/Put")
        let isDeletion = plain.contains("delete_range") || plain.contains("DeleteRange")
        let size = isPut ? valueSize : value(after: "response size=", " size:", until: { !$0.isNumber })
        let caller = value(after: "remote=", until: \.isWhitespace).flatMap { remote in
            remote.lastIndex(of: ":").map { String(remote[..<$0]) }
        }
        self.init(
            operation: isPut ? "put" : isDeletion ? "del" : "get", key: key,
            bytes: size.flatMap { Int64($0) }?.boundedCount ?? 0, caller: caller)
    }

    /// The key without the escapes of protobuf's text format.
    package var keyBytes: [UInt8] { Self.unescaped(key.utf8) }

    private static func unescaped(_ text: some Collection<UInt8>) -> [UInt8] {
        var result: [UInt8] = []
        var rest = Array(text)[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "\\") else {
                result.append(byte)
                continue
            }
            if rest.count >= 3, let octal = UInt8(String(decoding: rest.prefix(3), as: UTF8.self), radix: 8) {
                result.append(octal)
                rest = rest.dropFirst(3)
            } else if let letter = rest.popFirst() {
                result.append(controls[letter] ?? letter)
            }
        }
        return result
    }
}
