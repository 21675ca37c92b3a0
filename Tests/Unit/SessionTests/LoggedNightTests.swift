import Base
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckIncidents
@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckSession

/// `Tests/Fixtures/Elections/night-*` has the logs of etcd 3.6, whose leaders were lost in eight ways.
@Suite final class LoggedNightTests: Sendable {
    /// The fault of the leader, and the longest pause between a client's writes in milliseconds.
    private static let truth: [(cause: String, outage: Int64)] = [
        ("cp1 went down", 1_639), ("cp2 was stopped", 112), ("handed over to cp2", 104), ("cp2 fell silent", 1_210),
        ("cp3's disk stalled for 3,925 ms", 1_404), ("cp2 ended with an error", 1_832),
        ("cp1 stepped down: no contact with a quorum", 1_116), ("cp3 was removed", 1_222),
    ]

    private static func quoted(_ line: String) -> String { JSONString.quoted(line + "\n") }

    /// Each takes a member's name, the time of a line, and the line.
    private static let forms: [@Sendable (String, String, String) -> String] = [
        { $2 }, { $2 + "\r" }, { "\($1) \($2)" }, { "\($1) stderr F \($2)" }, { "[pod/etcd-\($0)/etcd] \($2)" },
        { "[pod/etcd-\($0)/etcd] \($1) \($2)" }, { "\u{1b}[36m\($0)-1  | \u{1b}[0m\($2)" }, { "\($0).example: \($2)" },
        { "Jan  2 05:00:00 \($0) etcd[7]: \($2)" }, { "Sat 2027-01-02 05:00:00 UTC \($0) etcd[7]: \($2)" },
        { "\($1) \($0) k3s[7]: \($2)" }, { #"{"log":\#(quoted($2)),"stream":"stderr","time":"\#($1)"}"# },
        { #"{"_HOSTNAME":"\#($0)","MESSAGE":\#(quoted($2)),"__REALTIME_TIMESTAMP":"1798866000000000"}"# },
        { #"{"timestamp":"\#($1)","line":\#(quoted($2))}"# },
    ]

    private let folder = NSTemporaryDirectory() + "night \(UUID().uuidString)"

    init() throws { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) }
    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func lines(of name: String, form: Int = 0) throws -> [String] {
        let text = try String(contentsOfFile: Checkout.fixtures + "/Elections/night-\(name).txt", encoding: .utf8)
        return text.split(separator: "\n").map { line in
            Self.forms[form](name, line.firstMatch(of: #/"ts":"([^"]+)"/#).map { String($0.1) } ?? "", String(line))
        }
    }

    private func write(_ lines: some Sequence<String>, to name: String, as encoding: String.Encoding = .utf8) throws {
        let url = URL(fileURLWithPath: folder + "/" + name)
        try FileManager.default.createDirectory(at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
        try lines.joined(separator: "\n").write(to: url, atomically: false, encoding: encoding)
    }

    private func report(_ paths: String...) async -> LogReport {
        let sources = paths.map { LogSource(place: .file(folder + $0)) }
        return LogReport(await LogArchive.digests(of: sources), zone: 0)
    }

    private func expectTruth(_ report: LogReport) {
        let rows = report.document.elections.filter { $0.previousLeader != nil }
        #expect(rows.map(\.cause) == Self.truth.map(\.cause), "\(report.report.markdown)")
        for (row, truth) in zip(rows, Self.truth) {
            // The writer wrote every 100 ms.
            #expect(row.noLeaderAtLeast ?? 0 <= truth.outage * 1_000, "\(row)")
            #expect(row.noLeaderAtMost ?? .max >= (truth.outage - 250) * 1_000, "\(row)")
        }
    }

    @Test(arguments: 0..<28 as Range<UInt64>) func theFormOfALogDoesNotMatter(seed: UInt64) async throws {
        var dice = SeededGenerator(seed: seed)
        for name in ["cp1", "cp2", "cp3"] {
            let form = name == "cp2" ? Int(seed) % Self.forms.count : Int.random(in: Self.forms.indices, using: &dice)
            let all = try lines(of: name, form: form)
            let cut = Int.random(in: all.indices, using: &dice)
            try write(all[..<cut], to: "\(name)/etcd.log.1", as: seed % 5 == 0 ? .utf16 : .utf8)
            try write(all[cut...], to: "\(name)/etcd.log")
        }
        expectTruth(seed % 2 == 0 ? await report("") : await report("/cp1/etcd.log", "/cp2/etcd.log", "/cp3/etcd.log"))
    }

    @Test func packedFilesAreRead() async throws {
        for name in ["cp1", "cp2", "cp3"] { try write(try lines(of: name), to: "\(name).log") }
        let packing = try Process.run(URL(fileURLWithPath: "/bin/gzip"), arguments: ["-r", folder])
        packing.waitUntilExit()
        expectTruth(await report("/cp1.log.gz", "/cp2.log.gz", "/cp3.log.gz"))
    }

    @Test func linesWithoutADateAreNoQuietNight() async throws {
        try write(["14:13:31.491746 I | raft: c89feb932daef420 became leader at term 4"], to: "old.log")
        #expect(await report("").report.summary.hasPrefix("The lines have no date"))
    }

    @Test func oneFileMayHaveAllMembers() async throws {
        try write(try ["cp1", "cp2", "cp3"].flatMap { try lines(of: $0, form: 6) }, to: "compose.log")
        let report = await report("/compose.log")
        expectTruth(report)
        #expect(report.document.logs.map(\.name) == ["cp1", "cp2", "cp3"])
        #expect(report.document.logs.allSatisfy { $0.lines == $0.understood })
    }

    /// Form 2 begins with the time, and names no member.
    @Test func aLineWithoutAnIDBlamesNoMemberOfAMixedFile() async throws {
        let joined: [String] = try ["cp1", "cp2", "cp3"].flatMap { try lines(of: $0, form: 2) }
        try write(joined, to: "joined.log")
        expectTruth(await report("/joined.log"))
        try write(joined.sorted { $0.prefix(27) < $1.prefix(27) }, to: "sorted.log")
        let page: String = await report("/sorted.log").report.markdown
        #expect(page.contains("are mixed with") && page.contains("8 changes") && !page.contains("disk"), "\(page)")
    }

    @Test(arguments: [
        ("<30>1 2027-01-02T05:00:00Z cp1 etcd 7 - - ", "cp1"), ("<30>Jan  2 05:00:00 cp1 etcd[7]: ", "cp1"), ("^C", ""),
        ("MESSAGE=", ""),
    ])
    func onlyANameIsALabel(prefix: String, label: String) throws {
        #expect(try LogEnvelope(prefix + lines(of: "cp1")[0]).label == label)
    }

    /// Each line is a minute and second, and a message in the format of etcd 3.4. `a` and `b` are members.
    private func page(_ logs: [String: [(time: String, text: String)]]) async throws -> String {
        for (name, log) in logs {
            try write(log.map { "2027-01-02T05:\($0.time)Z I | raft: \($0.text)" }, to: "\(name)/etcd.log")
        }
        return await report("").report.markdown
    }

    @Test func aLeaderWhoseLogBeginsWithItsRestartWentDown() async throws {
        let text: String = try await page([
            "cp1": [("00:01.1", "restarting member a in cluster 1"), ("00:01.2", "a became follower at term 3")],
            "cp2": [
                ("00:02.1", "b is starting a new election at term 3"), ("00:02.2", "b became candidate at term 4"),
                ("00:02.2", "raft.node: b lost leader a at term 4"), ("00:02.3", "b became leader at term 4"),
            ],
        ])
        #expect(text.contains("Cause: cp1 went down."), "\(text)")
    }

    @Test func wholeSecondsDoNotMoveTheClockOfALog() async throws {
        let text: String = try await page([
            "cp1": [("00:01", "b became candidate at term 4"), ("00:01", "b became leader at term 4")],
            "cp2": [
                ("00:01.1", "raft.node: a elected leader b at term 4"),
                ("00:30.5", "sync duration of 2s, expected less than 1s"),
            ],
        ])
        #expect(text.contains("05:00:30: cp2 logged"), "\(text)")
    }

    @Test func aResignationWithWholeSecondsMayPrecedeATimeoutOfThatSecond() async throws {
        let text: String = try await page([
            "cp1": [("00:01", "a became leader at term 3"), ("00:09", "a became follower at term 4")],
            "cp2": [("00:09.5", "b became candidate at term 5"), ("00:10.5", "b became leader at term 5")],
        ])
        #expect(text.contains("cp1 stepped down: a higher term"), "\(text)")
    }

    @Test func aGapOrARestartOfAllIsNoQuietNight() async throws {
        let log = [
            ("00:01.1", "restarting member a in cluster 1"), ("00:02.1", "a became leader at term 3"),
            ("10:00.1", "a became leader at term 422"),
        ]
        let text: String = try await page(["cp1": log])
        #expect(["signs of trouble", "restarted.", "a gap before it"].allSatisfy { text.contains($0) }, "\(text)")
    }

    @Test func theFilesOfEarlierContainersAreRead() async throws {
        for name in ["cp1", "cp2", "cp3"] {
            let all = try lines(of: name, form: 3)
            try write(all.dropLast(20), to: "kube-system_etcd-\(name)_1/etcd/9.log")
            try write(all.suffix(20), to: "kube-system_etcd-\(name)_1/etcd/10.log")
        }
        let paths = (1...3).map { "/kube-system_etcd-cp\($0)_1/etcd/10.log" }
        expectTruth(await report(paths[0], paths[1], paths[2]))
        #expect(LogFiles.families(at: folder)?.map(\.current) == paths.map { folder + $0 })
    }

    @Test func theDecidingLineIsQuotedOrItsAbsenceIsExplained() async throws {
        for name in ["cp2", "cp3"] { try write(try lines(of: name), to: "\(name).log") }
        let logged = await report("").document.elections.compactMap(\.logged)
        #expect(logged.contains { $0.hasPrefix("cp3 logged at 05:09:38: \"slow fdatasync took=3.9") }, "\(logged)")
        #expect(logged.contains("cp2 logged no reason."))
        #expect(logged.contains { $0.hasSuffix("is missing for this time.") })
    }

    /// Whatever part of the night is left, no outage is longer than it was, and the times are in order.
    @Test(arguments: 0..<60 as Range<UInt64>) func holesInventNoTime(seed: UInt64) async throws {
        var dice = SeededGenerator(seed: seed)
        for name in ["cp1", "cp2", "cp3"] where name == "cp\(seed % 3 + 1)" || Bool.random(using: &dice) {
            let all = try lines(of: name)
            let start = Int.random(in: all.indices, using: &dice)
            try write(seed % 2 == 0 ? all[start...] : all[...start], to: "\(name).log")
        }
        let past = LoggedPast(await LogArchive.digests(of: [LogSource(place: .file(folder))]))
        for election in past.elections where election.cause != .firstLeader {
            let outage = Self.truth[Int(election.term.rawValue) - 3].outage
            #expect(
                election.record.isOrdered && election.record.noLeader?.atLeast ?? .zero <= .milliseconds(outage),
                "\(election.record)")
        }
    }

    @Test func aLogThatIsNotUnderstoodIsNoQuietNight() async throws {
        try write(["GET /index.html 200", "GET /favicon.ico 404"], to: "web.log")
        let unread = await report("/web.log", "/none.log")
        #expect(!unread.isUnderstood && unread.report.markdown.contains("web: 2 lines, 0 understood"))
        #expect(unread.report.markdown.contains("none.log: no such file"), "\(unread.report.markdown)")
        try write(try lines(of: "cp3").filter { !$0.contains(#""info""#) }, to: "warn.log")
        let quiet = await report("/warn.log").report
        #expect(quiet.summary.contains("no info lines") && quiet.markdown.contains("slow fdatasync"))
    }

    @Test func aConsoleWithoutAClusterTakesItsNamesFromTheLogs() async throws {
        for name in ["cp1", "cp2", "cp3"] { try write(try lines(of: name), to: "\(name).log") }
        let digests = await LogArchive.digests(of: [LogSource(place: .file(folder))])
        let now = Moment(milliseconds: 1_799_000_000_000)
        var observer = ClusterKnowledge(ClusterState(name: "c", kind: .attached), at: now)
        observer.apply(.consensus(digests.flatMap(\.entries)), at: now)
        let entries = observer.takeLogEntries()
        var console = ClusterKnowledge()
        console.apply(.published(.raft(entries.compactMap(\.event))), at: now)
        console.apply(.published(.remarks(entries.compactMap(\.remark))), at: now)
        for coverage in digests.map(\.coverage) {
            var note = LogLine(at: now, node: 0, level: .info, part: "console", text: "", source: coverage.name)
            note.coverage = coverage
            console.apply(.published(.logs([note])), at: now)
        }
        #expect(console.elections.changes.map(\.causeText) == Self.truth.map(\.cause))
    }

    @Test func termsWithoutAnElectionAreNamed() async throws {
        try write(try lines(of: "cp1").filter { $0.contains("T05:10:") }, to: "cp1.log")
        let page = await report("").report.markdown
        #expect(page.contains("No election in these logs: terms 2 to "), "\(page)")
    }
}
