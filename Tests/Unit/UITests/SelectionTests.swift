import Base
import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Actions on marks and directories, deleted keys, and the separator, at a round trip of 150 ms.
@Suite struct SelectionTests {
    private let names = ["/app/v1/a.tmp", "/app/v1/b.tmp", "/app/v1/keep", "/app/z"]

    @Test(arguments: [
        ("R/app/v1/*.bak", ["/app/v1/a.bak", "/app/v1/b.bak"]), ("R/a", ["/a/a.tmp", "/a/b.tmp"]),
        ("C/a/*", ["/a/a", "/a/b", "/app/v1/a.tmp", "/app/v1/b.tmp"]),
    ])
    func marksAreRenamedAndCopied(keys: String, result: [String]) {
        var link = SlowLink(showing: names)
        link.enter("/*.tmp\n", "a", keys + "\n", "y")
        #expect(link.storedNames == result + names.suffix(2))
        link.enter("U", "y")
        #expect(link.storedNames == names)
    }

    @Test func aMarkedDirectoryGetsOneLeaseAndItsNamesAreCopied() {
        var link = SlowLink(showing: names)
        link.enter(":go /app/v1/\n", " c")
        #expect((link.session.model.overlay as? CopyMenu)?.items.first?.text == names.prefix(3).joined(separator: "\n"))
        link.enter("kL10m\n", "y")
        let leases = link.session.cluster.entries.map(\.summary.lease)
        #expect(leases[0] != 0)
        #expect(leases == [leases[0], leases[0], leases[0], 0])
    }

    @Test(arguments: ["job-*", "job-"]) func markAllTakesMoreThanTheListShows(filter: String) {
        var link = SlowLink(showing: (1_000..<2_500).map { "/q/job-\($0)" } + ["/q/x"])
        link.enter("/\(filter)\naD", "1500\n")
        #expect(link.storedNames == ["/q/x"])
    }

    @Test func theReviewSaysHowManyMatchesAreLeftOut() {
        var link = SlowLink(showing: (1_000..<2_200).map { "/q/\($0)" })
        link.enter("/>\n", "aD")
        #expect(link.session.screen.contains("Not all matches are marked: 200 more"))
    }

    @Test(arguments: [("/app/", "/app/"), ("/app/v1/old", "/app/v1/old/")])
    func aDirectoryMovesUpOrBelowItself(typed: String, prefix: String) {
        let rests = (100..<300).map { "k\($0)" } + ["v1/x"]
        var link = SlowLink(showing: rests.map { "/app/v1/" + $0 })
        link.enter(":go /app/v1/\n", "R\(typed)\n", "y")
        #expect(link.storedNames == rests.map { prefix + $0 }, "\(link.session.screen)")
    }

    @Test func aCollisionAmongTheMovedKeysIsRefused() {
        let keys = ["/app/v0/x", "/app/x"].map { KeyValue(key: Array($0.utf8), value: []) }
        let copy = KeyIntent.move(.folder(Key("/app/")), to: Key("/app/v0/"), keepsOld: true)
        #expect(throws: KeyIntent.Refusal.self) { try copy.draft(from: KeyListing(keys)) }
    }

    @Test(arguments: ["\n", "\t"]) func escapeFromAResultReturnsToTheResults(key: String) {
        var link = SlowLink(showing: names)
        link.enter("/*.tmp\n", "j", key, "⎋")
        #expect(link.listedNames == Array(names.prefix(2)))
        #expect(link.keys.selectedKey == Key(names[1]))
        link.enter("⎋")
        #expect(link.keys.showsTree)
    }

    @Test func deletedKeysAreListedNewestFirstAndComeBack() {
        var link = SlowLink(showing: names)
        for name in names.prefix(3) {
            link.session.cluster.put(name, "last \(name.suffix(5))")
            link.session.cluster.delete(Key(name))
        }
        link.session.cluster.put(names[2], "again")
        link.enter("/is:del\n")
        #expect(link.listedNames == [names[1], names[0]])
        #expect(link.session.screen.contains("last a.tmp"), "\(link.session.screen)")
        link.enter("aB", "y")
        let values = link.session.values(below: "/app/v1/")
        #expect(values == ["a.tmp": "last a.tmp", "b.tmp": "last b.tmp", "keep": "again"])
        #expect(link.listedNames.isEmpty)
    }

    @Test func aComparisonBringsBackOnlyTheDirectoryThatWasCompared() {
        var link = SlowLink(showing: ["/aa/a", "/ab/b"])
        for name in ["/aa/a", "/aa/new", "/ab/b"] { link.session.cluster.put(name, "later") }
        link.enter(":go /aa/\n", "=3\n", "gB")
        #expect(link.session.screen.contains("New keys stay"))
        link.enter("y")
        #expect(link.session.values(below: "/") == ["aa/a": "v", "aa/new": "later", "ab/b": "later"])
    }

    @Test func aSeparatorIsOfferedAndRemembered() {
        var link = SlowLink(showing: ["user:1:mail.home", "user:1:name", "user:2:name"])
        var later = link
        #expect(link.session.screen.contains("These keys use ':' in place of '/'"))
        link.enter(";")
        #expect(link.session.commands.contains(.bookmarks(.setSeparator(UInt8(ascii: ":")))))
        later.act(.data(.separator(UInt8(ascii: ":"))))
        #expect([link, later].allSatisfy { $0.keys.tree.separator == UInt8(ascii: ":") })
    }

    @Test func withoutClientStatisticsKeysShowOnlyWhichIsTheOldest() {
        var link = SlowLink(showing: ["/a"])
        for lease: Int64 in [0xbb, 0xaa] {
            link.session.cluster.put("/lock/" + String(lease, radix: 16), "", lease: LeaseID(lease))
        }
        link.enter("//lock/\n")
        let rows = link.session.grid.lines.filter { $0.contains(" oldest") }
        #expect(rows.map { $0.contains("/lock/bb") } == [true] && !link.session.screen.contains(" holder"))
    }

    @Test func aSingleKeyIsLabelledWhileAProgramHoldsIt() {
        var link = SlowLink(showing: ["/a"])
        let nodes = ScriptedCluster(at: link.session.model.now.microseconds)
        let program = nodes.connect("patroni", process: 1)
        program.grant(0xaa, seconds: 30)
        for key in ["/service/x/leader", "/service/x/member"] {
            link.session.cluster.put(key, "pg1", lease: LeaseID(0xaa))
            program.put(key, lease: 0xaa)
        }
        link.enter("//service/\n")
        #expect(link.session.screen.contains("x/leader") && !link.session.screen.contains(" holder"))
        link.session.tell(ClientScript.news(of: nodes))
        let rows = link.session.grid.lines.filter { $0.contains(" holder") }
        #expect(rows.map { $0.contains("x/leader") } == [true])
        program.delete("/service/x/leader")
        link.session.tell(ClientScript.news(of: nodes))
        #expect(!link.session.screen.contains(" holder"))
    }
}
