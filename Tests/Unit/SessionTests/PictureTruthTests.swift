import Base
import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Raft
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckSession
@testable import QuarterdeckSimulation

/// Compares the picture of Elections with the simulator's true state, after every step of generated runs.
///
/// The picture comes from a recording of the run: frames, the stream's format, the file's format, and the console's
/// history. The truth comes from a second run of the seed, and from the simulator's own copy of each log.
@Suite(.needs) struct PictureTruthTests {
    private static let origin: Int64 = 1_700_006_400_000_000
    /// A calm node reports four times a second, after the next turn of any node.
    private static let calmMicroseconds: Int64 = 250_000

    private struct Truth: Equatable {
        var role: Role
        var term: UInt64
        var vote: UInt64
        var commit: UInt64
        var last: UInt64
        /// The terms of the last entries, backwards.
        var terms: [UInt64?]

        init(_ process: SimulatedNode.Process) {
            let log = process.shadow
            (role, term, vote) = (process.seen.role, log.hardState.term.rawValue, log.hardState.vote.rawValue)
            (commit, last) = (process.seen.commit, log.last)
            terms = (0..<min(12, last)).map { log.term(at: log.last - $0) }
        }

        func hasElectionState(of node: ClusterPicture.Node) -> Bool {
            let roles: [Role: [ObservedRole]] = [
                .follower: [.follower, .learner], .preCandidate: [.preCandidate], .candidate: [.candidate],
                .leader: [.leader],
            ]
            return node.term?.rawValue == term && node.vote?.rawValue == vote
                && roles[role, default: []].contains { $0 == node.frame?.role }
        }

        /// The node and the simulator forget old entries at different times.
        func hasLog(of node: ClusterPicture.Node) -> Bool {
            guard node.commit == commit, node.lastIndex == last else { return false }
            return terms.enumerated().allSatisfy { back, term in
                guard let shown = node.entry(at: last - UInt64(back)) else { return last - UInt64(back) < commit }
                return term == nil || shown.term.rawValue == term
            }
        }
    }

    /// A console that plays the recording, up to any time.
    private struct Player {
        var knowledge = ClusterKnowledge()
        private(set) var frames: [NodeFrame] = []
        private(set) var writes: [CanaryWrite] = []
        private var events: ArraySlice<RecordedEvent>

        var history: ElectionHistory { knowledge.elections }

        init(seed: UInt64, profile: Profile, span: TimeSpan) throws {
            let path = NSTemporaryDirectory() + "picture-\(UUID().uuidString).jsonl"
            defer { unlink(path) }
            try SimulationRecording(seed: seed, profile: profile, simulated: span).write(to: path)
            let lines = try Data(contentsOf: URL(fileURLWithPath: path)).split(separator: 10).dropFirst()
            events = try lines.map { try JSONDecoder().decode(RecordedEvent.self, from: $0) }[...]
        }

        /// - Parameter deliver: false: the caller applies the frames.
        mutating func play(until microseconds: Int64, deliver: Bool = true) {
            while let next = events.first, next.at.milliseconds <= microseconds / 1_000 {
                events.removeFirst()
                switch next.event {
                case .cluster, .raft, .events: knowledge.apply(.published(next.event), at: next.at)
                case .canary(let fresh): writes += fresh
                case .frames(let fresh):
                    if deliver { knowledge.apply(.published(next.event), at: next.at) }
                    frames += fresh
                default: break
                }
            }
        }
    }

    /// - Returns: the numbers of compared nodes, of those with an exact log, and of terms.
    private static func compare(seed: UInt64, profile: Profile, seconds: Int64) throws -> [Int] {
        let span = TimeSpan.seconds(seconds)
        var player = try Player(seed: seed, profile: profile, span: span)
        let simulation = Simulation(seed: seed, profile: profile)
        simulation.span = span
        var turned: Set<MemberID> = []
        var links = Votes()
        simulation.observer = { _, event in
            guard case .turned(let replica, _, _, _, _) = event else { return }
            turned.insert(replica.id)
        }
        var past: [MemberID: [(at: Int64, truth: Truth)]] = [:]
        var counts = (compared: 0, exact: 0, terms: Set<UInt64>())
        while let next = simulation.queue.nextAt, next <= span.nanoseconds {
            try #require(simulation.run(until: next, events: simulation.events + 1))
            let now = origin + simulation.time / 1_000
            for node in simulation.nodes {
                guard let process = node.process else {
                    past[node.id] = nil
                    continue
                }
                if turned.remove(node.id) != nil { past[node.id, default: []].append((now, Truth(process))) }
            }
            // The picture has one state for each microsecond.
            guard (simulation.queue.nextAt ?? .max) / 1_000 > simulation.time / 1_000 else { continue }
            player.play(until: now)
            for node in player.history.reports(at: Moment(microseconds: now)).nodes {
                guard let states = past[node.id], let truth = states.last?.truth else { continue }
                var place: String { "seed \(seed), \(now - origin) µs" }
                try #require(truth.hasElectionState(of: node), "\(place): \(truth) is drawn as \(node)")
                counts.compared += 1
                counts.terms.insert(truth.term)
                if truth.hasLog(of: node) {
                    counts.exact += 1
                    continue
                }
                // Otherwise the picture is a true state of the last moments, and no election has happened since.
                let shown = try #require(
                    states.lastIndex { $0.truth.hasLog(of: node) }, "\(place): \(node) is invented")
                let newest = past.values.compactMap(\.last?.at).max() ?? now
                try #require(newest - states[shown + 1].at <= calmMicroseconds, "\(place): \(node) is old")
            }
        }
        for frame in player.frames { links.take(frame) }
        #expect(links.votesReceived.allSatisfy(links.votesSent.contains), "seed \(seed): a vote that no node sent")
        _ = checkElections(of: player, seed: seed)
        return [counts.compared, counts.exact, counts.terms.count]
    }

    /// The simulator's writes are the oracle: the record is made without them.
    /// - Returns: the number of elections with a measured loss.
    private static func checkElections(of player: Player, seed: UInt64) -> Int {
        for election in player.history.changes {
            guard let electedAt = election.electedAt else { continue }
            let facts: Comment = "seed \(seed): \(election.record)"
            // Faults have whole milliseconds.
            let inside = player.writes.first {
                $0.outcome != .failed && $0.dueAt >= election.lostAt.later(by: .milliseconds(1))
                    && $0.dueAt.later(by: .microseconds($0.tookMicroseconds)) < electedAt
            }
            #expect(inside == nil, facts)
            let phases = Election.Phase.allCases.compactMap(election.duration)
            guard phases.count == Election.Phase.allCases.count else { continue }
            #expect(phases.dropLast().reduce(TimeSpan.zero, +) == election.noLeader, facts)
            #expect(phases.reduce(TimeSpan.zero, +) == election.noWrites, facts)
        }
        return player.history.changes.count { $0.record.isLossMeasured }
    }

    @Test(arguments: [Profile.ambush, .swarm, .restarts])
    func noWriteSucceedsWithoutALeader(profile: Profile) async throws {
        var measured = 0
        for seed in Cases.all(10...17, inCI: 10...12) as ClosedRange<UInt64> {
            let player = try await Self.onLargeStack {
                var player = try Player(seed: seed, profile: profile, span: .seconds(20))
                player.play(until: .max)
                return player
            }
            measured += Self.checkElections(of: player, seed: seed)
        }
        print("\(profile): \(measured) elections with a measured loss")
        #expect(measured >= Cases.all(4, inCI: 1))
    }

    private static func onLargeStack<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws
        -> Value
    {
        try await withCheckedThrowingContinuation { continuation in
            let thread = Thread { continuation.resume(with: Result(catching: body)) }
            thread.stackSize = 8 << 20
            thread.start()
        }
    }

    /// Every message of an election is reported, by its sender and its receiver.
    private struct Votes {
        var votesSent: Set<FrameMessage> = []
        var votesReceived: Set<FrameMessage> = []

        mutating func take(_ frame: NodeFrame) {
            for message in frame.messages {
                switch message.kind {
                case .voteRequest, .voteReply:
                    if message.to == frame.node { votesReceived.insert(message) } else { votesSent.insert(message) }
                default: break
                }
            }
        }
    }

    private static func compare(_ profile: Profile, seeds: ClosedRange<UInt64>, seconds: Int64) async throws {
        var sums = [0, 0, 0]
        for seed in seeds {
            let counts = try await onLargeStack { try compare(seed: seed, profile: profile, seconds: seconds) }
            sums = zip(sums, counts).map(+)
        }
        print("\(profile): \(sums[0]) nodes compared, \(sums[1]) with the log of that step, \(sums[2]) terms")
        #expect(sums[0] > 100 * seeds.count && sums[2] > seeds.count)
    }

    /// The rules of Raft that a picture breaks. A node that does not report may be in any state.
    private static func brokenRules(of picture: ClusterPicture) -> [String] {
        let known = picture.nodes.filter { !$0.isOld }.compactMap(\.frame)
        let unknown = picture.nodes.count - known.count
        var broken: [String] = []
        for frame in known {
            let holders = known.count { other in
                other.lastIndex >= frame.commit
                    && Set([other, frame].compactMap { $0.term(at: frame.commit) }).count <= 1
            }
            if holders + unknown < picture.quorum { broken.append("a committed entry is not on a majority") }
            if frame.commit > frame.lastIndex { broken.append("a commit is beyond its log") }
            if known.contains(where: { $0.node == frame.vote && $0.term < frame.term }) {
                broken.append("a vote has no candidate")
            }
            guard frame.role == .leader else { continue }
            if known.count(where: { $0.term >= frame.term }) + unknown < picture.quorum {
                broken.append("a leader has no majority")
            }
            for other in known where other.node != frame.node && other.term == frame.term {
                if other.role == .leader { broken.append("a term has two leaders") }
                if other.term(at: other.lastIndex) == frame.term, other.lastIndex > frame.lastIndex {
                    broken.append("a follower is ahead of its leader")
                }
                if other.term(at: other.commit) == frame.term, other.commit > frame.commit {
                    broken.append("a follower commits before its leader")
                }
            }
        }
        return broken
    }

    /// Each node's reports reach the console with a delay of their own, as on a busy machine.
    @Test(arguments: [Profile.ambush, .swarm, .restarts, .sequential])
    func aPictureShowsOneInstant(profile: Profile) async throws {
        var counts = (pictures: 0, impossibleReports: 0)
        for seed in Cases.all(20...39, inCI: 20...21) as ClosedRange<UInt64> {
            var player = try await Self.onLargeStack { try Player(seed: seed, profile: profile, span: .seconds(10)) }
            var delivered: [MemberID: Int] = [:]
            for milliseconds in stride(from: Int64(0), to: 10_000, by: 37) {
                let now = Moment(microseconds: Self.origin + milliseconds * 1_000)
                player.play(until: now.microseconds, deliver: false)
                for (node, all) in Dictionary(grouping: player.frames, by: \.node) {
                    let delay = TimeSpan.milliseconds(Int64((node.rawValue &+ seed) % 4) * 40)
                    let due = all.dropFirst(delivered[node] ?? 0).prefix { $0.at.later(by: delay) <= now }
                    delivered[node, default: 0] += due.count
                    player.knowledge.apply(.published(.frames(Array(due))), at: now)
                }
                let picture = player.history.picture(at: now)
                for drawn in [picture, WritePassage(picture, in: player.history).picture] {
                    let broken = Self.brokenRules(of: drawn)
                    try #require(broken.isEmpty, "seed \(seed), \(milliseconds) ms: \(broken) in \(drawn)")
                }
                counts.pictures += 1
                if !Self.brokenRules(of: player.history.reports(at: now)).isEmpty { counts.impossibleReports += 1 }
            }
        }
        print("\(profile): \(counts.impossibleReports) of \(counts.pictures) sets of reports were impossible")
        #expect(counts.impossibleReports > 0 || profile != .sequential)
    }

    @Test func aShortRunIsDrawnTruly() async throws { try await Self.compare(.ambush, seeds: 1...1, seconds: 3) }

    @Test(arguments: [Profile.ambush, .swarm, .restarts])
    func generatedRunsAreDrawnTruly(profile: Profile) async throws {
        try await Self.compare(profile, seeds: 2...3, seconds: 12)
    }
}
