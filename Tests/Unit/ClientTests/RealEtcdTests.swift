import Base
import Client
import Foundation
import NIOConcurrencyHelpers
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestServers

/// The contract against real etcds. QUARTERDECK_TEST_ENDPOINTS (joined by commas) runs it against those servers instead.
@Suite(.needs, .serialized, .enabled(if: !RealEtcd.Release.wanted.isEmpty || RealEtcd.given != nil)) struct RealEtcdTests {
    private func withCluster(_ release: RealEtcd.Release, _ body: ([String]) async throws -> Void) async throws {
        if let given = RealEtcd.given { return try await body(given) }
        let ports = try TestPorts.free(2)
        let etcd = try RealEtcd(release, clientPort: ports[0], peerPort: ports[1])
        defer { etcd.stop() }
        try await waitUntilServing(etcd.endpoint)
        try await body([etcd.endpoint])
    }

    private func waitUntilServing(_ endpoint: String) async throws {
        let client = try EtcdClient(endpoints: [endpoint])
        _ = try await client.get("x", options: CallOptions(timeout: .seconds(20)))
        await client.close()
    }

    @Test(arguments: RealEtcd.given == nil ? RealEtcd.Release.wanted : [.v3_5]) func allCases(_ release: RealEtcd.Release) async throws {
        try await withCluster(release) { endpoints in
            try await ContractCase.runAll(endpoints)
        }
    }

    @Test(arguments: RealEtcd.given == nil ? RealEtcd.Release.wanted : [.v3_5]) func etcdDoesNotTellWhatItsConsensusDoes(_ release: RealEtcd.Release) async throws {
        try await withCluster(release) { endpoints in
            let client = try EtcdClient(endpoints: endpoints)
            let endpoint = client.configuration.endpoints[0]
            let error = await failure { for try await _ in client.observe(endpoint) {} } as? EtcdError
            #expect(error?.isUnimplemented == true, "\(String(describing: error))")
            await client.close()
        }
    }

    /// A new etcd does not refuse the token of its predecessor. It waits for the log index in that token.
    @Test(arguments: RealEtcd.Release.wanted) func aTokenOfAWipedClusterIsReplaced(_ release: RealEtcd.Release) async throws {
        let ports = try TestPorts.free(2)
        func start(writes: Int) async throws -> RealEtcd {
            let etcd = try RealEtcd(release, clientPort: ports[0], peerPort: ports[1])
            try await waitUntilServing(etcd.endpoint)
            let admin = try EtcdClient(endpoints: [etcd.endpoint])
            for _ in 0..<writes { try await admin.put("k", "v") }
            try await admin.addUser("root", password: "secret")
            try await admin.grantRole("root", to: "root")
            try await admin.enableAuth()
            await admin.close()
            return etcd
        }
        let first = try await start(writes: 200)
        var configuration = ClientConfiguration(endpoints: [try Endpoint(first.endpoint)])
        (configuration.user, configuration.password) = ("root", "secret")
        let client = try EtcdClient(configuration: configuration)
        _ = try await client.get("k")
        first.stop()
        let second = try await start(writes: 0)
        defer { second.stop() }
        try await eventually("a read of the new cluster") {
            await failure { _ = try await client.get("k", options: CallOptions(timeout: .milliseconds(300))) } == nil
        }
        await client.close()
    }

    @Test(arguments: RealEtcd.Release.wanted) func watchesAndElectionsSurviveARestartOfTheServer(_ release: RealEtcd.Release) async throws {
        let ports = try TestPorts.free(2)
        let first = try RealEtcd(release, clientPort: ports[0], peerPort: ports[1])
        try await waitUntilServing(first.endpoint)
        let client = try EtcdClient(endpoints: [first.endpoint])
        let watch = client.watch(prefix: "r/")
        _ = try await watch.started()
        try await client.put("r/1", "a")
        var iterator = watch.makeAsyncIterator()
        #expect(try await iterator.next()?.events.first?.kv.keyText == "r/1")
        let won = try await client.campaign(Array("e".utf8), value: Array("before".utf8), lease: try await client.grantLease(ttlSeconds: 600).id)
        var leaders = client.observe(election: Array("e".utf8)).makeAsyncIterator()
        #expect(try await leaders.next()?.valueText == "before")
        try first.restart()
        try await client.put("r/2", "b", options: CallOptions(timeout: .seconds(20)))
        let batch = try await within(.seconds(20)) { [iterator] in
            var iterator = iterator
            return try await iterator.next()
        }
        #expect(batch?.events.first?.kv.keyText == "r/2")
        try await client.proclaim(Array("after".utf8), as: won)
        let leader = try await within(.seconds(20)) { [leaders] in
            var leaders = leaders
            return try await leaders.next()
        }
        #expect(leader?.valueText == "after", "the one from before is not told again")
        await client.close()
        first.stop()
    }

    @Test(arguments: RealEtcd.Release.wanted) func aWatchUnderLoadMissesNothingOverRestarts(_ release: RealEtcd.Release) async throws {
        let ports = try TestPorts.free(2)
        let etcd = try RealEtcd(release, clientPort: ports[0], peerPort: ports[1])
        defer { etcd.stop() }
        try await waitUntilServing(etcd.endpoint)
        let client = try EtcdClient(endpoints: [etcd.endpoint])
        let start = try await client.put("load/0", "").header.revision
        let acknowledged = NIOLockedValueBox<[Int64]>([])
        let writers = (1...4).map { number in
            Task {
                while !Task.isCancelled {
                    // What fails may have happened all the same: the watch may know more than this.
                    guard let answer = try? await client.put("load/\(number)", "x") else { continue }
                    acknowledged.withLockedValue { $0.append(answer.header.revision.rawValue) }
                }
            }
        }
        let watch = client.watch(prefix: "load/", startRevision: start)
        let asker = Task {
            while !Task.isCancelled {
                watch.requestProgress()
                try await Task.sleep(for: .milliseconds(3))
            }
        }
        for round in 1...4 {
            try await eventually("writes") { acknowledged.withLockedValue { $0.count } >= 300 * round }
            if round < 4 { try etcd.restart() }
        }
        for writer in writers { writer.cancel() }
        for writer in writers { await writer.value }
        let last = try await client.put("load/0", "").header.revision.rawValue
        let seen = try await within(.seconds(20)) {
            var seen: [Int64] = []
            for try await batch in watch {
                seen += batch.events.map(\.kv.modRevision.rawValue)
                if seen.last == last { break }
            }
            return seen
        }
        asker.cancel()
        #expect(zip(seen, seen.dropFirst()).allSatisfy { $0 < $1 }, "each once, in order")
        #expect(Set(acknowledged.withLockedValue { $0 }).subtracting(seen).isEmpty)
        await client.close()
    }

    @Test(arguments: RealEtcd.Release.wanted) func aLearnerAmongTheEndpoints(_ release: RealEtcd.Release) async throws {
        let ports = try TestPorts.free(2), others = try TestPorts.free(2)
        let voter = try RealEtcd(release, clientPort: ports[0], peerPort: ports[1])
        defer { voter.stop() }
        try await waitUntilServing(voter.endpoint)
        let client = try EtcdClient(endpoints: [voter.endpoint])
        _ = try await client.addMember(peerURLs: ["http://127.0.0.1:\(others[1])"], isLearner: true)
        let learner = try RealEtcd(release, clientPort: others[0], peerPort: others[1], joining: ports[1])
        defer { learner.stop() }
        let endpoint = try Endpoint(learner.endpoint)
        try await eventually("the learner answers") { (try? await client.status(of: endpoint).isLearner) == true }
        await client.close()
        try await ContractCase.learner.run([learner.endpoint, voter.endpoint])
    }

    @Test(arguments: RealEtcd.Release.wanted) func aQuietWatchSurvivesACompactionAndARestart(_ release: RealEtcd.Release) async throws {
        let ports = try TestPorts.free(2)
        let etcd = try RealEtcd(release, clientPort: ports[0], peerPort: ports[1])
        defer { etcd.stop() }
        try await waitUntilServing(etcd.endpoint)
        let client = try EtcdClient(endpoints: [etcd.endpoint])
        try await client.put("quiet", "1")
        let quiet = client.watch(WatchQuery(.single(Key("quiet")))), gone = client.watch(WatchQuery(.single(Key("gone"))))
        _ = try await quiet.started()
        _ = try await gone.started()
        var last = Revision.zero
        for index in 0..<10 { last = try await client.put("busy", "\(index)").header.revision }
        let compacted = last
        try await client.compact(compacted, isPhysical: true)
        try etcd.restart()
        let changed = try await client.put("quiet", "2", options: CallOptions(timeout: .seconds(20))).header.revision
        try await within(.seconds(20)) {
            let batch = try await quiet.first { _ in true }
            #expect(batch?.events.map(\.kv.modRevision) == [changed])
            // It may have come and gone.
            #expect(await failure { try await gone.first { _ in true } } as? EtcdError == .compacted(compacted))
        }
        await client.close()
    }

    @Test(.enabled(if: TestCertificates.canMake), arguments: RealEtcd.Release.wanted) func tlsWithClientCertificates(_ release: RealEtcd.Release) async throws {
        let certificates = try TestCertificates()
        defer { certificates.remove() }
        let ports = try TestPorts.free(2)
        let etcd = try RealEtcd(release, clientPort: ports[0], peerPort: ports[1], tls: (certificates.certificate, certificates.key, certificates.authority))
        defer { etcd.stop() }
        var configuration = try ClientConfiguration(etcd.endpoint)
        configuration.tls = .init(caFile: certificates.authority, certificateFile: certificates.certificate, keyFile: certificates.key)
        let client = try EtcdClient(configuration: configuration)
        try await client.put("tls", "yes", options: CallOptions(timeout: .seconds(20)))
        #expect(try await client.get("tls")?.valueText == "yes")
        await client.close()

        // Nobody vouches for the server.
        configuration.tls = .init(certificateFile: certificates.certificate, keyFile: certificates.key)
        let distrustful = try EtcdClient(configuration: configuration)
        let endpoint = configuration.endpoints[0]
        #expect(await failure { try await distrustful.status(of: endpoint) } is EtcdError)
        await distrustful.close()

        configuration.tls?.skipsVerification = true
        let careless = try EtcdClient(configuration: configuration)
        #expect(try await careless.get("tls")?.valueText == "yes")
        await careless.close()

        // The server wants a certificate.
        configuration.tls = .init(caFile: certificates.authority)
        let anonymous = try EtcdClient(configuration: configuration)
        #expect(await failure { try await anonymous.status(of: endpoint) } is EtcdError)
        await anonymous.close()

        #expect(throws: EtcdError.self) {
            var broken = configuration
            broken.tls = .init(caFile: "/nowhere.pem")
            _ = try EtcdClient(configuration: broken)
        }
    }
}
