import Base
import QuarterdeckIncidents
import QuarterdeckModel
import Testing

/// Times that the recorder did not see. Each begins at 03:12.
@Suite struct BlindnessTests {
    @Test func startTimesAndTermsShowACrashInAGap() {
        let night = Night.with { night in
            night.nextFile(after: 4)
            night.cluster.members[0].startedAt = Night.time(723)
            for index in 0..<3 {
                night.cluster.members[index].role = index == 1 ? .leader : .follower
                night.cluster.members[index].term = Term(3)
            }
        }
        let report = night.report(at: 720)
        #expect(night.cause(at: 720) == "process-ended n1" && report["Cause"].contains("n2 replaced n1"))
        #expect(report["Ruled out"].isEmpty && report["Not seen"].contains("the recorder did not run"))
    }

    @Test(arguments: [false, true]) func aStepOfAMembersClockIsNotARestart(isInGap: Bool) {
        let night = Night.with { night in
            if isInGap { night.nextFile(after: 4) }
            night.cluster.members[0].startedAt = night.cluster.members[0].startedAt?.later(by: .seconds(3))
        }
        #expect(night.history.rows.isEmpty)
        #expect(!night.report(at: 720).markdown.contains("started again"))
    }

    @Test func countersShowStallsInAGap() {
        var night = Night()
        night.pass(720)
        night.nextFile(after: 30)
        night.pass(60) { if $0.node == 3 { $0.activity?[.allSlowFsyncs] = 7 } }
        #expect(night.history.rows.map(\.title) == ["7 fsyncs on n3 took more than 500 ms"])
        #expect(night.cause(at: 720).hasSuffix("?"))
    }

    @Test func aShortPauseIsNamedAndRulesNothingOut() {
        let night = Night.with {
            $0.add(.measured(Measurements(gaps: [RecorderGap(.paused, from: Night.time(718), until: Night.time(720))])))
        }
        #expect(night.history.rows.isEmpty)
        #expect(
            night.report(at: 719).summary.hasPrefix("Nothing was recorded from 03:11:58 to 03:12:00: the recorder was"))
        let before = night.report(at: 700)
        #expect(before.summary.hasSuffix("to 03:11:58.") && before["Ruled out"].isEmpty)
    }

    @Test func aPauseOfTheRecorderMakesNoClockWrong() {
        let night = Night.with { night in
            night.add(.measured(Measurements(gaps: [RecorderGap(.paused, from: Night.time(707), until: night.now)])))
            night.cluster.members[0].clock = ClockOffset(milliseconds: -13_000, toleranceMilliseconds: 100)
            night.add(.cluster(night.cluster))
            night.cluster.members[0].clock = ClockOffset(milliseconds: 0, toleranceMilliseconds: 100)
        }
        #expect(night.history.rows.isEmpty)
    }

    private func silence(hasWorked: Bool) -> Night {
        Night.with { night in
            night.cluster.connection = .lost(since: night.now, reason: "no answer within 1 s")
            for index in 0..<3 {
                night.cluster.members[index].presence = .unknown(since: night.now, reason: "no answer")
            }
            night.pass(20)
            night.cluster.connection = .connected
            for index in 0..<3 { night.cluster.members[index].presence = .answers }
            night.pass(5) { sample in
                sample.spanMilliseconds = 25_000
                guard !hasWorked else { return }
                sample.proposalsCommitted = 0
                sample.activity?[.processorMilliseconds] = 10
            }
        }
    }

    @Test func theMembersCountersTellTheRecordersNetworkFromAStandstill() {
        let own = silence(hasWorked: true)
        #expect(own.history.rows.isEmpty)
        #expect(own.document(at: 730).gaps.map(\.reason).contains { $0.hasSuffix("the members continued to work") })
        #expect(silence(hasWorked: false).cause(at: 730) == "unknown")
    }

    @Test func findingsBeyondTheLimitOfAFileAreCounted() {
        let night = Night.with { night in
            for term in 3..<603 {
                night.add(
                    .elected(
                        leader: "n1", previous: "n1", fromTerm: nil, term: Term(UInt64(term)),
                        unavailableMilliseconds: nil, toleranceMilliseconds: nil))
            }
        }
        #expect(night.history.omissions(zone: 0).contains { $0.contains("100 findings left out") })
        #expect(night.report(at: 720)["Not seen"].contains("100 findings left out"))
    }
}
