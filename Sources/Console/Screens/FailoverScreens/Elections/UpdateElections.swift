import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// What only the Elections screen does.
enum ElectionsVerb: ScreenVerb {
    case zoomIn, zoomOut, earlier, later, hold
    case bookmark, compare, export, record
    case killLeader, pauseLeader, cutOffLeader, restartDown, moveLeader, canary
    case play, experiment, slowMotion, holdTime, stepTime, dropMessage, fireTimer, killNode, writeEntry
}

extension ElectionsScreen {
    // MARK: Who is meant

    var downMembers: [MemberState] {
        cluster.members.filter { condition(of: $0) == .down }
    }

    var pausedMember: MemberState? { cluster.members.first(where: \.isPaused) }
    var isolatedMember: MemberState? { cluster.members.first(where: \.isCutOff) }

    /// Who leadership would be handed to: the follower with the longest log.
    var heir: MemberState? {
        cluster.members.filter { $0.role == .follower && $0.isUp && [.follower, .noLeader].contains(condition(of: $0)) }.max { ($0.lastIndex ?? $0.applied ?? 0) < ($1.lastIndex ?? $1.applied ?? 0) }
    }

    mutating func perform(_ verb: Verb) {
        // An election that has just ended gives way to the present, unless the key is about it.
        if state.passing != nil, verb == .open && panel == .nodes || state.entry != nil { follow() }
        state.passing = nil
        switch verb {
        case .left: if let entry = state.entry { openEntry(near: entry.index - 1) } else { pan(-1) }
        case .right: if let entry = state.entry { openEntry(near: entry.index + 1) } else { pan(1) }
        case .open where panel == .nodes: if state.entry == nil { openEntry() } else { state.entry = nil }
        case .open where panel == .messages || panel == .votes: break
        case .open:
            if panel == .elections { panel = .steps }
            show(shown)
        case .healAll:
            healAll(isGuided: state.experiment != nil)
            follow()
        case .own(let own): if let verb = own.verb as? ElectionsVerb { perform(verb) }
        // The timeline and the costs are about the steps, too.
        default: if state.steps.move(verb) { moved(in: .steps) }
        }
    }

    private mutating func perform(_ verb: ElectionsVerb) {
        switch verb {
        case .zoomIn: zoom(-1)
        case .zoomOut: zoom(1)
        case .earlier: selectElection(1)
        case .later: selectElection(-1)
        case .hold: if state.right == nil { state.right = elections.clock } else { follow() }
        case .bookmark:
            guard let number = shown?.number else { return }
            state.bookmark = state.bookmark == number ? nil : number
            say(
                state.bookmark == nil ? "bookmark removed" : "election \(number) is marked: c compares another with it",
                .dim)
        case .compare: compare()
        case .export:
            let count = Format.plural(Int64(elections.elections.count), "election")
            overlay = Form(file: "~/elections-\(clockDigits).json", title: "Export elections", hint: "JSON: \(count) with phases, steps and cost; an existing file is not overwritten") { model, path in
                let content = Array(ElectionsScreen.seen(in: model).exported.utf8)
                model.send(.export(path, to: path, content))
            }
        case .record:
            guard recordingPath == nil else {
                send(Errand("recording", receipt: "recording ended") { .record($0, path: nil) })
                return
            }
            overlay = Form(file: "~/quarterdeck-\(clockDigits).jsonl", title: "Record this session", hint: "everything from now on, for quarterdeck replay; r again ends it", action: "starts it") { model, path in
                model.send(Errand("recording", receipt: "recording") { .record($0, path: path) })
            }
        case .killLeader:
            guard let leader = cluster.leader else { return }
            strike("kill", .kill(leader.id), leader)
            awaitElection()
        case .pauseLeader:
            follow()
            if let paused = pausedMember { return release("resume", .pause(paused.id), paused) }
            guard let leader = cluster.leader else { return }
            strike("pause", .pause(leader.id), leader)
            awaitElection()
        case .cutOffLeader:
            follow()
            if let isolated = isolatedMember { return release("rejoin", .isolate(isolated.id), isolated) }
            guard let leader = cluster.leader else { return }
            strike("isolate", .isolate(leader.id), leader)
            awaitElection()
        case .restartDown:
            for member in downMembers { restart(member) }
            follow()
        case .moveLeader:
            guard let heir else { return }
            handLeadership(to: heir)
            if overlay == nil { awaitElection() }
        case .canary:
            if !isCanaryOn, cluster.kind == .attached { askToWrite("canary", "It writes one small key of its own many times a second,") { $0.switchCanary() } } else { switchCanary() }
        case .play, .experiment, .slowMotion, .holdTime, .stepTime, .dropMessage, .fireTimer, .killNode, .writeEntry:
            performInPicture(verb)
        }
    }

    /// After an act that ends the term of the leader. In the close-up, the next keys act on the nodes.
    private mutating func awaitElection() {
        follow()
        if layoutKind == .story { panel = .steps }
    }

    // MARK: Moving

    mutating func settle() {
        defer {
            settlePicture()
            settleEffects()
        }
        if state.step == nil { state.isReplaying = false }
        state.list.show(elections.listed.map(\.number))
        guard let shown else { return }
        state.list.select(shown.number)
        let count = self.steps(of: shown).count
        state.mostSteps = max(state.mostSteps, count)
        // The newest step is in sight while an election is under way, and in the few rows of the close-up.
        let showsNewest = shown.electedAt == nil || layoutKind == .closeUp && panel != .steps
        state.steps.resize(to: count, selecting: state.step ?? (showsNewest ? count - 1 : 0))
    }

    mutating func moved(in panel: Panel) {
        if panel == .nodes, let entry = state.entry { openEntry(near: entry.index) }
        guard panel != .nodes, panel != .messages else { return }
        state.passing = nil
        state.playedTicks = nil
        if panel == .elections {
            // Above the newest: back to now.
            if state.list.beyond < 0 { return follow() }
            state.step = nil
            show(elections.listed.first { $0.number == state.list.selected })
        } else if let election = shown, let step = state.step {
            let steps = self.steps(of: election)
            guard steps.indices.contains(step) else { return }
            // The timeline is held still while the person follows the steps.
            if state.selection == nil { state.selection = election.number }
            let width = state.perColumn * Int64(timelineWidth), right = state.right ?? elections.clock
            let span = election.end.since(election.lostAt)
            if state.right == nil || steps[step].at > right || steps[step].at < right.earlier(by: width) || span < width / 20 { show(election) }
        }
    }

    private mutating func selectElection(_ rows: Int) {
        if [.nodes, .messages, .votes].contains(panel) { panel = .steps }
        // The newest election is shown already, but its row has no mark in the other panels.
        if state.selection == nil, rows > 0, panel != .elections { return show(shown) }
        state.list.cursor.move(by: rows)
        moved(in: .elections)
    }

    /// An election that has just ended fills the timeline for the first time, and for the second one while nothing else
    /// happens to the nodes.
    private static let passingTime = (least: TimeSpan.seconds(10), most: TimeSpan.seconds(60))

    private func isPassing(_ election: Election) -> Bool {
        let age = world.elections.clock.since(election.end)
        guard world.elections.pending == nil, election.number == world.elections.elections.last?.number else { return false }
        let isQuiet = world.elections.marks.last.map { $0.at <= election.end } ?? true
        return age < (isQuiet ? Self.passingTime.most : Self.passingTime.least)
    }

    /// Shows an election that has just ended over the whole width, and later the present again.
    mutating func advance() {
        if let number = state.passing {
            // Late facts belong to it, too.
            if let election = elections.election(number), isPassing(election) { return show(election) }
            follow()
        }
        guard state.right == nil, state.selection == nil, let last = world.elections.elections.last,
            last.cause != .firstLeader, last.number != state.passed, isPassing(last)
        else { return }
        show(last)
        (state.passing, state.passed) = (last.number, last.number)
        // A lesson says what to look at.
        if layoutKind == .story, panel == .nodes, world.lesson?.isLesson != true { panel = .steps }
    }

    /// Puts an election into the timeline, as large as it fits.
    private mutating func show(_ election: Election?) {
        guard let election else { return }
        state.selection = election.number
        let width = Int64(max(1, timelineWidth))
        let end = election.electedAt == nil ? elections.clock : election.end
        // The lanes of an outline are only as exact as the polls.
        let span = max(end.since(election.lostAt), election.isOutline ? .seconds(1) : .milliseconds(5))
        if state.right == nil { state.liveZoomNow = state.zoom }
        state.zoom = ElectionsState.zooms.firstIndex { $0 * width * 5 >= span * 6 } ?? ElectionsState.zooms.count - 1
        // It begins near the left edge.
        state.right = election.lostAt.later(by: state.perColumn * (width - max(4, width / 16)))
    }

    /// Back to what happens now.
    mutating func follow() {
        if state.right != nil || state.selection != nil { state.zoom = state.liveZoomNow }
        state.right = nil
        state.selection = nil
        state.passing = nil
        state.step = nil
        state.playedTicks = nil
        state.isReplaying = false
    }

    private mutating func pan(_ direction: Int64) {
        let step = state.perColumn * max(1, Int64(timelineWidth) / 8)
        let right = (state.right ?? elections.clock).later(by: step * direction)
        if right >= elections.clock {
            if state.right != nil, state.step == nil, state.selection == nil { state.right = nil } else { state.right = right }
        } else {
            state.right = right
        }
    }

    private mutating func zoom(_ delta: Int) {
        let width = Int64(timelineWidth)
        let before = state.perColumn
        state.zoom = min(max(0, state.zoom + delta), ElectionsState.zooms.count - 1)
        guard let right = state.right else {
            state.liveZoomNow = state.zoom
            return
        }
        // About the cursor, else about the middle.
        var focus = right.earlier(by: before * width / 2)
        if let step = state.step, let election = shown {
            let steps = self.steps(of: election)
            if steps.indices.contains(step), steps[step].at <= right, steps[step].at >= right.earlier(by: before * width) { focus = steps[step].at }
        }
        state.right = focus.later(by: right.since(focus).scaled(by: state.perColumn, over: before))
    }

    private mutating func compare() {
        if state.compared != nil {
            state.compared = nil
            say("compared with the median of all", .dim)
            return
        }
        guard let shown = shown else { return }
        if let mark = state.bookmark, mark != shown.number, elections.election(mark) != nil {
            state.compared = mark
        } else {
            state.compared = elections.elections.last { $0.number != shown.number && $0.number < shown.number }?.number ?? elections.elections.first { $0.number != shown.number }?.number
        }
        if state.selection == nil { state.selection = shown.number }
    }

    /// One step back inside the view; false when there is none.
    mutating func stepBack() -> Bool {
        if state.compared != nil { state.compared = nil; return true }
        if state.entry.take() != nil { return true }
        state.playedTicks = nil
        if state.step != nil {
            state.step = nil
            return true
        }
        if state.right != nil || state.selection != nil || panel != .nodes {
            follow()
            panel = .nodes
            return true
        }
        if state.experiment.take() != nil { return true }
        return false
    }

    mutating func scroll(_ panel: Panel?, by rows: Int) {
        guard panel == .timeline else { return }
        state.passing = nil
        pan(Int64(rows.signum()))
    }

    /// Selects the step of the shown election that is nearest to a time of the timeline, if one is near.
    mutating func selectStep(near time: Moment) {
        state.passing = nil
        panel = .timeline
        guard let election = shown else { return }
        let distances = steps(of: election).map { $0.at.since(time).magnitude }
        guard let least = distances.min(), least < state.perColumn * 6 else { return }
        if state.right == nil { state.right = elections.clock }
        state.selection = election.number
        state.step = distances.firstIndex(of: least)
    }
}

extension ElectionsScreen: ElectionViewer {
    mutating func show(election number: Int, step: Int?) {
        guard let election = elections.election(number) ?? elections.pending, election.number == number else { return }
        follow()
        show(election)
        state.steps.resize(to: steps(of: election).count)
        state.step = step
        panel = .steps
    }
}
