import Base
import Client
import Foundation
import QuarterdeckAuth
import QuarterdeckTestCertificates
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing
@testable import Replica
@testable import Server

/// The client library's own certificates and those that it trusts: where they come from, and what happens when they are renewed or wrong.
@Suite(.needs, .serialized) struct ClientCertificateTests {
    private typealias Bed = TLSPortTests.Bed

    /// A server that wants certificates and takes their common name for the user.
    private func run(_ body: (Bed) async throws -> Void) async throws {
        try await Bed.run(
            { options, authority in
                options.trustedCAFile = authority.file
                options.requiresClientCertificate = true
            }, body)
    }

    private func client(_ bed: Bed, _ tls: ClientConfiguration.TLS, log: WrittenLog = WrittenLog()) throws -> EtcdClient {
        var configuration = try ClientConfiguration("https://127.0.0.1:\(bed.port)")
        configuration.tls = tls
        configuration.dialTimeout = .seconds(20)
        configuration.requestTimeout = .seconds(60)
        configuration.logger = log.logger
        return try EtcdClient(configuration: configuration)
    }

    /// The user for whom the server takes the client over a connection of its own: each spelling of the address has one.
    private func user(_ client: EtcdClient, _ bed: Bed, _ connection: Int) async throws -> String? {
        try await client.put("k", "v", options: CallOptions(endpoint: Endpoint("https://127.0.0.1:\(bed.port)/\(connection)")))
        guard case .request(_, _, _, .commonName(let name))? = bed.bed.member.events.last(where: { if case .request = $0 { true } else { false } }) else { return nil }
        return "\(name)"
    }

    private func move(_ file: String, to place: String) throws {
        // Replaced at once, as renewals do it.
        guard rename(file, place) == 0 else { throw POSIXError(.init(rawValue: errno) ?? .EIO) }
    }

    @Test func aPairThatIsRenewedPieceByPieceIsUsedOnceItIsWhole() async throws {
        try await run { bed in
            let pair = try bed.authority.issue("own", commonName: "before"), next = try bed.authority.issue("next", commonName: "after")
            let log = WrittenLog()
            let client = try client(bed, .init(caFile: bed.authority.file, certificateFile: pair.certificate, keyFile: pair.key), log: log)
            #expect(try await user(client, bed, 1) == "before")
            try move(next.certificate, to: pair.certificate)
            #expect(try await user(client, bed, 2) == "before")
            #expect(log.lines.filter { $0.contains("renewed certificates cannot be used yet") && $0.contains("is not the key of") }.count == 1)
            #expect(try await user(client, bed, 3) == "before")
            try move(next.key, to: pair.key)
            #expect(try await user(client, bed, 4) == "after")
            #expect(log.lines.count == 2, "\(log.lines)")
            // A file that is away for a moment.
            try FileManager.default.removeItem(atPath: pair.key)
            #expect(try await user(client, bed, 5) == "after")
            await client.close()
        }
    }

    @Test func aClientRecoversWhenItsCertificatesAreRenewed() async throws {
        try await run { bed in
            let other = try TestAuthority(in: bed.directory, name: "other")
            let pair = try bed.authority.issue("own", commonName: "alice", lifetime: -60)
            let authorities = bed.directory + "/authorities.pem"
            try FileManager.default.copyItem(atPath: other.file, toPath: authorities)
            let client = try client(bed, .init(caFile: authorities, certificateFile: pair.certificate, keyFile: pair.key))
            #expect(await refusal(client).contains("not from an authority that this client trusts"))
            try FileManager.default.removeItem(atPath: authorities)
            try FileManager.default.copyItem(atPath: bed.authority.file, toPath: authorities)
            await #expect(throws: EtcdError.self) { try await client.put("k", "v", options: CallOptions(timeout: .seconds(2))) }
            _ = try bed.authority.issue("own", commonName: "alice")
            #expect(try await user(client, bed, 1) == "alice")
            await client.close()
        }
    }

    /// A disk that hangs, played by a pipe that nobody writes to.
    @Test func connectionsDoNotWaitForADiskThatHangs() async throws {
        try await run { bed in
            let pair = try bed.authority.issue("own", commonName: "alice")
            let client = try client(bed, .init(caFile: bed.authority.file, certificateFile: pair.certificate, keyFile: pair.key))
            #expect(try await user(client, bed, 1) == "alice")
            try FileManager.default.removeItem(atPath: pair.key)
            try #require(mkfifo(pair.key, 0o600) == 0)
            #expect(try await user(client, bed, 2) == "alice")
            #expect(try await user(client, bed, 3) == "alice")
            // Lets the reader go.
            close(open(pair.key, O_WRONLY))
            await client.close()
        }
    }

    // MARK: In memory

    @Test func certificatesMayBeText() async throws {
        try await run { bed in
            let pair = try bed.authority.issue("own", commonName: "alice")
            func text(_ file: String) throws -> String { try String(contentsOfFile: file, encoding: .utf8) }
            let client = try client(bed, .init(caPEM: text(bed.authority.file), certificatePEM: text(pair.certificate), keyPEM: text(pair.key)))
            #expect(try await user(client, bed, 1) == "alice")
            await client.close()
            let both = #expect(throws: EtcdError.self) {
                var tls = ClientConfiguration.TLS(caFile: bed.authority.file)
                tls.caPEM = try text(bed.authority.file)
                _ = try self.client(bed, tls)
            }
            #expect(both == .configuration("TLS: caFile and caPEM are both set"))
        }
    }

    @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/openssl"))) func aKeyMayBeEncrypted() async throws {
        try await run { bed in
            let pair = try bed.authority.issue("own", commonName: "alice")
            let key = bed.directory + "/encrypted.pem"
            let openssl = try Process.run(
                URL(fileURLWithPath: "/usr/bin/openssl"), arguments: ["pkcs8", "-topk8", "-v2", "aes-256-cbc", "-in", pair.key, "-passout", "pass:open sesame", "-out", key])
            openssl.waitUntilExit()
            var tls = ClientConfiguration.TLS(caFile: bed.authority.file, certificateFile: pair.certificate, keyFile: key)
            let refusals = [(nil, "the key is encrypted: set keyPassword"), ("wrong", "keyPassword does not fit"), ("sésame", "keyPassword does not fit")] as [(String?, String)]
            for (password, words) in refusals {
                tls.keyPassword = password
                let error = #expect(throws: EtcdError.self) { try self.client(bed, tls) }
                #expect("\(error!)".contains(words), "\(error!)")
            }
            tls.keyPassword = "open sesame"
            let client = try client(bed, tls)
            #expect(try await user(client, bed, 1) == "alice")
            await client.close()
        }
    }

    // MARK: Refusals

    /// Why an unpinned call fails, long before its time is up.
    private func refusal(_ client: EtcdClient, _ location: SourceLocation = #_sourceLocation) async -> String {
        let start = ContinuousClock.now
        let error = await #expect(throws: EtcdError.self, sourceLocation: location) { try await client.put("k", "v") }
        #expect(ContinuousClock.now - start < .seconds(30), sourceLocation: location)
        guard case .transport(_, let reason, wasSent: false)? = error else {
            Issue.record("\(String(describing: error))", sourceLocation: location)
            return ""
        }
        return reason
    }

    @Test func whoIsNotTrustedIsSaidAtOnce() async throws {
        try await Bed.run { bed in
            let other = try TestAuthority(in: bed.directory, name: "other")
            let client = try client(bed, .init(caFile: other.file))
            #expect(await refusal(client).contains("not from an authority that this client trusts"))
            let watching = await #expect(throws: EtcdError.self) { try await client.watch(prefix: "").started() }
            #expect("\(watching!)".contains("not from an authority that this client trusts"))
            await client.close()
        }
    }

    @Test func anExpiredOrForeignCertificateIsSaidAtOnce() async throws {
        for (hosts, lifetime, words) in [(["127.0.0.1"], -60, "has run out"), (["other.example"], 3_600, "is for other hosts")] as [([String], Double, String)] {
            try await Bed.run({ options, authority in
                let pair = try authority.issue("special", hosts: hosts, lifetime: lifetime)
                (options.certificateFile, options.keyFile) = (pair.certificate, pair.key)
            }) { bed in
                let client = try client(bed, .init(caFile: bed.authority.file))
                #expect(await refusal(client).contains(words))
                await client.close()
            }
        }
    }
}
