/// The result of one check of a cluster. Claims are made of these.
package struct Check: Hashable, Codable, Sendable {
    package enum Topic: String, CaseIterable, Hashable, Codable, Sendable {
        /// All endpoints that answer belong to one cluster.
        case clusters
        /// Each given endpoint leads to a member, and each member was identified.
        case endpoints
        case revisions, hashes
        /// The members have the same revision of their users and roles.
        case users
        /// Each client port accepts a new connection, with its whole chain of certificates.
        case connections
        /// The cluster accepts the observer's login.
        case login
        /// Each voter serves a linearizable read.
        case reads
        /// An entry that a member proposes is committed.
        case commits
        /// Each member applies what is committed.
        case progress
        case links
        case clientCertificates, peerCertificates
        /// No member restarts again and again.
        case restarts
        /// No member is near its limit of open files.
        case descriptors
        /// Each question that a member has answered before is still answered.
        case answers
    }

    package enum State: String, Hashable, Codable, Sendable {
        case holds
        /// The evidence is missing, and more time will not bring it.
        case unchecked
        /// The next seconds will decide it.
        case open
        case fails
    }

    package var topic: Topic
    package var state: State
    /// The members that it concerns. For data that differ: those that differ from a majority, if there is one.
    package var members: [MemberID]
    /// The evidence or the cause, as a clause. For `unchecked` and `open`, the reason.
    package var text: String
    /// When the evidence was read.
    package var at: Moment

    fileprivate var lacksAnswer: Bool { state == .unchecked || state == .fails && topic == .answers }

    package init(_ topic: Topic, _ state: State, _ members: [MemberID], _ text: String, at: Moment) {
        self.topic = topic
        self.state = state
        self.members = members
        self.text = text
        self.at = at
    }
}

/// The results of the observer's last round. Each topic has a result for each member that it applies to.
package struct ClusterChecks: Hashable, Codable, Sendable {
    /// A round counts for this long. The slowest observer makes one in 30 s.
    package static let lifetime: TimeSpan = .minutes(1)
    /// A recording cannot bring more than this. A cluster of 9 with every link broken has fewer.
    private static let maxCount = 256

    /// The end of the round. nil: the first round has not ended yet.
    package var at: Moment?
    package var list: [Check]
    /// Those of the members and of this client, with their last known dates.
    package var certificates: [CertificateDates]

    package init(at: Moment? = nil, list: [Check] = [], certificates: [CertificateDates] = []) {
        self.at = at
        self.list = list
        self.certificates = certificates
    }

    /// The reason of every check while the nodes' time is slow or held.
    package static let slowMotionReason = "the nodes run in slow motion"
    package var isSuspended: Bool { list.first?.text == Self.slowMotionReason }

    package var isDecided: Bool { at != nil && !list.contains { $0.state == .open } }
    package var failures: [Check] { list.filter { $0.state == .fails } }

    package func isCurrent(at now: Moment) -> Bool { at.map { now.since($0) <= ClusterChecks.lifetime } ?? false }

    /// The results that count now. Without a recent round, no topic is checked.
    package func current(at now: Moment) -> [Check] {
        guard let at else { return Check.Topic.allCases.map { Check($0, .open, [], "no answer yet", at: now) } }
        guard !isCurrent(at: now) else { return list }
        let reason = "the last check is \(Format.age(now.since(at))) old"
        return Check.Topic.allCases.map { Check($0, .unchecked, [], reason, at: at) }
    }

    /// These members have come back since the round began, so the next round will check them.
    package func reopened(for members: Set<MemberID>) -> ClusterChecks {
        var checks = self
        for place in list.indices
        where list[place].lacksAnswer && !members.isDisjoint(with: list[place].members) {
            (checks.list[place].state, checks.list[place].text) = (.open, "a member has just come back")
        }
        return checks
    }

    /// For recordings: without the evidence of what holds, which would fill most of the file.
    package var exceptions: ClusterChecks {
        let due = certificates.filter { $0.alert(at: at ?? $0.notBefore) != nil }
        return ClusterChecks(at: at, list: list.filter { $0.state != .holds }, certificates: due)
    }

    /// Stays the same while only times and figures change.
    package var outline: ClusterChecks {
        let never = Moment(milliseconds: 0)
        return ClusterChecks(list: exceptions.list.map { Check($0.topic, $0.state, $0.members, "", at: never) })
    }

    package var bounded: ClusterChecks {
        ClusterChecks(
            at: at?.bounded,
            list: list.prefix(ClusterChecks.maxCount).map {
                Check($0.topic, $0.state, $0.members, $0.text, at: $0.at.bounded)
            },
            certificates: certificates.prefix(ClusterChecks.maxCount).map {
                CertificateDates(
                    subject: $0.subject, notBefore: $0.notBefore.bounded, notAfter: $0.notAfter.bounded)
            })
    }
}

extension Check.Topic {
    /// The topic as a plural noun, for "Not checked:".
    package var noun: String {
        switch self {
        case .clusters: "cluster IDs"
        case .endpoints: "member IDs"
        case .revisions: "revisions"
        case .hashes: "hashes"
        case .users: "users and roles"
        case .connections: "new connections"
        case .login: "logins"
        case .reads: "reads"
        case .commits: "commits"
        case .progress: "applied entries"
        case .links: "links"
        case .clientCertificates: "client certificates"
        case .peerCertificates: "peer certificates"
        case .restarts: "restarts"
        case .descriptors: "open files"
        case .answers: "answers"
        }
    }

    package var claim: Claim.Kind {
        switch self {
        case .clusters, .endpoints: .identity
        case .revisions, .hashes, .users: .data
        case .connections, .login, .reads, .commits, .progress, .answers: .service
        case .links: .links
        case .clientCertificates, .peerCertificates, .restarts: .restart
        case .descriptors: .room
        }
    }
}
