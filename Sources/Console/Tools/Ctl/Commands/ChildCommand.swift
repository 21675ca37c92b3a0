import Base
import QuarterdeckPlatform

/// A command that `lock` and `watch` start: with our output and terminal, and nothing to read.
enum ChildCommand {
    /// How it ended, in Go's words; nil: well.
    struct Fault: Error {
        var text: String
        /// For our own end.
        var status: Int32
    }

    static func run(_ words: [[UInt8]], environment: [String: String], added: [(name: String, value: [UInt8])]) async throws(Fault) {
        let name = String(decoding: words[0], as: UTF8.self)
        var actions = posix_spawn_file_actions_t(), attributes = posix_spawnattr_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
        }
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        keepSockets()
        // It gets ^C with us, and decides by itself.
        var every = sigset_t(), none = sigset_t()
        sigfillset(&every)
        sigemptyset(&none)
        posix_spawnattr_setsigdefault(&attributes, &every)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK))

        var arguments: [UnsafeMutablePointer<CChar>?] = words.map { pointer($0) }
        arguments.append(nil)
        let names = Set(added.map(\.name))
        var variables: [UnsafeMutablePointer<CChar>?] = environment.filter { !names.contains($0.key) }.map { pointer(Array("\($0.key)=\($0.value)".utf8)) }
        for (name, value) in added { variables.append(pointer(Array("\(name)=".utf8) + value)) }
        variables.append(nil)
        defer { for word in arguments + variables { free(word) } }
        var pid: pid_t = 0
        let error = posix_spawnp(&pid, name, &actions, &attributes, &arguments, &variables)
        guard error == 0 else {
            // A folder of the PATH that may not be read does not have it either.
            let isMissing = !name.contains("/") && [ENOENT, EACCES].contains(error)
            throw Fault(
                text: isMissing ? "exec: \(GoText.quoted(name)): executable file not found in $PATH" : "fork/exec \(name): \(String(cString: strerror(error)).lowercased())",
                status: 1)
        }
        let status = await end(of: pid)
        if status & 0x7f != 0 { throw Fault(text: "signal: \(String(cString: strsignal(status & 0x7f)).lowercased())", status: 255) }
        let code = status >> 8 & 0xff
        if code != 0 { throw Fault(text: "exit status \(code)", status: code) }
    }

    /// The command does not inherit our connections to the cluster. It does inherit the files that the shell gave us, as for `diff <(a) <(b)`.
    private static func keepSockets() {
        for file in ((try? FileManager.default.contentsOfDirectory(atPath: "/dev/fd")) ?? []).compactMap({ Int32($0) }) where file > STDERR_FILENO {
            var facts = stat()
            if fstat(file, &facts) == 0, facts.st_mode & S_IFMT == S_IFSOCK { _ = fcntl(file, F_SETFD, FD_CLOEXEC) }
        }
    }

    private static func pointer(_ bytes: [UInt8]) -> UnsafeMutablePointer<CChar>? { (bytes + [0]).withUnsafeBytes { strdup($0.baseAddress!.assumingMemoryBound(to: CChar.self)) } }

    /// Waits on a thread of its own: tasks go on meanwhile.
    private static func end(of pid: pid_t) async -> Int32 {
        await withCheckedContinuation { continuation in
            startThread {
                var status: Int32 = 0
                while waitpid(pid, &status, 0) < 0, errno == EINTR {}
                continuation.resume(returning: status)
            }
        }
    }
}
