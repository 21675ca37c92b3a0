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
        case slowCalls = "quarterdeckSlowCalls"
        case slowMember = "quarterdeckSlowMember"
        case refusedCalls = "quarterdeckCallsRefused"
        case recurring = "quarterdeckRecurringTrouble"
        // Symptoms, whatever their cause. `slowCalls` is one too.
        case noAnswer = "quarterdeckNoAnswer"
        case writesFail = "quarterdeckWritesFail"
        case unhealthy = "quarterdeckUnhealthy"

        package var isAboutSpeed: Bool { [.slowFsync, .slowCommit, .slowPeers, .slowCalls, .slowMember].contains(self) }

        /// Whether it needs metrics over time, so that it belongs to `ClusterState.metricAlerts`.
        package var needsMetrics: Bool {
            switch self {
            case .leaderChanges, .failedProposals, .refusedCalls, .databaseGrows, .fragmentedDatabase, .backup: true
            default: isAboutSpeed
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
    /// True: it counts earlier occurrences, and the cluster may work at this moment.
    package var isRecurring: Bool?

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

/// The time in which a certificate is valid.
package struct CertificateDates: Hashable, Codable, Sendable {
    /// `n1's certificate`.
    package var subject: String
    package var notBefore: Moment
    package var notAfter: Moment

    package init(subject: String, notBefore: Moment, notAfter: Moment) {
        (self.subject, self.notBefore, self.notAfter) = (subject, notBefore, notAfter)
    }

    package func isValid(at now: Moment) -> Bool { notBefore <= now && now < notAfter }

    /// A month ahead, and a week; later for certificates that live so short that they are renewed later than that.
    package func alert(at now: Moment) -> Alert? {
        let (left, life, day) = (notAfter.since(now).milliseconds, max(0, notAfter.since(notBefore).milliseconds), Int64(86_400_000))
        guard left < min(30 * day, life / 4) || now < notBefore else { return nil }
        let reason =
            now < notBefore
            ? "is not valid yet, by this machine's clock"
            : left > 0 ? "expires in \(Format.age(milliseconds: left))" : "has expired"
        return Alert(
            .certificateExpires, left < min(7 * day, life / 10) || now < notBefore ? .critical : .warning,
            subject: subject, since: now, reason: "\(subject) \(reason).",
            remedy: now < notBefore ? "Compare this machine's clock with that of the issuer." : renewal)
    }

    /// New leaf certificates do not help if their authority expires. Recordings have only the subject.
    private var renewal: String {
        if subject.hasPrefix("the CA certificate") {
            return "Renew the CA certificate, give it to all members and clients, and restart them."
        }
        if subject.contains("'s intermediate ") { return "Renew it, and replace it in each chain that has it." }
        return "Renew it with the tool that issued it, and restart the programs that use it."
    }
}
