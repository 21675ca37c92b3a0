import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSimulation
import QuarterdeckSystem
import Replica
import Server

/// Turns a simulated run into a recording for `quarterdeck replay`. The members' reports take the same way as those of real nodes.
package final class SimulationRecording {
    package typealias Moment = QuarterdeckModel.Moment

    /// A recording is kept in memory until it is written. Hence this limit.
    package static let longest = TimeSpan.seconds(600)
    /// Midnight in UTC, so that the clock on the screen counts simulated time.
    private static let origin = Moment(milliseconds: 1_700_006_400_000)
    private static let figuresInterval: TimeSpan = .milliseconds(250)
    /// A search records this much after the moment that it has found.
    private static let aftermath: TimeSpan = .seconds(3)

    package private(set) var result: RunResult?
    /// The time of the wanted moment. nil: the run does not have it.
    package private(set) var found: Moment?

    private let wanted: SimulationWish.Moment?
    private var founding: ClusterState
    private var knowledge: ClusterKnowledge?
    private var events: [RecordedEvent] = []
    private var now = SimulationRecording.origin
    private var names: [MemberID: String] = [:]
    private var faults: [ActiveFault] = []
    private var lastFault = 0
    private var sampledAt: [MemberID: Moment] = [:]
    private var stateAt = SimulationRecording.origin
    private var frames = SimulatedFrames()
    /// By term: the time of the first campaign, and the number of candidates. A term with a winner is removed.
    private var campaigns: [Term: (at: Moment, candidates: Int)] = [:]

    /// Simulates the run. With `wanted`, it ends soon after that moment.
    package init(seed: UInt64, profile: Profile, simulated span: TimeSpan, until limit: UInt64? = nil, wanted: SimulationWish.Moment? = nil) {
        self.wanted = wanted
        founding = ClusterState(name: "\(profile.rawValue) \(seed)", kind: .playground, connection: .connected)
        founding.engine = "simulated"
        result = Simulation.observe(seed: seed, profile: profile, simulated: span, events: limit ?? .max) { [unowned self] time, event in
            take(event, microseconds: Self.origin.milliseconds * 1_000 + time / 1_000)
        } isDone: { [unowned self] in
            found.map { now.since($0) > Self.aftermath } ?? false
        }
    }

    /// Writes a new file.
    package func write(to path: String) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.withoutEscapingSlashes]
        var bytes = [UInt8](try encoder.encode(RecordingHeader(program: "quarterdeck \(Version.text)", start: Self.origin, cluster: founding))) + [10]
        for event in events { bytes += [UInt8](try encoder.encode(event)) + [10] }
        try PrivateFile.create(path, bytes)
    }

    /// The time of a moment since the start of the run.
    package static func milliseconds(until moment: Moment) -> Int64 { moment.since(origin).milliseconds }

    // MARK: For lessons

    private static let searchedSeeds: UInt64 = 200

    static func record(_ wish: SimulationWish, to path: String) async throws -> (at: Moment, command: String) {
        for seed in wish.seed..<wish.seed + searchedSeeds {
            try Task.checkCancellation()
            // A run computes for up to a second, and needs a large stack.
            let found: Moment? = try await withCheckedThrowingContinuation { continuation in
                startThread(name: "simulation", stackBytes: 8 << 20) {
                    let recording = SimulationRecording(seed: seed, profile: .ambush, simulated: .seconds(60), wanted: wish.moment)
                    continuation.resume(with: Result { if recording.found != nil { try recording.write(to: path) } }.map { recording.found })
                }
            }
            if let found { return (found, "quarterdeck simulate --profile ambush --seed \(seed) --find \(wish.moment.rawValue) --record FILE") }
        }
        throw CommandFailure(description: "none of \(searchedSeeds) simulated runs has a \(wish.moment.rawValue)")
    }

    // MARK: Events

    private func add(_ event: DataEvent) { events.append(RecordedEvent(at: now, event: event)) }

    private func apply(_ evidence: ClusterEvidence) { knowledge?.apply(evidence, at: now) }

    private func add(_ frames: [NodeFrame]) { if !frames.isEmpty { add(.frames(frames)) } }

    private func take(_ event: SimulationEvent, microseconds: Int64) {
        now = Moment(milliseconds: microseconds / 1_000)
        if case .started(let id, let name, _) = event {
            names[id] = name
            guard knowledge != nil else { return founding.members.append(MemberState(id: id, name: name, endpoint: "\(name):2379")) }
        }
        if knowledge == nil {
            knowledge = ClusterKnowledge(founding, at: now)
            for member in founding.members { start(member.id) }
        }
        var isNews = true
        switch event {
        case .started(let id, let name, let lost):
            if knowledge?.cluster.members.contains(where: { $0.id == id && $0.name == name }) == false { setMembers(Set(memberIDs).union([id]).sorted()) }
            start(id)
            if let lost { noteLoss(lost, of: name) }
        case .ended(let id, let reason):
            frames.end(id)
            set(id, .dead(reason: reason))
            setFaults(faults.map(\.fault).filter { $0 != .pause(id) } + [.kill(id)])
        case .paused(let id, let isPaused):
            set(id, isPaused ? .paused : .running)
            setFaults(faults.map(\.fault).filter { $0 != .pause(id) } + (isPaused ? [.pause(id)] : []))
        case .turned(let replica, let batch, let effects, let time, let reaches):
            add(frames.take(.init(replica, events: batch, effects: effects, now: time), at: microseconds, reaches))
            let id = replica.id
            let notes = effects.notes.compactMap { if case .raft(let note) = $0 { note } else { nil } }
            isNews = !notes.isEmpty
            guard isNews || now.since(sampledAt[id] ?? Self.origin) >= Self.figuresInterval else { return }
            let status = replica.status()
            apply(.revision(status.revision))
            report(MemberObservation(ObserverMessage.response(member: id, notes: notes, status: status, at: time, wallMicroseconds: microseconds)))
        case .membersChanged(let ids): setMembers(ids)
        case .cut(let links): setCuts(links.map { .cut(from: $0.from, to: $0.to) })
        case .fault(let text): apply(.event(.note("simulator: \(text)", isBad: false)))
        case .put(let began, let revision):
            let due = Self.origin.milliseconds * 1_000 + began / 1_000
            return add(
                .canary([
                    CanaryWrite(dueMicroseconds: due, tookMicroseconds: microseconds - due, outcome: revision == nil ? .failed : .acknowledged, revision: Revision(revision ?? 0))
                ]))
        }
        if let fresh = knowledge?.takeEvents(), !fresh.isEmpty { add(.events(fresh)) }
        guard let state = knowledge?.cluster, isNews || now.since(stateAt) >= Self.figuresInterval else { return }
        stateAt = now
        add(.cluster(state))
    }

    private func report(_ observation: MemberObservation) {
        let node = observation.member, reports = observation.events.map { QuarterdeckModel.RaftEvent($0, node: node, correction: 0) }
        sampledAt[node] = now
        if !reports.isEmpty { add(.raft(reports)) }
        for report in reports {
            apply(.raft([report]))
            if case .voteAsked = report.kind { campaigns[report.term, default: (now, 0)].candidates += 1 }
            guard case .elected = report.kind else { continue }
            campaigns[report.term] = nil
            if wanted == .splitVote, found == nil, let split = campaigns[Term(report.term.rawValue - 1)],
                split.candidates > 1, report.term > 2
            {
                found = split.at
            }
        }
        guard let sample = observation.state.map({ NodeSample($0, node: node, correction: 0) }) else { return }
        add(.samples([sample]))
        apply(.samples([sample]))
    }

    private func noteLoss(_ entries: ClosedRange<UInt64>, of name: String) {
        let which = entries.count == 1 ? "entry \(entries.lowerBound)" : "entries \(entries.lowerBound) to \(entries.upperBound)"
        apply(.event(.note("\(name) starts without \(which): its disk had not finished the write", isBad: true)))
        if wanted == .lostWrite, found == nil { found = now }
    }

    // MARK: Members and faults

    private var memberIDs: [MemberID] { knowledge?.cluster.members.map(\.id) ?? [] }

    private func setMembers(_ ids: [MemberID]) {
        let learners = knowledge?.cluster.members.filter { $0.role == .learner }.map(\.id) ?? []
        let listed = ids.map { id in
            ListedMember(id: id, name: names[id] ?? "", endpoint: names[id].map { "\($0):2379" } ?? "", isLearner: learners.contains(id))
        }
        apply(.members(listed, isChange: true))
        setFaults(faults.map(\.fault).filter { $0.nodes.allSatisfy(ids.contains) })
    }

    private func set(_ id: MemberID, _ process: NodeProcessState) { apply(.process(NodeEvent(node: id, at: now, process: process))) }

    private func start(_ id: MemberID) {
        set(id, .running)
        apply(.streamOpened(id))
        setFaults(faults.map(\.fault).filter { $0 != .kill(id) })
    }

    /// A node without any link is shown as isolated.
    private func setCuts(_ cuts: [Fault]) {
        let ids = memberIDs
        let alone = ids.filter { id in ids.count > 1 && ids.allSatisfy { $0 == id || cuts.contains(.cut(from: id, to: $0)) && cuts.contains(.cut(from: $0, to: id)) } }
        setFaults(faults.map(\.fault).filter { ![.cut, .isolate].contains($0.kind) } + alone.map(Fault.isolate) + cuts.filter { !$0.nodes.contains(where: alone.contains) })
    }

    private func setFaults(_ active: [Fault]) {
        let before = faults
        faults.removeAll { !active.contains($0.fault) }
        for fault in active where fault.nodes.allSatisfy(memberIDs.contains) && !faults.contains(where: { $0.fault == fault }) {
            lastFault += 1
            faults.append(ActiveFault(id: lastFault, fault: fault, since: now, by: "simulator"))
        }
        guard faults != before else { return }
        add(.faults(faults))
        apply(.faults(faults))
    }
}
