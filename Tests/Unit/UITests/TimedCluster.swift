import Base
import QuarterdeckLedger
import QuarterdeckTestLedger
import QuarterdeckWire

@testable import Client
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// Plays single calls through members with known delays, and reports them as our nodes or as etcd would.
struct TimedCluster {
    enum Engine: CaseIterable { case ours, etcdExtensive, etcdBasic }

    /// The true delays of one member, in microseconds.
    struct Delays {
        var disk = 900
        /// The round trip from the leader.
        var link = 300
        var apply = 100
        var read = 80
        var process = 60
    }

    let engine: Engine
    let members: [MemberID]
    let leader: MemberID
    var delays: [MemberID: Delays]
    /// Added to each call of the program, and to no part.
    var hidden = 0
    /// The mean wait for a core at each change of threads. Half of the changes do not wait.
    var coreWait = 0
    /// Each call of the last second: its kind and its microseconds.
    private(set) var stopwatch: [(kind: QuarterdeckModel.CallKind, microseconds: Int)] = []
    private var random: Seeded
    private let ledger: ScriptedCluster
    private let program: ScriptedProgram
    private var samples: [MemberID: [LatencyKey.What: [Int]]] = [:]

    init(_ engine: Engine, _ cluster: ClusterState, seed: UInt64, at now: Moment) {
        (self.engine, members, leader) = (engine, cluster.members.map(\.id), cluster.leader!.id)
        delays = Dictionary(uniqueKeysWithValues: members.map { ($0, Delays()) })
        random = Seeded(seed)
        ledger = ScriptedCluster(at: now.microseconds)
        program = ledger.connect("orders-api", process: 4_711, to: leader)
    }

    var followers: [MemberID] { members.filter { $0 != leader } }

    private mutating func draw(_ part: KeyPath<Delays, Int>, _ member: MemberID, as what: LatencyKey.What) -> Int {
        var value = delays[member]![keyPath: part] * Int.random(in: 80...120, using: &random) / 100
        value += waits(what == .stage(.queue) ? 1 : what == .trip ? 2 : 0)
        samples[member, default: [:]][what, default: []].append(value)
        return value
    }

    private mutating func waits(_ count: Int) -> Int {
        guard coreWait > 0 else { return 0 }
        return (0..<count).reduce(0) { sum, _ in
            sum + max(0, Int.random(in: -4 * coreWait...4 * coreWait, using: &random))
        }
    }

    /// One call through the leader. The consensus is complete with the answer that makes a majority.
    private mutating func way(isRead: Bool, at start: Int64) -> ObservedWay {
        var way = ObservedWay(at: start, isRead: isRead, consensus: 0, work: 0)
        way.queue = Int64(draw(\.process, leader, as: .stage(.queue)))
        let own = isRead ? 0 : draw(\.disk, leader, as: .stage(.logWrite))
        var answers = [(member: leader, after: own)]
        for member in followers {
            let disk = isRead ? 0 : draw(\.disk, member, as: .stage(.logWrite))
            answers.append((member, draw(\.link, member, as: .trip) + disk + waits(2)))
        }
        let agreed = answers.map(\.after).filter { time in answers.count { $0.after <= time } * 2 > members.count }
            .min()!
        way.consensus = Int64(engine == .ours ? agreed : max(agreed, own))
        way.work = Int64(isRead ? draw(\.read, leader, as: .reading) : draw(\.apply, leader, as: .stage(.apply)))
        guard !isRead else { return way }
        samples[leader]?[.stage(.quorumWait), default: []].append(Int(way.consensus))
        if engine == .ours { for member in followers { samples[member]?[.stage(.apply), default: []].append(100) } }
        // Our apply stage includes the wait for the member's own log.
        let wait = max(0, own - Int(way.consensus))
        way.work += Int64(wait)
        let earlier = samples[leader]?[.stage(.apply)]?.dropLast() ?? []
        samples[leader]?[.stage(.apply)] = earlier + [Int(way.work)]
        (way.firstRevision, way.lastRevision) = (ledger.revision + 1, ledger.revision + 1)
        way.logWrite = Int64(own)
        way.answers = answers.dropFirst().filter { $0.after <= agreed }.map { .init(member: $0, after: Int64($1)) }
        return way
    }

    /// The calls of one second, and the events that report them at its end.
    mutating func play(second: Int64) -> [DataEvent] {
        (samples, stopwatch) = ([:], [])
        var ways: [ObservedWay] = []
        for number in 0..<Int64(12) {
            let way = way(isRead: number % 2 == 1, at: second * 1_000_000 + number * 40_000)
            let took = way.length + Int64(hidden + waits(1))
            ledger.now = way.at
            if way.isRead {
                let call = program.begin(.range, PBRangeRequest.with { $0.key = .init("/orders/\(number)".utf8) })
                program.answer(call, PBRangeResponse(), afterMicroseconds: took)
            } else {
                program.put("/orders/\(8_800 + number)", microseconds: took)
            }
            ways.append(way)
            stopwatch.append((way.isRead ? .get : .put, Int(took)))
        }
        ledger.now = (second + 1) * 1_000_000
        guard engine == .ours else {
            return [.metrics(members.map { page(of: $0, second) }), .timings(timings(second))]
        }
        return [.samples(members.map { sample(of: $0, ways, second) }), .clients(.reports([ledger.nextReport()]))]
    }

    /// The program begins a put that gets no answer. The event is the ledger's report, one second later.
    func hang(from second: Int64) -> DataEvent {
        ledger.now = second * 1_000_000
        _ = program.begin(.put, ScriptedProgram.putRequest("/orders/1"))
        ledger.now += 1_000_000
        return .clients(.reports([ledger.nextReport()]))
    }

    static func histogram(_ times: [Int], bounds: [Int] = LatencyHistogram.fineBounds) -> LatencyHistogram {
        var histogram = LatencyHistogram(boundsMicroseconds: bounds)
        for time in times { histogram.record(microseconds: time) }
        return histogram
    }

    private func sample(of member: MemberID, _ ways: [ObservedWay], _ second: Int64) -> NodeSample {
        let role: MemberState.Role = member == leader ? .leader : .follower
        var sample = NodeSample(node: member, atMicroseconds: second * 1_000_000 + 900_000, role: role, term: 12)
        sample.stages = StageLatency.Stage.allCases.compactMap { stage in
            samples[member]?[.stage(stage)].map { StageLatency(stage: stage, histogram: Self.histogram($0)) }
        }
        guard member == leader else { return sample }
        (sample.ways, sample.reading) = (ways, samples[member]?[.reading].map { Self.histogram($0) })
        sample.peers = followers.map {
            NodeSample.Peer(
                id: $0, phase: .replicate, match: 0, next: 0, inFlightMessages: 0, inFlightBytes: 0,
                roundTripMicroseconds: samples[$0]?[.trip]?.last, isActive: true)
        }
        return sample
    }

    private func page(of member: MemberID, _ second: Int64) -> MetricsSample {
        func histogram(_ what: LatencyKey.What, from first: Int) -> LatencyHistogram {
            Self.histogram(samples[member]?[what] ?? [], bounds: (0..<14).map { first << $0 })
        }
        var page = MetricsSample(
            node: member, at: Moment(milliseconds: (second + 1) * 1_000), spanMilliseconds: 1_000,
            walFsync: histogram(.stage(.logWrite), from: 1_000), proposalsCommitted: 6)
        page.storeWork = ["put": histogram(.stage(.apply), from: 100), "get": histogram(.reading, from: 100)]
        guard engine == .etcdExtensive else { return page }
        let bounds = [5, 10, 25, 50, 100, 250, 500, 1_000].map { $0 * 1_000 }
        page.calls = Dictionary(grouping: member == leader ? stopwatch : [], by: \.kind.rawValue).mapValues {
            Self.histogram($0.map(\.microseconds), bounds: bounds)
        }
        return page
    }

    /// On etcd a read also waits for the leader's disk, which writes all the time.
    private mutating func timings(_ second: Int64) -> [MemberTiming] {
        (0..<4).flatMap { (number: Int) in
            members.map { member in
                let at = Moment(milliseconds: second * 1_000 + Int64(number) * 230)
                let status = 400 + draw(\.process, member, as: .localCall)
                let round = Int(way(isRead: true, at: 0).consensus) + delays[leader]!.disk / 2
                return MemberTiming(
                    node: member, at: at, localMicroseconds: status,
                    readMicroseconds: member == leader ? status + round : nil)
            }
        }
    }
}
