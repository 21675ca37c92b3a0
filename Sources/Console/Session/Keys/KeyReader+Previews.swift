import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckValues

/// Summaries of values. etcd cannot send a part of a value, so values are read a few at a time and dropped at once.
extension KeyReader {
    /// The first values show how many of the others fit into one round trip.
    private static let parallelReads = 4...64
    private static let roundTripBytes = 256 << 10
    /// A directory with more bytes of values does not become a table.
    private static let tableLimitBytes = 16 << 20
    private static let firstPageLimit: Int64 = 4
    /// The first documents decide whether the others are read.
    private static let sampleCount = 60

    func load(_ command: PreviewCommand, isOld: Bool = false) async {
        let news: PreviewNews
        switch command {
        case .values(let id, let keys, let revision):
            let previews = await previews(of: keys, isOld: isOld) { _ in revision }
            news = .values(id, previews)
        case .versions(let id, let revisions):
            let previews = await previews(of: revisions.keys.sorted(), isOld: isOld) { revisions[$0] ?? .zero }
            news = .values(id, previews)
        case .table(let id, let prefix, let names, let separator, let revision):
            let query = RangeQuery(.prefix(prefix), revision: revision, isSerializable: isOld)
            // The list of children is still right if the table cannot be read.
            let keys = try? await tableKeys(query, names, below: prefix, separator: separator)
            news = .table(id, keys ?? [])
        case .endTable: return
        case .pairs(let id, let keys, let point):
            let pairs = await pairs(of: keys, with: point)
            news = .pairs(id, pairs)
        }
        if !Task.isCancelled { mailbox.post(.preview(news)) }
    }

    /// The value panel shows the reason if a key cannot be read.
    private func previews(
        of keys: [Key], isOld: Bool, at revision: @escaping @Sendable (Key) -> Revision
    ) async -> [KeyPreview] {
        await each(of: keys, sizeBytes: { $0?.value.sizeBytes ?? 0 }) { key -> KeyPreview? in
            let result = try? await self.source.range(RangeQuery(.single(key), revision: revision(key), isSerializable: isOld))
            return result?.kvs.first.map { KeyPreview($0) }
        }.compactMap(\.self)
    }

    private func pairs(of keys: [Key], with point: KeyPoint) async -> [ValuePair] {
        await each(of: keys, sizeBytes: { ($0.present ?? $0.other)?.count ?? Self.roundTripBytes }) {
            await self.pair(of: $0, with: point)
        }
    }

    private func each<Value: Sendable>(
        of keys: [Key], sizeBytes: (Value) -> Int, _ read: @escaping @Sendable (Key) async -> Value
    ) async -> [Value] {
        let least = Self.parallelReads.lowerBound
        let first = await keys.prefix(least).concurrentMap(width: least, read)
        let width = (Self.roundTripBytes / max(1, first.map(sizeBytes).max() ?? 0)).clamped(to: Self.parallelReads)
        return await first + keys.dropFirst(least).concurrentMap(width: width, read)
    }

    private func pair(of key: Key, with point: KeyPoint) async -> ValuePair {
        do {
            let (other, revision) = try await places.source(of: point, own: source)
            let old = try await other.range(RangeQuery(.single(key), revision: revision)).kvs.first?.value
            let new = try await source.range(RangeQuery(.single(key))).kvs.first?.value
            let sizeBytes = max(old?.count ?? 0, new?.count ?? 0)
            guard sizeBytes > ValuePair.limitBytes else { return ValuePair(key: key, other: old, present: new) }
            return ValuePair(key: key, other: nil, present: nil, remark: "\(Format.bytes(sizeBytes)): d compares")
        } catch {
            return ValuePair(key: key, other: nil, present: nil, remark: "not read: \(errorText(error))")
        }
    }

    /// All keys below a directory, if they may become a table. Values are read only then.
    private func tableKeys(_ query: RangeQuery, _ names: [Key], below prefix: Key, separator: UInt8) async throws
        -> [KeyPreview]
    {
        let nested = names.count { $0.bytes.dropFirst(prefix.bytes.count).contains(separator) }
        if names.count > 2 * nested { return try await mayBeDocuments(query) ? previews(query, areDocuments: true) : [] }
        guard AlikeDirectories(names, below: prefix, separator: separator) != nil else { return [] }
        return try await previews(query, areDocuments: false)
    }

    /// Judges a directory by its number of keys and its first values.
    private func mayBeDocuments(_ query: RangeQuery) async throws -> Bool {
        var query = query
        query.limit = Self.firstPageLimit
        let first = try await source.range(query)
        let sizes = first.kvs.filter { !KeyPreview($0).fields.isEmpty }.map(\.value.count)
        guard let smallest = sizes.min(), first.count <= AlikeDirectories.keyLimit else { return false }
        return smallest * Int(first.count) <= Self.tableLimitBytes
    }

    /// Empty if the values are too large together, or if documents turn out not to be alike.
    private func previews(_ query: RangeQuery, areDocuments: Bool) async throws -> [KeyPreview] {
        var previews: [KeyPreview] = []
        var sizeBytes = 0
        var fieldCount = 0
        var isDoubtful = areDocuments
        var values = SourcePages(source, query, pageSize: Self.firstPageLimit)
        while let page = try await values.nextSized() {
            try Task.checkCancellation()
            sizeBytes += page.reduce(0) { $0 + $1.value.count }
            if sizeBytes > Self.tableLimitBytes { return [] }
            for var preview in page.map(KeyPreview.init) {
                fieldCount += preview.fields.count
                if fieldCount > AlikeDocuments.cellLimit {
                    if areDocuments { return [] }
                    preview.fields = []
                }
                previews.append(preview)
            }
            if isDoubtful, previews.count >= Self.sampleCount {
                guard AlikeDocuments(previews) != nil else { return [] }
                isDoubtful = false
            }
        }
        return previews
    }
}
