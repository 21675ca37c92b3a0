import NIOCore
import QuarterdeckCrypto
import QuarterdeckProject
import QuarterdeckTLS

/// TLS of a playground's client ports, with its own certificates and those of the project.
///
/// A project's certificate often lacks 127.0.0.1, which the console dials. The playground's own certificate then
/// serves that name. Clients' certificates may come from the project's authority or from the playground's.
struct ProxyTLS: Sendable {
    private struct Server: Sendable {
        let context: TLSContext
        let chain: [X509Certificate]

        func names(_ host: String) -> Bool { CertificatePath(chain, trusted: [])?.names(host) == true }
    }

    private let own: Server
    private let project: Server?
    private let ownClient: X509Certificate

    /// - Parameter rules: the versions, the cipher suites, and whether clients need a certificate.
    init(
        _ rules: TLSSettings, server: TLSSettings.Identity, authorities: [X509Certificate], client: X509Certificate,
        project certificates: ProjectCertificates?
    ) throws {
        var settings = rules
        settings.trust = .certificates(authorities + (certificates?.authorities ?? []))
        settings.revoked = certificates?.port.revoked ?? []
        if let objection = certificates?.port.objection {
            settings.objection = { Self.isSame($0, client) ? nil : objection($0) }
        }
        // Behind the proxy, HTTP/2 is for gRPC only. Clients of gRPC offer nothing else.
        settings.protocols = ["http/1.1", "h2"]
        func make(_ identity: TLSSettings.Identity) throws -> Server {
            settings.identity = identity
            return Server(context: try TLSContext(.server, settings), chain: identity.chain)
        }
        own = try make(server)
        project = try certificates?.port.identity.map(make)
        ownClient = client
    }

    /// The first handler of an accepted connection.
    func handler() -> any ChannelHandler {
        guard let project else { return TLSHandler(own.context) }
        return ServerNameHandler { [own] host in (project.names(host) || !own.names(host) ? project : own).context }
    }

    /// The login of a client with this verified certificate. The playground's own certificate is not a login.
    func name(of certificate: X509Certificate?) -> String {
        guard let certificate, !Self.isSame(certificate, ownClient) else { return "" }
        return certificate.commonName
    }

    private static func isSame(_ one: X509Certificate, _ other: X509Certificate) -> Bool {
        one.serial == other.serial && (try? one.pem() == other.pem()) == true
    }
}
