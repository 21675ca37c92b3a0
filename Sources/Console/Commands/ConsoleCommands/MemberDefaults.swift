import QuarterdeckPlatform
import QuarterdeckPlayground

/// The defaults of the member that `playground --or-serve` starts. With etcd's own, no other container would reach it.
struct MemberDefaults {
    private static let bitnamiData = "/bitnami/etcd/data"
    private static let clientTLS = [
        "CERT_FILE", "KEY_FILE", "AUTO_TLS", "CLIENT_CERT_AUTH", "TRUSTED_CA_FILE", "CLIENT_CRL_FILE",
        "CLIENT_CERT_ALLOWED_HOSTNAME",
    ]
    private static let peerTLS = [
        "PEER_CERT_FILE", "PEER_KEY_FILE", "PEER_AUTO_TLS", "PEER_CLIENT_CERT_AUTH", "PEER_TRUSTED_CA_FILE",
        "PEER_CRL_FILE", "PEER_CERT_ALLOWED_CN", "PEER_CERT_ALLOWED_HOSTNAME",
    ]

    let network: PlaygroundNetwork
    let basePort: Int?
    let environment: [String: String]

    /// By the names of `serve`'s flags.
    var values: [String: String] {
        let port = basePort ?? 2379
        let scheme = scheme(Self.clientTLS, advertised: "ADVERTISE_CLIENT_URLS")
        let listen = value("LISTEN_CLIENT_URLS") ?? "\(scheme)://\(network.listen.rawValue):\(port)"
        var values = [
            "listen-client-urls": listen,
            "advertise-client-urls": listen.replacing("//0.0.0.0:", with: "//\(network.advertisedHost):"),
        ]
        if hasPeers {
            let scheme = self.scheme(Self.peerTLS, advertised: "INITIAL_ADVERTISE_PEER_URLS")
            values["listen-peer-urls"] = "\(scheme)://\(network.listen.rawValue):\(port + 1)"
        } else if basePort != nil {
            values["listen-peer-urls"] = "http://localhost:\(port + 1)"
            values["initial-advertise-peer-urls"] = "http://localhost:\(port + 1)"
        }
        if usesBitnamiVolume { values["data-dir"] = Self.bitnamiData }
        return values
    }

    private func value(_ name: String) -> String? { environment["ETCD_" + name].flatMap { $0.isEmpty ? nil : $0 } }

    /// A default must not open a port without TLS when a variable asks for it.
    private func scheme(_ names: [String], advertised: String) -> String {
        let isAsked = names.compactMap(value).contains { !["false", "f", "0"].contains($0.lowercased()) }
        return isAsked || value(advertised)?.lowercased().contains("https://") == true ? "https" : "http"
    }

    /// The peer port has no login, so a member without peers keeps it on the loopback interface.
    private var hasPeers: Bool {
        let discovery = ["DISCOVERY", "DISCOVERY_SRV", "DISCOVERY_ENDPOINTS"]
        return value("INITIAL_CLUSTER")?.contains(",") == true || discovery.contains { value($0) != nil }
    }

    /// Bitnami's compose files mount a volume and name no directory. Data in the working directory come first.
    private var usesBitnamiVolume: Bool {
        func device(_ path: String) -> dev_t? {
            var status = stat()
            return stat(path, &status) == 0 ? status.st_dev : nil
        }
        guard access((value("NAME") ?? "default") + ".etcd", F_OK) != 0,
            let volume = device(Self.bitnamiData) ?? device(Self.bitnamiData.parentFolder) ?? device("/bitnami")
        else { return false }
        return volume != device("/")
    }
}
