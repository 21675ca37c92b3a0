import Base
import QuarterdeckLedger
import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// Two replicas of one program compete for a lock. The first one leads for a minute.
@Suite struct TakeoverTests {
    private let cluster = ScriptedCluster()
    private let replicas: [ScriptedProgram]
    private var book = ClientBook()

    init() { replicas = [cluster.connect("db", process: 11), cluster.connect("db", process: 12)] }

    /// Each second the given replicas renew their leases, and the console gets a report.
    private mutating func run(seconds: Int, renewing: [Int]) {
        for _ in 0..<seconds {
            cluster.now += 1_000_000
            for index in renewing { replicas[index].renew(Int64(index + 10), seconds: 10) }
            book.hear(.reports([cluster.nextReport()]))
        }
    }

    private mutating func begin(keys: [String]) {
        for (index, replica) in replicas.enumerated() { replica.grant(Int64(index + 10), seconds: 10) }
        for (index, key) in keys.enumerated() {
            replicas[index].create(key, lease: Int64(index + 10), reading: keys.count > 1 ? "/db/" : nil)
        }
        replicas[1].watch(prefix: "/db/")
        run(seconds: 60, renewing: [0, 1])
    }

    private var leaders: [Bool] { book.programs.map(book.locks.leads) }

    @Test mutating func aSingleKeyPassesAfterItsLeaseHasExpired() throws {
        begin(keys: ["/db/leader"])
        #expect(leaders == [true, false] && book.locks.takeovers.isEmpty)
        run(seconds: 13, renewing: [1])
        #expect(leaders == [false, false] && book.locks.takeovers.isEmpty)
        replicas[1].create("/db/leader", lease: 11)
        run(seconds: 1, renewing: [1])
        let takeover = try #require(book.locks.takeovers.first)
        #expect(leaders == [false, true] && book.locks.takeovers.count == 1)
        #expect(takeover.from != takeover.to && [takeover.from, takeover.to] == book.programs.map(\.label))
        #expect(takeover.texts.contains { $0.hasPrefix("db 12 took over from 11; no holder for at most 3") })
        #expect(
            takeover.hasExpired && takeover.isGapBound && (takeover.gap - .seconds(3)).magnitude < .milliseconds(50))
    }

    @Test mutating func theNextInAQueueTakesOverAtOnce() throws {
        begin(keys: ["/db/a", "/db/b"])
        #expect(leaders == [true, false])
        replicas[0].delete("/db/a")
        run(seconds: 1, renewing: [0, 1])
        let takeover = try #require(book.locks.takeovers.first)
        #expect(leaders == [false, true] && !takeover.hasExpired && takeover.gap == .zero)
    }

    /// The statistics do not show an expiry that no watch has passed on.
    @Test mutating func theNextInAQueueIsInferredWhileOnlyALeaseIsOverdue() {
        begin(keys: ["/db/a", "/db/b"])
        #expect(book.locks.records.map(\.isProven) == [true])
        run(seconds: 13, renewing: [1])
        #expect(book.locks.records.map(\.isProven) == [false] && book.locks.takeovers.isEmpty)
    }

    @Test mutating func aLockAroundShortWorkHasNoTakeovers() {
        begin(keys: [])
        for turn in 0..<10 {
            let key = turn % 2 == 0 ? "/job/a" : "/job/b"
            replicas[turn % 2].create(key, lease: Int64(turn % 2 + 10), reading: "/job/")
            run(seconds: 1, renewing: [0, 1])
            replicas[turn % 2].delete(key)
        }
        #expect(book.locks.takeovers.isEmpty)
    }

    @Test mutating func aCallOfTheV2APIIsATroubleUntilTheProgramUsesV3() {
        replicas[0].connection.refusedV2(path: "/v2/keys/db", at: cluster.now)
        run(seconds: 1, renewing: [])
        #expect(book.troubles(at: cluster.moment).map(\.kind) == [.v2API])
        replicas[0].get("/db")
        run(seconds: 1, renewing: [])
        #expect(book.troubles(at: cluster.moment).isEmpty)
    }
}
