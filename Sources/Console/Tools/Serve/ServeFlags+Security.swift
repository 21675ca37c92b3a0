extension ServeFlags {
    package static let clientSection = "client-transport-security."
    static let peerSection = "peer-transport-security."

    // `ClientTLSInfo` and `PeerTLSInfo` are Go's names of fields without a tag. etcd's decoder fills them, and they are
    // the only way to name a revocation list in its file.
    static let security = ServeFlagGroup(title: "Security", flags: [
        ServeFlag("cert-file", to: \.tls.client.certificateFile, "Certificate of the client port (PEM).")
            .at(clientSection + "cert-file"),
        ServeFlag("key-file", to: \.tls.client.keyFile, "Private key for --cert-file.").at(clientSection + "key-file"),
        ServeFlag("client-cert-file", to: \.tls.client.clientCertificateFile,
                  "Unused. Accepted for compatibility with etcd.")
            .at(clientSection + "client-cert-file"),
        ServeFlag("client-key-file", to: \.tls.client.clientKeyFile, "Unused. Accepted for compatibility.")
            .at(clientSection + "client-key-file"),
        ServeFlag("client-cert-auth", to: \.tls.client.requiresClientCertificate,
                  "Require client certificates. The common name is the user name.")
            .at(clientSection + "client-cert-auth").guarding,
        ServeFlag("client-crl-file", to: \.tls.client.revocationListFile, "Revoked certificates of clients.")
            .at("ClientTLSInfo.CRLFile", clientSection + "crl-file").guarding,
        ServeFlag("client-cert-allowed-hostname", names: \.tls.client.allowedHostnames,
                  "Host names; clients' certificates must have one of them.")
            .at(clientSection + "allowed-hostname", clientSection + "allowed-hostnames",
                "ClientTLSInfo.AllowedHostname").guarding,
        ServeFlag("trusted-ca-file", to: \.tls.client.trustedCAFile,
                  "CA bundle for client certificates. If set, clients must present one.")
            .at(clientSection + "trusted-ca-file").guarding,
        ServeFlag("auto-tls", to: \.tls.client.isAutomatic, "Self-sign a certificate for the client port.")
            .at(clientSection + "auto-tls"),
        ServeFlag("peer-cert-file", to: \.tls.peer.certificateFile, "Certificate of the peer port (PEM).")
            .at(peerSection + "cert-file"),
        ServeFlag("peer-key-file", to: \.tls.peer.keyFile, "Private key for --peer-cert-file.").at(
            peerSection + "key-file"),
        ServeFlag("peer-client-cert-file", to: \.tls.peer.clientCertificateFile,
                  "Certificate to dial peers with. Default: --peer-cert-file.")
            .at(peerSection + "client-cert-file"),
        ServeFlag("peer-client-key-file", to: \.tls.peer.clientKeyFile, "Private key for --peer-client-cert-file.")
            .at(peerSection + "client-key-file"),
        ServeFlag("peer-client-cert-auth", to: \.tls.peer.requiresClientCertificate, "Peers must show a certificate.")
            .at(peerSection + "client-cert-auth").guarding,
        ServeFlag("peer-trusted-ca-file", to: \.tls.peer.trustedCAFile,
                  "CA bundle for peer certificates. If set, peers must present one.")
            .at(peerSection + "trusted-ca-file").guarding,
        ServeFlag("peer-crl-file", to: \.tls.peer.revocationListFile, "Revoked certificates of peers.")
            .at("PeerTLSInfo.CRLFile", peerSection + "crl-file").guarding,
        ServeFlag("peer-cert-allowed-cn", names: \.tls.peer.allowedCommonNames,
                  "Common names; peers' certificates must have one of them.")
            .at(peerSection + "allowed-cn", peerSection + "allowed-cns", "PeerTLSInfo.AllowedCN").guarding,
        ServeFlag("peer-cert-allowed-hostname", names: \.tls.peer.allowedHostnames,
                  "Host names; peers' certificates must have one of them.")
            .at(peerSection + "allowed-hostname", peerSection + "allowed-hostnames", "PeerTLSInfo.AllowedHostname")
            .guarding,
        ServeFlag("peer-auto-tls", to: \.tls.peer.isAutomatic, "Self-sign a certificate for the peer port.")
            .at(peerSection + "auto-tls"),
        ServeFlag("experimental-peer-skip-client-san-verification", to: \.tls.peer.skipsAddressCheck, also: ["peer-skip-client-san-verification"],
                  "Do not compare a peer's address with its certificate.")
            .at(peerSection + "skip-client-san-verification"),
        ServeFlag("self-signed-cert-validity", 0...1_000, to: \.tls.selfSignedValidityYears, "Validity of self-signed certificates, in years."),
        ServeFlag("cipher-suites", to: \.tls.cipherSuites, "Suites for TLS 1.2, with Go's names.").guarding,
        ServeFlag("tls-min-version", to: \.tls.minimumVersion, "TLS1.2 or TLS1.3.").guarding,
        ServeFlag("tls-max-version", to: \.tls.maximumVersion, "TLS1.2 or TLS1.3. Default: the newest.").guarding,
    ])

    static let auth = ServeFlagGroup(title: "Users", flags: [
        ServeFlag(
            "auth-token", to: \.authToken,
            "Type of auth token: simple, or jwt,sign-method=...,pub-key=...,priv-key=...,ttl=..."),
        ServeFlag("auth-token-ttl", .number(0...1_000_000_000), "300", "Seconds that a simple token lives after its last use."),
        // Beyond its range etcd takes the default, and so does the node.
        ServeFlag("bcrypt-cost", 0...1_000, to: \.bcryptCost, "Cost of hashing a password, 4 to 31."),
    ])
}
