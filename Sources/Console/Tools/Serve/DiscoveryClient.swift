import Base
import Client
import QuarterdeckSystem

/// The registry by which the first members of clusters find each other, as whoever runs it sees it: a token for each new cluster.
package struct DiscoveryClient: Sendable {
    package struct Member: Hashable, Sendable {
        /// In hexadecimal digits.
        package var id: String
        /// `NAME=URL[,NAME=URL]`.
        package var text: String
        package var revision: Int64

        package var name: String { String(text.prefix { $0 != "=" }) }
        package var urls: [String] { text.split(separator: ",").map { part in part.firstIndex(of: "=").map { String(part[$0...].dropFirst()) } ?? String(part) } }
    }

    package struct Cluster: Hashable, Sendable {
        package var token: String
        package var size: Int
        /// Of the key with the size.
        package var revision: Int64
        /// In the order in which they came: the first `size` are the cluster.
        package var members: [Member]
        /// Of the registry, when it was read.
        package var readRevision: Int64

        package var isComplete: Bool { members.count >= size }
    }

    /// A token that is there already.
    package struct Taken: Error {}

    /// Nobody needs more at a time.
    private static let listLimit: Int64 = 1_000
    package static let largestSize = 100

    private let client: EtcdClient

    package init(_ client: EtcdClient) { self.client = client }

    /// What a token may be made of: it is a part of keys and of URLs.
    package static func isToken(_ text: String) -> Bool {
        (1...128).contains(text.utf8.count) && text != "." && text != ".."
            && text.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"),
                    UInt8(ascii: "."):
                    true
                default: false
                }
            }
    }

    /// 32 hexadecimal digits, which nobody guesses.
    package static func newToken() -> String {
        var generator = SystemRandomNumberGenerator()
        return (0..<2).map { _ in Hexadecimal.text(UInt64.random(in: 0 ... .max, using: &generator), digits: 16) }.joined()
    }

    /// - Throws: `Taken`.
    package func make(_ token: String, size: Int) async throws {
        let key = DiscoveryRegistry.sizeKey(token)
        let result = try await client.txn(Transaction(if: [Comparison(key, .equal, .createRevision(.zero))], then: [.put(PutCommand(key, "\(size)"))]))
        if !result.succeeded { throw Taken() }
    }

    /// nil: there is no such token.
    package func cluster(_ token: String) async throws -> Cluster? {
        let found = try await client.range(RangeQuery(.prefix(Key(DiscoveryClient.folder(token)))))
        guard let size = found.kvs.first(where: { $0.keyText == DiscoveryRegistry.sizeKey(token) }) else { return nil }
        let folder = DiscoveryRegistry.memberPrefix(token) + "/"
        let members = found.kvs.filter { $0.keyText.hasPrefix(folder) }.sorted { $0.createRevision < $1.createRevision }
        return Cluster(
            token: token, size: Int(size.valueText) ?? 0, revision: size.createRevision.rawValue,
            members: members.map { Member(id: String($0.keyText.dropFirst(folder.count)), text: $0.valueText, revision: $0.createRevision.rawValue) },
            readRevision: found.header.revision.rawValue)
    }

    /// All of them, by name.
    package func tokens() async throws -> [String] {
        let folder = DiscoveryRegistry.prefix + "/", end = "/_config/size"
        // Each token has a key for the size, and one for each member.
        let keys = try await client.range(RangeQuery(.prefix(Key(folder)), limit: DiscoveryClient.listLimit, keysOnly: true)).kvs.map(\.keyText)
        return keys.filter { $0.hasSuffix(end) }.map { String($0.dropFirst(folder.count).dropLast(end.count)) }
    }

    /// - Returns: whether there was one.
    package func remove(_ token: String) async throws -> Bool { try await client.delete(DeleteCommand(.prefix(Key(DiscoveryClient.folder(token))))).deleted > 0 }

    /// - Returns: the member; nil: it is there already.
    package func register(_ id: String, _ text: String, in token: String) async throws -> Member? {
        let key = DiscoveryRegistry.memberPrefix(token) + "/" + id
        let result = try await client.txn(Transaction(if: [Comparison(key, .equal, .createRevision(.zero))], then: [.put(PutCommand(key, text))]))
        return result.succeeded ? Member(id: id, text: text, revision: result.header.revision.rawValue) : nil
    }

    /// The first member that came at this revision or later, and the revision to go on from. Waits for it.
    /// - Parameter id: only this one; nil: any.
    package func next(in token: String, from revision: Int64, id: String? = nil) async throws -> Member {
        // What is there already is not left to the watch: its revisions may be compacted.
        let cluster = try await cluster(token)
        if let member = cluster?.members.first(where: { $0.revision >= revision && (id == nil || $0.id == id) }) { return member }
        let folder = DiscoveryRegistry.memberPrefix(token) + "/"
        let start = Revision(max(revision, (cluster?.readRevision ?? 0) + 1))
        for try await batch in client.watch(prefix: folder, startRevision: start) {
            for event in batch.events where event.isCreation {
                let member = Member(id: String(event.kv.keyText.dropFirst(folder.count)), text: event.kv.valueText, revision: event.kv.createRevision.rawValue)
                if id == nil || member.id == id { return member }
            }
        }
        throw CancellationError()
    }

    private static func folder(_ token: String) -> String { DiscoveryRegistry.prefix + "/" + token + "/" }
}
