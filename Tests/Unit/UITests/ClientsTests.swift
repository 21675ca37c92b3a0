import Base
import Foundation
import QuarterdeckLedger
import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct ClientTroubleTests {
    private let cluster = ScriptedCluster()

    private func troubles(afterSeconds seconds: Int64) -> [ClientTrouble.Kind] {
        cluster.now += seconds * 1_000_000
        var book = ClientBook()
        book.hear(.reports([cluster.report()]))
        return book.troubles(at: cluster.moment).map(\.kind)
    }

    @Test func aWatchIsLostUntilItIsOpenedAgain() {
        let program = cluster.connect("api", process: 1)
        program.compact(program.watch(prefix: "/config/"))
        #expect(troubles(afterSeconds: 1).isEmpty)
        #expect(troubles(afterSeconds: 10) == [.lostWatch])
        program.watch(prefix: "/config/a/")
        #expect(troubles(afterSeconds: 1) == [.lostWatch], "a part of the range is not enough")
        program.watch(prefix: "/")
        #expect(troubles(afterSeconds: 1).isEmpty)
    }

    @Test func aWatchThatTheProgramEndsIsNotLost() {
        let program = cluster.connect("api", process: 1)
        program.cancel(program.watch(prefix: "/a/"))
        program.watch(prefix: "/b/")
        program.close(byClient: true)
        #expect(troubles(afterSeconds: 10).isEmpty)
    }

    @Test func aWatchOnAKilledNodeIsLostWhileItsProgramRuns() {
        let program = cluster.connect("api", process: 1)
        program.watch(prefix: "/a/")
        program.close(byClient: false)
        #expect(troubles(afterSeconds: 10) == [.lostConnection, .lostWatch])
        cluster.endedProcesses = [1]
        #expect(troubles(afterSeconds: 1).isEmpty)
    }

    @Test func onlyALeaseThatWasKeptAliveCanBeLost() {
        let program = cluster.connect("api", process: 1)
        program.grant(1, seconds: 5)
        #expect(troubles(afterSeconds: 20).isEmpty)
        program.grant(2, seconds: 5)
        program.renew(2, seconds: 5)
        #expect(troubles(afterSeconds: 5).isEmpty)
        #expect(troubles(afterSeconds: 3) == [.lostLease])
        program.renew(2, seconds: 0)
        #expect(troubles(afterSeconds: 1) == [.lostLease])
        program.grant(3, seconds: 5)
        #expect(troubles(afterSeconds: 1).isEmpty)
    }

    @Test func aLeaseWithKeysIsReplacedOnlyByOneWithKeys() {
        let program = cluster.connect("agent", process: 1)
        program.grant(1, seconds: 5)
        program.put("/members/a", lease: 1)
        cluster.now += 6_000_000
        program.renew(1, seconds: 0)
        #expect(troubles(afterSeconds: 1) == [.lostLease], "it expired before its first renewal")
        program.grant(2, seconds: 5)
        #expect(troubles(afterSeconds: 1) == [.lostLease])
        program.put("/members/a", lease: 2)
        #expect(troubles(afterSeconds: 1).isEmpty)
    }

    @Test func loginsListsAndLagAreNamed() {
        let program = cluster.connect("api", process: 1)
        for _ in 0..<5 { program.logIn("app", isRefused: true) }
        #expect(troubles(afterSeconds: 1) == [.refusedLogins])
        program.logIn("app")
        for page in 0..<40 { program.get("/pods/\(page)", isPrefix: true, bytes: 50_000) }
        #expect(troubles(afterSeconds: 1).isEmpty, "the pages of one list are not a loop")
        for _ in 0..<10 { program.get("/pods/", isPrefix: true, bytes: 50_000) }
        #expect(troubles(afterSeconds: 1) == [.relisting])
        program.watch(prefix: "/a/")
        program.put("/a/1")
        #expect(troubles(afterSeconds: 20) == [.laggingWatch])
    }

    @Test func theOldestKeyHoldsALock() {
        let programs = [cluster.connect("a", process: 1), cluster.connect("b", process: 2)]
        func holders() -> [[Bool]] {
            var book = ClientBook()
            book.hear(.reports([cluster.report()]))
            return book.programs.map { book.locks.claims(of: $0.id).map(\.isHeld) }
        }
        for (lease, program) in zip([Int64(0xa1), 0xb2], programs) {
            program.grant(lease, seconds: 60)
            program.create("/lock/" + String(lease, radix: 16), lease: lease, reading: "/lock/")
        }
        #expect(holders() == [[true], [false]])
        programs[0].delete("/lock/a1")
        #expect(holders() == [[], [true]])
    }

    @Test func programsThatEndDoNotScrollARunningOneOutOfSight() {
        var session = Session()
        let nodes = ScriptedCluster(at: session.model.now.microseconds)
        let programs = (1...8).map { nodes.connect("worker-\($0)", process: $0) }
        for program in programs { program.get("/a") }
        session.press(KeyPress("#"))
        session.tell(ClientScript.news(of: nodes))
        for (index, program) in programs.dropLast().enumerated() {
            program.close()
            nodes.endedProcesses.insert(index + 1)
        }
        session.tell(ClientScript.news(of: nodes))
        #expect(session.screen.contains("worker-8 8"), "\(session.screen)")
    }

    @Test func aProgramOnTwoMembersHasOneRowAndKeepsItsCountsWhenOneIsLost() {
        let other = ScriptedCluster(life: "b")
        var book = ClientBook()
        let first = cluster.connect("", address: "10.0.0.7", to: 1)
        let second = other.connect("", address: "10.0.0.7", to: 2)
        first.compact(first.watch(prefix: "/a/"))
        second.watch(prefix: "/a/")
        for round in 1...3 {
            for program in [first, second] { program.put("/orders/\(round)") }
            // The nodes of a playground return the same ledger.
            let report = cluster.nextReport()
            book.hear(.reports([report, report, other.nextReport()]))
        }
        #expect(
            book.programs.map { [$0.report.callCount, $0.report.watchCount, $0.report.calls.count] } == [[8, 1, 9]])
        #expect(book.troubles(at: cluster.moment.later(by: .seconds(9))).isEmpty)
        book.hear(.lost(life: "a"))
        #expect(book.programs.map { [$0.report.callCount, $0.report.connections] } == [[8, 1]] && book.lostCount == 1)
    }
}

@Suite struct ClientsScreenTests {
    private static let size = Size(columns: 120, rows: 36)

    private func faults(_ session: Session) -> [ClientFault.Effect] {
        session.commands.compactMap { if case .addFault(_, .client(let fault), _) = $0 { fault.effect } else { nil } }
    }

    @Test func theHeadlineOfEveryViewNamesTheTrouble() {
        var session = Scene.play(.clients, Self.size)
        #expect(session.screen.contains("orders-api has not watched /config/* for 12 s: its revision was compacted."))
        session.press(KeyPress("1"))
        #expect(session.screen.contains("orders-api has not watched /config/*"))
        #expect(session.userCommands.suffix(3).contains(.clients(.look(false))))
    }

    @Test func theTitleDoesNotCountAReturningProgramTwice() {
        var session = Session(Self.size)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("#"))
        let cluster = ScriptedCluster(at: session.model.now.microseconds)
        func connect(_ numbers: ClosedRange<Int>) {
            for number in numbers { cluster.connect("app-\(number)", process: 1_000 + number).put("/a") }
            session.tell(ClientScript.news(of: cluster))
        }
        connect(1...200)
        #expect(session.screen.contains("200 programs, ") && !session.screen.contains("at least"))
        // There are 231 programs, and 15 of those without a row connect a second time.
        connect(201...231)
        connect(201...215)
        #expect(session.screen.contains("at least 201 programs, "))
        session.type("G")
        #expect(session.screen.contains("other programs") && !session.screen.contains("(46)"), "\(session.screen)")
    }

    @Test func anElectionNamesTheProgramsAndTheFateOfTheirWrites() {
        let screen = Scene.play(.electionsPrograms, Self.size).screen
        #expect(screen.contains("orders-api waited 1,030 ms, and 2 calls failed."))
        #expect(screen.contains("calls of billing were answered after the fault."))
        #expect(screen.contains("failed, written") && screen.contains("No writes for 1,092 ms."))
    }

    @Test func faultsActOnTheSelectedProgramAndNeverOnTheConsole() {
        var session = Scene.play(.clients, Self.size)
        session.press(KeyPress("X"), KeyPress("D"), KeyPress("L"), KeyPress("F"), KeyPress(.enter))
        #expect(faults(session) == [.cut(nil), .reset, .loseAnswer, .delay(milliseconds: 200)])
        session.press(KeyPress("G"), KeyPress("X"))
        #expect(faults(session).count == 4 && session.screen.contains("the console must stay connected"))
    }

    @Test func thePaletteSetsARuleAndWarnsOfANameThatMatchesNothing() {
        var session = Scene.play(.clients, Self.size)
        session.type(":cut client biling")
        #expect(session.screen.contains("no process matches yet: did you mean billing?"))
        session.press(KeyPress(.enter))
        #expect(faults(session) == [.cut(nil)])
    }

    @Test func thePaletteAsksBeforeItResetsTheData() {
        var session = Scene.play(.clients, Self.size)
        session.type(":reset data")
        session.press(KeyPress(.enter))
        #expect(session.screen.contains("All changes since the start, or since save data, are lost."))
        session.press(KeyPress("y"))
        let resets = session.commands.count { if case .addFault(_, .data(.reset), _) = $0 { true } else { false } }
        #expect(resets == 1)
    }

    @Test func valuesAreAskedForOnlyWhileTheyAreShown() {
        var session = Scene.play(.clients, Self.size)
        session.press(KeyPress("v"), KeyPress("1"))
        let wishes = session.commands.compactMap {
            if case .clients(.showValues(let list)) = $0 { list.count } else { nil }
        }
        #expect(wishes == [1, 0])
    }

    @Test func historyNamesTheAuthorOfEachVersion() throws {
        var session = SessionTests.at("/app/web/cfg/flags")
        let revision = try #require(session.cluster.entry(Key("/app/web/cfg/flags"))).summary.modRevision
        let cluster = ScriptedCluster(at: session.model.now.microseconds)
        cluster.revision = revision.rawValue - 1
        cluster.connect("deployer", process: 1).put("/app/web/cfg/flags")
        session.tell(ClientScript.news(of: cluster))
        var query = LedgerQuery()
        for case .clients(.findAuthors(let wanted)) in session.commands {
            query.revisions = wanted.map { Coded(wrappedValue: $0) }
        }
        session.tell(.clients(.authors(cluster.report(query).authors)))
        #expect(session.screen.contains("deployer"))
        session.wait(10_000)
        #expect(session.commands.count { if case .clients(.findAuthors) = $0 { true } else { false } } == 3)
    }

    @Test(arguments: [Size(columns: 40, rows: 10), Size(columns: 60, rows: 16), Size(columns: 80, rows: 24), size])
    func namesFromClientsStayText(size: Size) {
        var session = Session(size)
        let cluster = ScriptedCluster(at: session.model.now.microseconds)
        let name = "\u{1b}[2J\u{202e}a\nb" + String(repeating: "語", count: 40)
        let program = cluster.connect(name, process: 1, library: name)
        program.logIn(name)
        program.compact(program.watch(prefix: name))
        session.tell(ClientScript.news(of: cluster))
        session.wait(6_000)
        for key in ["#", "\t", "\t", "4", "5"] {
            session.type(key)
            #expect(!session.screen.unicodeScalars.contains { $0 == "\u{1b}" || $0 == "\u{202e}" })
        }
    }

    @Test func aRecordingHasTheLedgerWithoutValues() throws {
        let cluster = ScriptedCluster()
        let program = cluster.connect("api", process: 1)
        var query = LedgerQuery()
        (query.life, query.valuesOf) = ("a", [1])
        _ = cluster.report(query)
        program.put("/a", "private")
        let line = try JSONEncoder().encode(
            RecordedEvent(at: Moment(milliseconds: 1), event: ClientScript.news(of: cluster)))
        guard case .clients(.reports(let reports)) = try JSONDecoder().decode(RecordedEvent.self, from: line).event
        else {
            throw CocoaError(.coderReadCorrupt)
        }
        #expect(
            reports.flatMap(\.programs).flatMap(\.calls).map { [$0.key, $0.value?.wrappedValue] } == [[Key("/a"), nil]])
    }
}
