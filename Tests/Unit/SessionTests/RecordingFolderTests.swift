import Base
import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSession
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckSession
@testable import QuarterdeckSystem

/// The directory of a recorder: its writer, its reader and its replay.
@Suite(.needs) final class RecordingFolderTests {
    private static let start = Moment(milliseconds: 1_798_167_600_000)
    private let path = NSTemporaryDirectory() + "/quarterdeck-recording-\(UUID().uuidString)"

    deinit { try? FileManager.default.removeItem(atPath: path) }

    private func time(_ seconds: Int64) -> Moment { Self.start.later(by: .milliseconds(seconds * 1_000)) }
    private var names: [String] { ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).sorted() }

    private func makeWriter(bytes: Int64 = 1 << 30, hours: Int64 = 1_000) throws -> SegmentWriter {
        try SegmentWriter(path, limits: RecordingLimits(bytes: bytes, milliseconds: hours * 3_600_000))
    }

    /// A state every five seconds, whose revision is its second.
    private func record(_ seconds: Range<Int64>, _ writer: SegmentWriter, noiseBytes: Int = 0) throws {
        for second in stride(from: seconds.lowerBound, to: seconds.upperBound, by: 5) {
            var cluster = ClusterState(name: "shop", kind: .attached, connection: .connected)
            (cluster.revision, cluster.serverVersion) = (
                Revision(second), (0..<noiseBytes / 36).map { _ in UUID().uuidString }.joined()
            )
            if writer.needsSegment(at: time(second)) {
                writer.begin(RecordingHeader(program: "test", start: time(second), cluster: cluster, logs: []))
            }
            try writer.append([RecordedEvent(at: time(second), event: .cluster(cluster))])
        }
    }

    private func revisions(_ events: some Sequence<RecordedEvent>) -> [Int64] {
        events.compactMap { if case .cluster(let state) = $0.event { state.revision?.rawValue } else { nil } }
    }
    private func recorded() throws -> [Int64] {
        revisions(try RecordingFolder(path: path).events(during: time(-1)...time(1_000_000)))
    }

    @Test func eachFinishedFileIsARecordingOfItsOwn() throws {
        try record(0..<2_000, try makeWriter())
        #expect(
            names == [
                "2026-12-25T03-00-00.000Z.jsonl.gz", "2026-12-25T03-15-00.000Z.jsonl.gz",
                "2026-12-25T03-30-00.000Z.jsonl", "recorder.lock",
            ])
        #expect(try recorded() == Array(stride(from: 0, to: 2_000, by: 5)))
        let file = try Recording(path: path + "/" + names[1])
        #expect(try revisions(file.events()).first == 900 && file.header.summary?.end == time(1_795))
    }

    @Test(arguments: [#"{"t":1798167700000,"clu"#, "\0\0\0\0\0\0\n\0\0"])
    func theEndThatACrashLeavesCostsNoLineBeforeIt(rest: String) throws {
        try record(0..<100, try makeWriter())
        let file = try #require(FileHandle(forWritingAtPath: path + "/" + names[0]))
        try file.seekToEnd()
        try file.write(contentsOf: Data(rest.utf8))
        #expect(try recorded().last == 95)
        try record(200..<210, try makeWriter())
        #expect(try recorded() == Array(stride(from: 0, to: 100, by: 5)) + [200, 205])
        #expect(names[0].hasSuffix(".gz"))
        #expect(
            try RecordingFolder(path: path).history().omissions(zone: 0).joined().contains(
                "from line 22 on cannot be read"))
    }

    @Test func compressionKeepsTheLinesBehindADamagedOne() throws {
        try record(0..<100, try makeWriter())
        let plain = URL(fileURLWithPath: path + "/" + names[0])
        var lines = try Data(contentsOf: plain).split(separator: 10).map { Data($0) + [10] }
        lines[3][0] ^= 1
        try Data(lines.joined()).write(to: plain)
        try record(200..<210, try makeWriter())
        let packed = try Data(contentsOf: URL(fileURLWithPath: plain.path + ".gz"))
        let kept = try Recording.unpacked(packed, path: plain.path).split(separator: 10).map { Data($0) + [10] }
        #expect(kept.dropFirst() == lines.dropFirst())
    }

    @Test func aFileIsReadInPartsAndItsEarlyEndIsNamed() throws {
        try record(0..<500, try makeWriter(), noiseBytes: 60_000)
        let file = path + "/" + names[0]
        let whole = try RecordingScan(path: file).history()
        #expect(whole.omissions(zone: 0).isEmpty)
        #expect(
            whole.report(.moment(time(400)), zone: 0).summary
                == "The recording shows no trouble from 03:01:40 to 03:08:15.")
        #expect(truncate(file, 3_000_000) == 0)
        #expect(
            try RecordingScan(path: file).history().omissions(zone: 0).joined().contains("ends in the middle of line"))
    }

    @Test func aFileInUTF16IsReadByItsMarkOrRefused() throws {
        try record(0..<20, try makeWriter())
        let file = path + "/" + names[0]
        let span = try RecordingScan(path: file).history().span
        let units = try String(contentsOfFile: file, encoding: .utf8).data(using: .utf16LittleEndian)!
        try (Data([0xff, 0xfe]) + units).write(to: URL(fileURLWithPath: file))
        let marked = try RecordingScan(path: file).history()
        #expect(marked.span == span && marked.omissions(zone: 0).isEmpty)
        try units.write(to: URL(fileURLWithPath: file))
        let error = #expect(throws: (any Error).self) { try RecordingScan(path: file).history() }
        #expect(error.map { "\($0)".contains("save the file as UTF-8") } == true)
    }

    @Test func findingsBeyondTheTotalLimitAreNamedAndReachedByTheirTime() {
        func kept(near moment: Moment?) -> [[Finding]] {
            FindingBudget.summaries(of: Array(Int64(0)..<100), near: moment, start: { time($0 * 900) }) { number, _ in
                var summary = RecordingSummary(start: time(number * 900), end: time(number * 900 + 895))
                summary.findings = Array(
                    repeating: Finding(.election, nil, from: summary.start, until: summary.start, ""), count: 500)
                return summary
            }.map(\.findings)
        }
        #expect(kept(near: nil).map(\.count) == [1] + Array(repeating: 0, count: 19) + Array(repeating: 500, count: 80))
        #expect(kept(near: nil)[0][0].text.hasPrefix("the incidents of the next 4 h 59 min are left out"))
        #expect(kept(near: time(0))[0].count == 500 && kept(near: time(0))[80].map(\.kind) == [.omission])
    }

    @Test func aDamagedFileIsNamedAndTheOthersAreRead() throws {
        try record(0..<2_000, try makeWriter())
        try Data([0x1f, 0x8b, 8, 0, 1, 2, 3]).write(to: URL(fileURLWithPath: path + "/" + names[1]))
        let folder = try RecordingFolder(path: path)
        #expect(
            try folder.history().report(.moment(time(1_300)), zone: 0).summary.hasPrefix(
                "Nothing was recorded from 03:14:55 to 03:30:00"))
        #expect(folder.damage.count == 1 && folder.damage[0].contains(names[1]))
    }

    @Test func theDirectoryStaysWithinItsSizeAndKeepsOtherFiles() throws {
        let writer = try makeWriter(bytes: 1 << 20)
        for other in ["notes.txt", "2020-01-01T00-00-00.000Z.jsonl.old"] {
            try Data("mine".utf8).write(to: URL(fileURLWithPath: path + "/" + other))
        }
        for second in stride(from: Int64(0), to: 2_000, by: 50) {
            try record(second..<second + 50, writer, noiseBytes: 10_000)
            #expect(
                try names.reduce(0) {
                    $0 + (try FileManager.default.attributesOfItem(atPath: path + "/" + $1)[.size] as? Int ?? 0)
                } <= 1 << 20)
        }
        #expect(try recorded().last == 1_995 && recorded().first ?? 0 > 500 && recorded().count > 100)
        #expect(names.contains("notes.txt") && names.contains("2020-01-01T00-00-00.000Z.jsonl.old"))
    }

    @Test func oldFilesAreRemoved() throws {
        try record(0..<9_005, try makeWriter(hours: 1))
        #expect(try recorded().first == 4_500)
    }

    /// A limit for the size of files fails a write in the middle, as a full disk does.
    @Test func linesWaitWhileTheDiskIsFull() throws {
        let writer = try makeWriter(), resource = __rlimit_resource_t(RLIMIT_FSIZE.rawValue)
        try record(0..<10, writer, noiseBytes: 500_000)
        var limit = rlimit()
        getrlimit(resource, &limit)
        var small = rlimit(rlim_cur: 1_700_000, rlim_max: limit.rlim_max)
        let handler = signal(SIGXFSZ, SIG_IGN)
        setrlimit(resource, &small)
        let failures = [Int64(10), 15].count { (try? record($0..<$0 + 5, writer, noiseBytes: 500_000)) == nil }
        setrlimit(resource, &limit)
        signal(SIGXFSZ, handler)
        #expect(try failures == 2 && recorded() == [0, 5])
        try record(20..<25, writer)
        #expect(try recorded() == [0, 5, 10, 15, 20])
    }

    @Test func aSecondRecorderIsRefused() throws {
        let first = try makeWriter()
        #expect(throws: CommandFailure.self) { try self.makeWriter() }
        withExtendedLifetime(first) {}
    }

    @Test func aJumpBringsTheHourBeforeItAndPlaysIntoTheNextFile() async throws {
        try record(0..<20_000, try makeWriter())
        let mailbox = Mailbox(), runner = try ReplayRunner(try RecordingFolder(path: path), at: nil, mailbox: mailbox)
        defer { runner.abandon() }
        var shown: [Int64] = []
        func wait(for second: Int64) async throws {
            try await mailbox.wait("second \(second): \(shown.suffix(3))") {
                for case .playback(let part) in mailbox.take() {
                    shown = (part.restart == nil ? shown : []) + revisions(part.events)
                }
                return shown.contains(second) && shown.last ?? 0 < second + 5_000
            }
        }
        runner.start()
        try await wait(for: 19_995)
        runner.perform(.replay(.seek(time(8_990))))
        try await wait(for: 8_990)
        #expect(shown == Array(stride(from: 4_500, through: 8_990, by: 5)))
        runner.perform(.replay(.speed(100)))
        runner.perform(.replay(.play))
        try await wait(for: 9_020)
        #expect(
            shown == Array(stride(from: 4_500, through: shown[shown.count - 1], by: 5)),
            "no line is missing or comes twice")
    }

    @Test func aReplayShowsTheEventInTheLastMillisecondOfAFile() async throws {
        let writer = try makeWriter()
        try record(0..<900, writer)
        var last = ClusterState(name: "shop", kind: .attached, connection: .connected)
        last.revision = Revision(899)
        try writer.append([RecordedEvent(at: time(900).earlier(by: .milliseconds(1)), event: .cluster(last))])
        try record(900..<920, writer)
        let mailbox = Mailbox()
        let runner = try ReplayRunner(try RecordingFolder(path: path), at: time(890), mailbox: mailbox)
        defer { runner.abandon() }
        var shown: [Int64] = []
        func wait(for second: Int64) async throws {
            try await mailbox.wait("second \(second)") {
                for case .playback(let part) in mailbox.take() { shown += revisions(part.events) }
                return shown.contains(second)
            }
        }
        runner.start()
        try await wait(for: 890)
        runner.perform(.replay(.speed(100)))
        runner.perform(.replay(.play))
        try await wait(for: 915)
        #expect(shown.suffix(7) == [890, 895, 899, 900, 905, 910, 915])
    }
}
