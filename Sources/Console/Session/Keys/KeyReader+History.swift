import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem

/// Reads the versions of one key by point reads. The server finds each in its index, however long the history is.
extension KeyReader {
    /// Walks back version by version, and stops at the key's creation. The version before `modRevision` is the key at
    /// the revision below it. If the key does not exist at `modRevision`, the walk searches for an earlier incarnation,
    /// which ended with a deletion: version number 0.
    func loadHistory(_ id: RequestID, _ key: Key, _ modRevision: Revision, _ limit: Int, isOld: Bool = false) async {
        var versions: [KeyVersion] = []
        var next = modRevision
        var compacted: Revision?
        var isComplete = false
        let oldest = await source.oldestRevision(reading: key, verifies: false)
        var (cache, floor) = (VersionCache(), oldest - 1)
        do {
            while versions.count < limit, next > 0, versions.last?.version != 1 {
                if cache[next] == nil, !versions.isEmpty {
                    let guesses = cache.guesses(below: next, count: limit - versions.count, above: floor)
                    if !guesses.isEmpty { await prefetch(key, at: [next] + guesses, isOld: isOld, &cache, &floor) }
                }
                var found = cache[next]
                do {
                    if found == nil { found = try await version(of: key, at: next, isOld: isOld) }
                    if let found { cache.add(found, readAt: next) }
                } catch let error as EtcdError where error.isService(.compacted) {
                    // The current version can always be read, however old it is.
                    if versions.isEmpty, let current = try await version(of: key, at: 0, isOld: isOld), current.modRevision == modRevision {
                        versions.append(keyVersion(current))
                    }
                    compacted = max(next, await source.oldestRevision(reading: key, verifies: false))
                    isComplete = true
                    break
                }
                try Task.checkCancellation()
                guard let found else {
                    guard let deletion = try await earlierDeletion(of: key, before: next, from: oldest, isOld: isOld) else {
                        isComplete = true
                        break
                    }
                    versions.append(KeyVersion(revision: deletion, version: 0, value: [], at: time(deletion)))
                    next = deletion - 1
                    continue
                }
                versions.append(keyVersion(found))
                next = max(0, found.modRevision) - 1
            }
            mailbox.post(.history(id, key: key, versions: versions, isComplete: isComplete, compactRevision: compacted, failure: nil))
        } catch is CancellationError {
            return
        } catch {
            mailbox.post(
                .history(
                    id, key: key, versions: versions, isComplete: false, compactRevision: compacted,
                    failure: errorText(error)))
        }
    }

    /// A failed read only ends the guesses below it. The walk repeats that read if it needs it, and reports the error.
    private func prefetch(
        _ key: Key, at revisions: [Revision], isOld: Bool, _ cache: inout VersionCache, _ floor: inout Revision
    ) async {
        let found = await revisions.concurrentMap(width: revisions.count) {
            try? await self.version(of: key, at: $0, isOld: isOld)
        }
        for (revision, kv) in zip(revisions, found) {
            if let kv { cache.add(kv, readAt: revision) } else { floor = max(floor, revision) }
        }
    }

    private func keyVersion(_ found: KeyValue) -> KeyVersion {
        let revision = found.modRevision
        return KeyVersion(revision: revision, version: found.version, value: found.value, lease: found.lease, at: time(revision))
    }

    private func version(of key: Key, at revision: Revision, isOld: Bool, keysOnly: Bool = false) async throws -> KeyValue? {
        try await source.range(RangeQuery(.single(key), revision: revision, isSerializable: isOld, keysOnly: keysOnly)).kvs.first
    }

    /// The revision at which the key was deleted in an earlier life. nil: none was found. The key does not exist at `revision`.
    ///
    /// etcd has no list of deletions. So the past is sampled, with steps that double each time, all in parallel. A life that lies between two samples is not
    /// found.
    private func earlierDeletion(of key: Key, before revision: Revision, from oldest: Revision, isOld: Bool) async throws -> Revision? {
        let depth = revision.since(oldest)
        guard depth > 0 else { return nil }
        let steps: [Int64] = (0..<62).map { Int64(1) << Int64($0) }.filter { $0 < depth } + [depth]
        let existence: [Bool] = try await steps.concurrentMap(width: steps.count) { step in
            do {
                return try await self.version(of: key, at: revision - step, isOld: isOld, keysOnly: true) != nil
            } catch let error as EtcdError where error.isService(.compacted) {
                // The key cannot be read there.
                return false
            }
        }
        let looks = zip(steps.map { revision - $0 }, existence)
        guard var present = looks.filter(\.1).map(\.0).max() else { return nil }
        var absent = looks.filter { !$0.1 && $0.0 > present }.map(\.0).min() ?? revision
        // The deletion is between the two revisions.
        while absent.since(present) > 1 {
            let middle = present + (absent.since(present)) / 2
            if try await version(of: key, at: middle, isOld: isOld, keysOnly: true) == nil { absent = middle } else { present = middle }
        }
        return absent
    }
}
