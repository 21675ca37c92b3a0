import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Writes generated events, and remembers them in a plain list.
private struct Stream {
    var feed: WatchFeed
    var events: [(revision: Revision, key: String)] = []
    /// The filter of the plain model.
    var passes: (String) -> Bool = { _ in true }

    init(_ size: Size) { feed = WatchFeed(size) }

    mutating func write(_ changes: [(String, String?)]) {
        let revision: Revision = feed.write(changes)
        events += changes.map { (revision, $0.0) }
    }

    /// Orders, heartbeats and the console's own writes, with a rare event or a transaction now and then.
    mutating func play(rate: Int, seconds: Int, padding: Int = 0, _ random: inout Seeded) {
        let filler = String(repeating: "x", count: padding)
        for step in 0..<seconds * 2 {
            for _ in 0..<(rate + step % 2) / 2 {
                let number: Int = events.count
                let order: (String, String?) = ("/orders/\(number)", "paid" + filler)
                switch Int.random(in: 0..<max(20, rate), using: &random) {
                case 0: write([("/config/\(["mode", "limit", "owner"][number % 3])", "\(number)")])
                case 1: write([order, ("/jobs/last", number % 2 == 0 ? nil : "done"), ("/beats/1", "\(number)")])
                case let draw where draw % 5 == 2: write([("/beats/\(number % 4)", "\(number)")])
                case let draw where draw % 5 == 3: write([order, ("/orders/\(number + 1)", "paid")])
                default: write([order])
                }
            }
            feed.put("/quarterdeck/canary/1", "\(step)")
            feed.deliver(wait: 500)
        }
    }

    /// The rows must account for the events of the model one by one, in their order.
    func check(_ comment: String, sourceLocation: SourceLocation = #_sourceLocation) {
        let watch: WatchSession = feed.watch
        let wanted: [Revision] = events.filter { passes($0.key) }.map(\.revision)
        var counted = 0
        for number in watch.list.lines {
            if let fold = watch.fold(in: .init(line: number)) { counted += fold.events.count }
            guard let line = watch.log[number], line.note == nil else { continue }
            let count: Int = watch.listedChanges(of: line).count
            guard count > 0, wanted.dropFirst(counted).prefix(count).count(where: { $0 == line.revision }) == count
            else {
                Issue.record("\(comment): rev \(line.revision) is misplaced", sourceLocation: sourceLocation)
                return
            }
            counted += count
        }
        #expect(counted == wanted.count, "\(comment)\n\(feed.session.screen)", sourceLocation: sourceLocation)
    }
}

/// No event lies between two rows of Watch unless a row counts it.
@Suite struct WatchFoldTests {
    private static let filters: [(text: String, passes: @Sendable (String) -> Bool)] = [
        ("", { _ in true }), ("!key:beats", { !$0.contains("beats") }), ("key:orders", { $0.contains("orders") }),
    ]

    @Test(arguments: Seeds.range(9)) func everyEventHasARowOrCountsAtItsPlace(seed: UInt64) {
        var random = Seeded(seed)
        var stream = Stream(GoldenTests.sizes[Int(seed % 3)])
        for phase in 0..<8 {
            let rate: Int = [1, 2, 8, 14, 30, 100, 1_000].randomElement(using: &random) ?? 1
            stream.play(rate: rate, seconds: rate > 100 ? 1 : Int.random(in: 2...8, using: &random), &random)
            stream.check("phase \(phase) at \(rate)/s")
            switch Int.random(in: 0..<6, using: &random) {
            case 0:
                let filter = Self.filters[Int.random(in: Self.filters.indices, using: &random)]
                stream.feed.filter(filter.text)
                stream.passes = filter.passes
            case 1: for number in 0..<150 { stream.write([("/routes/\(number)", phase % 2 == 0 ? "up" : nil)]) }
            case 2: stream.feed.session.type("v")
            case 3:
                stream.feed.session.type(" ")
                stream.play(rate: rate, seconds: 1, &random)
                stream.feed.session.type(" ")
            case 4: stream.feed.session.tell(.watch(WatchID(number: 1), .resuming(afterRevision: 7, reason: "lost")))
            default: stream.feed.deliver(wait: 40_000)
            }
            stream.feed.deliver(wait: 1_000)
            stream.check("after phase \(phase)")
        }
    }

    @Test(arguments: 0..<3) func eventsThatWereDroppedStillCount(filter: Int) {
        var random = Seeded(1)
        var stream = Stream(GoldenTests.sizes[0])
        stream.feed.filter(Self.filters[filter].text)
        stream.passes = Self.filters[filter].passes
        stream.play(rate: 40, seconds: 20, padding: 60_000, &random)
        #expect(stream.feed.watch.log.dropped.busy > 0)
        stream.check("with the filter")
        stream.feed.filter("")
        stream.passes = { _ in true }
        stream.feed.deliver()
        stream.check("without it")
        stream.feed.session.type("v")
        stream.check("every event")
        #expect(!stream.feed.folds.isEmpty && stream.feed.folds.allSatisfy { $0.contains(" dropped to save memory") })
    }

    /// It reads only the screen: each order has its number in its key.
    @Test(arguments: GoldenTests.sizes, [2, 10, 20, 1_000]) func theDrawnRowsAddUp(size: Size, rate: Int) {
        var feed = WatchFeed(size)
        var last = 0
        for second in 0..<(rate > 100 ? 3 : 40) {
            for _ in 0..<rate {
                last += 1
                feed.put("/orders/\(last)", "paid")
            }
            if second % 30 == 1 { feed.put(second < 30 ? "/mode" : "/limit", "rare") }
            feed.deliver(wait: 1_000)
        }
        #expect(feed.folds.isEmpty == (rate <= 10) && feed.busyNames.isEmpty == (rate <= 10))
        for view in ["3", "1"] {
            feed.session.type(view)
            feed.session.wait(1_000)
            var next: Int = last
            for line in feed.session.grid.lines {
                if let order = line.firstMatch(of: #/\+ /orders/(\d+) /#) {
                    #expect(Int(order.1) == next, "\(feed.session.screen)")
                    next -= 1
                } else if let fold = line.firstMatch(of: #/› /orders/\* +([\d,]+) more/#) {
                    next -= Int(fold.1.filter(\.isNumber)) ?? 0
                }
            }
            #expect(rate > 10 && view == "3" ? next == 0 : next < last, "\(feed.session.screen)")
        }
    }

    @Test func theTailIsPlainAgainAfterAFlood() {
        var random = Seeded(1)
        var stream = Stream(GoldenTests.sizes[1])
        stream.play(rate: 200, seconds: 2, &random)
        stream.play(rate: 4, seconds: 6, &random)
        let first: Int = stream.events.count
        stream.play(rate: 4, seconds: 20, &random)
        #expect(
            stream.feed.listed.map(\.revision).reversed().starts(
                with: stream.events[first...].map(\.revision).reversed()))
    }

    @Test func valuesHaveTheColoursOfKeys() throws {
        var feed = WatchFeed()
        feed.put("/y", "shade: dark\nwidth: 977\n")
        feed.put("/j", #"{"item":"t\"ea","count":42}"#)
        feed.deliver()
        let colours: [(text: String, row: String, slot: Slot)] = [
            ("item", "+ /j", .jsonKey), ("ea\"", "+ /j", .jsonString), ("42}", "+ /j", .jsonNumber),
            ("shade", "+ /y", .jsonKey), ("977", "+ /y", .jsonNumber),
            ("count", "+   \"count", .jsonKey), ("42", "+   \"count", .jsonNumber),
        ]
        for (text, row, slot) in colours {
            let place = try #require(feed.session.place(of: text, inRowWith: row), "\(text)\n\(feed.session.screen)")
            #expect(feed.session.grid[place.column, place.row].foreground == .slot(slot), "\(text) in \(row)")
        }
    }

    @Test func theDetailsGrowWithTheWindow() {
        func document(_ mark: Int) -> String {
            "{" + (0..<9).map { #""f\#($0)":\#($0 == 4 ? mark : 0)"# }.joined(separator: ",") + "}"
        }
        for size in GoldenTests.sizes.dropFirst() {
            var feed = WatchFeed(size)
            feed.seed("/doc", document(1))
            for mark in 2..<12 { feed.put("/doc", document(mark)) }
            feed.deliver(wait: 1_000)
            let screen: String = feed.session.screen
            #expect(screen.contains(#"+   "f4": 11"#) && screen.contains(#""f0": 0"#) == (size.rows == 60), "\(screen)")
        }
    }
}
