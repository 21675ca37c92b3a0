import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// Every combination of evidence about one member of three, and the verdict that follows.
@Suite struct VerdictTests {
    private static let now = Moment(milliseconds: 1_763_923_327_000)
    private static func ago(_ milliseconds: Int64) -> Moment { now.earlier(by: .milliseconds(milliseconds)) }

    // MARK: The evidence

    private enum Connection: CaseIterable { case pending, answers, refused, silent }
    /// The last answer to Status.
    private enum Report: CaseIterable { case leads, leadsOldTerm, follows, hasLeaderUnnamed, lacksLeader, nothing, old }
    /// The leader's metrics about the member; without a leader those of n2.
    private enum Contact: CaseIterable { case missing, old, receives, briefPause, quiet, quietAndDisconnected }
    /// The reports of the two other members.
    private enum Others: CaseIterable { case haveLeader, lackLeader, areSilent }

    private struct Case: CustomStringConvertible {
        var connection: Connection
        var report: Report
        var contact: Contact
        var others: Others
        var description: String { "\(connection), \(report), \(contact), others \(others)" }
    }

    /// Three members that have not been asked yet.
    private static var members: [MemberState] {
        ([1, 2, 3] as [MemberID]).map { MemberState(id: $0, name: "n\($0.rawValue)", endpoint: "") }
    }

    private static func verdict(_ members: [MemberState]) -> ClusterVerdict {
        ClusterState(name: "c", kind: .attached, members: members).verdict(at: now)
    }

    private static func verdict(_ item: Case) -> ClusterVerdict {
        var members = members
        let silence = Presence.unknown(since: ago(5_000), reason: "no answer")
        for index in 0..<2 {
            switch item.others {
            case .haveLeader: members[index].report(index == 0 ? .leader : .follower, term: 7, at: ago(500))
            case .lackLeader: members[index].report(.follower, hearsLeader: false, term: 7, at: ago(500))
            case .areSilent: break
            }
            members[index].presence = item.others == .areSilent ? silence : .answers
        }
        switch item.connection {
        case .pending: break
        case .answers: members[2].presence = .answers
        case .refused:
            members[2].presence = .down(since: ago(5_000), reason: "connection refused")
            members[2].refusesWhileLinked = true
        case .silent: members[2].presence = silence
        }
        switch item.report {
        case .leads: members[2].report(.leader, term: 8, at: ago(500))
        case .leadsOldTerm: members[2].report(.leader, term: 6, at: ago(500))
        case .follows: members[2].report(.follower, term: 7, at: ago(500))
        case .hasLeaderUnnamed: (members[2].hearsLeader, members[2].refusal) = (true, "permission denied")
        case .lacksLeader: members[2].report(.unknown, hearsLeader: false, term: 9, at: ago(500))
        case .nothing: break
        case .old: members[2].report(.follower, term: 7, at: ago(60_000))
        }
        func contact(_ isConnected: Bool, quiet: Int64, _ age: Int64 = 1_000) {
            let peer = PeerContact(id: 3, isConnected: isConnected, quietMilliseconds: quiet, at: ago(age))
            members[item.others == .haveLeader ? 0 : 1].peers = [peer]
        }
        switch item.contact {
        case .missing: break
        case .old: contact(false, quiet: 60_000, 60_000)
        case .receives: contact(true, quiet: 0)
        case .briefPause: contact(true, quiet: 900)
        case .quiet: contact(true, quiet: 30_000)
        case .quietAndDisconnected: contact(false, quiet: 30_000)
        }
        return verdict(members)
    }

    // MARK: The table

    /// What shows a state.
    private enum Ground {
        /// The calls from this machine, which have no response, or no report.
        case calls
        /// The member does not respond, and the others' metrics suggest why.
        case peersOnAbsence
        /// The member states it. Status does not say since when.
        case ownReport
        /// The member responds, and the others contradict it. Nothing says since when.
        case peersOnReport

        func basis(_ item: Case) -> Basis {
            // An absence has a beginning only after a response.
            let hasResponded = item.report != .nothing
            return switch self {
            case .calls: Basis(.probe, isInferred: false, isBeginningSeen: hasResponded)
            case .peersOnAbsence: Basis(.peers, isInferred: true, isBeginningSeen: hasResponded)
            case .ownReport: Basis(.probe, isInferred: false, isBeginningSeen: false)
            case .peersOnReport: Basis(.peers, isInferred: true, isBeginningSeen: false)
            }
        }
    }

    /// The first row that matches counts. nil matches everything.
    private struct Row {
        var connection: Connection?
        var reports: [Report]?
        var contacts: [Contact]?
        var others: Others?
        var state: MemberCondition
        var by: Ground
        /// `state` is then only its standing.
        var isStopping = false

        func matches(_ item: Case) -> Bool {
            connection.map { $0 == item.connection } ?? true && reports.map { $0.contains(item.report) } ?? true && contacts.map { $0.contains(item.contact) } ?? true
                && others.map { $0 == item.others } ?? true
        }
    }

    private static let sampled: [Report] = [.leads, .leadsOldTerm, .follows, .lacksLeader, .old]
    private static let connected: [Contact] = [.receives, .briefPause, .quiet]

    private static let table: [Row] = [
        Row(connection: .pending, state: .starting, by: .calls),
        // It has just closed its port, and a peer is still connected to it.
        Row(
            connection: .refused, reports: sampled, contacts: connected, others: .haveLeader, state: .down,
            by: .peersOnAbsence, isStopping: true),
        Row(
            connection: .refused, reports: sampled, contacts: connected, others: .lackLeader, state: .down,
            by: .peersOnAbsence, isStopping: true),
        Row(connection: .refused, state: .down, by: .calls),
        // Nothing comes from here: the others decide.
        Row(connection: .silent, contacts: [.receives], others: .haveLeader, state: .unreachable, by: .peersOnAbsence),
        Row(connection: .silent, contacts: [.receives], others: .lackLeader, state: .unreachable, by: .peersOnAbsence),
        Row(connection: .silent, contacts: [.quiet], others: .haveLeader, state: .hung, by: .peersOnAbsence),
        Row(connection: .silent, contacts: [.quiet], others: .lackLeader, state: .hung, by: .peersOnAbsence),
        Row(
            connection: .silent, contacts: [.quietAndDisconnected], others: .haveLeader,
            state: .down, by: .peersOnAbsence),
        Row(
            connection: .silent, contacts: [.quietAndDisconnected], others: .lackLeader,
            state: .down, by: .peersOnAbsence),
        Row(connection: .silent, state: .unknown, by: .calls),
        // Its last answer is old: the same as silence.
        Row(
            connection: .answers, reports: [.old], contacts: [.receives], others: .haveLeader,
            state: .unreachable, by: .peersOnAbsence),
        Row(
            connection: .answers, reports: [.old], contacts: [.receives], others: .lackLeader,
            state: .unreachable, by: .peersOnAbsence),
        Row(
            connection: .answers, reports: [.old], contacts: [.quiet], others: .haveLeader,
            state: .hung, by: .peersOnAbsence),
        Row(
            connection: .answers, reports: [.old], contacts: [.quiet], others: .lackLeader,
            state: .hung, by: .peersOnAbsence),
        Row(
            connection: .answers, reports: [.old], contacts: [.quietAndDisconnected], others: .haveLeader,
            state: .down, by: .peersOnAbsence),
        Row(
            connection: .answers, reports: [.old], contacts: [.quietAndDisconnected], others: .lackLeader,
            state: .down, by: .peersOnAbsence),
        Row(connection: .answers, reports: [.old], state: .unknown, by: .calls),
        // A newer term wins.
        Row(connection: .answers, reports: [.leads], state: .leader, by: .ownReport),
        Row(connection: .answers, reports: [.leadsOldTerm], others: .haveLeader, state: .cutOff, by: .peersOnReport),
        Row(connection: .answers, reports: [.leadsOldTerm], state: .leader, by: .ownReport),
        Row(connection: .answers, reports: [.lacksLeader], others: .haveLeader, state: .cutOff, by: .peersOnReport),
        Row(connection: .answers, reports: [.lacksLeader], state: .noLeader, by: .ownReport),
        // Heartbeats reach it, and its answers do not reach the leader.
        Row(
            connection: .answers, contacts: [.quiet, .quietAndDisconnected], others: .haveLeader,
            state: .cutOff, by: .peersOnReport),
        // It answers, and says nothing.
        Row(connection: .answers, reports: [.nothing], state: .starting, by: .calls),
        Row(connection: .answers, reports: [.follows], state: .follower, by: .ownReport),
        Row(connection: .answers, reports: [.hasLeaderUnnamed], state: .answers, by: .ownReport),
    ]

    @Test func everyCombinationIsInTheTable() throws {
        var count = 0
        for connection in Connection.allCases {
            for report in Report.allCases {
                for contact in Contact.allCases {
                    for others in Others.allCases {
                        let item = Case(connection: connection, report: report, contact: contact, others: others)
                        let row = try #require(Self.table.first { $0.matches(item) }, "\(item)")
                        let found = Self.verdict(item).members[2]
                        #expect(found.standing == row.state, "\(item)")
                        #expect(found.state == (row.isStopping ? .stopping : row.state), "\(item)")
                        #expect(found.basis == row.by.basis(item), "\(item)")
                        count += 1
                    }
                }
            }
        }
        #expect(count == 504)
    }

    // MARK: The leader

    @Test func aLeaderWithAClosedPortLeadsWhileItsFollowersSaySo() {
        var members = Self.members
        members[0].presence = .down(since: Self.now, reason: "connection refused")
        // The followers name it.
        (members[0].role, members[0].term) = (.leader, 7)
        for index in 1..<3 {
            members[index].presence = .answers
            members[index].report(.follower, term: 7, at: Self.now)
        }
        #expect(Self.verdict(members).leadership == .member(1))
        for index in 1..<3 { members[index].hearsLeader = false }
        #expect(Self.verdict(members).leadership == .none(reportedBy: ["n2", "n3"]))
    }

    // MARK: The moment of the failure

    /// The leader and the third member stopped 3 s ago. Their last answers are from before that.
    @Test func membersThatFellSilentDoNotVouchForALeader() {
        var members = Self.members
        for index in 0..<3 {
            members[index].presence = .answers
            members[index].report(.follower, hearsLeader: index > 0, term: 7, at: Self.ago(index > 0 ? 3_000 : 100))
        }
        let verdict = Self.verdict(members)
        #expect(verdict.leadership == .none(reportedBy: ["n1"]) && verdict[1]?.state == .noLeader)
    }

    /// The leader's metrics were read before the member stopped, and after. The data that came between the two may be older than its end.
    @Test func dataFromBeforeTheSilenceProveNothing() {
        func state(comparedWith: Int64) -> MemberCondition? {
            var members = Self.members
            for index in 0..<2 {
                members[index].presence = .answers
                members[index].report(index == 0 ? .leader : .follower, term: 7, at: Self.now)
            }
            members[2].presence = .unknown(since: Self.ago(5_000), reason: "no answer")
            members[0].peers = [
                PeerContact(
                    id: 3, isConnected: true, quietMilliseconds: 0, comparedWith: Self.ago(comparedWith),
                    at: Self.ago(100))
            ]
            return Self.verdict(members)[3]?.state
        }
        #expect(state(comparedWith: 6_000) == .unknown)
        #expect(state(comparedWith: 4_000) == .unreachable)
    }

    // MARK: The quorum

    private enum Voter: CaseIterable { case works, isDown, isUnknown }

    private static func quorum(_ voters: [(id: MemberID, state: Voter)], isLed: Bool) -> Quorum {
        var quorum = Quorum()
        quorum.isLed = isLed
        for voter in voters {
            quorum.voters.insert(voter.id)
            if voter.state == .works { quorum.working.insert(voter.id) }
            if voter.state == .isUnknown { quorum.unknown.insert(voter.id) }
        }
        return quorum
    }

    /// Whether a majority works by what is known: the definition, counted anew for every combination of up to five voters.
    @Test func changesAreJudgedByWhoIsLeft() {
        for size in 1...5 {
            for code in 0..<Int((0..<size).reduce(1) { product, _ in product * 3 }) {
                var rest = code
                let voters = (0..<size).map { index -> (id: MemberID, state: Voter) in
                    defer { rest /= 3 }
                    return (MemberID(UInt64(index + 1)), Voter.allCases[rest % 3])
                }
                let quorum = Self.quorum(voters, isLed: true)
                func isSafe(_ list: [(id: MemberID, state: Voter)], of count: Int) -> Bool { list.count { $0.state == .works } >= count / 2 + 1 }
                for victim in voters {
                    let others = voters.filter { $0.id != victim.id }
                    #expect(quorum.after { $0.remove(victim.id) }.facts.holds == isSafe(others, of: size - 1), "remove \(victim) of \(voters)")
                    #expect(quorum.after { $0.stop(victim.id) }.facts.holds == isSafe(others, of: size), "stop \(victim) of \(voters)")
                }
                #expect(quorum.after { $0.add(99) }.facts.holds == isSafe(voters, of: size + 1), "add to \(voters)")
                #expect(quorum.after { $0.promote(99, works: true) }.facts.holds == isSafe(voters + [(99, .works)], of: size + 1), "promote in \(voters)")
            }
        }
    }

    @Test func aPartitionLeavesTheLargestGroup() {
        let quorum = Self.quorum((1...5).map { (MemberID($0), .works) }, isLed: true)
        func together(_ faults: [Fault]) -> Int { quorum.after { $0.apply(faults) }.together }
        #expect(together([]) == 5)
        #expect(together([.partition([[1, 2], [3, 4]])]) == 5, "5 keeps its links to both groups, and can lead them")
        #expect(together([.partition([[1, 2], [3, 4, 5]])]) == 3)
        #expect(together([.isolate(1), .pause(2)]) == 3)
        #expect(together([.cut(from: 1, to: 2)]) == 5, "3 can lead both")
        #expect(together([.cut(from: 1, to: 2), .isolate(3), .pause(4), .kill(5)]) == 1)
        #expect(together([.disk(1, .stuck), .disk(2, .slow(milliseconds: 20)), .clock(3, .jump(milliseconds: 9))]) == 4)
    }
}

extension MemberState {
    /// Takes a response to Status.
    fileprivate mutating func report(_ role: Role, hearsLeader: Bool = true, term: Term, at: Moment) {
        (self.role, self.hearsLeader, self.term, sampledAt) = (role, hearsLeader, term, at)
    }
}
