import QuarterdeckIncidents
import QuarterdeckModel
import Testing

/// Causes that look alike, and incidents with more than one. Each incident begins at 03:12.
@Suite struct RivalTests {
    private func slowFsyncs(isTimed: Bool = true, echo: Int64) -> Night {
        Night.with(isTimed: isTimed) { night in
            if isTimed { night.delay(1, for: 10, read: 700, echo: echo) }
            night.pass(10) { if $0.node == 1 { $0.walFsync = Night.histogram(700, 700, 700) } }
        }
    }

    @Test func echoesTellASlowDiskFromAStarvedProcess() {
        #expect(slowFsyncs(echo: 2).cause(at: 720) == "slow-disk n1")
        #expect(slowFsyncs(echo: 600).cause(at: 720) == "overload n1")
    }

    @Test func withoutEchoesALongFsyncHasThreeCandidates() {
        let night = slowFsyncs(isTimed: false, echo: 0)
        #expect(night.cause(at: 720) == "slow-disk n1 or overload n1 or member-silent n1?")
        #expect(night.report(at: 720)["Cause"].contains("This would help to decide: the disk's own latency"))
    }

    @Test func aFollowersRestartDoesNotExplainTheLeadersCut() {
        let night = Night.with { night in
            night.restart(2, after: 5)
            night.cluster.members[0].hearsLeader = false
            night.cluster.members[0].role = .unknown
            night.add(.cluster(night.cluster))
            night.delay(1, for: 25)
            night.elect()
            night.pass(25)
            night.cluster.members[0].hearsLeader = true
        }
        #expect(night.cause(at: 720) == "link-cut n1, process-ended n3")
        #expect(night.report(at: 720)["Other causes"].contains("The process of n3 ended"))
    }

    @Test func anEarlierFsyncDoesNotExplainADefragmentation() {
        let night = Night.with { night in
            night.pass(5) { if $0.node == 1 { $0.walFsync = Night.histogram(2, 300) } }
            night.pass(10)
            night.log("n1", "defragmenting  path=db")
            night.delay(1, for: 5)
            night.pass(5)
            night.log("n1", "finished defragmenting directory")
        }
        #expect(night.cause(at: 735) == "defragmentation n1")
    }

    @Test(arguments: [
        ("failed to save Raft hard state  error=write wal: no space left on device", "disk-full n2"),
        ("received signal; shutting down  signal=terminated", "planned-restart n2"),
        ("applied a configuration change", "process-ended n2"),
    ])
    func theLastLinesOfALogNameTheKindOfEnd(line: String, cause: String) {
        let night = Night.with { night in
            night.log("n2", line)
            night.restart(1, after: 5)
        }
        #expect(night.cause(at: 720) == cause)
        #expect(night.report(at: 720).markdown.contains("OOM") == cause.hasPrefix("process-ended"))
    }

    private func ranges(processorMilliseconds: Int, harms: Bool = true) -> Night {
        Night.with { night in
            let span = night.now...night.now.later(by: .seconds(10))
            let load = CallerLoad(
                .log, during: span, operation: "get", prefix: "/registry/pods/", caller: "10.0.0.9", calls: 20,
                bytes: 200_000_000)
            night.add(.measured(Measurements(loads: [load])))
            if harms { night.delay(2, for: 10, read: 900, echo: 500) }
            night.pass(10) { sample in
                guard sample.node == 2 else { return }
                sample.activity?[.sentBytes] = 100_000_000
                sample.activity?[.processorMilliseconds] = processorMilliseconds
            }
        }
    }

    @Test func aLoadIsNamedWithItsPrefixSizeAndCaller() {
        let night = ranges(processorMilliseconds: 4_500)
        #expect(night.cause(at: 720) == "large-ranges -")
        #expect(night.report(at: 720)["Cause"].contains("10.0.0.9 read answers of 10.0 MB in /registry/pods/"))
    }

    @Test func aLoadThatCostsNothingIsNotACause() {
        #expect(ranges(processorMilliseconds: 50).cause(at: 720) == "overload n2")
        #expect(ranges(processorMilliseconds: 4_500, harms: false).cause(at: 720) == "none")
    }

    @Test func anIncidentHasOneTimeAndCountsWithThoseOfOtherMembers() {
        let night = Night.with { night in
            night.restart(1, after: 5)
            night.pass(600)
            night.restart(2, after: 5)
        }
        let rows = night.history.rows.map { Format.clock($0.span.lowerBound, zone: 0) }
        #expect(rows == ["03:12:00", "03:22:10"] && night.report(at: 720).title.contains(rows[0]))
        #expect(night.report(at: 720)["Will it happen again?"].hasPrefix("2 incidents"))
    }
}
