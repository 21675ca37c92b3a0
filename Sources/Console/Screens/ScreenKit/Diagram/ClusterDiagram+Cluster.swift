import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension ClusterDiagram {
    /// The diagram of the cluster as it is now. It judges nothing itself: it shows the verdict and the active faults.
    /// - Parameter scene: replaces the roles, timers and messages.
    package init(_ world: World, scene: ElectionScene? = nil) {
        let (members, problems) = (world.cluster.members, world.problems)
        let side: Set<MemberID> = world.verdict.quorum.majority
        nodes = members.map { Node($0, in: world) }
        for (index, node) in nodes.enumerated() where node.isRunning {
            for other in nodes.indices.dropFirst(index + 1) where nodes[other].isRunning {
                links[[node.id, nodes[other].id]] = Link(members[index], members[other], in: world)
            }
        }
        markQuorum(side, in: world)
        for index in nodes.indices where nodes[index].isRunning {
            let notes: [Span] = notes(on: nodes[index], side: side, problems: problems, in: world)
            nodes[index].notes = notes
        }
        placePrograms(of: world)
        summary = summary(side: side, stopsWrites: problems.first(where: \.stopsWrites), in: world)
        sides = world.verdict.sides(in: world.cluster).map { self.side(of: $0, majority: side) }
        for index in sides.filter({ $0.nodes.count > 1 }).flatMap(\.nodes) {
            nodes[index].isInMinority = nodes[index].state == .cutOff
        }
        remarks = remarks(in: world)
        // One dot a second stands for the ten heartbeats of that second.
        heartbeatProgress = Int((world.now.milliseconds % 1_000 + 1_000) % 1_000)
        if let scene { show(scene, in: world) }
    }

    private func side(of members: [MemberID], majority: Set<MemberID>) -> Side {
        let hasQuorum = !majority.isDisjoint(with: members)
        let cannot = [Span("cannot write", .bad, .bold), Span(" · no quorum", .dim)]
        let indexes = nodes.indices.filter { members.contains(nodes[$0].id) }
        let isLed = indexes.contains { nodes[$0].state == .leader }
        let quorum = isLed ? Array(summary.prefix(2)) : [Span("electing a leader", .warn), Span(" · quorum", .dim)]
        return Side(nodes: indexes, hasQuorum: hasQuorum, title: hasQuorum ? quorum : cannot)
    }

    // MARK: The quorum

    private mutating func markQuorum(_ side: Set<MemberID>, in world: World) {
        let quorum: Quorum = world.verdict.quorum
        // Members that do not answer here may complete a quorum.
        guard !side.isEmpty || quorum.unknown.isEmpty && !isStarting else { return }
        for index in nodes.indices where nodes[index].isRunning && quorum.voters.contains(nodes[index].id) {
            nodes[index].isOutside = !side.contains(nodes[index].id)
        }
    }

    /// A voter that only this machine cannot reach may be a part of the quorum.
    private static func leavesOutVoters(_ side: Set<MemberID>, in world: World) -> Bool {
        let quorum: Quorum = world.verdict.quorum
        return !side.isEmpty && side.count < quorum.voters.count && quorum.unknown.isEmpty
    }

    private var isStarting: Bool { nodes.allSatisfy { $0.isRunning || $0.state == .starting } && isIncomplete }
    private var isIncomplete: Bool { nodes.contains { !$0.isRunning } }

    private func summary(side: Set<MemberID>, stopsWrites problem: Problem?, in world: World) -> [Span] {
        let facts: QuorumFacts = world.quorumFacts()
        guard facts.voters > 0, world.cluster.connection == .connected else { return [] }
        let needed = Span(" · \(facts.needed) of \(facts.voters) needed", .dim)
        if side.isEmpty, isStarting, problem == nil { return [Span("starting", .dim), needed] }
        if facts.isOpen || world.verdict.isOneSided { return [Span("quorum not known from here", .warn), needed] }
        if side.isEmpty, !facts.holds { return [Span("cannot write: no quorum", .bad, .bold), needed] }
        let names: String = nodes.filter { side.contains($0.id) }.map(\.name).joined(separator: " ")
        let who: String = names.cellWidth <= 20 ? names : Format.plural(Int64(side.count), "voter")
        let isNamed: Bool = Self.leavesOutVoters(side, in: world) && facts.isLed != false
        let quorum: [Span] = isNamed ? [Span(" · quorum: \(who)", .dim)] : []
        return [writes(side: side, problem: problem, in: world)] + quorum + [needed]
    }

    private func writes(side: Set<MemberID>, problem: Problem?, in world: World) -> Span {
        switch world.verdict.leadership {
        case .unknown: return Span("leader not known", .warn)
        case .none: return Span("cannot write: no leader", .bad, .bold)
        case .member(let id) where !side.isEmpty && !world.verdict.quorum.isQuorum(around: id):
            let hasEnded = world.verdict[id]?.isMissing == true || world.verdict[id]?.isReached == false
            return Span("cannot write: the leader \(hasEnded ? "is lost" : "has no quorum")", .bad, .bold)
        case .member, .unnamed: break
        }
        switch problem?.kind {
        case nil: return Span("can write", .ok)
        case .noSpace: return Span("cannot write: NOSPACE", .bad, .bold)
        case .corrupt: return Span("cannot write: CORRUPT", .bad, .bold)
        default: return Span("requests fail", .bad, .bold)
        }
    }

    // MARK: Words

    private func notes(on node: Node, side: Set<MemberID>, problems: [Problem], in world: World) -> [Span] {
        func warning(_ texts: String...) -> [Span] { texts.map { Span($0, .warn) } }
        let faults: [Fault] = world.faults(on: node.id).map(\.fault)
        for case .disk(_, let disk) in faults.reversed() { return warning("disk " + FaultText.cell(disk), "disk") }
        if node.isOutside, side.isEmpty || node.state == .leader { return warning("no quorum") }
        let unheard: [Node] = nodes.filter { $0.id != node.id && links[[$0.id, node.id]] == .oneWay(from: $0.id) }
        if unheard.count > 1, unheard.count == nodes.count - 1 { return warning("can't hear any") }
        if !unheard.isEmpty {
            let brief: String = unheard.count == 1 ? "can't hear one" : "can't hear some"
            return warning("can't hear " + unheard.map(\.name).joined(separator: " "), brief)
        }
        if node.isOutside { return warning("not in quorum") }
        for case .clock(_, let clock) in faults.reversed() { return warning("clock " + FaultText.cell(clock), "clock") }
        for problem in problems where problem.subject == node.name {
            guard case .alert(let rule, _) = problem.kind, rule.isAboutSpeed else { continue }
            return warning(rule == .slowPeers ? "slow network" : rule == .slowMember ? "slow" : "slow disk")
        }
        return world.verdict[node.id]?.isReached == false ? warning("no answer here") : []
    }

    func remarks(in world: World) -> [Span] {
        guard world.cluster.kind == .playground else { return remarksOnLinks }
        return world.faults.compactMap { active in
            switch active.fault.effect {
            case .down, .paused, .data: return nil
            // The frames of the sides show them.
            case .cut(.between) where !sides.isEmpty, .cut(.around) where !sides.isEmpty: return nil
            case .cut(.oneWay(let from, let to)) where links[[from, to]] == .oneWay(from: from):
                return Span(world.faultLine(active.fault) + ", one way", .warn)
            case .cut, .degraded, .disk, .clock, .client: return Span(world.faultLine(active.fault), .warn)
            }
        }
    }

    /// An attached cluster has no list of faults.
    private var remarksOnLinks: [Span] {
        var cuts: [Span] = []
        var hasUnknownLink = false
        for (index, node) in nodes.enumerated() where node.isRunning {
            for other in nodes.dropFirst(index + 1) where other.isRunning {
                let link: Link? = links[[node.id, other.id]]
                if link == .cut { cuts.append(Span("no link between \(node.name) and \(other.name)", .warn)) }
                if link == nil { hasUnknownLink = true }
            }
        }
        return cuts + (hasUnknownLink ? [Span("links that are not drawn are not checked", .dim)] : [])
    }

    // MARK: Programs

    private mutating func placePrograms(of world: World) {
        let now = world.now
        let present: [ClientProgram] = world.clients.programs.filter { !$0.isObserver && $0.isPresent(at: now) }
        guard !present.isEmpty else { return }
        let troubles: [ClientTrouble] = world.headlineTroubles
        var placed: [(member: MemberID, program: Program)] = []
        for program in present {
            let trouble: ClientTrouble? = troubles.first { $0.program == program.id }
            for member in program.usedMembers {
                let isCut: Bool = trouble?.kind == .lostConnection || world.isCut(program, from: member)
                let state: Program.State = isCut ? .cutOff : trouble == nil ? .working : .troubled
                placed.append(
                    (member, Program(name: program.label, state: state, leads: world.clients.locks.leads(program))))
            }
        }
        for index in nodes.indices {
            let own: [Program] = placed.filter { $0.member == nodes[index].id }.map(\.program)
            nodes[index].programs = own.sorted { $0.rank < $1.rank }
        }
    }
}

extension ClusterDiagram.Program {
    fileprivate var rank: Int { state != .working ? 0 : leads ? 1 : 2 }
}

extension ClusterDiagram.Node {
    fileprivate init(_ member: MemberState, in world: World) {
        self.init(id: member.id, name: member.name, endpoint: member.endpoint, state: world.standing(of: member))
        let found: MemberVerdict? = world.verdict[member.id]
        named = found?.state
        if isRunning, found?.isReached == true {
            term = state == .leader || member.term != world.leader?.term ? member.term : nil
            lag = world.lag(of: member).flatMap { $0 > 0 ? $0 : nil }
            figures = Self.figures(of: member, in: world)
        }
        // A paused node sends nothing, so its timer stands at its last report.
        if let sample = world.samples[member.id], state == .paused || isRunning && world.isFresh(sample),
            let left = sample.timerLeftMicroseconds, let length = sample.timerLengthMicroseconds, state != .leader
        {
            timer = ClusterDiagram.Timer(left: left, length: length)
            let isRecent = world.now.microseconds - sample.atMicroseconds < length / 2
            hearsLeader = isRunning && isRecent && sample.leader == world.leader?.id && left > length / 2
        }
        guard !isRunning, let age = found?.age(at: world.now) else { return }
        let slot: Slot = RoleLanes.text(state).slot
        let isKilled: Bool = world.faults.contains { $0.fault == .kill(member.id) }
        notes = (isKilled ? [Span("killed \(age) ago", slot)] : []) + [Span("for \(age)", slot)]
    }
}

extension ClusterDiagram.Node {
    private static func figures(of member: MemberState, in world: World) -> [ClusterDiagram.Figure] {
        func figure(_ title: String, _ text: String?, isHigh: Bool = false) -> ClusterDiagram.Figure? {
            text.map { ClusterDiagram.Figure(title: title, value: Span($0, isHigh ? .warn : .text)) }
        }
        let fsync = member.fsyncMicroseconds.map { (member.isFsyncBound == true ? "≤" : "") + Format.milliseconds($0) }
        // The leader measures it to its peers. Where it reports nothing, it is the round trip of our own request.
        let trip = world.leaderSample.map { world.roundTrip(member.id, $0.node) } ?? member.latencyMicroseconds
        let isFar = trip ?? 0 >= Thresholds.highLatency.microseconds
        return [
            figure("fsync", fsync.map { $0 + " ms" }, isHigh: member.hasSlowFsync),
            figure("applied", member.applied.map { Format.count($0) }),
            figure("round trip", trip.map { Format.milliseconds($0) + " ms" }, isHigh: isFar),
            figure("database", member.limitedBytes.map { Format.bytes(Int($0)) }),
            figure("up", member.startedAt.map { Format.age(world.now.since($0)) }),
        ].compactMap(\.self)
    }
}

extension ClusterDiagram.Link {
    /// nil: its state is not known.
    fileprivate init?(_ a: MemberState, _ b: MemberState, in world: World) {
        if world.cluster.kind == .attached {
            guard let isLinked = world.verdict.isLinked(a.id, b.id) else { return nil }
            self = isLinked ? Self.measured(world.roundTrip(a.id, b.id)) : .cut
            return
        }
        switch (world.link(a, b), world.link(b, a)) {
        case (.none, _), (.down, _): return nil
        case (.cut, .cut): self = .cut
        case (.cut, _): self = .oneWay(from: a.id)
        case (_, .cut): self = .oneWay(from: b.id)
        case (.worse(let there), .worse(let back)):
            self = .slow(Self.texts(of: there.delayMilliseconds >= back.delayMilliseconds ? there : back))
        case (.worse(let wire), _), (_, .worse(let wire)): self = .slow(Self.texts(of: wire))
        case (.open(let trip), _): self = Self.measured(trip)
        }
    }

    private static func measured(_ roundTripMicroseconds: Int?) -> Self {
        guard let trip = roundTripMicroseconds, trip >= Thresholds.roundTrip.microseconds else { return .open }
        return .slow([Format.span(milliseconds: Int64(trip / 1_000)), "slow"])
    }

    private static func texts(of wire: WireFault) -> [String] {
        guard wire.delayMilliseconds > 0 else { return [FaultText.cell(wire), wire.lossPercent > 0 ? "loss" : "slow"] }
        return ["+\(FaultText.number(wire.delayMilliseconds)) ms", "slow"]
    }
}

extension World {
    fileprivate func isCut(_ program: ClientProgram, from member: MemberID) -> Bool {
        faults.contains { active in
            guard case .client(let fault) = active.fault, program.isCovered(by: fault) else { return false }
            return [.cut(nil), .cut(member), .pause].contains(fault.effect)
        }
    }
}
