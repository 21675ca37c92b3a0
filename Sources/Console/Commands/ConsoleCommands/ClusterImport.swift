import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTunnels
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
        var found = ClusterImport(name: "", file: ClusterFile(endpoints: ListText.words(endpoints)))
        found.name = ClusterBook.name(from: host(of: found.file.endpoints.first ?? ""))
        found.file.certificateAuthority = value("CACERT").map(Paths.absolute)
        found.file.certificate = value("CERT").map(Paths.absolute)
        found.file.key = value("KEY").map(Paths.absolute)
        found.file.skipsVerification = ["1", "t", "true"].contains(value("INSECURE_SKIP_TLS_VERIFY")?.lowercased() ?? "")
        if let user = value("USER") {
            // With a password beside it, the whole is the name.
            found.file.user = value("PASSWORD") == nil ? String(user.prefix { $0 != ":" }) : user
            if value("PASSWORD") != nil || user.contains(":") {
                found.notes.append("the password was not imported: it is asked for, or printed by a password-command")
            }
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
        if let settings = EtcdSettings(variables: text, path: path), !text.contains("kind:") {
            return try member(settings, place: { $0 }, exists, refusal)
        }
        let root: YAMLNode?
        do { root = try YAMLFile.compose(text) } catch { throw CommandFailure(description: error.described(in: path)) }
        switch root?["kind"]?.string {
        // A list is the output of `kubectl get pods -o yaml`.
        case "Pod", "List", "PodList":
            let items = root?["items"]?.items ?? root.map { [$0] } ?? []
            guard let pod = items.lazy.compactMap({ EtcdPod($0, source: path) }).first else {
                throw refusal("no pod in it runs etcd")
            }
            guard pod.owner == nil else { throw refusal(insideKubernetes) }
            return try member(pod.settings, place: pod.pathOnNode, exists, refusal)
        case "StatefulSet", "EtcdCluster": throw refusal(insideKubernetes)
        case "Config": return try kubeconfig(root!, context, given, refusal)
        case nil where ["listen-client-urls", "advertise-client-urls", "data-dir"].contains { root?[$0] != nil }:
            let settings = try EtcdSettings(file: text, path: path, directory: Paths.absolute(path).parentFolder)
            return try member(settings, place: { $0 }, exists, refusal)
        default:
            throw refusal(
                "neither the manifest of an etcd pod (kubeadm: /etc/kubernetes/manifests/etcd.yaml), "
                    + "nor etcd's settings or variables, nor a kubeconfig")
        }
    }

    private static let insideKubernetes =
        "these members have addresses inside Kubernetes. Reach them through kubectl: "
        + "quarterdeck clusters add NAME 'kube://CONTEXT?namespace=NAMESPACE'"

    /// - Parameter place: translates a path of the member to one on its machine.
    private static func member(
        _ given: EtcdSettings, place: (String) -> String, _ exists: (String) -> Bool,
        _ refusal: (String) -> CommandFailure
    ) throws(CommandFailure) -> ClusterImport {
        var etcd = given
        if let inside = etcd.settingsFile {
            let path = place(inside)
            let text: String?
            do { text = exists(path) ? try TextFile.read(path) : nil } catch {
                throw refusal(error.described(in: path))
            }
            guard let text else {
                throw refusal(
                    "etcd has its settings from \(path) on its machine. Run this command there, or: "
                        + "quarterdeck clusters add NAME ssh://HOST")
            }
            try etcd.replaceFlags(withFile: text, path: path)
        }
        let urls = etcd.endpoints.map(\.text)
        guard !urls.isEmpty, !etcd.mayHideAddress else {
            throw refusal("its client URLs are filled in when etcd starts: quarterdeck clusters add NAME ENDPOINT")
        }
        let name = ClusterBook.name(from: etcd.flags["name"] ?? host(of: urls[0]))
        var found = ClusterImport(name: name, file: ClusterFile(endpoints: urls))
        found.file.certificateAuthority = etcd.authority.map(place)
        let present = etcd.pairs.first { exists(place($0.certificate)) && exists(place($0.key)) }
        if let pair = present ?? etcd.serverPair {
            (found.file.certificate, found.file.key) = (place(pair.certificate), place(pair.key))
            if present == nil {
                found.notes.append(
                    "\(place(pair.certificate)) is not on this machine: "
                        + "copy the certificates, and write their paths into the file")
            }
        }
        if let metrics = etcd.flags["listen-metrics-urls"]?.replacing("//0.0.0.0:", with: "//127.0.0.1:") {
            found.file.metricsEndpoints = metrics
            if metrics.contains("127.0.0.1") || metrics.contains("localhost") {
                found.notes.append("its metrics at \(metrics) can be read on that machine only")
            }
        }
        found.notes.append("the other members are found through this one")
        return found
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
            throw refusal("\(host) is a managed cluster, whose provider does not expose etcd")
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

    /// `https://[::1]:6443/x` → `::1`.
    private static func host(of url: String) -> String {
        let rest: Substring = url.withoutScheme.prefix { $0 != "/" }
        if rest.first == "[" { return String(rest.dropFirst().prefix { $0 != "]" }) }
        return String(rest.prefix { $0 != ":" })
    }
}
