import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// A console that gets more data than it can draw, or too little processor time.
@Suite struct LagTests {
    private var session = Session()

    /// The newest report of the mailer is 8 s old, and its lease lasts for 5 s.
    private mutating func missRenewals() {
        let cluster = ScriptedCluster(at: session.model.now.microseconds)
        let mailer = cluster.connect("mailer", process: 1)
        mailer.grant(1, seconds: 5)
        mailer.renew(1, seconds: 5)
        session.tell(ClientScript.news(of: cluster))
        pass(8_000)
    }

    private mutating func pass(_ milliseconds: Int64) {
        session.wait(milliseconds)
        session.tell(.cluster(Sample.cluster(kind: .playground, mode: .readWrite, now: session.model.now)))
    }

    private var text: String { session.grid.lines.joined(separator: "\n") }

    @Test(arguments: ["1", "2", "4", "5", "#"])
    mutating func aConsoleThatIsBehindSaysSoAndBlamesNoProgram(view: String) {
        session.type(view)
        missRenewals()
        #expect(session.model.clientTroubles.map(\.kind) == [.lostLease])
        session.act(.lag(milliseconds: 8_000))
        #expect(text.contains("! The console is 8 s behind"))
        #expect(!text.contains("has not renewed"))
    }

    @Test mutating func programsGetTimeToBeHeardAfterALag() {
        missRenewals()
        session.act(.lag(milliseconds: 8_000))
        session.act(.lag(milliseconds: 0))
        pass(4_000)
        #expect(text.contains("catching up") && !text.contains("behind") && !text.contains("has not renewed"))
        pass(1_000)
        #expect(!text.contains("catching up") && text.contains("has not renewed"))
    }

    @Test mutating func aShortLagIsNotReported() {
        session.tell(.cluster(session.model.cluster))
        let before = text
        session.act(.lag(milliseconds: 1_900))
        #expect(text == before)
    }

    @Test mutating func aMessageOutlastsTheCatchingUp() {
        session.act(.lag(milliseconds: 60_000))
        session.tell(.notice("nothing changed", isBad: false))
        pass(60_000)
        #expect(text.contains("nothing changed"))
    }

    @Test mutating func streamsDoNotDeriveTheViewButAKeyDoes() {
        session.type("#")
        let cluster = ScriptedCluster(at: session.model.now.microseconds)
        cluster.connect("mailer", process: 1).get("/a")
        var eager = session
        let news = ClientScript.news(of: cluster)
        eager.tell(news)
        _ = ingest(&session.model, news, at: session.model.now)
        #expect(!session.model.isSettled)
        session.type("\n")
        eager.type("\n")
        #expect(session.model.isSettled)
        #expect(session.grid.lines == eager.grid.lines)
    }
}
