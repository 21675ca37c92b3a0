import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Server

extension RescueReport {
    /// More are only counted. JSON has all.
    private static let maxListed = 8

    /// The verdict, with its reasons.
    /// - Parameter doubtfulPrefixes: from `Rescue.doubtfulPrefixes`.
    package func lines(about name: String, doubtfulPrefixes: [(prefix: [UInt8], count: Int)]) -> [String] {
        let revision = Format.count(notice.revision)
        let counts = [(keys, "key"), (leases, "lease"), (users, "user")].map { Format.plural(Int64($0), $1) }
        var lines = [
            notice.isComplete ? "\(name) is complete up to revision \(revision)." : "\(name) is partial.",
            "  \(counts.joined(separator: ", ")) at revision \(revision); authentication \(authentication.rawValue)",
        ]
        lines += notice.problems.map { "  " + $0 }
        if let rootPassword {
            lines.append("  Its password is \(rootPassword). Add your users again, or run `etcdctl auth disable`.")
        }
        if !notice.lost.isEmpty { lines.append("  Lost revisions: " + Self.list(notice.lost.map(\.text))) }
        if notice.doubtfulKeyCount > 0 {
            let prefixes = doubtfulPrefixes.map { "\(Format.text($0.prefix, limit: 60)) (\(Format.count($0.count)))" }
            let absent = absentDoubtfulKeys == 0 ? "" : ", of which \(Format.count(absentDoubtfulKeys)) may be missing"
            let count = Format.plural(Int64(notice.doubtfulKeyCount), "doubtful key")
            lines.append("  \(count)\(absent): " + Self.list(prefixes))
        }
        return lines + notes.map { "  Note: " + $0 }
    }

    /// The commands that bring a cluster back from the snapshot, for a shell in the current directory.
    package func advice(forSnapshot path: String) -> [String] {
        var lines: [String] = []
        if !isOnlyVoter {
            lines += [
                "If other members exist and have a quorum, do not restore: remove this member, and add it again.",
                "Otherwise rescue each member, and take the result with the highest revision and the fewest doubts.",
            ]
        }
        lines.append(
            "Keep the old directory. The raised revision makes clients such as Kubernetes read all keys again.")
        lines.append("To start a cluster of one member" + (engine == .etcd ? " (etcdutl 3.5.10 or later):" : ":"))
        let token: String = Self.unusedName()
        let listed = members.filter { !$0.peerURLs.isEmpty }
        for member in listed {
            // A member that has never started has no name yet. It registers that of its flags at each start.
            let name: String = member.name.isEmpty ? "default" : member.name
            let title: String = member.name.isEmpty ? "at \(member.peerURLs[0])" : name
            if members.count > 1 { lines.append("If this member is \(Format.text(title.utf8)):") }
            lines.append(restore(path, as: name, at: member.peerURLs, token: token))
        }
        if listed.isEmpty {
            lines.append(restore(path, as: "NAME", at: ["PEER_URL"], token: token))
            lines.append("Take NAME and PEER_URL from the member's flags.")
        }
        lines.append("Then put \(token).etcd in the place of its data directory, and start it with its usual flags.")
        if members.count != 1 {
            lines.append("Add any other members afterwards, with `etcdctl member add` and empty directories.")
        }
        return lines + advice(against: SnapshotAlarms(path))
    }

    /// Without its peer URLs, the member would get `http://localhost:2380`, and no other could join.
    private func restore(_ path: String, as name: String, at urls: [String], token: String) -> String {
        let words: [String] = [
            engine == .etcd ? "etcdutl" : "quarterdeck", "snapshot", "restore", path, "--data-dir", token + ".etcd",
            "--name", name, "--initial-cluster-token", token,
            "--initial-cluster", urls.map { "\(name)=\($0)" }.joined(separator: ","),
            "--initial-advertise-peer-urls", urls.joined(separator: ","),
        ]
        return "  " + ShellText.line(words + (engine == .etcd ? RevisionBump.flags() : []))
    }

    /// A restore refuses the directory of an earlier rescue, which may be the one that was just read.
    private static func unusedName() -> String {
        var (name, number) = ("rescued", 1)
        while access(name + ".etcd", F_OK) == 0 {
            number += 1
            name = "rescued-\(number)"
        }
        return name
    }

    private func advice(against alarms: SnapshotAlarms) -> [String] {
        guard let effect = alarms.effect else { return [] }
        var lines = ["Note: \(effect).", "To end the alarm, with your usual endpoints and login:"]
        // The restore has compacted the history, but etcd's quota limits the file.
        if alarms.lacksSpace, engine == .etcd { lines.append("  \(MemberAct.longTimeout)etcdctl defrag") }
        lines.append("  etcdctl alarm disarm")
        if alarms.lacksSpace { lines.append("If it returns, start the member with a larger --quota-backend-bytes.") }
        return lines
    }

    private static func list(_ items: [String]) -> String {
        let rest = items.count > maxListed ? ", and \(Format.count(items.count - maxListed)) more" : ""
        return items.prefix(maxListed).joined(separator: ", ") + rest
    }
}

extension Rescue {
    /// The doubtful keys by their first two directories, the largest group first.
    package func doubtfulPrefixes() throws -> [(prefix: [UInt8], count: Int)] {
        // Keys without directories would each be a group. The rest is counted under "…".
        let maxGroups = 10_000
        var counts: [[UInt8]: Int] = [:]
        try forEachDoubtfulKey { key in
            let slashes = key.indices.dropFirst().lazy.filter { key[$0] == UInt8(ascii: "/") }.prefix(2)
            let prefix = Array(slashes).last.map { Array(key[...$0]) } ?? key
            counts[counts[prefix] != nil || counts.count < maxGroups ? prefix : Array("…".utf8), default: 0] += 1
        }
        return counts.map { ($0.key, $0.value) }.sorted { ($1.count, Key($0.prefix)) < ($0.count, Key($1.prefix)) }
    }
}
