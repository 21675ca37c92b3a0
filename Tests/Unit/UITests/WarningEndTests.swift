import Base
import QuarterdeckLedger
import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// A console with one program, which gets into trouble and out of it.
private struct Patient {
    var session: Session
    let nodes: ScriptedCluster
    private var program: ScriptedProgram
    private let kind: ClientTrouble.Kind
    private var lease: Int64 = 0

    init(_ kind: ClientTrouble.Kind, _ size: Size = Size(columns: 80, rows: 24)) {
        self.kind = kind
        session = Session(size)
        session.tell(.cluster(session.model.cluster))
        nodes = ScriptedCluster(at: session.model.now.microseconds)
        program = nodes.connect("mailer", process: 1, to: session.model.cluster.members[0].id)
        fail()
    }

    var isWarned: Bool { session.screen.contains("Esc dismisses") }

    mutating func pass(_ milliseconds: Int64) {
        session.wait(milliseconds)
        nodes.now = session.model.now.microseconds
        session.tell(.cluster(session.model.cluster))
        session.tell(ClientScript.news(of: nodes))
    }

    mutating func fail() {
        switch kind {
        case .lostConnection:
            program.put("/a")
            program.close(byClient: false)
        case .v2API: program.connection.refusedV2(path: "/v2/keys/db", at: nodes.now)
        case .lostWatch: program.compact(program.watch(prefix: "/a/"))
        case .lostLease:
            lease += 1
            program.grant(lease, seconds: 2)
            program.renew(lease, seconds: 2)
        case .silent:
            for _ in 0..<8 {
                program.put("/a")
                pass(500)
            }
            let fault: Fault = .client(ClientFault(program: 0, name: "mailer", .pause))
            session.tell(.faults([ActiveFault(id: 1, fault: fault, since: session.model.now)]))
        case .failing:
            var cluster: ClusterState = session.model.cluster
            cluster.members[0].presence = .paused(since: session.model.now)
            session.tell(.cluster(cluster))
            program.put("/a")
            _ = program.begin(.put, ScriptedProgram.putRequest("/a"))
        case .laggingWatch:
            program.watch(prefix: "/a/")
            program.put("/a/1")
        case .refusedLogins: for _ in 0..<5 { program.logIn("app", isRefused: true) }
        case .relisting: for _ in 0..<10 { program.get("/pods/", isPrefix: true, bytes: 50_000) }
        }
        pass(6_000)
    }

    mutating func end() {
        program.close()
        nodes.endedProcesses = [1]
        pass(1_000)
    }

    mutating func reconnect() { program = nodes.connect("mailer", process: 1) }
}

/// Each warning about a program says how to dismiss it, and ends.
@Suite struct WarningEndTests {
    @Test(arguments: ClientTrouble.Kind.allCases, ["Esc", "click", "end"])
    func everyKindEnds(kind: ClientTrouble.Kind, way: String) {
        var patient = Patient(kind)
        #expect(
            patient.isWarned && patient.session.model.clientTroubles.map(\.kind) == [kind], "\(patient.session.screen)")
        switch way {
        case "Esc": patient.session.press(.escape)
        case "click": patient.session.click("mailer", inRowWith: "Esc dismisses")
        default: patient.end()
        }
        for view in "123456790#" {
            patient.session.type(String(view))
            #expect(!patient.isWarned, "\(patient.session.screen)")
        }
        #expect(patient.session.screen.contains("mailer 1 !") == (way != "end"), "\(patient.session.screen)")
    }

    @Test(arguments: Array("123456790#"), GoldenTests.sizes)
    func escapeDismissesBeforeItLeavesAView(view: Character, size: Size) {
        var patient = Patient(.lostLease, size)
        patient.session.type(String(view))
        let (screen, wasWarned) = (patient.session.model.screen, patient.isWarned)
        patient.session.press(.escape)
        #expect(patient.session.model.clientTroubles.isEmpty == wasWarned, "\(patient.session.screen)")
        #expect(patient.session.model.screen == (wasWarned ? screen : .overview))
    }

    @Test func aNarrowWindowNamesOnlyTheKey() {
        var patient = Patient(.lostLease, Size(columns: 40, rows: 10))
        #expect(patient.session.grid.lines[1].hasSuffix("  Esc"), "\(patient.session.screen)")
        patient.session.press(.escape)
        #expect(!patient.session.screen.contains("! mailer"))
    }

    @Test func escapeFirstClosesWhatIsOpen() {
        var patient = Patient(.lostLease)
        patient.session.type("#\t")
        patient.session.press(.escape)
        patient.session.type("q")
        #expect(patient.isWarned && patient.session.model.screen == .overview)
    }

    @Test(arguments: [ClientTrouble.Kind.lostConnection, .lostLease]) func aNewTroubleWarnsAgain(
        kind: ClientTrouble.Kind
    ) {
        var patient = Patient(kind)
        patient.session.press(.escape)
        patient.pass(20_000)
        #expect(!patient.isWarned)
        patient.reconnect()
        patient.pass(1_000)
        patient.fail()
        #expect(patient.isWarned, "\(patient.session.screen)")
    }
}
