import Base
import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckWidgets

/// The console has attached through ssh after the trouble began.
@Suite struct LateArrivalTests {
    private static let start = Moment(milliseconds: 1_800_000_000_000)
    private static let now = start.later(by: .seconds(20))
    private static let panic = FatalLine(text: "failed to recover v3 backend from snapshot", cause: .dataDamaged)

    private static func survey(of count: Int, nodes: [Int]) -> Survey {
        var survey = Survey()
        survey.probesFromNode = true
        survey.nodes = nodes.map { "ssh://ann@cp\($0)" }
        survey.members = (1...count).map { number in
            var member = ExpectedMember(name: "cp\(number)", endpoint: "10.0.0.\(number):2379")
            member.peerURLs = ["https://10.0.0.\(number):2380"]
            member.hasNode = nodes.contains(number)
            member.dataDirectory = member.hasNode ? "/var/lib/etcd" : nil
            return member
        }
        return survey
    }

    /// The members in `silent` have never responded, and the others have no connection to them.
    private static func cluster(nodes: [Int], silent: [Int], refuses: Bool = false) -> ClusterState {
        var cluster = ClusterState(name: "cp1", kind: .attached, connection: .connected)
        cluster.survey = survey(of: 3, nodes: nodes)
        cluster.members = (1...3).map { number in
            var member = MemberState(
                id: MemberID(UInt64(number)), name: "cp\(number)", endpoint: "10.0.0.\(number):2379")
            member.peerURLs = ["https://10.0.0.\(number):2380"]
            guard !silent.contains(number) else {
                member.presence =
                    refuses
                    ? .down(since: start, reason: "connection refused")
                    : .unknown(since: start, reason: "timed out")
                return member
            }
            member.presence = .answers
            member.sampledAt = now
            member.hearsLeader = silent.count < 2
            member.role = number == 1 && silent.count < 2 ? .leader : .follower
            member.peers = silent.map {
                PeerContact(id: MemberID(UInt64($0)), isConnected: false, quietMilliseconds: nil, at: now)
            }
            return member
        }
        return cluster
    }

    private static func page(_ cluster: ClusterState) -> String {
        "\(Guide(withoutQuorum: cluster, cluster.verdict(at: now), "").parts)"
    }

    @Test(arguments: [false, true]) func oneNodesViewIsCalledSo(refuses: Bool) throws {
        let cluster = Self.cluster(nodes: [1], silent: [2, 3], refuses: refuses)
        let problems = cluster.problems(at: Self.now)
        let problem = try #require(problems.first)
        #expect(problem.cause.hasSuffix("That is the view from cp1: the others may work."))
        #expect(problem.remedy.hasSuffix("quarterdeck attach ssh://ann@cp1 ssh://ann@cp2 ssh://ann@cp3"))
        #expect(!problems.contains { $0.kind == .noQuorum } && !Self.page(cluster).contains("--force-new-cluster"))
        #expect(cluster.verdict(at: Self.now).members.map(\.state) == [.noLeader, .unknown, .unknown])
        #expect(problems.count == 1 && problem.cause.contains("refuse its connections") == refuses)
    }

    @Test func nodesThatSSHDoesNotReachEitherLeadToTheRecovery() {
        var cluster = Self.cluster(nodes: [1], silent: [2, 3])
        cluster.survey?.failures = ["ssh to cp2: timed out", "ssh to cp3: timed out"]
        #expect(cluster.problems(at: Self.now).first?.kind == .noQuorum)
        #expect(Self.page(cluster).contains("--force-new-cluster"))
    }

    @Test func aBeginningThatWasNotSeenIsSinceBefore() {
        var cluster = Self.cluster(nodes: [1, 3], silent: [3], refuses: true)
        #expect(
            cluster.problems(at: Self.now)[0].cause.hasPrefix("cp3 has been down since before the first probe 20 s ago")
        )
        #expect(cluster.verdict(at: Self.now).members[2].age(at: Self.now) == "≥20 s")
        cluster.members[2].sampledAt = Self.start
        #expect(cluster.problems(at: Self.now)[0].cause.hasPrefix("cp3 has been down for 20 s"))
    }

    @Test func aMachineThatIsGoneLeadsToItsRemoval() {
        let remedy = Self.cluster(nodes: [1], silent: [3]).problems(at: Self.now)[0].remedy
        #expect(
            remedy.hasPrefix("If its machine is gone for good, remove cp3: D in Members, or etcdctl member remove 3."))
        #expect(remedy.hasSuffix("To see more: quarterdeck attach ssh://ann@cp1 ssh://ann@cp3"))
    }

    @Test func aFailedJoinIsALostQuorumWithItsRecovery() throws {
        var cluster = Self.cluster(nodes: [1], silent: [2, 3])
        cluster.members = [cluster.members[0], MemberState(id: 2, name: "2", endpoint: "no client URL")]
        cluster.members[1].clientURLs = []
        cluster.metricAlerts = [Alert(.slowCalls, .warning, since: Self.start, reason: "Reads stalled.", remedy: "")]
        let problems = cluster.problems(at: Self.now)
        try #require(problems.map(\.kind) == [.noQuorum], "\(problems)")
        #expect(problems[0].cause.hasSuffix("2 has not joined.") && !problems[0].remedy.contains("D in Members"))
        #expect(
            problems[0].remedy.contains("continue with cp1 alone") && Self.page(cluster).contains("--force-new-cluster")
        )
    }

    @Test func aForgottenForceNewClusterIsNotHealthy() {
        var cluster = Self.cluster(nodes: [1], silent: [])
        cluster.survey?.members[0].forcesNewCluster = true
        let health = cluster.health(at: Self.now)
        #expect(health.status == .warning && health.sentence.contains("cp1 has --force-new-cluster in its settings"))
        #expect(health.claims.first { $0.kind == .restart }?.state == .fails)
    }

    @Test func aKillLoopIsNotHealthyBetweenTheKills() {
        var cluster = Self.cluster(nodes: [1], silent: [])
        cluster.members[0].loggedTrouble = LoggedTrouble()
        cluster.members[0].loggedTrouble?.shortRun = .init(seconds: 80, until: Self.now)
        #expect(cluster.problems(at: Self.now).first?.remedy.contains("liveness probe") == true)
    }

    @Test func onlyTheHashesNameTheMemberWithBadData() {
        var cluster = Self.cluster(nodes: [1], silent: [])
        cluster.alarms = [.init(member: "cp3", kind: "CORRUPT", id: 3)]
        #expect(cluster.problems(at: Self.now)[0].cause.hasSuffix("The members' data differ (CORRUPT)."))
        cluster.checks = ClusterChecks(
            at: Self.now, list: [Check(.hashes, .fails, [1], "", at: Self.now)], certificates: [])
        #expect(cluster.problems(at: Self.now)[0].cause.contains("The data of cp1 differ"))
    }

    @Test func aMemberThatRespondsIsNotCalledUnjoined() {
        var cluster = Self.cluster(nodes: [1], silent: [])
        cluster.members[1].clientURLs = []
        #expect(cluster.problems(at: Self.now).isEmpty)
    }

    @Test func noClusterIsForcedBesideAMemberThatFailsAHandshake() {
        var cluster = Self.cluster(nodes: [1, 2, 3], silent: [2, 3])
        #expect(Self.page(cluster).contains("--force-new-cluster"))
        cluster.members[1].presence.reason = "TLS: the server's certificate is not trusted"
        #expect(!Self.page(cluster).contains("--force-new-cluster"))
    }

    @Test func withoutACauseTheNewestErrorAndOneCommandAreGiven() {
        var cluster = Self.cluster(nodes: [1, 2, 3], silent: [3])
        cluster.survey?.members[2].inspection = "ssh cp3 ps"
        cluster.members[2].loggedTrouble = LoggedTrouble()
        cluster.members[2].loggedTrouble?.errors = [PeerError(.other, text: "slow fdatasync", at: Self.now)]
        let health = cluster.health(at: Self.now)
        #expect(health.sentence.hasPrefix("Has a quorum: cp1 and cp2. cp3 has not answered from its own node"))
        #expect(health.sentence.hasSuffix("cp3 logs: \"slow fdatasync\"."))
        #expect(health.problems[0].remedy.hasSuffix("To see more: ssh cp3 ps"))
    }

    @Test func directEndpointsLeadToTheNodes() {
        var cluster = ClusterState(name: "a", kind: .attached, connection: .lost(since: Self.now, reason: "no answer"))
        cluster.survey = Survey()
        cluster.survey?.hosts = ["a", "b"]
        #expect(cluster.lastWords(at: Self.now) == ["To see more: quarterdeck attach ssh://a ssh://b"])
    }

    @Test func aMemberWithAnotherClusterIDIsNotToBeStarted() {
        var cluster = Self.cluster(nodes: [1], silent: [])
        cluster.members.append(MemberState(id: 4, name: "4", endpoint: "no client URL"))
        cluster.members[3].clientURLs = []
        cluster.members[0].loggedTrouble = LoggedTrouble()
        cluster.members[0].loggedTrouble?.peerError = PeerError(.clusterID, text: "cluster ID mismatch", at: Self.now)
        let problem = cluster.problems(at: Self.now).first { $0.kind == .notStarted(4) }
        #expect(
            problem?.cause.contains("cluster ID mismatch") == true && problem?.remedy.hasPrefix("Start 4 anew") == true)
    }

    @Test func aPodThatIsDownLeadsToKubelet() {
        var cluster = Self.cluster(nodes: [1, 3], silent: [3], refuses: true)
        cluster.survey?.members[2].isPod = true
        #expect(cluster.problems(at: Self.now)[0].remedy.contains("systemctl status kubelet"))
    }

    @Test func aPeerURLThatDiffersFromTheSettingsIsOnlyACauseOfTrouble() {
        var cluster = Self.cluster(nodes: [1, 3], silent: [])
        cluster.survey?.members[2].peerURLs = ["https://10.0.0.23:2380"]
        #expect(cluster.problems(at: Self.now).isEmpty)
        cluster.members[2].hearsLeader = false
        let remedy = cluster.problems(at: Self.now).first?.remedy
        #expect(remedy?.hasSuffix("etcdctl member update 3 --peer-urls https://10.0.0.23:2380") == true)
    }

    @Test func aLearnerIsNoWitnessOfALeader() {
        var cluster = Self.cluster(nodes: [1, 2, 3], silent: [2, 3])
        var learner = MemberState(id: 4, name: "cp4", endpoint: "10.0.0.4:2379", role: .learner, presence: .answers)
        learner.hearsLeader = true
        learner.sampledAt = Self.now
        cluster.members.append(learner)
        #expect(cluster.problems(at: Self.now).first?.kind == .noQuorum)
    }

    @Test func aMemberThatWasRestoredAloneIsNotHealthy() {
        var cluster = Self.cluster(nodes: [1], silent: [])
        cluster.members.removeLast(2)
        #expect(cluster.problems(at: Self.now).isEmpty)
        cluster.members[0].peerURLs = ["http://localhost:2380"]
        #expect(cluster.problems(at: Self.now).first?.cause.contains("A restore without the member flags") == true)
    }

    @Test(arguments: [Size(columns: 80, rows: 24), Size(columns: 120, rows: 36), Size(columns: 200, rows: 60)])
    func theFirstScreenOfAnOnlyMemberThatPanicsHasItsLineAndTheRescue(size: Size) {
        var session = Session(size, kind: .attached, mode: .ask)
        let now = session.model.now
        var cluster = ClusterState(
            name: "cp1", kind: .attached, connection: .lost(since: now, reason: "connection refused"))
        cluster.survey = Self.survey(of: 1, nodes: [1])
        cluster.survey?.members[0].presence = .down(since: now, reason: "connection refused")
        cluster.survey?.members[0].fatalLine = Self.panic
        session.tell(.cluster(cluster))
        let first = session.screen.filter { $0 != "│" }.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        #expect(first.contains("cp1 ✕ down 10.0.0.1:2379 cp1 logged: \"\(Self.panic.text)\""), "\(session.screen)")
        #expect(first.contains("quarterdeck snapshot rescue /var/lib/etcd backup.db") && !first.contains("Start"))
        session.press(.enter)
        session.press(.enter)
        let commands = (session.model.overlay as? Guide)?.commands ?? []
        #expect(commands.last?.contains("--initial-cluster cp1=https://10.0.0.1:2380") == true, "\(session.screen)")
    }

    @Test func anOldTakeoverYieldsTheHeadline() {
        var session = Session(Size(columns: 120, rows: 36))
        let cluster = ScriptedCluster(at: session.model.now.microseconds)
        let replicas = [cluster.connect("db", process: 11), cluster.connect("db", process: 12)]
        func step(_ change: () -> Void) {
            change()
            session.wait(1_000)
            cluster.now = session.model.now.microseconds
            session.tell(ClientScript.news(of: cluster))
        }
        for (index, replica) in replicas.enumerated() {
            step { replica.grant(Int64(index + 10), seconds: 600) }
            step { replica.create("/db/" + String(index + 10, radix: 16), lease: Int64(index + 10), reading: "/db/") }
        }
        // A lock around short work has no takeovers.
        for _ in 0..<40 { step {} }
        step { replicas[0].delete("/db/a") }
        #expect(session.screen.contains("db 12 took"), "\(session.screen)")
        step { replicas[1].delete("/db/b") }
        #expect(!session.grid.lines.prefix(4).joined().contains(" took "), "\(session.screen)")
    }

    @Test func aLimitIsRedOnlyWithAProblem() {
        let limit = Limit(title: "unused space in it", value: "49 %", bound: "50 %", share: 98)
        #expect(limit.slot(hasProblem: false) == .warn && limit.slot(hasProblem: true) == .bad)
    }
}
