import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckValues
@testable import QuarterdeckWidgets

/// Folding loses no event.
@Suite struct BurstTests {
    private static func bursts(_ feed: WatchFeed) -> [Burst] {
        let watch = feed.watch
        return watch.list.lines.compactMap { watch.log[$0]?.note?.burst }
    }

    @Test(arguments: [Size(columns: 80, rows: 24), Size(columns: 120, rows: 36)])
    func singleDeletionsLeaveOneRowThatOpens(size: Size) {
        var feed = WatchFeed(size)
        for number in 0..<200 {
            feed.seed("/gw/routes/\(number)", "up")
            feed.put("/gw/routes/\(number)", nil)
            if number % 50 == 49 { feed.deliver(wait: 1_000) }
        }
        for _ in 0..<3 { feed.deliver(wait: 60_000) }
        #expect(feed.lastingLines.count == 1, "\(feed.session.screen)")
        #expect(feed.row("› /gw/routes/*").contains("200 keys deleted in 3 s"), "\(feed.session.screen)")
        feed.session.type("\n")
        #expect(feed.listed.count == 200 && feed.row("− /gw/routes/199").contains("was up"))
        feed.session.press(.escape)
        #expect(feed.lastingLines.count == 1)
    }

    @Test(arguments: [0, 1, 100, 199], [false, true]) func aRareWordHasItsRow(place: Int, isNew: Bool) {
        var feed = WatchFeed()
        for number in 0..<200 {
            func order(_ status: String) -> String { #"{"id":"o\#(number)","status":"\#(status)"}"# }
            if !isNew { feed.seed("/orders/\(number)", order("pending")) }
            feed.put("/orders/\(number)", order(number == place ? "FAILED" : "paid"))
        }
        for _ in 0..<6 { feed.deliver(wait: 1_000) }
        #expect(feed.listed.map(\.key) == [Key("/orders/\(place)")] && Self.bursts(feed).map(\.count) == [199])
    }

    /// The orders of five seconds share a lease, or each has its own.
    @Test(arguments: [true, false]) func recurringExpiriesFoldIntoBusiest(sharesLease: Bool) {
        var feed = WatchFeed(Size(columns: 80, rows: 24))
        for round in 0..<24 {
            let keys = (0..<26).map { "/orders/\(round * 26 + $0)" }
            for key in keys { feed.seed(key, "paid", lease: 7) }
            for group in sharesLease ? [keys] : keys.map({ [$0] }) {
                feed.write(group.map { ($0, nil) }, hasLeaseEnded: true)
            }
            feed.deliver(wait: 5_000)
            #expect(!feed.session.screen.contains("A transaction"))
        }
        #expect(feed.lastingLines.count <= 3 && feed.busyNames == ["/orders/*"], "\(feed.session.screen)")
        #expect(Self.bursts(feed).map(\.count).reduce(0, +) + feed.listed.count == 24 * 26)
    }

    @Test func aRolloutAmongHeartbeatsHasItsRow() {
        var feed = WatchFeed()
        for second in 0..<20 {
            for node in 0..<100 {
                feed.put("/nodes/\(node)", #"{"seen":\#(second),"version":\#(second < 10 ? 1 : 2)}"#)
            }
            feed.deliver(wait: 1_000)
        }
        #expect(Self.bursts(feed).filter { $0.kind == .changed }.map(\.text) == ["100 keys changed in 1 s"])
    }

    @Test(arguments: Seeds.range(6)) func everyEventIsListedOrInOneBurst(seed: UInt64) {
        var random = Seeded(seed)
        var feed = WatchFeed()
        var count = 0
        for _ in 0..<12 {
            let (family, kind) = (Int.random(in: 0..<3, using: &random), Int.random(in: 0..<3, using: &random))
            for number in 0..<Int.random(in: 1...120, using: &random) {
                count += 1
                feed.put("/\(["a", "b", "c"][family])/\(kind == 2 ? 0 : number)", kind == 0 ? nil : "\(count)")
            }
            feed.deliver(wait: Int64.random(in: 100...20_000, using: &random))
        }
        for _ in 0..<3 { feed.deliver(wait: 60_000) }
        #expect(feed.listed.count + Self.bursts(feed).reduce(0) { $0 + $1.count } == count)
    }

    @Test func clearingIsTakenBack() {
        var feed = WatchFeed()
        for key in ["/a", "/b"] {
            feed.put(key, "1")
            feed.deliver()
            feed.session.type("c")
        }
        feed.put("/c", "1")
        feed.deliver()
        #expect(feed.listed.map(\.key) == [Key("/c")])
        feed.session.type("b")
        #expect(feed.listed.count == 3)
    }

    @Test(arguments: [0, 10_000]) func aBurstIsListedInTheOrderOfTime(quietMilliseconds: Int64) {
        var feed = WatchFeed()
        feed.put("/before", "1")
        feed.deliver(wait: quietMilliseconds)
        for number in 1...100 {
            feed.put("/gw/routes/\(number)", nil)
            guard number % 50 == 0 else { continue }
            feed.deliver(wait: 1_000)
            if quietMilliseconds > 0 { #expect(Self.bursts(feed).map(\.count) == [number]) }
        }
        feed.put("/after", "1")
        feed.deliver(wait: 60_000)
        #expect(feed.lastingLines.map { $0.note != nil } == [false, true, false])
    }
}
