import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem
import QuarterdeckYAML

/// A cluster as other programs' settings describe it.
package struct ClusterImport: Sendable {
    /// A name that fits, if none is given.
    package var name: String
    package var file: ClusterFile
    /// What the person should know of it.
    package var notes: [String] = []

    // MARK: etcdctl

    /// From etcdctl's variables.
    package static func variables(_ environment: [String: String]) throws(CommandFailure) -> ClusterImport {
        func value(_ name: String) -> String? { environment["ETCDCTL_" + name].flatMap { $0.isEmpty ? nil : $0 } }
        guard let endpoints = value("ENDPOINTS") else {
            throw CommandFailure(description: "ETCDCTL_ENDPOINTS is not set; or give a file, such as /etc/kubernetes/manifests/etcd.yaml")
        }
        var found = ClusterImport(name: "", file: ClusterFile(endpoints: list(endpoints)))
        found.name = ClusterBook.name(from: host(of: found.file.endpoints.first ?? ""))
        found.file.certificateAuthority = value("CACERT").map(absolute)
        found.file.certificate = value("CERT").map(absolute)
        found.file.key = value("KEY").map(absolute)
        found.file.skipsVerification = ["1", "t", "true"].contains(value("INSECURE_SKIP_TLS_VERIFY")?.lowercased() ?? "")
        if let user = value("USER") {
            // With a password beside it, the whole is the name.
            found.file.user = value("PASSWORD") == nil ? String(user.prefix { $0 != ":" }) : user
            if value("PASSWORD") != nil || user.contains(":") { found.notes.append("the password was not taken over: it is asked for, or printed by a password-command") }
        }
        return found
    }

    // MARK: Kubernetes

    /// - Parameters:
    ///   - context: of a kubeconfig; nil: the current one.
    ///   - given: what the person says about certificates.
    ///   - exists: whether a file is on this machine.
    package static func file(
        _ text: String, path: String, context: String? = nil, given: ClusterFile, exists: (String) -> Bool = { access($0, F_OK) == 0 }
    ) throws(CommandFailure) -> ClusterImport {
        func refusal(_ reason: String) -> CommandFailure { CommandFailure(description: "\(path): \(reason)") }
        let root: YAMLNode?
        do { root = try YAMLFile.compose(text, allowsAliases: true) } catch { throw CommandFailure(description: error.described(in: path)) }
        switch root?["kind"]?.string {
        case "Pod": return try pod(root!, exists, refusal)
        // kubectl get pods -o yaml
        case "List", "PodList":
            let items = root?["items"]?.items ?? []
            guard let pod = items.first(where: { ($0["spec"]?["containers"]?.items ?? []).contains { runsEtcd(flags(of: $0)) } }) else {
                throw refusal("none of its \(items.count) objects is a pod that runs etcd")
            }
            return try self.pod(pod, exists, refusal)
        case "Config": return try kubeconfig(root!, context, given, refusal)
        default: throw refusal("neither the manifest of an etcd pod (kubeadm: /etc/kubernetes/manifests/etcd.yaml) nor a kubeconfig")
        }
    }

    private static func pod(_ root: YAMLNode, _ exists: (String) -> Bool, _ refusal: (String) -> CommandFailure) throws(CommandFailure) -> ClusterImport {
        var flags: [String: String] = [:]
        var mounts: [(inside: String, outside: String)] = []
        /// Where etcd reads its settings, if not from flags.
        var settingsPath: String?
        let volumes = root["spec"]?["volumes"]?.items ?? []
        for container in root["spec"]?["containers"]?.items ?? [] {
            let found = self.flags(of: container)
            guard runsEtcd(found) else { continue }
            flags = found
            settingsPath = found["config-file"]
            for mount in container["volumeMounts"]?.items ?? [] {
                let volume = volumes.first { $0["name"]?.string == mount["name"]?.string }
                if let inside = mount["mountPath"]?.string, let outside = volume?["hostPath"]?["path"]?.string { mounts.append((inside, outside)) }
            }
        }
        /// Paths in the container are other ones on its machine.
        func place(_ path: String) -> String {
            let mount = mounts.filter { path == $0.inside || path.hasPrefix($0.inside + "/") }.max { $0.inside.count < $1.inside.count }
            return mount.map { $0.outside + path.dropFirst($0.inside.count) } ?? path
        }
        if let inside = settingsPath {
            // etcd then ignores all other flags.
            let path = place(inside)
            guard exists(path) else {
                throw refusal(
                    "etcd has its settings from \(inside) in this pod, \(path) on its machine. Run this command there, or: quarterdeck clusters add NAME https://HOST:2379")
            }
            flags = try ServeConfigFile.values(path)
        }
        let urls = list(
            flags["advertise-client-urls"] ?? root["metadata"]?["annotations"]?["kubeadm.kubernetes.io/etcd.advertise-client-urls"]?.string ?? flags["listen-client-urls"] ?? "")
        guard !urls.isEmpty else { throw refusal("no container of this pod runs etcd with --advertise-client-urls") }
        if let url = urls.first(where: { $0.contains("$") }) { throw refusal("\(url) is filled in when the pod starts: quarterdeck clusters add NAME ENDPOINT") }
        var found = ClusterImport(name: ClusterBook.name(from: flags["name"] ?? host(of: urls[0])), file: ClusterFile(endpoints: urls))
        found.file.certificateAuthority = flags["trusted-ca-file"].map(place)
        if let certificate = flags["cert-file"].map(place), let key = flags["key-file"].map(place) {
            // kubeadm makes a pair for clients. The server's own is good for both there, and the only one elsewhere.
            let folder = certificate.parentFolder
            let client = (folder + "/healthcheck-client.crt", folder + "/healthcheck-client.key")
            (found.file.certificate, found.file.key) = exists(client.0) && exists(client.1) ? client : (certificate, key)
            if !exists(certificate) { found.notes.append("\(certificate) is not on this machine: copy the certificates, and write their paths into the file") }
        }
        if let metrics = flags["listen-metrics-urls"] {
            found.file.metricsEndpoints = metrics
            if metrics.contains("127.0.0.1") || metrics.contains("localhost") { found.notes.append("its metrics at \(metrics) can be read on that machine only") }
        }
        found.notes.append("the other members are found through this one")
        return found
    }

    /// `--name=value`, `--name value`, and variables such as ETCD_NAME, which count less.
    private static func flags(of container: YAMLNode) -> [String: String] {
        var flags: [String: String] = [:]
        for variable in container["env"]?.items ?? [] {
            guard let name = variable["name"]?.string, name.hasPrefix("ETCD_"), let value = variable["value"]?.string else { continue }
            flags[name.dropFirst("ETCD_".count).lowercased().replacing("_", with: "-")] = value
        }
        let written = ((container["command"]?.items ?? []) + (container["args"]?.items ?? [])).compactMap(\.string)
        // A line for a shell has all of them in one.
        let words = written.flatMap { $0.contains(" --") ? shellWords($0) : [$0] }
        for (index, word) in words.enumerated() where word.hasPrefix("--") {
            if let equals = word.firstIndex(of: "=") {
                flags[String(word[..<equals].dropFirst(2))] = String(word[word.index(after: equals)...])
            } else if words.indices.contains(index + 1), !words[index + 1].hasPrefix("--") {
                flags[String(word.dropFirst(2))] = words[index + 1]
            }
        }
        return flags
    }

    private static func runsEtcd(_ flags: [String: String]) -> Bool { ["listen-client-urls", "advertise-client-urls", "config-file"].contains { flags[$0] != nil } }

    /// The words of a shell's line, without the quotes around them or parts of them. Variables stay as they are written.
    private static func shellWords(_ line: String) -> [String] {
        var words: [String] = []
        var word: String?, quote: Character?
        var rest = line[...]
        while let character = rest.popFirst() {
            switch character {
            case "\\" where quote != "'":
                // A line that continues in the next one.
                if let next = rest.popFirst(), next != "\n" { word = (word ?? "") + String(next) }
            case "'" where quote != "\"", "\"" where quote != "'":
                quote = quote == nil ? character : nil
                word = word ?? ""
            case _ where character.isWhitespace && quote == nil:
                if let word { words.append(word) }
                word = nil
            default: word = (word ?? "") + String(character)
            }
        }
        return words + (word.map { [$0] } ?? [])
    }

    /// It leads to the API server, which has etcd's certificates and hands them to nobody. With those in hand, only the address is missing.
    private static func kubeconfig(_ root: YAMLNode, _ context: String?, _ given: ClusterFile, _ refusal: (String) -> CommandFailure) throws(CommandFailure) -> ClusterImport {
        let contexts = root["contexts"]?.items ?? []
        guard let wanted = context ?? root["current-context"]?.string, !wanted.isEmpty else { throw refusal("it has no current context: name one with --context") }
        guard let entry = contexts.first(where: { $0["name"]?.string == wanted }) else {
            throw refusal("no context is called \"\(wanted)\"; there are: \(contexts.compactMap { $0["name"]?.string }.joined(separator: ", "))")
        }
        let cluster = (root["clusters"]?.items ?? []).first { $0["name"]?.string == entry["context"]?["cluster"]?.string }
        guard let server = cluster?["cluster"]?["server"]?.string else { throw refusal("the context \(wanted) has no server") }
        let host = host(of: server)
        if [".eks.amazonaws.com", ".azmk8s.io", ".gke.goog"].contains(where: host.hasSuffix) {
            throw refusal("\(host) is a managed cluster, whose provider lets nobody reach etcd")
        }
        guard given.certificateAuthority != nil, given.certificate != nil else {
            throw refusal(
                "a kubeconfig leads to the API server, not to etcd, which trusts certificates of its own. On a control plane node: quarterdeck clusters import "
                    + "/etc/kubernetes/manifests/etcd.yaml. With etcd's certificates at hand, give them here: --cacert, --cert, --key")
        }
        var found = ClusterImport(name: ClusterBook.name(from: wanted), file: given)
        found.file.endpoints = ["https://\(host.contains(":") ? "[\(host)]" : host):2379"]
        found.notes.append(
            "etcd is taken to run beside the API server, at \(found.file.endpoints[0]): behind a load balancer or with etcd elsewhere, write its endpoints into the file")
        return found
    }

    // MARK: Texts

    private static func list(_ text: String) -> [String] { ListText.words(text) }

    private static func absolute(_ path: String) -> String {
        let path = Paths.expanded(path)
        return path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
    }

    /// `https://[::1]:6443/x` → `::1`.
    private static func host(of url: String) -> String {
        var rest = url[...]
        if let scheme = rest.firstRange(of: "://") { rest = rest[scheme.upperBound...] }
        rest = rest.prefix { $0 != "/" }
        if rest.first == "[" { return String(rest.dropFirst().prefix { $0 != "]" }) }
        return String(rest.prefix { $0 != ":" })
    }
}
