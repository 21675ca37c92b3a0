import Base
import Client
import Foundation

/// Another client that writes the keys of the generated user. Each value that it writes has a token of its own.
///
/// A list of users has a role for each user, and the role's token begins with the user's name. That is the hidden
/// identity of the item: a merge that moves a role to another user breaks it.
final class Rival {
    var client: EtcdClient
    let prefix: String
    /// The revisions that are not the console's.
    var revisions: Set<Revision> = []
    private var leases: [LeaseID] = []
    private var tokens = 0

    init(client: EtcdClient, prefix: String) {
        self.client = client
        self.prefix = prefix
    }

    /// Keys named `list` hold lists of users. The others hold one token.
    static func name(_ random: inout SeededGenerator) -> String {
        directory(&random) + ["k0", "k1", "list"].randomElement(using: &random)!
    }

    static func directory(_ random: inout SeededGenerator) -> String { "d\(Int.random(in: 0..<3, using: &random))/" }

    func token(_ owner: String = "v") -> String {
        tokens += 1
        return "\(owner)#\(tokens)#"
    }

    func act(on name: String, _ random: inout SeededGenerator) async throws {
        let key = prefix + name
        let old = try await client.get(key)
        switch Int.random(in: 0..<10, using: &random) {
        case 0 where old != nil:
            revisions.insert(try await client.delete(DeleteCommand(.single(Key(key)))).header.revision)
        case 1 where !leases.isEmpty:
            let lease = leases.removeFirst()
            let before = try await client.range(RangeQuery(.single(Key(key)))).header.revision
            // The user may have revoked it, or it belongs to an earlier cluster.
            guard try await client.lease(lease).remainingSeconds >= 0 else { return }
            let after = try await client.revokeLease(lease).revision
            if after > before { revisions.insert(after) }
        case 2, 3:
            leases.append(try await client.grantLease(ttlSeconds: 3_600).id)
            try await put(key, value(of: name, after: old, &random), lease: leases[leases.count - 1])
        default:
            try await put(key, value(of: name, after: old, &random), lease: old?.lease ?? .none)
        }
    }

    private func put(_ key: String, _ value: String, lease: LeaseID) async throws {
        revisions.insert(try await client.put(key, value, lease: lease).header.revision)
    }

    private func value(of name: String, after old: KeyValue?, _ random: inout SeededGenerator) -> String {
        guard name.hasSuffix("list") else { return token() }
        var users = old.flatMap { Self.users(in: $0.value) } ?? []
        let free = ["ann", "bob", "cy", "eve", "flo"].filter { name in !users.contains { $0.name == name } }
        if users.count < 3 { users += free.prefix(3 - users.count).map { ($0, token($0)) } }
        let place = Int.random(in: users.indices, using: &random)
        switch Int.random(in: 0..<4, using: &random) {
        case 0: users.shuffle(using: &random)
        case 1:
            if let name = free.last, !users.contains(where: { $0.name == name }) { users[place] = (name, token(name)) }
        case 2: users[place].role = token(users[place].name)
        default: break
        }
        // Other libraries write the same document with other blanks, escapes and orders of fields.
        let (name, gap) = [("name", ""), (#"n\u0061me"#, " "), ("name", "\n")].randomElement(using: &random)!
        let items = users.map { [#""\#(name)":"\#($0.name)""#, #""role":\#(gap)"\#($0.role)""#] }
        let isReversed = Bool.random(using: &random)
        let texts = items.map { "{" + (isReversed ? $0.reversed() : $0).joined(separator: ",") + "}" }
        return #"{"users":["# + texts.joined(separator: "," + gap) + "]}"
    }

    /// nil: the value is not a list of users.
    static func users(in value: [UInt8]) -> [(name: String, role: String)]? {
        let document = try? JSONDecoder().decode([String: [[String: String]]].self, from: Data(value))
        return document?["users"]?.map { ($0["name"] ?? "", $0["role"] ?? "") }
    }
}
