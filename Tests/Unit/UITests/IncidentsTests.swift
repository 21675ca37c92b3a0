import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The recorded past in a console that is attached to the cluster.
@Suite struct IncidentsTests {
    private static let report = Report(
        title: "shop, 03:12:00 UTC", summary: "The disk of n1 was slow: fsync on n1 took 1,900 ms, so n2 replaced n1 as the leader, in term 3.",
        sections: [
            .init("What clients felt", ["The cluster committed no write for about 1,200 ms."]),
            .init("Time line", ["03:12:00 to 03:12:05: fsync on n1 took 1,900 ms", "03:12:00: n2 replaced n1 as the leader, in term 3"]),
            .init("What to do", ["Find out what else used the disk of n1 at that time: a backup, a volume snapshot, a neighbour."]),
        ])

    /// - Returns: also the start of the last incident.
    private static func session(_ size: Size = Size(columns: 120, rows: 36)) -> (session: Session, last: Moment) {
        var session = Session(size, kind: .attached)
        let now = session.model.now, last = now.earlier(by: .minutes(60))
        let incidents = [
            RecordedPast.Incident(
                at: last.earlier(by: .minutes(1440)), title: "n3 did not run (connection refused)"),
            .init(at: last, title: "fsync on n1 took 1,900 ms"),
        ]
        session.tell(.recorded(RecordedPast(start: now.earlier(by: .milliseconds(3 * 86_400_000)), end: now, folder: "/var/lib/quarterdeck-record", incidents: incidents)))
        return (session, last)
    }

    @Test(arguments: GoldenTests.sizes) func theViewOpensOnTheLastIncident(size: Size) {
        var (session, last) = Self.session(size)
        session.press(KeyPress("!"))
        #expect(session.commands.last == .report(.moment(last)))
        session.tell(.report(.moment(last), Self.report))
        expectGolden(session, "incidents-\(size.columns)x\(size.rows)")
    }

    @Test func aLateReportOnAnotherRowIsNotShown() {
        var (session, last) = Self.session()
        session.press(KeyPress("!"), KeyPress("g"))
        session.tell(.report(.moment(last), Self.report))
        #expect(session.commands.last == .report(.space) && !session.screen.contains("What clients felt"))
    }

    @Test func withoutARecorderTheViewSaysHowToStartOne() {
        var session = Session(Size(columns: 80, rows: 24), kind: .attached)
        session.press(KeyPress("!"))
        #expect(session.screen.contains("quarterdeck record"))
    }

    @Test(arguments: ["1", "4", "#", "!"] as [Character]) func twoKeysSaveThePage(view: Character) throws {
        var model = Session(Size(columns: 80, rows: 24), kind: .attached).model
        _ = update(&model, .key(KeyPress(view)), at: model.now)
        _ = update(&model, .key("o"), at: model.now)
        #expect(update(&model, .key(KeyPress(.enter)), at: model.now).contains(.cluster(.report(.now))))
        let commands = update(&model, .data(.report(.now, Self.report)), at: model.now)
        #expect("\(commands)".contains("\(Array(Self.report.markdown.utf8))"))
    }

    @Test func aNameForJSONGetsTheElections() {
        var session = Scene.play(.elections, Size(columns: 80, rows: 24))
        session.type("oall.json\n")
        let content = Array(session.model.electionsDocument.utf8)
        #expect(session.consoleCommands.contains { if case .export(_, "all.json", content) = $0 { true } else { false } })
    }

    @Test func aTimeOpensThePastAndOneOutsideOfTheRecordingIsRefused() {
        var model = Self.session().session.model
        func type(_ text: String) -> [Command] { text.flatMap { update(&model, .key($0 == "\n" ? KeyPress(.enter) : KeyPress($0)), at: model.now) } }
        #expect(type("~20 minutes ago\n") == [.console(.openPast(model.now.earlier(by: .minutes(20))))])
        #expect(type("{").first == .console(.openPast(model.now.earlier(by: .seconds(3601)))))
        #expect(type("~9 days ago\n").isEmpty && view(model).lines.joined().contains("is outside of the recording"))
    }

    @Test func theRecentPastFillsTheRatesAndLeavesThePresentAsItIs() {
        var session = Self.session().session
        let present = session.model.cluster, now = session.model.now
        let states = (0..<24).map { step in
            var state = present
            (state.connection, state.mode, state.periodMilliseconds, state.revision) = (.connected, .readOnly, 5_000, Revision(Int64(step) * 250))
            return RecordedEvent(at: now.later(by: .milliseconds(Int64(step - 24) * 5_000)), event: .cluster(state))
        }
        session.tell(.recentPast(states))
        #expect(session.model.cluster == present)
        #expect(session.model.rates.perSecond.prefix(115).allSatisfy { $0 == 50 } && session.model.rates.perSecond.count >= 115)
    }
}
