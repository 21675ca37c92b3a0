import Base
import Foundation
import Testing

@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

@Suite struct LatencyDiagnosisTests {
    private enum Trouble: CaseIterable {
        case none, leaderDisk, oneFollowerDisk, allDisks, oneLink, allLinks, apply, read, process, hidden
    }

    private struct Run {
        var state: ClusterState
        var cluster: TimedCluster
        var history = LatencyHistory()
        var second: Int64 = 1_763_923_000
        /// The mean of each kind of call in the last second.
        var means: [QuarterdeckModel.CallKind: Int] = [:]

        init(_ engine: TimedCluster.Engine, members: Int = 3, seed: UInt64 = 1) {
            let start = Moment(milliseconds: second * 1_000)
            state = Sample.cluster(kind: engine == .ours ? .playground : .attached, now: start, nodes: members)
            cluster = TimedCluster(engine, state, seed: seed, at: start)
            history.handle(.cluster(state), cluster: state, at: start)
        }

        mutating func play(seconds: Int) { play(seconds: seconds) { $0 } }

        mutating func play(seconds: Int, through change: (DataEvent) throws -> DataEvent) rethrows {
            for _ in 0..<seconds {
                let events = cluster.play(second: second)
                second += 1
                let now = Moment(milliseconds: second * 1_000)
                for event in events { history.handle(try change(event), cluster: state, at: now) }
            }
            means = Dictionary(grouping: cluster.stopwatch, by: \.kind).mapValues {
                $0.reduce(0) { $0 + $1.microseconds } / $0.count
            }
        }

        mutating func begin(_ trouble: Trouble, _ delay: Int) {
            let (leader, followers) = (cluster.leader, cluster.followers)
            let (part, members): (WritableKeyPath<TimedCluster.Delays, Int>, [MemberID]) =
                switch trouble {
                case .none, .hidden: (\.disk, [])
                case .leaderDisk: (\.disk, [leader])
                case .oneFollowerDisk: (\.disk, [followers[0]])
                case .allDisks: (\.disk, cluster.members)
                case .oneLink: (\.link, [followers[1]])
                case .allLinks: (\.link, followers)
                case .apply: (\.apply, [leader])
                case .read: (\.read, [leader])
                case .process: (\.process, [leader])
                }
            for member in members { cluster.delays[member]![keyPath: part] += delay }
            if trouble == .hidden { cluster.hidden = delay }
        }

        mutating func handle(_ event: DataEvent) {
            history.handle(event, cluster: state, at: Moment(milliseconds: second * 1_000))
        }

        var now: Second { LatencyDiagnosisTests.second(second) }
        var diagnosis: LatencyDiagnosis { .foremost(history, cluster: state, at: now) }
        var text: LatencyText { LatencyText(diagnosis, history, zone: 0) }
    }

    private static func second(_ number: Int64) -> Second { Second(Moment(milliseconds: number * 1_000)) }
    private static func seconds(_ numbers: Range<Int64>) -> Range<Second> {
        second(numbers.lowerBound)..<second(numbers.upperBound)
    }

    private static let parts: [Trouble: LatencySuspect.Kind] = [
        .leaderDisk: .disk, .allDisks: .disk, .allLinks: .network, .apply: .apply, .read: .read, .process: .process,
    ]

    /// The calls' own times decide whether there is a slowdown. A fault that no call waits for is a decoy.
    @Test(arguments: TimedCluster.Engine.allCases, 0..<4)
    func onlyThePartThatGrewIsNamed(engine: TimedCluster.Engine, round: Int) {
        for (number, trouble) in Trouble.allCases.enumerated() {
            // No figure of such an etcd has the whole time of a call.
            if trouble == .hidden, engine == .etcdBasic { continue }
            let seed = UInt64(round * 100 + number)
            var random = Seeded(seed)
            var run = Run(engine, members: round % 2 == 0 ? 3 : 5, seed: seed)
            run.play(seconds: .random(in: 4...9, using: &random))
            let (usual, since) = (run.means, run.now)
            run.begin(trouble, .random(in: 12_000...90_000, using: &random))
            let hasDecoy = round >= 2 && ![.leaderDisk, .oneLink].contains(trouble)
            if hasDecoy { run.begin(.oneFollowerDisk, 150_000) }
            run.play(seconds: .random(in: 3...6, using: &random))
            let diagnosis = run.diagnosis
            let isSlower = run.means.contains { $1 > 3 * usual[$0]! }
            let name: Comment = "\(trouble), seed \(seed)"
            #expect(diagnosis.isSlower == isSlower, name)
            let part = trouble == .process && engine == .ours ? .core : Self.parts[trouble]
            #expect(diagnosis.causes.map(\.kind) == (isSlower ? part.map { [$0] } ?? [] : []), name)
            guard isSlower else { continue }
            #expect(diagnosis.slowdown?.seconds.lowerBound == since, name)
            #expect(trouble == .hidden ? diagnosis.unmeasuredPercent >= 90 : diagnosis.unmeasuredPercent < 30, name)
        }
    }

    /// Also where the cluster was slow from the start, so that there is nothing to compare with.
    @Test(arguments: 0..<60 as Range<UInt64>)
    func onOurNodesThePartsAddUpToTheWhole(seed: UInt64) throws {
        var random = Seeded(seed)
        var run = Run(.ours, members: seed % 2 == 0 ? 3 : 5, seed: seed)
        if Bool.random(using: &random) { run.play(seconds: 8) }
        let cause = [LatencySuspect.Kind.disk, .network, .core][Int(seed % 3)]
        let delay = Int.random(in: 15_000...90_000, using: &random)
        if cause == .core {
            run.cluster.coreWait = delay / 8
        } else {
            run.begin(cause == .disk ? .allDisks : .allLinks, delay)
        }
        if Bool.random(using: &random) { run.begin(.oneFollowerDisk, 300_000) }
        run.play(seconds: 12)
        let diagnosis = LatencyDiagnosis(run.history, LatencyScope(.calls(.put)), cluster: run.state, at: run.now)
        let (whole, rest) = (try #require(diagnosis.whole), try #require(diagnosis.unmeasured))
        let largest = try #require(diagnosis.suspects.max { $0.time ?? .zero < $1.time ?? .zero })
        #expect(rest >= .zero && rest * 10 <= whole)
        #expect(largest.kind == cause && (largest.time ?? .zero) * 3 >= whole * 2, "\(diagnosis.suspects)")
    }

    @Test(arguments: [TimedCluster.Engine.ours, .etcdExtensive])
    func aDelayOutsideOfAllPartsIsNotMeasured(engine: TimedCluster.Engine) throws {
        var run = Run(engine)
        run.begin(.hidden, 50_000)
        run.play(seconds: 12)
        #expect(try #require(run.diagnosis.unmeasured) >= .milliseconds(48))
    }

    @Test func theConsolesRoundTripIsNotChargedToAMember() {
        var run = Run(.etcdExtensive)
        run.play(seconds: 10) { event in
            guard case .timings(var timings) = event else { return event }
            for index in timings.indices {
                timings[index].localMicroseconds += 150_000
                timings[index].readMicroseconds? += 150_000
            }
            return .timings(timings)
        }
        func time(_ kind: LatencySuspect.Kind) -> TimeSpan? { run.diagnosis.suspects.first { $0.kind == kind }?.now }
        #expect(time(.link)?.milliseconds == 150)
        #expect(time(.process)?.milliseconds == 0)
    }

    @Test func twoCausesShareTheAddedTimeWithTheRestThatIsNotMeasured() {
        var run = Run(.ours)
        run.play(seconds: 8)
        run.begin(.allLinks, 50_000)
        run.begin(.allDisks, 25_000)
        run.begin(.hidden, 25_000)
        run.play(seconds: 10)
        let diagnosis = run.diagnosis
        #expect(diagnosis.causes.map(\.kind) == [.network, .disk])
        let shares = diagnosis.causes.map(\.percent) + [diagnosis.unmeasuredPercent]
        #expect(zip(shares, [50, 25, 25]).allSatisfy { abs($0 - $1) <= 8 }, "\(shares)")
        let text = LatencyText(diagnosis, run.history, zone: 0)
        #expect(text.measurement(isPast: false)[0].hasSuffix("added time is the network from n3 to n1 and n2."))
        #expect(text.explanation(namesFirstCause: true)[0].contains("% is not measured"))
    }

    @Test func aSlowdownEndsAndTheCursorStillFindsIt() throws {
        var run = Run(.ours)
        run.play(seconds: 6)
        let since = run.now
        run.begin(.allLinks, 40_000)
        run.play(seconds: 5)
        run.begin(.allLinks, -40_000)
        run.play(seconds: 3)
        #expect(!run.diagnosis.isSlower && run.diagnosis.earlier?.seconds == since..<since.later(by: .seconds(5)))
        let past = LatencyDiagnosis.foremost(run.history, cluster: run.state, at: run.now, cursor: since..<since.next)
        #expect(past.causes.map(\.kind) == [.network])
    }

    @Test(arguments: [false, true], [3, 8, 40] as [Int64])
    func silenceIsNotHealth(hangs: Bool, seconds: Int64) {
        var run = Run(.ours)
        run.play(seconds: 12)
        let event = run.cluster.hang(from: run.second)
        if hangs { run.handle(event) }
        run.second += seconds
        let (diagnosis, text) = (run.diagnosis, run.text.measurement(isPast: false)[0])
        #expect(diagnosis.meanNow == nil && diagnosis.meanBefore != nil && diagnosis.suspects.last?.rateNow == 0)
        #expect(text.hasPrefix(hangs ? "No puts have been answered for \(seconds) s" : "No puts were measured since"))
        #expect(text.hasSuffix("has waited \(seconds) s.") == hangs)
    }

    @Test func aMemberThatStopsIsNamedForItsCalls() {
        var run = Run(.etcdExtensive)
        run.play(seconds: 12)
        run.second += 5
        let text = run.text.measurement(isPast: false)[0]
        #expect(text == "No puts have been measured for 5 s: n3, which got them, does not answer.")
    }

    @Test func programsComeBeforeTheNoiseOfOwnReads() {
        var run = Run(.etcdExtensive)
        run.play(seconds: 8)
        run.begin(.hidden, 200_000)
        run.begin(.process, 15_000)
        run.play(seconds: 6)
        #expect(run.diagnosis.scope.subject != .ownReads && run.diagnosis.causes.isEmpty)
        let text = run.text.explanation(namesFirstCause: true)[0]
        #expect(text.hasPrefix("No measured part has grown. The slow calls go to n3."))
    }

    /// - Parameter means: the milliseconds of each second. 0: no call has ended.
    private static func slowdowns(_ means: [(milliseconds: Int, seconds: Int)]) -> [Slowdown] {
        let all: [Int] = means.flatMap { Array(repeating: $0.milliseconds * 1_000, count: $0.seconds) }
        let levels: [Slowdown.Level] = all.enumerated().filter { $0.element > 0 }.map {
            (second(Int64($0.offset)), .microseconds(Int64($0.element)))
        }
        return Slowdown.all(in: levels)
    }

    @Test func aStallIsDatedFromItsStart() {
        let found = Self.slowdowns([(10, 10), (0, 7), (7_050, 1), (10, 3)]).map(\.seconds)
        #expect(found == [Self.seconds(10..<18)])
    }

    @Test(arguments: [10, 60])
    func aSecondSlowdownHasItsOwnStartAndACleanTimeBefore(between: Int) throws {
        let found = Self.slowdowns([(10, 10), (220, 10), (between, 10), (880, 5)])
        let last = try #require(found.last)
        #expect(
            found.count == 2 && last.seconds == Self.seconds(30..<35) && !last.before.overlaps(Self.seconds(10..<20)))
    }

    @Test func aStepWithinASlowdownHasItsOwnStart() {
        #expect(Self.slowdowns([(6, 10), (20, 30), (64, 10)]).last?.seconds == Self.seconds(40..<50))
    }

    @Test func aSmallLoadCanGrow() {
        #expect(LatencySuspect(kind: .load, rateBefore: 1, rateNow: 20).hasGrown)
    }

    @Test func tracesAreMentionedBesideTheStoresPart() throws {
        var run = Run(.etcdBasic)
        run.play(seconds: 5)
        let seconds = run.now.preceding(.seconds(10))
        #expect(run.text.traces(in: seconds).isEmpty)
        var line = LogLine(
            at: seconds.lowerBound.start, node: run.cluster.leader, level: .info,
            part: "", text: "")
        line.trace = LoggedTrace(message: "trace[7] put", fields: [("duration", "220ms")])
        run.handle(.logs([line]))
        #expect(run.text.traces(in: seconds).last == "etcd's log has puts of up to 220 ms.")
    }

    @Test func twoSlowSecondsAreNoise() {
        var run = Run(.ours)
        run.play(seconds: 6)
        run.begin(.allDisks, 40_000)
        run.play(seconds: 2)
        #expect(!run.diagnosis.isSlower)
    }

    @Test func aSuspectWithoutFiguresSaysSo() {
        var run = Run(.etcdBasic)
        for index in run.state.members.indices { run.state.members[index].version = "3.4.23" }
        run.play(seconds: 5) { event in
            guard case .metrics(var pages) = event else { return event }
            for index in pages.indices { pages[index].storeWork = nil }
            return .metrics(pages)
        }
        #expect(run.diagnosis.scope.subject == .ownReads)
        let gaps = run.diagnosis.suspects.compactMap(\.gap)
        #expect(gaps == ["not measured: etcd times it from 3.5 on", "not measured: etcd times it from 3.6 on"])
    }

    @Test(arguments: TimedCluster.Engine.allCases)
    func aRecordingGivesTheSameHistory(engine: TimedCluster.Engine) throws {
        var (live, replayed) = (Run(engine), Run(engine))
        live.play(seconds: 3)
        try replayed.play(seconds: 3) { event in
            let line = try JSONEncoder().encode(RecordedEvent(at: Moment(milliseconds: 0), event: event))
            return try JSONDecoder().decode(RecordedEvent.self, from: line).event
        }
        #expect(live.history == replayed.history && !live.history.series.isEmpty)
    }

    @Test func aReportThatComesTwiceCountsOnce() {
        var run = Run(.ours)
        let events = run.cluster.play(second: run.second)
        for event in events + events { run.history.handle(event, cluster: run.state, at: Moment(milliseconds: 0)) }
        let key = LatencyKey(.calls(.put, .ledger), node: run.cluster.leader)
        #expect(run.history.sum([key], Second.epoch..<Second.distantFuture)?.histogram.total == 6)
    }

    @Test func aSlowCallOpensIntoItsWay() throws {
        var run = Run(.ours)
        run.begin(.oneFollowerDisk, 50_000)
        run.begin(.oneLink, 20_000)
        run.begin(.leaderDisk, 5_000)
        run.play(seconds: 1)
        let put = try #require(run.history.slow.all.first { $0.kind == .put })
        let longest = try #require(run.cluster.stopwatch.filter { $0.kind == .put }.map(\.microseconds).max())
        #expect(put.took == .microseconds(Int64(longest)))
        let names = Dictionary(uniqueKeysWithValues: run.state.members.map { ($0.id, $0.name) })
        let steps = try #require(put.steps(voters: run.cluster.members) { names[$0]! })
        let titles = ["queue on n3", "log write on n3", "ack from n1", "ack from n2", "apply on n3", "reply"]
        #expect(steps.map(\.title) == titles)
        #expect(steps[2].length == nil && steps[3].length ?? .zero > .milliseconds(15))
        #expect(steps[5].start + (steps[5].length ?? .zero) == put.took)
        #expect(run.history.slow.all.allSatisfy { $0.trace != nil })
    }

    @Test func aTraceOfEtcd37IsRead() throws {
        let steps = [
            #""'agreement among raft nodes before linearized reading'  (duration: 966.418848ms)""#,
            #""'range keys from bolt db'  (duration: 2.496µs)""#,
        ]
        func read(_ operation: String) -> LoggedTrace? {
            let fields: [(key: String, value: String)] = [
                ("trace_id", "2118432001"), ("operation", operation), ("detail", "{range_begin:/a; range_end:; }"),
                ("duration", "966.613395ms"), ("steps", "[\(steps.joined(separator: ","))]"),
            ]
            return LoggedTrace(message: "trace", fields: fields)
        }
        let trace = try #require(read("range"))
        #expect(trace.kind == .get && trace.key == "/a" && trace.microseconds == 966_613)
        #expect(trace.steps.map(\.microseconds) == [966_418, 2])
        #expect(trace.steps.last?.title == "range keys from bolt db")
        #expect(read("range_streaming") == trace)
        #expect(read("linearizableReadLoop") == nil)
    }

    @Test func onlyEtcdBefore37NeedsExtensiveMetrics() {
        #expect(CallSource.advice(forVersions: ["3.6.13", "3.7.1"]).contains("extensive"))
        #expect(!CallSource.advice(forVersions: ["3.7.1", "3.10.0"]).contains("extensive"))
    }

    @Test func aTraceOfEtcdIsRead() throws {
        let steps = [
            #""trace[7] 'agreement among raft nodes before linearized reading'  (duration: 1.2005s)""#,
            #""trace[7] 'range keys from bolt db' {a:'b'; } (duration: 950.4µs)""#,
        ]
        let fields = [
            ("detail", "{range_begin:/a b; range_end:; response_count:1; }"), ("duration", "1m1.5s"),
            ("steps", "[\(steps.joined(separator: ","))]"),
        ]
        let trace = try #require(LoggedTrace(message: "trace[7] range", fields: fields))
        #expect(trace.kind == .get && trace.key == "/a b" && trace.microseconds == 61_500_000)
        #expect(
            trace.steps.map(\.microseconds) == [1_200_500, 950] && trace.steps[1].title == "range keys from bolt db")
        #expect(LoggedTrace(message: "trace[7] linearizableReadLoop", fields: fields) == nil)
        #expect(LoggedTrace(message: "trace[7] put", fields: [("duration", "soon")]) == nil)
    }

    @Test(arguments: 0..<8 as Range<UInt64>)
    func histogramsAddAndEstimateLikeTheSortedTimes(seed: UInt64) {
        var random = Seeded(seed)
        var (sum, all) = (LatencyHistogram(), [Int]())
        for _ in 0..<20 {
            let times = (0..<Int.random(in: 1..<20, using: &random)).map { _ in
                Int.random(in: 5_000_000...20_000_000, using: &random) >> Int.random(in: 0..<16, using: &random)
            }
            sum.add(TimedCluster.histogram(times))
            all += times
        }
        #expect(sum == TimedCluster.histogram(all) && sum.counts.reduce(0, +) == all.count)
        for share in [0.01, 0.5, 0.9, 0.99, 1] {
            let exact = all.sorted()[Int((share * Double(all.count)).rounded(.up)) - 1]
            let estimate = Int(sum.estimate(share)!.microseconds)
            #expect(sum.quantile(share)! >= exact && abs(estimate - exact) * 100 <= exact * 19)
        }
    }

    @Test func seriesAreBoundedAndTakeSecondsInAnyOrder() {
        var series = LatencySeries()
        let histogram = TimedCluster.histogram([900, 900, 900])
        for second in 0..<Int64(5_000) { series.add(.init(second: Self.second(second ^ 1), histogram: histogram)) }
        #expect(series.fine.count <= 602 && series.coarse.count <= 902)
        #expect(series.slots(Self.seconds(4_990..<5_000)).map(\.second) == Array(Self.seconds(4_990..<5_000)))
        #expect(series.slots(Self.seconds(3_000..<5_000)).reduce(0) { $0 + $1.histogram.total } == 6_000)
    }
}
