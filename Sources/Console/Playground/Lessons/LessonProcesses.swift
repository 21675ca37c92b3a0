import CQuarterdeckProcesses
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Synchronization

/// The commands that a scenario runs, and the folder for their files. None outlives the scenario.
final class LessonProcesses: Sendable {
    struct Command {
        /// For this program, or one line for the shell.
        var arguments: [String]
        var input: String?
        /// Its name in the client statistics. nil: the name of this program.
        var name: String?
        /// Not nil: the shell runs the line, with these endpoints in its environment.
        var shellEndpoints: String?

        init(_ arguments: [String], input: String? = nil) {
            self.arguments = arguments
            self.input = input
        }

        /// The signal that kills it, with all that a shell has started.
        var killSignal: Int32 { shellEndpoints == nil ? SIGKILL : qd_tree_signal() }
    }

    struct Result {
        var lines: [String]
        var hasFailed: Bool
    }

    private struct State {
        var folder: String?
        var running: [String: (process: ChildProcess, killSignal: Int32)] = [:]
        var spareURL: String?
    }

    /// Longer than the time limits of etcdctl itself. A command that takes longer belongs in the background.
    private static let limitMilliseconds = 30_000
    private static let lineLimit = 200
    /// Not a name that a file can give.
    private static let spareName = " spare"

    private let state = Mutex(State())

    var spareURL: String? { state.withLock(\.spareURL) }

    /// Made when it is first needed.
    func folder() throws -> String {
        try state.withLock { state in
            if let folder = state.folder { return folder }
            let folder = try TemporaryDirectory.makeUntilExit()
            state.folder = folder
            return folder
        }
    }

    /// Runs a command to its end.
    func run(_ command: Command) async throws -> Result {
        let lines = Mutex<[String]>([])
        let process = try await start(command) { line in
            lines.withLock { if $0.count < Self.lineLimit { $0.append(line) } }
        }
        let end = await withTaskCancellationHandler {
            await process.ended(withinMilliseconds: Self.limitMilliseconds)
        } onCancel: {
            process.signal(command.killSignal)
        }
        process.signal(command.killSignal)
        try Task.checkCancellation()
        guard let end else { throw NodeHostError("the command did not end within \(Self.limitMilliseconds / 1_000) s: give it a name with background") }
        return Result(lines: lines.withLock(\.self), hasFailed: end.status != 0)
    }

    func start(_ command: Command, as name: String, line: @escaping @Sendable (String) -> Void) async throws
        -> ChildProcess
    {
        let process = try await start(command, line: line)
        let former = state.withLock { $0.running.updateValue((process, command.killSignal), forKey: name) }
        if let former { former.process.signal(former.killSignal) }
        return process
    }

    private func start(_ command: Command, line: @escaping @Sendable (String) -> Void) async throws -> ChildProcess {
        // The user's own variables may name another cluster, or a login.
        var environment = ProcessInfo.processInfo.environment
        environment = environment.filter { !$0.key.hasPrefix("ETCD") && !$0.key.hasPrefix("QUARTERDECK_") }
        environment["ETCDCTL_ENDPOINTS"] = command.shellEndpoints
        let own = OwnExecutable.path
        // The statistics take the first word of a title. The second keeps `etcdctl` from selecting that tool's mode.
        let title = command.name.map { ["--title=\($0) (lesson)"] } ?? []
        var program = [own, "bound", "--parent", "\(getpid())"] + title + ["--", own]
        if command.shellEndpoints != nil {
            program = OwnExecutable.keeper(named: "run") + ["/bin/sh", "-c"]
            if !CtlProgram.isInstalled {
                environment = CtlProgram.adding(CtlProgram.makeLinks(in: try folder()), to: environment)
            }
        }
        let process = try await ChildProcess.start(
            program + command.arguments, environment: environment, takesInput: true, line: line, ended: { _, _ in })
        if let input = command.input { process.send(Array(input.utf8)) }
        process.closeInput()
        return process
    }

    /// The name of a command in the background that has failed by itself. Each is reported once.
    func takeFailed() -> String? {
        state.withLock { state in
            let failed = state.running.filter { ($0.value.process.end?.status ?? 0) != 0 }
            guard let name = failed.keys.min() else { return nil }
            state.running[name] = nil
            return name == Self.spareName ? "the spare node" : name
        }
    }

    /// Kills a command, which gets no chance to clean up.
    func kill(_ name: String) async {
        guard let (process, signal) = state.withLock({ $0.running.removeValue(forKey: name) }) else { return }
        process.signal(signal)
        _ = await process.ended()
    }

    /// Starts a cluster of one node, and returns when it listens.
    /// - Parameter show: gets the commands, as a person would type them.
    func start(_ spare: Scenario.Spare, show: (String) -> Void) async throws {
        let folder = try folder(), data = folder + "/spare"
        guard let port = stride(from: 23_790, to: 24_790, by: 2).shuffled().first(where: { LoopbackPort.isFree($0) && LoopbackPort.isFree($0 + 1) }) else {
            throw NodeHostError("no port is free for the spare node")
        }
        let url = "\(spare.hasTLS ? "https" : "http")://127.0.0.1:\(port)", peer = "http://127.0.0.1:\(port + 1)"
        let member = ["--name", "spare", "--data-dir", data, "--initial-cluster", "spare=\(peer)", "--initial-advertise-peer-urls", peer]
        if let snapshot = spare.snapshot {
            show("etcdutl snapshot restore \(snapshot) --data-dir spare …")
            let result = try await run(Command(["utl", "snapshot", "restore", folder + "/" + snapshot] + member))
            guard !result.hasFailed else { throw NodeHostError(result.lines.last ?? "\(snapshot) was not restored") }
        }
        let tls = spare.hasTLS ? ["--auto-tls"] : []
        show((["quarterdeck serve --data-dir spare"] + tls + ["…"]).joined(separator: " "))
        let addresses = ["--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer, "--log-level", "error"]
        let lines = Mutex<[String]>([])
        let serve = Command(["serve"] + member + addresses + tls)
        let process = try await start(serve, as: Self.spareName) { line in lines.withLock { $0 = [line] } }
        while !LoopbackPort.isListening(port) {
            guard await process.ended(withinMilliseconds: 10) == nil else {
                throw NodeHostError("the spare node did not start: \(lines.withLock(\.last) ?? "")")
            }
            try Task.checkCancellation()
        }
        state.withLock { $0.spareURL = url }
    }

    func end() async {
        for name in state.withLock({ Array($0.running.keys) }) { await kill(name) }
        if let folder = state.withLock({ $0.folder.take() }) { try? FileManager.default.removeItem(atPath: folder) }
    }
}
