import Base
import Testing

@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// The lines are those of etcd 3.6 with damaged files and wrong flags, and those of systemd 252.
@Suite struct FatalLineTests {
    private static func record(_ level: String, _ message: String, error: String) -> String {
        #"{"level":"\#(level)","msg":"\#(message)","error":"\#(error)"}"#
    }

    private static let endings: [(lines: [String], repair: Repair)] = [
        (
            [
                record(
                    "panic", "failed to recover v3 backend from snapshot", error: "failed to find database snapshot"),
                "panic: failed to recover v3 backend from snapshot", "goroutine 1 [running]:",
                "etcd.service: Main process exited, code=exited, status=2/INVALIDARGUMENT",
            ], .replace(.dataDamaged)
        ),
        ([record("panic", "failed to open database", error: "invalid database")], .replace(.dataDamaged)),
        ([record("panic", "failed to open database", error: "open db: permission denied")], .fixError),
        (["panic: assertion failed: Page expected to be: 3, but self identifies as 14"], .replace(.dataDamaged)),
        (["fatal error: fault", "[signal SIGBUS: bus error code=0x2 addr=0x7f]"], .replace(.dataDamaged)),
        ([record("fatal", "discovery failed", error: "walpb: crc mismatch")], .replace(.dataDamaged)),
        ([record("fatal", "discovery failed", error: "member 1 has already been bootstrapped")], .replace(.dataLost)),
        (
            [record("warn", "server error", error: "the member has been permanently removed from the cluster")],
            .replace(.removed)
        ),
        ([record("fatal", "discovery failed", error: "bind: cannot assign requested address")], .changeAddress),
        (["flag provided but not defined: -enable-v2", "Usage:"], .fixError),
        ([record("warn", "failed to verify flags", error: "open /nope: no such file or directory")], .fixError),
        (["etcd.service: Main process exited, code=exited, status=203/EXEC"], .fixError),
        (
            [
                "etcd.service: Main process exited, code=killed, status=9/KILL",
                "etcd.service: Failed with result 'oom-kill'.",
            ], .raiseMemory
        ),
        (["etcd.service: Main process exited, code=killed, status=9/KILL"], .start),
        (["nginx.service: Main process exited, code=exited, status=1/FAILURE"], .start),
    ]

    private static func lines(_ texts: [String], second: Int64) -> [LogLine] {
        texts.compactMap { text in
            var reader = SourceLineReader(name: "cp1")
            return reader.line(text, names: [:], now: Moment(milliseconds: second * 1_000))
        }
    }

    /// The past of a log and its new lines arrive in any order.
    @Test(arguments: endings.indices) func theLastEndingDecidesTheRepairInAnyOrder(index: Int) {
        var dice = SeededGenerator(seed: UInt64(index))
        let earlier = Self.lines([Self.record("fatal", "failed", error: "no space left on device")], second: 100)
        let ready = Self.lines([#"{"level":"info","msg":"ready to serve client requests"}"#], second: 200)
        let all = earlier + ready + Self.lines(Self.endings[index].lines, second: 300)
        for _ in 0..<10 {
            let now = Moment(milliseconds: 400_000)
            var cluster = ClusterState(name: "cp1", kind: .attached)
            cluster.survey = Survey()
            cluster.survey?.members = [ExpectedMember(name: "cp1", endpoint: "h:2379")]
            var knowledge = ClusterKnowledge(cluster, at: now)
            knowledge.apply(.expected(name: "cp1", .down(since: now, reason: "connection refused")), at: now)
            for line in all.shuffled(using: &dice) { knowledge.apply(.logs([line]), at: now) }
            #expect(knowledge.verdict(at: now).expected.first?.repair == Self.endings[index].repair)
        }
    }

    private static func problem(_ presence: Presence, _ lines: [LogLine]) -> Problem? {
        let now = Moment(milliseconds: 400_000)
        var cluster = ClusterState(name: "cp1", kind: .attached, connection: .lost(since: now, reason: "no answer"))
        cluster.survey = Survey()
        cluster.survey?.members = [ExpectedMember(name: "cp1", endpoint: "h:2379")]
        cluster.survey?.members[0].hasNode = true
        var knowledge = ClusterKnowledge(cluster, at: now)
        knowledge.apply(.expected(name: "cp1", presence), at: now)
        knowledge.apply(.logs(lines.filter(\.concernsState)), at: now)
        return knowledge.cluster.problems(at: now).first
    }

    @Test(arguments: [
        ("dial tcp 10.0.0.2:2380: connect: no route to host", "Open the peer port"),
        ("dial tcp: lookup cp2 on 10.0.0.53:53: no such host", "Repair the name resolution"),
        ("tls: failed to verify certificate: x509: certificate is valid for 10.0.0.1", "Issue each member's peer"),
    ])
    func aMemberThatWaitsForAQuorumShowsWhyItReachesNoPeer(error: String, advice: String) throws {
        let texts = [
            Self.record("warn", "failed to publish local member to cluster through raft", error: "timed out"),
            Self.record("warn", "prober detected unhealthy status", error: error),
            Self.record("warn", "prober detected unhealthy status", error: "EOF"),
        ]
        let silent = Presence.unknown(since: .epoch, reason: "no answer")
        let problem = try #require(Self.problem(silent, Self.lines(texts, second: 395)))
        #expect(problem.cause == "No member answers: cp1 waits for a quorum. cp1 logs about a peer: \"\(error)\".")
        #expect(problem.remedy.hasPrefix(advice))
        // Old is not current.
        #expect(Self.problem(silent, Self.lines(texts, second: 300))?.cause == "No endpoint answers: no answer.")
    }

    @Test func startsWithoutAnErrorAreNotAnsweredWithAnotherStart() {
        let start = [#"{"level":"info","msg":"starting an etcd server"}"#]
        let lines = Self.lines(start, second: 300) + Self.lines(start, second: 350)
        let down = Presence.down(since: .epoch, reason: "connection refused")
        #expect(Self.problem(down, Array(lines.prefix(1)))?.remedy.hasPrefix("Start cp1 again") == true)
        #expect(Self.problem(down, lines)?.remedy.contains("memory limit") == true)
    }

    @Test func aLogStandsForItsMemberWhileNoneIsKnown() throws {
        let now = Moment(milliseconds: 400_000)
        var knowledge = ClusterKnowledge(ClusterState(name: "h:2379", kind: .attached), at: now)
        knowledge.apply(.connection(.lost(since: now, reason: "h:2379: connection refused")), at: now)
        knowledge.apply(.logs(Self.lines(Self.endings[0].lines, second: 300)), at: now)
        let problem = try #require(knowledge.cluster.problems(at: now).first)
        #expect(
            problem.cause.contains("cp1 logged: \"failed to recover v3 backend from snapshot  error=failed to find"))
        #expect(problem.remedy.contains("snapshot rescue") && !problem.remedy.contains("Start"))
    }
}
