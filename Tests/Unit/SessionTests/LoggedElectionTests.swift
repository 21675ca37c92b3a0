import Base
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckSession

/// `Tests/Fixtures/Elections` has the logs of real clusters. Their leaders were frozen, stopped with SIGTERM and
/// killed, and then the last follower was frozen until the killed member returned. They have only Raft's lines and
/// those about connections, so no signal proves the stop.
@Suite struct LoggedElectionTests {
    private static let ids: [String: [MemberID]] = [
        "3.4": [0xc376_0122_3782_e271, 0x59e5_2a76_62d0_4cd7, 0x3dd6_20db_f778_108f],
        "3.5": [0x1df1_f6e1_8f9b_b6ec, 0x6921_4e7d_9c95_e908, 0xa2c8_7132_1a53_0053],
    ]
    private static let now = Moment(milliseconds: 1_799_000_000_000)

    private static func lines(_ release: String, _ member: Int) throws -> [String] {
        let path = Checkout.fixtures + "/Elections/\(release)-e\(member).txt"
        return try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").map(String.init)
    }

    private static func entries(_ lines: [String]) -> [LogEntry] {
        var reader = SourceLineReader(name: "log")
        return lines.flatMap { reader.line($0, names: [:], now: now)?.consensus ?? [] }
    }

    private static func logs(_ release: String, _ members: [Int] = [1, 2, 3]) throws -> [[LogEntry]] {
        try members.map { entries(try lines(release, $0)) }
    }

    /// A console that starts two days later.
    /// - Parameter change: gets each event after the logs' clocks have been merged.
    private static func history(
        _ release: String, _ logs: [[LogEntry]], change: (inout RaftEvent) -> Void = { _ in }
    ) -> ElectionHistory {
        var observer = ClusterKnowledge(ClusterState(name: "e", kind: .attached), at: now)
        let members = ids[release, default: []].enumerated().map {
            ListedMember(id: $1, name: "e\($0 + 1)", endpoint: "", isLearner: false)
        }
        observer.apply(.members(members, isChange: false), at: now)
        var console = ClusterKnowledge()
        console.apply(.published(.cluster(observer.cluster)), at: now)
        for log in logs {
            observer.apply(.consensus(log), at: now)
            let entries = observer.takeLogEntries()
            var events: [RaftEvent] = entries.compactMap(\.event)
            for place in events.indices { change(&events[place]) }
            console.apply(.published(.raft(events)), at: now)
            console.apply(.published(.remarks(entries.compactMap(\.remark))), at: now)
        }
        #expect(observer.takeEvents().isEmpty, "an old election is not news")
        return console.elections
    }

    private static let killSteps = [
        "e2 and e3 lose the connection to e1", "e2 gets no heartbeat, and its timer runs out",
        "e2 asks for pre-votes; e3 agrees", "e2 asks for votes; e3 votes for it",
        "e2 leads term 5: 2 of 3 votes are a majority",
    ]

    @Test func pastElectionsHaveTheirCausesAndSteps() throws {
        let history = Self.history("3.5", try Self.logs("3.5"))
        let elections = history.changes
        #expect(
            elections.map(\.causeText) == [
                "e1 fell silent", "handed over to e1", "connection to e1 lost",
                "e2 stepped down: no contact with a quorum",
            ])
        #expect(elections.map(\.number) == [2, 3, 4, 5])
        #expect(elections.map(\.record.isHandOver) == [false, true, false, false])
        #expect(elections.map { $0.record.noLeader?.text } == [nil, "2 ms", "1,255 ms", "at least 3,610 ms"])
        #expect(elections.allSatisfy { $0.record.outage == nil })
        #expect(history.summary(of: elections[2]).map(\.text) == Self.killSteps)
        #expect(
            history.summary(of: elections[1]).map(\.text) == [
                "e3 hands leadership to e1", "e1 asks for votes; e2 and e3 vote for it",
                "e1 leads term 4: 2 of 3 votes are a majority",
            ])
    }

    @Test func wholeSecondsGiveStepsWithoutPhases() throws {
        let history = Self.history("3.4", try Self.logs("3.4"))
        #expect(history.changes.map(\.term) == [3, 4, 5, 8])
        #expect(history.changes.map(\.record.isHandOver) == [false, true, false, false])
        #expect(history.changes.map { $0.supporters.map(history.name) }[0] == ["e2", "e1"])
        #expect(history.changes.allSatisfy { $0.duration(.vote) == nil })
        #expect(history.changes.allSatisfy { $0.noLeader == nil })
    }

    /// A console that starts in the second of an election dates its lines by their arrival.
    @Test func aVoteOfTheSameSecondCountsWheneverItIsDated() throws {
        let expected = Self.history("3.4", try Self.logs("3.4"))
        let found = Self.history("3.4", try Self.logs("3.4")) { event in
            if case .voteCast(_, false) = event.kind { event.atMicroseconds += 800_000 }
        }
        #expect(expected.changes.allSatisfy { !$0.votedFor.isEmpty })
        #expect(found.changes.map { Set($0.votedFor) } == expected.changes.map { Set($0.votedFor) })
    }

    @Test(arguments: [47, 80, 132]) func recordsThatATerminalHasWrappedAreJoined(columns: Int) throws {
        func digest(_ lines: [String]) -> [LogDigest] {
            var digester = LogDigester()
            for line in lines { digester.add(line) }
            return digester.finish().map(\.digest)
        }
        let whole: [String] = try Self.lines("3.5", 2).map { "Dec 09 09:40:43 e2 etcd[7]: " + $0 }
        let wrapped: [String] = whole.flatMap { line in
            stride(from: 0, to: line.count, by: columns).map { String(line.dropFirst($0).prefix(columns)) }
        }
        #expect(digest(wrapped).map(\.entries) == digest(whole).map(\.entries))
        #expect(digest([String(whole[0].prefix(60))] + whole).map(\.entries) == digest(whole).map(\.entries))
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>) func clocksAndOrderOfArrivalDoNotMatter(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let logs = try Self.logs("3.5")
        let skewed = logs.shuffled(using: &dice).map { log in
            let offset = Int64.random(in: -3_000_000...3_000_000, using: &dice) * (seed % 3 == 0 ? 1_000 : 1)
            return log.map { entry in
                var entry = entry
                entry.at = entry.at.later(by: .microseconds(offset))
                return entry
            }
        }
        let (found, expected) = (Self.history("3.5", skewed + [skewed[0]]), Self.history("3.5", logs))
        #expect(found.changes.map(\.causeText) == expected.changes.map(\.causeText))
        #expect(found.changes.map(\.supporters) == expected.changes.map(\.supporters))
        let kill = try #require(found.changes.first { $0.term == 5 })
        #expect(found.summary(of: kill).map(\.text) == Self.killSteps)
        #expect((1_235_000...1_275_000).contains(kill.noLeader?.microseconds ?? 0))
    }

    @Test(arguments: [2, 3]) func oneLogHasTheElectionAndTheOthersAreNamed(member: Int) throws {
        // The log was rotated after the election before.
        let lines = try Self.lines("3.5", member).filter { $0.contains("T09:01:0") }
        let history = Self.history("3.5", [Self.entries(lines)])
        let kill = try #require(history.changes.first)
        #expect(kill.causeText == "connection to e1 lost")
        #expect(kill.supporters.map(history.name) == ["e2", "e3"])
        #expect(kill.missingLogs.map(history.name) == ["e1", "e\(5 - member)"])
    }

    @Test func aTransferDoesNotHideTheNextTimeout() {
        let messages = [
            "[term 3] received MsgTimeoutNow from c37601223782e271 and starts an election to get leadership.",
            "became candidate at term 4", "became leader at term 4", "is starting a new election at term 4",
            "became candidate at term 5", "became leader at term 5",
        ]
        let lines = messages.enumerated().map { "raft2027/01/01 09:0\($0 / 3):00 INFO: 59e52a7662d04cd7 \($1)" }
        let history = Self.history("3.4", [Self.entries(lines)])
        #expect(history.changes.map(\.causeText) == ["handed over to e2", "e2 fell silent"])
    }

    @Test func theLogOfAnotherClusterHasNoElections() throws {
        #expect(Self.history("3.4", try Self.logs("3.5")).elections.isEmpty)
    }

    @Test(arguments: [
        ("vote: 0] rejected MsgVote from b [logterm: 3, index: 8] at term 4", "log behind"),
        ("vote: c] rejected MsgPreVote from b [logterm: 2, index: 90] at term 3", "log behind"),
        ("vote: a] rejected MsgVote from b [logterm: 3, index: 9] at term 4", "already voted"),
        ("vote: c] ignored MsgVote from b [logterm: 3, index: 9] at term 3: lease is not expired", "leader is fresh"),
    ])
    func aRefusalHasItsReasonInEveryFormat(end: String, reason: String) {
        let (message, time) = ("a [logterm: 3, index: 9, " + end, "2027-01-01T09:00:47.550123Z")
        let json = #"{"level":"info","ts":"\#(time)","logger":"raft","msg":"\#(message)"}"#
        let formats = [
            json, "\(time) stderr F \(json)", "\(time) \(json)", "\(time)\tinfo\traft\tv3/raft.go:1\t\(message)",
            "raft2027/01/01 09:00:47 INFO: \(message)\r", "\(time) host etcd[7]: \(message)",
        ]
        for line in formats {
            let entries = Self.entries([line])
            #expect(entries.map(\.event?.response?.refusal) == [reason], "\(line)")
            #expect(entries.map(\.event?.term) == [4], "\(line)")
        }
    }

    @Test(arguments: ["3.4", "3.5"]) func electionsAreFoundBehindManyOtherLines(release: String) async throws {
        let path = NSTemporaryDirectory() + "elections \(UUID().uuidString).log"
        defer { unlink(path) }
        let lines = try Self.lines(release, 2)
        let noise = Array(repeating: #"{"level":"warn","msg":"apply request took too long"}"#, count: 5_000)
        try (lines + noise).joined(separator: "\n").write(toFile: path, atomically: false, encoding: .utf8)
        let found = await LogArchive.digests(of: [LogSource(place: .file(path))]).flatMap(\.entries)
            .filter { $0.remark?.kind != .lastLine }
        let expected = Self.entries(lines)
        #expect(found.map(\.writer) == expected.map(\.writer))
        #expect(found.map(\.origin.writtenAt) == expected.map(\.origin.writtenAt))
        #expect(found.map(\.event?.term) == expected.map(\.event?.term))
        #expect(found.map(\.event?.kind) == expected.map(\.event?.kind))
        #expect(found.contains { $0.event?.isVictory == true })
    }
}
