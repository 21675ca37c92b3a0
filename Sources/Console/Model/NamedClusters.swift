import Base

/// A cluster from the configuration, as the Clusters page shows it.
public struct NamedCluster: Hashable, Sendable {
    public var name: String
    public var endpoints: [String]
    public var colour: ClusterColour?
    /// The write mode in which it opens.
    public var mode: WriteMode
    public var isProduction: Bool
    public var user: String?
    /// Whether the person has to type the password, since no command prints it.
    public var asksPassword: Bool
    /// The error in its file, with the line. nil: it can be opened.
    public var fault: String?
    /// The state at the last answer. nil: there has been no answer yet.
    public var sight: ClusterSight?
    /// The time and reason since which no member answers. nil: a member answers, or none was polled yet.
    public var silence: ClusterSilence?
    /// The first look from this machine that found the trouble in `health`. nil: there is none.
    public var troubleSince: Moment?

    public init(
        name: String, endpoints: [String] = [], colour: ClusterColour? = nil, mode: WriteMode = .ask, isProduction: Bool = false, user: String? = nil, asksPassword: Bool = false
    ) {
        self.name = name
        self.endpoints = endpoints
        self.colour = colour
        self.mode = mode
        self.isProduction = isProduction
        self.user = user
        self.asksPassword = asksPassword
    }
}

/// The verdict on a named cluster, in one line. The page of all clusters and `clusters --alerts` show it.
package struct ClusterHealth: Hashable, Sendable {
    /// From the best to the worst. A cluster that cannot be judged may be in any state, so it is worse than one with a warning.
    package enum Status: String, CaseIterable, Sendable { case ok, warning, unknown, critical }

    package var status: Status
    /// The worst problem, why nothing is known, or what was not checked. Empty: every claim holds.
    package var text: String
    /// Stays the same while the trouble does, whatever its figures are.
    package var identity: String

    package init(status: Status, text: String, identity: String) {
        (self.status, self.text, self.identity) = (status, text, identity)
    }

    package var rank: Int { Status.allCases.firstIndex(of: status) ?? 0 }
}

extension NamedCluster {
    /// nil: the cluster has not been polled yet.
    package var health: ClusterHealth? {
        if let fault { return ClusterHealth(status: .unknown, text: "Its file cannot be used: \(fault)", identity: "file") }
        if let silence { return ClusterHealth(status: .unknown, text: "No answer: \(silence.reason)", identity: "silence") }
        guard let sight else { return nil }
        if let worst = sight.worst { return ClusterHealth(status: sight.isUrgent ? .critical : .warning, text: worst.cause, identity: "\(worst.kind)") }
        guard sight.refusal != nil || sight.quorum != .holds else {
            if let text = sight.health?.silence { return ClusterHealth(status: .unknown, text: text, identity: "voters") }
            return ClusterHealth(status: .ok, text: sight.health?.gapTexts.first ?? "", identity: "")
        }
        if sight.refusal == ServiceError.userEmpty.message {
            let text: String = "Log in to see its state."
            return ClusterHealth(status: .unknown, text: text, identity: "refusal")
        }
        let text = sight.refusal.map { "It answers, and does not show its state: \($0)" } ?? "It answers, and its quorum is not known."
        return ClusterHealth(status: .unknown, text: text, identity: "refusal")
    }
}

/// The state of a cluster at one time.
public struct ClusterSight: Hashable, Sendable {
    public enum Leader: Hashable, Sendable {
        case member(String)
        /// The members report that there is a leader, but not which.
        case unnamed
        /// The members that answer have no leader.
        case nobody
        case unknown
    }

    /// Whether a majority of the voters works together.
    public enum Quorum: Hashable, Sendable { case holds, missing, unknown }

    public var at: Moment
    public var leader: Leader
    public var quorum: Quorum
    /// Members that answer and work.
    public var answering: Int
    /// nil: the list of members could not be read.
    public var members: Int?
    /// nil: not reported.
    public var alarms: [String]?
    /// Of the member with the largest database.
    public var databaseBytes: Int64?
    /// nil: not reported, as by servers before 3.6.
    public var quotaBytes: Int64?
    public var version: String?
    /// Each with its fix, the most urgent first.
    public var problems: [String] = []
    /// The most urgent problem.
    package var worst: Problem?
    /// nil: the members are not known.
    package var health: Health?
    /// The endpoints of its file that did not respond, each with the reason.
    package var silentEndpoints: [String] = []
    /// Whether clients notice the most urgent problem.
    public var isUrgent = false
    /// The reason why the members answer but do not report everything: the user lacks a permission, or has not logged in.
    public var refusal: String?

    public init(at: Moment, leader: Leader = .unknown, quorum: Quorum = .unknown, answering: Int = 0, members: Int? = nil) {
        self.at = at
        self.leader = leader
        self.quorum = quorum
        self.answering = answering
        self.members = members
    }
}

extension ClusterSight {
    package var quotaPercent: Int64? { quotaBytes.flatMap { quota in quota > 0 ? databaseBytes.map { $0 * 100 / quota } : nil } }

    /// `1.2G 60%`. nil: no member reports its size.
    package var databaseText: String? { databaseBytes.map { Format.shortBytes($0) + (quotaPercent.map { " \($0)%" } ?? "") } }
}

public struct ClusterSilence: Hashable, Sendable {
    public var since: Moment
    public var reason: String

    public init(since: Moment, reason: String) {
        self.since = since
        self.reason = reason
    }
}

/// The colour that marks a cluster. The theme defines how it looks.
public enum ClusterColour: String, CaseIterable, Hashable, Codable, Sendable {
    case red, orange, yellow, green, cyan, blue, purple, grey
}

extension WriteMode {
    /// The notation in files and flags.
    public var written: String {
        switch self {
        case .readOnly: "read-only"
        case .ask: "ask"
        case .readWrite: "read-write"
        }
    }

    public init?(written text: String) {
        switch Spelling.folded(text) {
        case "readonly", "ro": self = .readOnly
        case "ask": self = .ask
        case "readwrite", "rw": self = .readWrite
        default: return nil
        }
    }
}

public enum ClusterNews: Hashable, Sendable {
    /// Sorted by name.
    case list([NamedCluster])
    /// The reason why the list of clusters cannot be read.
    case unreadable(String)
}
