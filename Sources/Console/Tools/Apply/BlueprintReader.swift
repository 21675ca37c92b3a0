import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTunnels
import QuarterdeckYAML
import struct Server.NodeURL

extension Blueprint {
    /// - Parameters:
    ///   - folder: where paths begin that do not begin with `/` or `~`.
    ///   - program: what members run when the file names nothing else.
    package static func parse(_ text: String, in folder: String, program: String, rules: FlagRules) throws(TextFile.Fault) -> Blueprint {
        guard let root = try YAMLFile.composeSettings(text), !root.isNull else {
            throw TextFile.Fault("nothing is in it: two lines make a cluster on this machine, such as name: dev and members: 3")
        }
        let top = try Entries(root, of: "the cluster", known: BlueprintReader.names)
        return try BlueprintReader(top: top, folder: folder, program: program, rules: rules).read()
    }
}

/// Makes a cluster of the entries of its file: what is said for all, for a host and for one member, in this order.
struct BlueprintReader {
    static let names =
        [
            "name", "members", "base-port", "directory", "token", "hosts", "run", "systemd", "start", "stop", "status",
            "tls", "tunnel", "snapshot", "roles", "users", "auth",
            "bump-revision",
        ]
        + MemberSettings.names
    private static let memberNames = ["name", "host", "client", "peer"] + MemberSettings.names
    /// etcd advises against more than seven.
    private static let memberLimit = 9

    let top: Entries
    let folder: String
    let program: String
    let rules: FlagRules

    func read() throws(TextFile.Fault) -> Blueprint {
        guard let name = try top.text("name") else { throw top.fault(at: "name", "the cluster's name is missing: write a line such as name: dev") }
        try BlueprintReader.check(name, top["name"]!, "name")
        let directory = try top.text("directory").map(path) ?? folder + "/" + name + ".cluster"
        var blueprint = Blueprint(name: name, token: try top.text("token") ?? name, directory: directory)
        var common = MemberSettings()
        try common.take(top, rules)
        let keepers = try KeeperSettings.Table(top)
        let tls = try TLSSettings(top, path: path)
        let basePort = try top.number("base-port", in: 1...65_000) ?? 2_379
        for part in try parts() {
            let entries = part.entries
            var settings = common
            if let entries { try settings.take(entries, rules) }
            for doubt in settings.doubts where !blueprint.doubts.contains(doubt) { blueprint.doubts.append(doubt) }
            let host = try entries?.text("host").flatMap { BlueprintReader.isHere($0) ? nil : $0 }
            let keeper = try keepers.keeper(of: part.name, host: host, at: entries?["host"] ?? part.node)
            let address = BlueprintReader.bracketed(keepers.address(of: host) ?? "127.0.0.1")
            let standardPort = host == nil ? basePort + 10 * (BlueprintReader.number(part.name) - 1) : basePort
            let clients = try urls("client", entries, address, standardPort, part.node, isTLS: tls != nil)
            let peers = try urls("peer", entries, address, clients[0].port + 1, part.node, isTLS: tls != nil)
            let isHere = keeper.run == nil && host == nil
            let values = ["name": part.name, "host": host ?? "localhost", "version": settings.version ?? ""]
            let placement = Placement(values: values, isHere: isHere, node: part.node)
            var member = Blueprint.Member(
                name: part.name, host: host, clientURLs: clients.map(\.text), peerURLs: peers.map(\.text), listenClientURLs: clients.map(\.listening),
                listenPeerURLs: peers.map(\.listening), dataDirectory: try dataDirectory(settings, placement, directory), program: try program(settings, placement),
                version: settings.version, flags: settings.flags.merging(tls?.flags(values) ?? [:]) { own, _ in own }, keeper: keeper)
            member.programs = try programs(settings, placement)
            if let release = member.version.map({ Release($0) }), member.program.kind == .etcd, let objection = ReleaseFlags.objection(to: member.flags, in: release) {
                throw Entries.fault(part.node, "\(member.name): \(objection)")
            }
            try BlueprintReader.compare(member, with: blueprint.members, part.node)
            blueprint.members.append(member)
        }
        blueprint.snapshot = try top.text("snapshot").map(path)
        if let bump = try top.number("bump-revision", in: 0...1 << 60) { blueprint.bumpRevision = UInt64(bump) }
        blueprint.tunnel = try tunnel()
        blueprint.access = try AccessSettings(top)
        blueprint.tls = tls?.files(for: blueprint.members[0].name)
        if blueprint.members.count % 2 == 0 {
            let count = blueprint.members.count
            blueprint.notes.append("\(count) members survive no more failures than \(count - 1): an odd number is better")
        }
        return blueprint
    }

    private func tunnel() throws(TextFile.Fault) -> TunnelAddress.SSHNode? {
        guard let text = try top.text("tunnel") else { return nil }
        let address: TunnelAddress
        do { address = try TunnelAddress(text) } catch { throw top.fault(at: "tunnel", "tunnel: \(error.description)") }
        guard case .ssh(let node) = address, node.manifest == nil, node.member == nil else {
            throw top.fault(at: "tunnel", "tunnel: \(text): write ssh://HOST, a machine that reaches the members. apply does not manage pods")
        }
        return node
    }

    // MARK: Members

    private struct Part {
        var name: String
        var node: YAMLNode
        var entries: Entries?
    }

    private struct Placement {
        var values: [String: String]
        var isHere: Bool
        var node: YAMLNode
    }

    /// `3`, `[a, b, c]`, a list of entries, or a name before each.
    private func parts() throws(TextFile.Fault) -> [Part] {
        guard let node = top["members"] else { throw top.fault(at: "members", "members are missing: write a line such as members: 3") }
        var parts: [Part] = []
        switch node {
        case .scalar(let scalar):
            if let count = Int(scalar.string.trimmed) {
                guard (1...BlueprintReader.memberLimit).contains(count) else { throw Entries.fault(node, "members: \(count): give 1 to \(BlueprintReader.memberLimit)") }
                parts = (1...count).map { Part(name: "n\($0)", node: node) }
            } else {
                parts = try Entries.list(node, "members").map { Part(name: $0, node: node) }
            }
        case .sequence(let sequence):
            for value in sequence {
                guard value.mapping != nil else {
                    parts.append(Part(name: try Entries.text(value, "members"), node: value))
                    continue
                }
                let entries = try Entries(value, of: "a member", known: BlueprintReader.memberNames)
                guard let name = try entries.text("name") else { throw Entries.fault(value, "a member's name is missing") }
                parts.append(Part(name: name, node: value, entries: entries))
            }
        case .mapping:
            for (name, key, value) in try top.sections("members") {
                let entries = value.isNull ? nil : try Entries(value, of: "member \(name)", known: BlueprintReader.memberNames.filter { $0 != "name" })
                parts.append(Part(name: name, node: key, entries: entries))
            }
        }
        guard !parts.isEmpty, parts.count <= BlueprintReader.memberLimit else { throw Entries.fault(node, "members: give 1 to \(BlueprintReader.memberLimit)") }
        for (index, part) in parts.enumerated() {
            try BlueprintReader.check(part.name, part.node, "members")
            if parts[..<index].contains(where: { $0.name == part.name }) { throw Entries.fault(part.node, "two members are called \(part.name)") }
        }
        return parts
    }

    /// Names become those of files, units and flags.
    private static func check(_ name: String, _ node: YAMLNode, _ entry: String) throws(TextFile.Fault) {
        guard name.count <= 64, name.first != "-", name.first != ".", name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }) else {
            throw Entries.fault(node, "\(entry): \"\(name)\" cannot be a name: use letters, digits, -, _ and .")
        }
    }

    /// What would only show when the second one starts.
    private static func compare(_ member: Blueprint.Member, with others: [Blueprint.Member], _ node: YAMLNode) throws(TextFile.Fault) {
        for other in others {
            let taken = Set(other.clientURLs + other.peerURLs).intersection(member.clientURLs + member.peerURLs)
            if let url = taken.min() { throw Entries.fault(node, "\(other.name) and \(member.name) both have \(url): give each a client and a peer address") }
            if other.dataDirectory == member.dataDirectory, other.keeper.run == member.keeper.run, other.host == member.host {
                throw Entries.fault(node, "\(other.name) and \(member.name) both have the data directory \(member.dataDirectory): put {name} into data-dir")
            }
        }
    }

    private static func isHere(_ host: String) -> Bool { ["localhost", "127.0.0.1", "::1", "[::1]"].contains(host.lowercased()) }
    private static func bracketed(_ address: String) -> String { address.contains(":") && !address.hasPrefix("[") ? "[\(address)]" : address }

    /// 3 of n3: members keep their ports when another one leaves the list.
    private static func number(_ name: String) -> Int {
        let digits = name.reversed().prefix { $0.isNumber }
        return max(1, Int(String(digits.reversed())).map { min($0, 1_000) } ?? 1)
    }

    // MARK: Addresses and paths

    /// `2379`, `host:2379`, a URL, or several of them.
    private func urls(_ entry: String, _ entries: Entries?, _ address: String, _ port: Int, _ node: YAMLNode, isTLS: Bool) throws(TextFile.Fault) -> [MemberURL] {
        guard let entries, let value = entries[entry] else {
            guard port <= 65_535 else { throw Entries.fault(node, "there is no port \(port): give \(entry) an address, or the cluster another base-port") }
            return [MemberURL(isTLS: isTLS, host: address, port: port)]
        }
        let scheme = isTLS ? "https://" : "http://"
        var found: [MemberURL] = []
        for text in try entries.list(entry) ?? [] {
            let full = text.contains("://") ? text : Int(text) != nil ? scheme + address + ":" + text : scheme + text
            let url: NodeURL
            do { url = try NodeURL(parsing: full) } catch { throw Entries.fault(value, "\(entry): \(error)") }
            guard let known = MemberURL(url.description) else { throw Entries.fault(value, "\(entry): \"\(text)\" is no address such as 10.0.0.1:\(port)") }
            if known.isTLS != isTLS {
                throw Entries.fault(value, "\(entry): \(text): " + (isTLS ? "the cluster has TLS: write https://" : "https needs certificates: write an entry tls"))
            }
            found.append(known)
        }
        guard !found.isEmpty else { throw Entries.fault(value, "\(entry): none is given") }
        return found.sorted { $0.text < $1.text }
    }

    private func path(_ text: String) -> String {
        let path = Paths.expanded(text)
        return URL(fileURLWithPath: path.hasPrefix("/") ? path : folder + "/" + path).standardizedFileURL.path
    }

    private func dataDirectory(_ settings: MemberSettings, _ place: Placement, _ directory: String) throws(TextFile.Fault) -> String {
        guard let text = settings.dataDirectory else {
            if place.isHere { return directory + "/" + place.values["name"]! }
            throw Entries.fault(place.node, "\(place.values["name"]!) is on another machine: give data-dir, a path there such as /var/lib/etcd/{name}")
        }
        let filled = try fill(text, "data-dir", place)
        if place.isHere { return path(filled) }
        guard filled.hasPrefix("/") else { throw Entries.fault(place.node, "data-dir: \"\(filled)\": a path on another machine begins with /") }
        return filled
    }

    private func program(_ settings: MemberSettings, _ place: Placement) throws(TextFile.Fault) -> Blueprint.Program {
        if let version = settings.version, !version.allSatisfy({ $0.isNumber || $0 == "." }) || !version.contains(".") {
            throw Entries.fault(place.node, "version: \"\(version)\" is none such as 3.5.16")
        }
        guard let text = settings.program, text != "quarterdeck" else {
            return .own(at: place.isHere ? program : "quarterdeck")
        }
        if text.contains("{version}"), settings.version == nil { throw Entries.fault(place.node, "program: \(text) needs a version") }
        let filled = try fill(text, "program", place)
        // A name alone is found as shells find it.
        return Blueprint.Program(place.isHere && filled.contains("/") ? path(filled) : filled)
    }

    /// The path with `{version}` left in it. nil: the file names one program.
    private func programs(_ settings: MemberSettings, _ place: Placement) throws(TextFile.Fault) -> String? {
        guard let text = settings.program, text.contains("{version}"), text.contains("/") else { return nil }
        let filled = Placeholders.fill(text, place.values.filter { $0.key != "version" })
        return place.isHere ? path(filled) : filled
    }

    private func fill(_ text: String, _ entry: String, _ place: Placement) throws(TextFile.Fault) -> String {
        if let name = Placeholders.unknown(in: text, known: Set(place.values.keys)) {
            throw Entries.fault(place.node, "\(entry): {\(name)} is not known; known: {name}, {host}, {version}")
        }
        return Placeholders.fill(text, place.values)
    }
}
