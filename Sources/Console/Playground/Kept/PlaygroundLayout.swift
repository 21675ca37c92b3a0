import Base
import QuarterdeckPlatform
import QuarterdeckSystem
import Replica

/// The settings that a data directory remembers, in its file `layout.json`.
package struct PlaygroundLayout: Codable, Equatable, Sendable {
    package struct Node: Codable, Equatable, Sendable {
        /// From 1.
        package var number: Int
        /// For clients.
        package var port: Int
        /// nil: the peer port is one higher. A founder's ID derives from it.
        private var otherPeerPort: Int?
        /// True if it was added to the running cluster. Its ID is then in the nodes' data.
        var joined: Bool?
        var joinedID: MemberID?

        private enum CodingKeys: String, CodingKey { case number, port, otherPeerPort, joined }

        init(number: Int, port: Int, peerPort: Int? = nil, joined: Bool? = nil) {
            self.number = number
            self.port = port
            otherPeerPort = peerPort == port + 1 ? nil : peerPort
            self.joined = joined
        }

        var peerPort: Int { otherPeerPort ?? port + 1 }

        package var name: String { "n\(number)" }

        var hosted: HostedNode {
            let peer = "127.0.0.1:\(peerPort)"
            var node = HostedNode(id: .none, name: name, clientEndpoint: "127.0.0.1:\(port)", peerEndpoint: peer)
            node.id = joinedID ?? node.asFounder.id
            return node
        }
    }

    static let fileName = "layout.json"
    static let numbers = 1...7

    var format = 1
    package var engine: PlaygroundOptions.Engine
    /// The number of nodes that founded the cluster.
    package var size: Int
    /// The nodes that are members.
    package var nodes: [Node]
    package var tls: Bool
    /// True: its TLS does not demand a certificate from clients.
    package var admitsWithoutCertificate: Bool?
    package var auth: Bool
    /// True: the data are from a protected source.
    package var isPrivate: Bool?
    /// The keys of `--from` are not all there yet.
    var seeding = false
    /// The members of the snapshot's cluster, in hexadecimal. A restore by etcd 3.4 leaves them in the database.
    var formerMembers: [String] = []
    /// The arguments of `--etcd-flags`, with the entries of its file. nil: there are none.
    package var etcdFlags: [String]?

    /// False: the nodes have the customary ports, or the next free ones of that time.
    var hasChosenPorts: Bool {
        nodes.contains { !(0..<100).contains($0.port - PlaygroundLauncher.customaryPorts[$0.number - 1]) }
    }

    /// Whether `--base-port` with this value means these ports. If the first node had to leave etcd's default port,
    /// its own port stands for all.
    package func hasBasePort(_ base: Int) -> Bool {
        let hasMoved: Bool = !hasChosenPorts && nodes[0].port != PlaygroundLauncher.customaryPorts[0]
        return hasMoved && nodes[0].port == base || nodes.allSatisfy { $0.port == base + 10 * ($0.number - 1) }
    }
}

extension PlaygroundLayout {
    /// nil: the directory does not have the file.
    /// - Throws: `NodeHostError` with one line.
    static func read(in directory: String) throws -> PlaygroundLayout? {
        let path = directory.joined(path: fileName)
        let text: String?
        do { text = try TextFile.read(path) } catch { throw NodeHostError("--data-dir: \(error)") }
        guard let text else { return nil }
        guard let layout = try? JSONDecoder().decode(Self.self, from: Data(text.utf8)), layout.isValid else {
            throw NodeHostError(
                "\(Paths.abbreviated(path)) is damaged, or a newer quarterdeck wrote it. "
                    + "If you remove it, the playground reads its size and ports from the nodes' data")
        }
        return layout
    }

    private var isValid: Bool {
        format == 1 && !nodes.isEmpty && Set(nodes.map(\.number)).count == nodes.count
            && Set(nodes.map(\.port)).count == nodes.count
            && nodes.allSatisfy { Self.numbers.contains($0.number) && (1..<65_535).contains($0.port) }
            && nodes.allSatisfy { (1...65_535).contains($0.peerPort) }
    }

    /// - Throws: `NodeHostError` with one line.
    func write(in directory: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
        do {
            try AtomicFile.write(encoder.encode(self) + [10], to: directory.joined(path: Self.fileName))
        } catch {
            throw NodeHostError("--data-dir: \(error)")
        }
    }

    /// The layout of a directory that an earlier version wrote, without the file. nil: it has no playground's nodes.
    /// - Parameters:
    ///   - stored: the members that its first node lists.
    ///   - basePort: decides between members of the same name, of which one is a former member.
    init?(inferredFrom stored: StoredMembers, in directory: String, isEtcd: Bool, basePort: Int?) {
        let founders = stored.members.values.compactMap(Node.init).sorted { $0.port < $1.port }
        let nodes = Self.numbers.compactMap { number in
            let named = founders.filter { $0.number == number }
            let expected = basePort.map { $0 + 10 * (number - 1) } ?? PlaygroundLauncher.customaryPorts[number - 1]
            return named.first { $0.port == expected } ?? named.first
        }
        guard let last = nodes.last else { return nil }
        func has(_ name: String) -> Bool { access(directory + "/credentials/" + name, F_OK) == 0 }
        // Sizes are odd.
        let size = max(last.number, min(nodes.count + stored.removed.count, Self.numbers.upperBound)) | 1
        self.init(
            engine: isEtcd ? .etcd : .embedded, size: size, nodes: nodes, tls: has("ca.crt"),
            auth: has("password") && stored.isAuthEnabled)
        guard isEtcd else { return }
        formerMembers = Set(stored.members.keys).subtracting(nodes.map(\.hosted.id)).sorted().map(\.description)
    }
}

extension PlaygroundLayout.Node {
    /// nil: the member is not the founder of a playground.
    fileprivate init?(_ member: Member) {
        guard member.name.hasPrefix("n"), let number = Int(member.name.dropFirst()),
            let peer = member.peerURLs.first?.split(separator: ":").last.flatMap({ Int($0) }), peer > 1
        else { return nil }
        self.init(number: number, port: peer - 1)
        guard hosted.id == member.id else { return nil }
    }
}
