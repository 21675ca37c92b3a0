import Base
import QuarterdeckModel
import Testing

@testable import QuarterdeckIncidents

/// The report on a recording takes the cause of an election from its record.
@Suite struct ElectionCauseTests {
    private func night(_ cause: ElectionRecord.Cause, isHandOver: Bool? = nil, fsync: Int = 2) -> Night {
        Night.with { night in
            var record = ElectionRecord(previous: 1, fromTerm: 2, leader: 2, term: 3, lostAt: night.now)
            record.cause = cause
            record.electedAt = night.now
            record.isHandOver = isHandOver
            night.elect(record)
            night.pass(5) { if $0.node == 1 { $0.walFsync = Night.histogram(fsync) } }
        }
    }

    @Test func aSlowDiskDoesNotExplainAHandOver() {
        let night = night(.transfer(to: 2, byYou: false), isHandOver: true, fsync: 1_900)
        let document = night.document(at: 720)
        #expect(document.elections.map(\.causeName) == ["transfer"])
        #expect(document.causes.map(\.cause.rawValue).contains("transfer"))
    }

    @Test(arguments: [(false, "process-ended"), (nil, "unknown")] as [(Bool?, String)])
    func aClosedPortIsACrashOnlyWithoutAHandOver(isHandOver: Bool?, name: String) {
        #expect(night(.died(1), isHandOver: isHandOver).document(at: 720).elections.map(\.causeName) == [name])
    }

    @Test func aLoggedSlowFsyncDoesNotProveASlowDisk() {
        let night = night(.logged(1, .slowDisk(microseconds: 12_000_000)), isHandOver: false)
        #expect(night.document(at: 720).elections.map(\.causeName) == ["unknown"])
    }

    @Test func anElectionThatIsNoticedAfterAGapIsListed() {
        let night = Night.with { night in
            night.nextFile(after: 25)
            night.elect()
        }
        #expect(night.document(at: 745).elections.map(\.term) == [3])
    }

    @Test func measurementsExplainAnElectionWhoseRecordHasNoNamedCause() {
        let night = night(.timer(2), fsync: 1_900)
        #expect(night.document(at: 720).elections.map(\.causeName) == ["unknown"])
        #expect(night.cause(at: 720) == "slow-disk n1")
    }
}
