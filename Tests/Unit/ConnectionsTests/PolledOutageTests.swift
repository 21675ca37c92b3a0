import Base
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// Polls a plain model of etcd through a failover, and compares the record with the model's true times.
@Suite struct PolledOutageTests {
    enum Fault: CaseIterable {
        case kill, freeze, isolation, handOver
        /// The leader closes its client port, leads for 7 s more, and hands over.
        case slowStop

        var isHandOver: Bool { self == .handOver || self == .slowStop }
    }

    /// e1 leads term 2 until `lostAt`, and e2 leads term 3 from `electedAt`. Times are milliseconds.
    private struct Failover {
        let fault: Fault
        let hasWriter: Bool
        let roundTrip: Int64
        let lostAt: Int64
        let electedAt: Int64
        var knowledge = ClusterKnowledge(ClusterState(name: "e", kind: .attached), at: Moment(milliseconds: 0))
        var record: ElectionRecord?
        var wasLeaderlessEarly = false

        init(_ fault: Fault, hasWriter: Bool, seed: UInt64) {
            var dice = SeededGenerator(seed: seed)
            (self.fault, self.hasWriter, roundTrip) = (fault, hasWriter, seed % 2 == 0 ? 2 : 150)
            lostAt = 10_000 + Int64.random(in: 0..<1_000, using: &dice)
            electedAt = lostAt + Int64.random(in: fault.isHandOver ? 2...20 : 1_100...2_500, using: &dice)
            let members = ([1, 2, 3] as [MemberID]).map {
                ListedMember(id: $0, name: "e\($0)", endpoint: "h\($0):2379", isLearner: false)
            }
            knowledge.apply(.members(members, isChange: false), at: .epoch)
            for sentAt in stride(from: 0, to: electedAt + 2_500, by: 250) {
                let now = Moment(milliseconds: sentAt + roundTrip)
                if hasWriter || sentAt % 1_000 == 0 || knowledge.unsettledUntil > now {
                    for member in [2, 3, 1] as [MemberID] { poll(member, sentAt: sentAt, at: now) }
                }
                if sentAt % 1_000 == 500, !(lostAt..<electedAt).contains(sentAt + roundTrip / 2) {
                    knowledge.apply(.quorum(sentAt: Moment(milliseconds: sentAt)), at: now)
                }
                record = knowledge.takeEvents().compactMap(\.election).last ?? record
                if now.milliseconds < lostAt, knowledge.cluster.leader?.id != 1 { wasLeaderlessEarly = true }
            }
        }

        private mutating func poll(_ member: MemberID, sentAt: Int64, at now: Moment) {
            var time = sentAt + roundTrip / 2
            if member == 1, fault == .kill && time >= lostAt || fault == .slowStop && time >= lostAt - 7_000 {
                return knowledge.apply(
                    .noResponse(MissedProbe(1, reason: "connection refused", isRefusal: true)), at: now)
            }
            if member == 1, fault == .freeze, time >= lostAt {
                guard time - 1_000 >= lostAt else { return }
                let first = Moment(milliseconds: sentAt - 1_000)
                return knowledge.apply(
                    .noResponse(MissedProbe(1, reason: "no answer", isRefusal: false, sentAt: first)), at: now)
            }
            if member == 1, fault == .isolation { time = min(time, lostAt) }
            let isOver = time >= electedAt
            let writes = hasWriter ? (min(time, lostAt) + max(0, time - electedAt)) / 20 : 0
            let commit = UInt64(writes + (isOver ? 10 : 9))
            let response = statusResponse(
                member: member, leader: isOver ? 2 : 1, term: isOver ? 3 : 2, raftIndex: commit, appliedIndex: commit,
                revision: Revision(writes), version: "3.6.1", databaseBytes: 1, databaseInUseBytes: 1, isLearner: false,
                latency: .milliseconds(roundTrip))
            knowledge.apply(.status(response, sentAt: nil), at: now)
        }
    }

    @Test(arguments: Fault.allCases, [true, false])
    func theBoundsContainTheTrueOutage(_ fault: Fault, hasWriter: Bool) throws {
        for seed in 1...12 as ClosedRange<UInt64> {
            let failover = Failover(fault, hasWriter: hasWriter, seed: seed)
            let record = try #require(failover.record)
            let facts: Comment = "seed \(seed), \(failover.lostAt) to \(failover.electedAt): \(record)"
            let outage = try #require(record.outage, facts)
            let most = try #require(outage.atMost, facts)
            #expect((outage.atLeast...most).contains(.milliseconds(failover.electedAt - failover.lostAt)), facts)
            #expect(!failover.wasLeaderlessEarly, facts)
            #expect(record.isHandOver != !fault.isHandOver, facts)
            if hasWriter || fault.isHandOver { #expect(record.isHandOver == fault.isHandOver, facts) }
            if hasWriter { #expect(most - outage.atLeast <= .milliseconds(2 * (250 + failover.roundTrip)), facts) }
        }
    }

    @Test func boundsAreRoundedOutwards() {
        let bounds: [(Int64, Int64?)] = [(904_000, 1_391_000), (0, 500_000), (12_000_000, nil), (8_000, nil)]
        let estimates = bounds.map { Estimate(atLeast: .microseconds($0), atMost: $1.map(TimeSpan.microseconds)) }
        #expect(estimates.map { $0?.text } == ["900 to 1,400 ms", "at most 500 ms", "at least 12 s", nil])
        #expect(estimates.map { $0?.shortText } == ["0.9-1.4 s", "<500 ms", ">12 s", nil])
    }
}
