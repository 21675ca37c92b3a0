import Base
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// A member that shuts down, or whose storage hangs, as the observer sees it in virtual time.
@Suite struct MemberLifeTests {
    private let bench = ObserverBench(TroubleCase(), .console)

    private var verdicts: [MemberVerdict] { bench.observer.cluster.verdict(at: bench.cluster.now).members }
    private var areServing: [Bool] { verdicts.map { $0.isReached && $0.state != .stopping && $0.state != .blocked } }

    @Test(arguments: 0..<3, 0..<5) func anOrderlyRestartIsOneAbsence(member: Int, phase: Int64) {
        bench.run(seconds: 20 + phase)
        bench.cluster.closing = [member]
        bench.run(seconds: 7)
        #expect(verdicts[member].state == .stopping && verdicts[member].basis.source != .log)
        #expect(bench.health.problems.map(\.kind) == [.down(MemberID(UInt64(member + 1)))])
        bench.cluster.closing = []
        bench.cluster.trouble.faults = [TroubleCase.Fault(kind: "down", member: member)]
        bench.run(seconds: 7)
        #expect(verdicts[member].canBeStarted)
        bench.cluster.trouble.faults = []
        bench.run(seconds: 10)
        #expect(bench.health.problems.map(\.cause) == [] && areServing == [true, true, true])
    }

    /// The peers may report the new connection before a probe finds the port open. They may also have missed the end,
    /// between two readings of their metrics.
    @Test(arguments: [true, false]) func aRestartAfterACrashIsNoShutdown(isEndSeen: Bool) {
        bench.run(seconds: 20)
        let id = bench.observer.cluster.members[0].id
        func refuse() { bench.send(.report(.noResponse(MissedProbe(id, reason: "refused", isRefusal: true)))) }
        func readPeers(isConnected: Bool) {
            bench.cluster.now = bench.cluster.now.later(by: .milliseconds(600))
            let contact = PeerContact(id: id, isConnected: isConnected, quietMilliseconds: 0, at: bench.cluster.now)
            for peer in verdicts.dropFirst() { bench.send(.report(.peers([contact], of: peer.id))) }
        }
        refuse()
        if isEndSeen { readPeers(isConnected: false) }
        readPeers(isConnected: true)
        #expect(verdicts[0].state == .down)
        // Only a port that stays closed beside an unbroken connection shows a shutdown.
        refuse()
        #expect(verdicts[0].state == (isEndSeen ? .down : .stopping))
    }

    @Test(arguments: [[0], [1], [0, 1], [1, 2], [0, 1, 2]]) func hungStorageNeverAdvisesAStart(members: [Int]) {
        bench.run(seconds: 20)
        bench.cluster.blocked = Set(members)
        for _ in 0..<30 {
            bench.run(seconds: 1)
            #expect(!bench.health.problems.contains { $0.remedy.hasPrefix("Start") })
        }
        #expect(verdicts.map { $0.state == .blocked } == (0..<3).map { members.contains($0) })
        #expect(areServing == (0..<3).map { !members.contains($0) })
        #expect(bench.health.problems.contains { $0.remedy.hasPrefix("Read the log") }, "\(bench.health.problems)")
    }

    /// Status responds, the leader keeps its role, and its followers have lost it.
    @Test(arguments: [true, false]) func aHungLogIsNoPartition(isConnected: Bool) {
        let now = Moment(milliseconds: 100_000)
        var cluster = ClusterState(name: "c", kind: .attached)
        cluster.members = (1...3).map { number in
            var member = MemberState(
                id: MemberID(UInt64(number)), name: "n\(number)", endpoint: "", role: number == 1 ? .leader : .unknown,
                presence: .answers)
            member.hearsLeader = number == 1
            member.sampledAt = now
            member.peers =
                number == 1 ? [] : [PeerContact(id: 1, isConnected: isConnected, quietMilliseconds: 8_000, at: now)]
            return member
        }
        let cause = cluster.problems(at: now).first?.cause ?? ""
        #expect(cause.hasPrefix(isConnected ? "All 3 members run, but are blocked." : "No quorum"), "\(cause)")
        #expect(cluster.verdict(at: now).sides(in: cluster).isEmpty == isConnected)
    }

    @Test func anOverloadOfFiveMembersIsOneAlert() {
        let rules: [Alert.Rule] = [.slowFsync, .slowCommit, .slowMember, .slowCalls]
        var groups = AlertGroups()
        var began: [Alert] = []
        var ended: [Alert] = []
        for look in 0..<30 {
            let now = Moment(milliseconds: Int64(look) * 10_000)
            let count = look < 12 && look % 4 != 3 ? 5 - look % 3 : 0
            let alerts = (0..<count).map { member in
                Alert(
                    rules[look % 4], .warning, subject: "n\((member + look) % 5)", since: now, reason: "Slow.",
                    remedy: "")
            }
            let news = groups.advance(with: alerts, at: now)
            began += news?.began ?? []
            ended += news?.ended ?? []
        }
        #expect(began.map(\.reason) == ["Slow. It also concerns n1, n2, n3 and n4."])
        #expect(ended.count == 1 && ended.first?.isSame(as: began[0]) == true)
    }
}
