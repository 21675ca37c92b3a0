import Base
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckSystem

/// A host that runs its nodes itself, and so can have more or fewer of them.
protocol NodeOwner: NodeHost {
    var site: PlaygroundSite { get }
    /// Prepares the engine for these nodes, before the roster lists them. The nodes that are left out do not run.
    func place(_ nodes: [HostedNode]) async throws
}

extension NodeOwner {
    var nodes: [HostedNode] { site.nodes }
    var dataDirectory: String { site.dataDirectory }
    var isTemporary: Bool { site.discardsData }
    var directory: PlaygroundDirectory? { site.keeper }
    var credentials: PlaygroundCredentials { site.credentials }
    var logins: LoginGate? { site.logins }
    var electionTimeout: Duration { site.electionTimeout }
}

/// Changes the nodes of a playground. The caller changes the members of the cluster.
package struct PlaygroundGrowth: Sendable {
    private let host: any NodeOwner
    private var site: PlaygroundSite { host.site }

    /// nil: the nodes belong to another process.
    package init?(_ host: (any NodeHost)?) {
        guard let owner = host as? any NodeOwner else { return nil }
        self.host = owner
    }

    /// - Parameter handler: gets the nodes after each change. It must return at once.
    package func observe(_ handler: @escaping @Sendable ([HostedNode]) -> Void) { site.roster.observe(handler) }

    package func node(named name: String) -> HostedNode? { host.nodes.first { $0.name == name } }

    /// Claims the ports and the folder of a new node. It gets its ID when the cluster adds it.
    /// - Throws: `NodeHostError` with one line.
    package func reserve(_ name: String) async throws -> HostedNode {
        guard let number = Int(name.dropFirst()), name == "n\(number)", PlaygroundLayout.numbers.contains(number) else {
            throw NodeHostError("a playground's nodes are n1 to n\(PlaygroundLayout.numbers.upperBound)")
        }
        // Another program has removed this node from the cluster.
        if let old = node(named: name) { try await drop(old, deletesData: false) }
        let new = try site.claimPorts(for: number).hosted
        let folder = site.directory(of: new)
        let aside = "\(folder).removed-\(Clock.now().milliseconds / 1_000)"
        guard access(folder, F_OK) != 0 || rename(folder, aside) == 0 else {
            throw NodeHostError(
                "the data of a former \(name) are in the way: \(FileFailure(path: folder, number: errno))")
        }
        return new
    }

    /// Makes a member that the cluster has added one of the nodes. `NodeHost.restart` starts it.
    /// - Parameter members: all members, with this one.
    package func adopt(_ node: HostedNode, members: [(id: MemberID, peerURLs: [String])]) async throws {
        let peers = members.flatMap { member in
            member.peerURLs.map { (name: member.id == node.id ? node.name : member.id.description, url: $0) }
        }
        site.roster.setPeers(peers, of: node.id)
        try await set(host.nodes + [node])
    }

    /// Ends a node that the cluster has removed, and deletes its data, which no cluster would accept again.
    package func remove(_ id: MemberID) async throws {
        guard let node = host.nodes.first(where: { $0.id == id }), host.nodes.count > 1 else { return }
        try await drop(node, deletesData: true)
    }

    private func drop(_ node: HostedNode, deletesData: Bool) async throws {
        // It may have noticed its removal, and ended by itself.
        try? await host.kill(node.id)
        await site.closePorts(of: node.id)
        try await set(host.nodes.filter { $0.id != node.id })
        if deletesData { try? FileManager.default.removeItem(atPath: site.directory(of: node)) }
    }

    /// Runs the start of a new cluster on the same ports. All nodes found it, so those that had joined get new IDs.
    func refound(_ start: () async throws -> Void) async throws {
        let before = host.nodes
        try await set(before.map(\.asFounder))
        do {
            try await start()
        } catch {
            try await set(before)
            throw error
        }
    }

    private func set(_ nodes: [HostedNode]) async throws {
        let before = host.nodes
        guard nodes != before else { return }
        try site.connect(nodes)
        try await host.place(nodes)
        try site.keeper?.record(nodes)
        site.roster.set(nodes)
    }
}
