import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

@Suite struct AdviceTests {
    private static func cluster() -> ClusterState {
        let members = ([1, 2] as [UInt64]).map {
            MemberState(id: MemberID($0), name: "m\($0)", endpoint: "h\($0):2379", role: .follower, presence: .answers)
        }
        var cluster = ClusterState(name: "c", kind: .attached, connection: .connected, members: members)
        cluster.tls = ClientTLS(authority: "ca.pem", certificate: nil, key: nil)
        cluster.user = "admin"
        return cluster
    }

    @Test(arguments: [false, true]) func withPasswordsTheGuideRescuesAndHasNoEmptyValue(isListed: Bool) {
        var cluster = Self.cluster()
        if isListed { Sample.tellAll(&cluster) }
        let commands = Guide(withoutQuorum: cluster, cluster.verdict(at: Moment(milliseconds: 0)), "").commands
        #expect(commands.first == "quarterdeck snapshot rescue DATA_DIR backup.db")
        #expect(commands.count == (isListed ? 3 : 2))
        for line in commands.dropFirst() {
            #expect(line.hasSuffix("--bump-revision 1000000000 --mark-compacted"))
            #expect(line.contains(isListed ? "--name m" : "--name NAME"))
            #expect(!line.contains("''"))
        }
    }

    @Test(arguments: [MemberCondition.blocked, .stopping, .unknown, .follower])
    func onlyAMemberThatIsGoneIsToBeStarted(other: MemberCondition) {
        func member(_ id: MemberID, _ state: MemberCondition) -> MemberVerdict {
            MemberVerdict(
                id: id, name: "m\(id.rawValue)", isVoter: true, state: state,
                basis: Basis(state == .stopping ? .log : .probe, isBeginningSeen: true), standing: state,
                isReached: state == .follower)
        }
        let cluster = Self.cluster()
        let advice = Advice(cluster, cluster.verdict(at: Moment(milliseconds: 0)))
        let text: String = advice.text(for: [member(1, other), member(2, .down)])
        let steps = text.split(separator: ". ")
        #expect(steps.filter { $0.contains("Start") } == ["Start m2 again"])
        // A member that responds needs no step.
        #expect(steps.count { $0.contains("m1") } == (other == .follower ? 0 : 1))
    }

    @Test func theRepairStepsDoNotStartAMemberThatIsOnlySilent() {
        var cluster = Self.cluster()
        cluster.members[1].presence = .unknown(since: Moment(milliseconds: 0), reason: "timed out")
        let guide = "\(Guide(withoutQuorum: cluster, cluster.verdict(at: Moment(milliseconds: 60_000)), ""))"
        #expect(guide.contains("Bring them back") && !guide.contains("Start them again"), "\(guide)")
    }

    @Test func theLineThatPromotesGoesToTheLeader() {
        var cluster: ClusterState = Self.cluster()
        cluster.members[1].role = .leader
        let line: String? = ClusterLines(cluster: cluster).complete(.promote(3))
        #expect(line?.contains("ETCDCTL_ENDPOINTS=https://h2:2379 etcdctl") == true)
    }

    @Test func completeLinesHaveEndpointsAndCredentials() {
        let lines = ClusterLines(cluster: Self.cluster())
        let start = "ETCDCTL_CACERT=ca.pem ETCDCTL_USER=admin ETCDCTL_ENDPOINTS=https://h1:2379"
        let defragment: String? = lines.complete(.defragment(1, endpoint: "h1:2379"))
        #expect(defragment == "\(start) ETCDCTL_COMMAND_TIMEOUT=5m etcdctl defrag")
        #expect(lines.complete(.compareHistories) == "\(start),https://h2:2379 etcdctl endpoint hashkv")
        #expect(lines.complete(.remove(2))?.hasPrefix("\(start) etcdctl member remove") == true)
    }
}
