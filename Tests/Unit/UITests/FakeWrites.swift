import Base
import Client
import QuarterdeckValues

@testable import QuarterdeckModel

/// Plans with the product's own drafts, and evaluates their transactions as etcd does.
extension FakeCluster {
    mutating func carryOut(_ command: WriteCommand) -> [DataEvent] {
        guard let id = command.request else { return [] }
        let done = CommandResult.Outcome.done(revision: nil, detail: nil)
        var result = CommandResult(request: id, outcome: done, durationMicroseconds: 1_900)
        switch command {
        case .readText(_, let choice):
            result.keyText = KeyText(Array("the text".utf8), base: read(choice).keys)
        case .plan(_, let intent):
            do {
                guard let set = try plan(intent) else { return [] }
                result.changeSet = set
            } catch {
                result.outcome = .failed(error.description)
            }
        case .write(_, let set):
            if holdsWrites { return [] }
            var written = WrittenKeys()
            result.outcome = write(set, &written) ? .done(revision: revision, detail: nil) : .conflict
            result.written = written
        case .stop: break
        }
        return [.finished(result)]
    }

    /// Ends a lease as its expiry does.
    mutating func expire(_ lease: LeaseID) {
        for entry in entries where entry.summary.lease == lease { delete(entry.summary.key) }
        leases.ended.insert(lease)
    }

    private func read(_ choice: KeyChoice) -> KeyListing {
        let found: [Entry] =
            switch choice {
            case .folder(let prefix): entries.filter { $0.summary.key.hasPrefix(prefix) }
            case .keys(let keys): keys.compactMap(entry)
            }
        return KeyListing(found.map { KeyValue(summary: $0.summary, value: $0.value) }, revision: revision)
    }

    private func plan(_ intent: KeyIntent) throws(KeyIntent.Refusal) -> ChangeSet? {
        let source: KeyListing? =
            switch intent.source {
            case .nothing: KeyListing()
            case .keys(let choice, let at): point(at)?.read(choice)
            case .versions(let revisions):
                KeyListing(revisions.keys.sorted().flatMap { at(revisions[$0]!).read(.keys([$0])).keys })
            case .text, .file: imported.map { KeyListing($0) }
            case .valueFile(_, let key): imported.map { KeyListing([KeyValue(key: key.bytes, value: $0[0].value)]) }
            }
        guard let source else { return nil }
        var set = try intent.draft(from: source)
        let unread = intent.unreadKeys(of: set)
        set.rebase(unread, on: read(.keys(unread)).keys, wereSeen: intent.hasExpectations)
        set.endedLeases.formUnion(leases.ended.intersection(set.neededLeases))
        set.checkValues()
        if let writable { set.restrict(to: writable) }
        return set
    }

    private mutating func write(_ set: ChangeSet, _ written: inout WrittenKeys) -> Bool {
        var set = set
        if let grant = set.grant {
            let isNew = grant.id == ChangeSet.Grant.newID
            let id = leases.grant(grant.seconds, id: isNew ? nil : grant.id, since: now)
            set.nameNewLease(id)
            leases.ended.remove(id)
        }
        for step in set.steps {
            guard step.transaction.comparisons.allSatisfy(holds) else { return false }
            for case .put(let put) in step.transaction.success where leases.ended.contains(put.lease) { return false }
            let previous = step.transaction.success.flatMap(replaced).map {
                KeyValue(summary: $0.summary, value: $0.value)
            }
            // This cluster gives each operation a revision of its own.
            for operation in step.transaction.success {
                switch operation {
                case .put(let put): self.put(Key(put.key), put.value, lease: put.lease)
                case .delete(let deletion): for entry in entries(in: deletion.range) { delete(entry.summary.key) }
                case .range, .transaction: break
                }
            }
            for edit in set.isForced ? set.edits(of: step, replacing: previous) : Array(set.edits[step.edits]) {
                written.add([edit], at: entry(edit.key)?.summary.modRevision ?? revision)
            }
        }
        return true
    }

    private func replaced(by operation: Transaction.Operation) -> [Entry] {
        switch operation {
        case .put(let put) where put.wantsPrevious: entries(in: .single(Key(put.key)))
        case .delete(let deletion) where deletion.wantsPrevious: entries(in: deletion.range)
        default: []
        }
    }

    private func entries(in range: KeyRange) -> [Entry] {
        if case .single(let key) = range { return entry(key).map { [$0] } ?? [] }
        return entries.filter { range.contains($0.summary.key) }
    }

    private func holds(_ condition: Comparison) -> Bool {
        guard case .modRevision(let wanted) = condition.target else { return false }
        let found = entries(in: condition.range).map(\.summary.modRevision)
        return (found.isEmpty ? [0] : found).allSatisfy { condition.relation == .less ? $0 < wanted : $0 == wanted }
    }
}

extension Session {
    /// The change sets that were sent to be written.
    var writes: [ChangeSet] { commands.compactMap { if case .keys(.write(_, let set)) = $0 { set } else { nil } } }

    /// By the names of their keys without the prefix.
    func values(below prefix: String) -> [String: String] {
        var values: [String: String] = [:]
        for entry in cluster.entries where entry.summary.key.hasPrefix(Key(prefix)) {
            let name = String(decoding: entry.summary.key.bytes.dropFirst(prefix.utf8.count), as: UTF8.self)
            values[name] = String(decoding: entry.value, as: UTF8.self)
        }
        return values
    }
}

struct Unexpected: Error, CustomStringConvertible {
    let description: String

    init(_ value: Any) { description = "\(value)" }
}

extension KeyValue {
    init(summary: KeySummary, value: [UInt8]) {
        self.init(
            key: summary.key.bytes, value: value, createRevision: summary.createRevision,
            modRevision: summary.modRevision, version: summary.version, lease: summary.lease)
    }
}
