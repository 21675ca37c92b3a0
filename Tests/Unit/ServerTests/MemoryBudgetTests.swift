import Replica
import Testing

@testable import Server

@Suite struct MemoryBudgetTests {
    private func limit(_ membership: String, _ files: [String: String]) -> Int {
        MemoryLimit.ofControlGroups(membership) { files[$0] }
    }

    @Test func theLowestLimitOfAllEnclosingGroupsCounts() {
        let files = [
            "/sys/fs/cgroup/system.slice/memory.max": "2000\n",
            "/sys/fs/cgroup/system.slice/etcd.service/memory.max": "max\n",
            "/sys/fs/cgroup/user.slice/memory.max": "10\n",
        ]
        #expect(limit("0::/system.slice/etcd.service\n", files) == 2000)
        #expect(limit("0::/\n", files) == .max)
    }

    @Test func aContainerFindsItsLimitAtTheRoot() {
        #expect(limit("0::/../../other\n", ["/sys/fs/cgroup/memory.max": "512\n"]) == 512)
        let old = ["/sys/fs/cgroup/memory/memory.limit_in_bytes": "256\n"]
        #expect(limit("5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc\n", old) == 256)
        #expect(limit("5:cpu,cpuacct:/docker/abc\n", old) == .max)
    }

    @Test(arguments: [64 << 20, 341 << 20, 4 << 30])
    func thePoolAndTheMemberFitIntoTheBudget(bytes: Int) {
        var options = ReplicaOptions()
        let budget = MemoryBudget(bytes: bytes, bounds: ClientBounds(), maxRequestBytes: options.maxRequestBytes)
        #expect(budget.poolBytes + budget.limit(.log) + budget.limit(.unwritten) <= bytes)
        budget.limit(&options)
        let raft = options.raft
        let entries = raft.maxUncommittedBytes + raft.maxUnappliedBytes + raft.maxCachedBytes
        #expect(entries + raft.maxTotalInflightBytes <= budget.limit(.log))
    }

    @Test func aUseOfThePoolLeavesAsMuchAsItHolds() {
        let budget = MemoryBudget(bytes: 64 << 20, bounds: ClientBounds(), maxRequestBytes: 1 << 20)
        for (use, fraction) in [(MemoryBudget.Use.answers, 2), (.partialRequests, 4), (.requests, 4), (.watchers, 32)] {
            #expect(budget.room(use) == budget.poolBytes / fraction, "\(use)")
            budget.add(budget.room(use), to: use)
        }
    }

    @Test func aReservationCountsWhileItLives() {
        let budget = MemoryBudget(bytes: 64 << 20, bounds: ClientBounds(), maxRequestBytes: 1 << 20)
        let reservation = MemoryBudget.Reservation(1, of: .answers, in: budget)
        do {
            let large = MemoryBudget.Reservation(budget.limit(.answers), of: .answers, in: budget)
            withExtendedLifetime(large) { #expect(budget.figures.full == [.answers]) }
        }
        withExtendedLifetime(reservation) { #expect(budget.figures.usedBytes == 1 && budget.figures.full.isEmpty) }
    }
}
