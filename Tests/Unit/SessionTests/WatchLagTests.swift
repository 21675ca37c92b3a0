import Base
import Testing

@testable import QuarterdeckSession

@Suite struct WatchLagTests {
    /// A writer makes 100 revisions a second, and the link carries 250 kB/s.
    /// - Returns: the milliseconds until the watch is found behind. nil: not within a minute.
    private func detection(valueBytes: Int, roundTrip: Int) -> Int? {
        var lag = WatchLag()
        var (reads, next) = ([Int](), 1)
        for now in 0..<60_000 {
            if now % 400 == 0, lag.tick(at: .milliseconds(now)) { reads.append(now) }
            if reads.first == now - roundTrip {
                let revision = Revision(Int64(now - roundTrip / 2) / 10)
                lag.read(revision, sentAt: .milliseconds(reads.removeFirst()), at: .milliseconds(now))
            }
            guard now >= next * max(10, valueBytes / 250) + roundTrip / 2 else { continue }
            if lag.received(from: Revision(Int64(next)), bytes: valueBytes, at: .milliseconds(now)) { return now }
            next += 1
        }
        return nil
    }

    @Test(arguments: [2, 150, 900]) func aLongLinkIsNotAQueue(roundTrip: Int) {
        #expect(detection(valueBytes: 2_000, roundTrip: roundTrip) == nil)
    }

    @Test func aGrowingQueueIsFoundWithinSeconds() {
        #expect(detection(valueBytes: 4_000, roundTrip: 150) ?? .max < 4_000)
    }
}
