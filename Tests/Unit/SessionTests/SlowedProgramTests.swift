import Base
import QuarterdeckFrames
import QuarterdeckTestLedger
import QuarterdeckWire
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// A program that writes and renews its lease once a second of the nodes. It has run for 15 s at normal speed.
private struct Trial {
    let nodes: ScriptedCluster = ScriptedCluster()
    let program: ScriptedProgram
    var knowledge: ClusterKnowledge = ClusterKnowledge()

    init() {
        program = nodes.connect("checkout", process: 1)
        program.grant(7, seconds: 5)
        work(seconds: 15)
    }

    var now: Moment { Moment(microseconds: nodes.now) }
    var seen: ClientProgram { knowledge.clients.programs[0] }
    var troubles: [ClientTrouble.Kind] { knowledge.clients.troubles(at: now).map(\.kind) }

    mutating func set(_ mode: ClusterTime.Mode) {
        let time: ClusterTime = ClusterTime(mode: mode, atMicroseconds: nodes.now)
        knowledge.apply(.published(.time(time)), at: now)
    }

    /// Lets real time pass, and reads the ledger.
    mutating func pass(_ span: TimeSpan) {
        nodes.now += span.microseconds
        var report = nodes.nextReport()
        report.isShared = true
        knowledge.apply(.published(.clients(.reports([report]))), at: now)
    }

    /// Writes a key, and gets the response after `wait` of real time.
    mutating func put(after wait: TimeSpan) {
        let call: Int = program.begin(.put, ScriptedProgram.putRequest("/orders/1"))
        pass(wait)
        program.answer(call, PBPutResponse())
    }

    /// In slow motion a write takes four ways of 50 ms.
    mutating func work(seconds: Int, slowdown: Int64 = 1) {
        let wait: TimeSpan = slowdown == 1 ? .milliseconds(1) : .milliseconds(200)
        for _ in 0..<seconds {
            program.renew(7, seconds: 5)
            put(after: wait * slowdown)
            pass((.seconds(1) - wait) * slowdown)
        }
    }
}

@Suite struct SlowedProgramTests {
    @Test func slowMotionAloneLeavesNoWarning() {
        var trial: Trial = Trial()
        let start: Moment = trial.now
        trial.set(.slow)
        trial.work(seconds: 4, slowdown: 10)
        trial.set(.held)
        trial.pass(.seconds(37))
        #expect(trial.troubles.isEmpty && trial.seen.liveLeases(at: trial.now).count == 1)
        trial.set(.normal)
        trial.work(seconds: 8)
        #expect(trial.troubles.isEmpty && trial.seen.absences(at: trial.now).isEmpty)
        #expect(trial.seen.waits(at: trial.now).isEmpty && trial.seen.latency(0.99) == nil)
        #expect(ClientImpact(trial.seen, during: start...trial.now, now: trial.now).outcome == .unharmed)
    }

    @Test func aWaitForASlowedElectionCountsTheNodesTime() {
        var trial: Trial = Trial()
        trial.set(.slow)
        trial.work(seconds: 1, slowdown: 10)
        let loss: Moment = trial.now
        let call: Int = trial.program.begin(.put, ScriptedProgram.putRequest("/orders/2"))
        trial.pass(.seconds(6))
        let early: ClientImpact = ClientImpact(
            trial.seen, during: loss...trial.now, recovery: trial.now, now: trial.now)
        #expect(early.isWaiting && early.waited == .milliseconds(600))
        trial.pass(.milliseconds(8_500))
        trial.program.answer(call, PBPutResponse())
        let recovery: Moment = trial.now
        trial.work(seconds: 6, slowdown: 10)
        let impact: ClientImpact = ClientImpact(trial.seen, during: loss...recovery, recovery: recovery, now: trial.now)
        #expect(impact.sentences(in: ClientSurroundings(), suspect: nil) == ["checkout waited 1,450 ms."])
    }

    @Test func realTroubleInSlowMotionIsStillReported() {
        var trial: Trial = Trial()
        trial.set(.slow)
        let start: Moment = trial.now
        let call: Int = trial.program.begin(.put, ScriptedProgram.putRequest("/orders/2"))
        trial.pass(.seconds(1))
        trial.program.fail(call, ServiceError(.deadlineExceeded, "context deadline exceeded"))
        trial.pass(.seconds(80))
        #expect(ClientImpact(trial.seen, during: start...trial.now, now: trial.now).failedCount == 1)
        #expect(trial.troubles == [.lostLease])
    }

    @Test func aWatchIsBehindByTheNodesTime() {
        var trial: Trial = Trial()
        trial.program.watch(prefix: "/orders/")
        trial.set(.slow)
        trial.program.put("/orders/3")
        for _ in 0..<2 { trial.pass(.seconds(2)) }
        #expect(trial.troubles.isEmpty && trial.seen.openWatches.map(\.lagStart) == [nil])
        trial.pass(.seconds(30))
        #expect(trial.troubles == [.laggingWatch])
    }
}
