import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem

/// Reads the pages of the index. The screen chooses their ranges and sizes.
extension KeyReader {
    /// The search for the end of a range stops when it has so many keys, or after so many round trips.
    private static let enoughLastKeys: Int64 = 200
    private static let roundLimit = 32
    /// The bytes of a name at which one round cuts the range.
    private static let cutDepth = 16

    func loadNames(_ id: RequestID, _ request: NameRequest, isOld: Bool = false) async {
        do {
            // After a refusal the scope reports the readable ranges, and the screen requests those.
            let page = try await within { _ in try await self.page(request, isOld: isOld) }
            mailbox.post(.names(id, .page(page)))
        } catch is CancellationError {
            return
        } catch {
            mailbox.post(.names(id, .failed(errorText(error))))
        }
    }

    private func page(_ request: NameRequest, isOld: Bool) async throws -> NamePage {
        var query = RangeQuery(request.bounds.range, revision: request.revision, isSerializable: isOld, keysOnly: true)
        (query.limit, query.countOnly) = (request.isFromEnd ? 1 : Int64(request.limit), request.limit == 0)
        var result = try await source.range(query)
        let count = result.count
        if query.revision == 0 { query.revision = result.header.revision }
        var start: [UInt8]?
        if request.isFromEnd, result.more, let first = result.kvs.first?.key {
            start = try await startOfLastKeys(of: request, from: first, query)
            query.range = KeyBounds(start: start ?? first, end: request.bounds.end).range
            query.limit = Int64(request.limit)
            result = try await source.range(query)
        }
        let keys = result.kvs.map { KeySummary($0, valueSize: nil) }
        let page = NamePage(keys, of: request.bounds, count: count, isFromEnd: start != nil, at: query.revision)
        // The screen would request such a page again and again.
        guard page.covered != nil || query.countOnly, !result.more || query.countOnly || page.rest != nil else {
            throw CommandFailure(description: "the server's count of keys contradicts its list")
        }
        return page
    }

    /// etcd reads and sorts a whole range to return its last keys. So each round counts pieces of the range in
    /// parallel, and continues in the last piece that is too large. nil: no such start was found.
    private func startOfLastKeys(of request: NameRequest, from first: [UInt8], _ query: RangeQuery) async throws
        -> [UInt8]?
    {
        var range = KeyBounds(start: first, end: request.bounds.end)
        var found: (start: [UInt8]?, count: Int64) = (nil, 0)
        for _ in 0..<Self.roundLimit where found.count < min(Self.enoughLastKeys, Int64(request.limit)) {
            let pieces = Self.pieces(of: range)
            let results = try await pieces.concurrentMap(width: pieces.count) { [source] piece in
                var query = query
                query.range = piece.range
                return try await source.range(query)
            }
            var large: KeyBounds?
            for (piece, result) in zip(pieces, results).reversed() where large == nil {
                guard let key = result.kvs.first?.key, piece.contains(key) else { continue }
                if (1...Int64(request.limit)).contains(result.count), found.count + result.count <= request.limit {
                    found = (key, found.count + result.count)
                } else {
                    large = KeyBounds(start: key, end: piece.end)
                }
            }
            guard let large else { break }
            range = large
        }
        return found.start
    }

    /// Cuts a range that begins with a key where other keys probably differ from that one.
    private static func pieces(of range: KeyBounds) -> [KeyBounds] {
        let (first, end) = (range.start, range.end ?? [])
        let shared = KeyAccess.sharedPrefix(range).count
        var cuts = [first, first + [0]]
        for length in shared + 1...shared + cutDepth {
            cuts += [KeyRange.prefixEnd(Array(first.prefix(length))) ?? first, Array(end.prefix(length))]
        }
        // Digits and letters are near each other.
        for step in Array(2...9) + [12, 16, 20, 32, 48, 64, 96, 128, 192] where shared < first.count {
            if let byte = UInt8(exactly: Int(first[shared]) + step) { cuts.append(first[..<shared] + [byte]) }
        }
        let starts = Set(cuts.filter(range.contains).map { Key($0) }).sorted().map(\.bytes)
        return starts.indices.map { KeyBounds(start: starts[$0], end: starts.dropFirst($0 + 1).first ?? range.end) }
    }
}
