/// The work of a member between two readings of its metrics. A figure that is 0 or not reported is left out.
public struct MemberActivity: Hashable, Sendable {
    /// Recordings store these names.
    public enum Figure: String, CaseIterable, Sendable {
        case processorMilliseconds = "cpu"
        /// Traffic with clients.
        case sentBytes = "sent", receivedBytes = "received"
        case ranges, puts
        /// Calls that succeeded, and calls that were refused for any reason but the cluster's own trouble.
        case servedWrites = "writes", refusedWrites, servedReads = "reads", refusedReads
        case servedLogins = "logins", refusedLogins
        /// The refusals for a lease that does not exist, and for a revision that is compacted or in the future.
        case missingLeases, missingRevisions
        case watchEvents = "events"
        case endedLeases = "leases"
        case defragmentationMilliseconds = "defrag", compactionMilliseconds = "compaction"
        /// Snapshots that it received from the leader, and that it sent to clients.
        case snapshots, snapshotMilliseconds = "snapshot", backups
        /// The state at the second reading.
        case watchers, isDefragmenting
        /// Its process started between the readings.
        case isRestarted
        /// Counts since its start. They show what happened while no recorder ran.
        case allSlowFsyncs, allFailedCalls, allLateHeartbeats
    }

    /// By the figures' names, so that an unknown name is not an error.
    private var values: [String: Int] = [:]

    package init() {}

    public subscript(figure: Figure) -> Int {
        get { values[figure.rawValue] ?? 0 }
        set { values[figure.rawValue] = newValue > 0 ? min(newValue, Bounds.count.upperBound) : nil }
    }
}

extension MemberActivity: Codable {
    public init(from decoder: any Decoder) throws {
        values = try [String: Int](from: decoder).mapValues { $0.clamped(to: Bounds.count) }
    }

    public func encode(to encoder: any Encoder) throws { try values.encode(to: encoder) }
}
