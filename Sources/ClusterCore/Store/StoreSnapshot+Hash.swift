import Base

/// A CRC-32C that is fed piece by piece.
struct RunningChecksum {
    private(set) var value: UInt32 = 0
    mutating func update(_ raw: UnsafeRawBufferPointer) { value = CRC32C.checksum(raw, seed: value) }
    mutating func update(_ bytes: [UInt8]) { value = CRC32C.checksum(bytes, seed: value) }
    mutating func update(_ text: StaticString) { update(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)) }
}

extension StoreSnapshot {
    /// etcd's HashKV: equal on every member that holds the same revisions, whatever it has physically compacted.
    /// `revision` 0: current. Reads everything up to `revision`. (§8.6)
    public func hashKV(revision wanted: Revision, reader: any BackendReader) throws(ServiceError) -> HashKVResult {
        try hashKV(revision: wanted, reader: reader, asEtcd: false)
    }

    /// - Parameter asEtcd: follow etcd in two cases, where our members must agree with their earlier versions. etcd
    ///   loads the empty record of `--bump-revision` as a key without a name, so no compaction removes it from the
    ///   hash. And if no key is alive, etcd hashes every record, also the tombstones that a compaction has kept.
    package func hashKV(
        revision wanted: Revision, reader: any BackendReader, asEtcd: Bool
    ) throws(ServiceError) -> HashKVResult {
        if wanted > .zero {
            guard wanted >= compactRevision else { throw .compacted }
            guard wanted <= revision else { throw .futureRev }
        }
        let through = wanted == .zero ? revision.rawValue : wanted.rawValue
        let compacted = compactRevision.rawValue

        // The changes at or below the compact revision that count: those that reads at `through` see, or, when nothing is
        // alive there, those that the compaction leaves.
        var seen: [StoredChange] = []
        var left: [StoredChange] = []
        var isAnythingAlive = false
        index.forEach(in: .everything) { _, entry in
            if let change = entry.pointee.visible(at: through) {
                isAnythingAlive = true
                if change.main <= compacted { seen.append(change) }
            }
            if let change = entry.pointee.visible(at: compacted) { left.append(change) }
            return true
        }
        if asEtcd, let bump = try lastBump(through: through, reader: reader) {
            isAnythingAlive = true
            if bump.main <= compacted { seen.append(bump) }
        }
        var kept = isAnythingAlive ? seen : left
        kept.sort(by: <)
        let keepsAll = asEtcd && !isAnythingAlive

        var crc = RunningChecksum()
        crc.update("key")
        var next = 0
        do throws(ReadFault) {
            try scanChanges(from: 0, reader: reader) { change, key, value in
                guard change.main <= through else { return false }
                if change.main <= compacted, !keepsAll {
                    while next < kept.count && kept[next] < change { next += 1 }
                    guard next < kept.count, kept[next] == change else { return true }
                }
                crc.update(key)
                crc.update(value)
                return true
            }
        } catch {
            throw error.serviceError
        }
        return HashKVResult(hash: crc.value, compactRevision: compactRevision, revision: revision, hashRevision: Revision(through))
    }

    private func lastBump(through: Int64, reader: any BackendReader) throws(ServiceError) -> StoredChange? {
        var last: StoredChange?
        do throws(ReadFault) {
            try scanChanges(from: 0, reader: reader) { change, _, value in
                if value.isEmpty, change.main <= through { last = change }
                return change.main <= through
            }
        } catch {
            throw error.serviceError
        }
        return last
    }

    /// Visits the stored changes with main >= `from` in order, those of the overlay included, until `body` returns false.
    func scanChanges(
        from: Int64, sub: UInt32 = 0, reader: any BackendReader,
        _ body: (_ change: StoredChange, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool
    ) throws(ReadFault) {
        let overlayFirst = overlay.first
        let start = StoredChange(main: from, sub: sub, tombstone: false)
        var isStopped = false
        if overlayFirst.map({ start < $0 }) ?? true {
            var isBroken = false
            do throws(BackendError) {
                try reader.scan(.key, from: changeKey(main: from, sub: sub, tombstone: false)) { key, value in
                    guard let change = parseChangeKey(key) else {
                        isBroken = true
                        return false
                    }
                    // From here on the overlay has everything; the backend may have some of it too.
                    if let overlayFirst, !(change < overlayFirst) { return false }
                    // The backend may be ahead of this snapshot.
                    guard change.main <= revision.rawValue, body(change, key, value) else {
                        isStopped = true
                        return false
                    }
                    return true
                }
            } catch {
                throw .backend(error)
            }
            if isBroken { throw .backend(BackendError(operation: "scan", code: 0, message: "a key of the revision table is malformed")) }
        }
        if isStopped { return }
        overlay.forEach(from: start) { slot in
            let change = slot.change
            let key = changeKey(main: change.main, sub: change.sub, tombstone: change.isTombstone)
            return key.withUnsafeBytes { key in slot.withValue { body(change, key, $0) } }
        }
    }
}

extension StoreSnapshot {
    /// `Maintenance.Hash`: changes with everything that commands change, and is equal on members that hold the same, whatever they have
    /// physically compacted. The keys are those of the snapshot, all else is as `reader` finds it. Reads the whole store, so it belongs on a thread
    /// of its own. (§8.5; etcd hashes its file's buckets, so the numbers of the two never compare.)
    public func hashOfEverything(reader: any BackendReader) throws(ServiceError) -> UInt32 {
        let keys = try hashKV(revision: .zero, reader: reader)
        var crc = RunningChecksum()
        func add(_ number: Int64) { withUnsafeBytes(of: number.littleEndian) { crc.update($0) } }
        add(Int64(keys.hash))
        add(keys.revision.rawValue)
        add(keys.compactRevision.rawValue)
        do throws(BackendError) {
            for table in Table.allCases where table != .key {
                add(Int64(table.rawValue))
                try reader.scan(table, from: []) { key, value in
                    // What is there besides is each member's own: how far it has written and compacted, whom it was told of when it joined.
                    if table == .meta, !MetaKey.confState.elementsEqual(key) { return true }
                    add(Int64(key.count))
                    crc.update(key)
                    add(Int64(value.count))
                    crc.update(value)
                    return true
                }
            }
        } catch { throw ReadFault.backend(error).serviceError }
        return crc.value
    }
}
