import Base
import Client
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckWire

/// Writes for `make-mirror`, and stops if the destination has lost earlier writes.
///
/// Each transaction requires that the last put is still there, so the usual case needs no further request.
struct MirrorDestination {
    private struct Put {
        var key: [UInt8]
        var revision: Int64
        /// The mirror itself has deleted the key since.
        var isDeleted = false
    }

    private let client: EtcdClient
    private var lastPut: Put?
    private var known = ClusterFingerprint()
    /// A comparison needs the permission to read. Without it, only the headers of responses are checked.
    private var mayRead = true

    init(_ client: EtcdClient) { self.client = client }

    mutating func commit(_ operations: [PBRequestOp]) async throws {
        let header = try await write(operations)
        let found = ClusterFingerprint(cluster: ClusterID(header.clusterID), revision: Revision(header.revision))
        if let reason = found.difference(from: known) { throw Self.replaced(reason) }
        known = found
        for operation in operations {
            if case .requestPut(let put)? = operation.request {
                lastPut = Put(key: Array(put.key), revision: header.revision)
            } else if lastPut?.key == Array(operation.requestDeleteRange.key) {
                lastPut?.isDeleted = true
            }
        }
    }

    private mutating func write(_ operations: [PBRequestOp]) async throws -> PBResponseHeader {
        var request = PBTxnRequest()
        request.success = operations
        if mayRead, let put = lastPut {
            do {
                if let header = try await send(request, ifUnchanged: put) { return header }
                guard try await isInHistory(put) else {
                    throw Self.replaced("it does not have the mirror's write of revision \(put.revision)")
                }
            } catch let error as EtcdError where error.isService(.permissionDenied) {
                mayRead = false
            }
        }
        return try await client.call(.txn, request, PBTxnResponse.self).header
    }

    /// - Returns: nil: the key has changed, and nothing was written.
    private func send(_ request: PBTxnRequest, ifUnchanged put: Put) async throws -> PBResponseHeader? {
        guard !put.isDeleted else { return nil }
        var request = request
        var compare = PBCompare()
        compare.key = .init(put.key)
        compare.target = .mod
        compare.modRevision = put.revision
        request.compare = [compare]
        let response = try await client.call(.txn, request, PBTxnResponse.self)
        return response.succeeded ? response.header : nil
    }

    /// Another client may have changed the key, which is legal.
    private func isInHistory(_ put: Put) async throws -> Bool {
        do {
            return try await modRevision(of: put.key, at: put.revision) == put.revision
        } catch let error as EtcdError where error.isService(.futureRev) {
            return false
        } catch let error as EtcdError where error.isService(.compacted) {
            // A restore with --mark-compacted leaves an older version of the key, or none.
            guard let now = try await modRevision(of: put.key, at: 0) else { return put.isDeleted }
            return now > put.revision
        }
    }

    private func modRevision(of key: [UInt8], at revision: Int64) async throws -> Int64? {
        let query = RangeQuery(.single(Key(key)), revision: Revision(revision), keysOnly: true)
        return try await client.range(query).kvs.first?.modRevision.rawValue
    }

    private static func replaced(_ reason: String) -> Failure {
        let advice = "Start make-mirror again without --rev to copy all keys"
        return Failure(.error, "the destination may have been restored or replaced: \(reason). \(advice)")
    }
}
