import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Synchronization

/// Runs a user's command that prints a password, such as `pass show etcd/prod`. The first line of its output is the password.
package enum PasswordCommand {
    private static let limitBytes = 64 << 10
    private static let limitMilliseconds = 30_000

    /// Runs in the foreground with the terminal, since the command may ask for input. Call this before any thread starts and before signal handlers are
    /// installed.
    package static func ask(_ command: String) throws(CommandFailure) -> String {
        let process: Subprocess
        do {
            let words = ["/bin/sh", "-c", command].map { Array($0.utf8) }
            process = try Subprocess(bytes: words, input: .ours, errors: .ours, job: .ours, inheritsFiles: true)
        } catch { throw CommandFailure(description: "password-command: \(error)") }
        let (bytes, end) = process.collect(limitBytes: limitBytes)
        guard end.status == 0 else { throw CommandFailure(description: "password-command failed: \(end.text)") }
        return try firstLine(String(decoding: bytes, as: UTF8.self))
    }

    /// Runs in the background without a terminal, for half a minute at most.
    package static func run(_ command: String) async throws(CommandFailure) -> String {
        // Both outputs share one pipe. A random line, which the command cannot know, separates the errors from the password.
        let mark = UUID().uuidString
        let script = "password=$(sh -c \"$1\"); status=$?; printf '\\n%s\\n%s\\n' \"$2\" \"$password\"; exit $status"
        let lines = Mutex<[String]>([])
        let process: ChildProcess
        do {
            process = try await ChildProcess.start(
                ["/bin/sh", "-c", script, "sh", command, mark], environment: ProcessInfo.processInfo.environment,
                takesInput: false, line: { line in lines.withLock { if $0.count < 1_000 { $0.append(line) } } },
                ended: { _, _ in })
        } catch { throw CommandFailure(description: "password-command: \(error)") }
        guard let end = await process.ended(withinMilliseconds: limitMilliseconds) else {
            // The process leads a session of its own, so that this ends its children, too.
            kill(-process.pid, SIGKILL)
            throw CommandFailure(description: "password-command: no end after \(limitMilliseconds / 1_000) s. If it needs a terminal, open the cluster with quarterdeck attach")
        }
        let all = lines.withLock { $0 }
        let place = all.firstIndex(of: mark) ?? all.endIndex
        guard end.status == 0 else {
            let reason = all[..<place].last { !$0.allSatisfy(\.isWhitespace) } ?? end.text
            throw CommandFailure(description: "password-command failed: \(reason)")
        }
        return try firstLine(all[place...].dropFirst().first ?? "")
    }

    private static func firstLine(_ text: String) throws(CommandFailure) -> String {
        guard let line = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).first, !line.isEmpty else {
            throw CommandFailure(description: "password-command printed nothing")
        }
        return String(line)
    }
}
