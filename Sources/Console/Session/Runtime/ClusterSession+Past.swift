import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckTransfer

/// Restores keys from an earlier revision or another place. Each key is written only if it has not changed since it was read just before.
extension ClusterSession {
    /// etcd allows 128 operations in a transaction, and 1.5 MiB in a request.
    static let keysInTransaction = 50, bytesInTransaction = 1 << 20

    func bringBack(_ id: RequestID, _ choice: KeyChoice, _ from: KeyPoint) async {
        let start = Clock.monotonicNanoseconds()
        var written = WrittenKeys()
        var same = 0, changed = 0
        var revision: Revision?
        do {
            let (source, then) = try await keys.places.source(of: from, own: keys.source)
            var pages = ChosenPages(source, choice, then, pageSize: Self.keysInTransaction)
            while let page = try await pages.next() {
                // Read only these keys, since there may be a million new ones between two of them.
                var present: [[UInt8]: KeyValue] = [:]
                for kv in try await KeyLookup(client).existing(page.map(\.path)) { present[kv.key] = kv }
                let wanted = page.filter { present[$0.key]?.value != $0.value }
                same += page.count - wanted.count
                for chunk in Self.chunks(wanted) {
                    let each = chunk.map { old in
                        let guardian =
                            present[old.key].map { Comparison(.single(Key(old.key)), .equal, .modRevision($0.modRevision)) }
                            ?? Comparison(.single(Key(old.key)), .equal, .version(0))
                        return Transaction.Operation.transaction(Transaction(if: [guardian], then: [.put(PutCommand(old.key, old.value))]))
                    }
                    let result = try await txn(id, Transaction(then: each))
                    revision = result.header.revision
                    for case (let old, .transaction(let nested)) in zip(chunk, result.outcomes) {
                        let item = WrittenKeys.Item(old.path, before: present[old.key], revision: revision)
                        if nested.succeeded { written.add(item) } else { changed += 1 }
                    }
                }
            }
            var facts = ["\(written.count) brought back"]
            if same > 0 { facts.append("\(same) were the same") }
            if changed > 0 { facts.append("\(changed) changed at that moment and stayed") }
            if written.count + same + changed == 0 { return finish(id, .failed("nothing was there"), since: start) }
            finish(id, .done(revision: revision, detail: facts.joined(separator: ", ")), since: start, written: written)
        } catch {
            let before = written.count > 0 ? " (\(written.count) were brought back before)" : ""
            finish(id, Self.outcome(of: error, before), since: start, written: written)
        }
    }

    static func chunks(_ list: [KeyValue]) -> [[KeyValue]] {
        var result: [[KeyValue]] = []
        var bytes = 0
        for kv in list {
            let size = kv.key.count * 2 + kv.value.count
            if result.isEmpty || bytes + size > bytesInTransaction {
                result.append([])
                bytes = 0
            }
            result[result.count - 1].append(kv)
            bytes += size
        }
        return result
    }
}

/// The chosen keys as they were, page by page: those of a folder, or some by name.
private struct ChosenPages {
    private let source: any KeySource
    private let pageSize: Int
    private var folder: SourcePages?
    private var names: ArraySlice<Key> = []
    private let revision: Revision

    init(_ source: any KeySource, _ choice: KeyChoice, _ revision: Revision, pageSize: Int) {
        (self.source, self.revision, self.pageSize) = (source, revision, pageSize)
        switch choice {
        case .folder(let prefix): folder = SourcePages(source, RangeQuery(.prefix(prefix), revision: revision), pageSize: Int64(pageSize))
        case .keys(let keys): names = keys[...]
        }
    }

    /// nil: there are no more. Keys that did not exist are left out.
    mutating func next() async throws -> [KeyValue]? {
        if folder != nil { return try await folder!.next() }
        var page: [KeyValue] = []
        while page.count < pageSize, let name = names.popFirst() { page += try await source.range(RangeQuery(.single(name), revision: revision)).kvs }
        return page.isEmpty ? nil : page
    }
}
