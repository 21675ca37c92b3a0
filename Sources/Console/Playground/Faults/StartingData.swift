import Base
import Client

/// The keys of a playground at its start, or at `save data`. `reset data` writes them back, so that the revision only
/// rises, and watches and connections continue.
struct StartingData: Sendable {
    /// The parts of a cluster that writes cannot bring back.
    struct Frame: Equatable, Sendable {
        /// The members without a node, and the nodes that are not members. Only other programs cause these.
        var strays: Set<MemberID>
        var hasLogins: Bool
        var authRevision: UInt64

        init(of data: PlaygroundData) async throws {
            let auth = try await data.acrossElections { try await data.client.authStatus(options: $0) }
            strays = try await data.memberIDs().symmetricDifference(data.host.nodes.map(\.id))
            (hasLogins, authRevision) = (auth.isEnabled, auth.authRevision)
        }
    }

    /// Larger data are not kept in memory. A snapshot restores them.
    private static let limitBytes = 64 << 20
    /// The memory of an entry, beyond its key and value.
    private static let entryBytes = 100
    private static let everything = KeyRange.from(Key([0]))

    var frame: Frame
    private var values: [[UInt8]: [UInt8]] = [:]

    /// nil: the data have leases, or are too large.
    init?(of data: PlaygroundData) async throws {
        frame = try await Frame(of: data)
        guard try await data.leases().isEmpty else { return nil }
        var bytes = 0
        for try await page in data.client.pages(RangeQuery(Self.everything), options: data.options()) {
            for pair in page.kvs {
                values[pair.key] = pair.value
                bytes += pair.key.count + pair.value.count + Self.entryBytes
            }
            guard bytes <= Self.limitBytes else { return nil }
        }
    }

    var keyCount: Int { values.count }
    var isEmpty: Bool { values.isEmpty && !frame.hasLogins }

    /// Ends all alarms and leases, and changes only the keys that differ.
    func writeBack(_ data: PlaygroundData) async throws {
        let client = data.client
        // A node that a fault has held back may still pass on writes.
        try await data.awaitApplied()
        try await data.endAlarms()
        try await data.expire(data.leases())
        var missing = values
        // Each run of new keys between two old ones is one range.
        var strangers: [(first: [UInt8], last: [UInt8])] = []
        var isInRun = false
        for try await page in client.pages(RangeQuery(Self.everything), options: data.options()) {
            for pair in page.kvs {
                let value = values[pair.key]
                if value == pair.value { missing[pair.key] = nil }
                if value == nil { strangers.append((isInRun ? strangers.removeLast().first : pair.key, pair.key)) }
                isInRun = value == nil
            }
        }
        try await data.forEach(strangers) { run in
            let deletion = DeleteCommand(.bounded(start: Key(run.first), end: Key(run.last + [0])))
            _ = try await data.acrossElections { try await client.delete(deletion, options: $0) }
        }
        try await data.forEach(Array(missing)) { key, value in
            _ = try await data.acrossElections { try await client.put(key, value, options: $0) }
        }
        try await data.awaitApplied()
    }
}
