import Base
import Client
import Foundation

/// The last part of a run with two releases, still under load: a snapshot in each direction, a rolling upgrade and a
/// rollback. The faults before it have met the mixed cluster. Each member that returns must enforce the logins.
struct ReleaseChanges: Sendable {
    let cluster: Cluster
    let client: EtcdClient
    let counts: FaultDriver.Counts
    let say: @Sendable (String) -> Void

    private static let waitSeconds: Double = 60
    private var options: TortureOptions { cluster.options }

    func run() async throws {
        var generator: SeededGenerator = SeededGenerator(seed: options.seed).split("releases")
        let all: [Int] = Array(0..<options.nodeCount)
        // The first member runs the previous release, and the last one the current.
        try await sendSnapshot(from: 0, to: options.nodeCount - 1)
        counts.add("snapshot-to-current")
        try await sendSnapshot(from: options.nodeCount - 1, to: 0)
        counts.add("snapshot-to-previous")
        for index in all.prefix(options.previousCount).shuffled(using: &generator) {
            try await replace(index, byPrevious: false, isKilled: Bool.random(using: &generator))
            counts.add("upgrade")
        }
        for index in all.shuffled(using: &generator) {
            try await replace(index, byPrevious: true, isKilled: Bool.random(using: &generator))
            counts.add("rollback")
        }
    }

    /// Repeats the absence if another member has become the leader, and has sent the snapshot.
    private func sendSnapshot(from leader: Int, to follower: Int) async throws {
        say("a snapshot from n\(leader + 1) to n\(follower + 1)")
        let ids: [MemberID] = await cluster.ids()
        func sent() -> Int { cluster.countLines(of: leader, with: ["snapshot sent", "\(ids[follower])"]) }
        func installed() -> Int { cluster.countLines(of: follower, with: ["snapshot installed"]) }
        for attempt in 0..<5 {
            try await wait("n\(leader + 1) to lead") { await moveLeader(to: leader) }
            let before: (sent: Int, installed: Int) = (sent(), installed())
            await cluster.kill(follower)
            // A leader keeps its log for a follower that has responded within an election timeout.
            try await Task.sleep(for: .milliseconds(cluster.settings.electionMilliseconds))
            // The follower can learn this user only from the snapshot.
            let user: String = "n\(follower + 1)-was-absent-\(attempt)"
            let atLeader = CallOptions(endpoint: cluster.endpoints[leader])
            try await client.addUser(user, password: Protection.password, options: atLeader)
            let left: UInt64 = await applied(leader)
            let entries = UInt64(4 * (cluster.settings.snapshotCount + cluster.settings.catchUpEntries))
            try await wait("\(entries) entries") { await applied(leader) > left + entries }
            try await cluster.start(follower)
            try await waitUntilCurrent(follower)
            try await expect(.permissionDenied, at: follower, for: user)
            let isSent: Bool = await condition(withinSeconds: 2) { sent() > before.sent }
            if isSent, installed() > before.installed { return }
        }
        throw TortureError("n\(leader + 1) sends n\(follower + 1) no snapshot; logs in \(options.directory)")
    }

    /// A rollback may also follow a crash, so a member is stopped or killed.
    private func replace(_ index: Int, byPrevious: Bool, isKilled: Bool) async throws {
        say(
            "n\(index + 1) is \(isKilled ? "killed" : "stopped") for the \(byPrevious ? "previous" : "current") release"
        )
        await cluster.kill(index, signal: isKilled ? SIGKILL : SIGTERM)
        await cluster.setRunsPrevious(index, byPrevious)
        try await cluster.start(index)
        try await expect(.userEmpty, at: index, for: nil)
        try await waitUntilCurrent(index)
    }

    /// Reads from the member's own store until it responds, so that this also covers the first moments after a start.
    private func expect(_ refusal: ServiceError, at index: Int, for user: String?) async throws {
        let reader: EtcdClient = try Cluster.client([cluster.endpoints[index]], cluster.protection, as: user)
        let caller: String = "n\(index + 1) and \(user ?? "a client without a login")"
        var response: String?
        try await wait("a response between \(caller)") {
            do {
                _ = try await reader.range(RangeQuery(TortureKeys.range, isSerializable: true))
                response = "the keys"
            } catch EtcdError.service(let error) where error.code != .unavailable {
                response = error.message
            } catch {}
            return response != nil
        }
        await reader.close()
        guard let response, response != refusal.message else { return }
        throw TortureError("\(caller): expected \(refusal.message), got \(response); logs in \(options.directory)")
    }

    private func moveLeader(to index: Int) async -> Bool {
        guard let leader: Int = await cluster.leader() else { return false }
        if leader == index { return true }
        let heir: MemberID = await cluster.ids()[index]
        let call = CallOptions(timeout: .seconds(3), endpoint: cluster.endpoints[leader])
        _ = try? await client.moveLeader(to: heir, options: call)
        return false
    }

    private func applied(_ index: Int) async -> UInt64 { await cluster.status(index)?.raftAppliedIndex.rawValue ?? 0 }

    /// Waits until the member has applied some writes that came after its start.
    private func waitUntilCurrent(_ index: Int) async throws {
        let statuses: [MemberStatus?] = await cluster.statuses()
        let newest: UInt64 = statuses.compactMap { $0?.raftIndex.rawValue }.max() ?? 0
        try await wait("n\(index + 1) to catch up") { await applied(index) > newest + 20 }
    }

    private func wait(_ what: String, until holds: () async -> Bool) async throws {
        guard await !condition(withinSeconds: ReleaseChanges.waitSeconds, everyMilliseconds: 50, holds) else { return }
        throw TortureError("waited \(Int(ReleaseChanges.waitSeconds)) s for \(what); logs in \(options.directory)")
    }
}
