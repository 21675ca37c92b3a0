import Client
import Foundation
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckTestServers

/// Certificates in files as people save them.
@Suite(.needs) struct CertificateFileTests {
    @Test(.enabled(if: TestCertificates.canMake), arguments: ["\n", "\r\n", "\r"]) func linesMayEndInAnyWay(_ end: String) throws {
        let certificates = try TestCertificates()
        defer { certificates.remove() }
        for path in [certificates.authority, certificates.certificate, certificates.key] {
            try String(contentsOfFile: path, encoding: .utf8).replacingOccurrences(of: "\n", with: end).write(toFile: path, atomically: true, encoding: .utf8)
        }
        var configuration = ClientConfiguration(endpoints: [])
        configuration.tls = .init(caFile: certificates.authority, certificateFile: certificates.certificate, keyFile: certificates.key)
        _ = try configuration.tlsContext(protocols: ["h2"])
    }
}
