import Base
import QuarterdeckWire

extension EtcdClient {
    /// The newest version of one key; nil when it does not exist.
    public func get(_ key: String, options: CallOptions = CallOptions()) async throws -> KeyValue? {
        try await range(RangeQuery(.single(Key(key))), options: options).kvs.first
    }

    /// The newest version of one key; nil when it does not exist.
    public func get(_ key: [UInt8], options: CallOptions = CallOptions()) async throws -> KeyValue? {
        try await range(RangeQuery(.single(Key(key))), options: options).kvs.first
    }

    /// Reads keys, all as they were at one revision. Throws `EtcdError.service(.compacted)` when the query names a revision that is gone.
    public func range(_ query: RangeQuery, options: CallOptions = CallOptions()) async throws -> RangeResult {
        try core.configuration.keyGuard?.check(query.range)
        var writer = ByteWriter(capacity: 64)
        query.encode(into: &writer)
        let answer = try await unary(.range, writer.bytes, options: options)
        return try decode(answer, RangeResult.decode)
    }

    /// The keys of a range in pages of `pageSize`, all at one revision: the first page's, unless the query names one.
    /// The query's order and limit are not used.
    public func pages(_ query: RangeQuery, pageSize: Int64 = 1_000, options: CallOptions = CallOptions()) -> RangePages {
        RangePages(client: self, query: query, pageSize: max(pageSize, 1), options: options)
    }

    /// Writes a key. Throws `EtcdError.service(.leaseNotFound)` when its lease is gone. After a broken connection it may have been written.
    @discardableResult
    public func put(_ command: PutCommand, options: CallOptions = CallOptions()) async throws -> PutResult {
        try core.configuration.keyGuard?.check(.single(Key(command.key)))
        var writer = ByteWriter(capacity: 32 + command.key.count + command.value.count)
        command.encode(into: &writer)
        let answer = try await unary(.put, writer.bytes, options: options)
        return try decode(answer, PutResult.decode)
    }

    /// Writes a key.
    @discardableResult
    public func put(_ key: [UInt8], _ value: [UInt8], lease: LeaseID = .none, options: CallOptions = CallOptions()) async throws -> PutResult {
        try await put(PutCommand(key, value, lease: lease), options: options)
    }

    /// Writes a key that is text, and any bytes as its value.
    @discardableResult
    public func put(_ key: String, _ value: [UInt8], lease: LeaseID = .none, options: CallOptions = CallOptions()) async throws -> PutResult {
        try await put(Array(key.utf8), value, lease: lease, options: options)
    }

    /// Writes a key, both as text.
    @discardableResult
    public func put(_ key: String, _ value: String, lease: LeaseID = .none, options: CallOptions = CallOptions()) async throws -> PutResult {
        try await put(PutCommand(Array(key.utf8), Array(value.utf8), lease: lease), options: options)
    }

    /// Deletes a range of keys. It is no error when there is none.
    @discardableResult
    public func delete(_ command: DeleteCommand, options: CallOptions = CallOptions()) async throws -> DeleteResult {
        try core.configuration.keyGuard?.check(command.range)
        var writer = ByteWriter(capacity: 64)
        command.encode(into: &writer)
        let answer = try await unary(.deleteRange, writer.bytes, options: options)
        return try decode(answer, DeleteResult.decode)
    }

    /// Deletes one key. It is no error when it does not exist.
    @discardableResult
    public func delete(_ key: String, options: CallOptions = CallOptions()) async throws -> DeleteResult {
        try await delete(DeleteCommand(.single(Key(key))), options: options)
    }

    /// Compares, and then writes and reads, as one step that nothing comes between. A comparison that does not hold is no error: see `succeeded` in the result.
    public func txn(_ transaction: Transaction, options: CallOptions = CallOptions()) async throws -> TransactionResult {
        try core.configuration.keyGuard?.check(transaction)
        var writer = ByteWriter(capacity: 256)
        transaction.encode(into: &writer)
        let answer = try await unary(.txn, writer.bytes, options: options)
        return try decode(answer) { (reader) throws(DecodingFault) in try TransactionResult.decode(&reader) }
    }

    /// Forgets the history before `revision`.
    /// - Parameter isPhysical: answer only after it is gone from the disk too.
    @discardableResult
    public func compact(_ revision: Revision, isPhysical: Bool = false, options: CallOptions = CallOptions()) async throws -> ResponseHeader {
        var request = PBCompactionRequest()
        request.revision = revision.rawValue
        request.physical = isPhysical
        return ResponseHeader(try await call(.compact, request, PBCompactionResponse.self, options).header)
    }
}

/// The pages of a range, fetched as they are asked for. The first fails as a call does. Later ones wait while the cluster is away, for up to a minute.
public struct RangePages: AsyncSequence, Sendable {
    /// One page.
    public typealias Element = RangeResult
    let client: EtcdClient
    let query: RangeQuery
    let pageSize: Int64
    let options: CallOptions

    /// Begins with the first page.
    public func makeAsyncIterator() -> Iterator { Iterator(pages: self, next: query) }

    /// Fetches the pages.
    public struct Iterator: AsyncIteratorProtocol {
        let pages: RangePages
        /// nil after the last page.
        var next: RangeQuery?

        init(pages: RangePages, next: RangeQuery) {
            self.pages = pages
            var first = next
            first.order = .none
            first.target = .key
            first.limit = pages.pageSize
            self.next = first
        }

        /// Fetches the next page; nil after the last. Throws `EtcdError.service(.compacted)` when the revision of the first page has been compacted since.
        public mutating func next() async throws -> RangeResult? {
            guard var query = next else { return nil }
            let result = try await page(query)
            next = nil
            if result.more, let last = result.kvs.last {
                query.revision = query.revision == .zero ? result.header.revision : query.revision
                let start = Key(last.key + [0])
                switch query.range {
                case .single: return result
                case .bounded(_, let end): query.range = .bounded(start: start, end: end)
                case .from: query.range = .from(start)
                }
                next = query
            }
            return result
        }

        private func page(_ query: RangeQuery) async throws -> RangeResult {
            let isFirst = query.revision == pages.query.revision && query.range == pages.query.range
            let end = ContinuousClock.now + .seconds(60)
            var failures = 0
            while true {
                do {
                    return try await pages.client.range(query, options: pages.options)
                } catch let error as EtcdError where error.isAccident && !isFirst && ContinuousClock.now < end {
                    failures += 1
                    try await pages.client.pause(after: failures)
                }
            }
        }
    }
}
