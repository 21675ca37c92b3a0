import Base
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

extension Model {
    mutating func receive(_ event: DataEvent) {
        defer { world.latency.handle(event, cluster: cluster, at: now) }
        // A state is corrected first.
        if case .cluster = event {} else { receive(world.take(event)) }
        switch event {
        case .cluster(let state):
            let hadLeader = hasLeader
            if case .refused = cluster.connection, state.connection == .connected { loginWorksAgain() }
            receive(state)
            if !hadLeader, hasLeader { KeysScreen.act(in: &self) { $0.leaderIsBack() } }
        case .events(let fresh): receive(fresh)
        case .workload(let sample):
            world.workload.append(sample)
            world.workload.isOn = !sample.isFinal
        case .samples(let fresh): for sample in fresh { world.samples[sample.node] = sample }
        case .raft, .remarks, .frames, .time, .metrics, .timings, .clients, .faults, .harm, .momentaryFault: break
        case .canary(let writes):
            for write in writes where write.revision > 0 { world.rates.leaveOut(canaryRevision: write.revision) }
        case .isCanaryOn(let isOn): world.isCanaryOn = isOn
        case .isShopOpen(let isOpen): receive(isShopOpen: isOpen)
        case .canaryCheck(let check): world.canaryCheck = check
        case .faultSupport(let support): world.faultSupport = support
        case .scenarios(let list): world.scenarios = list
        case .scenario(let progress):
            world.scenario = progress
            world.scenarioHeardAt = now
        case .lesson(let page): receive(page)
        case .lessons(let list): world.lessons = list
        case .recording(let path): world.recordingPath = path
        case .alerts(let news): world.alerts = news.active
        case .replay(let state): world.replay = state
        case .playback(let playback): receive(playback)
        case .recorded(let past): world.recorded = past
        case .recentPast(let events): receive(history: events)
        case .lease(let lease):
            if let index = leases.firstIndex(where: { $0.id == lease.id }) { world.leases[index] = lease } else { world.leases.append(lease) }
            if leases.count > 64 { world.leases.removeFirst() }
        case .finished(let result): receive(result)
        case .progress(let id, let keyCount): receive(progress: id, keyCount: keyCount)
        case .unanswered(let id, let reason): receive(unanswered: id, reason)
        case .newHistory(let reason, _):
            forgetHistory(reason)
            for screen in Screens.all where screen.hears(event) { screen.hear(event, in: &self) }
        case .notice(let text, let isBad): say(text, isBad ? .bad : .dim)
        default:
            if case .changes(_, let revision) = event {
                world.cluster.revision = max(cluster.revision ?? revision, revision)
                world.rates.observe(revision: cluster.revision)
            }
            if case .report(let topic, let report) = event { receive(report, about: topic) }
            if case .watch(_, .events(let events)) = event { leaveOutCanary(among: events) }
            for screen in Screens.all where screen.hears(event) { screen.hear(event, in: &self) }
        }
    }

    /// A watch also sees the canary's writes that got no answer, and the deletion of its key.
    private mutating func leaveOutCanary(among events: [ReceivedEvent]) {
        guard isCanaryOn || world.canaryCheck != nil else { return }
        for event in events where event.kv.key.starts(with: Key.canaryPrefix.utf8) {
            world.rates.leaveOut(canaryRevision: event.revision)
        }
    }

    /// The form stays open: a password that the user is about to type must not act as keys.
    private mutating func loginWorksAgain() {
        guard var form = overlay as? Form, form.content is LogInForm, form.problem != nil else { return }
        form.problem = "the cluster accepts the earlier login again: Esc keeps it"
        overlay = form
    }

    /// Drops the facts of the old history that all screens share, and the writes that were planned on them.
    private mutating func forgetHistory(_ reason: String) {
        world.leases = []
        world.forgetAuthors()
        console.undo.invalidate(because: "The cluster was restored or replaced after it.")
        for screen in keyScreens { screen.forget(in: &self) }
        let hadQuestion = overlay?.isQuestion == true
        if hadQuestion { overlay = nil }
        console.hasOldDraft = true
        say(reason + (hadQuestion ? ": the open question is cancelled" : ""), .warn)
    }

    /// A recorder keeps a state every few seconds. The writes between two of them are spread over that time.
    var hasRareStates: Bool { cluster.periodMilliseconds > 1_000 }

    /// Puts the time before the console's start into the graphs and the events.
    private mutating func receive(history: [RecordedEvent]) {
        guard let first = history.first else { return }
        var past = Model(size: size, now: first.at, cluster: ClusterState(name: cluster.name, kind: cluster.kind))
        for recorded in history {
            past.world.now = max(past.now, min(now, recorded.at))
            past.world.advanceTimelines()
            past.receive(recorded.event)
        }
        // The time between the recording's end and now was not measured.
        if now.since(past.now) > ClusterVerdict.statusLife { past.world.rates.forgetRevision() } else { past.world.rates.observe(revision: cluster.revision) }
        past.world.rates.advance(to: now)
        past.world.now = now
        past.receive(.events(events))
        world.adoptElections(of: past.world)
        world.probes = past.world.probes
        (world.rates, world.latency, world.events) = (past.rates, past.latency, past.events)
    }

    private mutating func receive(_ state: ClusterState) {
        if state.historyNumber != cluster.historyNumber {
            (world.cluster.revision, world.samples) = (nil, [:])
            world.rates.forgetRevision()
        }
        let revision = max(cluster.revision ?? 0, state.revision ?? 0)
        var state = state
        if isReadOnly { state.mode = .readOnly }
        // The stream of changes may be ahead of the status that is polled.
        if revision > 0 { state.revision = revision }
        receive(world.take(.cluster(state)))
        console.members.show(cluster.members.map(\.id), at: now)
        if state.connection == .connected {
            world.clusterHeardAt = now
            world.probes.observe(state.members, at: now)
        }
        world.hasClusterData = hasClusterData || !state.members.isEmpty
        if state.connection == .connected { world.rates.observe(revision: cluster.revision) } else { world.rates.forgetRevision() }
        if hasRareStates { world.rates.advance(to: now) }
    }

    /// A node without a quorum asks again at each timeout, which would push the election out of the panel.
    private func repeatsPreVote(_ event: ClusterEvent) -> Bool {
        guard case .campaign(_, _, isPreVote: true) = event.kind else { return false }
        for earlier in events.reversed() {
            if earlier.kind == event.kind { return true }
            switch earlier.kind {
            case .campaign, .elected: continue
            default: return false
            }
        }
        return false
    }

    private mutating func receive(_ fresh: [ClusterEvent]) {
        for var event in fresh {
            if isScripted, case .memberDown(let member, let reason, true, let wasLeader) = event.kind {
                event.kind = .memberDown(member: member, reason: reason, byYou: false, wasLeader: wasLeader)
            }
            if event.id != 0, let index = events.lastIndex(where: { $0.id == event.id }) {
                world.events[index] = event
                continue
            }
            if repeatsPreVote(event) { continue }
            // Almost always the newest. Events from several nodes may arrive a little out of order.
            var index = events.count
            while index > 0, event.at < events[index - 1].at { index -= 1 }
            world.events.insert(event, at: index)
            // The events in sight keep their place.
            if console.events.top > 0 { console.events.resize(to: events.count, selecting: console.events.top + 1) }
            if case .workload(let isOn) = event.kind { world.workload.isOn = isOn }
        }
        if events.count > World.eventLimit { world.events.removeFirst(events.count - World.eventLimit) }
    }
}
