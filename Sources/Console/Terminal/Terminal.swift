import CQuarterdeckNcurses
import CQuarterdeckProcesses
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import QuarterdeckUI
import QuarterdeckWidgets

package enum TerminalFailure: Error, Equatable, CustomStringConvertible {
    case notATerminal
    case dumb(String)
    case unknown(String)

    package var description: String {
        switch self {
        case .notATerminal: "standard input and output are not a terminal"
        case .dumb(let name): name.isEmpty ? "TERM is not set" : "the terminal (TERM=\(name)) cannot place the cursor"
        case .unknown(let name): "no description of the terminal TERM=\(name) fits"
        }
    }
}

/// The terminal in full-screen mode. Owns ncurses, which is one per process and tied to one thread: confined to the main thread.
/// Whatever happens (close, exit, a crash) the terminal gets its modes back; see CNcurses for the crash path.
package final class Terminal: CellSink {
    package struct Options {
        package var usesMouse = true
        /// How long a lone Escape waits for the rest of a sequence. 25 is right for local and fast links; up to 100 for bad ones.
        package var escapeDelayMilliseconds = 25
        /// Bracket frames with mode 2026 where the terminal says that it knows it.
        package var synchronizesFrames = true
        package var environment = ProcessInfo.processInfo.environment

        package init() {}
    }

    package let depth: ColorDepth
    /// False: only ascii may be drawn.
    package let isUnicode: Bool
    /// What its font can show.
    package var glyphs: GlyphSet { !isUnicode ? .ascii : ColorCapability(environment: options.environment).isLinuxConsole ? .console : .unicode }
    package private(set) var size: Size
    private var isSynchronizing = false
    private var decoder = InputDecoder()
    private let options: Options
    private var isOpen = true
    private var isButtonDown: Bool = false
    private let takesColorQueries: Bool
    /// Events that have been read, but not yet taken by `readEvents`.
    private var unread: [TerminalEvent] = []
    /// Monotonic nanoseconds: `readEvents` has something then, even if nothing more arrives.
    package private(set) var inputDue: Int64?

    /// Its own colours, as far as they are known by now.
    package var colors: TerminalColors { decoder.replies.colors }

    /// The longest wait for replies, counted from the query. It covers the round trip of a bad link.
    private static let replyTimeoutMilliseconds: Int32 = 2_000
    /// While replies are expected, a lone Escape waits this long for the rest of one.
    private static let holdNanoseconds: Int64 = 300_000_000

    package init(_ options: Options) throws(TerminalFailure) {
        guard isatty(STDIN_FILENO) != 0, isatty(STDOUT_FILENO) != 0 else { throw .notATerminal }
        let term = options.environment["TERM"] ?? ""
        guard !term.isEmpty, term != "dumb" else { throw .dumb(term) }
        self.options = options
        isUnicode = qd_set_locale()
        let color = ColorCapability(environment: options.environment)
        takesColorQueries = color.takesColorQueries
        var info = qd_screen_info()
        qd_install_crash_handler()
        guard qd_open(color.wantsDirect, Int32(options.escapeDelayMilliseconds), &info) else { throw .unknown(term) }
        depth = color.depth(colors: Int(info.colors), isDirect: info.direct)
        size = Terminal.kernelSize() ?? Size(columns: 80, rows: 24)
        qd_resize(Int32(size.columns), Int32(size.rows))
        qd_set_modes(Int32(QD_MODE_PASTE | QD_MODE_FOCUS | (options.usesMouse ? QD_MODE_MOUSE : 0)))
        decoder.replies.colors = color.presumedColors
        // DECRQM: a terminal that does not know the question stays silent (tmux before 3.7) and gets plain frames.
        ask((options.synchronizesFrames ? "\u{1b}[?2026$p" : "") + colorQueries)
    }

    package func close() {
        guard isOpen else { return }
        isOpen = false
        awaitReplies()
        qd_close()
    }

    package static func kernelSize() -> Size? {
        var columns: Int32 = 0, rows: Int32 = 0
        guard qd_kernel_size(&columns, &rows) else { return nil }
        return Size(columns: Int(columns), rows: Int(rows))
    }

    // MARK: Queries

    private var colorQueries: String { takesColorQueries ? ColorReport.queries(for: depth) : "" }

    /// Asks for the colours again, which the user may have changed. `colors` has them after a later `readEvents`.
    package func askForColors() { ask(colorQueries) }

    /// Sends the queries and a fence, without waiting. The fence asks for the device attributes (DA1), which every
    /// terminal reports. Replies come in order, so none is outstanding after that one.
    private func ask(_ queries: String) {
        // One fence at a time. So a terminal that has ignored one is not asked again.
        guard !queries.isEmpty, qd_reply_wait_ms() < 0 else { return }
        decoder.hasFence = false
        qd_expect_replies(Self.replyTimeoutMilliseconds)
        write(queries + "\u{1b}[c")
    }

    /// Reads the outstanding replies before another program gets the terminal. Keys that come before the fence are
    /// kept for the console, and those after it stay in the terminal.
    private func awaitReplies() {
        while case let wait = qd_reply_wait_ms(), wait >= 0 {
            let ready = qd_wait([STDIN_FILENO], 1, Int64(wait) * 1_000_000)
            if ready >> QD_HUNG_UP_SHIFT & 1 != 0 { break }
            _ = read(untilFence: true)
            if wait == 0 { break }
        }
        if !unread.isEmpty { inputDue = 0 }
        guard isButtonDown else { return }
        // The release of the click that leaves the console may be under way. It comes before the fence.
        isButtonDown = false
        ask("\u{1b}[?1002l\u{1b}[?1000l")
        awaitReplies()
    }

    // MARK: Input

    /// Everything that has been typed since the last call. Never waits (but for the Escape delay after a lone Escape). False when the
    /// terminal gave nothing at all.
    package func readEvents(into events: inout [TerminalEvent]) -> Bool {
        let hasRead = read(untilFence: false)
        let now = Clock.monotonicNanoseconds()
        if !hasRead, let inputDue, inputDue <= now { decoder.releaseHeldKeys(into: &unread) }
        inputDue = decoder.replies.mayHoldKeys ? now + Self.holdNanoseconds : nil
        for event in unread {
            if case .mouse(let mouse) = event { isButtonDown = mouse.kind == .leftPress }
            if case .privateMode(2026, let state) = event {
                isSynchronizing = options.synchronizesFrames && (1...3).contains(state)
            } else {
                events.append(event)
            }
        }
        unread = []
        return hasRead
    }

    /// Decodes the input that has arrived into `unread`. False if there is none.
    private func read(untilFence: Bool) -> Bool {
        var value: UInt32 = 0
        var hasRead = false
        reading: while !(untilFence && decoder.hasFence) {
            switch Int(decoder.wantsBytes ? qd_next_byte(&value) : qd_next_input(&value)) {
            case QD_INPUT_CHARACTER: decoder.feed(.character(value), into: &unread)
            case QD_INPUT_KEY: decoder.feed(.key(value), into: &unread)
            default: break reading
            }
            hasRead = true
        }
        if decoder.hasFence { qd_expect_replies(-1) }
        decoder.replies.expectsReplies = qd_reply_wait_ms() > 0
        decoder.feed(.pause, into: &unread)
        return hasRead
    }

    /// The window's size now, if it changed; ncurses has been told and repaints with the next frame.
    package func takeNewSize() -> Size? {
        guard let now = Terminal.kernelSize(), now != size else { return nil }
        size = now
        qd_resize(Int32(now.columns), Int32(now.rows))
        return now
    }

    // MARK: Output

    package func put(column: Int, row: Int, cells: UnsafeBufferPointer<qd_cell>) {
        qd_put(Int32(column), Int32(row), cells.baseAddress, Int32(cells.count))
    }

    package func setCursor(_ position: Position?) {
        qd_set_cursor(Int32(position?.column ?? -1), Int32(position?.row ?? 0))
    }

    package func flush() { qd_flush(isSynchronizing) }

    /// The next frame paints every cell, whatever the terminal may show.
    package func repaint() { qd_repaint() }

    /// Raw bytes between frames (clipboard, queries).
    package func write(_ text: String) {
        var text = text
        text.withUTF8 { bytes in
            bytes.withMemoryRebound(to: CChar.self) { qd_write($0.baseAddress, $0.count) }
        }
    }

    // MARK: Giving the terminal away

    /// ^Z: the shell takes over; returns when the job is continued.
    /// - Parameter note: for whoever sees the shell again.
    /// - Returns: the signal that it is to end by. It is then in the background, where it would stand still again at a touch of the terminal: `kill %1`.
    package func stopJob(_ signals: SignalInbox, note: String?) -> ProcessSignal? {
        awaitReplies()
        qd_suspend()
        if let note { StandardStream.output.say(note) }
        qd_stop_job()
        // Signals come in only while one waits.
        _ = qd_wait(nil, 0, 0)
        if let end = signals.take().first(where: \.asksToEnd) { return end }
        qd_resume()
        return nil
    }

    /// Someone else stopped and continued the process: take the terminal again.
    package func reenter() { qd_reenter() }

    package enum ProgramEnd: Equatable {
        case exited(Int32)
        case killed(bySignal: Int32)
        case couldNotStart(errno: Int32)
        /// A signal asked the console to end meanwhile; the program was told so too.
        case interrupted(ProcessSignal)
    }

    /// Runs a program in this terminal and waits for its end. Cluster events keep arriving in the mailbox meanwhile.
    package func runProgram(_ arguments: [String], signals: SignalInbox) -> ProgramEnd {
        awaitReplies()
        qd_suspend()
        defer { qd_resume() }
        let process: Subprocess
        do {
            let errors: Subprocess.File = .descriptor(qd_original_stderr())
            process = try Subprocess(arguments, input: .ours, output: .ours, errors: errors, job: .ours)
        } catch { return .couldNotStart(errno: error.number) }
        var descriptors = [signals.descriptor]
        while process.poll() == nil {
            // There is no portable descriptor for the end of a process; 30 ms is soon enough for a person.
            _ = qd_wait(&descriptors, 1, 30_000_000)
            for signal in signals.take() where signal == .terminate || signal == .hangUp {
                process.signal(signal == .terminate ? SIGTERM : SIGHUP)
                // An editor saves its recovery file now. It gets two seconds.
                let limit = ContinuousClock.now + .seconds(2)
                while process.poll() == nil, ContinuousClock.now < limit { usleep(20_000) }
                return .interrupted(signal)
            }
        }
        // An editor may notice the closed terminal, and end, before the shell has passed SIGHUP on.
        if qd_wait([STDIN_FILENO], 1, 0) >> QD_HUNG_UP_SHIFT & 1 != 0 { return .interrupted(.hangUp) }
        if let signal = signals.take().first(where: { $0 == .terminate || $0 == .hangUp }) { return .interrupted(signal) }
        let end: Subprocess.End = process.wait()
        return end.signal.map { .killed(bySignal: $0) } ?? .exited(end.code)
    }
}

/// Standard error while the screen is ours: kept in memory, shown afterwards.
package enum StandardError {
    package static func capture() { _ = qd_capture_stderr() }
    package static func release() { qd_release_stderr() }
}
