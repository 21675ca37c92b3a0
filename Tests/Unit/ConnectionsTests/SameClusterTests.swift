import Base
import Client
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel

/// Clusters that share an ID.
@Suite struct SameClusterTests {
    enum Source: CaseIterable { case same, otherAddress, laterRevision, longerLog, otherData }

    /// The model is at revision 9,995 and index 10,000, and its hash is 31 times the revision.
    private func backup(of source: Source) -> BackupState {
        let at = Moment(milliseconds: 1_800_000_000_000)
        let revision: Int64 = source == .laterRevision ? 10_500 : 100
        var state = BackupState(target: "\(source)", heardAt: at, isRunning: false)
        state.full = BackupState.Full(at: at, revision: Revision(revision), bytes: 1, proof: .proven)
        state.source = ClusterFingerprint(
            addresses: [source == .otherAddress ? "m1:2479" : "m1:2379"], index: source == .longerLog ? 20_000 : 105,
            keyHash: .init(revision: revision, hash: source == .otherData ? 1 : 3_100, compactRevision: -1))
        return state
    }

    @Test(arguments: Source.allCases) func aBackupIsShownOnlyForItsCluster(source: Source) {
        let state: BackupState = backup(of: source)
        let console = ObserverBench(TroubleCase(endpoints: "one"), .console) { $0.backups = [state] }
        console.run(seconds: 25)
        #expect(console.shown?.backup == (source == .same ? state : nil))
        #expect(console.sent.count { if case .backupHash = $0 { true } else { false } } <= 1)
        let check = ObserverBench(TroubleCase()) { $0.backups = [state] }
        check.inspect()
        #expect(check.observer.cluster.backup == console.shown?.backup)
    }

    /// A member has founded a cluster without users, and the login went to it.
    @Test func endpointsThatRefuseTheLoginOfASmallerClusterAreAProblem() throws {
        let given: [Endpoint] = try ["m1:2379", "m2:2379"].map { try Endpoint($0) }
        var directory = Directory(given: given)
        let only = KnownMember(id: 1, name: "m1", client: given[0], peer: "m1:2380")
        directory.setMembers([only])
        directory.setStatus(
            .refused(Refusal(.rights, "etcdserver: user name is empty")), at: given[1], isForeign: false)
        let member = ProbedMember(
            known: only, endpointStatus: nil, silence: nil, page: nil, lastEndpoint: nil, isGiven: true,
            rejectsToken: false)
        var checks = RoundChecks()
        for second in [0, 2] as [Int64] {
            checks.beginRound(at: Moment(milliseconds: second * 1_000), excused: [])
            IdentityChecks().check([member], directory, checksStrays: true, into: &checks)
        }
        #expect(checks.list.contains { $0.topic == .endpoints && $0.state == .fails })
    }

    @Test func theOwnBackupIsFoundBehindOthersAndStaysInAnOutage() {
        let bench = ObserverBench(TroubleCase(), .console) { $0.backups = Source.allCases.reversed().map(backup) }
        bench.run(seconds: 3)
        bench.cluster.trouble.faults = [TroubleCase.Fault(kind: "down", members: [0, 1, 2])]
        bench.run(seconds: 15)
        #expect(bench.shown?.backup?.target == "same")
    }

    @Test(arguments: [Source.same, .laterRevision]) func aStateOfAnEarlierVersionIsJudgedByItsRevision(source: Source) {
        var state: BackupState = backup(of: source)
        state.source = nil
        let bench = ObserverBench(TroubleCase(busy: true), .console) { $0.backups = [state] }
        bench.run(seconds: 45)
        #expect(bench.shown?.revision ?? 0 > 10_500)
        #expect(bench.shown?.backup == (source == .same ? state : nil))
    }

    @Test(arguments: [
        ("127.0.0.1:2379", "localhost:2379", "http://localhost:2379", true),
        ("127.0.0.1:2379", "127.0.0.1:2479", "http://0.0.0.0:2379", false),
        ("a:2379", "b:2379", "http://localhost:2379", false), ("a:2379", "127.0.0.1:9000", "https://a:2379", true),
    ])
    func addressesThatEveryContainerAdvertisesDoNotCount(one: String, other: String, url: String, isSame: Bool) throws {
        let both: [ClusterFingerprint] = try [one, other].map {
            ClusterFingerprint(addresses: ClusterFingerprint.addresses(given: [try Endpoint($0)], advertised: [url]))
        }
        #expect(both[0].isSameCluster(as: both[1]) == isSame)
    }
}
