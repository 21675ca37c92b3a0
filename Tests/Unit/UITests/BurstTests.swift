import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckValues
@testable import QuarterdeckWidgets

/// Folding loses no event.
@Suite struct BurstTests {
    @Test(arguments: [Size(columns: 80, rows: 24), Size(columns: 120, rows: 36)])
    func singleDeletionsLeaveOneRowThatOpens(size: Size) {
        var feed = WatchFeed(size)
        for number in 0..<200 {
            feed.seed("/gw/routes/\(number)", "up")
            feed.put("/gw/routes/\(number)", nil)
            if number % 50 == 49 { feed.deliver(wait: 1_000) }
        }
        for _ in 0..<3 { feed.deliver(wait: 60_000) }
        let rest: Int = 200 - feed.session.grid.lines.count { $0.contains("− /gw/routes/") }
        #expect(feed.listed.isEmpty && feed.folds.count == 1, "\(feed.session.screen)")
        #expect(feed.row("› /gw/routes/*").contains("\(rest) more keys deleted in 3 s"), "\(feed.session.screen)")
        feed.session.type("G\n")
        #expect(feed.listed.count == rest && feed.row("− /gw/routes/\(rest - 1)").contains("was up"))
        feed.session.press(.escape)
        #expect(feed.listed.isEmpty && feed.folds.count == 1)
    }

    @Test(arguments: [0, 1, 100, 199], [false, true]) func aRareWordHasItsRow(place: Int, isNew: Bool) {
        var feed = WatchFeed()
        for number in 0..<200 {
            func order(_ status: String) -> String { #"{"id":"o\#(number)","status":"\#(status)"}"# }
            if !isNew { feed.seed("/orders/\(number)", order("pending")) }
            feed.put("/orders/\(number)", order(number == place ? "FAILED" : "paid"))
        }
        for _ in 0..<6 { feed.deliver(wait: 1_000) }
        #expect(feed.listed.map(\.key) == [Key("/orders/\(place)")])
    }

    /// Four orders share a lease, or each has its own.
    @Test(arguments: [4, 1]) func recurringExpiriesFoldIntoBusiest(keysPerLease: Int) {
        var feed = WatchFeed(Size(columns: 80, rows: 24))
        for round in 0..<24 {
            for lease in 0..<26 {
                let keys: [String] = (0..<keysPerLease).map { "/orders/\((round * 26 + lease) * 4 + $0)" }
                for key in keys { feed.seed(key, "paid", lease: 7) }
                feed.write(keys.map { ($0, nil) }, hasLeaseEnded: true)
            }
            feed.deliver(wait: 1_000)
        }
        #expect(feed.listed.isEmpty && feed.busyNames == ["/orders/*"], "\(feed.session.screen)")
        #expect(feed.session.screen.contains("more keys expired in 23 s"), "\(feed.session.screen)")
    }

    @Test func aRolloutAmongHeartbeatsHasItsRow() {
        var feed = WatchFeed()
        for second in 0..<20 {
            for node in 0..<100 {
                feed.put("/nodes/\(node)", #"{"seen":\#(second),"version":\#(second < 10 ? 1 : 2)}"#)
            }
            feed.deliver(wait: 1_000)
        }
        #expect(feed.folds.last == "100 keys changed in 1 s" && feed.row("100 keys changed").contains("version"))
        feed.session.click("100 keys changed")
        feed.session.type("\n")
        #expect(feed.listed.count == 100 && feed.listed.allSatisfy { $0.changedFields.contains("version") })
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
            if number % 50 == 0 { feed.deliver(wait: 1_000) }
        }
        feed.put("/after", "1")
        feed.deliver(wait: 60_000)
        let rows: [Int?] = ["+ /after", "› /gw/routes/*", "+ /before"].map { feed.session.place(of: $0)?.row }
        #expect(rows.compactMap(\.self).sorted() == rows, "\(feed.session.screen)")
    }
}
