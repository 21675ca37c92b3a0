import Base
import Foundation
import Testing

@testable import QuarterdeckIncidents
@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckSession

/// Generated logs of three members that all end at one time. The script that writes them knows the true outage.
@Suite final class LoggedAbsenceTests: Sendable {
    private struct Night {
        static let ids = ["a1a1a1a1a1a1a1a1", "b2b2b2b2b2b2b2b2", "c3c3c3c3c3c3c3c3"]
        var logs: [[String]] = [[], [], []]

        private func time(_ milliseconds: Int) -> String {
            Format.iso(Moment(milliseconds: 1_800_000_000_000 + Int64(milliseconds)))
        }

        mutating func log(_ member: Int, _ at: Int, _ message: String, level: String = "info", _ more: String = "") {
            let record = #"{"level":"\#(level)","ts":"\#(time(at))","msg":"\#(message)"\#(more)}"#
            logs[member].append("\(time(at)) cp\(member + 1) etcd[7]: \(record)")
        }

        mutating func supervisor(_ member: Int, _ at: Int, _ message: String) {
            logs[member].append("\(time(at)) cp\(member + 1) systemd[1]: \(message)")
        }

        mutating func start(_ member: Int, at: Int, term: Int) {
            let id = Self.ids[member]
            let voters = Self.ids.map { String(UInt64($0, radix: 16) ?? 0) }.joined(separator: " ")
            log(member, at - 3, "Running http and grpc server on single port.", level: "warn")
            log(member, at, "Running: ")
            if term > 1 { log(member, at + 50, "restarting local member", #","local-member-id":"\#(id)""#) }
            log(member, at + 51, "\(id) switched to configuration voters=(\(voters))")
            log(member, at + 52, "\(id) became follower at term \(term)")
            log(member, at + 60, "starting etcd server", #","local-member-id":"\#(id)""#)
        }

        mutating func elect(_ winner: Int, at: Int, term: Int) {
            let id = Self.ids[winner]
            log(winner, at, "\(id) is starting a new election at term \(term - 1)")
            log(winner, at + 1, "\(id) became candidate at term \(term)")
            log(winner, at + 5, "\(id) became leader at term \(term)")
            for (member, own) in Self.ids.enumerated() {
                if member != winner { log(member, at + 3, "\(own) became follower at term \(term)") }
                log(member, at + 8, "raft.node: \(own) elected leader \(id) at term \(term)")
                log(member, at + 20, "ready to serve client requests")
            }
        }

        /// - Parameter error: nil: the connection is established.
        mutating func stream(_ member: Int, from peer: Int, at: Int, error: String? = nil) {
            let fields = #","stream-reader-type":"stream Message","remote-peer-id":"\#(Self.ids[peer])""#
            let message = "\(error == nil ? "established" : "lost") TCP streaming connection with remote peer"
            log(member, at, message, fields + (error.map { #","error":"\#($0)""# } ?? ""))
        }

        /// The member loses cp2 at 200.1 s, and asks for pre-votes ten times.
        mutating func campaignInVain(_ member: Int) {
            let id = Self.ids[member]
            log(member, 200_100, "raft.node: \(id) lost leader \(Self.ids[1]) at term 3")
            for round in 0..<10 { log(member, 200_100 + 1_500 * round, "\(id) became pre-candidate at term 3") }
        }

        /// cp1 leads. All end at 100 s, and a new leader is elected one second after their start.
        init(outage: Int, killer: String?, failedStarts: Int = 0) {
            for member in 0..<3 { start(member, at: 0, term: 1) }
            elect(0, at: 1_000, term: 2)
            for member in 0..<3 {
                for at in stride(from: 5_000, through: 99_500, by: 3_500) { log(member, at, "storing new hash") }
                if let killer { supervisor(member, 100_000, killer) }
                supervisor(member, 100_001, "nginx.service: Main process exited, code=killed, status=9/KILL")
                for attempt in 0..<failedStarts {
                    log(member, 103_000 + 1_000 * attempt, "Running: ")
                    log(member, 103_010 + 1_000 * attempt, "discovery failed", level: "fatal")
                }
                start(member, at: 99_000 + outage, term: 2)
            }
            elect(1, at: 100_000 + outage, term: 3)
        }
    }

    private let folder = NSTemporaryDirectory() + "absences \(UUID().uuidString)"

    init() throws { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) }
    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func report(_ logs: [[String]]) async throws -> LogReport {
        let own = folder + "/" + UUID().uuidString
        try FileManager.default.createDirectory(atPath: own, withIntermediateDirectories: true)
        for (member, lines) in logs.enumerated() {
            try lines.joined(separator: "\n").write(
                toFile: "\(own)/cp\(member + 1).log", atomically: false, encoding: .utf8)
        }
        return LogReport(await LogArchive.digests(of: [LogSource(place: .file(own))]), zone: 0)
    }

    @Test(arguments: 0..<12 as Range<UInt64>) func anOutageOfAllMembersHasItsLengthInAnyOrder(seed: UInt64) async throws
    {
        var dice = SeededGenerator(seed: seed)
        let outage = Int.random(in: 10_000...900_000, using: &dice)
        let killers = [
            nil, "etcd.service: Main process exited, code=killed, status=9/KILL",
            "etcd.service: A process of this unit has been killed by the OOM killer.",
        ]
        let killer = killers[Int(seed % 3)]
        let night = Night(outage: outage, killer: killer, failedStarts: Int(seed % 4))
        let orders = [night.logs, night.logs.map { $0.reversed() }, night.logs.map { $0.shuffled(using: &dice) }]
        for (order, logs) in orders.enumerated() {
            let page = try await report(logs)
            let text = "order \(order): \(page.report.markdown)"
            let row = try #require(page.document.elections.last, "\(text)")
            #expect(row.cause == "majority lost: cp1 cp2 cp3 down", "\(text)")
            let most = try #require(row.noLeaderAtMost, "\(text)") / 1_000
            #expect(row.noLeaderAtLeast ?? 0 <= (outage + 5) * 1_000 && most >= outage, "\(text)")
            // Only the neighbours of a start are read for their times.
            if order < 2 { #expect(most <= outage + 600, "\(text)") }
            // The supervisor's line has a whole second, as in journalctl's default form.
            if killer != nil { #expect(row.noLeaderAtLeast ?? 0 >= (outage - 1_000) * 1_000, "\(text)") }
            #expect(page.document.absences.map(\.member).sorted() == ["cp1", "cp2", "cp3"], "\(text)")
            #expect(page.document.absences.allSatisfy { $0.reason == killer && $0.until != nil }, "\(text)")
        }
    }

    @Test func aLeaderWhoseLastLineIsItsVictoryHasAnAbsence() async throws {
        let killer = "etcd.service: Main process exited, code=killed, status=9/KILL"
        var night = Night(outage: 20_000, killer: nil)
        let id = Night.ids[2]
        night.log(2, 150_001, "\(id) became candidate at term 4")
        night.log(2, 150_005, "\(id) became leader at term 4")
        for member in 0..<3 {
            night.supervisor(member, 160_123, killer)
            night.start(member, at: 180_000 + 10 * member, term: 4)
        }
        night.elect(0, at: 181_123, term: 5)
        let row = try await report(night.logs).document.elections.last
        #expect(row?.cause == "majority lost: cp1 cp2 cp3 down" && row?.noLeaderAtLeast == 21_005_000)
    }

    @Test func aMemberOfAnotherClusterDoesNotEndTheLogsWithoutALeader() async throws {
        var night = Night(outage: 20_000, killer: nil)
        night.log(2, 200_000, "\(Night.ids[2]) is starting a new election at term 3")
        let summary = try await report(night.logs).report.summary
        #expect(summary.hasPrefix("cp3 has had no leader since 08:03:20."), "\(summary)")
    }

    @Test func twoDeadMembersDoNotOutvoteTheLivingOne() async throws {
        var night = Night(outage: 20_000, killer: nil)
        night.stream(2, from: 0, at: 190_100, error: "EOF")
        night.stream(2, from: 1, at: 198_100, error: "EOF")
        night.campaignInVain(2)
        let page = try await report(night.logs).document
        #expect(page.summary.hasPrefix("The cluster has had no leader since 08:03:18. cp1 and cp2 went down."))
        #expect(page.elections.last?.term == nil && page.elections.last?.at == "2027-01-15T08:03:18.100Z")
    }

    @Test func oneLogSpeaksOnlyForItsMember() async throws {
        var night = Night(outage: 20_000, killer: nil)
        night.campaignInVain(2)
        let page = try await report([night.logs[2]]).document
        let expected =
            "cp3 has had no leader since 08:03:20. It asked \(Night.ids[0]) and \(Night.ids[1]) for votes 10 times, "
            + "and neither answered. It is cut off, or both are down."
        #expect(page.summary.hasPrefix(expected), "\(page.summary)")
        #expect(page.elections.allSatisfy { $0.term != nil })
    }

    @Test(arguments: [false, true]) func thePeersShowWhetherTheyRan(didRun: Bool) async throws {
        var night = Night(outage: 20_000, killer: nil)
        for peer in 0..<2 {
            night.stream(peer, from: 2, at: 130_100)
            if didRun { night.stream(peer, from: 2, at: 203_900, error: "i/o timeout") }
            night.stream(peer, from: 2, at: 215_000)
        }
        night.campaignInVain(2)
        night.log(2, 215_100, "raft.node: \(Night.ids[2]) elected leader \(Night.ids[1]) at term 3")
        let gap = try #require(await report(night.logs).document.withoutLeader.last)
        #expect(gap.from == "2027-01-15T08:03:20.100Z" && gap.until != nil)
        #expect(gap.member == (didRun ? "cp3" : nil) && gap.othersLeader == (didRun ? "cp2" : nil))
        #expect(gap.silent == (didRun ? [] : ["cp1", "cp2"]))
    }

    @Test func logsThatWereCopiedEarlierProveNoOutage() async throws {
        var night = Night(outage: 20_000, killer: nil)
        for peer in 0..<2 { night.stream(peer, from: 2, at: 130_100) }
        night.campaignInVain(2)
        let open = try await report(night.logs).document
        #expect(open.summary.hasPrefix("If these logs are complete") && open.elections.last?.term == 3)
        night.log(2, 215_100, "raft.node: \(Night.ids[2]) elected leader \(Night.ids[1]) at term 3")
        #expect(try await report(night.logs).document.withoutLeader.map(\.member) == ["cp3"])
    }

    @Test(arguments: [[0, 1, 2], [1]]) func theMemberThatDeposedTheLeaderIsNamed(logs: [Int]) async throws {
        var night = Night(outage: 20_000, killer: nil)
        let (leader, follower) = (Night.ids[1], Night.ids[2])
        for term in 4...9 { night.log(2, 190_100 + 1_500 * term, "\(follower) became candidate at term \(term)") }
        let message = "received a MsgAppResp message with higher term from \(follower) [term: 9]"
        night.log(1, 204_100, "\(leader) [term: 3] \(message)")
        night.log(1, 204_101, "\(leader) became follower at term 9")
        night.log(1, 204_102, "raft.node: \(leader) lost leader \(leader) at term 9")
        night.elect(1, at: 205_100, term: 10)
        let cause = try await report(logs.map { night.logs[$0] }).document.elections.last?.cause
        #expect(cause == "\(logs.count == 1 ? follower : "cp3") deposed cp2 with term 9, which --pre-vote prevents")
    }

    @Test func aLongCrashLoopKeepsTheEndOfTheRunBeforeIt() {
        var runs = RunLog()
        let end = Moment(milliseconds: 1_800_000_000_000)
        runs.add(end)
        for attempt in 1...15_000 as ClosedRange<Int64> {
            let start = end.later(by: .milliseconds(5_000 * attempt))
            runs.addStart(at: start)
            for line in 0..<10 as Range<Int64> { runs.add(start.later(by: .milliseconds(line))) }
        }
        #expect(runs.lastLines == [end])
    }

    @Test func aPasteKeepsItsYearAndItsErrorAndGetsNoFalseName() async throws {
        let id = Night.ids[0]
        let lines = [
            "remaining ticks: 3) raft2021/03/04 05:06:07 INFO: \(id) became follower at term 3",
            "Mar 04 05:06:08 cp1 etcd[7]: raft2021/03/04 05:06:08 INFO: \(id) became follower at term 4",
            #"Mar 04 05:06:09 cp1 k3s[7]: {"level":"warn","ts":"2021-03-04T05:06:09.1Z","msg":"failed to apply "#
                + #"request","error":"etcdserver: no space"}"#,
        ]
        let page = try await report([lines])
        #expect(page.document.logs.map(\.name) == ["cp1"] && page.document.logs[0].until?.hasPrefix("2021") == true)
        #expect(page.report.markdown.contains("etcdserver: no space"))
    }

    @Test func theElectionsOfOurOwnEngineAreRead() async throws {
        func line(_ second: Int, _ message: String, term: Int, more: String = "") -> String {
            #"{"level":"info","ts":"2027-01-03T14:19:\#(second).100Z","msg":"\#(message)","term":"\#(term)"\#(more)}"#
        }
        func serving(_ member: Int) -> String {
            line(
                10, "serving", term: 0, more: #","id":"\#(Night.ids[member])","member":"n\#(member + 1)","new":"true""#)
        }
        let first = [serving(0), line(11, "elected in term 1 by 2 of 3", term: 1)]
        let second = [
            serving(1), line(11, "\(Night.ids[0]) leads term 1", term: 1),
            line(30, "leader \(Night.ids[0]) of term 1 is gone: its connections closed", term: 1),
            line(31, "asking for votes of term 2", term: 2), line(31, "elected in term 2 by 2 of 3", term: 2),
        ]
        let lines = try await report([first, second]).lines
        #expect(lines.last?.contains("n2 took over from n1") == true, "\(lines)")
    }

    @Test func aBannerDoesNotHideTheCoverageOfOlderLines() {
        var reader = SourceLineReader(name: "cp1")
        var logs = LogsRead()
        for text in ["Authorized use only"] + Night(outage: 20_000, killer: nil).logs[0] {
            if let line = reader.line(text, names: [:], now: Moment(milliseconds: 1_900_000_000_000)) {
                logs.count(line)
            }
        }
        #expect(logs.coverage[0].understoodCount > 30)
    }

    @Test func anAddressOfATunnelIsNotAFile() throws {
        let source = try LogSource(written: "ssh://root@cp2?name=n2")
        #expect(source.place == .tunnel("ssh://root@cp2?name=n2") && source.name == "cp2")
        #expect(try LogSource(written: source.written) == source)
    }
}
