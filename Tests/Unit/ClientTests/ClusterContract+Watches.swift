import Base
import Client
import Testing

extension ContractCase {
    /// What a watch promises, where releases differ in what they say beside the events.
    static let watches: [ContractCase] = [
        ContractCase(name: "watchAskedWhileItCatchesUp") { client, prefix in
            var revisions: [Int64] = []
            for index in 0..<60 { revisions.append(try await client.put(prefix + "h", "\(index)").header.revision.rawValue) }
            for _ in 0..<5 {
                let watch = client.watch(WatchQuery(.prefix(Key(prefix)), startRevision: Revision(revisions[0]), wantsProgress: true))
                _ = try await watch.started()
                watch.requestProgress()
                var seen: [Int64] = []
                for try await batch in watch {
                    seen += batch.events.map(\.kv.modRevision.rawValue)
                    if batch.isProgress { #expect(revisions.prefix { $0 <= batch.header.revision.rawValue }.count <= seen.count, "told as seen, and was not") }
                    if seen.count >= revisions.count { break }
                }
                #expect(seen == revisions)
            }
        },
        ContractCase(name: "watchMadeWhileThingsHappen") { client, prefix in
            for round in 0..<20 {
                let key = prefix + "\(round)"
                let watch = client.watch(WatchQuery(.single(Key(key))))
                async let writes = tenPuts(client, key)
                let start = try await watch.started().rawValue
                let revisions = try await writes
                let last = try await client.put(key, "last").header.revision.rawValue
                var seen: [Int64] = []
                for try await batch in watch {
                    seen += batch.events.map(\.kv.modRevision.rawValue)
                    if seen.last == last { break }
                }
                // Those that the server had not seen when it took the watch, perhaps a few more, and none left out in between.
                #expect(Array((revisions + [last]).suffix(seen.count)) == seen)
                #expect(seen.count >= (revisions + [last]).count { $0 > start })
            }
        },
        ContractCase(name: "manyWatches") { client, prefix in
            let watches = (0..<300).map { client.watch(WatchQuery(.single(Key(prefix + "\($0)")))) }
            for watch in watches { _ = try await watch.started() }
            for index in 0..<300 { try await client.put(prefix + "\(index)", "\(index)") }
            for (index, watch) in watches.enumerated() {
                let batch = try await watch.first { _ in true }
                #expect(batch?.events.first?.kv.valueText == "\(index)")
            }
        },
    ]

    private static func tenPuts(_ client: EtcdClient, _ key: String) async throws -> [Int64] {
        var revisions: [Int64] = []
        for index in 0..<10 { revisions.append(try await client.put(key, "\(index)").header.revision.rawValue) }
        return revisions
    }

    /// Wants a learner as the first endpoint: everything is done all the same.
    static let learner = ContractCase(name: "learner") { given, prefix in
        // So that the learner is asked, whichever was there first.
        var configuration = given.configuration
        configuration.balancing = .roundRobin
        let uses: [@Sendable (EtcdClient) async throws -> Void] = [
            { try await $0.put(prefix + "l", "x") },
            { client in
                let value = try await client.get(prefix + "l")?.valueText
                #expect(value == "x")
            },
            { client in
                let watch = client.watch(prefix: prefix)
                _ = try await watch.started()
                try await client.put(prefix + "w", "x")
                let batch = try await watch.first { _ in true }
                #expect(batch?.events.count == 1)
            },
            { client in
                let lease = try await client.grantLease(ttlSeconds: 60).id
                _ = try await client.keepLeaseAliveOnce(lease)
                let renewal = try await client.renewLease(lease).first { _ in true }
                #expect(renewal?.id == lease)
                try await client.revokeLease(lease)
            },
        ]
        for use in uses {
            let client = try EtcdClient(configuration: configuration)
            // Both connections are there, so the first call goes to the first endpoint.
            for endpoint in configuration.endpoints {
                let isLearner = try await client.status(of: endpoint).isLearner
                #expect(isLearner == (endpoint == configuration.endpoints[0]))
            }
            try await use(client)
            await client.close()
        }
    }
}
