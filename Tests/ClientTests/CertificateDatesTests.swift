import Client
import Foundation
import QuarterdeckConnections
import QuarterdeckTestSupport
import Testing

@Suite struct CertificateDatesTests {
    @Test(.enabled(if: TestCertificates.canMake)) func aCertificateThatCannotBeReadKeepsItsDates() async throws {
        let certificates = try TestCertificates()
        defer { certificates.remove() }
        let server = ScriptedServer()
        try await server.start(host: "127.0.0.1", tls: certificates)
        var configuration = quick(try Endpoint("https://127.0.0.1:\(server.port)"))
        configuration.tls = .init(caFile: certificates.authority)
        let dates = CertificateDates(configuration), members = [(name: "n1", endpoint: configuration.endpoints[0])]
        let known = await dates.read(members)
        #expect(known.count == 2)

        try await server.stop()
        #expect(await dates.read(members) == known)
        try FileManager.default.removeItem(atPath: certificates.authority)
        #expect(await dates.read(members) == known)
        #expect(await dates.read([]).map(\.subject) == ["the CA certificate \(certificates.authority)"], "a removed member is forgotten")
    }
}
