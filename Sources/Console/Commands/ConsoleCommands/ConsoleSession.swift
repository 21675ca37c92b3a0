import ArgumentParser
import CQuarterdeckProcesses
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckScreenKit
import QuarterdeckSession
import QuarterdeckSystem
import QuarterdeckTerminal
import QuarterdeckUI
import QuarterdeckWidgets
import Synchronization

/// One run of the console from the command line to the last line printed: takes the terminal, runs the loop, gives the terminal back
/// first of all, then ends what was started.
struct ConsoleSession {
    let flags: ConsoleFlags
    let signals: SignalInbox
    let mailbox: Mailbox
    let runner: any CommandRunner
    let cluster: ClusterState

    /// A playground also stops its nodes and services. After this time its `abandon` must do.
    private static let playgroundStopLimit = Duration.seconds(5)

    /// Draws a frame that is never shown, on another thread. The first frame of a process takes 7 ms, nearly all of it for tables and type metadata that are
    /// made once, and a playground needs as long to prepare its nodes.
    static func prepareFirstFrame() {
        startThread(stackBytes: 8 << 20) {
            let cluster = ClusterState(name: "demo", kind: .playground, members: [MemberState(id: 1, name: "n1", endpoint: "")])
            _ = view(Model(size: Size(columns: 160, rows: 48), now: Clock.now(), cluster: cluster, theme: .quarterdeckDark, glyphs: .unicode, isReadOnly: false))
        }
    }

    /// - Throws: `CommandFailure` before anything was started, `ExitCode` after a signal.
    func run() throws {
        let themes = ThemeLibrary()
        var theme = Theme.quarterdeckDark
        if let name = flags.theme {
            switch themes.theme(named: name) {
            case .success(let found): theme = found
            case .failure(let failure):
                runner.abandon()
                throw CommandFailure(description: "--theme: \(failure.description)")
            }
        }
        if flags.plain { return try finish(PlainConsole(signals: signals, mailbox: mailbox, runner: runner).run()) }
        let terminal: Terminal
        do {
            var options = Terminal.Options()
            options.usesMouse = !flags.noMouse
            options.escapeDelayMilliseconds = flags.escapeDelay
            options.synchronizesFrames = !flags.noSynchronizedOutput
            terminal = try Terminal(options)
        } catch {
            Say.complain("\(error): plain text instead of the console; ^C ends it")
            return try finish(PlainConsole(signals: signals, mailbox: mailbox, runner: runner).run())
        }
        StandardError.capture()
        let glyphs: GlyphSet = flags.ascii ? .ascii : terminal.glyphs
        var model = Model(size: terminal.size, now: runner.now(), cluster: cluster, theme: theme, glyphs: glyphs, isReadOnly: flags.isReadOnly)
        model.timeZone = Clock.timeZone
        model.world.ctlCommand = CtlProgram.command
        model.world.programCommand = OwnExecutable.calledAs
        let loop = ConsoleLoop(terminal: terminal, signals: signals, mailbox: mailbox, runner: runner, themes: themes, clusters: NamedClusterMonitor(), model: model)
        let end = loop.run()
        terminal.close()
        defer { StandardError.release() }
        ConsoleExit(loop: loop, signals: signals).secureWork(after: end)
        let host = loop.keepsData ? (loop.runner as? ClusterSession)?.host : nil
        host?.directory?.isWanted = true
        try finish(end, loop.runner, loop.ending)
        if let host { try keepData(of: host) }
    }

    private func keepData(of host: any NodeHost) throws {
        do {
            guard let (path, obstacle) = try host.directory?.keep(host.dataDirectory) else { return }
            if let obstacle { Say.out("The data are still among the temporary files (\(obstacle)): move them soon.") }
            Say.out("The data are kept. To open them again:")
            Say.out("  " + Quit.lineThatOpens(Paths.abbreviated(path), program: OwnExecutable.calledAs))
        } catch {
            throw CommandFailure(description: "the data could not be kept: \(error)")
        }
    }

    // MARK: Without a screen

    /// Waits for the event, or for a signal that asks to end. nil: the event has happened.
    /// Only a recording gets the session's posts meanwhile.
    func wait(for event: Completion) -> ProcessSignal? {
        while !event.isComplete {
            _ = qd_wait([signals.descriptor, event.descriptor, mailbox.descriptor], 3, -1)
            _ = mailbox.take()
            let arrived = signals.take()
            if let signal = arrived.first(where: \.asksToEnd) { return signal }
            if arrived.contains(.stop) { qd_stop_job() }
        }
        return nil
    }

    /// Starts a playground, and returns when it is ready. After an error or a signal it has ended.
    func startAndWait(for start: PlaygroundStart) throws -> RunningPlayground {
        runner.start()
        let isReady = Completion.after { _ = try? await start.ready() }
        if let signal = signals.wait(for: isReady) { try finish(.signal(signal)) }
        do {
            return try blocking { try await start.ready() }
        } catch {
            try finish(.quit)
            throw CommandFailure(description: "\(error)")
        }
    }

    // MARK: The end

    func finish(_ end: ConsoleEnd) throws { try finish(end, runner, EndingSessions()) }

    /// Stops the runner that the console ended with, and waits for those of clusters that it had left.
    /// A second signal, or the limit, ends the wait.
    private func finish(_ end: ConsoleEnd, _ runner: any CommandRunner, _ ending: EndingSessions) throws {
        let flag = Completion.after {
            await runner.stop()
            await ending.ended()
        }
        let limit: Duration = cluster.kind == .playground ? Self.playgroundStopLimit : Completion.stopLimit
        if !flag.wait(atMost: limit, signals: signals) {
            runner.abandon()
            ending.abandon()
        }
        if case .signal(let signal) = end { throw ExitCode(signal.status) }
    }
}
