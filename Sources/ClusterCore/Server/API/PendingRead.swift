import Base
import Replica
import Store

/// A read on a snapshot, with all that any thread needs to make its answer.
struct PendingRead: Sendable {
    enum Kind: Sendable {
        case range(RangeRequest)
        case txn(TxnRequest)
        /// The ranges and previous values of a write that was applied.
        case written(WriteAnswer)
        /// nil: of everything.
        case hash(through: Revision?)
    }

    let token: RequestToken
    let kind: Kind
    let snapshot: StoreSnapshot
    let backend: any Backend
    let header: ResponseHeader

    /// A write's answer needs its own snapshot. Other reads can be asked again.
    var isOfWrite: Bool { if case .written = kind { true } else { false } }
    var isHash: Bool { if case .hash = kind { true } else { false } }

    /// The index entries that it visits. Any number above `limit` means "more".
    func steps(limit: Int) -> Int {
        switch kind {
        case .range(let request): snapshot.steps(of: request, limit: limit)
        case .txn(let request): snapshot.steps(of: request, limit: limit)
        case .written(let answer): answer.steps(limit: limit)
        case .hash: limit + 1
        }
    }

    /// Writes the response message.
    /// - Returns: the ranges and compares that `/metrics` counts for it.
    @inline(__always)
    func write(reader: any BackendReader, into buffer: inout AnswerBuffer) throws(ServiceError) -> Int {
        switch kind {
        case .range(let request):
            try snapshot.answer(request, header: header, reader: reader, into: &buffer)
            return 1
        case .txn(let request):
            return try request.compare.count + snapshot.answer(request, header: header, reader: reader, into: &buffer)
        case .written(let answer):
            try answer.write(header: header, reader: reader, into: &buffer)
        case .hash(let revision?):
            ResponseMessage.hashKV(
                header, try snapshot.hashKV(revision: revision, reader: reader), into: &buffer.writer)
        case .hash(nil):
            var header = header
            header.revision = snapshot.revision
            ResponseMessage.hash(header, try snapshot.hashOfEverything(reader: reader), into: &buffer.writer)
        }
        return 0
    }

    /// The error for its client. The client of a write must learn that only the answer has failed.
    func error(_ error: ServiceError) -> ServiceError {
        guard case .written = kind else { return error }
        let revision = snapshot.revision.rawValue
        return ServiceError(
            error.code,
            "etcdserver: the request was applied at revision \(revision), but its answer was not sent: \(error.message)"
        )
    }
}
