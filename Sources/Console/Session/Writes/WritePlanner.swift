import Base
import Client
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer
import QuarterdeckValues

/// Reads the keys and leases that an intent concerns, and makes its change set. It writes nothing.
struct WritePlanner: Sendable {
    let client: EtcdClient
    let keys: KeyReader

    /// The limits of a text for an editor.
    private static let textKeyLimit = 1_000
    private static let textLimitBytes = 2 << 20
    /// The number of reads that are under way at the same time.
    private static let width = 50
    private static let pageLimit = 10_000
    private static let pageLimitBytes = 4 << 20

    func plan(_ intent: KeyIntent) async throws -> ChangeSet {
        do { return try await changeSet(of: intent) } catch let error as EtcdError where error.isService(.compacted) {
            let remedy = "A snapshot may have them: = compares with a file"
            throw CommandFailure(description: "the cluster has compacted these versions. \(remedy)")
        }
    }

    private func changeSet(of intent: KeyIntent) async throws -> ChangeSet {
        var doubts: [Doubt] = []
        let source: KeyListing
        switch intent.source {
        case .nothing: source = KeyListing()
        case .keys(let choice, let point): source = try await read(choice, at: point, needsAll: intent.needsAllKeys)
        case .text(let text): source = KeyListing(try EditableText.read(text).map(Self.keyValue))
        case .versions(let revisions): source = KeyListing(try await read(revisions, keys.source))
        case .valueFile(let path, let key):
            source = KeyListing([KeyValue(key: key.bytes, value: try ValueFile.read(path))])
        case .file(let path, let nested):
            do { source = try read(file: path, nested, &doubts) } catch let error where "\(error)".contains(" --") {
                let other = "To store the file in one key, set content to one value"
                throw CommandFailure(description: "\(error). That is a flag of quarterdeck load, in a shell. \(other)")
            }
        }
        var set = try intent.draft(from: source)
        // Marks and edited texts have no limit of their own.
        if intent.needsAllKeys, set.keyCount > ChangeSet.keyLimit { throw Self.tooLarge }
        // Otherwise the first transactions could be written, and a later one refused.
        if let refusal = set.edits.lazy.compactMap({ keys.access.prefixRefusal(of: $0.key) }).first {
            throw CommandFailure(description: refusal)
        }
        let unread = intent.unreadKeys(of: set)
        set.rebase(unread, on: try await read(unread, keys.source, at: .zero), wereSeen: intent.hasExpectations)
        let effect = WriteEffect(
            added: set.edits.count { $0.seen == nil }, overwritten: set.edits.count(where: \.losesValue))
        if let refusal = Safeguard().refusal(of: effect, doubts, flag: nil) {
            throw CommandFailure(description: "\(refusal). quarterdeck load can accept it")
        }
        set.endedLeases.formUnion(try await ended(set.neededLeases))
        if case .lease(let lease)? = intent.leaseTarget, set.lacksLeases {
            throw CommandFailure(description: "lease \(EtcdctlText.lease(lease)) does not exist")
        }
        set.checkValues()
        try await checkPermissions(&set)
        return set
    }

    /// Notes the keys that the user may not write, or that the permissions are not known.
    private func checkPermissions(_ set: inout ChangeSet) async throws {
        let unknown = "Your permissions are not known, so the server may refuse some keys: "
        set.notes.removeAll { $0.hasPrefix(unknown) }
        do {
            if let user = client.configuration.user {
                try await restrict(&set, toKeysOf: user)
            } else if set.transactionCount > 1, try await enforcesPermissions() {
                set.notes.append(unknown + "the console has no user name.")
            }
        } catch let error as EtcdError {
            // While authentication is off, any name can log in.
            guard client.configuration.user != nil, !error.isService(.userNotFound) else { return }
            set.notes.append(unknown + errorText(error))
        }
    }

    private func restrict(_ set: inout ChangeSet, toKeysOf user: String) async throws {
        let writable = try await writableKeys(of: user)
        var restricted = set
        restricted.restrict(to: writable)
        let lacksRange = !set.canUndo && set.directory.map { !writable.covers(.prefix($0.prefix)) } == true
        guard restricted != set || lacksRange, try await enforcesPermissions() else { return }
        if lacksRange { throw CommandFailure(description: "\(user) may not delete all of this directory") }
        set = restricted
    }

    private func writableKeys(of user: String) async throws -> KeyRangeSet {
        let roles = try await client.roles(of: user)
        if roles.contains("root") { return KeyAccess.all.keys }
        return KeyRangeSet(try await client.permissions(ofAll: roles).filter { $0.kind != .read }.map(\.range))
    }

    /// Users and roles also exist while authentication is off. Then anyone may list the roles.
    private func enforcesPermissions() async throws -> Bool {
        do {
            _ = try await client.roles()
            return false
        } catch let error as EtcdError where error.isService(.permissionDenied) {
            return true
        }
    }

    func text(of choice: KeyChoice) async throws -> KeyText {
        let found = try await read(choice, at: .now, needsAll: true).keys
        if found.isEmpty { throw CommandFailure(description: "there is no key") }
        guard found.count <= Self.textKeyLimit, found.sizeBytes <= Self.textLimitBytes else {
            let limits = "\(Format.count(Self.textKeyLimit)) keys and \(Self.textLimitBytes >> 20) MiB"
            throw CommandFailure(description: "one text holds \(limits): mark fewer keys with space")
        }
        if let object = found.first(where: { StoredObject($0.value) != nil && $0.value.first != UInt8(ascii: "{") }) {
            let name = Format.text(object.key)
            throw CommandFailure(description: "\(name) is an object of Kubernetes: edit these one by one")
        }
        let heading = [
            "Save and leave: you see what changes before anything is written.",
            "A key that you take out stays as it is. A new line adds a key.",
        ]
        return KeyText(
            EditableText.write(found.map { TransferRecord($0.key, $0.value) }, heading: heading), base: found)
    }

    // MARK: Reading

    private func read(_ choice: KeyChoice, at point: KeyPoint, needsAll: Bool) async throws -> KeyListing {
        let (source, revision) = try await keys.places.source(of: point, own: keys.source)
        switch choice {
        case .keys(let names): return KeyListing(try await read(names, source, at: revision))
        case .folder(let prefix): return try await read(below: prefix, source, at: revision, needsAll: needsAll)
        }
    }

    private func read(
        below prefix: Key, _ source: any KeySource, at revision: Revision, needsAll: Bool
    ) async throws -> KeyListing {
        let all = try await source.range(RangeQuery(.prefix(prefix), revision: revision, countOnly: true))
        var listing = KeyListing(revision: revision == .zero ? all.header.revision : revision)
        var query = RangeQuery(.prefix(prefix), revision: listing.revision)
        var pages = SourcePages(source, query, pageSize: 20)
        var sizeBytes = 0
        while sizeBytes <= ChangeSet.sizeLimitBytes, let page = try await pages.next() {
            listing.keys += page
            sizeBytes += page.sizeBytes
            pages.size = Self.pageSize(bytes: Self.pageLimitBytes, keyBytes: page.sizeBytes / max(1, page.count))
            // Grow step by step, since later values may be much larger.
            pages.size = min(pages.size, 4 * Int64(max(1, page.count)))
            if all.count > ChangeSet.keyLimit { break }
        }
        guard all.count > ChangeSet.keyLimit || sizeBytes > ChangeSet.sizeLimitBytes else { return listing }
        guard !needsAll else { throw Self.tooLarge }
        // etcd loads the values of a range to compare it, so each range must be small enough for its memory.
        let size = Self.pageSize(bytes: ChangeSet.sizeLimitBytes, keyBytes: sizeBytes / max(1, listing.keys.count))
        listing.keys = Array(listing.keys.prefix(min(20, listing.keys.count - 1)))
        listing.unlistedCount = Int(all.count) - listing.keys.count
        query.keysOnly = true
        pages = SourcePages(source, query, pageSize: size)
        while let page = try await pages.next() { listing.cuts += page.prefix(1).map(\.path) }
        listing.cuts.removeFirst()
        return listing
    }

    private func read(_ names: [Key], _ source: any KeySource, at revision: Revision) async throws -> [KeyValue] {
        try await read(Dictionary(names.map { ($0, revision) }) { first, _ in first }, source)
    }

    /// The keys that exist, in their order.
    private func read(_ revisions: [Key: Revision], _ source: any KeySource) async throws -> [KeyValue] {
        var found: [KeyValue] = []
        var sizeBytes = 0
        try await NamedKeys(source).read(revisions) { some in
            found += some
            sizeBytes += some.sizeBytes
            if sizeBytes > ChangeSet.sizeLimitBytes { throw Self.tooLarge }
        }
        return found.sorted { $0.path < $1.path }
    }

    private func read(file path: String, _ nested: NestedValues?, _ doubts: inout [Doubt]) throws -> KeyListing {
        let file = try TransferFile(Paths.expanded(path), format: nil, base: nil, nested: nested)
        var listing = KeyListing()
        var sizeBytes = 0
        do {
            let records = try file.records()
            while let record = try records.next() {
                try Task.checkCancellation()
                listing.keys.append(Self.keyValue(record))
                sizeBytes += record.key.count + record.value.count
                if listing.keys.count > ChangeSet.keyLimit || sizeBytes > ChangeSet.sizeLimitBytes {
                    throw Self.tooLarge
                }
            }
        } catch var fault as RecordFault {
            if fault.needsNesting { fault.reason = "a value is an object or a list: set nested to keys or value" }
            throw CommandFailure(description: fault.described(in: file.name))
        }
        let reading = try file.reading()
        doubts = reading.doubts
        listing.notes = doubts.map(\.text) + reading.notes
        return listing
    }

    private func ended(_ leases: [LeaseID]) async throws -> [LeaseID] {
        let states = try await leases.concurrentMap(width: Self.width) { try await client.lease($0) }
        return zip(leases, states).filter { $1.remainingSeconds < 0 }.map(\.0)
    }

    private static func keyValue(_ record: TransferRecord) -> KeyValue {
        KeyValue(key: record.key, value: record.value, lease: record.lease)
    }

    private static func pageSize(bytes: Int, keyBytes: Int) -> Int64 {
        Int64((bytes / max(1, keyBytes)).clamped(to: 1...pageLimit))
    }

    private static var tooLarge: CommandFailure {
        let limits = "\(Format.count(ChangeSet.keyLimit)) keys and \(ChangeSet.sizeLimitBytes >> 20) MiB"
        return CommandFailure(description: "one review holds \(limits). For more, use quarterdeck dump, load or copy")
    }
}
