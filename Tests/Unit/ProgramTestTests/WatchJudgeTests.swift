import Base
import Testing

@testable import QuarterdeckProgramTest

/// A program that reads and watches at random. Every revision changes its range, and it marks each one that it gets.
private struct ModelProgram {
    static let range = KeyRange.prefix(Key("/config/"))

    var trace = CallTrace()
    var now: Milliseconds = 10_000
    var revision: Int64 = 10
    var received: Set<Int64> = []

    var hasAll: Bool { received.count == revision }
    private var isWatching: Bool { trace.watches.last?.isOpen == true }

    mutating func change() {
        revision += 1
        guard isWatching else { return }
        received.insert(revision)
        trace.watches[trace.watches.count - 1].progress = Revision(revision)
    }

    /// Leaves the keys as they are.
    mutating func read(_ extent: TracedCall.Extent, of range: KeyRange = Self.range) {
        now += 1
        trace.add(.range, at: now) { [revision] in
            $0.reads = [.init(range: range, revision: Revision(revision), extent: extent)]
        }
    }

    mutating func read() {
        now += 1
        trace.begin(0, TracedCall(method: .range, member: MemberID(1), began: now))
        trace.end(0, at: now) { [revision] in $0.reads = [.init(range: Self.range, revision: Revision(revision))] }
        received.formUnion(1...revision)
    }

    mutating func disconnect() { if isWatching { trace.watches[trace.watches.count - 1].endedAt = now } }

    /// - Parameter start: 0 for the newest revision.
    mutating func watch(from start: Int64) {
        disconnect()
        now += 1
        var watch = TracedWatch(range: Self.range, member: MemberID(1), requestedAt: now, start: Revision(start))
        watch.createdRevision = Revision(revision)
        if (1...revision).contains(start) {
            received.formUnion(start...revision)
            watch.progress = Revision(revision)
        }
        trace.watches.append(watch)
    }
}

@Suite struct WatchJudgeTests {
    @Test func aProgramPassesOnlyIfItHasEveryChange() {
        var counts = (passed: 0, failed: 0)
        for seed in UInt64(1)...5_000 {
            var dice = SeededGenerator(seed: seed)
            var program = ModelProgram()
            program.read()
            program.watch(from: program.revision + 1)
            program.now += 5_000
            let since = program.now
            program.disconnect()
            var changes: [Situation.Change] = []
            for _ in 0..<Int.random(in: 1...8, using: &dice) {
                let act = Int.random(in: 0..<7, using: &dice)
                if act >= 2 { program.disconnect() }
                // The judge must assume a change before each act of the program, and between two watches.
                program.change()
                changes.append(.init(key: Key("/config/a"), revision: Revision(program.revision)))
                switch act {
                case 0: program.read()
                case 1: program.disconnect()
                case 2: program.watch(from: 0)
                case 3: program.watch(from: program.revision - Int64.random(in: -1...3, using: &dice))
                case 4: program.read(Bool.random(using: &dice) ? .page : .sample)
                default: program.watch(from: (program.received.max() ?? 0) + 1)
                }
            }
            var situation = Situation(since: since, now: program.now)
            situation.changes = changes
            let finding = WatchJudge(program.trace, situation).finding(for: ModelProgram.range)
            let isWell = program.hasAll && program.trace.watches.last?.isOpen == true
            #expect((finding == nil) == isWell, "seed \(seed): \(String(describing: finding))")
            if finding == nil { counts.passed += 1 } else if finding?.isFailure == true { counts.failed += 1 }
        }
        #expect(counts.passed > 700 && counts.failed > 1_000, "\(counts)")
    }

    @Test func aListInPagesCountsAtItsLastPage() {
        var program = ModelProgram()
        program.watch(from: 11)
        program.disconnect()
        let situation = Situation(since: program.now + 1, now: program.now)
        program.revision = 20
        program.read(.page)
        program.watch(from: 21)
        let seen = { WatchJudge(program.trace, situation).finding(for: ModelProgram.range)?.seen }
        #expect(seen()?.contains("after a read with a limit") == true)
        program.read(.whole, of: KeyRange(key: Array("/config/m".utf8), rangeEnd: ModelProgram.range.wireRangeEnd))
        #expect(seen() == nil)
    }

    @Test func aWatchBeyondARestoredRevisionFails() {
        var program = ModelProgram()
        program.watch(from: 11)
        program.disconnect()
        var situation = Situation(since: program.now + 1, now: program.now)
        situation.isRestored = true
        program.revision = 4
        program.watch(from: 11)
        let seen = { WatchJudge(program.trace, situation).finding(for: ModelProgram.range)?.seen }
        #expect(seen() == "the watch on /config/ waits for revision 11, and the cluster was at 4")
        program.watch(from: 5)
        #expect(seen()?.hasSuffix("keeps values that the restore has taken back") == true)
        program.read()
        #expect(seen() == nil)
    }
}
