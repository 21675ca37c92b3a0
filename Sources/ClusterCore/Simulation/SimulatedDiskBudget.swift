import Base
import Log
import Replica
import Store

extension Dials {
    /// Small limits, so that cuts of the log and defragmentations are common.
    mutating func drawDiskBudget(using generator: inout SeededGenerator) {
        func among(_ choices: [Int]) -> Int { choices[Int(generator.next() % UInt64(choices.count))] }
        var budget = DiskBudget()
        budget.interval = options.raft.electionTimeout
        budget.quietBytes = among([4 << 10, 1 << 20])
        budget.storeSlackBytes = among([0, 16 << 10])
        budget.logSlackBytes = 2 * segmentBytes
        options.diskBudget = budget
        // A disk that is too small stops its member, which some profiles do not allow.
        if faults.count > 4, among([0, 1]) == 1 { diskBytes = segmentBytes * among([4, 16]) }
    }

    var logOptions: LogOptions {
        var log = LogOptions(segmentSizeBytes: segmentBytes)
        log.reserveBytes = 256 << 20
        return log
    }
}

// As `DiskThread`, `StoreSuccession` and `Defragmenter`.
extension Simulation {
    enum Upkeep {
        case logChores
        case removeStores(before: UInt64)
        case finishDefragmentation(of: UInt64)
    }

    func startUpkeep(_ effects: ReplicaEffects, _ node: SimulatedNode, _ process: SimulatedNode.Process) {
        func later(_ upkeep: Upkeep, within longest: Int64) {
            schedule(.upkeep(node, life: node.life, upkeep), after: Int64.random(in: 0...longest, using: &diskChance))
        }
        if !effects.logChores.isEmpty {
            let due = process.writtenJobs + process.logInFlight.count + process.logJobs.count
            process.logChores += effects.logChores.map { (due, $0) }
            later(.logChores, within: 100_000)
        }
        if effects.removesOlderStores {
            later(.removeStores(before: process.storeNumber), within: dials.commitTime.upperBound)
        }
        if effects.defragments, !process.isDefragmenting {
            process.isDefragmenting = true
            try? node.stores.beginDefragmentation(of: process.storeNumber)
            later(.finishDefragmentation(of: process.storeNumber), within: dials.commitTime.upperBound * 10)
        }
    }

    func perform(_ upkeep: Upkeep, on node: SimulatedNode) {
        guard let process = node.process else { return }
        do {
            switch upkeep {
            case .logChores: try performLogChores(node, process)
            case .removeStores(let current): try node.stores.removeStores(before: current)
            case .finishDefragmentation(let number):
                process.isDefragmenting = false
                if number == process.storeNumber, try node.stores.finishDefragmentation(of: number) {
                    statistics.defragmentations += 1
                }
                node.stores.removeLeftovers(of: number)
                process.replica.backendWasDefragmented(at: node.clock.now(time))
                scheduleTurn(node, process)
            }
        } catch {
            diskFailed(error, node, process)
        }
    }

    /// Performs the chores whose earlier writes are done.
    private func performLogChores(_ node: SimulatedNode, _ process: SimulatedNode.Process) throws(LogError) {
        while let first = process.logChores.first, first.due <= process.writtenJobs {
            process.logChores.removeFirst()
            let paths = try process.log.perform(first.chore)
            if !paths.isEmpty { schedule(.remove(node, life: node.life, paths: paths), after: 1_000_000) }
        }
        guard let index = process.log.takeCut() else { return }
        statistics.logCuts += 1
        trace?.add(self, "n\(node.number) drops its log through \(index.rawValue)")
        process.replica.logWasCut(through: index)
        scheduleTurn(node, process)
    }

    /// Stops the node. A full disk may do that only if the log has nothing to drop.
    func diskFailed(_ error: any Error, _ node: SimulatedNode, _ process: SimulatedNode.Process) {
        if outgrewDisk(error, node), process.log.canDropSegment {
            fail(Violation("disk-budget", "the member stops with entries that it could drop: \(error)"), node)
        }
        statistics.diskFailures += 1
        stop(node, .failed("\(error)"))
        nemesis.ended(node, self)
    }

    /// Whether the disk is full without a fault. Its operator then doubles it.
    func outgrewDisk(_ error: any Error, _ node: SimulatedNode) -> Bool {
        guard let bytes = node.disk.sizeBytes, !node.hadDiskFault else { return false }
        var cause = error as? LogError
        if case .log(let inner)? = error as? MemberFiles.Fault { cause = inner }
        guard case .disk(let failure)? = cause, failure.code == MemoryDisk.noSpace else { return false }
        node.diskBytes = 2 * bytes
        return true
    }

    /// In half of the runs the data shrink at the end, so that the members' files must follow.
    func compactAtEnd() {
        guard diskChance.next() % 2 == 0,
            let node = nodes.first(where: { $0.process?.replica.isLeader == true })
        else { return }
        var body = ByteWriter()
        CompactionRequest(revision: Revision(world.truth.revision), physical: false).encode(into: &body)
        nemesis.ask(.propose(.compaction, body: body.bytes, cost: 0), of: node, self)
        run(until: time + dials.options.raft.electionTimeout.nanoseconds + 2 * dials.commitTime.upperBound)
    }

    /// A file that a quiet member should not have, or that is too large.
    func excess(on node: SimulatedNode) -> String? {
        // A file whose removal has failed stays until the next start.
        guard let process = node.process, !node.hadDiskFault else { return nil }
        let budget: DiskBudget = dials.options.diskBudget
        let stores = (try? node.disk.list(StoreDirectory.directory(in: node.dataDirectory))) ?? []
        if stores.count != 1 { return "n\(node.number) has the stores \(stores)" }
        let size = process.backend.size
        let twiceTheData = 2 * Int(size.usedBytes)
        if size.allocatedBytes > twiceTheData + budget.storeSlackBytes {
            return "n\(node.number) has a store of \(size.allocatedBytes) bytes for \(size.usedBytes) in use"
        }
        let segments = (try? node.disk.list(MemberFiles.logDirectory(in: node.dataDirectory))) ?? []
        guard segments.count > 1, node.disk.usedBytes > twiceTheData + budget.logSlackBytes + 8 else { return nil }
        return "n\(node.number) has a log of \(node.disk.usedBytes) bytes for \(size.usedBytes) in use"
    }
}
