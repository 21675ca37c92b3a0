import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel

/// Renames and copies keys. Each key has its own conditions: it is unchanged, and the new name is free.
extension ClusterSession {
    func move(_ id: RequestID, _ move: KeyMove) async {
        let start = Clock.monotonicNanoseconds()
        var moved = 0, taken = 0, changed = 0
        var revision: Revision?
        var written = WrittenKeys()
        func newName(_ kv: KeyValue) -> [UInt8] { move.to.bytes + kv.key.dropFirst(move.from.bytes.count) }
        do {
            let range = move.isPrefix ? KeyRange.prefix(move.from) : KeyRange.single(move.from)
            // All pages have the revision of the start. Keys that are written later stay where they are.
            var pages = SourcePages(ClientKeys(client: client), RangeQuery(range), pageSize: Int64(Self.keysInTransaction))
            while let page = try await pages.next() {
                for chunk in Self.chunks(page) {
                    let each = chunk.map { kv -> Transaction.Operation in
                        let name = newName(kv)
                        let isAsRead = Comparison(.single(Key(kv.key)), .equal, .modRevision(kv.modRevision)),
                            isFree = Comparison(.single(Key(name)), .equal, .version(0))
                        let put = Transaction.Operation.put(PutCommand(name, kv.value, lease: kv.lease))
                        return .transaction(
                            Transaction(
                                if: [isAsRead, isFree], then: move.keepsOld ? [put] : [put, .delete(DeleteCommand(.single(Key(kv.key))))],
                                else: [.range(RangeQuery(.single(Key(name)), keysOnly: true))]))
                    }
                    let result = try await txn(id, Transaction(then: each))
                    revision = result.header.revision
                    for case (let kv, .transaction(let nested)) in zip(chunk, result.outcomes) {
                        if nested.succeeded { moved += 1 } else if current(nested) != nil { taken += 1 } else { changed += 1 }
                        guard nested.succeeded else { continue }
                        if !move.keepsOld { written.add(.init(kv.path, before: kv, revision: nil)) }
                        written.add(.init(Key(newName(kv)), before: nil, revision: revision))
                    }
                }
            }
            if moved + taken + changed == 0 { return finish(id, .failed("there is no key"), since: start) }
            var facts = ["\(moved) \(move.keepsOld ? "copied" : "renamed")"]
            if taken > 0 { facts.append("\(taken) stayed: the new name is taken") }
            if changed > 0 { facts.append("\(changed) had changed and stayed") }
            if moved == 0 { return finish(id, .failed(facts.dropFirst().joined(separator: ", ")), since: start) }
            finish(id, .done(revision: revision, detail: facts.joined(separator: ", ")), since: start, written: written)
        } catch {
            let outcome = Self.outcome(of: error, moved > 0 ? " (\(moved) were done before)" : "")
            finish(id, outcome, since: start, written: written)
        }
    }
}
