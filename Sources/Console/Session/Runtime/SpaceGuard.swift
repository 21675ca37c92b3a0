import Base
import QuarterdeckModel
import Synchronization

/// Keeps the workload and the canary from filling a cluster. They reserve the space of each put before they send it.
///
/// A reported size is always older than the last puts. The guard adds those puts to it, so it also holds at 64 MB a
/// second, and when the reports end.
final class SpaceGuard: Sendable {
    /// All that a session writes while no member reports both its size and its quota: 13 minutes of the default
    /// workload.
    static let blindLimitBytes: Int64 = 8_000_000
    /// etcd's default, for a member that reports only its size.
    private static let defaultQuotaBytes: Int64 = 2 << 30
    /// A value that just exceeds half a page takes a whole one.
    private static let pageFactor: Int64 = 2

    private struct Usage {
        var member: MemberState
        /// `State.writtenBytes` when the member's size last changed.
        var writtenAtChange: Int64
        /// The same for the change before. The reported size includes all puts until then.
        var writtenInReport: Int64
    }

    private struct State {
        var usages: [Usage] = []
        var writtenBytes: Int64 = 0
        /// The part of `writtenBytes` that was written without a known quota.
        var blindBytes: Int64 = 0
        var isSuspended = false

        var knownQuota: Int64? { usages.lazy.compactMap(\.member.quotaBytes).filter { $0 > 0 }.min() }

        func obstacle(toWriting bytes: Int64) -> String? {
            guard !isSuspended else { return nil }
            let percent = WorkloadSettings.quotaLimitPercent
            // The size of a member that is away may be from before a compaction.
            let isAnyUp = usages.contains { $0.member.isUp }
            for usage in usages where usage.member.isUp || !isAnyUp {
                let unreported = (writtenBytes - usage.writtenInReport + bytes) * SpaceGuard.pageFactor
                let reported = usage.member.quotaBytes.flatMap { $0 > 0 ? $0 : nil } ?? knownQuota
                let quota = reported ?? SpaceGuard.defaultQuotaBytes
                guard (usage.member.limitedBytes ?? 0) + unreported > quota / 100 * percent else { continue }
                let limit = reported == nil ? "the default quota" : "its quota of \(Format.bytes(Int(quota)))"
                return "\(usage.member.name) would pass \(percent)% of \(limit). Free space in Members"
            }
            guard knownQuota == nil, blindBytes + bytes > SpaceGuard.blindLimitBytes else { return nil }
            let limit = Format.bytes(Int(SpaceGuard.blindLimitBytes))
            return "the free space is not known, so a session writes at most \(limit)"
        }
    }

    private let state = Mutex(State())

    func observe(_ members: [MemberState]) {
        state.withLock { state in
            let written = state.writtenBytes
            let before = state.usages
            state.usages = members.filter { $0.limitedBytes != nil }.map { member in
                guard var usage = before.first(where: { $0.member.id == member.id }) else {
                    return Usage(member: member, writtenAtChange: written, writtenInReport: written)
                }
                let old = usage.member
                if member.dbSizeBytes != old.dbSizeBytes || member.dbSizeInUseBytes != old.dbSizeInUseBytes {
                    usage.writtenInReport = usage.writtenAtChange
                    usage.writtenAtChange = written
                }
                usage.member = member
                return usage
            }
        }
    }

    /// A scenario that sets its own quota may fill it on purpose.
    func setSuspended(_ isSuspended: Bool) { state.withLock { $0.isSuspended = isSuspended } }

    /// The reason why a put of this size would be refused. nil: there is room.
    func obstacle(valueBytes: Int) -> String? { state.withLock { $0.obstacle(toWriting: Self.cost(valueBytes)) } }

    /// Counts a put, unless there is an obstacle.
    /// - Returns: the obstacle. nil: the put may be sent.
    func reserve(valueBytes: Int) -> String? {
        let bytes = Self.cost(valueBytes)
        return state.withLock { state in
            if let obstacle = state.obstacle(toWriting: bytes) { return obstacle }
            state.writtenBytes += bytes
            if state.knownQuota == nil, !state.isSuspended { state.blindBytes += bytes }
            return nil
        }
    }

    private static func cost(_ valueBytes: Int) -> Int64 { Int64(valueBytes + WorkloadSettings.putOverheadBytes) }
}
