import CQuarterdeckProcesses
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Synchronization

/// The commands that a scenario runs, each a process of this program, and the folder for their files. None outlives the scenario.
final class LessonProcesses: Sendable {
    struct Result {
        var lines: [String]
        var hasFailed: Bool
    }

    private struct State {
        var folder: String?
        var running: [String: ChildProcess] = [:]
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
            let folder = try TemporaryDirectory.make()
            _ = qd_remove_at_end(folder)
            state.folder = folder
            return folder
        }
    }

    /// Runs a command to its end.
    func run(_ arguments: [String], input: String? = nil) async throws -> Result {
        let lines = Lines()
        let process = try await start(arguments, input: input) { line in lines.all.withLock { if $0.count < Self.lineLimit { $0.append(line) } } }
        let end = await withTaskCancellationHandler {
            await process.ended(withinMilliseconds: Self.limitMilliseconds)
        } onCancel: {
            process.signal(SIGKILL)
        }
        process.signal(SIGKILL)
        try Task.checkCancellation()
        guard let end else { throw NodeHostError("the command did not end within \(Self.limitMilliseconds / 1_000) s: give it a name with background") }
        return Result(lines: lines.all.withLock(\.self), hasFailed: end.status != 0)
    }

    private final class Lines: Sendable { let all = Mutex<[String]>([]) }

    func start(_ arguments: [String], as name: String, input: String? = nil, line: @escaping @Sendable (String) -> Void) async throws -> ChildProcess {
        let process = try await start(arguments, input: input, line: line)
        state.withLock { $0.running.updateValue(process, forKey: name) }?.signal(SIGKILL)
        return process
    }

    private func start(_ arguments: [String], input: String?, line: @escaping @Sendable (String) -> Void) async throws -> ChildProcess {
        // The user's own variables may name another cluster, or a login.
        let environment = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("ETCD") && !$0.key.hasPrefix("QUARTERDECK_") }
        let program = OwnExecutable.path
        let process = try await ChildProcess.start(
            [program, "bound", "--parent", "\(getpid())", "--", program] + arguments, environment: environment, takesInput: true, line: line, ended: { _, _ in })
        if let input { process.send(Array(input.utf8)) }
        process.closeInput()
        return process
    }

    /// The name of a command in the background that has failed by itself. Each is reported once.
    func takeFailed() -> String? {
        state.withLock { state in
            guard let name = state.running.keys.sorted().first(where: { state.running[$0]?.end.map { $0.status != 0 } ?? false }) else { return nil }
            state.running[name] = nil
            return name == Self.spareName ? "the spare node" : name
        }
    }

    /// Kills a command, which gets no chance to clean up.
    func kill(_ name: String) async {
        guard let process = state.withLock({ $0.running.removeValue(forKey: name) }) else { return }
        process.signal(SIGKILL)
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
            let result = try await run(["utl", "snapshot", "restore", folder + "/" + snapshot] + member)
            guard !result.hasFailed else { throw NodeHostError(result.lines.last ?? "\(snapshot) was not restored") }
        }
        let tls = spare.hasTLS ? ["--auto-tls"] : []
        show((["quarterdeck serve --data-dir spare"] + tls + ["…"]).joined(separator: " "))
        let addresses = ["--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer, "--log-level", "error"]
        let lines = Lines()
        let process = try await start(["serve"] + member + addresses + tls, as: Self.spareName) { line in lines.all.withLock { $0 = [line] } }
        while !LoopbackPort.isListening(port) {
            guard await process.ended(withinMilliseconds: 10) == nil else { throw NodeHostError("the spare node did not start: \(lines.all.withLock(\.last) ?? "")") }
            try Task.checkCancellation()
        }
        state.withLock { $0.spareURL = url }
    }

    func end() async {
        for name in state.withLock({ Array($0.running.keys) }) { await kill(name) }
        if let folder = state.withLock({ $0.folder.take() }) { try? FileManager.default.removeItem(atPath: folder) }
    }
}
