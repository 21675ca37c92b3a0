import QuarterdeckModel

/// What a member's process is started with.
extension Blueprint.Member {
    /// What counts at the first start only: who belongs to the cluster.
    struct Birth: Sendable {
        var members: [(name: String, peerURLs: [String])]
        var joins: Bool
        var token: String

        var initialCluster: String { members.flatMap { member in member.peerURLs.map { "\(member.name)=\($0)" } }.joined(separator: ",") }
    }

    /// By name, apart from those of its birth.
    var lastingFlags: [String: String] {
        let own = [
            "name": name, "data-dir": dataDirectory, "listen-client-urls": listenClientURLs.joined(separator: ","), "advertise-client-urls": clientURLs.joined(separator: ","),
            "listen-peer-urls": listenPeerURLs.joined(separator: ","), "initial-advertise-peer-urls": peerURLs.joined(separator: ","),
        ]
        return flags.merging(own) { _, own in own }
    }

    /// The member as a release of etcd runs it: with that program, and with the names that its flags have there.
    /// - Parameter newest: the newest release in the cluster. 3.4 needs a flag to join one of 3.5.
    func running(_ version: String?, beside newest: Release? = nil) -> Blueprint.Member {
        guard program.kind == .etcd, let version, let release = Release(reported: version) else { return self }
        var member = self
        member.flags = ReleaseFlags.flags(flags, for: release).flags
        if let newest, newest.minor == Release("3.5"), release.minor == Release("3.4"), ReleaseFlags.has(MinorRelease.returnFlag, in: release) {
            member.flags[MinorRelease.returnFlag] = "true"
        }
        if let programs { member.program.path = Placeholders.fill(programs, ["version": version]) }
        return member
    }

    func command(_ birth: Birth) -> [String] {
        let first = ["initial-cluster": birth.initialCluster, "initial-cluster-state": birth.joins ? "existing" : "new", "initial-cluster-token": birth.token]
        // The name first, for whoever reads a list of processes.
        let flags = lastingFlags.merging(first) { own, _ in own }.sorted { ($0.key == "name" ? 0 : 1, $0.key) < ($1.key == "name" ? 0 : 1, $1.key) }
        return program.words + flags.map { "--\($0.key)=\($0.value)" }
    }

    /// The flags in a command line that runs, apart from those of its birth.
    static func lastingFlags(in arguments: [String]) -> [String: String] {
        var flags: [String: String] = [:]
        var rest = arguments.drop { !$0.hasPrefix("-") }[...]
        while let word = rest.popFirst() {
            let text = word.drop { $0 == "-" }
            guard word.hasPrefix("-"), !text.isEmpty else { continue }
            if let equals = text.firstIndex(of: "=") {
                flags[String(text[..<equals])] = String(text[text.index(after: equals)...])
            } else if let next = rest.first, !next.hasPrefix("-") {
                flags[String(text)] = next
                rest.removeFirst()
            } else {
                flags[String(text)] = "true"
            }
        }
        let birth = ["initial-cluster", "initial-cluster-state", "initial-cluster-token"]
        // Those of discovery count at the first start as well, and one of them is a password: a plan must not print it.
        return flags.filter { !birth.contains($0.key) && !$0.key.hasPrefix("discovery") }
    }

    /// How it runs and how it should, in words; nil: the same.
    func difference(from running: [String: String]) -> String? {
        // A flag that has another name since 3.6 is the same flag. The one for a downgrade stays until the next restart.
        func common(_ flags: [String: String]) -> [String: String] { ReleaseFlags.common(flags.filter { $0.key != MinorRelease.returnFlag }) }
        let wanted = common(lastingFlags), running = common(running)
        let names = Set(wanted.keys).union(running.keys).filter { wanted[$0] != running[$0] }.sorted()
        guard !names.isEmpty else { return nil }
        let texts = names.prefix(3).map { name in
            switch (running[name], wanted[name]) {
            case (let old?, let new?): "\(name) \(old) → \(new)"
            case (nil, let new?): "\(name) → \(new)"
            case (let old, nil): "\(name) \(old ?? "") → none"
            }
        }
        return texts.joined(separator: ", ") + (names.count > texts.count ? " and \(names.count - texts.count) more" : "")
    }
}
