import Base
import Replica
import Store

extension Dials {
    /// Small limits, so that jobs, large revisions and a store that is behind are all common.
    mutating func drawJobs(using generator: inout SeededGenerator) {
        func among(_ choices: [Int]) -> Int { choices[Int(generator.next() % UInt64(choices.count))] }
        options.stepsPerTurn = among(profile == .heavy ? [1, 4] : [1, 4, 16, options.stepsPerTurn])
        let isStoreFast = commitTime.upperBound <= 8_000_000
        options.maxUnwrittenBytes = among([isStoreFast ? 32 << 10 : 256 << 10, 256 << 10, options.maxUnwrittenBytes])
        options.watchLimits.eventsPerRevision = among([1, 3, options.watchLimits.eventsPerRevision])
        options.watchLimits.largeRevisionBytes = among([512, options.watchLimits.largeRevisionBytes])
        options.raft.reserveForSmallCommandsBytes = options.raft.maxUncommittedBytes / 8
        // The calls of `restarts` must be answered in time.
        if profile != .restarts { longJobsPerMille = among(profile == .heavy ? [2, 10] : [0, 1, 5]) }
    }
}

// As `ApplyThread` and `LongReads`: applying a large entry takes time, and so does reading the answer to a write.
extension Simulation {
    func start(_ job: ApplyJob, on node: SimulatedNode) {
        statistics.jobs += 1
        var delay = Int64.random(in: 10_000...400_000, using: &jobChance)
        if nemesis.isTrouble || dials.profile == .heavy, jobChance.next() % 1000 < dials.longJobsPerMille {
            delay = Int64.random(in: 0...dials.options.raft.electionTimeout.nanoseconds * 3, using: &jobChance)
            trace?.add(self, "n\(node.number) begins a job of \(seconds(delay)) s")
        }
        // The work may see the backend before or after a commit that ends meanwhile.
        if jobChance.next() & 1 == 0 { job.run() }
        schedule(.job(node, life: node.life, job), after: delay)
    }

    func finish(_ job: ApplyJob, on node: SimulatedNode) {
        guard let process = node.process else { return }
        job.run()
        process.hasJobRun = true
        scheduleTurn(node, process)
    }

    func startSideJob(_ job: ApplyJob, on node: SimulatedNode) {
        schedule(.sideJob(node, life: node.life, job), after: Int64.random(in: 10_000...5_000_000, using: &jobChance))
    }

    func finishSideJob(_ job: ApplyJob, on node: SimulatedNode) {
        guard let process = node.process else { return }
        job.run()
        process.hasSideJobRun = true
        scheduleTurn(node, process)
    }

    /// As `MemberMemory`: now and then the budget has no room for watch events.
    func giveRoomToWatchers(_ node: SimulatedNode, _ process: SimulatedNode.Process) {
        let isShort = jobChance.next() % 64 == 0
        process.replica.setRoomForWatchers(bytes: isShort ? Int(jobChance.next() % 2) * 500 : .max, large: !isShort)
        if isShort { scheduleTurn(node, process) }
    }

    func startReading(_ unread: UnreadAnswer, on node: SimulatedNode) {
        // A late reader finds that the store has moved on.
        let longest: Int64 = jobChance.next() % 8 == 0 ? 100_000_000 : 50_000
        schedule(.readAnswer(node, life: node.life, unread), after: Int64.random(in: 0...longest, using: &jobChance))
    }

    func read(_ unread: UnreadAnswer, on node: SimulatedNode) {
        do {
            world.answered(unread.token, try unread.read(), by: node, self)
        } catch {
            fail(Violation("answer", "the answer to a write that was applied cannot be read: \(error)"), node)
        }
    }

    /// Checks that apply to every turn, whatever the member's jobs do.
    func checkSteadiness(_ node: SimulatedNode, _ process: SimulatedNode.Process) -> Violation? {
        if dials.profile == .heavy, nodes.contains(where: { $0.process?.seen.leader ?? 0 != 0 }) {
            firstLedTerm = firstLedTerm ?? process.seen.term
        }
        if let firstLedTerm, process.seen.term > firstLedTerm {
            return Violation("steady-leader", "term \(process.seen.term) began, though no fault has struck")
        }
        guard process.replica.isReady else { return nil }
        let shown = exchange(&node.shownRevision, with: process.seen.revision)
        guard process.seen.revision < shown else { return nil }
        return Violation("never-back", "the member has shown revision \(shown), and serves \(process.seen.revision)")
    }
}
