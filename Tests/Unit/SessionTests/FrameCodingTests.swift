import Base
import Foundation
import QuarterdeckFrames
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct FrameCodingTests {
    private static let kinds: [FrameMessage.Kind] = [
        .voteRequest(isPreVote: true, lastIndex: 411, lastTerm: 4), .voteReply(isPreVote: false, refusal: nil),
        .voteReply(isPreVote: true, refusal: .staleTerm), .voteReply(isPreVote: true, refusal: .notVoter),
        .append(after: 9, count: 2, commit: 8), .appendAccepted(through: 7), .appendRejected(at: 6),
        .heartbeat(commit: 5), .heartbeatReply, .timeoutNow, .forward(count: 3), .forwardReply, .readRequest,
        .readReply, .snapshotReply,
    ]

    private static var frame: NodeFrame {
        var frame = NodeFrame(node: MemberID(.max), atMicroseconds: 1_700_000_000_000_000)
        (frame.role, frame.term, frame.vote, frame.leader) = (.candidate, 5, 2, 3)
        (frame.lastIndex, frame.commit, frame.durable, frame.omittedMessages) = (413, 411, 412, 17)
        frame.timer = .init(leftMicroseconds: 610_000, lengthMicroseconds: 1_420_000)
        frame.runs = [.init(first: 1, term: 3), .init(first: 408, term: 4)]
        frame.entries = [.init(index: 413, operation: "put", key: "/é", proposer: 3, isAwaited: true, program: "api")]
        frame.messages = kinds.enumerated().map { .init(from: 1, to: 2, term: 5, kind: $1, isLost: $0 % 2 == 0) }
        return frame
    }

    @Test func aRecordingKeepsFramesAndTimes() throws {
        var time = ClusterTime(mode: .held, atMicroseconds: 7)
        time.flights = [.init(id: 9, message: Self.frame.messages[0], leftMicroseconds: 40)]
        (time.omittedFlights, time.dropped) = (3, Self.frame.messages)
        for event in [DataEvent.frames([Self.frame]), .time(time)] {
            let line = try JSONEncoder().encode(RecordedEvent(at: Moment(milliseconds: 1), event: event))
            #expect(!String(decoding: line, as: UTF8.self).contains(#""events""#))
            // 1.1.0 added an empty list of events.
            for stored in [line, line.dropLast() + #","events":[]}"#.utf8] {
                switch try JSONDecoder().decode(RecordedEvent.self, from: stored).event {
                case .frames(let frames): #expect(frames == [Self.frame])
                case .time(let read): #expect(read == time)
                case let other: Issue.record("\(other)")
                }
            }
        }
    }

    @Test func damagedFramesAreRefusedOrBounded() {
        var random = SeededGenerator(seed: 1)
        let whole = Self.frame.encoded
        for count in 0..<whole.count { #expect((try? NodeFrame(encoded: Array(whole.prefix(count)))) == nil) }
        #expect((try? NodeFrame(encoded: whole + [1, 2, 3])) == Self.frame, "a later version may add fields")
        for _ in 0..<3_000 {
            var bytes = whole
            let start = Int.random(in: bytes.indices, using: &random)
            bytes.insert(contentsOf: [UInt8](repeating: 0xff, count: .random(in: 1...9, using: &random)), at: start)
            guard let frame = try? NodeFrame(encoded: bytes) else { continue }
            #expect(Bounds.microseconds.contains(frame.atMicroseconds) && Bounds.term.contains(frame.term))
            #expect(([frame.lastIndex, frame.commit] + frame.runs.map(\.first)).allSatisfy(Bounds.index.contains))
        }
    }

    @Test func textsAreMaskedBeforeTheyAreCut() {
        let text = FrameEntry.short(String(repeating: "é", count: 38) + "?password=hunter2hunter2hunter2&a=b&c=d")
        #expect(text.utf8.count <= FrameEntry.maxTextBytes && text.hasSuffix("…") && !text.contains("hunter"))
    }

    @Test func aRecordingRepeatsEntriesOnlyWhenTheyChange() {
        var thinner = FrameThinner()
        var frame = Self.frame
        #expect(thinner.thinned(frame) == frame && thinner.thinned(frame).entries.isEmpty)
        frame.entries[0].isAwaited = false
        #expect(thinner.thinned(frame) == frame, "a turn with messages")
        (frame.messages, frame.commit, frame.entries[0].key) = ([], 413, "/other")
        #expect(thinner.thinned(frame).entries.isEmpty, "a calm frame")
        frame.atMicroseconds += 2_000_000
        #expect(thinner.thinned(frame) == frame)
    }
}
