import Base
import NIOCore
import Replica
import Store

/// An answer that is made in steps on the threads of `LongReads`, as its client reads.
///
/// Confined to its loop, hence @unchecked Sendable: a step gets the `Work` as a value, and only carries the reference.
final class LongAnswer: @unchecked Sendable {
    enum Work: Sendable {
        /// A hash, or a transaction whose compares take long.
        case read(PendingRead)
        case stream(AnswerStream)
    }

    enum Step: Sendable {
        case measure(keepBytes: Int)
        case make(maxBytes: Int)
    }

    /// The queue of its loop in which a step waits. Pieces never wait for a step that cannot be interrupted.
    enum Lane: Int, CaseIterable {
        case pieces
        /// Sorts, hashes and compares.
        case whole
    }

    /// One step measures this much: a few milliseconds.
    private static let measuredBytes = 2 << 20

    let token: RequestToken
    /// nil for a list that the member has made.
    let backend: (any Backend)?
    /// The revision of the write that it answers.
    let appliedAt: Revision?
    /// nil while a step runs.
    var work: Work?
    /// Set while a step waits or runs.
    var lane: Lane?
    var hasBegun = false
    /// Its bytes in `AnswerQueue.keptBytes`.
    var countedBytes = 0
    /// The memory of a list, which calls may share.
    var list: MemoryBudget.Reservation?
    /// The memory of a decoded transaction.
    var decoded: MemoryBudget.Reservation?

    /// The snapshot that it has to follow when the running step returns.
    var newer: StoreSnapshot?
    /// The snapshot that it could not leave.
    var pinned: SnapshotAge?
    /// Set if the rest is made ahead of the client, so that its snapshot can go.
    var ahead: MemoryBudget.Reservation?
    /// The looks in a row without progress, and the bytes that waited for the client at the last one.
    var idleLooks = 0
    var bufferedAtLook = 0

    init(_ work: Work, token: RequestToken, backend: (any Backend)?, appliedAt: Revision? = nil) {
        self.work = work
        self.token = token
        self.backend = backend
        self.appliedAt = appliedAt
    }

    /// nil while a step runs, and before the compares are evaluated.
    var stream: AnswerStream? { if case .stream(let stream) = work { stream } else { nil } }

    /// The next bytes for the client.
    func take() -> [UInt8]? {
        guard case .stream(var stream) = work else { return nil }
        work = nil
        defer { work = .stream(stream) }
        return stream.take()
    }

    /// Moves to a snapshot of the same store, now or after the running step.
    func follow(_ snapshot: StoreSnapshot) {
        switch work {
        case nil: newer = snapshot
        case .read(let read): pinned = read.snapshot.age
        case .stream(var stream):
            stream.follow(snapshot)
            work = .stream(stream)
            let now = snapshot.age
            let isOld = stream.age.map { $0.changes < now.changes || $0.compactRevision < now.compactRevision }
            pinned = isOld == true ? stream.age : nil
        }
    }

    /// Runs on a thread of `LongReads`.
    /// - Returns: what is left to do, and the ranges and compares that `/metrics` counts for this step.
    static func run(_ step: Step, _ work: Work, on backend: (any Backend)?) throws(ServiceError) -> (Work, reads: Int) {
        let reader: (any BackendReader)?
        do throws(BackendError) { reader = try backend?.makeReader() } catch {
            throw ServiceError(.internal, "etcdserver: \(error.description)")
        }
        defer { reader?.release() }
        switch (work, step) {
        case (.read(let read), _):
            guard let reader else { preconditionFailure("a read has a backend") }
            let opened = try read.open(reader: reader)
            return (.stream(opened.stream), opened.reads)
        case (.stream(var stream), .measure(let keepBytes)):
            try stream.measure(maxBytes: measuredBytes, keepBytes: keepBytes, reader: reader)
            return (.stream(stream), 0)
        case (.stream(var stream), .make(let maxBytes)):
            try stream.make(maxBytes: maxBytes, reader: reader)
            return (.stream(stream), 0)
        }
    }
}

extension ServiceError {
    /// In the words of gRPC's server. Clients that page look for "larger than max".
    static func tooLarge(_ bytes: Int, max: Int) -> ServiceError {
        ServiceError(.resourceExhausted, "grpc: trying to send message larger than max (\(bytes) vs. \(max))")
    }

    static let appliedPrefix = "etcdserver: the request was applied at revision "

    /// This error as the client of a write gets it, if only the answer has failed. The code is UNKNOWN: no client takes
    /// that for a refusal, or retries it.
    func ofAnswer(appliedAt revision: Revision?) -> ServiceError {
        guard let revision else { return self }
        return ServiceError(
            .unknown, "\(ServiceError.appliedPrefix)\(revision.rawValue), but its answer was not sent: \(message)")
    }
}
