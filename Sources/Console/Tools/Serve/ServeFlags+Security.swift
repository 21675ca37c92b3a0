extension ServeFlags {
    static let security = ServeFlagGroup(title: "Security", flags: [
        ServeFlag("cert-file", to: \.tls.client.certificateFile, "Certificate of the client port (PEM)."),
        ServeFlag("key-file", to: \.tls.client.keyFile, "Its key."),
        ServeFlag("client-cert-file", to: \.tls.client.clientCertificateFile, "Accepted for etcd's sake: nothing here dials the client port over TLS."),
        ServeFlag("client-key-file", to: \.tls.client.clientKeyFile, "Accepted for etcd's sake, too."),
        ServeFlag("client-cert-auth", to: \.tls.client.requiresClientCertificate, "Clients must show a certificate, and its common name is their user."),
        ServeFlag("client-crl-file", to: \.tls.client.revocationListFile, "Revoked certificates of clients."),
        ServeFlag("client-cert-allowed-hostname", to: \.tls.client.allowedHostnames, "Host names; clients' certificates must have one of them."),
        ServeFlag("trusted-ca-file", to: \.tls.client.trustedCAFile, "Authorities of clients' certificates; if set, clients must show one."),
        ServeFlag("auto-tls", to: \.tls.client.isAutomatic, "Make a certificate for the client port."),
        ServeFlag("peer-cert-file", to: \.tls.peer.certificateFile, "Certificate of the peer port (PEM)."),
        ServeFlag("peer-key-file", to: \.tls.peer.keyFile, "Its key."),
        ServeFlag("peer-client-cert-file", to: \.tls.peer.clientCertificateFile, "Certificate to dial peers with. Default: --peer-cert-file."),
        ServeFlag("peer-client-key-file", to: \.tls.peer.clientKeyFile, "Its key."),
        ServeFlag("peer-client-cert-auth", to: \.tls.peer.requiresClientCertificate, "Peers must show a certificate."),
        ServeFlag("peer-trusted-ca-file", to: \.tls.peer.trustedCAFile, "Authorities of peers' certificates; if set, peers must show one."),
        ServeFlag("peer-crl-file", to: \.tls.peer.revocationListFile, "Revoked certificates of peers."),
        ServeFlag("peer-cert-allowed-cn", to: \.tls.peer.allowedCommonNames, "Common names; peers' certificates must have one of them."),
        ServeFlag("peer-cert-allowed-hostname", to: \.tls.peer.allowedHostnames, "Host names; peers' certificates must have one of them."),
        ServeFlag("peer-auto-tls", to: \.tls.peer.isAutomatic, "Make a certificate for the peer port."),
        ServeFlag("experimental-peer-skip-client-san-verification", to: \.tls.peer.skipsAddressCheck, also: ["peer-skip-client-san-verification"],
                  "Do not compare a peer's address with its certificate."),
        ServeFlag("self-signed-cert-validity", 0...1_000, to: \.tls.selfSignedValidityYears, "Validity of self-signed certificates, in years."),
        ServeFlag("cipher-suites", to: \.tls.cipherSuites, "Suites for TLS 1.2, with Go's names."),
        ServeFlag("tls-min-version", to: \.tls.minimumVersion, "TLS1.2 or TLS1.3."),
        ServeFlag("tls-max-version", to: \.tls.maximumVersion, "TLS1.2 or TLS1.3. Default: the newest."),
    ])

    static let auth = ServeFlagGroup(title: "Users", flags: [
        ServeFlag("auth-token", to: \.authToken, "How users are recognised: simple, or jwt,sign-method=...,pub-key=...,priv-key=...,ttl=..."),
        ServeFlag("auth-token-ttl", .number(0...1_000_000_000), "300", "Seconds that a simple token lives after its last use."),
        // Beyond its range etcd takes the default, and so does the node.
        ServeFlag("bcrypt-cost", 0...1_000, to: \.bcryptCost, "Cost of hashing a password, 4 to 31."),
    ])
}
