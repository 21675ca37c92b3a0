import Base

/// The answer to a write that was applied. Its ranges and previous values are not read yet: any thread can read them
/// later, and gets what the transaction saw. Until then a compaction deletes nothing that they need.
package struct WriteAnswer: Sendable {
    /// A range, and the store as it was at that point of the transaction.
    final class Read: Sendable {
        let request: RangeRequest
        let store: StoreSnapshot

        init(_ request: RangeRequest, on store: StoreSnapshot) {
            self.request = request
            self.store = store
        }
    }

    enum Outcome: Sendable {
        case none
        case range(Read)
        case put(Revision, previous: StoredChange?)
        case deleteRange(Revision, deleted: Int64, previous: Read?)
        case txn(Revision, succeeded: Bool, [Outcome])
    }

    let outcome: Outcome
    private let state: State?

    /// An object keeps the answer small. Most answers have none, and each is copied several times.
    private final class State: Sendable {
        let store: StoreSnapshot

        init(_ store: StoreSnapshot) { self.store = store }
    }

    init(outcome: Outcome, after: StoreSnapshot?) {
        self.outcome = outcome
        state = after.map(State.init)
    }

    /// The store after the write. nil if the answer has no reads.
    package var after: StoreSnapshot? { state?.store }
    package var hasReads: Bool { state != nil }

    /// The operations of the branch that a transaction took. 1 for any other request.
    package var operations: Int { if case .txn(_, _, let outcomes) = outcome { outcomes.count } else { 1 } }

    /// The index entries that the reads visit. Any number above `limit` means "more".
    package func steps(limit: Int) -> Int { steps(of: outcome, limit: limit) }

    private func steps(of outcome: Outcome, limit: Int) -> Int {
        switch outcome {
        case .none, .put, .deleteRange(_, _, nil): 1
        case .range(let read), .deleteRange(_, _, let read?): read.store.steps(of: read.request, limit: limit)
        case .txn(_, _, let outcomes): outcomes.reduce(0) { $0 > limit ? $0 : $0 + steps(of: $1, limit: limit - $0) }
        }
    }

    /// Writes the response message. The header's revision is the write's.
    /// - Parameter reader: must have been refreshed after the write. It is not used if there are no reads.
    package func write(
        header: ResponseHeader, reader: any BackendReader, into buffer: inout AnswerBuffer
    ) throws(ServiceError) {
        do throws(ReadFault) {
            if case .txn(let revision, _, _) = outcome { header.at(revision).encodeAsField(into: &buffer.writer) }
            try write(outcome, header, reader, &buffer)
        } catch {
            throw error.serviceError
        }
    }

    /// The fields of an operation's response. A transaction's header is left to the caller.
    private func write(
        _ outcome: Outcome, _ header: ResponseHeader, _ reader: any BackendReader, _ buffer: inout AnswerBuffer
    ) throws(ReadFault) {
        switch outcome {
        case .none: break
        case .range(let read):
            try read.store.write(read.request, header: header, reader: reader, into: &buffer)
        case .put(let revision, let previous):
            header.at(revision).encodeAsField(into: &buffer.writer)
            guard let previous, let after else { break }
            try after.withValue(previous, reader) { buffer.writer.writeEncodedMessage(2, $0) }
        case .deleteRange(let revision, let deleted, let previous):
            header.at(revision).encodeAsField(into: &buffer.writer)
            buffer.writer.writeField(2, deleted)
            guard let previous else { break }
            try previous.store.writeValues(of: previous.request.range, field: 3, reader: reader, into: &buffer)
        case .txn(_, let succeeded, let outcomes):
            buffer.writer.writeField(2, succeeded)
            for inner in outcomes {
                try buffer.checkpoint()
                let response = buffer.beginMessage(3)
                if let field = inner.field {
                    let body = buffer.beginMessage(field)
                    // The header of a nested transaction is present and empty. (etcd-api.md A.3)
                    if case .txn = inner { buffer.writer.writeMessage(1) { _ in } }
                    try write(inner, ResponseHeader(), reader, &buffer)
                    buffer.endMessage(body)
                }
                buffer.endMessage(response)
            }
        }
    }
}

extension WriteAnswer.Outcome {
    /// Its field in a `ResponseOp`.
    var field: UInt32? {
        switch self {
        case .none: nil
        case .range: 1
        case .put: 2
        case .deleteRange: 3
        case .txn: 4
        }
    }
}
