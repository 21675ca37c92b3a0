import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// What only the Elections screen does.
enum ElectionsVerb: ScreenVerb {
    case zoomIn, zoomOut, earlier, later, hold
    case record, canary
    case play, holdTime, stepTime, dropMessage, fireTimer, writeEntry
}

extension ElectionsScreen {
    mutating func perform(_ verb: Verb) {
        if verb == .savePage { return openPageForm(state.selection == nil ? nil : shown.map { .moment($0.lostAt) }) }
        guard !endsReplay(verb, isPast: moment != nil) else { return follow() }
        // An election that has just ended gives way to the present, unless the key is about it.
        if state.passing != nil, verb == .open && panel == .nodes || state.entry != nil { follow() }
        state.passing = nil
        switch verb {
        case .left, .right: move(verb == .left ? -1 : 1)
        case .open where panel == .nodes: if state.entry == nil { openEntry() } else { state.entry = nil }
        case .open where panel == .messages || panel == .votes: break
        case .open:
            if panel == .elections { panel = .steps }
            show(shown)
        case .healAll, .slowMotion:
            // Back at normal speed, the story of the slowed election is still the news.
            if verb == .slowMotion, timeMode == .slow, shown?.isSlowed == true { state.passed = nil }
            performOnNode(verb)
            follow()
        case _ where verb.nodeAct.takesNode:
            performOnNode(verb)
            follow()
            // The one panel of a small window shows what follows.
            if isSmall, chosenMember == nil, timeMode == .normal { panel = .steps }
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
        case .record:
            guard recordingPath == nil else {
                send(Errand("recording", receipt: "recording ended") { .record($0, path: nil) })
                return
            }
            overlay = Form(file: "~/quarterdeck-\(clockDigits).jsonl", title: "Record this session", hint: "everything from now on, for quarterdeck replay; r again ends it", action: "starts it") { model, path in
                model.send(Errand("recording", receipt: "recording") { .record($0, path: path) })
            }
        case .canary:
            guard !isCanaryOn, cluster.kind == .attached else { return switchCanary() }
            let effect: String = "They write one small key of their own many times a second,"
            askToWrite("test writes", effect) { $0.switchCanary() }
        case .play, .holdTime, .stepTime, .dropMessage, .fireTimer, .writeEntry: performInPicture(verb)
        }
    }

    // MARK: Moving

    mutating func settle() {
        defer {
            settlePicture()
            settleEffects()
        }
        followLeader()
        state.list.show(elections.listed.map(\.number))
        guard let shown else { return }
        state.list.select(shown.number)
        let steps: [Election.Step] = self.steps(of: shown)
        let count: Int = steps.count
        state.mostSteps = max(state.mostSteps, count)
        // The newest step is in sight while an election is under way, and then the win. ↓ begins at the first step.
        let newest: Int = steps.lastIndex { $0.glyph == "♛" } ?? count - 1
        let showsNewest = shown.electedAt == nil || panel != .steps && panel != .timeline
        state.steps.resize(to: count, selecting: state.step ?? (showsNewest ? newest : 0))
    }

    mutating func moved(in panel: Panel) {
        if panel == .nodes { console.hasChosenMember = true }
        if panel == .nodes, let entry = state.entry { openEntry(near: entry.index) }
        guard panel != .nodes, panel != .messages else { return }
        state.passing = nil
        console.electionReplay = nil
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
        if [.nodes, .messages, .votes].contains(panel) { panel = layout.tabs.contains(.timeline) ? .timeline : .steps }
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
        console.electionReplay = nil
    }

    mutating func leave() { console.electionReplay = nil }

    /// Among the entries of a log, the boxes of the diagram, or the times of the timeline.
    private mutating func move(_ direction: Int) {
        if let entry = state.entry { return openEntry(near: direction < 0 ? entry.index - 1 : entry.index + 1) }
        guard panel == .nodes, let places = diagramLayout else { return pan(Int64(direction)) }
        selectNeighbour(direction, in: places)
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

    /// One step back inside the view; false when there is none.
    mutating func stepBack() -> Bool {
        if state.entry.take() != nil { return true }
        console.electionReplay = nil
        if state.step != nil {
            state.step = nil
            return true
        }
        if state.right != nil || state.selection != nil || panel != .nodes {
            follow()
            panel = .nodes
            return true
        }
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
