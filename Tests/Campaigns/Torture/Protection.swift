import Base
import Client
import QuarterdeckTestCertificates

/// Mutual TLS for clients and members, and logins. A run with two releases has both, as a cluster in production does.
struct Protection: Sendable {
    /// It may read and write all keys, but is not root.
    static let applicationUser = "app"
    static let password = "torture"

    private let authority: String
    private let member: TestAuthority.Pair
    /// It has no common name, so it admits a connection and logs in no user.
    private let client: TestAuthority.Pair
    private let signsTokens: Bool

    init(_ options: TortureOptions) throws {
        let issuer: TestAuthority = try TestAuthority(in: options.directory)
        authority = issuer.file
        member = try issuer.issue("member")
        client = try issuer.issue("client", isForServers: false)
        signsTokens = options.seed.isMultiple(of: 2)
    }

    var flags: [String] {
        let certificates: [String] = ["--", "--peer-"].flatMap { prefix -> [String] in
            [
                "\(prefix)cert-file=\(member.certificate)", "\(prefix)key-file=\(member.key)",
                "\(prefix)trusted-ca-file=\(authority)", "\(prefix)client-cert-auth",
            ]
        }
        let tokens: String = signsTokens ? "jwt,priv-key=\(member.key),sign-method=ES256" : "simple"
        // Each restart ends the simple tokens, and a login must fit into a call's short timeout.
        return certificates + ["--auth-token=\(tokens)", "--bcrypt-cost=4"]
    }

    func configure(_ configuration: inout ClientConfiguration, user: String?) {
        configuration.tls = .init(caFile: authority, certificateFile: client.certificate, keyFile: client.key)
        configuration.user = user
        configuration.password = user == nil ? nil : Protection.password
    }

    static func enableLogins(with client: EtcdClient) async throws {
        try await client.addRole(applicationUser)
        try await client.grantPermission(Permission(.readWrite, .from(Key([0]))), to: applicationUser)
        try await client.addRole("root")
        for user in ["root", applicationUser] {
            try await client.addUser(user, password: password)
            try await client.grantRole(user, to: user)
        }
        try await client.enableAuth()
    }
}
