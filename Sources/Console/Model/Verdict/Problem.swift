/// Something that is wrong with a cluster now: the cause, and the fix.
package struct Problem: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case unanswered
        /// The cluster answers, and does not accept the console's login.
        case loginRefused
        /// Too few voters work together.
        case noQuorum
        /// Enough voters run, and have no leader.
        case noLeader
        /// Alarms.
        case corrupt, noSpace, otherAlarm(String)
        /// Down, hung or paused.
        case down(MemberID)
        case cutOff(MemberID)
        /// Members that do not answer here, and no other member reports whether they work.
        case unseen
        /// Works with its peers, and does not respond to this console.
        case unreachable(MemberID)
        case nearlyFull(MemberID)
        case behind(MemberID)
        case versions
        case badRelease
        case clocks
        case neverCompacted
        /// A member that was added.
        case notStarted(MemberID), caughtUp(MemberID)
        case noRights
        case behindProxy
        /// A check has failed for these members.
        case check(Check.Topic, [MemberID])
        /// Found by a rule over the last minutes.
        case alert(Alert.Rule, String?)
    }

    package enum Severity: Int, Hashable, Comparable, Sendable {
        /// Good to know. Nothing has to be done.
        case note
        case warning
        /// Clients feel it now, or data are in danger.
        case critical

        package static func < (a: Severity, b: Severity) -> Bool { a.rawValue < b.rawValue }
    }

    /// The start of the cause of a partition. The rest names its sides.
    package static let splitText = "The network is split. "

    package var kind: Kind
    package var severity: Severity
    /// A member, a certificate or several members. nil: the cluster as a whole.
    package var subject: String?
    package var since: Moment?
    /// One or two sentences each.
    package var cause: String
    package var remedy: String
    /// It counts earlier occurrences, and the cluster may work at this moment.
    package var isRecurring: Bool = false
    /// The sentences at the end of `cause` that quote the members' logs.
    package var quotes: [String] = []
    /// The command that shows more of it, which `remedy` has too.
    package var furtherLook: String?
    /// A member has logged a fatal error. That is not a planned absence, so its alert comes sooner.
    package var needsRepair: Bool = false

    package init(_ kind: Kind, _ severity: Severity, subject: String? = nil, since: Moment? = nil, cause: String, remedy: String) {
        self.kind = kind
        self.severity = severity
        self.subject = subject
        self.since = since
        self.cause = cause
        self.remedy = remedy
    }

    package init(_ alert: Alert) {
        self.init(
            .alert(alert.rule, alert.subject), alert.severity == .critical ? .critical : .warning, subject: alert.subject, since: alert.since, cause: alert.reason,
            remedy: alert.remedy)
        isRecurring = alert.isRecurring == true
    }
}

extension Problem.Kind {
    /// The rule under which alerts, the exporter and scripts know it. nil: only its symptom has an alert.
    package var rule: Alert.Rule? {
        switch self {
        case .unanswered, .loginRefused, .caughtUp, .noRights, .behindProxy, .unreachable: nil
        case .noQuorum: .insufficientMembers
        case .noLeader, .cutOff: .noLeader
        case .corrupt, .noSpace, .otherAlarm: .alarm
        case .down: .membersDown
        case .unseen: .membersUnseen
        case .nearlyFull: .databaseNearQuota
        case .behind: .memberBehind
        case .versions: .versions
        case .badRelease: .badRelease
        case .clocks: .clocks
        case .neverCompacted: .neverCompacted
        case .notStarted: .notStarted
        case .check(let topic, _): topic.rule
        case .alert(let rule, _): rule
        }
    }
}

extension Check.Topic {
    var rule: Alert.Rule {
        switch self {
        case .clusters: .twoClusters
        case .endpoints: .unknownEndpoint
        case .revisions, .hashes, .users: .dataDiffer
        case .connections, .login, .reads, .commits: .notServing
        case .descriptors: .descriptors
        case .answers: .answersLost
        case .progress: .memberBehind
        case .links: .linkDown
        case .clientCertificates, .peerCertificates: .certificateExpires
        case .restarts: .restarts
        }
    }
}
