import Base
import Replica
import Store

extension Dials {
    /// The most changes that one entry of a run makes: a copy of some keys, or the checkpoints of a storm of leases.
    fileprivate var largestEntryBytes: Int { max(Nemesis.keysPerCopy * (valueBytes + 128), 32 << 10) }
}

extension Nemesis {
    fileprivate static let keysPerCopy = 16

    /// Sends small transactions that make many bytes: each copies the values of some keys with `ignore_value`.
    func copyValues(at node: SimulatedNode, _ simulation: Simulation) {
        let keys = (0..<Nemesis.keysPerCopy).map(simulation.world.key)
        let live = keys.filter { simulation.world.truth.history.newest($0) != nil }
        let request = TxnRequest(success: live.map { .put(PutRequest(key: $0, value: [], ignoreValue: true)) })
        var body = ByteWriter()
        request.encode(into: &body)
        for _ in 0..<8 where !live.isEmpty {
            ask(.propose(.txn, body: body.bytes, cost: request.quotaCost), of: node, simulation)
        }
    }
}

extension Simulation {
    /// The cores' own checks walk their logs, so they run in one of this many turns.
    private static let turnsPerInvariantCheck: UInt64 = 16

    /// The limits that `MemoryBudget` sets for a member, and the invariants of its cores.
    func checkBudget(_ process: SimulatedNode.Process) -> Violation? {
        let replica = process.replica
        guard !replica.isRemoved else { return nil }
        // One commit is in flight while the next one grows, and an entry is atomic.
        let limit = 2 * replica.options.maxUnwrittenBytes + dials.largestEntryBytes
        let unwritten = replica.memory.unwritten
        if unwritten > limit {
            return Violation("memory-budget", "\(unwritten) bytes of changes are unwritten, the limit is \(limit)")
        }
        if replica.replayBytes > limit + dials.largestEntryBytes {
            return Violation("memory-budget", "a start would load \(replica.replayBytes) bytes of applied entries")
        }
        guard statistics.turns % Simulation.turnsPerInvariantCheck == 0 else { return nil }
        return replica.brokenInvariant.map { Violation("core", $0) }
    }
}
