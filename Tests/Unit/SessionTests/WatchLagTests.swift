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

    /// The link carries a third of the writes, and the reads wait in the same queue.
    @Test func theDelayFollowsALongQueueAndEndsWithIt() throws {
        var lag = WatchLag()
        var reads: [Int] = []
        for now in stride(from: 10, through: 180_000, by: 10) {
            if now % 400 == 0, lag.tick(at: .milliseconds(now)) { reads.append(now) }
            if let sent = reads.first, sent * 3 < now {
                lag.read(Revision(Int64(sent / 10)), sentAt: .milliseconds(reads.removeFirst()), at: .milliseconds(now))
            }
            guard now % 30 == 0 else { continue }
            lag.measure(from: Revision(Int64(now / 30)), bytes: 8_000, at: .milliseconds(now))
            guard now > 20_000 else { continue }
            let share = try #require(lag.delay) / .milliseconds(now * 2 / 3)
            try #require((0.75...1).contains(share))
        }
        for sent in reads { lag.read(6_000, sentAt: .milliseconds(sent), at: .seconds(181)) }
        lag.measure(from: 6_001, bytes: 0, at: .seconds(182))
        #expect(lag.delay == nil)
    }

    @Test func eventsAfterAnOutageAreLateUpToTheNextRead() {
        var lag = WatchLag()
        lag.opened(at: 5)
        #expect(lag.wait(of: 6) == nil)
        lag.resumed(at: .seconds(40))
        lag.read(5, sentAt: .seconds(1), at: .seconds(40))
        #expect(lag.wait(of: 6) == .zero)
        lag.read(9, sentAt: .seconds(41), at: .seconds(42))
        #expect(lag.wait(of: 9) == .zero)
        #expect(lag.wait(of: 10) == nil)
        lag.noteMessage(isProgress: true, at: .seconds(43))
        lag.noteMessage(isProgress: false, at: .seconds(45))
        #expect(lag.wait(of: 10) == nil)
        lag.noteMessage(isProgress: false, at: .seconds(50))
        #expect(lag.wait(of: 11) == .zero)
    }

    @Test func aGrowingQueueIsFoundWithinSeconds() {
        #expect(detection(valueBytes: 4_000, roundTrip: 150) ?? .max < 4_000)
    }
}
