import Client
import Foundation
import QuarterdeckModel
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckTestServers

@Suite(.needs, .enabled(if: TestCertificates.canMake)) struct CertificateReaderTests {
    @Test func metricsFollowRenewedCertificates() async throws {
        let (old, new) = (try TestCertificates(), try TestCertificates())
        defer { for set in [old, new] { set.remove() } }
        var configuration = quick(try Endpoint("https://member.invalid:2379"))
        configuration.tls = .init(caFile: old.authority, certificateFile: old.certificate, keyFile: old.key)
        let probe = MetricsProbe(configuration), endpoint = configuration.endpoints[0]
        func changesContext(_ source: String, _ target: String) async throws -> Bool {
            let before = try await probe.tlsContext(for: endpoint)
            try String(contentsOfFile: source, encoding: .utf8).write(toFile: target, atomically: true, encoding: .utf8)
            let after = try await probe.tlsContext(for: endpoint)
            return before !== after
        }
        #expect(try await changesContext(new.certificate, old.certificate) == false, "its key is still missing")
        #expect(try await changesContext(new.key, old.key))
        #expect(try await changesContext(new.authority, old.authority))
    }

    @Test func onlyTheAuthorityInUseCountsAndItsDatesAreKept() async throws {
        let (certificates, other) = (try TestCertificates(), try TestCertificates())
        defer { for set in [certificates, other] { set.remove() } }
        let server = ScriptedServer()
        try await server.start(host: "127.0.0.1", tls: certificates)
        var configuration = quick(try Endpoint("https://127.0.0.1:\(server.port)"))
        let port = configuration.endpoints[0]

        // It has the same name as the right one, and another key.
        configuration.tls = .init(caFile: other.authority)
        let unsigned = try #require(await CertificateReader(configuration).read(at: port).value)
        #expect(unsigned.authority == nil && unsigned.namesHost && unsigned.allowsServer && !unsigned.isSelfSigned)

        let bundle = try [other, certificates].map { try String(contentsOfFile: $0.authority, encoding: .utf8) }
        try bundle.joined().write(toFile: other.authority, atomically: true, encoding: .utf8)
        let reader = CertificateReader(configuration)
        #expect(await reader.read(at: port).value?.authority != nil)

        var checks = CertificateChecks()
        let member = ProbedMember(known: KnownMember(id: 1, name: "n1", endpoints: [port]))
        _ = checks.probes(about: [member], given: [port], usesTLS: true, at: Clock.now())
        func read() async -> [CertificateDates] {
            checks.take(await reader.read(at: port), from: port, at: Clock.now())
            checks.take(own: reader.ofFiles())
            return checks.certificates
        }
        let known = await read()
        #expect(known.count == 2)
        try await server.stop()
        try FileManager.default.removeItem(atPath: other.authority)
        #expect(await read() == known)
        _ = checks.probes(about: [], given: [], usesTLS: true, at: Clock.now())
        #expect(checks.certificates.map(\.subject) == ["the CA certificate \(other.authority)"], "n1 was removed")
    }
}
