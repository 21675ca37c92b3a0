import QuarterdeckLedger

/// The calls of one kind that one caller made on one prefix, during a span of time.
public struct CallerLoad: Hashable, Codable, Sendable {
    public enum Source: String, Hashable, Codable, Sendable {
        /// The ledger of clients, which counts every call.
        case ledger
        /// etcd's log, which has only the slow calls.
        case log
    }

    public var source: Source
    public var from: Moment
    public var until: Moment
    /// As the ledger names it: `get`, `put`, `txn`, `watch`, `grant`.
    public var operation: String
    /// In the notation of `KeyNotation`.
    public var prefix: String
    /// A program or an address. nil: not known.
    public var caller: String?
    public var calls: Int64
    /// Of requests and answers.
    public var bytes: Int64

    package init(
        _ source: Source, during span: ClosedRange<Moment>, operation: String, prefix: String, caller: String?,
        calls: Int64, bytes: Int64
    ) {
        self.source = source
        from = span.lowerBound
        until = span.upperBound
        self.operation = operation
        self.prefix = prefix
        self.caller = caller
        self.calls = calls
        self.bytes = bytes
    }

    var bounded: CallerLoad {
        CallerLoad(
            source, during: from.bounded...max(from, until).bounded, operation: operation, prefix: prefix,
            caller: caller, calls: calls.boundedCount, bytes: bytes.boundedCount)
    }
}

/// A request that etcd has logged as slow.
public struct LoggedRequest: Hashable, Codable, Sendable {
    /// With its escapes, which take four bytes for one.
    private static let longestKeyBytes = 800
    private static let controls: [UInt8: UInt8] = [UInt8(ascii: "n"): 10, UInt8(ascii: "r"): 13, UInt8(ascii: "t"): 9]

    /// `get`, `put` or `del`.
    public var operation: String
    /// As etcd prints it.
    public var key: String
    /// The size of its value or of its answer.
    public var bytes: Int64
    /// The caller's address, without its port. nil: this line does not have it.
    public var caller: String?

    /// Reads the fields `request`, `response` and `remote` of etcd's warnings, or the text of earlier releases.
    /// - Parameter text: the whole line, without JSON's escapes.
    /// - Returns: nil for any other line.
    package init?(_ text: String) {
        var plain = ForeignText.masked(text)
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
        key = String(decoding: quoted.prefix(Self.longestKeyBytes), as: UTF8.self)
        // The key's own text must not count as a field.
        plain.removeSubrange(quoted.startIndex..<quoted.endIndex)
        func value(after marks: String..., until isEnd: (Character) -> Bool) -> String? {
            marks.lazy.compactMap { plain.firstRange(of: $0) }.first.map { mark in
                String(plain[mark.upperBound...].prefix(200).prefix { !isEnd($0) })
            }
        }
        let size = value(after: "value_size:", until: { !$0.isNumber })
        // etcd does not print a size of 0.
        if size != nil || plain.contains("put:<") || plain.contains("KV/Put") {
            operation = "put"
            bytes = size.flatMap { Int64($0) }?.boundedCount ?? 0
        } else {
            operation = plain.contains("delete_range") || plain.contains("DeleteRange") ? "del" : "get"
            let size = value(after: "response size=", " size:", until: { !$0.isNumber })
            bytes = size.flatMap { Int64($0) }?.boundedCount ?? 0
        }
        caller = value(after: "remote=", until: \.isWhitespace).flatMap { remote in
            remote.lastIndex(of: ":").map { String(remote[..<$0]) }
        }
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

    /// Whether a message of etcd's is about a slow request.
    package static func isSubject(of message: String) -> Bool {
        message == "request stats" || message.contains("took too long")
    }
}
