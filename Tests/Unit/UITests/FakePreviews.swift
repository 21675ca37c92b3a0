import Base
import QuarterdeckValues

@testable import QuarterdeckModel

extension FakeCluster {
    /// The screen ranks the results, so all of them are sent.
    func search(_ id: RequestID, _ prefix: Key, _ pattern: KeyPattern, limit: Int) -> DataEvent {
        let filter = try? Filter(pattern)
        let below = entries.filter { $0.summary.key.hasPrefix(prefix) }
        var found = below.filter { entry in
            let key = entry.summary.key.bytes
            return filter?.passes(FilterRow(keys: [key], value: entry.value)) == true
                && (pattern.kind != .words || WordSearch(pattern).rank(key) != nil)
        }
        if pattern.isReversed { found.reverse() }
        let keys = found.prefix(pattern.kind == .words || pattern.kind == .largest ? .max : limit).map {
            pattern.isInValues ? KeyValue(summary: $0.summary, value: $0.value).summary : $0.summary
        }
        return .searchResults(id, keys: keys, scanned: Int64(below.count), isFinished: true, failure: nil)
    }

    func preview(_ command: PreviewCommand) -> PreviewNews {
        func preview(_ entry: Entry) -> KeyPreview { KeyPreview(KeyValue(summary: entry.summary, value: entry.value)) }
        switch command {
        case .values(let id, let keys, let revision):
            return .values(id, failure == nil ? keys.compactMap(at(revision).entry).map(preview) : [])
        case .pairs(let id, let keys, let other):
            let then = point(other)
            return .pairs(id, keys.map { ValuePair(key: $0, other: then?.entry($0)?.value, present: entry($0)?.value) })
        case .directory(let id, let request):
            let then = at(request.revision)
            let below = then.entries.filter { $0.summary.key.hasPrefix(request.prefix) }
            let keys = below.count <= AlikeDirectories.keyLimit ? below.map(preview) : []
            return .directory(id, DirectoryContent(page: then.directory(request), keys: keys))
        }
    }
}
