import Base
import QuarterdeckModel

/// The levels from which a metric is a problem. The user can change the first three.
package struct Thresholds: Hashable, Sendable {
    /// etcd logs a request that takes longer (`--warning-apply-duration`).
    package var call = TimeSpan.milliseconds(100)
    package var disk = DiskRule.defaultLevel
    /// etcd's tuning guide wants a round trip within a heartbeat interval, and this is its default.
    package var network = TimeSpan.milliseconds(100)

    // MARK: Values that screens highlight. They are not problems.

    /// etcd's FAQ recommends this for the 99th percentile.
    package static let goodFsync = TimeSpan.milliseconds(10)
    /// A call or a round trip. Within one data centre, both take less.
    package static let highLatency = TimeSpan.milliseconds(20)
    /// A member is fewer entries behind under any load.
    package static let highLagEntries: UInt64 = 20

    // MARK: From etcd's alert rules (contrib/mixin)

    /// Of the 99th percentile. `DiskRule` has the levels for fsyncs.
    package static let commitStall = TimeSpan.milliseconds(250)
    package static let roundTrip = TimeSpan.milliseconds(150)
    static let leaderChanges = (count: 4, window: TimeSpan.minutes(15))
    static let failedProposalsPerSecond = 5
    /// A database that will reach its quota within this time grows too fast.
    static let growthHorizon = TimeSpan.minutes(4 * 60)
    /// Unused space in a smaller database is not worth a defragmentation.
    package static let smallDatabaseBytes: Int64 = 100 << 20

    // MARK: Clients

    /// Traffic from this rate on is named beside slow calls.
    static let heavyBytesPerSecond = 2 << 20
    /// Such traffic keeps the members so busy that their round trips and responses are slow too.
    static let overloadBytesPerSecond = 20 << 20
    /// Fewer refusals may be those of a person, or of monitors without a permission to read.
    static let refusalsPerSecond = (writes: 1, reads: 10)
    /// Reads of a revision that the store does not have. A client that meets a compaction causes only one.
    static let missingRevisions = (perSecond: 3, percent: 20)

    // MARK: The state of the members

    /// From this share of the quota on there is something to do before writes are refused.
    static let fullPercent: Int64 = 80
    /// From this round trip on, the console's own link is shown apart from the cluster's times.
    static let farRoundTrip = TimeSpan.milliseconds(5)
    /// etcd's own rule is critical from here on.
    static let nearlyFullPercent: Int64 = 95
    /// A member that is further behind than this is worth a line.
    static let noticeableEntries: UInt64 = 100
    /// etcd keeps this many entries for members that are behind. After that it has to send a snapshot.
    package static let keptEntries: UInt64 = 5_000
    /// etcd itself complains about more than a second between two members.
    static let clockLimit = TimeSpan.seconds(1)
    /// Longer than the usual retention of automatic compaction.
    static let compactionAge = TimeSpan.minutes(12 * 60)
    static let manyRevisions: Int64 = 10_000
    /// etcd's own log warns from this share of its open files on.
    package static let descriptorPercent = 80

    package init() {}
}

extension Thresholds {
    /// The levels from which a single measurement is a finding of a report. The user cannot change them, because
    /// recordings store their findings. Commits and round trips use etcd's alert rules.
    package enum Findings {
        /// Heartbeats are this far apart.
        package static let fsync = TimeSpan.milliseconds(100)
        /// The recorder's reads are half a second apart, so each stall of a second delays one of them by this much.
        package static let harmfulRead = TimeSpan.milliseconds(500)
        /// Shorter reads count if so many of them come within five seconds.
        package static let slowReads = (duration: TimeSpan.milliseconds(250), count: 4)
        /// A ping needs neither the member's disk nor its peers.
        package static let ping = TimeSpan.milliseconds(150)
        /// The wait of a client's calls, in a member's client statistics.
        package static let clientStall = TimeSpan.milliseconds(800)
    }
}

extension Thresholds {
    /// The levels from which trouble that comes and goes is a problem.
    enum Recurrence {
        /// Two occurrences with this much stalled time are a problem, if they are at most `gap` apart.
        static let long = TimeSpan.milliseconds(500)
        /// A period of two minutes, as an exporter sees it that is scraped once a minute.
        static let gap = TimeSpan.seconds(200)
        /// Shorter occurrences must be this frequent.
        static let frequent = (count: 3, window: TimeSpan.minutes(1))

        /// A problem stays for three of its periods.
        static func kept(period: TimeSpan) -> TimeSpan { (period * 3).clamped(to: .minutes(1) ... .minutes(6)) }
    }

    /// A shorter wait is not a stall.
    var stall: TimeSpan { call * 2 }
    /// A longer backend commit is slow.
    var commit: TimeSpan { max(Self.commitStall, disk) }
}

extension Thresholds {
    package struct Mistake: Error, CustomStringConvertible {
        package let description: String
    }

    /// Reads levels such as `call=300ms,network=250ms`.
    package init(_ text: String) throws(Mistake) {
        self.init()
        for item in text.split(separator: ",") {
            let parts = item.split(separator: "=").map { $0.filter { !$0.isWhitespace }.lowercased() }
            guard parts.count == 2, let level = Written.milliseconds(parts[1]).map(TimeSpan.milliseconds),
                level > .zero, level <= .minutes(60)
            else { throw Mistake(description: "\"\(item)\" is not a level from 1ms to 1h, such as call=300ms") }
            switch parts[0] {
            case "call": call = level
            case "disk": disk = level
            case "network": network = level
            default: throw Mistake(description: "\"\(parts[0])\" is not call, disk or network")
            }
        }
    }
}
