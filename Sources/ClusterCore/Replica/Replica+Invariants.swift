import Base
import Raft
import Store

extension Replica {
    /// The first invariant of this member or of its consensus that does not hold. It walks the log in memory and all
    /// commands that wait, so it is for the simulator and for tests. Call it after `flush`.
    package var brokenInvariant: String? {
        if let broken = raft.brokenInvariant { return broken }
        let pending = proposals.pending.values.reduce(0) { $0 + $1.heldBytes }
        if pending != proposals.pendingBytes {
            return "commands of \(pending) bytes wait, and \(proposals.pendingBytes) are counted"
        }
        if disk.written > applied.index {
            return "entry \(disk.written.rawValue) is written, and only \(applied.index.rawValue) is applied"
        }
        if (keyspace == nil) != (jobs.running != nil) { return "the keys do not have exactly one owner" }
        if disk.commitInFlight == nil, disk.bytesInFlight != 0 || disk.takenLogBytes != disk.writtenLogBytes {
            return "bytes are counted for a commit that is not in flight"
        }
        return nil
    }

    /// The entries that are applied and not durable in the store. A start would load them.
    package var replayBytes: Int { disk.appliedLogBytes - disk.writtenLogBytes }
}
