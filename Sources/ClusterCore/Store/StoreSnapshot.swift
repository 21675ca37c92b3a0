import Base

/// The store at one moment: reads at its revision, or at any older one down to the compact revision, go on working whatever
/// the store does meanwhile. Any thread may use it; each read needs a `BackendReader` of that thread, refreshed after the
/// snapshot was taken.
///
/// A snapshot is to be used and let go: while it lives, a later compaction prunes but deletes nothing from the backend.
public struct StoreSnapshot: Sendable {
    public let revision: Revision
    /// Reads below fail with `.compacted`; -1: never compacted.
    public let compactRevision: Revision
    let index: KeyIndex
    let overlay: Overlay
    /// Keeps physical deletion away from what this snapshot may read. nil for views that the store uses by itself.
    let epoch: SnapshotEpoch?

    /// Number of keys alive.
    public var keyCount: Int { index.liveCount }

    /// All options of §4.1. Errors: `.futureRev`, `.compacted`; `.internal` when the backend fails.
    public func range(_ request: RangeRequest, reader: any BackendReader) throws(ServiceError) -> RangeResult {
        do throws(ReadFault) { return try evaluateRange(request, reader: reader) } catch { throw error.serviceError }
    }

    /// `range` and `RangeResult.encode` in one pass: values go from the overlay or the backend straight into `writer`.
    /// The header's revision is the snapshot's. On a throw `writer` is as before.
    public func rangeEncoded(
        _ request: RangeRequest, header: ResponseHeader, reader: any BackendReader, into writer: inout ByteWriter
    ) throws(ServiceError) {
        let start = writer.bytes.count
        var buffer = AnswerBuffer()
        swap(&buffer.writer, &writer)
        defer { swap(&buffer.writer, &writer) }
        do throws(ReadFault) {
            try write(request, header: header, reader: reader, into: &buffer)
        } catch {
            buffer.writer.bytes.removeSubrange(start...)
            throw error.serviceError
        }
    }
}

/// Why a read did not succeed.
enum ReadFault: Error {
    /// The request's fault: an answer for the client.
    case service(ServiceError)
    /// The disk's fault, or a change that should be there is not.
    case backend(BackendError)

    var serviceError: ServiceError {
        switch self {
        case .service(let error): error
        case .backend(let error): ServiceError(.internal, "etcdserver: \(error.description)")
        }
    }
}

extension StoreSnapshot {
    /// `withValue` for this change comes soon.
    @inline(__always)
    func expectValue(_ change: StoredChange, _ reader: any BackendReader) {
        if let first = overlay.first, !(change < first) { return }
        withChangeKey(change) { reader.expect(.key, $0) }
    }

    /// Lends the stored bytes of `change`.
    @inline(__always)
    func withValue<R>(
        _ change: StoredChange, _ reader: any BackendReader, _ body: (UnsafeRawBufferPointer) -> R
    ) throws(ReadFault) -> R {
        if let slot = overlay.find(change) { return slot.withValue(body) }
        var result: R?
        var failure: BackendError?
        withChangeKey(change) { key in
            do throws(BackendError) { _ = try reader.lend(.key, key) { result = body($0) } } catch { failure = error }
        }
        if let failure { throw .backend(failure) }
        guard let result else {
            throw .backend(BackendError(operation: "read", code: 0, message: "revision \(change.main).\(change.sub) is missing"))
        }
        return result
    }
}
