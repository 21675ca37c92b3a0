import CQuarterdeckNcurses
import CQuarterdeckProcesses
import QuarterdeckConnections
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckScreenKit
import QuarterdeckSession
import QuarterdeckSystem
import QuarterdeckUI

/// The console's thread: keyboard, mailbox and signals in, frames out. Nothing in it waits for the cluster.
package final class ConsoleLoop {
    /// A mailbox gets this much time between two reads of the keyboard, or the time for one post.
    private static let sliceNanoseconds: Int64 = 10_000_000
    /// The posts of the time in `$EDITOR` get longer, so that the first frame after it is usually up to date.
    private static let editorSliceNanoseconds: Int64 = 500_000_000
    /// Older posts show that the thread does not keep up. Younger ones have only waited for a frame to end.
    private static let backlogLimitMilliseconds: Int64 = 500

    /// Monotonic nanoseconds. nil: nothing is animated.
    private var nextAnimation: Int64?
    private let terminal: Terminal
    private let signals: SignalInbox
    private var mailbox: Mailbox
    /// Whose cluster is shown.
    package private(set) var runner: any CommandRunner
    private let clusters: NamedClusterMonitor?
    /// Of clusters that were shown before.
    package let ending = EndingSessions()
    /// The session with the cluster while its past is on the screen. It continues, so that no event or alert is missed.
    private var present: (runner: any CommandRunner, mailbox: Mailbox, model: Model)?
    private let themes: ThemeLibrary
    package private(set) var model: Model
    private var renderer: Renderer
    private var pacer = FramePacer()
    /// The model's `nextDeadline`, and whether it is animated, when it was last settled.
    private var deadline: Moment?
    private var isAnimated = false
    private var isOfferDue: Bool = false
    private var end: ConsoleEnd?
    /// Set if a signal has ended the console while $EDITOR was open.
    package private(set) var editorRemains: ExternalEditor.Remains?
    /// `Model.wayBack` of the clusters that were shown before.
    package private(set) var waysBack: [String] = []
    /// The person has asked to keep the temporary data of the playground.
    package var keepsData: Bool { model.keepsData }

    /// - Parameter clusters: has the clusters that the console can go to.
    package init(terminal: Terminal, signals: SignalInbox, mailbox: Mailbox, runner: any CommandRunner, themes: ThemeLibrary, clusters: NamedClusterMonitor? = nil, model: Model) {
        self.terminal = terminal
        self.signals = signals
        self.mailbox = mailbox
        self.runner = runner
        self.themes = themes
        self.clusters = clusters
        self.model = model
        renderer = Renderer(depth: terminal.depth)
        renderer.follow(terminal.colors)
    }

    /// Shows the first frame, then starts the runner, then runs until the person leaves or a signal says so.
    package func run() -> ConsoleEnd {
        draw()
        model.themeNames = themes.names()
        clusters?.watch(false)
        start()
        while end == nil { turn() }
        leavePast()
        return end!
    }

    private func turn() {
        // The system ignores a negative descriptor.
        let descriptors = [STDIN_FILENO, mailbox.descriptor, signals.descriptor, clusters?.mailbox.descriptor ?? -1, present?.mailbox.descriptor ?? -1]
        let ready = qd_wait(descriptors, Int32(descriptors.count), timeoutNanoseconds())
        handleSignals()
        guard end == nil else { return }
        var hasRead = false
        if ready & 1 != 0 || (terminal.inputDue ?? .max) <= Clock.monotonicNanoseconds() {
            var events: [TerminalEvent] = []
            hasRead = terminal.readEvents(into: &events)
            for event in events { handle(event) }
        }
        if renderer.follow(terminal.colors) { pacer.request(.input) }
        // The window was closed. (A terminal without its other end counts as readable too, but gives nothing.)
        if !hasRead, ready >> QD_HUNG_UP_SHIFT & 1 != 0 { end = end ?? .signal(.hangUp) }
        // A key is answered before the data.
        if hasRead { drawIfDue() }
        if ready & 2 != 0 { receiveData() }
        offerUnfinishedWork()
        if ready & 16 != 0 { updatePresent() }
        if end == nil, let next = (present?.runner ?? runner).takeSuccessor() { go(to: next) }
        if ready & 8 != 0, let clusters {
            forOneSlice {
                guard let event = clusters.mailbox.next() else { return false }
                apply(.data(event))
                return true
            }
            if end == nil, let opened = clusters.takeOpened() { go(to: opened) }
        }
        if let deadline, deadline <= modelTime() { apply(.tick) }
        animateIfDue()
        drawIfDue()
    }

    private func animateIfDue() {
        let now = Clock.monotonicNanoseconds()
        if let due = nextAnimation, now < due { return }
        if nextAnimation != nil { apply(.animate) }
        nextAnimation = isAnimated ? now + Model.animationMilliseconds * 1_000_000 : nil
    }

    private func timeoutNanoseconds() -> Int64 {
        var timeout = Int64.max
        if let deadline { timeout = runner.nanoseconds(until: deadline) }
        for case let due? in [nextAnimation, pacer.due, terminal.inputDue] {
            timeout = min(timeout, max(0, due - Clock.monotonicNanoseconds()))
        }
        return timeout == .max ? -1 : timeout
    }

    // MARK: Frames

    private func drawIfDue() {
        guard let due = pacer.due, end == nil, due <= Clock.monotonicNanoseconds() else { return }
        draw()
    }

    private func draw() {
        let start = Clock.monotonicNanoseconds()
        let used = Self.threadNanoseconds()
        let lag = isLive ? min(mailbox.backlogMilliseconds, runner.now().since(model.now).milliseconds) : 0
        if !model.isSettled || model.world.lag.isBehind || lag >= ConsoleLag.limitMilliseconds {
            apply(.lag(milliseconds: lag))
        }
        renderer.show(view(model), theme: model.theme, on: terminal)
        pacer.drew(from: start, to: Clock.monotonicNanoseconds(), cost: Self.threadNanoseconds() - used)
    }

    /// The processor time of this thread.
    private static func threadNanoseconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }

    // MARK: The model's clock

    /// A recording has its own clock, and a snapshot does not age.
    private var isLive: Bool { model.replay == nil && model.cluster.file == nil }

    /// The model's clock does not pass the oldest waiting post. Otherwise a program whose reports are in the mailbox
    /// would seem silent.
    private func modelTime() -> Moment {
        let now = runner.now()
        return min(now, max(model.now, now.earlier(by: .milliseconds(mailbox.backlogMilliseconds))))
    }

    /// The model ticks each second. After a longer gap the whole process was stopped or starved, and got no data.
    private func notePause(until time: Moment) {
        let gap = time.since(model.now).milliseconds - 1_000
        guard gap >= ConsoleLag.limitMilliseconds, isLive else { return }
        carryOut(update(&model, .lag(milliseconds: gap), at: time))
    }

    // MARK: What arrives

    /// Repeats the step until it returns false, or the keyboard has to be read again.
    private func forOneSlice(of nanoseconds: Int64 = sliceNanoseconds, _ step: () -> Bool) {
        let limit = Clock.monotonicNanoseconds() + nanoseconds
        while end == nil, step(), Clock.monotonicNanoseconds() < limit {}
    }

    private func next(from mailbox: Mailbox) -> DataEvent? {
        let event = mailbox.next()
        if case .alerts(let news)? = event, news.rings { terminal.write("\u{7}") }
        return event
    }

    private func receiveData(for nanoseconds: Int64 = sliceNanoseconds) {
        forOneSlice(of: nanoseconds) {
            let time = modelTime()
            guard let event = next(from: mailbox) else { return false }
            notePause(until: time)
            switch event {
            // A change of a role or of a member's health comes with an event, too.
            case .cluster, .samples, .metrics, .timings, .frames: pacer.request(.figures)
            default: pacer.request(.data)
            }
            finishUpdate(ingest(&model, event, at: time))
            return true
        }
        pacer.hasBacklog = mailbox.backlogMilliseconds > Self.backlogLimitMilliseconds
    }

    private func apply(_ action: Action) {
        let time = modelTime()
        notePause(until: time)
        pacer.request(.data)
        finishUpdate(update(&model, action, at: time))
    }

    private func finishUpdate(_ commands: [Command]) {
        if model.isSettled { (deadline, isAnimated) = (model.nextDeadline, model.isAnimated) }
        pacer.isMoving = isAnimated || model.world.isInSlowMotion
        carryOut(commands)
    }

    private func handle(_ event: TerminalEvent) {
        pacer.request(.input)
        switch event {
        case .key(let key): apply(.key(key))
        case .mouse(let event): apply(.mouse(event))
        case .paste(let text): apply(.paste(text))
        case .refusedPaste(let reason): apply(.refusedPaste(reason))
        case .focused(let has):
            pacer.isFocused = has
            apply(.tick)
        case .privateMode: break
        }
    }

    private func handleSignals() {
        for signal in signals.take() {
            switch signal {
            case .windowChanged: resizeIfNeeded()
            case .stop: suspend()
            case .continue:
                // Stopped and continued by somebody else; our own suspension has taken its signals away.
                terminal.reenter()
                renderer.invalidate()
                resizeIfNeeded()
                pacer.request(.data)
            case .interrupt, .terminate, .hangUp, .quit: end = end ?? .signal(signal)
            }
        }
    }

    /// However many signals came: one new layout.
    private func resizeIfNeeded() {
        guard let size = terminal.takeNewSize() else { return }
        renderer.invalidate()
        apply(.resized(size))
        pacer.request(.input)
    }

    /// Leaves a cluster for another one. Its first frame is there before the new one is asked anything, and the old one ends meanwhile.
    private func go(to next: OpenedCluster) {
        leavePast()
        clusters?.watch(false)
        ending.leave(runner)
        waysBack += model.wayBack
        (runner, mailbox) = (next.runner, next.mailbox)
        model = model.moved(to: next.cluster, at: runner.now())
        draw()
        start()
    }

    private func start() {
        runner.perform(.lesson(.attend))
        runner.start()
        finishUpdate(model.start())
        isOfferDue = isLive
        offerUnfinishedWork()
    }

    /// Waits for the members, which identify the cluster, and does not replace a form that the user has opened.
    private func offerUnfinishedWork() {
        guard isOfferDue, isLive, model.overlay == nil else { return }
        guard model.cluster.connection != .connecting || !model.cluster.members.isEmpty else { return }
        isOfferDue = false
        let unfinished = UnfinishedStore(cluster: model.cluster).list()
        guard !unfinished.isEmpty else { return }
        model.offer(unfinished)
        apply(.tick)
    }

    /// Called after `run`: gives the model the results of the last writes. It carries out no further command.
    package func takeLastResults() {
        for case .finished(let result) in mailbox.take() { model.receive(result) }
    }

    // MARK: The past

    private func openPast(_ moment: Moment) {
        if let folder = runner.recordingFolder { openReplay { try ReplayRunner(folder, at: moment, mailbox: $0) } }
    }

    private func openRecording(_ path: String, at moment: Moment) {
        openReplay { ReplayRunner(try Recording(path: path), at: moment, mailbox: $0) }
        runner.perform(.replay(.pause))
    }

    private func openReplay(_ make: (Mailbox) throws -> ReplayRunner) {
        guard present == nil else { return }
        let box = Mailbox(), replay: ReplayRunner
        do { replay = try make(box) } catch { return apply(.data(.notice("\(error)", isBad: true))) }
        present = (runner, mailbox, model)
        (runner, mailbox, model) = (replay, box, model.inPast(of: replay.cluster, at: replay.now()))
        replay.start()
        (deadline, isAnimated) = (nil, false)
    }

    private func updatePresent() {
        guard var session = present.take() else { return }
        var page: DataEvent?
        var commands: [Command] = []
        forOneSlice {
            guard let event = next(from: session.mailbox) else { return false }
            if case .lesson = event { page = event }
            commands += ingest(&session.model, event, at: session.runner.now())
            return true
        }
        // No frame settles this model, and a repair in it must continue.
        commands += update(&session.model, .tick, at: session.runner.now())
        for case .cluster(let command) in commands { session.runner.perform(command) }
        present = session
        // A lesson continues beside its recording.
        if let page { apply(.data(page)) }
    }

    private func leavePast() {
        guard let session = present.take() else { return }
        runner.abandon()
        let theme = model.theme
        (runner, mailbox, model) = session
        apply(.resized(terminal.size))
        if theme != model.theme { apply(.theme(theme)) }
    }

    // MARK: Commands

    private func carryOut(_ commands: [Command]) {
        for command in commands {
            switch command {
            case .console(let command): carryOut(command)
            case .cluster(.lesson(let control)): (present?.runner ?? runner).perform(.lesson(control))
            case .cluster(let command): runner.perform(command)
            }
        }
    }

    private func carryOut(_ command: ConsoleCommand) {
        switch command {
        case .quit: end = end ?? .quit
        case .suspend: suspend()
        case .ringBell: terminal.write("\u{7}")
        case .redraw:
            terminal.askForColors()
            renderer.invalidate()
            pacer.request(.data)
        case .openPast(let moment): openPast(moment)
        case .openRecording(let path, let moment): openRecording(path, at: moment)
        case .leavePast: leavePast()
        case .useTheme(let name): useTheme(name)
        case .watchClusters(let isOn): clusters?.watch(isOn)
        case .openCluster(let id, let name, let password): clusters?.open(id, name, password)
        case .copyToClipboard(let id, let text): copyToClipboard(id, text)
        case .export(let id, let path, let content): FileExport.write(content, to: path, answering: id, mailbox)
        case .saveScreen(let id): saveScreen(id)
        case .openEditor(let id, let content, let fileExtension, let line): openEditor(id, content, fileExtension, line)
        case .forgetUnfinished(let folder): UnfinishedStore.forget(folder)
        }
    }

    private func suspend() {
        // Nodes inside this process stand still with it, and whoever asks them from the shell waits in vain.
        let hasNodes = model.cluster.kind == .playground && model.cluster.engine == nil
        if let signal = terminal.stopJob(signals, note: hasNodes ? "The nodes of this playground stand still until fg." : nil) { return end = end ?? .signal(signal) }
        renderer.invalidate()
        resizeIfNeeded()
        pacer.request(.input)
    }

    private func useTheme(_ name: String) {
        terminal.askForColors()
        switch themes.theme(named: name) {
        case .success(let theme): apply(.theme(theme))
        case .failure(let failure): apply(.data(.notice(failure.description, isBad: true)))
        }
        renderer.invalidate()
    }

    private func copyToClipboard(_ id: RequestID, _ text: String) {
        if let sequence = Clipboard.sequence(for: text) { terminal.write(sequence) }
        startThread { [mailbox] in
            let outcome = Clipboard.copy(text, environment: ProcessInfo.processInfo.environment)
            mailbox.post(.finished(CommandResult(request: id, outcome: outcome)))
        }
    }

    private func saveScreen(_ id: RequestID) {
        let outcome: CommandResult.Outcome
        do {
            let path = try ScreenSaver.save(view(model), theme: model.theme, on: terminal.colors, at: Clock.now())
            outcome = .done(revision: nil, detail: "saved \(Paths.abbreviated(path))")
        } catch {
            outcome = .failed("screen not saved: \(error)")
        }
        apply(.data(.finished(CommandResult(request: id, outcome: outcome))))
    }

    private func openEditor(_ id: RequestID, _ content: [UInt8], _ fileExtension: String, _ line: Int) {
        let result = ExternalEditor.edit(content, fileExtension: fileExtension, line: line, terminal: terminal, signals: signals)
        renderer.invalidate()
        resizeIfNeeded()
        receiveData(for: Self.editorSliceNanoseconds)
        switch result {
        case .edited(let bytes): apply(.data(.editorClosed(id, content: bytes, message: nil)))
        case .unchanged(let message), .failed(let message): apply(.data(.editorClosed(id, content: nil, message: message)))
        case .interrupted(let signal, let remains): (end, editorRemains) = (end ?? .signal(signal), remains)
        }
        pacer.request(.input)
    }
}
