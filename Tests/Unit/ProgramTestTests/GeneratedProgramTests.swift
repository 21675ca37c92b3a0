import Base
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckProgramTest

/// A thread that calls the cluster again and again.
private struct Loop {
    enum Choice {
        /// It keeps its member until a call fails.
        case sticks
        /// It takes the members in turn, and leaves out one that has failed.
        case ejects
        case rotates
        case drawsLots
    }

    enum Reaction { case continues, ends, waitsForever, readsOldData }

    var process: ProcessID
    var name: String
    var isWrite: Bool
    var period: Milliseconds
    var choice: Choice
    var reaction: Reaction
    /// At the fault its work moves to another process.
    var isRole: Bool
    var member: Int
    var shunned: Int?
    var dueAt: Milliseconds
    /// The call under way ends at `dueAt`.
    var call: (number: Int, fails: Bool)?
    /// The last time at which it got a right answer, and a wrong one or none.
    var lastGood: Milliseconds = 0
    var lastBad: Milliseconds = 0
}

/// Processes with loops, on three members. It knows nothing of the judges.
private struct World {
    enum Fault: CaseIterable {
        /// Member 0 stays in trouble.
        case member
        /// For 3 s all calls fail.
        case errors
        /// For 3 s all connections are refused, which leaves no call in the trace.
        case refusals
    }

    var dice: SeededGenerator
    var trace = CallTrace()
    var loops: [Loop] = []
    var now: Milliseconds = 1_000_000
    var fault: (kind: Fault, since: Milliseconds)?
    /// The longest time that the machine adds to an answer.
    var load: Milliseconds = 3
    private var count = 0

    init(seed: UInt64) {
        dice = SeededGenerator(seed: seed)
        trace.firstCallAt = now
        var names = ["/results/#", "/status/worker", "/app/job-#/state", "/app/beat", "/v1/orders/#", "count"]
        names.shuffle(using: &dice)
        let own = names.prefix(.random(in: 1...3, using: &dice)).map { name in
            let period = [100, 200, 500, 1_000, 1_000, 4_000].randomElement(using: &dice) ?? 0
            return (name: name, period: Milliseconds(period), isWrite: Bool.random(using: &dice), isRole: chance(5))
        }
        let processes = Int.random(in: 1...2, using: &dice)
        for process in 1...processes {
            trace.meet(process, name: "service", at: now)
            for work in own where process == 1 || !work.isRole {
                let bugs: [Loop.Reaction] = [.ends, .ends, .waitsForever, work.isWrite ? .ends : .readsOldData]
                // A step is too short to tell a slow loop that draws lots from one that has left the bad member.
                let wrong: [Loop.Choice] = work.period > 1_000 ? [.rotates] : [.rotates, .drawsLots]
                let choices = chance(10) ? wrong : [.sticks, .ejects]
                let loop = Loop(
                    process: process, name: work.name, isWrite: work.isWrite, period: work.period,
                    choice: choices.randomElement(using: &dice) ?? .sticks,
                    reaction: chance(6) ? bugs.randomElement(using: &dice) ?? .ends : .continues,
                    isRole: work.isRole && processes > 1, member: .random(in: 0..<3, using: &dice),
                    dueAt: now + .random(in: 0..<100, using: &dice))
                loops.append(loop)
            }
        }
    }

    mutating func chance(_ oneIn: Int) -> Bool { Int.random(in: 0..<oneIn, using: &dice) == 0 }

    mutating func strike(_ kind: Fault) {
        fault = (kind, now)
        for index in loops.indices where loops[index].isRole { loops[index].process = 2 }
    }

    mutating func run(for time: Milliseconds) {
        let end = now + time
        while let index = loops.indices.min(by: { loops[$0].dueAt < loops[$1].dueAt }), loops[index].dueAt <= end {
            var loop = loops[index]
            now = loop.dueAt
            if loop.call == nil { begin(&loop) } else { finish(&loop) }
            loops[index] = loop
        }
        now = end
    }

    private mutating func begin(_ loop: inout Loop) {
        let isBrief = fault.map { $0.kind != .member && now < $0.since + 3_000 } ?? false
        if isBrief, fault?.kind == .refusals { return fail(&loop) }
        switch loop.choice {
        case .sticks: break
        case .ejects, .rotates: loop.member = (loop.member + ((loop.member + 1) % 3 == loop.shunned ? 2 : 1)) % 3
        case .drawsLots: loop.member = .random(in: 0..<3, using: &dice)
        }
        count += 1
        let key = Key(loop.name.replacing("#", with: "\(count)"))
        var call = TracedCall(
            method: loop.isWrite ? .put : .range, member: MemberID(UInt64(loop.member + 1)), began: now,
            process: loop.process, subject: key.pattern)
        call.intended = loop.isWrite ? [.init(range: .single(key))] : []
        call.reads = loop.isWrite ? [] : [.init(range: .single(key), revision: .zero)]
        trace.begin(count, call)
        let isOnBad = fault?.kind == .member && loop.member == 0
        let hangs = isOnBad && loop.reaction != .readsOldData
        if isOnBad { loop.lastBad = now }
        loop.call = (count, hangs || isBrief)
        loop.dueAt =
            !hangs ? now + .random(in: 1...load, using: &dice) : loop.reaction == .waitsForever ? .max : now + 2_000
    }

    private mutating func finish(_ loop: inout Loop) {
        guard let (number, fails) = loop.call.take() else { return }
        trace.end(number, at: now) { if fails { $0.failure = "request timed out" } else { $0.writes = $0.intended } }
        if fails { return fail(&loop) }
        loop.lastGood = now
        loop.dueAt = now + loop.period + .random(in: 0...(loop.period / 20), using: &dice)
    }

    private func fail(_ loop: inout Loop) {
        loop.lastBad = now
        if loop.choice == .ejects, fault?.kind == .member { loop.shunned = loop.member }
        if loop.choice == .sticks { loop.member = (loop.member + 1) % 3 }
        loop.dueAt = loop.reaction == .ends ? .max : now + loop.period
    }

    /// The truth: whether each loop works without a fault in the second of two more minutes.
    func isWell() -> Bool {
        var later = self
        later.trace = CallTrace()
        later.run(for: 120_000)
        return later.loops.allSatisfy { $0.lastGood > later.now - 60_000 && $0.lastBad < later.now - 60_000 }
    }
}

@Suite(.needs) struct GeneratedProgramTests {
    @Test func aProgramPassesIfAndOnlyIfAllOfItsLoopsWork() throws {
        var counts = (passed: 0, failed: 0, doubted: 0, lucky: 0)
        for seed in UInt64(1)...400 {
            var world = World(seed: seed)
            var learner = BaselineLearner(leastTime: 3_000)
            var learned: Baseline?
            while learned == nil {
                world.run(for: 500)
                learned = learner.baseline(in: world.trace, at: world.now)
            }
            let baseline = try #require(learned)
            let fault = World.Fault.allCases[Int(seed % 3)]
            var situation = Situation(since: world.now, now: world.now)
            situation.holdsUntil = world.now + (fault == .member ? 6_000 : 4_000)
            if fault == .member { situation.bad = .init(member: MemberID(1), trouble: .cutOff) }
            // The load of the machine rises just at the fault.
            if world.chance(2) { world.load = 600 }
            world.strike(fault)
            var verdict: RecoveryJudge.Verdict?
            while verdict == nil {
                world.run(for: 500)
                situation.now = world.now
                verdict = RecoveryJudge(baseline: baseline, situation: situation).verdict(in: world.trace)
            }
            let finding = verdict?.finding
            let isWell = world.isWell()
            // Lots can miss the bad member for any number of calls.
            if finding == nil, fault == .member, world.loops.contains(where: { $0.choice == .drawsLots }) {
                counts.lucky += 1
                continue
            }
            #expect((finding == nil) == isWell, "seed \(seed), \(fault): \(finding?.seen ?? "passed"): \(world.loops)")
            if finding == nil {
                counts.passed += 1
            } else if finding?.isWeak == true {
                counts.doubted += 1
            } else {
                counts.failed += 1
            }
        }
        #expect(counts.passed > 100 && counts.failed > 100 && counts.doubted < 30 && counts.lucky <= 1, "\(counts)")
    }
}
