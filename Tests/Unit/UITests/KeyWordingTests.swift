import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Receipts, hints and headlines of Keys, Watch and Leases.
@Suite struct KeyWordingTests {
    @Test func removingALeaseIsNotCalledAttaching() throws {
        let key = KeyValue(key: Array("/a".utf8), lease: 7)
        #expect(try KeyIntent.attach(key.path, to: .none).draft(from: KeyListing([key])).verb == "detach")
        #expect(KeyIntent.attachAll(.keys([key.path]), to: .none).verb == "detach")
        #expect(KeyIntent.attach(key.path, to: .lease(8)).verb == "attach")
    }

    @Test func aLeaseOfAlmostTwoHoursIsNotOneHour() {
        let seconds: [Int64] = [5_940, 7_080, 7_200, 97_200, 255_600]
        #expect(seconds.map(LeaseText.seconds) == ["99 min", "1.9 h", "2 h", "27 h", "2.9 d"])
    }

    @Test func betweenDirectoriesEveryHintSaysCopy() {
        var link = SlowLink(showing: ["/a/x", "/b/y"])
        link.enter(":go /a/\n", "=/b/\n")
        #expect(KeysScreen.seen(in: link.session.model).hint(of: .own(OwnVerb(KeysVerb.bringBack))) == "copy")
    }

    @Test func aComparisonShowsItsOnlyDifference() {
        var link = SlowLink(showing: ["/a/b/x", "/c/y"])
        let revision = link.session.cluster.revision
        link.session.cluster.put("/a/b/x", "new")
        link.enter(":go /\n", "=\(revision)\n")
        #expect(link.keys.comparison?.tree.rows.last?.path == Key("/a/b/x"))
    }

    @Test(arguments: [(10_000, false), (70_000, true)] as [(Int64, Bool)])
    func slownessTakesTheHeadlineOfKeysOnlyIfItLasts(milliseconds: Int64, isShown: Bool) {
        var session = Session(kind: .attached)
        var cluster = session.model.cluster
        let (since, reason) = (
            session.model.now.earlier(by: .milliseconds(milliseconds)), "A test commit takes 147 ms."
        )
        cluster.metricAlerts = [Alert(.slowCalls, .warning, since: since, reason: reason, remedy: "")]
        session.tell(.cluster(cluster))
        #expect(session.screen.contains(reason))
        for view in ["2", "3", ":watch /app/\n"] {
            session.type(view)
            #expect(session.screen.contains(reason) == isShown)
        }
    }
}
