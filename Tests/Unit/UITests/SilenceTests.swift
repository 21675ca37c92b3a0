import Base
import QuarterdeckLedger
import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// A program that calls at a pace while n1 dies, with the log that it would keep itself.
private struct Trial {
    enum Endpoints: CaseIterable {
        case onlyTheDeadNode, onlyAnotherNode
        /// It tries the next node after a failure.
        case allWithRetry
        /// It takes the nodes in turn, and a failed call is lost.
        case allInTurn
    }

    static let cluster = ClientSurroundings(
        names: [MemberID(1): "n1", MemberID(2): "n2", MemberID(3): "n3"], failures: [MemberID(1): "is down"])

    var endpoints: Endpoints
    var keepsConnections: Bool
    var pause: Int64
    /// nil: n1 stays down.
    var outage: Int64?
    var book = ClientBook()
    var log: [(at: Int64, isAnswered: Bool)] = []
    var fault: Int64 = 0
    var now = Moment.epoch

    init(seed: UInt64) {
        var dice = SeededGenerator(seed: seed)
        endpoints = Endpoints.allCases[Int(dice.next() % 4)]
        keepsConnections = dice.next() % 2 == 0
        pause = [4_000, 20_000, 50_000, 200_000, 1_000_000][Int(dice.next() % 5)]
        outage = [nil, 3_000_000, 6_000_000][Int(dice.next() % 3)]
        play(&dice)
    }

    private mutating func play(_ dice: inout SeededGenerator) {
        let nodes = ScriptedCluster()
        fault = nodes.now + 11_000_000 + Int64(dice.next() % 1_000_000)
        var connections: [Int: ScriptedProgram] = [:]
        var (nextCall, nextReport) = (nodes.now, nodes.now + Int64(dice.next() % 500_000))
        while min(nextCall, nextReport) < fault + 9_000_000 {
            if min(nextCall, nextReport) >= fault, nodes.now < fault {
                nodes.now = fault
                connections.removeValue(forKey: 1)?.close(byClient: false)
            }
            nodes.now = min(nextCall, nextReport)
            guard nextCall < nextReport else {
                var report = nodes.nextReport()
                report.isShared = true
                book.hear(.reports([report]))
                nextReport += 500_000
                continue
            }
            nextCall += pause + Int64(dice.next() % UInt64(pause / 5))
            let node = node(at: nodes.now)
            log.append((nodes.now, node != nil))
            guard let node else { continue }
            let program = connections[node] ?? nodes.connect("orders", process: 1, to: MemberID(UInt64(node)))
            program.put("/orders/1")
            if keepsConnections { connections[node] = program } else { program.close() }
        }
        now = nodes.moment
    }

    /// nil: the call fails inside the program.
    private func node(at time: Int64) -> Int? {
        let isDown = time >= fault && time < fault + (outage ?? 60_000_000)
        return switch endpoints {
        case .onlyTheDeadNode: isDown ? nil : 1
        case .onlyAnotherNode: 2
        case .allWithRetry: isDown ? 2 : 1
        case .allInTurn: isDown && log.count % 3 == 0 ? nil : log.count % 3 + 1
        }
    }

    var impact: ClientImpact {
        let loss = Moment(microseconds: fault)
        let recovery = loss.later(by: .milliseconds(40))
        let window = loss.earlier(by: .milliseconds(50))...recovery.later(by: .seconds(1))
        return ClientImpact(book.programs[0], during: window, recovery: recovery, now: now)
    }

    var failures: Int { log.count { !$0.isAnswered } }

    /// The longest time without an answer.
    var longestGap: Int64 {
        let times = log.filter(\.isAnswered).map(\.at) + [now.microseconds]
        return zip(times, times.dropFirst()).map { $1 - $0 }.max() ?? 0
    }
}

@Suite struct SilenceTests {
    @Test(arguments: 1...80 as ClosedRange<UInt64>)
    func theSentenceAgreesWithTheLogOfTheProgram(seed: UInt64) {
        let trial = Trial(seed: seed)
        let impact = trial.impact
        let sentence = impact.sentences(in: Trial.cluster, suspect: MemberID(1))[0]
        let facts: Comment = "\(trial.endpoints), every \(trial.pause) µs, \(trial.failures) failed: \(sentence)"
        #expect(sentence.hasSuffix("Give it all three endpoints.") == (trial.endpoints == .onlyTheDeadNode), facts)
        #expect(impact.absence?.length.microseconds ?? 0 <= trial.longestGap, facts)
        let troubles = trial.book.troubles(at: trial.now, in: Trial.cluster).map(\.kind)
        switch trial.endpoints {
        case .onlyTheDeadNode:
            #expect(impact.outcome == (trial.outage == nil ? .stuck : .harmed), facts)
            #expect(impact.absence?.length.microseconds ?? 0 >= trial.longestGap - trial.pause * 3 - 1_000_000, facts)
            #expect(troubles == (trial.outage != nil ? [] : [trial.keepsConnections ? .lostConnection : .silent]))
        case .onlyAnotherNode, .allWithRetry:
            #expect(impact.outcome <= .harmed && troubles.isEmpty, facts)
            // A program that keeps one connection is without it until its next call.
            if trial.endpoints == .onlyAnotherNode || !trial.keepsConnections {
                #expect(impact.outcome == .unharmed, facts)
            }
        case .allInTurn:
            #expect(impact.outcome != .stuck && troubles.isEmpty, facts)
            if trial.outage != 3_000_000 { #expect(impact.outcome == .harmed, facts) }
        }
    }

    private func troubles(ofCallsAt times: [Int64], readAt end: Int64, cutAt cut: Int64?) -> [ClientTrouble.Kind] {
        let nodes = ScriptedCluster()
        let (start, program) = (nodes.now, nodes.connect("job", process: 1))
        var book = ClientBook()
        for time in times {
            nodes.now = start + time * 1_000
            program.put("/a")
            book.hear(.reports([nodes.nextReport()]))
        }
        var cluster = ClientSurroundings()
        let fault: Fault = .client(ClientFault(program: book.programs[0].id.number, name: "job", .cut(nil)))
        if let cut {
            cluster.faults = [ActiveFault(id: 1, fault: fault, since: Moment(microseconds: start + cut * 1_000))]
        }
        return book.troubles(at: Moment(microseconds: start + end * 1_000), in: cluster).map(\.kind)
    }

    @Test func aSilenceIsJudgedByTheHabitOfTheProgram() {
        let steady = Array(stride(from: Int64(0), to: 11_000, by: 100))
        #expect(troubles(ofCallsAt: steady, readAt: 18_000, cutAt: 11_000) == [.silent])
        #expect(troubles(ofCallsAt: [0, 2, 4, 6, 8, 10], readAt: 20_000, cutAt: 20).isEmpty, "a start is not a habit")
        let bursts = (0..<Int64(4)).flatMap { round in (0..<Int64(9)).map { round * 10_000 + $0 } }
        #expect(troubles(ofCallsAt: bursts, readAt: 41_000, cutAt: 31_000).isEmpty)
        #expect(troubles(ofCallsAt: bursts, readAt: 75_000, cutAt: 31_000) == [.silent])
    }

    @Test(arguments: [18_000, 61_000]) func anIdleProgramIsNotATrouble(end: Int64) {
        let steady = Array(stride(from: Int64(0), to: 11_000, by: 100))
        #expect(troubles(ofCallsAt: steady, readAt: end, cutAt: nil).isEmpty)
        #expect(troubles(ofCallsAt: steady, readAt: end, cutAt: 17_000).isEmpty, "it was idle before the fault")
    }

    @Test func callsThatKeepFailingOnAFailedNodeAreATrouble() {
        let nodes = ScriptedCluster()
        let program = nodes.connect("api", process: 1)
        var book = ClientBook()
        var texts: [[String]] = []
        for _ in 0..<2 {
            nodes.now += 2_000_000
            program.fail(program.begin(.put, ScriptedProgram.putRequest("/a")), .stopped)
            book.hear(.reports([nodes.nextReport()]))
            texts.append(book.troubles(at: nodes.moment, in: Trial.cluster).map(\.text))
        }
        #expect(texts == [[], ["Calls of api still go to n1, which is down, and fail. Give it all three endpoints."]])
    }

    @Test func aProgramWithoutAnsweredCallsGetsNoTick() {
        let nodes = ScriptedCluster()
        nodes.connect("cache", process: 1).watch(prefix: "/a/")
        let fault = nodes.moment.later(by: .seconds(5))
        var book = ClientBook()
        book.hear(.reports([nodes.nextReport()]))
        let impact = ClientImpact(
            book.programs[0], during: fault...fault.later(by: .seconds(1)), now: fault.later(by: .seconds(9)))
        #expect(impact.outcome == .unknown && impact.figures == "no call seen")
    }

    @Test func aSilenceFromBeforeAnElectionIsNotItsCost() throws {
        let trials = (1...80).lazy.map { Trial(seed: $0) }
        let trial = try #require(trials.first { $0.endpoints == .onlyTheDeadNode && $0.outage == nil })
        #expect(trial.impact.outcome == .stuck)
        let loss = Moment(microseconds: trial.fault + 3_000_000)
        let later = ClientImpact(
            trial.book.programs[0], during: loss...loss.later(by: .seconds(1)), recovery: loss, now: trial.now)
        #expect(later.absence == nil)
        #expect(later.outcome < .delayed && later.waited == .zero)
    }

    @Test func aProgramWhoseLedgerIsLostIsAbsentOnlyWhileOtherLedgersAnswer() {
        let (first, second) = (ScriptedCluster(life: "a"), ScriptedCluster(life: "b"))
        first.connect("", address: "10.0.0.7").put("/a")
        var book = ClientBook()
        book.hear(.reports([first.nextReport(), second.nextReport()]))
        book.hear(.lost(life: "a"))
        let texts = book.troubles(at: first.moment.later(by: .seconds(6)), in: Trial.cluster).map(\.text)
        #expect(texts.count == 1 && texts[0].hasSuffix("only n1, which is down. Give it all three endpoints."))
        book.hear(.lost(life: "b"))
        #expect(book.troubles(at: first.moment.later(by: .seconds(6)), in: Trial.cluster).isEmpty)
    }

    @Test func programsWithoutALaneAreCounted() {
        var session = Session(Size(columns: 80, rows: 24))
        session.tell(.cluster(session.model.cluster))
        let nodes = ScriptedCluster(at: session.model.now.microseconds)
        let programs = (1...12).map { nodes.connect("app\($0)", process: 100 + $0) }
        for program in programs { program.put("/a") }
        programs[7].close(byClient: false)
        session.tell(ClientScript.news(of: nodes))
        session.wait(3_000)
        session.type("4")
        let screen = session.screen
        #expect(screen.contains("app8 lost its only connection and has been silent for 3 s."))
        let lanes = screen.matches(of: #/(?m)^│ app\d+ +[─?]/#).count
        let counted = screen.firstMatch(of: #/(\d+) (?:more(?! views)|programs) /#).flatMap { Int($0.1) }
        #expect(counted == 12 - lanes, "\(screen)")
    }
}
