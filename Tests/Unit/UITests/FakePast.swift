import Base
import QuarterdeckValues
@testable import QuarterdeckModel

/// The fake cluster's past: every version that was written while the test ran.
extension FakeCluster {
    func at(_ revision: Revision) -> FakeCluster {
        guard revision > 0, revision < self.revision else { return self }
        var then = self
        for key in past.keys where past[key]?.first.map({ $0.revision > revision }) ?? false {
            then.entries.removeAll { $0.summary.key == key }
            guard let versions = past[key]?.drop(while: { $0.revision > revision }), let version = versions.first, version.version > 0 else { continue }
            let summary = KeySummary(key: key, createRevision: version.revision, modRevision: version.revision, version: version.version, lease: version.lease)
            then.entries.insert(Entry(summary: summary, value: version.value), at: then.position(key))
        }
        return then
    }

    func point(_ point: KeyPoint) -> FakeCluster? {
        switch point {
        case .revision(let revision): return at(revision)
        case .place: return nil
        case .directory(let real, let shown):
            var renamed = self
            renamed.entries = entries.filter { $0.summary.key.hasPrefix(real) }
            for index in renamed.entries.indices {
                renamed.entries[index].summary.key.bytes.replaceSubrange(0..<real.bytes.count, with: shown.bytes)
            }
            return renamed
        }
    }

    func differences(_ from: FakeCluster, _ to: FakeCluster, _ prefix: Key) -> [KeyDifference] {
        let keys = Set((from.entries + to.entries).map(\.summary.key)).filter { $0.hasPrefix(prefix) }.sorted()
        return keys.compactMap { key in
            let old = from.entry(key)?.summary, new = to.entry(key)?.summary
            return from.entry(key)?.value == to.entry(key)?.value ? nil : KeyDifference(old: old, new: new)
        }
    }

    mutating func carryOut(_ command: PastCommand) -> [DataEvent] {
        switch command {
        case .survey: return [.past(.kept(from: keptFrom))]
        case .find(let id, _): return [.finished(CommandResult(request: id, outcome: .done(revision: keptFrom, detail: nil)))]
        case .endComparison: return []
        case .compare(let id, let prefix, let from, let to, let limit, let filter):
            let byValue = if case .directory = from { true } else { false }
            guard let from = point(from), let to = point(to) else {
                return [.differences(id, DifferenceNews(found: [], counts: DifferenceCounts(), scanned: 0, isFinished: true, failure: "there is no file"))]
            }
            var found = differences(from, to, prefix)
            for (index, one) in found.enumerated() where !filter.isEmpty {
                let row = FilterRow(one, isCopy: byValue, other: from.entry(one.key)?.value, present: to.entry(one.key)?.value)
                found[index].isFilteredOut = !Filter(filter, for: .differences).passes(row)
            }
            var counts = DifferenceCounts()
            for difference in found { counts.count(difference.kind) }
            return [.differences(id, DifferenceNews(found: Array(found.prefix(limit)), counts: counts, scanned: Int64(entries.count), isFinished: true))]
        }
    }
}
