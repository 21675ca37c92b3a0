import QuarterdeckIncidents
import Testing

@testable import QuarterdeckModel

/// Each incident begins at 03:12.
@Suite struct CauseTests {
    private func night(_ incident: (inout Night) -> Void) -> Night { Night.with(incident) }

    @Test func aStalledDiskExplainsTheElectionAfterIt() {
        let night = night { night in
            night.elect()
            night.pass(5) { if $0.node == 1 { $0.walFsync = Night.histogram(1_900) } }
        }
        #expect(
            night.report(at: 720).markdown == """
                # shop, 2026-12-25 03:12:00 UTC

                n2 replaced n1 as the leader, in term 3 (03:12:00). \
                The disk of n1 was slow: fsync on n1 took 1,900 ms.

                ## What clients felt

                - The cluster committed no write for about 1,200 ms.
                - These are lower bounds, since the clients' own calls were not seen. A write that was passed to a \
                lost leader waits until its time limit, which is 7 s by default.

                ## Cause

                - The disk of n1 was slow: fsync on n1 took 1,900 ms, so n2 replaced n1 as the leader, in term 3. \
                Its process was not starved: it answered requests that touch no disk at once.

                ## Time line

                - 03:12:00 to 03:12:05: fsync on n1 took 1,900 ms
                - 03:12:00: n2 replaced n1 as the leader, in term 3

                ## Ruled out

                - Slow links of n1, n2 and n3: no measured round trip took more than 1 ms.
                - A crash of n1, n2 or n3: the same process ran before and after.
                - A full database: the largest had 5% of its quota.
                - Wrong clocks: they differed by at most 200 ms.
                - A compaction: none ran.

                ## Will it happen again?

                - This is the only such incident in 13 min 5 s of recording.

                ## What to do

                - Find out what else used the disk of n1 at that time: a backup, a volume snapshot, a neighbour.
                - Give etcd a fast disk of its own.

                ## What changed

                - No change of members, versions, certificates or users was seen.

                ## Counters that moved

                - Not known: the counters of that time were not read, or have no past to be compared with.

                ## New log lines

                - None.

                """)
    }

    @Test func anFsyncOfAFractionOfTheTimeoutExplainsNoElection() {
        let night = night { night in
            night.elect()
            night.pass(5) { if $0.node == 1 { $0.walFsync = Night.histogram(2, 150) } }
        }
        #expect(night.cause(at: 720) == "transfer n1 or link-cut n1?")
        #expect(night.report(at: 720)["Time line"].contains("fsync on n1 took 128 ms to 256 ms"))
        #expect(!night.report(at: 720)["Ruled out"].contains("disk"))
    }

    /// The fsync that was under way lasts as long as the pause.
    @Test func aProcessThatStoodStillIsNotASlowDisk() {
        let night = night { night in
            night.cluster.members[0].presence = .unknown(since: night.now, reason: "no answer within 1 s")
            night.delay(1, for: 10, echo: 2_000)
            night.elect()
            night.pass(10)
            (night.cluster.members[0].presence, night.cluster.members[0].role) = (.answers, .follower)
            night.pass(5) { if $0.node == 1 { ($0.walFsync, $0.lateHeartbeats) = (Night.histogram(9_000), 2) } }
        }
        #expect(night.cause(at: 720) == "member-silent n1")
        #expect(night.report(at: 720)["Cause"].contains("still accepted connections, so its process was frozen"))
    }

    /// etcd answers no status request while a commit waits.
    @Test func manyStallsOfTheDiskExplainASilence() {
        let night = night { night in
            night.cluster.members[0].presence = .unknown(since: night.now, reason: "no answer within 1 s")
            night.delay(1, for: 10)
            night.elect()
            night.pass(10)
            (night.cluster.members[0].presence, night.cluster.members[0].role) = (.answers, .follower)
            night.pass(5) { sample in
                guard sample.node == 1 else { return }
                sample.spanMilliseconds = 15_000
                sample.walFsync = Night.histogram(1_900, 1_900)
                sample.backendCommit = Night.histogram(3_800)
            }
        }
        #expect(night.cause(at: 720) == "slow-disk n1")
    }

    @Test(arguments: [-3_600_000, 3_600_000]) func theClockThatDiffersFromTheOthersIsNamed(offset: Int64) {
        let night = night { $0.cluster.members[1].clock = ClockOffset(milliseconds: offset, toleranceMilliseconds: 100) }
        #expect(night.cause(at: 725) == "clock n2")
    }

    @Test func aFirewallThatRefusesOnlyTheRecorderEndsNoProcess() {
        let night = night { night in
            let since = night.now
            night.cluster.members[1].presence = .down(since: since, reason: "connection refused")
            night.add(.cluster(night.cluster))
            night.cluster.members[1].presence = .unknown(since: since, reason: "connection refused")
            night.cluster.members[0].peers = [PeerContact(id: 2, isConnected: true, quietMilliseconds: 0, at: since)]
            night.add(.cluster(night.cluster))
            night.cluster.members[1].presence = .answers
        }
        #expect(!night.history.past(folder: nil).incidents.contains { $0.title.contains("did not run") })
        #expect(!night.history.rows.contains { $0.title.contains("down") })
    }

    @Test func aMemberThatIsDownForHoursIsOneIncident() {
        let night = night { night in
            night.cluster.members[0].presence = .down(since: night.now, reason: "connection refused")
            night.delay(2, 3, for: 1, read: 1_200)
            night.elect()
            for _ in 0..<8 {
                night.pass(900)
                night.nextFile()
            }
            night.pass(5)
            (night.cluster.members[0].presence, night.cluster.members[0].role, night.cluster.members[0].startedAt) = (.answers, .follower, night.now)
        }
        let titles = night.history.past(folder: nil).incidents.map(\.title)
        #expect(titles.count == 1 && titles[0].hasPrefix("n1 has refused connections"), "\(titles)")
        #expect(titles[0].contains("for 2 h"))
        #expect(night.cause(at: 4_000) == "process-ended n1")
        #expect(night.report(at: 4_000)["Time line"].contains("03:12:00 to 05:12:10: n1 did not run"))
    }

    @Test func aMemberThatAnswersWithoutALeaderIsCutOff() {
        let night = night { night in
            (night.cluster.members[2].hearsLeader, night.cluster.members[2].role) = (false, .unknown)
            night.add(.stalledReads([StalledRead(node: 3, askedAt: night.now)]))
            night.pass(15)
            (night.cluster.members[2].hearsLeader, night.cluster.members[2].role) = (true, .follower)
        }
        #expect(night.cause(at: 720) == "link-cut n3")
        #expect(night.report(at: 720)["What clients felt"].contains("reads through n3 got no answer"))
    }

    @Test func aRecorderWithoutAnswersBlamesNoMember() {
        let night = night { night in
            night.cluster.connection = .lost(since: night.now, reason: "no answer within 1 s")
            for index in 0..<3 { night.cluster.members[index].presence = .unknown(since: night.now, reason: "no answer within 1 s") }
            night.pass(60)
        }
        let report = night.report(at: 720)
        #expect(night.cause(at: 720) == "unknown" && report.summary.contains("or only the recorder's way to it"))
        #expect(report["What clients felt"] == "Not known.")
        #expect(!report["Ruled out"].contains("crash") && !report["Ruled out"].contains("disk"))
    }

    @Test func withoutMetricsNoDiskIsRuledOut() {
        var night = Night()
        night.cluster.metricsFailure = "HTTP 403 for /metrics"
        night.pass(720)
        night.elect()
        night.pass(60)
        let report = night.report(at: 720)
        #expect(!report["Ruled out"].contains("disk") && report["Not seen"].contains("HTTP 403 for /metrics"))
    }

    @Test func aWrongClockExplainsOnlyItself() {
        func cause(isElected: Bool) -> String {
            night { night in
                night.cluster.members[2].clock = ClockOffset(milliseconds: 30_000, toleranceMilliseconds: 100)
                if isElected { night.elect() }
            }.cause(at: 720)
        }
        #expect(cause(isElected: false) == "clock n3" && !cause(isElected: true).contains("clock"))
    }

    @Test func oneCompactionIsRoutineAndManyAreAnIncident() {
        func cause(compactions: Int) -> String {
            night { night in
                for _ in 0..<compactions {
                    night.cluster.compactRevision!.rawValue += 10
                    night.pass(5)
                }
            }.cause(at: 720)
        }
        #expect(cause(compactions: 1) == "none" && cause(compactions: 4) == "compaction -")
    }

    @Test func aTimeWithoutARecordingIsNotAQuietOne() {
        let night = night { $0.nextFile(after: 3_600) }
        #expect(night.report(at: 2_000).summary.hasPrefix("Nothing was recorded from 03:12:00 to 04:12:00"))
        #expect(night.report(at: 90_000).summary.hasPrefix("Nothing was recorded at that time."))
        #expect(night.report(at: 300).summary == "The recording shows no trouble from 03:00:00 to 03:10:00.")
    }

    @Test func namesAndLogLinesStayText() {
        let night = night { night in
            night.elect()
            night.add(.logs([LogLine(at: night.now, node: 0, level: .error, part: "etcd", text: "<b>[x](http://y)\n# *z*", source: "n1")]))
        }
        #expect(night.report(at: 720).markdown.contains(#"n1 logged: \<b\>\[x\](http://y) # \*z\*"#))
    }
}
