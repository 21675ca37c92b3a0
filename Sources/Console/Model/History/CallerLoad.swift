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
    /// `get`, `put` or `del`.
    public var operation: String
    /// As etcd prints it.
    public var key: String
    /// The size of its value or of its answer.
    public var bytes: Int64
    /// The caller's address, without its port. nil: this line does not have it.
    public var caller: String?

    package init(operation: String, key: String, bytes: Int64, caller: String?) {
        self.operation = operation
        self.key = key
        self.bytes = bytes
        self.caller = caller
    }
}
