import Base
import Client
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// A member as the settings on its node describe it. Flags have etcd's names, without dashes.
struct EtcdOnNode {
    struct Pair: Hashable {
        var certificate: String
        var key: String
    }

    /// For people: where the settings are from.
    var source: String
    var flags: [String: String] = [:]
    /// Folders of the container, and where they are on the node.
    var mounts: [(inside: String, outside: String)] = []
    /// The process's own root folder, if it runs in a container.
    var root: String?

    // MARK: Reading

    /// Finds the member in what the node's shell reported.
    /// - Parameters:
    ///   - member: the `--name` to look for; nil: there should be one only.
    ///   - node: its name for messages.
    static func find(in report: NodeReport, member: String?, node: String) throws(CommandFailure) -> EtcdOnNode {
        let user = report.all("user").first?.name ?? "this user"
        if let file = report.all("file").first(where: { $0.status == .ok && NodeReport.isManifest($0.text) }) { return try manifest(file.text, path: file.name, node: node) }
        var variables: [String: String] = [:]
        for file in report.all("file") where file.status == .ok { variables.merge(Self.variables(file.text.split(separator: "\n"))) { first, _ in first } }
        let unit = report.all("unit").first?.text ?? ""
        variables.merge(self.variables(unit.split(separator: "\n").filter { $0.hasPrefix("Environment=") }.map { $0.dropFirst("Environment=".count) })) { _, new in new }
        var found: [EtcdOnNode] = []
        for process in report.all("process") {
            let words = process.text.split(separator: "\n").map(String.init)
            // Of our own program, only nodes.
            guard words.first?.hasSuffix("etcd") == true || words.dropFirst().first == "serve" else { continue }
            let own = Self.variables((report.all("environment").first { $0.name == process.name }?.text ?? "").split(separator: "\n"))
            let flags = flags(words).merging(own.isEmpty ? variables : own) { flag, _ in flag }
            found.append(EtcdOnNode(source: "process \(process.name)", flags: flags, root: "/proc/\(process.name)/root"))
        }
        if let member { found = found.filter { $0.flags["name"] == member } }
        if found.count > 1 {
            let names = found.map { $0.flags["name"] ?? "default" }.sorted()
            throw CommandFailure(description: "\(node) runs \(found.count) members of etcd: add ?name=NAME to its address. There are: \(names.joined(separator: ", "))")
        }
        if let found = found.first { return found }
        if member == nil, let line = unit.replacing("\\\n", with: " ").split(separator: "\n").last(where: { $0.hasPrefix("ExecStart=") && $0.contains("etcd") }) {
            return EtcdOnNode(source: "the unit etcd", flags: flags(line.split(separator: " ").map(String.init)).merging(variables) { flag, _ in flag })
        }
        if member == nil, !variables.isEmpty { return EtcdOnNode(source: "the variables of etcd's unit", flags: variables) }
        if let hidden = report.all("file").first(where: { $0.status == .denied }) {
            throw CommandFailure(description: "\(node): no etcd is seen there, and \(hidden.unreadable(by: user))")
        }
        let places =
            member.map { "no process of etcd has --name \($0)" }
            ?? "neither \(report.all("file").first?.name ?? "a manifest") nor a process, a unit or /etc/default/etcd belongs to etcd"
        throw CommandFailure(description: "\(node) has no etcd: \(places). Name a control plane node")
    }

    /// The manifest of a static pod, or a pod as the API server has it.
    static func manifest(_ text: String, path: String, node: String) throws(CommandFailure) -> EtcdOnNode {
        let root: YAMLNode?
        do { root = try YAMLFile.compose(text, allowsAliases: true) } catch { throw CommandFailure(description: "\(node): \(error.described(in: path))") }
        guard let found = root.flatMap({ pod($0, source: path) }) else { throw CommandFailure(description: "\(node): no container in \(path) runs etcd") }
        return found
    }

    static func pod(_ root: YAMLNode, source: String) -> EtcdOnNode? {
        let volumes = root["spec"]?["volumes"]?.items ?? []
        for container in root["spec"]?["containers"]?.items ?? [] {
            let words = ((container["command"]?.items ?? []) + (container["args"]?.items ?? [])).compactMap(\.string)
            // A line for a shell has all of them in one.
            var flags = flags(words.flatMap { $0.contains(" --") ? $0.split(whereSeparator: \.isWhitespace).map(String.init) : [$0] })
            let variables = (container["env"]?.items ?? []).map { "\($0["name"]?.string ?? "")=\($0["value"]?.string ?? "")"[...] }
            flags.merge(Self.variables(variables)) { flag, _ in flag }
            guard ["listen-client-urls", "advertise-client-urls", "config-file"].contains(where: { flags[$0] != nil }) else { continue }
            var found = EtcdOnNode(source: source, flags: flags)
            for mount in container["volumeMounts"]?.items ?? [] {
                let volume = volumes.first { $0["name"]?.string == mount["name"]?.string }
                if let inside = mount["mountPath"]?.string, let outside = volume?["hostPath"]?["path"]?.string { found.mounts.append((inside, outside)) }
            }
            return found
        }
        return nil
    }

    /// `--name=value`, `-name value`.
    private static func flags(_ words: [String]) -> [String: String] {
        var flags: [String: String] = [:]
        for (index, word) in words.enumerated() where word.hasPrefix("-") {
            let name = word.drop { $0 == "-" }
            if let equals = name.firstIndex(of: "=") {
                flags[String(name[..<equals])] = String(name[name.index(after: equals)...]).trimmed(of: "'\"")
            } else if words.indices.contains(index + 1), !words[index + 1].hasPrefix("-") {
                flags[String(name)] = words[index + 1]
            } else {
                flags[String(name)] = "true"
            }
        }
        return flags
    }

    /// `ETCD_CERT_FILE=...` as the flag of the same meaning.
    private static func variables(_ lines: [Substring]) -> [String: String] {
        var flags: [String: String] = [:]
        for line in lines {
            let line = line.trimmed(of: " \t\"'")
            guard line.hasPrefix("ETCD_"), let equals = line.firstIndex(of: "=") else { continue }
            let name = line[..<equals].dropFirst("ETCD_".count).lowercased().replacing("_", with: "-")
            flags[name] = String(line[line.index(after: equals)...]).trimmed(of: "\"'")
        }
        return flags
    }

    /// etcd ignores all flags if it has a file of settings.
    mutating func takeSettings(_ text: String, path: String) throws(TextFile.Fault) {
        guard let root = try YAMLFile.compose(text, allowsAliases: true), let mapping = root.mapping else { return }
        flags = ["name": flags["name"] ?? ""]
        for (name, value) in mapping { if let name = name.string, let value = value.scalar?.string { flags[name] = value } }
        for name in ["cert-file", "key-file", "trusted-ca-file", "client-cert-auth"] {
            if let value = root["client-transport-security"]?[name]?.scalar?.string { flags[name] = value }
        }
        source = path
    }

    // MARK: Settings for a client

    /// A path in the container, as the node has it.
    func places(of path: String) -> [String] {
        let mount = mounts.filter { path == $0.inside || path.hasPrefix($0.inside + "/") }.max { $0.inside.count < $1.inside.count }
        if let mount { return [mount.outside + path.dropFirst(mount.inside.count)] }
        return [path] + (root.map { [$0 + path] } ?? [])
    }

    /// The member's client URLs, as this node reaches them.
    var endpoints: [Endpoint] {
        let advertised = urls("advertise-client-urls")
        return advertised.isEmpty ? urls("listen-client-urls") : advertised
    }

    private func urls(_ flag: String) -> [Endpoint] {
        ListText.words(flags[flag] ?? "").compactMap { try? Endpoint($0.replacing("//0.0.0.0", with: "//127.0.0.1").replacing("//[::]", with: "//[::1]")) }
    }

    /// The other members, if their clients use the same port as this one's: etcd's settings have only the addresses for its peers.
    var likelyEndpoints: [Endpoint] {
        guard let own = endpoints.first, case .tcp(_, let port) = own.address else { return [] }
        let peers = ListText.words(flags["initial-cluster"] ?? "").compactMap { entry in entry.split(separator: "=", maxSplits: 1).last.flatMap { try? Endpoint(String($0)) } }
        let hosts = peers.compactMap { peer in if case .tcp(let host, _) = peer.address { host } else { nil } }
        let known = endpoints.map(\.address)
        return Set(hosts).sorted().compactMap { host in
            guard !known.contains(.tcp(host: host, port: port)) else { return nil }
            return try? Endpoint("\(own.isTLS == true ? "https" : "http")://\(host.contains(":") ? "[\(host)]" : host):\(port)")
        }
    }

    var usesTLS: Bool { endpoints.contains { $0.isTLS == true } }
    var needsClientCertificate: Bool { flags["client-cert-auth"].map { $0.lowercased() != "false" } ?? (flags["trusted-ca-file"] != nil) }

    /// Files that may have the authority of the server's certificate, the best first.
    var authorities: [String] {
        guard let certificate = flags["cert-file"] else { return [] }
        return ((flags["trusted-ca-file"].map(places) ?? []) + places(of: EtcdOnNode.folder(certificate) + "/ca.crt")).filter { $0.hasPrefix("/") }
    }

    /// Certificates that a client may show, the best first. kubeadm makes two pairs for clients. The server's own is good for both there, and often the only one elsewhere.
    var pairs: [Pair] {
        guard let certificate = flags["cert-file"], let key = flags["key-file"] else { return [] }
        let folder = EtcdOnNode.folder(certificate), above = EtcdOnNode.folder(folder)
        let all = [
            (folder + "/healthcheck-client.crt", folder + "/healthcheck-client.key"), (above + "/apiserver-etcd-client.crt", above + "/apiserver-etcd-client.key"),
            (certificate, key),
        ]
        return all.flatMap { pair in zip(places(of: pair.0), places(of: pair.1)).map { Pair(certificate: $0, key: $1) } }.filter {
            $0.certificate.hasPrefix("/") && $0.key.hasPrefix("/")
        }
    }

    private static func folder(_ path: String) -> String { String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]) }
}

extension NodeReport {
    fileprivate static func isManifest(_ text: String) -> Bool { text.contains("containers:") || text.contains("\"containers\"") }
}

extension NodeReport.Section {
    /// What to do about a file that only others may read.
    func unreadable(by user: String) -> String {
        "\(name) cannot be read by \(user), and sudo asks for a password. Attach as a user who may (ssh://root@...), or allow it in sudoers: "
            + "\(user) ALL=(root) NOPASSWD: /usr/bin/cat \(name)"
    }
}
