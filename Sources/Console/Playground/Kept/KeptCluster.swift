import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Replica

/// The cluster that a data directory holds. Its members come from the nodes' databases, so each change of the members
/// counts, whichever program made it.
package struct KeptCluster: Sendable {
    package private(set) var layout: PlaygroundLayout
    /// The nodes to start.
    package private(set) var nodes: [PlaygroundLayout.Node] = []
    /// Facts that the user should know, one sentence each.
    package private(set) var notes: [String] = []
    /// The data have authentication on.
    package private(set) var demandsLogin = false
    /// The voters that the playground does not run.
    private var otherVoters: [Member] = []

    /// - Parameters:
    ///   - numbers: the nodes that have data. At least one.
    ///   - recorded: the content of the layout's file.
    /// - Throws: `NodeHostError` with one line.
    init(in directory: String, numbers: [Int], recorded: PlaygroundLayout?, basePort: Int?) throws {
        let name = Paths.abbreviated(directory)
        let stores = numbers.map { number in
            (number: number, content: Result { try StoredMembers(node: "\(directory)/n\(number)") })
        }
        let contents = stores.compactMap { try? $0.content.get() }
        let listed = contents.flatMap(\.members.keys)
        let recorded = recorded.map { Self.findingJoinedNodes(of: $0, in: contents) }
        // The nodes' folders may have been replaced by those of another playground.
        let isCurrent = listed.isEmpty || recorded?.nodes.contains { listed.contains($0.hosted.id) } == true
        layout = try (isCurrent ? recorded : nil) ?? Self.inferLayout(in: directory, stores, basePort: basePort)
        var stored = StoredMembers()
        for case (let number, .success(let found)) in stores where layout.nodes.contains(where: { $0.number == number })
        {
            stored.add(found)
        }
        demandsLogin = stored.isAuthEnabled
        layout.nodes.removeAll { stored.removed.contains($0.hosted.id) }
        for number in numbers where !layout.nodes.contains(where: { $0.number == number }) {
            notes.append("n\(number) is not a member of the cluster in \(name), and does not start")
        }
        for node in layout.nodes {
            // A member that has voted must not begin again without its log.
            if numbers.contains(node.number) || stored.members[node.hosted.id]?.clientURLs.isEmpty != false {
                nodes.append(node)
            } else {
                notes.append("the data of \(node.name) are missing in \(name), so it does not start")
            }
        }
        guard !nodes.isEmpty else {
            throw NodeHostError("no node in \(name) is still a member of its cluster: choose another --data-dir")
        }
        let own = nodes.map(\.hosted.id)
        otherVoters = stored.members.values.sorted { $0.id < $1.id }.filter {
            !$0.isLearner && !own.contains($0.id) && !layout.formerMembers.contains($0.id.description)
        }
    }

    /// Gives the nodes that have joined their IDs, and leaves out those that are no longer members.
    private static func findingJoinedNodes(of layout: PlaygroundLayout, in stores: [StoredMembers]) -> PlaygroundLayout
    {
        var all = StoredMembers()
        for store in stores { all.add(store) }
        let members = all.members.values.filter { !layout.formerMembers.contains($0.id.description) }
        var layout = layout
        layout.nodes = layout.nodes.compactMap { node in
            // After a restore, all nodes are founders.
            guard node.joined == true, !members.isEmpty, all.members[node.hosted.id] == nil else { return node }
            var node = node
            node.joinedID = members.filter { $0.peerURLs == [node.hosted.peerURL] }.map(\.id).min()
            return node.joinedID == nil ? nil : node
        }
        return layout
    }

    /// Earlier versions founded a second cluster beside the first if they were started with more nodes. The node with
    /// the lowest number belongs to the first.
    private static func inferLayout(
        in directory: String, _ stores: [(number: Int, content: Result<StoredMembers, any Error>)], basePort: Int?
    ) throws -> PlaygroundLayout {
        for case (let number, .success(let stored)) in stores {
            let isEtcd = StoredMembers.isOfEtcd("\(directory)/n\(number)")
            if let layout = PlaygroundLayout(inferredFrom: stored, in: directory, isEtcd: isEtcd, basePort: basePort) {
                return layout
            }
        }
        let first = Paths.abbreviated("\(directory)/n\(stores[0].number)")
        if case .failure(let error) = stores[0].content {
            throw NodeHostError("--data-dir: the members in \(first) cannot be read: \(error)")
        }
        throw NodeHostError("\(first) has the data of a member that no playground made: choose another --data-dir")
    }

    /// Why the nodes cannot elect a leader now. nil: they may, as far as this machine shows.
    package var missingQuorum: String? {
        let absent = otherVoters.filter { !$0.peerURLs.contains(where: Self.mayListen) }
        let voters = nodes.count + otherVoters.count
        guard voters - absent.count <= voters / 2 else { return nil }
        let names = absent.map { "\($0.name.isEmpty ? $0.id.description : $0.name) (\($0.peerURLs.first ?? ""))" }
        return "the cluster has no quorum without \(Format.list(names)), which the playground does not run. "
            + "The console and --plain open without a quorum, so that you can start "
            + (absent.count == 1 ? "that member" : "those members")
    }

    /// Other machines are not asked.
    private static func mayListen(at url: String) -> Bool {
        let parts = url.split(separator: ":")
        guard parts.count == 3, ["//127.0.0.1", "//localhost"].contains(parts[1]), let port = Int(parts[2]),
            (1...65_535).contains(port)
        else { return true }
        return LoopbackPort.isListening(port)
    }
}
