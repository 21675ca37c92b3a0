import Base
import Raft

// The shell's part in serving followers from the log's files.
extension Replica {
    /// The reads that consensus has asked for. Call after each `flush`. Each must end in one `finishLogRead`.
    package func takeLogReads() -> [LogRead] { raft.takeLogReads() }

    /// Takes the result of a read. The next `flush` sends it.
    /// - Parameter entries: empty if the read failed.
    package func finishLogRead(_ read: LogRead, entries: [Entry]) { raft.finishLogRead(read, entries: entries) }

    /// The bytes of the log's entries in memory. Constant time.
    package var logBytes: Int { raft.logBytes }

    /// The bytes of entries that were sent to peers and are not acknowledged. The transport holds a copy of some.
    package var inflightBytes: Int { raft.inflightBytes }
}
