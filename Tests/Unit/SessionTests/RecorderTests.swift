import Foundation
import QuarterdeckTestSession
import QuarterdeckTestSupport
import Synchronization
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckSession
@testable import QuarterdeckSystem
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct RecorderTests {
    private static let start = Moment(milliseconds: 1_763_923_327_000)

    /// A directory that is gone afterwards.
    private func withFile(_ body: (String) throws -> Void) throws {
        let directory = NSTemporaryDirectory() + "quarterdeck-recorder-\(UInt64.random(in: 0 ... .max))"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try body(directory + "/session.jsonl")
    }

    private func cluster(revision: Revision = 1, leader: MemberID = 1) -> ClusterState {
        var state = ClusterState(name: "demo", kind: .playground, connection: .connected, members: [1, 2, 3].map { MemberState(id: $0, name: "n\($0)", endpoint: "127.0.0.1:\($0)", role: $0 == leader ? .leader : .follower, presence: .answers) })
        state.revision = revision
        return state
    }

    private func events(_ recording: Recording) throws -> [RecordedEvent] {
        let decoder = JSONDecoder()
        return try recording.lines.indices.map { try recording.decode($0, decoder) }
    }

    @Test func aRecordingBeginsWithWhatWasKnownAndEndsWithTheLastThingHeard() throws {
        try withFile { path in
            let told = Mutex<[DataEvent]>([])
            let recorder = SessionRecorder(program: "test") { event in told.withLock { $0.append(event) } }
            let fault = ActiveFault(id: 1, fault: .pause(2), since: Self.start)
            recorder.hear(.cluster(cluster()), at: Self.start)
            recorder.hear(.faults([fault]), at: Self.start)
            recorder.hear(.isCanaryOn(true), at: Self.start)
            try recorder.begin(path, at: Self.start.later(by: .milliseconds(500)))
            recorder.hear(.raft([RaftEvent(node: 1, atMicroseconds: 7, term: 3, kind: .preVoteAsked)]), at: Self.start.later(by: .milliseconds(600)))
            recorder.hear(.notice("not of the cluster", isBad: false), at: Self.start.later(by: .milliseconds(700)))
            let ended = try #require(recorder.end())
            #expect(ended.path == path)
            #expect(recorder.end() == nil)
            let recording = try Recording(path: path)
            #expect(recording.header.start == Self.start.later(by: .milliseconds(500)) && recording.header.cluster.name == "demo" && recording.header.program == "test")
            let kinds = try events(recording).map { "\($0.event)".prefix { $0 != "(" } }
            #expect(kinds == ["cluster", "faults", "isCanaryOn", "raft"])
            #expect(recording.end == Self.start.later(by: .milliseconds(600)))
            #expect(told.withLock { $0.count } == 2)
            var info = stat()
            #expect(stat(path, &info) == 0 && info.st_mode & 0o777 == 0o600 && info.st_size == off_t(ended.bytes))
            // Never over another file.
            #expect(throws: FileFailure.self) { try recorder.begin(path, at: Self.start) }
        }
    }

    @Test func figuresAloneAreWrittenOnceASecondAndChangesAtOnce() throws {
        try withFile { path in
            let recorder = SessionRecorder(program: "test") { _ in }
            recorder.hear(.cluster(cluster()), at: Self.start)
            try recorder.begin(path, at: Self.start)
            for step in 1...100 as ClosedRange<Int64> { recorder.hear(.cluster(cluster(revision: Revision(step))), at: Self.start.later(by: .milliseconds(step * 50))) }
            recorder.hear(.cluster(cluster(revision: 101, leader: 2)), at: Self.start.later(by: .milliseconds(5_010)))
            for step in 0..<40 as Range<Int64> { recorder.hear(.samples([NodeSample(node: 1, atMicroseconds: step * 100_000, role: .leader, term: 3, leader: 1, timerLeftMicroseconds: step)]), at: Self.start.later(by: .milliseconds(step * 100))) }
            recorder.end()
            let events = try events(try Recording(path: path))
            let states = events.compactMap { if case .cluster(let state) = $0.event { state } else { nil } }
            #expect(states.count <= 8 && states.last?.leader?.id == 2)
            #expect(events.count { if case .samples = $0.event { true } else { false } } == 4)
        }
    }

    @Test func aRunnerPlaysPausesAndSeeks() async throws {
        let path = Checkout.root + "/Tests/Unit/UITests/Goldens/recording.txt"
        let recording = try Recording(path: path)
        let mailbox = Mailbox()
        let runner = ReplayRunner(recording, mailbox: mailbox)
        var model = Model(size: Size(columns: 120, rows: 36), now: runner.now(), cluster: recording.header.cluster)
        func hear() { for event in mailbox.take() { _ = update(&model, .data(event), at: runner.now()) } }
        func wait(line: Int = #line, _ condition: () -> Bool) async throws {
            try await mailbox.wait("the condition of line \(line)") {
                hear()
                return condition()
            }
        }
        runner.start()
        try await wait { model.replay?.loadedPercent == 100 }
        #expect(model.replay?.elections.count == 2)
        runner.perform(.replay(.pause))
        runner.perform(.replay(.seek(recording.end)))
        try await wait { model.elections.elections.count == 2 }
        #expect(runner.now() == recording.end)
        runner.perform(.replay(.seek(recording.header.start.later(by: .seconds(10)))))
        try await wait { model.elections.elections.count == 1 }
        #expect(model.now == runner.now() && model.replay?.position == recording.header.start.later(by: .seconds(10)))
        // A hundred times as fast: fourteen seconds in a moment, and there it stops.
        runner.perform(.replay(.speed(100)))
        runner.perform(.replay(.play))
        try await wait { model.replay?.isPlaying == false && model.elections.elections.count == 2 }
        #expect(runner.now() == recording.end)
        // Nothing can be done to it.
        runner.perform(.addFault(RequestID(number: 9), .kill(1), milliseconds: nil))
        let answers = mailbox.take()
        #expect(answers.contains { if case .finished(let result) = $0, case .failed(let text) = result.outcome { text.contains("this is a recording") } else { false } })
        await runner.stop()
        #expect(runner.damage == nil)
    }
}
