import Base
import Client

/// The keys of one directory, as if they were in another. Comparisons and copies read them like any other source.
struct RenamedKeys: KeySource {
    let source: any KeySource
    /// The directory that is read.
    let real: Key
    /// The prefix under which its keys appear.
    let shown: Key

    func range(_ query: RangeQuery) async throws -> RangeResult {
        guard query.range.start.hasPrefix(shown) else { return RangeResult() }
        var query = query
        let start = renamed(query.range.start.bytes, from: shown, to: real)
        switch query.range {
        case .single: query.range = .single(start)
        case .bounded(_, let end) where end.hasPrefix(shown):
            query.range = .bounded(start: start, end: renamed(end.bytes, from: shown, to: real))
        case .bounded, .from: query.range = real.prefixEnd.map { .bounded(start: start, end: $0) } ?? .from(start)
        }
        var result = try await source.range(query)
        for index in result.kvs.indices {
            result.kvs[index].key = renamed(result.kvs[index].key, from: real, to: shown).bytes
        }
        return result
    }

    private func renamed(_ key: [UInt8], from old: Key, to new: Key) -> Key {
        Key(new.bytes + key.dropFirst(old.bytes.count))
    }
}
