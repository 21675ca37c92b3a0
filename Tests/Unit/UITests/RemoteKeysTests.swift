import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Keys at a round trip of 150 ms. The times are those of the model's clock.
@Suite struct RemoteKeysTests {
    enum Layout: CaseIterable {
        case deep, wide, flat

        var keys: [Key] {
            (10_000..<40_000).map { number in
                switch self {
                case .deep: Key("/registry/kind\(number / 6_000)/ns\(number / 40)/pod\(number)")
                case .wide: Key("/users/\(number / 3)/field\(number % 3)")
                case .flat: Key("/jobs/\(number)")
                }
            }
        }
    }

    private func open(_ names: [String]) -> SlowLink { SlowLink(showing: names) }

    private func matches(_ link: inout SlowLink) -> [String] {
        link.rest()
        return link.keys.search?.results.map { Format.text($0.key) } ?? []
    }

    @Test func anActionJustAfterTheSelectedKeyHasGoneDoesNotReachItsNeighbour() {
        var link = open(["/t/a", "/t/b", "/t/c"])
        link.enter(":go /t/b\n")
        link.session.cluster.delete(Key("/t/b"))
        link.wait(100)
        link.enter("Dy")
        #expect(link.storedNames == ["/t/a", "/t/c"])
    }

    @Test func aMatchThatIsCreatedAndChangedInOneBatchHasItsNewestVersion() {
        var link = open(["/t/a"])
        link.enter("/key:b\n")
        for value in ["1", "2"] { link.session.cluster.put("/t/b", value) }
        link.rest()
        #expect(link.keys.search?.results.map(\.version) == [2])
    }

    // MARK: Requests

    @Test(arguments: Layout.allCases) func aFewPagesFillTheIndexAndThenNoNameIsRequested(layout: Layout) {
        let keys = layout.keys
        var link = SlowLink(keys, delay: 75...75)
        link.type(":go \(Format.text(keys[20_000]))\n")
        link.wait(150)
        #expect(link.keys.selectedKey == keys[20_000], "after one round trip")
        link.rest()
        #expect(link.keys.present.index.isComplete)
        let count = link.nameRequests.count
        #expect(count <= 16)
        link.type(":go \(Format.text(keys[29_000]).dropLast(2))\t⎋:go \(Format.text(keys[9_000]))\n")
        #expect(link.keys.selectedKey == keys[9_000])
        link.type("hh\nsGs/\(Format.text(keys[77]))\n")
        #expect(matches(&link) == [Format.text(keys[77])])
        #expect(link.nameRequests.count == count)
    }

    @Test(arguments: Layout.allCases) func aboveItsLimitTheIndexHasOnlyWhatIsOpen(layout: Layout) {
        let keys = layout.keys
        var link = SlowLink(keys, delay: 75...75, limitBytes: 500_000)
        for key in [keys[25_000], keys[3], keys[14_000]] {
            let count = link.nameRequests.count { $0.limit > 0 }
            link.type(":go \(Format.text(key))\n")
            link.rest()
            #expect(link.keys.selectedKey == key)
            #expect(!link.session.screen.contains("loading"))
            #expect(link.keys.present.index.keys.sizeBytes <= 500_000)
            #expect(link.keys.present.index.count(in: .everything) == 30_000)
            #expect(link.nameRequests.count { $0.limit > 0 } - count <= 20)
        }
    }

    @Test func largeValuesMakePagesSmallAndPreventTheFill() {
        var link = SlowLink(Layout.flat.keys, delay: 75...75)
        var cluster = link.session.model.cluster
        cluster.members[0].dbSizeInUseBytes = 6 << 30
        link.act(.data(.cluster(cluster)))
        link.type("2")
        link.rest()
        #expect(link.keys.present.index.keys.count < 1_000)
    }

    // MARK: Live lists

    @Test func aChangeEntersAndLeavesAFilterOfNames() {
        var link = open(["/jobs/first", "/other"])
        link.type("//jobs/\n", pause: 30)
        link.session.cluster.put("/jobs/second", "x")
        #expect(matches(&link) == ["/jobs/first", "/jobs/second"])
        link.session.cluster.delete(Key("/jobs/first"))
        link.wait(100)
        link.type("D")
        #expect(matches(&link) == ["/jobs/second"])
        #expect(link.session.screen.contains("has just left the list"))
    }

    @Test func aChangeEntersAndLeavesAFilterOfValues() {
        var link = open(["/a", "/b"])
        link.session.cluster.put("/a", #"{"status": 0}"#)
        link.type("/.status=0\n")
        #expect(matches(&link) == ["/a"])
        link.session.cluster.put("/a", #"{"status": 1}"#)
        link.session.cluster.put("/b", #"{"status": 0}"#)
        #expect(matches(&link) == ["/b"])
    }

    @Test func aCutListStaysTheBeginningOfAllMatches() {
        var link = open((1_000..<2_200).map { "/q/\($0)" })
        link.type("//q/\n")
        link.rest()
        link.session.cluster.delete(Key("/q/1000"))
        link.session.cluster.put("/q/9999", "x")
        #expect(matches(&link) == (1_001..<2_000).map { "/q/\($0)" })
        #expect(link.session.screen.contains("first 999"))
        for number in 1_001..<1_900 { link.session.cluster.delete(Key("/q/\(number)")) }
        #expect(matches(&link).count == 301)
    }

    @Test func aFilteredTreeIsLiveAndProtectsTheKeysThatItHides() throws {
        var link = open(["/dev/db/host", "/dev/db/port", "/prod/db/host", "/prod/name"])
        link.type("/host\ns")
        link.session.cluster.put("/dev/host", "x")
        link.rest()
        let rows = ["0 / 3", "1 /dev/ 2", "2 /dev/db/ 1", "3 /dev/db/host", "2 /dev/host", "1 /prod/ 1"]
        #expect(KeyTreeTests.shown(try #require(link.keys.search?.tree)).starts(with: rows))
        link.type("gjD")
        #expect(link.session.screen.contains("the filter hides keys of this directory"))
    }

    @Test func historyContinuesAsTheUserScrollsAndSurvivesAChange() {
        var link = open(["/k"])
        for number in 2...100 { link.session.cluster.put("/k", "\(number)") }
        link.type("tGGG", pause: 1_000)
        link.session.cluster.put("/k", "new")
        link.rest()
        #expect(link.keys.history.versions.map(\.version) == Array((1...101).reversed()))
        #expect(link.keys.history.isComplete)
    }

    // MARK: The watch

    @Test func aWatchThatFallsBehindNarrowsAndSaysSo() {
        var link = open(["/app/a", "/app/b", "/busy/1", "/quiet/1"])
        func watched() -> [String] {
            link.rest()
            let names = link.session.cluster.entries.map(\.summary.key)
            return names.filter { key in link.session.cluster.watched.contains { $0.contains(key.bytes) } }.map {
                Format.text($0)
            }
        }
        link.type(":go /app/a\n")
        link.act(.data(.keysBehind))
        link.session.cluster.put("/app/a", "written between the two watches")
        #expect(watched() == ["/app/a", "/app/b"])
        #expect(link.session.screen.contains("only the open keys are live"))
        #expect(link.keys.value.current?.version == 2)
        link.session.cluster.put("/quiet/0", "x")
        link.type("G\nj")
        #expect(watched().contains("/quiet/1"))
        #expect(link.keys.selectedKey == Key("/quiet/0"))
        link.act(.data(.keysBehind))
        #expect(watched() == ["/quiet/0"])
        link.session.cluster.put("/busy/2", "x")
        link.act(.key(KeyPress(.function(5))))
        #expect(watched().count == 6)
        #expect(link.keys.hasKey(Key("/busy/2")))
    }

    @Test func aCostlyWatchEndsBehindOtherViews() {
        var link = open(["/a"])
        link.type("1")
        link.session.cluster.put(Key("/large"), [UInt8](repeating: 0x61, count: 2 << 20))
        link.rest()
        #expect(link.session.cluster.watched.isEmpty)
        link.session.cluster.delete(Key("/large"))
        link.session.cluster.put("/b", "x")
        link.type("2")
        link.rest()
        #expect(link.keys.present.index.keys.map(\.key) == [Key("/a"), Key("/b")])
    }

    // MARK: Typing ahead

    /// The patient user waits for each response. The other one types on, and gets two names in each page.
    @Test func theSameKeysGiveTheSameWritesOrTheConsoleDropsTheRest() {
        var sameCount = 0
        for seed in Seeds.range(40) {
            var random = Seeded(seed)
            let names = (0..<80).map { _ in
                "/"
                    + (0...Int.random(in: 0...2, using: &random)).map { _ in "\("abcd".randomElement(using: &random)!)"
                    }
                    .joined(separator: "/")
            }
            let script = (0..<Int.random(in: 1...3, using: &random)).flatMap { _ in
                let path = names.randomElement(using: &random)!
                let starts = [":go \(path)\n", ":go \(path)\n", "/\(path)\n", "\n", "G", "s", "r", "f", "\t"]
                let moves = (0..<Int.random(in: 0...4, using: &random)).map { _ in
                    "jjjjkkl\nh ⇟".randomElement(using: &random)!
                }
                let writes = ["e⌫;⏎", "e;⏎", "Dy", "R;\n", "tjR", "A;\n;⏎", "e;⏎U", "w⎋2e;⏎"]
                return [starts.randomElement(using: &random)!]
                    + (moves + writes.randomElement(using: &random)!).map(String.init)
            }
            let runs = [0...0, 20...110].map { (delay: ClosedRange<Int64>) in
                var link = SlowLink(
                    names.map { Key($0) }, delay: delay, seed: seed, limitBytes: seed % 2 == 0 ? 1_500 : 1 << 20)
                if delay.upperBound > 0 { link.session.cluster.pageLimit = 2 }
                for keys in ["2"] + script {
                    link.type(keys)
                    link.wait(delay.upperBound == 0 ? 400 : 60)
                }
                link.rest()
                let writes = link.session.writes.map { $0.edits.map { "\(Format.text($0.key)) \($0.value as Any)" } }
                return (writes: writes, hasDropped: link.hasDropped)
            }
            let (patient, hasty) = (runs[0].writes, runs[1].writes)
            #expect(runs[1].hasDropped ? patient.starts(with: hasty) : patient == hasty, "\(seed) \(script): \(runs)")
            if !hasty.isEmpty { sameCount += 1 }
        }
        #expect(sameCount >= 15, "dropping everything would pass too")
    }
}
