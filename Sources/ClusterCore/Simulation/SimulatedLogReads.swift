import Base
import Log
import Raft
import Replica

extension Dials {
    /// Small limits, so that reads of the log, full followers and snapshots are all common.
    mutating func drawLogLimits(using generator: inout SeededGenerator) {
        func among(_ choices: [Int]) -> Int { choices[Int(generator.next() % UInt64(choices.count))] }
        options.raft.maxCachedBytes = among([0, 2 << 10, 64 << 10])
        options.raft.keptStoredBytes = among([0, 8 << 10, 256 << 10])
        options.raft.maxStoredBytes = among(faults.contains(.snapshotChurn) ? [0, 8 << 10] : [0, 64 << 10, 1 << 30])
        options.raft.maxFollowerBacklogBytes = among([16 << 10, 64 << 20])
    }
}

// As `LogReadThread`. The files are read at the end of the delay, so writes, compactions and removals come in between.
extension Simulation {
    func startLogReads(_ node: SimulatedNode, _ process: SimulatedNode.Process) {
        for read in process.replica.takeLogReads() {
            // Most reads are served from the page cache.
            let isCached = diskChance.next() % 8 != 0
            let delay = Int64.random(in: isCached ? 20_000...500_000 : dials.syncTime, using: &diskChance)
            schedule(.logRead(node, life: node.life, read), after: max(node.logStuckUntil - time, 0) + delay)
        }
    }

    func finish(_ read: LogRead, on node: SimulatedNode) {
        guard let process = node.process else { return }
        var entries: [Entry] = []
        do throws(LogError) {
            entries = try process.log.reader.entries(for: read)
        } catch {
            // Only a call that fails is expected: an injected fault, or a segment that was removed.
            if case .damaged = error { return fail(Violation("log-read", "\(error)"), node) }
        }
        statistics.entriesRead += entries.count
        process.replica.finishLogRead(read, entries: entries)
        scheduleTurn(node, process)
    }
}
