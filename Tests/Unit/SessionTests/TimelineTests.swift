import Base
import QuarterdeckFrames
import QuarterdeckModel
import QuarterdeckMonitoring
import Raft
import Testing

@testable import Server

/// The time of slow motion, under generated commands.
@Suite struct TimelineTests {
    private static func message(_ number: UInt64, isHeartbeat: Bool = false) -> Message {
        Message(from: 1, to: 2, term: Term(number), body: isHeartbeat ? .heartbeatReply(round: .none) : .timeoutNow)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func timeNeverGoesBackAndMessagesKeepTheirOrder(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var timeline = Timeline()
        var real = Instant(nanoseconds: 1 << 40)
        var waiting: [(message: Message, due: Instant)] = []
        for number in 1...2_000 as ClosedRange<UInt64> {
            let (mode, before) = (timeline.mode, timeline.now(real))
            let report = timeline.report(at: real, wallMicroseconds: 0)
            let pause = TimeSpan.microseconds(.random(in: 0...200_000, using: &random))
            real = real + pause
            let now = timeline.now(real)
            let expected = report.nodeMicroseconds(in: pause.microseconds)
            let passed = (now - before).microseconds
            #expect(mode == .stepping ? (0...expected).contains(passed) : abs(passed - expected) <= 1)

            let isDue = timeline.wait(at: real) == .zero
            let arrived = timeline.takeArrivals(at: real)
            #expect(arrived == waiting.prefix(arrived.count).map(\.message))
            #expect(mode == .normal || waiting.prefix(arrived.count).allSatisfy { now >= $0.due })
            let hasChanged = timeline.mode != mode || timeline.slowdown != report.slowdown
            #expect(isDue == (!arrived.isEmpty || hasChanged), "the wait misses or invents work")
            waiting.removeFirst(arrived.count)
            if mode == .slow { #expect(waiting.allSatisfy { now < $0.due }) }

            switch Int.random(in: 0..<10, using: &random) {
            case 0..<3: timeline.set([.normal, .slow, .held, .stepping].randomElement(using: &random)!, at: real)
            case 3:
                let lost = waiting.randomElement(using: &random)?.message
                timeline.drop { $1 == lost }
                waiting.removeAll { $0.message == lost }
            case _ where timeline.mode != .normal:
                let isHeartbeat = Bool.random(using: &random)
                let due = now + .milliseconds(isHeartbeat ? 50 : 2)
                waiting = waiting.map { ($0.message, min($0.due, due)) }
                waiting.append((Self.message(number, isHeartbeat: isHeartbeat), due))
                timeline.add(waiting[waiting.count - 1].message, bytes: 10, at: real)
            default: break
            }
            #expect(timeline.now(real) == now, "a command moves the clock")
        }
    }

    @Test func aStepPassesHeartbeatsAndStopsAtTheNextMessage() {
        var timeline = Timeline()
        timeline.set(.held, at: .zero)
        let sent = [Self.message(1, isHeartbeat: true), Self.message(2), Self.message(3)]
        for message in sent { timeline.add(message, bytes: 0, at: .zero) }
        timeline.set(.stepping, at: .zero)
        #expect(timeline.takeArrivals(at: .zero + .seconds(9)) == Array(sent.prefix(2)))
        #expect(timeline.mode == .held && timeline.now(.zero + .seconds(20)) == .zero + .milliseconds(2))
    }

    @Test func thePaceFollowsTheMessages() {
        var timeline = Timeline()
        var real = Instant.zero
        /// The real time until the next arrival or change of the pace, and the pace before it.
        func next() -> [Int64] {
            let (wait, slowdown) = (timeline.wait(at: real) ?? .zero, timeline.slowdown)
            real = real + wait
            _ = timeline.takeArrivals(at: real)
            return [wait.milliseconds, slowdown]
        }
        timeline.set(.slow, at: real)
        timeline.add(Self.message(1, isHeartbeat: true), bytes: 0, at: real)
        #expect([next(), next(), next()] == [[500, 10], [150, 10], [0, 2]])
        timeline.add(Self.message(2), bytes: 0, at: real)
        #expect(next() == [1_400, 700])
        timeline.add(Self.message(3, isHeartbeat: true), bytes: 0, at: real)
        #expect([next(), next()] == [[150, 700], [497, 10]])
    }

    @Test func messagesBeyondTheLimitAreLostAndReported() {
        var timeline = Timeline()
        timeline.set(.held, at: .zero)
        for number in 0...Timeline.maxFlights { timeline.add(Self.message(UInt64(number)), bytes: 0, at: .zero) }
        let report = timeline.report(at: .zero, wallMicroseconds: 0)
        #expect(report.flights.count + report.omittedFlights == Timeline.maxFlights)
        #expect(report.dropped.map(\.term) == [Term(UInt64(Timeline.maxFlights))])
    }

    @Test func theHistoryConvertsRealSpans() {
        var history = TimeHistory()
        for (mode, at) in [(ClusterTime.Mode.slow, 1_000), (.held, 2_000), (.stepping, 5_000), (.normal, 5_050)] {
            history.take(ClusterTime(mode: mode, atMicroseconds: Int64(at)))
        }
        let at = { (microseconds: Int64) in Moment(microseconds: microseconds) }
        #expect(history.nodeTime(from: at(0), to: at(6_000)) == .microseconds(2_100))
        #expect(history.nodeTime(from: at(1_500), to: at(3_000)) == .microseconds(50))
        #expect(history.wasSlowed(from: at(0), to: at(6_000)) && history.wasSlowed(from: at(2_500), to: at(2_600)))
        #expect(!history.wasSlowed(from: at(0), to: at(999)) && !history.wasSlowed(from: at(5_050), to: at(9_000)))
    }
}
