import CQuarterdeckProcesses
import QuarterdeckCommandKit
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckSession
import QuarterdeckSystem
import Synchronization

/// The command of `playground -- COMMAND`. It runs as under `env`, and the playground ends after it in the same way.
struct ForegroundCommand {
    private let path: String
    private let process: pid_t
    private let sharesOutput: Bool

    /// - Throws: `CommandFailure` with a shell's status for a program that cannot be run.
    static func resolve(_ command: [String], searchPath: String? = nil) throws -> [String] {
        // The playground adds them to PATH.
        if searchPath == nil, CtlProgram.names.contains(command.first ?? "") { return command }
        do {
            return try ProgramPath.resolve(command, searchPath: searchPath)
        } catch {
            throw CommandFailure(description: error.description, status: error.status)
        }
    }

    /// The same for a command that may begin with words NAME=VALUE. These stay in the result.
    static func resolve(afterAssignments command: [String]) throws -> [String] {
        let assignments = command.prefix(while: isAssignment)
        guard assignments.count < command.count else {
            throw CommandFailure(
                description: "give a command after the variables, such as: -- DEBUG=1 ./orders-api", status: EX_USAGE)
        }
        let searchPath = assignments.last { $0.hasPrefix("PATH=") }.map { String($0.trimmingPrefix("PATH=")) }
        return try assignments + resolve(Array(command[assignments.endIndex...]), searchPath: searchPath)
    }

    /// `./a=b` is a program. `become_command` has the same rule.
    static func isAssignment(_ word: String) -> Bool {
        let name = word.utf8.prefix { $0 != UInt8(ascii: "=") }
        return !name.isEmpty && name.count < word.utf8.count && !name.contains(UInt8(ascii: "/"))
    }

    /// Forks its process, which waits for `run`. Call it on the main thread, before any other thread exists.
    /// - Parameters:
    ///   - command: the result of `resolve` for the last words of our own command line. The process gets those
    ///     words as they were typed, which need not be UTF-8.
    ///   - sharesOutput: the playground also prints to standard output.
    init(_ command: [String], sharesOutput: Bool) throws {
        self.sharesOutput = sharesOutput
        path = command.first { !Self.isAssignment($0) } ?? ""
        process = qd_foreground_prepare(CommandLine.unsafeArgv, CommandLine.argc - Int32(command.count))
        if process < 0 { throw failure(-process) }
    }

    /// Does not return, unless the program cannot be started.
    func run(on playground: RunningPlayground, in session: ConsoleSession) throws {
        let outer = ProcessInfo.processInfo.environment
        let inner = playground.access.environment(over: outer)
        let removed = outer.keys.filter { inner[$0] == nil }
        let added = inner.filter { outer[$0.key] != $0.value }.map { "\($0)=\($1)" }.sorted()
        let changes = (removed + added).flatMap(\.utf8CString)
        let hasCalled = observeCalls(to: playground)
        let error = qd_foreground_start(changes, changes.count, sharesOutput)
        let status = error == 0 ? awaitEnd(playground.board, session) : 0
        if error == 0, !hasCalled() {
            Say.complain(
                "\(path.fileName) ended without a request to the playground, "
                    + "which was at ETCDCTL_ENDPOINTS=\(inner["ETCDCTL_ENDPOINTS"] ?? "")")
        }
        try session.finish(.quit)
        guard error == 0 else { throw failure(error) }
        if Subprocess.End(status: status).signal != nil { qd_end_like(status) }
        StandardStream.exit(Subprocess.End(status: status).code)
    }

    /// Returns a function that reports whether the command may have called the playground since now.
    ///
    /// The nodes, the shop and the services of a Procfile do not count. A process outside our tree counts, since the
    /// command may have started it as a daemon or in a container. Each client is judged when it connects, because
    /// services start and end at any time.
    private func observeCalls(to playground: RunningPlayground) -> () -> Bool {
        guard let clients = playground.host.clients else { return { true } }
        let hasCalled = Atomic(false)
        clients.onClient { [process] client in
            guard !hasCalled.load(ordering: .relaxed) else { return }
            let starter = ProcessTree.lineage(of: pid_t(client)).first { $0 == process || $0 == getpid() }
            if starter != getpid() { hasCalled.store(true, ordering: .relaxed) }
        }
        return { hasCalled.load(ordering: .relaxed) }
    }

    private func failure(_ number: Int32) -> CommandFailure {
        let failure = ProgramPath.failure(of: path, number)
        return CommandFailure(description: failure.description, status: failure.status)
    }

    /// Passes signals on, and returns the status of `waitpid`.
    private func awaitEnd(_ board: FaultBoard, _ session: ConsoleSession) -> Int32 {
        // The command's descendants at the time of each request to end.
        var families: [Int32: Set<pid_t>] = [:]
        while true {
            let event = qd_foreground_wait(session.signals.descriptor, session.mailbox.descriptor)
            _ = session.mailbox.take()
            if event.has_ended {
                // A shell that dies of the signal leaves its children behind, and their cluster is about to end.
                guard let signal = Subprocess.End(status: event.status).signal else { return event.status }
                for child in families[signal] ?? [] where getpgid(child) == getpgrp() { kill(child, signal) }
                return event.status
            }
            guard event.signal != 0 else { continue }
            // Many programs take a second signal as an order to skip their clean-up.
            if !event.is_shared {
                if [SIGTERM, SIGHUP].contains(event.signal) {
                    families[event.signal] = ProcessTree.descendants(of: process)
                }
                kill(process, event.signal)
            }
            if ProcessSignal(number: event.signal)?.asksToEnd == true { blocking { await Self.endPauses(board) } }
        }
    }

    /// A command that `pause client` has stopped could not react.
    private static func endPauses(_ board: FaultBoard) async {
        for active in await board.active where active.fault.clientFault?.effect == .pause {
            _ = try? await board.heal(active.fault)
        }
    }
}
