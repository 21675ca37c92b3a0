import Client

// Two schedulers elect a leader, and only the leader runs the jobs.
extension Shop {
    static let historyKey = "/shop/config/prod/scheduler/keep_revisions"
    /// More than five hours at the default rate.
    static let defaultHistory: Int64 = 50_000
    private static let historyLimits: ClosedRange<Int64> = 100...1_000_000

    func scheduler(named name: String) async {
        let election = "/shop/election/\(runID)"
        // The manual's tour counts on the first scheduler as the first leader.
        for _ in 0..<50 where name == Service.secondScheduler.rawValue {
            let candidates = try? await client.range(RangeQuery(.prefix(Key(election)), countOnly: true)).count
            guard candidates ?? 0 == 0 else { break }
            try? await clock.sleep(for: .milliseconds(200))
        }
        await retrying("scheduling") {
            try await client.withLeadership(of: election, as: name, ttlSeconds: 5) { leader in
                log("leads")
                // A failed job does not end the leadership. `withLeadership` cancels this task when the lease is lost.
                await retrying("a job") { try await runJobs(as: name, leader) }
            }
        }
    }

    private func runJobs(as name: String, _ leader: LeaderKey) async throws {
        var compacted = Revision.zero
        while true {
            try await writeReport(as: name, leader)
            compacted = try await compact(after: compacted)
            try await clock.sleep(for: .seconds(2))
        }
    }

    /// The condition is a fence: a scheduler that has lost its leadership, and does not know it yet, writes nothing.
    private func writeReport(as name: String, _ leader: LeaderKey) async throws {
        let count = try await client.range(RangeQuery(.prefix(Key(ordersPrefix)), countOnly: true)).count
        let report = #"{"by":"\#(name)","open_orders":\#(count)}"#
        let put = PutCommand("/shop/report/\(runID)", report, lease: leader.lease)
        _ = try await client.txn(Transaction(if: [leader.isHeld], then: [.put(put)]))
    }

    /// etcd keeps all revisions until a client compacts them. Returns the revision of the last compaction.
    private func compact(after last: Revision) async throws -> Revision {
        let answer = try await client.range(RangeQuery(.single(Key(Self.historyKey))))
        let setting = answer.kvs.first
        let wanted = setting.flatMap { Int64($0.valueText.filter { !$0.isWhitespace }) } ?? Self.defaultHistory
        let kept = min(max(wanted, Self.historyLimits.lowerBound), Self.historyLimits.upperBound)
        let target = Revision(answer.header.revision.rawValue - kept)
        // Count from the shop's first start: a cluster with a long history must not lose it at that moment.
        guard target.rawValue >= max(last, setting?.createRevision ?? .zero).rawValue + kept / 10 else { return last }
        do { _ = try await client.compact(target) } catch let error as EtcdError where error.isService(.compacted) {
            // Another client has compacted further.
        }
        return target
    }
}
