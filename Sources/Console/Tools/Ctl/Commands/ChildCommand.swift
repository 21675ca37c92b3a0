import Base
import QuarterdeckPlatform
import QuarterdeckProcesses

/// A command that `lock` and `watch` start: with our output and terminal, and nothing to read.
enum ChildCommand {
    /// - Throws: how it ended, in Go's words, with the status for our own end.
    static func run(
        _ words: [[UInt8]], environment: [String: String], added: [(name: String, value: [UInt8])]
    ) async throws(Failure) {
        let name = String(decoding: words[0], as: UTF8.self)
        keepSockets()
        let names = Set(added.map(\.name))
        var variables = environment.filter { !names.contains($0.key) }.map { Array("\($0.key)=\($0.value)".utf8) }
        variables += added.map { Array("\($0.name)=".utf8) + $0.value }
        let process: Subprocess
        do {
            // It gets ^C with us, and decides by itself.
            process = try Subprocess(
                bytes: words, environment: variables, output: .ours, errors: .ours, job: .ours, inheritsFiles: true)
        } catch {
            // A folder of the PATH that may not be read does not have it either.
            let isMissing = !name.contains("/") && [ENOENT, EACCES].contains(error.number)
            let missing = "exec: \(GoText.quoted(name)): executable file not found in $PATH"
            throw Failure(.error, isMissing ? missing : "fork/exec \(error)")
        }
        let end = await withCheckedContinuation { waiting in startThread { waiting.resume(returning: process.wait()) } }
        if let signal = end.signal {
            throw Failure(code: 255, "signal: \(String(cString: strsignal(signal)).lowercased())")
        }
        if end.code != 0 { throw Failure(code: end.code, "exit status \(end.code)") }
    }

    /// The command does not inherit our connections to the cluster. It does inherit the files that the shell gave us, as for `diff <(a) <(b)`.
    private static func keepSockets() {
        for file in ((try? FileManager.default.contentsOfDirectory(atPath: "/dev/fd")) ?? []).compactMap({ Int32($0) }) where file > STDERR_FILENO {
            var facts = stat()
            if fstat(file, &facts) == 0, facts.st_mode & S_IFMT == S_IFSOCK { _ = fcntl(file, F_SETFD, FD_CLOEXEC) }
        }
    }
}
