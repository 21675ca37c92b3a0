import Base
import Client
import QuarterdeckConnections
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer

/// Several keys that are edited as one text: read them, compare the text with the current keys, and write the changes.
extension ClusterSession {
    /// The limits for a text. `quarterdeck dump` and `load` have no such limits.
    private static let textKeys = 1_000, textBytes = 2 << 20

    func perform(_ command: KeyTextCommand) async {
        let start = Clock.monotonicNanoseconds()
        do {
            switch command.act {
            case .read(let keys, let folder):
                let found = if let folder { try await below(folder) } else { try await current(keys) }
                if found.isEmpty { return finish(command.request, .failed("there is no key"), since: start) }
                if let object = found.first(where: { StoredObject($0.value) != nil && $0.value.first != UInt8(ascii: "{") }) {
                    return finish(command.request, .failed("\(Format.text(object.key)) is an object of Kubernetes: edit these one by one"), since: start)
                }
                finish(command.request, .done(revision: nil, detail: nil), since: start, keyText: .text(Self.text(found), found))
            case .compare(let text, let base):
                let (edits, leftOut) = try await edits(of: text, base)
                finish(command.request, .done(revision: nil, detail: nil), since: start, keyText: .edits(edits, leftOut: leftOut))
            case .write(let edits): await write(edits, command.request, since: start)
            }
        } catch {
            finish(command.request, .failed(Self.text(of: error)), since: start)
        }
    }

    private static func text(_ keys: [KeyValue]) -> [UInt8] {
        EditableText.write(
            keys.map { TransferRecord($0.key, $0.value) },
            heading: [
                "Save and leave: you see what changes before anything is written.", "A key that you take out stays as it is. A new line adds a key.",
            ])
    }

    // MARK: Reading

    private func current(_ keys: [Key]) async throws -> [KeyValue] {
        var found: [KeyValue] = []
        guard keys.count <= Self.textKeys else {
            throw CommandFailure(description: "\(Format.count(keys.count)) keys are too many for one text: \(Format.count(Self.textKeys)) at most")
        }
        for first in stride(from: 0, to: keys.count, by: Self.keysInTransaction) {
            let chunk = keys[first..<min(first + Self.keysInTransaction, keys.count)]
            found += try await KeyLookup(client).existing(chunk)
            try Self.checkSize(found)
        }
        return found
    }

    private func below(_ folder: Key) async throws -> [KeyValue] {
        var found: [KeyValue] = []
        var pages = SourcePages(ClientKeys(client: client), RangeQuery(.prefix(folder)), pageSize: Int64(Self.keysInTransaction))
        while let page = try await pages.next() {
            found += page
            if found.count > Self.textKeys { throw CommandFailure(description: "more than \(Format.count(Self.textKeys)) keys are too many for one text: mark some with space") }
            try Self.checkSize(found)
        }
        return found
    }

    private static func checkSize(_ keys: [KeyValue]) throws {
        guard keys.reduce(0, { $0 + $1.value.count }) <= textBytes else {
            throw CommandFailure(description: "more than \(textBytes >> 20) MiB of values are too much for one text")
        }
    }

    // MARK: Comparing

    private func edits(of text: [UInt8], _ base: [KeyValue]) async throws -> ([KeyEdit], leftOut: Int) {
        let records = try EditableText.read(text)
        let known = Dictionary(uniqueKeysWithValues: base.map { ($0.path, $0) })
        // Keys that the person did not change stay as they are, whatever other clients have written.
        let typed = records.filter { known[Key($0.key)]?.value != $0.value }
        let now = Dictionary(uniqueKeysWithValues: try await current(typed.map { Key($0.key) }).map { ($0.path, $0) })
        let edits = typed.compactMap { record -> KeyEdit? in
            let key = Key(record.key), old = now[key]
            if old?.value == record.value { return nil }
            return KeyEdit(key: key, value: record.value, lease: old?.lease ?? 0, old: old, isOvertaken: old?.modRevision != known[key]?.summary.modRevision)
        }
        let kept = Set(records.map { Key($0.key) })
        return (edits, base.count { !kept.contains($0.path) })
    }

    // MARK: Writing

    private func write(_ edits: [KeyEdit], _ id: RequestID, since start: Int64) async {
        var written = WrittenKeys()
        var revision: Revision?
        do {
            for chunk in Self.chunks(edits) {
                let result = try await txn(
                    id,
                    Transaction(
                        if: chunk.map { edit in
                            Comparison(.single(edit.key), .equal, edit.old.map { .modRevision($0.summary.modRevision) } ?? .version(0))
                        },
                        then: chunk.map { edit in
                            guard let value = edit.value else { return .delete(DeleteCommand(.single(edit.key))) }
                            return .put(PutCommand(edit.key.bytes, value, lease: edit.lease))
                        }, else: chunk.map { .range(RangeQuery(.single($0.key), keysOnly: true)) }))
                guard result.succeeded else {
                    let reason = "\(Self.overtaken(chunk, result)) has changed"
                    let outcome: CommandResult.Outcome =
                        written.count == 0
                        ? .failed(reason + ": nothing was written") : .done(revision: revision, detail: reason)
                    return finish(id, outcome, since: start, written: written)
                }
                revision = result.header.revision
                for edit in chunk {
                    written.add(.init(edit.key, before: edit.old, revision: edit.value == nil ? nil : revision))
                }
            }
            finish(id, .done(revision: revision, detail: nil), since: start, written: written)
        } catch {
            var outcome = Self.outcome(of: error)
            // The part that was written can be undone, so the command has succeeded.
            if case .failed(let reason) = outcome, written.count > 0 {
                outcome = .done(revision: revision, detail: reason)
            }
            finish(id, outcome, since: start, written: written)
        }
    }

    /// The first key that has changed.
    private static func overtaken(_ edits: ArraySlice<KeyEdit>, _ result: TransactionResult) -> String {
        var now: [Revision?] = []
        for case .range(let range) in result.outcomes { now.append(range.kvs.first?.modRevision) }
        let edit = zip(edits, now).first { $0.old?.modRevision != $1 }?.0
        return edit.map { Format.text($0.key) } ?? "a key"
    }

    /// The limits of etcd for one transaction: 128 operations and 1.5 MiB.
    private static func chunks(_ edits: [KeyEdit]) -> [ArraySlice<KeyEdit>] {
        var result: [ArraySlice<KeyEdit>] = []
        var first = 0, bytes = 0
        for (index, edit) in edits.enumerated() {
            let size = 2 * edit.key.bytes.count + (edit.value?.count ?? 0)
            if index > first, index - first == 100 || bytes + size > bytesInTransaction {
                result.append(edits[first..<index])
                (first, bytes) = (index, 0)
            }
            bytes += size
        }
        if first < edits.count { result.append(edits[first...]) }
        return result
    }
}
