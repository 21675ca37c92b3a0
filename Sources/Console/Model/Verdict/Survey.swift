/// Facts from the members' nodes: the members that their settings name, and the place from which this console probes.
package struct Survey: Hashable, Codable, Sendable {
    /// They may be out of date: kubeadm lists only the members that existed when a node joined.
    package var members: [ExpectedMember] = []
    /// The `ssh://` addresses that the user gave. Empty: the console does not use ssh.
    package var nodes: [String] = []
    /// For each of those nodes that ssh did not reach, the reason.
    package var failures: [String] = []
    /// All probes start on a member's node, so a fault of that node's network hides the other members.
    package var probesFromNode = false
    /// The command that attaches to the member on this machine. nil: none was looked for, or found.
    package var localCommand: String?
    /// The hosts of the given endpoints, without this machine. nil: there are none, or a tunnel replaces them.
    package var hosts: [String]?

    package init() {}

    /// The command that attaches through the nodes of these members too.
    package func command(adding others: [(name: String, host: String)]) -> String {
        let login = (nodes.first ?? "").prefix { $0 != "?" }.dropFirst("ssh://".count).split(separator: "@")
        let user = login.dropLast().map { $0 + "@" }.joined()
        // ssh knows the other nodes in the way in which it knows the first.
        let usesNames = members.contains { $0.hasNode && $0.name == login.last ?? "" }
        let added: [String] = others.map { other in
            let host = usesNames || other.host.isEmpty ? other.name : other.host
            return "ssh://" + user + (host.contains(":") ? "[\(host)]" : host)
        }
        let words = nodes + added.filter { !nodes.contains($0) }
        return "quarterdeck attach " + words.map { $0.contains("?") ? "'\($0)'" : $0 }.joined(separator: " ")
    }

    var bounded: Survey {
        var result = self
        for place in members.indices {
            result.members[place].presence = members[place].presence.bounded
            result.members[place].loggedTrouble = members[place].loggedTrouble?.bounded
            result.members[place].fatalLine = members[place].fatalLine?.bounded
        }
        return result
    }
}

/// A member that a node's settings or a log name. The cluster has not confirmed it.
package struct ExpectedMember: Hashable, Codable, Sendable {
    package var name: String
    /// Its client address, as shown. Empty: not known.
    package var endpoint: String
    package var peerURLs: [String] = []
    /// The path on its node. nil: not known.
    package var dataDirectory: String?
    /// A tunnel reaches its own node or pod, and reads its log.
    package var hasNode = false
    /// kubelet starts it.
    package var isPod = false
    /// True: its settings have `--force-new-cluster`.
    package var forcesNewCluster: Bool?
    /// A command line that shows the state of its process. nil: its node was not read.
    package var inspection: String?
    package var presence = Presence.starting
    package var fatalLine: FatalLine?
    package var loggedTrouble: LoggedTrouble?

    package init(name: String, endpoint: String) {
        self.name = name
        self.endpoint = endpoint
    }

    /// A member that has not joined has no name yet, and a restore may change its peer URLs.
    package func isSame(name: String, peerURLs: [String]?) -> Bool {
        name == self.name || !Set(self.peerURLs).isDisjoint(with: peerURLs ?? [])
    }
}

/// The members that were found belong to several clusters.
package struct ClusterSplit: Hashable, Codable, Sendable {
    /// The members that respond for the cluster that has a leader and still lists the others. Empty: none does.
    package var main: [String]
    /// The members that respond for the other clusters.
    package var others: [String]

    package init(main: [String], others: [String]) {
        self.main = main
        self.others = others
    }
}
