import Base
import QuarterdeckTestLedger
import QuarterdeckWire
import Testing

@testable import QuarterdeckIncidents
@testable import QuarterdeckLedger
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckPlayground

private let members = (1...3).map { MemberState(id: MemberID($0), name: "n\($0)", endpoint: "127.0.0.1:\($0)") }

/// A playground whose ledger a console reads twice a second.
private struct Trial {
    let nodes = ScriptedCluster()
    var knowledge = ClusterKnowledge()

    init() { tell(.cluster(ClusterState(name: "demo", kind: .playground, members: members))) }

    var now: Moment { Moment(microseconds: nodes.now) }
    var accounts: [HarmAccount] { knowledge.harm.accounts }

    mutating func tell(_ event: DataEvent) { knowledge.apply(.published(event), at: now) }
    mutating func begin(_ fault: Fault) { tell(.faults([ActiveFault(id: 1, fault: fault, since: now)])) }

    mutating func pass(_ milliseconds: Int64) {
        let end = nodes.now + milliseconds * 1_000
        while nodes.now < end {
            nodes.now = min(end, (nodes.now / 500_000 + 1) * 500_000)
            guard nodes.now % 500_000 == 0 else { continue }
            var report = nodes.nextReport()
            report.isShared = true
            tell(.clients(.reports([report])))
        }
    }

    mutating func put(_ program: ScriptedProgram, takes milliseconds: Int64, fails: Bool = false) {
        let call = program.begin(.put, ScriptedProgram.putRequest("/orders/1"))
        pass(milliseconds)
        if fails {
            program.fail(call, ServiceError(.unavailable, "etcdserver: request timed out"))
        } else {
            program.answer(call, PBPutResponse())
        }
    }

    mutating func work(_ program: ScriptedProgram, seconds: Int) {
        for _ in 0..<seconds * 10 {
            put(program, takes: 1)
            pass(99)
        }
    }
}

@Suite struct HarmTests {
    @Test(arguments: UInt64(1)...20) func theAccountAgreesWithTheProgramsOwnLog(seed: UInt64) throws {
        var (trial, dice) = (Trial(), SeededGenerator(seed: seed))
        let program = trial.nodes.connect("orders", process: 1)
        trial.work(program, seconds: 6)
        trial.put(program, takes: 30_000)
        trial.work(program, seconds: 6)
        trial.begin(.disk(MemberID(1), .stuck))
        let log = (0...dice.next() % 4).map { _ in
            (wait: Int64(300 + dice.next() % 22_000), fails: dice.next() % 2 == 0)
        }
        for call in log { trial.put(program, takes: call.wait, fails: call.fails) }
        trial.tell(.faults([]))
        trial.work(program, seconds: 30)
        trial.put(program, takes: 40_000, fails: true)
        let account = try #require(trial.accounts.first)
        #expect(trial.accounts.count == 1 && account.isFinal)
        #expect(account.programs.map(\.wait.milliseconds) == [log.map(\.wait).max()])
        #expect(account.programs.map(\.failedCount) == [log.count(where: \.fails)])
    }

    @Test func anEventThatAFaultHoldsBackIsNotReceived() throws {
        var trial = Trial()
        let (writer, cache) = (trial.nodes.connect("writer", process: 1), trial.nodes.connect("cache", process: 2))
        let watch = cache.watch(prefix: "/flags/")
        trial.pass(2_000)
        trial.begin(.client(ClientFault(rule: "cache", .cut(nil))))
        cache.connection.isHeld = true
        for _ in 0..<3 {
            writer.put("/flags/a")
            cache.receiveEvent(watch)
            trial.pass(2_000)
        }
        let held = try #require(trial.knowledge.clients.programs.first { $0.label == "cache" }?.openWatches.first)
        #expect(held.events == 0 && held.behindEvents == 3)
        #expect(trial.accounts.first?.programs.map(\.outcome) == [.stuck])
        cache.connection.isHeld = false
        trial.tell(.faults([]))
        trial.pass(60_000)
        #expect(trial.knowledge.clients.programs.first { $0.label == "cache" }?.openWatches.first?.events == 3)
        let harm = try #require(trial.accounts.first?.programs.first)
        #expect(harm.outcome == .harmed && (5_500...6_000).contains(harm.watchLag.milliseconds))
        #expect(harm.fact.hasPrefix("cache was 3 changes behind on /flags/"))
    }

    @Test func theCallsOfAProgramThatIsCutOffWaitAndCountOnlyForTheCut() throws {
        var trial = Trial()
        let program = trial.nodes.connect("orders", process: 1)
        trial.work(program, seconds: 8)
        let disk = ActiveFault(id: 1, fault: .disk(MemberID(3), .slow(milliseconds: 5)), since: trial.now)
        trial.tell(.faults([disk]))
        trial.work(program, seconds: 3)
        let cut = ActiveFault(id: 2, fault: .client(ClientFault(rule: "1", .cut(nil))), since: trial.now)
        trial.tell(.faults([disk, cut]))
        trial.pass(4_000)
        trial.tell(.faults([]))
        trial.work(program, seconds: 10)
        try #require(trial.accounts.count == 2)
        #expect(trial.accounts[0].programs.map(\.outcome) == [.unharmed])
        #expect(trial.accounts[1].programs.map(\.wait) == [.seconds(4)])
        #expect(trial.accounts[1].acts.map(\.phrase) == ["cut client orders"])
    }

    @Test(arguments: [("c++-app", "c++-app"), ("app@2", "app@2"), ("a|b", "all"), ("a,b", "all"), ("17", "all")])
    func aPhraseNamesEachProgramThatTheGrammarCanRead(name: String, word: String) {
        #expect(FaultText.phrase(.client(ClientFault(rule: name, .cut(nil)))) { "\($0)" } == "cut client \(word)")
    }

    @Test func aSilenceBelongsOnlyToTheFaultThatBeganIt() {
        var trial = Trial()
        let program = trial.nodes.connect("orders", process: 1)
        trial.work(program, seconds: 8)
        let disk = ActiveFault(id: 1, fault: .disk(MemberID(3), .slow(milliseconds: 5)), since: trial.now)
        trial.tell(.faults([disk]))
        trial.work(program, seconds: 4)
        trial.tell(.faults([disk, ActiveFault(id: 2, fault: .kill(MemberID(1)), since: trial.now)]))
        trial.pass(4_000)
        trial.tell(.faults([]))
        trial.work(program, seconds: 10)
        #expect(trial.accounts.flatMap(\.programs).map { $0.silence > .seconds(3) } == [false, true])
    }

    @Test func aLeaseThatAnotherProgramRevokesIsLost() {
        var trial = Trial()
        let (holder, thief) = (trial.nodes.connect("holder", process: 1), trial.nodes.connect("thief", process: 2))
        holder.grant(7, seconds: 5)
        holder.renew(7, seconds: 5)
        trial.pass(1_000)
        trial.tell(.momentaryFault(ActiveFault(id: 0, fault: .data(.leaseExpiry(program: "all")), since: trial.now)))
        thief.answer(thief.begin(.leaseRevoke, PBLeaseRevokeRequest.with { $0.id = 7 }), PBLeaseRevokeResponse())
        trial.pass(1_000)
        holder.renew(7, seconds: 0)
        trial.pass(12_000)
        #expect(trial.accounts.first?.programs.first { $0.program == "holder" }?.lostLeases == 1)
    }

    private static let names = [
        "orders", "a: b # c", "$(touch x)", "it's", "END", "```", "<b>x</b>", "two\nlines", "--json", "4711", "for",
    ]

    private static func faults(of name: String) -> [Fault] {
        let (first, second, third) = (MemberID(1), MemberID(2), MemberID(3))
        let wire = WireFault(delayMilliseconds: 80, jitterMilliseconds: 2.5, lossPercent: 3, bytesPerSecond: 9_000)
        let effects: [ClientFault.Effect] = [.cut(nil), .cut(second), .delay(milliseconds: 200), .loseAnswer, .pause]
        return [
            .kill(first), .stop(second), .pause(third), .tornTail(first), .cut(from: first, to: second),
            .isolate(third), .partition([[first], [second, third]]), .wire(from: nil, to: second, wire),
            .disk(first, .slow(milliseconds: 80)), .disk(first, .stuck), .disk(first, .full), .disk(first, .broken),
            .clock(second, .drift(partsPerMillion: -900)), .data(.fullQuota), .data(.stolenLock("/locks/a")),
        ] + effects.map { .client(ClientFault(program: 1, name: name, $0)) }
    }

    @Test(arguments: names) func everyFaultIsRepeatedAndNamesStayText(name: String) throws {
        for fault in Self.faults(of: name) {
            var trial = Trial()
            let program = trial.nodes.connect(name, process: 1)
            trial.work(program, seconds: 1)
            trial.begin(fault)
            trial.put(program, takes: 2_500)
            trial.tell(.faults([]))
            trial.pass(8_000)
            let text = Repetition(trial.accounts, engine: nil).scenario.joined(separator: "\n")
            let scenario = try ScenarioParser.parse(text, file: "page")
            #expect(scenario.steps.count == 4 && text.contains("    for: 2.5s\n"), "\(text)")
            let page = try #require(FaultPage.all(in: trial.accounts).first)
            let lines = page.report(titled: "demo", engine: nil, zone: 0).markdown.split(separator: "\n")
            #expect(lines.count { $0.hasPrefix("```") } == 2 && lines.count { $0 == "END" } == 1, "\(lines)")
            #expect(!lines.prefix { !$0.hasPrefix("```") }.contains { $0.contains(#/(^|[^\\])<b>/#) })
        }
    }

    @Test func evidenceFromOutsideIsALowerBound() {
        var harm = OutsideHarm()
        #expect(!harm.hasHarm && harm.texts.allSatisfy { $0.hasPrefix("Clients may have waited longer") })
        harm.hangs = [OutsideHarm.Hang(member: "n2", length: .seconds(12), isOver: true)]
        harm.failedProposals = 2
        #expect(
            harm.texts.first
                == "Calls sent to n2 may have waited for its whole absence, 12 s. At least 2 proposals failed.")
    }
}
