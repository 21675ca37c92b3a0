import QuarterdeckLedger

/// A condition that needs attention, by etcd's own alert rules.
public struct Alert: Hashable, Codable, Sendable {
    /// The names of etcd's rules (contrib/mixin), where etcd has a rule for the condition.
    public enum Rule: String, CaseIterable, Hashable, Codable, Sendable {
        case noLeader = "etcdNoLeader"
        case insufficientMembers = "etcdInsufficientMembers"
        case membersDown = "etcdMembersDown"
        case leaderChanges = "etcdHighNumberOfLeaderChanges"
        case failedProposals = "etcdHighNumberOfFailedProposals"
        case slowFsync = "etcdHighFsyncDurations"
        case slowCommit = "etcdHighCommitDurations"
        case slowPeers = "etcdMemberCommunicationSlow"
        case databaseNearQuota = "etcdDatabaseQuotaLowSpace"
        case databaseGrows = "etcdExcessiveDatabaseGrowth"
        case fragmentedDatabase = "etcdDatabaseHighFragmentationRatio"
        case alarm = "etcdAlarm"
        case certificateExpires = "etcdCertificateExpiration"
        // Not among etcd's rules.
        case backup = "quarterdeckBackup"
        case membersUnseen = "quarterdeckMembersUnseen"
        case memberBehind = "quarterdeckMemberBehind"
        case notStarted = "quarterdeckMemberNotStarted"
        case versions = "quarterdeckVersionsDiffer"
        case badRelease = "quarterdeckBadRelease"
        case clocks = "quarterdeckClocksDiffer"
        case neverCompacted = "quarterdeckNeverCompacted"
        case twoClusters = "quarterdeckTwoClusters"
        case unknownEndpoint = "quarterdeckUnknownEndpoint"
        case dataDiffer = "quarterdeckDataDiffer"
        case notServing = "quarterdeckMemberNotServing"
        case linkDown = "quarterdeckLinkDown"
        case restarts = "quarterdeckMemberRestarts"
        case descriptors = "quarterdeckOpenFilesNearLimit"
        case answersLost = "quarterdeckAnswersLost"

        /// Whether `ClusterState.problems` shows the condition from its first moment. The other rules need several minutes of samples.
        public var isSeenAtOnce: Bool {
            switch self {
            case .noLeader, .insufficientMembers, .membersDown, .alarm, .databaseNearQuota, .membersUnseen, .memberBehind, .notStarted, .versions, .badRelease, .clocks,
                .neverCompacted, .twoClusters, .unknownEndpoint, .dataDiffer, .notServing, .linkDown, .restarts,
                .descriptors, .answersLost:
                true
            case .leaderChanges, .failedProposals, .slowFsync, .slowCommit, .slowPeers, .databaseGrows, .fragmentedDatabase, .certificateExpires, .backup: false
            }
        }
    }

    public enum Severity: String, Hashable, Comparable, Codable, Sendable {
        case warning, critical
        public static func < (a: Severity, b: Severity) -> Bool { a == .warning && b == .critical }
    }

    public var rule: Rule
    public var severity: Severity
    /// A member or a certificate. nil: the whole cluster.
    public var subject: String?
    public var since: Moment
    /// One sentence each.
    @Masked public var reason: String
    @Masked public var remedy: String

    public init(_ rule: Rule, _ severity: Severity, subject: String? = nil, since: Moment, reason: String, remedy: String) {
        self.rule = rule
        self.severity = severity
        self.subject = subject
        self.since = since
        self.reason = reason
        self.remedy = remedy
    }

    /// Whether both report the same condition of the same subject, whatever the figures are.
    public func isSame(as other: Alert) -> Bool { rule == other.rule && subject == other.subject }
}

/// A change of the active alerts.
public struct AlertNews: Hashable, Sendable {
    /// The most urgent first.
    public var active: [Alert]
    public var began: [Alert]
    public var ended: [Alert]
    /// Whether the terminal should ring its bell.
    public var rings: Bool

    public init(active: [Alert], began: [Alert] = [], ended: [Alert] = [], rings: Bool = false) {
        self.active = active
        self.began = began
        self.ended = ended
        self.rings = rings
    }
}

/// The state of a cluster, and the counts since the last sample.
public struct AlertSample: Hashable, Sendable {
    public struct Member: Hashable, Sendable {
        public var name: String
        public var databaseBytes: Int64?
        /// The size of the file, if that is not what the quota limits.
        public var fileBytes: Int64?
        public var usedBytes: Int64?
        public var quotaBytes: Int64?
        public var fsync: LatencyHistogram?
        public var commit: LatencyHistogram?
        public var roundTrip: LatencyHistogram?
        public var leaderChanges = 0
        public var failedProposals = 0

        public init(name: String) { self.name = name }
    }

    public struct Certificate: Hashable, Codable, Sendable {
        /// `n1's certificate`.
        public var subject: String
        public var notBefore: Moment
        public var notAfter: Moment

        public init(subject: String, notBefore: Moment, notAfter: Moment) {
            self.subject = subject
            self.notBefore = notBefore
            self.notAfter = notAfter
        }
    }

    public var at: Moment
    /// The time over which everything was counted.
    public var spanMilliseconds: Int64
    public var members: [Member]
    /// The problems at that moment, each with its start.
    package var problems: [Problem] = []
    /// Elections that the console saw.
    public var elections = 0
    public var certificates: [Certificate] = []
    /// nil: there is no backup, or its state is kept elsewhere.
    public var backup: BackupState?

    public init(at: Moment, spanMilliseconds: Int64, members: [Member]) {
        self.at = at
        self.spanMilliseconds = spanMilliseconds
        self.members = members
    }
}

/// The alert rules. Thresholds and durations are those of etcd's rules. Conditions that do not come and go (sizes, alarms, certificates) are reported at once.
/// An alert ends when the last figures are good again, even if an old minute was bad.
public enum AlertRules {
    /// The longest time that a rule looks back.
    public static let windowMilliseconds: Int64 = 21 * minute

    /// The 99th percentile of a backend commit, and of a round trip to a peer, from which on there is an alert.
    package static let commitLimitMicroseconds = 250_000, roundTripLimitMicroseconds = 150_000
    /// Unused space in smaller databases is not worth a defragmentation.
    package static let smallDatabaseBytes: Int64 = 100 << 20

    private static let minute: Int64 = 60_000
    /// An election takes a second or two. It is not a reason for an alert, even in a single look.
    private static let flickerMilliseconds: Int64 = 2_000
    /// A percentile needs at least this many measurements.
    private static let fewest = 10
    /// A slow disk manages no more writes than this in ten seconds. Then most of them have to be too slow.
    private static let fewestSlowWrites = 4

    /// - Parameters:
    ///   - window: oldest first.
    ///   - isWhole: this is a single look. Conditions that should last for minutes count after seconds.
    /// - Returns: the most urgent first.
    public static func alerts(in window: [AlertSample], isWhole: Bool = false) -> [Alert] {
        guard let now = window.last else { return [] }
        let rules = Rules(window: window, now: now, isWhole: isWhole)
        let all = rules.problems + rules.sizes + rules.latencies + rules.counts + rules.certificates + [now.backup?.alert(at: now.at)].compactMap(\.self)
        return all.enumerated().sorted { ($1.element.severity, $0.offset) < ($0.element.severity, $1.offset) }.map(\.element)
    }

    private struct Rules {
        let window: [AlertSample]
        let now: AlertSample
        let isWhole: Bool

        func recent(_ milliseconds: Int64) -> ArraySlice<AlertSample> { window[(window.firstIndex { now.at - $0.at < milliseconds } ?? window.endIndex)...] }

        /// A minute of figures at least, unless there will be no more.
        private var knowsEnough: Bool { isWhole || window.reduce(0) { $0 + $1.spanMilliseconds } >= minute }

        private func age(_ since: Moment) -> String { Format.age(milliseconds: now.at - since) }

        /// Present problems that have lasted long enough for an alert.
        var problems: [Alert] {
            now.problems.compactMap { problem in
                guard problem.severity > .note, let rule = problem.kind.rule, let since = problem.since else { return nil }
                let patience = problem.kind.patienceMilliseconds
                guard now.at - since >= (isWhole ? min(patience, AlertRules.flickerMilliseconds) : patience) else { return nil }
                return Alert(
                    rule, problem.severity == .critical ? .critical : .warning, subject: problem.subject, since: since, reason: problem.cause, remedy: problem.remedy)
            }
        }

        // MARK: Conditions that do not come and go

        var sizes: [Alert] { now.members.compactMap { growth($0) ?? holes($0) } }

        private func holes(_ member: AlertSample.Member) -> Alert? {
            guard let size = member.fileBytes ?? member.databaseBytes, let used = member.usedBytes, used > AlertRules.smallDatabaseBytes, used * 2 < size else { return nil }
            return Alert(
                .fragmentedDatabase, .warning, subject: member.name, since: now.at,
                reason: "\(member.name)'s database takes \(Format.bytes(Int(size))) of disk for \(Format.bytes(Int(used))) of data.",
                remedy: "Defragment one member after the other.")
        }

        /// The quota is used up within four hours if the database continues to grow like this. The file grows in steps, so that ten minutes are needed.
        private func growth(_ member: AlertSample.Member) -> Alert? {
            guard let size = member.databaseBytes, let quota = member.quotaBytes, size < quota else { return nil }
            let past = window.first { $0.members.contains { $0.name == member.name && $0.databaseBytes != nil } }
            guard let past, let before = past.members.first(where: { $0.name == member.name })?.databaseBytes, now.at - past.at >= 10 * minute, size > before else { return nil }
            let left = Double(quota - size) / Double(size - before) * Double(now.at - past.at)
            guard left < Double(4 * 60 * minute) else { return nil }
            return Alert(
                .databaseGrows, .warning, subject: member.name, since: past.at,
                reason:
                    "\(member.name)'s database grew by \(Format.bytes(Int(size - before))) in \(age(past.at)): its quota is used up in \(Format.age(milliseconds: Int64(left))).",
                remedy: "Find out who writes so much (view 2, Keys), and compact.")
        }

        var certificates: [Alert] { now.certificates.compactMap { $0.alert(at: now.at) } }

        // MARK: Conditions of the last minutes

        /// The 99th percentile over five minutes, if it is too high for the whole time and also in the last minute.
        private func percentile(_ name: String, _ part: KeyPath<AlertSample.Member, LatencyHistogram?>, over limit: Int, fewestSlow: Int = fewestSlowWrites) -> Int? {
            func percentile(_ milliseconds: Int64) -> Int? {
                var sum: LatencyHistogram?
                for sample in recent(milliseconds) {
                    guard let histogram = sample.members.first(where: { $0.name == name })?[keyPath: part] else { continue }
                    if sum == nil { sum = histogram } else { sum?.add(histogram) }
                }
                guard let sum, sum.total >= fewest || sum.total >= fewestSlow && sum.interpolated(0.5) > limit else { return nil }
                return sum.interpolated(0.99)
            }
            guard let whole = percentile(5 * minute), whole > limit, let last = percentile(minute), last > limit else { return nil }
            return whole
        }

        var latencies: [Alert] {
            guard knowsEnough else { return [] }
            let start = recent(5 * minute).first?.at ?? now.at
            func text(_ microseconds: Int) -> String { "\(Format.milliseconds(microseconds)) ms at the 99th percentile" }
            return now.members.flatMap { member -> [Alert] in
                var list: [Alert] = []
                if let fsync = percentile(member.name, \.fsync, over: 500_000) {
                    list.append(
                        Alert(
                            .slowFsync, fsync > 1_000_000 ? .critical : .warning, subject: member.name, since: start,
                            reason: "\(member.name)'s disk is slow: a log write takes \(text(fsync)).", remedy: "Give etcd a fast disk of its own."))
                }
                if let commit = percentile(member.name, \.commit, over: AlertRules.commitLimitMicroseconds) {
                    list.append(
                        Alert(
                            .slowCommit, .warning, subject: member.name, since: start, reason: "\(member.name)'s database is slow: a commit takes \(text(commit)).",
                            remedy: "Look at its disk, and at how much is written at once."))
                }
                if let trip = percentile(member.name, \.roundTrip, over: AlertRules.roundTripLimitMicroseconds, fewestSlow: fewest) {
                    list.append(
                        Alert(
                            .slowPeers, .warning, subject: member.name, since: start, reason: "\(member.name)'s links are slow: a round trip to its peers takes \(text(trip)).",
                            remedy: "Look at the network between the members."))
                }
                return list
            }
        }

        var counts: [Alert] {
            let recent = recent(15 * minute)
            guard let start = recent.first.map({ $0.at.advanced(byMilliseconds: -$0.spanMilliseconds) }) else { return [] }
            func sum(_ name: String, _ part: KeyPath<AlertSample.Member, Int>) -> Int { recent.reduce(0) { $0 + ($1.members.first { $0.name == name }?[keyPath: part] ?? 0) } }
            var list: [Alert] = []
            // A member forgets its count when it restarts, and the console may have missed elections.
            let changes = max(recent.reduce(0) { $0 + $1.elections }, now.members.map { sum($0.name, \.leaderChanges) }.max() ?? 0)
            if changes >= 4 {
                list.append(
                    Alert(
                        .leaderChanges, .warning, since: start, reason: "\(changes) leader changes within \(age(start)).",
                        remedy: "Look at the disks, the load and the network of the members."))
            }
            let seconds = max(1, recent.reduce(0) { $0 + $1.spanMilliseconds } / 1_000)
            for member in now.members where knowsEnough {
                let failed = sum(member.name, \.failedProposals)
                guard failed > 5 * Int(seconds) else { continue }
                list.append(
                    Alert(
                        .failedProposals, .warning, subject: member.name, since: start, reason: "\(member.name) fails \(failed / Int(seconds)) proposals a second.",
                        remedy: "Look for elections and for a lost quorum: both make proposals fail."))
            }
            return list
        }
    }
}

extension AlertSample.Certificate {
    package func isValid(at now: Moment) -> Bool { notBefore <= now && now < notAfter }

    /// A month ahead, and a week; later for certificates that live so short that they are renewed later than that.
    package func alert(at now: Moment) -> Alert? {
        let (left, life, day) = (notAfter - now, max(0, notAfter - notBefore), Int64(86_400_000))
        guard left < min(30 * day, life / 4) || now < notBefore else { return nil }
        let reason =
            now < notBefore
            ? "is not valid yet, by this machine's clock"
            : left > 0 ? "expires in \(Format.age(milliseconds: left))" : "has expired"
        return Alert(
            .certificateExpires, left < min(7 * day, life / 10) || now < notBefore ? .critical : .warning,
            subject: subject, since: now, reason: "\(subject) \(reason).",
            remedy: "Renew it (kubeadm certs renew all), and restart who uses it.")
    }
}

extension LatencyHistogram {
    /// Interpolates as Prometheus does: records are spread evenly between the bounds of their bucket. Records above the last bound count as that bound.
    fileprivate func interpolated(_ share: Double) -> Int {
        let wanted = share * Double(total)
        var below = 0.0
        for (index, count) in counts.enumerated() where count > 0 {
            if below + Double(count) >= wanted {
                guard index < boundsMicroseconds.count else { break }
                let low = index == 0 ? 0 : boundsMicroseconds[index - 1]
                return low + Int(Double(boundsMicroseconds[index] - low) * (wanted - below) / Double(count))
            }
            below += Double(count)
        }
        return boundsMicroseconds.last ?? 0
    }
}
