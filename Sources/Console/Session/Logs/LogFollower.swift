import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckSystem
import Synchronization

/// Reads the logs of nodes that this console did not start. Each log has a program that prints its last lines and keeps running: `tail`, `journalctl`, or a
/// command of the user. A program that ends is started again, after increasing pauses.
final class LogFollower: Sendable {
    private struct State {
        var last = 0
        var readers: [Int: (source: LogSource, task: ChildTask<Void>)] = [:]
    }

    /// The number of old lines with which a source begins.
    private static let pastLines = 400
    private static let limit = 32

    private let funnel: LogFunnel
    /// Names that replace member IDs in the lines.
    private let names: @Sendable () -> [MemberID: String]
    private let state = Mutex(State())
    private let retries: SleepGroup
    private let tasks: TaskTree

    /// - Parameter tasks: cancelling them ends the programs.
    init(
        _ funnel: LogFunnel, retries: SleepGroup, in tasks: TaskTree, names: @escaping @Sendable () -> [MemberID: String]
    ) {
        self.tasks = tasks
        self.funnel = funnel
        self.retries = retries
        self.names = names
    }

    /// Follows a log, or each log in a folder.
    /// - Parameter replacesNamesake: false: a member may have several sources.
    /// - Returns: the reason why the log cannot be read. nil: it is read.
    func follow(_ source: LogSource, replacesNamesake: Bool = false) -> String? {
        if replacesNamesake, let name = source.givenName { _ = end(name) }
        if case .tunnel = source.place {
            tasks.add { [self] in await followTunnel(source) }
            return nil
        }
        // A missing file may appear later. The program that reads it reports this.
        guard case .file(let path) = source.place, !source.isStandardInput else {
            return source.isStandardInput ? "only report reads standard input" : start(source)
        }
        guard let families = LogFiles.families(at: Paths.expanded(path)), !families.isEmpty else {
            return "\(path) has no files, or more than \(LogFiles.fileLimit)"
        }
        let isFolder = LogFiles.isFolder(Paths.expanded(path))
        for family in families {
            guard let current = family.current else { continue }
            let name = isFolder && (families.count > 1 || source.givenName == nil) ? family.name : source.name
            if let problem = start(LogSource(givenName: name, place: .file(current))) { return problem }
        }
        return nil
    }

    /// Tries until the tunnel opens: the node may come back.
    private func followTunnel(_ source: LogSource) async {
        var pause = Backoff()
        while !Task.isCancelled {
            do {
                for log in try await source.resolved() {
                    if let problem = start(log) { tell(source, .warning, "is not read: \(problem)") }
                }
                return
            } catch {
                tell(source, .warning, "is not read: \(error)")
                await retries.sleep(milliseconds: max(5_000, pause.next(afterMilliseconds: 0)))
            }
        }
    }

    private func start(_ source: LogSource) -> String? {
        state.withLock { state in
            for (number, reader) in state.readers where reader.source.place == source.place {
                reader.task.cancel()
                state.readers[number] = nil
            }
            guard state.readers.count < LogFollower.limit else { return "\(LogFollower.limit) logs are read already: NAME= ends one" }
            state.last += 1
            let number = state.last
            state.readers[number] = (
                source,
                tasks.start { [self] in
                    await read(source)
                    self.state.withLock { _ = $0.readers.removeValue(forKey: number) }
                }
            )
            return nil
        }
    }

    /// - Returns: whether there was such a log.
    func end(_ name: String) -> Bool {
        state.withLock { state in
            let ended = state.readers.filter { $0.value.source.name == name }
            for (number, reader) in ended {
                reader.task.cancel()
                state.readers[number] = nil
            }
            return !ended.isEmpty
        }
    }

    // MARK: One source

    /// Lines contain member IDs. The wait is short, since a log is most important when the cluster does not answer.
    func waitForNames() async {
        let deadline = Clock.uptime + .seconds(1)
        while names().isEmpty, Clock.uptime < deadline, !Task.isCancelled {
            try? await Clock.sleep(for: .milliseconds(20))
        }
    }

    private func read(_ source: LogSource) async {
        let reader = Mutex(SourceLineReader(name: source.name))
        var source = source
        var pause = Backoff()
        await waitForNames()
        while !Task.isCancelled {
            let start = Clock.monotonicNanoseconds()
            let end: String
            var level = LogLine.Level.warning
            do {
                let process = try await ChildProcess.start(LogFollower.arguments(of: source), environment: LogFollower.environment, takesInput: false) { [funnel, names] text in
                    if let line = reader.withLock({ $0.line(text, names: names(), now: Clock.now()) }) { funnel.add(line) }
                } ended: { _, _ in
                }
                // A quiet log never shows the program that its reader has gone.
                let reaper = Reaper(of: process.pid)
                defer { reaper?.dismiss() }
                let next = await successor(of: source.place, whileReading: process)
                let status = await process.endedOrKilled()
                if Task.isCancelled { return }
                if let next {
                    source.place = .file(next)
                    continue
                }
                // `kubectl logs -f` ends well when its container does.
                level = status.status == 0 ? .info : .warning
                end = status.status == 0 ? "has ended" : "ended with \(status.text)"
            } catch {
                end = "\(error)"
            }
            let milliseconds = max(1_000, pause.next(afterMilliseconds: (Clock.monotonicNanoseconds() - start) / 1_000_000))
            tell(source, level, "\(end); read again in \((milliseconds + 500) / 1_000) s")
            await retries.sleep(milliseconds: milliseconds)
            reader.withLock { $0.beginAnew() }
        }
    }

    /// kubelet begins a new file with each run of a container. Ends the process when that has happened.
    /// - Returns: the new file. nil: the process has ended by itself, or the log has no such files.
    private func successor(of place: LogSource.Place, whileReading process: ChildProcess) async -> String? {
        guard case .file(let path) = place, path.split(separator: "/").last?.first?.isNumber == true else { return nil }
        while await process.ended(withinMilliseconds: 2_000, isCancellable: true) == nil, !Task.isCancelled {
            guard let current = LogFiles.families(at: path)?.first?.current, current != path else { continue }
            _ = killpg(process.pid, SIGKILL)
            return current
        }
        return nil
    }

    private func tell(_ source: LogSource, _ level: LogLine.Level, _ text: String) {
        var place = LogSource(place: source.place).written
        // Any argument of a command may be a password.
        if case .command = source.place { place = String(ForeignText.masked(place).prefix { !$0.isWhitespace }) }
        let text = "\(place) \(text)"
        funnel.add(LogLine(at: Clock.now(), node: 0, level: level, part: "console", text: text, source: source.name))
    }

    static let environment = untranslated(ProcessInfo.processInfo.environment)

    /// Makes the programs' own messages English. Log lines are not changed.
    static func untranslated(_ environment: [String: String]) -> [String: String] {
        var variables = environment
        // gettext obeys LANGUAGE in every locale except "C".
        (variables["LC_ALL"], variables["LANGUAGE"]) = ("C.UTF-8", nil)
        return variables
    }

    private static func arguments(of source: LogSource) -> [String] {
        switch source.place {
        case .file(let path): ["/bin/sh", "-c", "exec tail -n \"$1\" -F -- \"$2\"", "sh", "\(pastLines)", Paths.expanded(path)]
        case .journal(let unit): inPath(JournalCommand.words(units: [unit], lines: pastLines, follows: true))
        case .command(let line): ["/bin/sh", "-c", line]
        case .tunnel: preconditionFailure("the address of a tunnel is resolved before it is read")
        }
    }

    /// Lets the shell find the program.
    static func inPath(_ command: [String]) -> [String] { ["/bin/sh", "-c", "exec \"$@\"", "sh"] + command }
}
