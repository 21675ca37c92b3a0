import Base
import Client
import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// The settings of a member that a client needs. `ssh://`, `kube://` and `clusters import` all read them here.
package struct EtcdSettings {
    package struct Pair: Hashable {
        package var certificate: String
        package var key: String
    }

    /// Where the settings are from, for messages.
    package private(set) var source: String
    /// By etcd's names, without dashes.
    package private(set) var flags: [String: String]
    let environment: [String: String]
    private var hasUnknownFlags: Bool
    /// They are from the manifest of a static pod.
    var isStaticPod = false
    /// The member's working directory.
    private let directory: String

    init(_ command: EtcdCommand, source: String, directory: String? = nil) {
        self.source = source
        self.directory = directory ?? ""
        flags = command.flags.mapValues(Self.unmarked)
        environment = command.environment
        hasUnknownFlags = command.hasUnknownFlags
    }

    /// Reads a file of `ETCD_` variables. nil: it does not have any.
    package init?(variables text: String, path: String) {
        self.init(EtcdCommand(arguments: [], environment: EnvironmentFile.systemdVariables(in: text)), source: path)
        if flags.isEmpty { return nil }
    }

    /// Reads etcd's settings file. Relative paths begin at `directory`.
    package init(file text: String, path: String, directory: String? = nil) throws(CommandFailure) {
        self.init(EtcdCommand(arguments: [], environment: [:]), source: path, directory: directory)
        try replaceFlags(withFile: text, path: path)
    }

    /// An unknown value becomes a reference, such as `${HOST}`, since messages show it.
    private static func unmarked(_ text: String) -> String { text.filter { $0 != Variables.unknownMark } }

    private static func isResolved(_ url: String) -> Bool { !url.contains("$") }

    // MARK: The settings file

    /// The path of `--config-file`, until `replaceFlags` has read it.
    package var settingsFile: String? { path("config-file") }

    /// etcd ignores its flags and variables if it has a settings file.
    package mutating func replaceFlags(withFile text: String, path: String) throws(CommandFailure) {
        let root: YAMLNode?
        do { root = try YAMLFile.composeAsEtcd(text) } catch {
            throw CommandFailure(description: error.described(in: path))
        }
        (flags, hasUnknownFlags) = ([:], false)
        source = path
        // Go's JSON decoder ignores the case of names.
        let section = root?.mapping?.first { $0.key.string?.lowercased() == "client-transport-security" }?.value
        for (key, value) in [root, section].compactMap({ $0?.mapping }).joined() where !value.isNull {
            guard let name = key.string?.lowercased(), let text = value.string else { continue }
            flags[name] = text
        }
        flags["config-file"] = nil
    }

    // MARK: Addresses

    package var name: String { flags["name"] ?? "default" }

    /// False if the client URL is etcd's default.
    var namesAddress: Bool {
        ["advertise-client-urls", "listen-client-urls", "config-file"].contains { flags[$0] != nil }
    }

    /// The client URL may be among arguments that only the running member knows.
    package var mayHideAddress: Bool { hasUnknownFlags && !namesAddress }

    /// The member's client URLs. Empty: they have variables that only the running member knows.
    package var endpoints: [Endpoint] {
        let text = flags["advertise-client-urls"] ?? flags["listen-client-urls"] ?? ""
        return Self.endpoints(ListText.words(text.isEmpty ? "http://localhost:2379" : text))
    }

    /// Leaves out socket files if there is a network address: OpenShift advertises `unixs://IP:0` as a marker.
    static func endpoints(_ urls: [String]) -> [Endpoint] {
        let all = urls.filter(Self.isResolved).compactMap { url in
            try? Endpoint(url.replacing("//0.0.0.0:", with: "//127.0.0.1:").replacing("//[::]:", with: "//[::1]:"))
        }
        let network = all.filter { $0.host != nil }
        return network.isEmpty ? all : network
    }

    /// The member's client URL at another host. Uses the scheme and port of a URL even if its host is unknown.
    func endpoint(at host: String) -> Endpoint? {
        let urls = ["listen-client-urls", "advertise-client-urls"].flatMap { ListText.words(flags[$0] ?? "") }
        let port = urls.lazy.compactMap { $0.split(separator: ":").last.flatMap { Int($0) } }.first { $0 > 0 }
        let url = urls.first { $0.hasPrefix("http") }
        let isTLS = url.map { $0.hasPrefix("https") } ?? (flags["cert-file"] != nil)
        return Endpoint(host: host, port: port ?? Endpoint.defaultPort, isTLS: isTLS)
    }

    var peerURLs: [String] { ListText.words(flags["initial-advertise-peer-urls"] ?? "").filter(Self.isResolved) }

    /// The others in `--initial-cluster`. It has only their peer URLs, so they are assumed to use this member's client
    /// port.
    var otherMembers: [ConfiguredMember] {
        let own = endpoints
        var members: [ConfiguredMember] = []
        for entry in ListText.words(flags["initial-cluster"] ?? "").filter(Self.isResolved) {
            let name = String(entry.prefix { $0 != "=" })
            let url = String(entry.dropFirst(name.count + 1))
            guard name != self.name, !peerURLs.contains(url) else { continue }
            if let known = members.firstIndex(where: { $0.name == name }) {
                members[known].peerURLs.append(url)
                continue
            }
            let host = Self.endpoints([url]).compactMap(\.host).first { !own.map(\.host).contains($0) }
            let guess = own.first.flatMap { $0.isLoopback ? nil : host.flatMap($0.moved) }
            members.append(ConfiguredMember(name: name, endpoints: guess.map { [$0] } ?? [], peerURLs: [url]))
        }
        return members
    }

    var likelyEndpoints: [Endpoint] { otherMembers.flatMap(\.endpoints) }

    var forcesNewCluster: Bool { isOn("force-new-cluster") }

    var dataDirectory: String? { path("data-dir") }

    /// A port that serves `/metrics` beside the client port, or in its place.
    var metricsPort: Endpoint? {
        let all = listeners("listen-metrics-urls") + listeners("listen-client-http-urls")
        return all.first { !$0.isLoopback } ?? all.first
    }

    /// The same, if `--listen-client-http-urls` has taken `/metrics` off the client port.
    var separateMetrics: Endpoint? { listeners("listen-client-http-urls").isEmpty ? nil : metricsPort }

    /// A client port on the node's loopback that the member does not advertise.
    var loopbackPort: Endpoint? {
        endpoints.contains(where: \.isLoopback) ? nil : listeners("listen-client-urls").first(where: \.isLoopback)
    }

    private func listeners(_ flag: String) -> [Endpoint] { Self.endpoints(ListText.words(flags[flag] ?? "")) }

    // MARK: Certificates

    var usesAutomaticTLS: Bool { path("cert-file") == nil && isOn("auto-tls") }

    /// etcd demands a certificate as soon as it has an authority, whatever `--client-cert-auth` says.
    var needsClientCertificate: Bool { path("trusted-ca-file") != nil || isOn("client-cert-auth") }

    /// The authority that the settings name, if any.
    package var authority: String? { variable("ETCDCTL_CACERT") ?? path("trusted-ca-file") }

    /// Files that may have the authority of the server's certificate. It need not be the authority for clients.
    var authorities: [String] {
        let beside = serverPair.map { Self.folder(of: $0.certificate) + "/ca.crt" }
        return Self.distinct([authority, path("trusted-ca-file"), beside].compactMap(\.self))
    }

    package var serverPair: Pair? { Self.pair(path("cert-file"), path("key-file")) }

    var etcdctlPair: Pair? { Self.pair(variable("ETCDCTL_CERT"), variable("ETCDCTL_KEY")) }

    /// Certificates that a client may show, the best first. The server's own is last: it is often valid for clients.
    package var pairs: [Pair] {
        guard let server = serverPair else { return [] }
        let folder = Self.folder(of: server.certificate)
        let above = Self.folder(of: folder)
        let stems = [
            folder + "/healthcheck-client", // kubeadm
            above + "/apiserver-etcd-client", // kubeadm, k0s
            folder + "/client", // k3s, RKE2
            above + "/client/tls", // etcd's StatefulSet
        ]
        let usual = stems.map { Pair(certificate: $0 + ".crt", key: $0 + ".key") }
        return Self.distinct([etcdctlPair].compactMap(\.self) + usual + [server])
    }

    private static func pair(_ certificate: String?, _ key: String?) -> Pair? {
        guard let certificate, let key else { return nil }
        return Pair(certificate: certificate, key: key)
    }

    private func isOn(_ flag: String) -> Bool { Written.truth(flags[flag] ?? "") == true }

    private func path(_ flag: String) -> String? { flags[flag].flatMap(absolute) }

    private func variable(_ name: String) -> String? { environment[name].map(Self.unmarked).flatMap(absolute) }

    private func absolute(_ path: String) -> String? {
        guard !path.isEmpty else { return nil }
        if path.hasPrefix("/") { return path }
        return directory + (directory.hasSuffix("/") ? "" : "/") + path.trimmingPrefix("./")
    }

    private static func folder(of path: String) -> String {
        String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
    }

    private static func distinct<Item: Hashable>(_ items: [Item]) -> [Item] {
        var seen: Set<Item> = []
        return items.filter { seen.insert($0).inserted }
    }
}
