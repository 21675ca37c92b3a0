import ArgumentParser
import CQuarterdeckProcesses
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckSystem

/// The command of `playground -- COMMAND`. It has our standard streams and terminal, and the playground ends after it.
struct ForegroundCommand {
    private let command: [String]
    private let access: PlaygroundAccess
    private let session: ConsoleSession

    /// - Throws: `CommandFailure` with a shell's status for a program that cannot be run.
    static func resolve(_ command: [String]) throws -> [String] {
        do {
            return try ProgramPath.resolve(command)
        } catch {
            throw CommandFailure(description: error.description, status: error.status)
        }
    }

    init(_ command: [String], on access: PlaygroundAccess, in session: ConsoleSession) {
        self.command = command
        self.access = access
        self.session = session
    }

    /// Call it on the main thread, with whose end the command is killed.
    /// - Throws: `ExitCode` with the status that a shell would show for the command.
    func run() throws {
        let process = start()
        guard process > 0 else {
            try session.finish(.quit)
            throw CommandFailure(description: "\(command[0]): \(String(cString: strerror(-process)))", status: 126)
        }
        let hasEnded = Completion()
        startThread {
            // The process keeps its number until the main thread takes its status.
            var info = siginfo_t()
            while waitid(P_PID, id_t(process), &info, WEXITED | WNOWAIT) != 0, errno == EINTR {}
            hasEnded.complete()
        }
        while let signal = session.wait(for: hasEnded) {
            if !Self.hasReachedJob(signal) { kill(process, signal.number) }
        }
        var status: Int32 = 0
        waitpid(process, &status, 0)
        try session.finish(.quit)
        let end = ChildProcess.End(status: status)
        throw ExitCode(end.signal.map { 128 + $0 } ?? end.code)
    }

    /// Returns the process, or a negative error number.
    private func start() -> pid_t {
        let words = [OwnExecutable.path, "bound", "--parent", "\(getpid())", "--"] + command
        let environment = access.environment(over: ProcessInfo.processInfo.environment)
        var arguments: [UnsafeMutablePointer<CChar>?] = words.map { strdup($0) } + [nil]
        var variables: [UnsafeMutablePointer<CChar>?] = environment.map { strdup("\($0)=\($1)") } + [nil]
        defer { for text in arguments + variables { free(text) } }
        return qd_start_foreground(&arguments, &variables)
    }

    /// The terminal sends the signals of its keys to the whole job. Many programs take a second one as an order to
    /// skip their clean-up.
    private static func hasReachedJob(_ signal: ProcessSignal) -> Bool {
        guard signal == .interrupt || signal == .quit else { return false }
        return [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO].contains { tcgetpgrp($0) == getpgrp() }
    }
}
