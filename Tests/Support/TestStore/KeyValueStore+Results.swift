import Base

@testable import Store

extension KeyValueStore {
    /// §4.2. `reader` is as for `apply`, and is also used for prev_kv.
    public func put(
        _ request: PutRequest, reader: any BackendReader, leaseExists: (LeaseID) -> Bool
    ) throws(ServiceError) -> PutResult {
        guard case .put(let result) = try result(of: .put(request), reader, leaseExists) else {
            preconditionFailure("a put has another result")
        }
        return result
    }

    /// §4.3. `reader` as for `put`; it is used only for prev_kv.
    public func deleteRange(_ request: DeleteRangeRequest, reader: any BackendReader) throws(ServiceError)
        -> DeleteRangeResult
    {
        guard case .deleteRange(let result) = try result(of: .deleteRange(request), reader, { _ in true }) else {
            preconditionFailure("a deletion has another result")
        }
        return result
    }

    /// §4.4. `reader` as for `put`; it is used for VALUE compares, ranges, prev_kv and ignore_value.
    /// Errors, without effect: `.keyNotFound`, `.leaseNotFound`, `.futureRev`, `.compacted`.
    public func txn(
        _ request: TxnRequest, reader: any BackendReader, leaseExists: (LeaseID) -> Bool
    ) throws(ServiceError) -> TxnResult {
        guard case .txn(let result) = try result(of: .txn(request), reader, leaseExists) else {
            preconditionFailure("a transaction has another result")
        }
        return result
    }

    private func result(
        of request: WriteRequest, _ reader: any BackendReader, _ leaseExists: (LeaseID) -> Bool
    ) throws(ServiceError) -> OpResult {
        let answer = try apply(request, isAnswered: true, reader: reader, leaseExists: leaseExists)
        do throws(ReadFault) { return try answer.result(reader: reader) } catch { throw report(error) }
    }

    /// Returns the resulting revision, which stays when no key was alive.
    @discardableResult
    public func deleteKeys(_ keys: [Key]) -> Revision {
        deleteKeys(keys, sink: nil)
        return revision
    }
}

extension WriteAnswer {
    /// The answer as a value, however large it is.
    func result(reader: any BackendReader) throws(ReadFault) -> OpResult { try result(of: outcome, reader) }

    private func result(of outcome: Outcome, _ reader: any BackendReader) throws(ReadFault) -> OpResult {
        switch outcome {
        case .none: return .none
        case .range(let read): return .range(try read.store.evaluateRange(read.request, reader: reader))
        case .put(let revision, let previous):
            guard let previous, let after else { return .put(PutResult(revision: revision)) }
            let value = try after.withValue(previous, reader) { [UInt8]($0) }
            return .put(PutResult(revision: revision, previous: value))
        case .deleteRange(let revision, let deleted, let previous):
            var result = DeleteRangeResult(revision: revision, deleted: deleted)
            if let previous {
                var buffer = AnswerBuffer()
                try previous.store.writeValues(of: previous.request.range, field: 3, reader: reader, into: &buffer)
                result.previous = EncodedKeyValues(bytes: buffer.writer.bytes, count: Int(deleted))
            }
            return .deleteRange(result)
        case .txn(let revision, let succeeded, let outcomes):
            var responses: [OpResult] = []
            for inner in outcomes { responses.append(try result(of: inner, reader)) }
            return .txn(TxnResult(revision: revision, succeeded: succeeded, responses: responses))
        }
    }
}

extension StoreSnapshot {
    /// A transaction that holds only ranges (`TxnRequest.isReadOnly`). Errors as for `range`.
    public func readOnlyTxn(_ request: TxnRequest, reader: any BackendReader) throws(ServiceError) -> TxnResult {
        precondition(request.isReadOnly, "a transaction that writes was routed as read-only")
        do throws(ReadFault) {
            let path = try choosePath(request, reader: reader)
            try checkRanges(request, path)
            let ops = path[0] ? request.success : request.failure
            var responses: [OpResult] = []
            responses.reserveCapacity(ops.count)
            for case .range(let range) in ops { responses.append(.range(try evaluateRange(range, reader: reader))) }
            return TxnResult(revision: revision, succeeded: path[0], responses: responses)
        } catch {
            throw error.serviceError
        }
    }

    /// The history with only these two limits.
    public func history(
        of ranges: [KeyRange], from: Revision, through: Revision, maxRevisions: Int = 1_000, maxBytes: Int = 1 << 20,
        reader: any BackendReader
    ) throws(ServiceError) -> HistoryPage {
        let limits = WatchHistoryLimits(revisions: maxRevisions, bytes: maxBytes)
        return try history(of: ranges, from: from, through: through, limits: limits, reader: reader)
    }
}
