import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The only way a model changes. Returns what the runtime must do.
///
/// Cost: O(1) for input, O(batch · log) for data. New or deleted keys also lay out the open directories again.
public func update(_ model: inout Model, _ action: Action, at now: Moment) -> [Command] {
    // Input acts on the lists of the screen, so they must match the data.
    switch action {
    case .key, .mouse, .paste, .animate: if !model.isSettled { model.derive() }
    default: break
    }
    model.move(to: now)
    switch action {
    case .key(let key) where key.modifiers == .alt && (key.code == .character("/") || key.code == .character(":")):
        // Esc and this key have arrived together. If both were dropped, the following text would run as commands.
        model.take(.key(KeyPress(.escape)))
        model.derive()
        model.take(.key(KeyPress(key.code)))
    case .key(let key):
        model.console.lastClick = nil
        model.take(.key(key))
    case .mouse(let event): model.handle(event, at: now)
    case .paste(let text): model.take(.paste(text))
    case .refusedPaste(let reason): model.say("nothing was pasted: \(reason) · v in Keys opens $EDITOR", .warn)
    case .resized(let size): model.resize(to: size)
    case .tick: break
    case .animate: model.shownScreen.animate(in: &model)
    case .data(let event): model.receive(event)
    case .lag(let milliseconds): model.world.lag.note(milliseconds, at: model.now)
    case .theme(let theme):
        model.theme = theme
        model.say("theme \(theme.name)", .dim)
    }
    model.derive()
    return model.takeCommands()
}

/// Like `update` with `.data`, but an event of a stream leaves the model unsettled. Streams send a hundred events a
/// second, and deriving a screen can take milliseconds. The caller must call `update` before the next `view`.
package func ingest(_ model: inout Model, _ event: DataEvent, at now: Moment) -> [Command] {
    guard event.isOfStream else { return update(&model, .data(event), at: now) }
    model.move(to: now)
    model.receive(event)
    // Watches filter and trim their events as they arrive, which bounds their memory.
    if case .watch = event { model.advance() } else { model.advanceRates() }
    model.isSettled = false
    return model.takeCommands()
}

extension DataEvent {
    /// It arrives unasked, at the cluster's rate. The other events are rare, or answer a request of the console.
    fileprivate var isOfStream: Bool {
        switch self {
        case .cluster, .events, .raft, .samples, .frames, .time, .metrics, .timings, .workload, .canary, .canaryCheck,
            .logs, .changes, .watch, .clients, .search(_, .changed):
            true
        default: false
        }
    }
}

extension Model {
    fileprivate mutating func derive() {
        advance()
        settle()
        resumeTypeAhead()
    }

    fileprivate mutating func takeCommands() -> [Command] {
        var commands = console.takeCommands()
        if mode == .readOnly {
            // Obstacles have refused such commands before, so this drops one only if an obstacle was forgotten.
            let all = commands.count
            commands.removeAll(where: \.changesCluster)
            if commands.count < all { say("read-only: nothing was written", .warn) }
        }
        return commands
    }

    fileprivate mutating func advanceRates() { if !hasRareStates { world.rates.advance(to: now) } }

    /// Small steps back are ignored: events may have earlier times. If the clock was set back, the model follows, and nothing waits for
    /// the old time to come again.
    mutating func move(to time: Moment) {
        // The recording has the clock.
        if replay != nil { return }
        if now.since(time) > .seconds(2) {
            KeysScreen.act(in: &self) { $0.clockWasSet(to: time) }
            if let toast = console.toast, time < toast.at { console.toast?.at = time }
            world.now = time
        } else if now < time {
            // The clock races while the console catches up, and a message must stay long enough to be read.
            if world.lag.isBehind { console.toast?.at = time }
            world.now = time
        }
        world.advanceTimelines()
    }

    /// Changes that depend on time alone.
    mutating func advance() {
        advanceRates()
        for screen in Screens.all where screen.id == console.screen || screen.runsUnseen { screen.advance(in: &self) }
        if let toast = console.toast, now.since(toast.at).milliseconds >= toast.milliseconds { console.toast = nil }
        if let form = overlay as? Form, form.isOver(at: now) { overlay = nil }
    }

    /// Keeps selections inside their lists, and lets the screen derive its figures and load its data.
    mutating func settle() {
        isSettled = true
        console.members.show(cluster.members.map(\.id), at: now)
        if screen == .members { ignoreMove() }
        console.events.resize(to: events.count)
        // A trouble that returns is a new warning.
        if !world.dismissedTroubles.isEmpty {
            world.dismissedTroubles.formIntersection(clients.troubles(at: now, in: clientSurroundings).map(\.id))
        }
        shownScreen.settle(in: &self)
        if needsSecondLine != world.hasSecondLine {
            world.hasSecondLine.toggle()
            shownScreen.settle(in: &self)
        }
        if var top = overlay.take() {
            top.settle(in: self)
            overlay = top
        }
        KeysScreen.readNames(below: overlay?.typedKeys(in: self)?.prefix, in: &self)
    }

    mutating func handle(_ key: KeyPress) {
        if isTooSmall {
            // Nothing is visible to act on: only leaving makes sense.
            if (overlay as? Confirmation)?.question is Quit { return handleOverlay(key) }
            if key == KeyPress("q") || key == .control("c") { overlay = Confirmation(Quit(), form: overlay) }
            return
        }
        // The clock of a recording may stand still, so the message ends with the next key.
        if let replay, !replay.isPlaying { console.toast = nil }
        if key == KeyPress(.tab), beginCompletion() { return }
        console.ambiguousPath = nil
        dispatch(key)
    }

    /// Gives a key to the overlay, the screen's text or the catalogue.
    mutating func dispatch(_ key: KeyPress) {
        if overlay != nil { return handleOverlay(key) }
        // It also works while the user types, where ? is text.
        if key == KeyPress(.function(1)) { return overlay = Menu(isTyping: false) }
        if handleInLesson(key) || shownScreen.type(key, in: &self) { return }
        guard let entry = Catalogue.entry(for: key, in: contexts) else {
            if case .character(let character) = key.code, key.modifiers.isEmpty {
                say("\(character) does nothing here · ? shows all keys", .dim, keys: ["?"])
            }
            return
        }
        perform(entry)
    }

    var contexts: [Context] {
        let own = seenScreen.activeContexts
        let offersCourse = cluster.kind == .playground && cluster.isGuest != true && replay == nil && own != [.editor]
        return (replay != nil ? [.replay] : recorded != nil ? [.recorded] : []) + own + (world.lesson != nil ? [.lesson] : offersCourse ? [.course] : [])
    }

    /// Carries out an action of a key, the menu or the mouse, or shows why it cannot.
    mutating func perform(_ entry: CatalogueEntry) {
        if awaitData(for: entry) { return }
        if let obstacle = entry.obstacle(in: self) { return refuse(obstacle) }
        if shownScreen.revealSelection(for: entry.verb, in: &self) {
            return say("nothing was done: the selection was not in sight · it is marked now", .warn)
        }
        if entry.isCycle, let wanted = entry.wanted { return step(entry, to: wanted) }
        switch entry.verb {
        case .view(let view): enter(view)
        case .lastView: enter(console.lastScreen)
        case .nextPanel: changePanel(1)
        case .previousPanel: changePanel(-1)
        case .enlarge: isEnlarged = true
        case .palette: overlay = Menu(isTyping: true)
        case .help where world.lesson?.isLesson == true: overlay = GlossaryPage(over: self)
        case .help: overlay = Menu(isTyping: false)
        // Elections keeps its slow motion during an experiment.
        case .healAll where screen != .elections: healAll()
        case .refresh:
            ask(.refresh)
            shownScreen.perform(.refresh, in: &self)
            say("refreshing", .dim)
        case .redraw: ask(.redraw)
        case .suspend: ask(.suspend)
        case .saveScreen: send(Errand("screen", receipt: "screen saved", console: { .saveScreen($0) }))
        case .quit: askToQuit()
        case .replay(let verb): perform(verb)
        case .lesson(let verb): perform(verb)
        case .shop: switchShop()
        case .copyRow: copyRow()
        case .copyEndpoint where panel == .events: copyRow()
        case .goBack: if !stepBack(dropsChoice: false) { askToQuit() }
        case .back: _ = stepBack(dropsChoice: true)
        default: shownScreen.perform(entry.verb, in: &self)
        }
    }

    /// Presses the key of a cycle until a state holds. Nothing changes if the cycle does not have that state now.
    private mutating func step(_ entry: CatalogueEntry, to wanted: ActionState) {
        var trial = self
        for _ in 0..<Self.longestCycle {
            trial.shownScreen.perform(entry.verb, in: &trial)
            trial.settle()
            if wanted.holds(ActionScope(trial)) { return self = trial }
        }
        refuse("not possible here: \(wanted.fact)")
    }

    private static let longestCycle = 8

    /// A console that has never reached its cluster has nothing to lose, and does not ask.
    private mutating func askToQuit() {
        let isLive: Bool = cluster.kind == .attached && cluster.file == nil && replay == nil && recordingPath == nil
        let wasReached: Bool = cluster.isSeen || cluster.revision != nil || cluster.members.contains { $0.term != nil }
        if isLive, !wasReached, console.pending.isEmpty { quit() } else { overlay = Confirmation(Quit()) }
    }

    var homeView: ViewID { cluster.file == nil ? .overview : .keys }

    /// One step back. Returns false at the very start.
    private mutating func stepBack(dropsChoice: Bool) -> Bool {
        if isEnlarged {
            isEnlarged = false
            return true
        }
        if shownScreen.stepBack(in: &self) || dropsChoice && (dismissWarning() || dropChoice()) { return true }
        if world.hasPresent, console.screen == .overview {
            ask(.leavePast)
            return true
        }
        guard console.screen != homeView else { return false }
        enter(homeView)
        return true
    }

    /// - Returns: false if the headline shows no warning that can be dismissed.
    private mutating func dismissWarning() -> Bool {
        let sentence: Sentence = headline
        let showsNext: Bool = world.hasSecondLine && !Sentence(line: sentence.line).needsTwoRows(columns: size.columns)
        let hint: Span? = sentence.line.hint.last ?? (showsNext ? sentence.next?.hint.last : nil)
        guard let choice = hint?.button?.choice as? Choice else { return false }
        choice.apply(&self)
        return true
    }

    private mutating func changePanel(_ step: Int) {
        let all = shownScreen.focusOrder(in: self)
        guard !all.isEmpty else { return }
        let index = all.firstIndex(of: panel) ?? 0
        panel = all[(index + step + all.count) % all.count]
    }

    mutating func handleOverlay(_ key: KeyPress) {
        guard var top = overlay else { return }
        switch key {
        case .control("c"):
            if let confirmation = top as? Confirmation, confirmation.question is Quit { return quit() }
            overlay = Confirmation(Quit(), form: top)
            return
        case .control("z"): return ask(.suspend)
        case .control("l"): return ask(.redraw)
        default: break
        }
        overlay = nil
        if top.isPage, let entry = Catalogue.entry(for: key, in: [.everywhere]), case .view = entry.verb { return perform(entry) }
        if handleInLesson(key, over: top) { return }
        let stays = top.handle(key, in: &self)
        if stays, overlay == nil { overlay = top }
    }

    mutating func paste(_ text: String) {
        if console.overlay != nil {
            console.overlay?.paste(text)
        } else if !shownScreen.paste(text, in: &self) {
            say("pasted text goes into editors and fields only: nothing was run", .dim)
        }
    }
}
