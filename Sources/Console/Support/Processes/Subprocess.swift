import CQuarterdeckProcesses
import QuarterdeckPlatform
import Synchronization

/// The one place that starts a program and waits for it. The caller owns the pipes, and closes them.
package final class Subprocess: Sendable {
    /// How a process ended, as `waitpid` reports it.
    package struct End: Hashable, Sendable {
        package var status: Int32
        package init(status: Int32) { self.status = status }
        package var signal: Int32? { status & 0x7f == 0 ? nil : status & 0x7f }
        package var code: Int32 { status >> 8 & 0xff }
        package var text: String { signal.map { "signal \($0)" } ?? "exit \(code)" }
    }

    package struct StartError: Error, CustomStringConvertible {
        package let program: String
        package let number: Int32
        package var description: String { "\(program): \(String(cString: strerror(number)).lowercased())" }
    }

    /// The program's standard input, output or error.
    package enum File: Equatable {
        case nothing, pipe, ours
        /// Only for standard error: the same file as standard output.
        case output
        case descriptor(Int32)
    }

    package enum Job {
        /// A session of its own: it has no terminal, and ^C does not reach it.
        case detached
        /// It has our terminal, and gets ^C with us.
        case ours
        /// It has our terminal, and ignores ^C, ^\ and a closed window. A tunnel must last until we have cleaned up.
        case asking
    }

    package let pid: pid_t
    /// Our ends of the pipes. -1: that file is not a pipe.
    package let input: Int32
    package let output: Int32
    package let errors: Int32
    private let reaped: Mutex<End?> = Mutex(nil)

    /// - Parameters:
    ///   - command: a path or a name in PATH, and the arguments.
    ///   - environment: `NAME=VALUE` for each variable. nil: ours.
    ///   - inheritsFiles: it also gets our other open files. Sockets that NIO accepts survive `exec`, and a connection
    ///     stays open as long as any process has it.
    package init(
        bytes command: [[UInt8]], environment: [[UInt8]]? = nil, input: File = .nothing, output: File = .pipe,
        errors: File = .output, job: Job = .detached, inheritsFiles: Bool = false
    ) throws(StartError) {
        let program: String = String(decoding: command[0], as: UTF8.self)
        var theirs: [Int32] = [0, 1, 2]
        var ours: [Int32] = [-1, -1, -1]
        var isStarted: Bool = false
        defer {
            for place in ours.indices where ours[place] >= 0 {
                close(theirs[place])
                if !isStarted { close(ours[place]) }
            }
        }
        for (place, file) in [input, output, errors].enumerated() {
            switch file {
            case .ours: break
            case .nothing: theirs[place] = -1
            case .output: theirs[place] = theirs[1]
            case .descriptor(let descriptor): theirs[place] = descriptor
            case .pipe:
                var ends: [Int32] = [-1, -1]
                guard qd_pipe(&ends, place == 1) else { throw StartError(program: program, number: errno) }
                (theirs[place], ours[place]) = place == 0 ? (ends[0], ends[1]) : (ends[1], ends[0])
            }
        }
        let arguments: [UnsafeMutablePointer<CChar>?] = command.map(Self.copy) + [nil]
        let variables: [UnsafeMutablePointer<CChar>?] = (environment ?? []).map(Self.copy) + [nil]
        defer { for word in arguments + variables { free(word) } }
        let started: pid_t = variables.withUnsafeBufferPointer { list in
            let given: UnsafePointer<UnsafeMutablePointer<CChar>?>? = environment == nil ? nil : list.baseAddress
            return qd_spawn(arguments, given, theirs, job == .detached, job == .asking, inheritsFiles)
        }
        guard started > 0 else { throw StartError(program: program, number: -started) }
        isStarted = true
        (pid, self.input, self.output, self.errors) = (started, ours[0], ours[1], ours[2])
    }

    package convenience init(
        _ command: [String], environment: [String: String]? = nil, input: File = .nothing, output: File = .pipe,
        errors: File = .output, job: Job = .detached
    ) throws(StartError) {
        try self.init(
            bytes: command.map { Array($0.utf8) }, environment: environment?.map { Array("\($0)=\($1)".utf8) },
            input: input, output: output, errors: errors, job: job)
    }

    private static func copy(_ word: [UInt8]) -> UnsafeMutablePointer<CChar>? {
        strdup(word.map(CChar.init(truncatingIfNeeded:)) + [0])
    }

    /// nil: it still runs. Never waits.
    package func poll() -> End? {
        reaped.withLock { end in
            var status: Int32 = 0
            if end == nil, waitpid(pid, &status, WNOHANG) != 0 { end = End(status: status) }
            return end
        }
    }

    /// Blocks until its end.
    @discardableResult
    package func wait() -> End {
        while true {
            if let end: End = poll() { return end }
            // The pid stays taken until `poll`, so that `signal` never reaches another process.
            var info: siginfo_t = siginfo_t()
            waitid(P_PID, id_t(pid), &info, WEXITED | WNOWAIT)
        }
    }

    /// Reads its output to the end, closes that pipe, and waits. Output beyond the limit is dropped.
    package func collect(limitBytes: Int) -> (output: [UInt8], end: End) {
        var bytes: [UInt8] = []
        while let piece: [UInt8] = try? FileReader.piece(of: output), !piece.isEmpty {
            bytes += piece.prefix(limitBytes - bytes.count)
        }
        close(output)
        return (bytes, wait())
    }

    /// Does nothing after its end. From any thread.
    /// - Parameter toGroup: also to all that a detached program has started.
    package func signal(_ number: Int32, toGroup: Bool = false) {
        reaped.withLock { if $0 == nil { kill(toGroup ? -pid : pid, number) } }
    }

    /// Writes to its standard input. Returns false if it does not read any more.
    func write(_ bytes: UnsafeRawBufferPointer) -> Bool {
        var offset = 0
        while offset < bytes.count {
            let moved = Glibc.write(input, bytes.baseAddress! + offset, bytes.count - offset)
            if moved < 0, errno == EINTR { continue }
            guard moved > 0 else { return false }
            offset += moved
        }
        return true
    }
}
