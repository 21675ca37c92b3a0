import CQuarterdeckProcesses
import QuarterdeckPlatform
import Synchronization

/// One life of a child process that must not outlive this one: however this process ends, the system kills the child (see
/// `qd_end_with_parent`; the program that is started must ask for that). Everything it prints arrives as lines.
package final class ChildProcess: Sendable {
    /// Ours, without what etcd's program (and ours) would take for its configuration.
    package static var nodeEnvironment: [String: String] {
        ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("ETCD_") || $0.key == "ETCD_UNSUPPORTED_ARCH" }
    }

    private let process: Subprocess
    package var pid: pid_t { process.pid }
    private struct State {
        var input: Int32?
        var end: Subprocess.End?
        var waiting: [CheckedContinuation<Subprocess.End, Never>] = []
    }
    private let state: Mutex<State>
    /// Writes wait here while the process does not read (it is paused).
    private let writer: DispatchQueue

    private init(_ process: Subprocess) {
        self.process = process
        state = Mutex(State(input: process.input >= 0 ? process.input : nil))
        writer = DispatchQueue(label: "input of process \(process.pid)")
    }

    /// Longer lines are cut.
    private static let lineLimitBytes = 64 << 10

    /// - Parameters:
    ///   - command: the first is the path of the program.
    ///   - line, ended: called from a thread of the process's own; all lines come before the end.
    /// - Throws: `Subprocess.StartError`.
    package static func start(_ command: [String], environment: [String: String], takesInput: Bool, line: @escaping @Sendable (String) -> Void,
                      ended: @escaping @Sendable (ChildProcess, Subprocess.End) -> Void) async throws -> ChildProcess {
        try await withCheckedThrowingContinuation { continuation in
            // The thread that starts the process also waits for its end: what kills the child when we die watches the thread, not the process.
            startThread {
                let started: Subprocess
                do {
                    started = try Subprocess(command, environment: environment, input: takesInput ? .pipe : .nothing)
                } catch { return continuation.resume(throwing: error) }
                let process = ChildProcess(started)
                continuation.resume(returning: process)
                readLines(started.output, line)
                close(started.output)
                process.waitForEnd { ended(process, $0) }
            }
        }
    }

    private static func readLines(_ descriptor: Int32, _ line: (String) -> Void) {
        var rest: [UInt8] = []
        while let buffer = try? FileReader.piece(of: descriptor), !buffer.isEmpty {
            var start = 0
            for index in buffer.indices where buffer[index] == 10 {
                rest += buffer[start..<index].prefix(max(0, lineLimitBytes - rest.count))
                line(String(decoding: rest, as: UTF8.self))
                rest.removeAll(keepingCapacity: true)
                start = index + 1
            }
            rest += buffer[start...].prefix(max(0, lineLimitBytes - rest.count))
        }
        if !rest.isEmpty { line(String(decoding: rest, as: UTF8.self)) }
    }

    private func waitForEnd(_ tell: (Subprocess.End) -> Void) {
        let end = process.wait()
        let waiting = state.withLock { state in
            state.end = end
            return exchange(&state.waiting, with: [])
        }
        // Behind the last write: none may meet another file under this number.
        closeInput()
        tell(end)
        for continuation in waiting { continuation.resume(returning: end) }
    }

    // MARK: From any thread

    package var end: Subprocess.End? { state.withLock { $0.end } }

    /// Nothing happens when the process has ended.
    package func signal(_ number: Int32) { process.signal(number) }

    /// For a process that runs under `qd_keep_tree`: it and all that it started are killed.
    package func killTree() { signal(qd_tree_signal()) }

    package func ended() async -> Subprocess.End {
        await withCheckedContinuation { continuation in
            let end = state.withLock { state -> Subprocess.End? in
                if state.end == nil { state.waiting.append(continuation) }
                return state.end
            }
            if let end { continuation.resume(returning: end) }
        }
    }

    /// The end, if it comes in time. With `isCancellable`, a cancelled task stops waiting.
    package func ended(withinMilliseconds milliseconds: Int, isCancellable: Bool = false) async -> Subprocess.End? {
        let deadline = ContinuousClock.now + .milliseconds(milliseconds)
        while true {
            if let end { return end }
            guard ContinuousClock.now < deadline, !(isCancellable && Task.isCancelled) else { return nil }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Sends a line to the standard input; returns at once.
    package func send(_ line: [UInt8]) {
        writer.async { [self] in
            if state.withLock({ $0.input != nil }) { _ = (line + [10]).withUnsafeBytes(process.write) }
        }
    }

    /// Ends the standard input, after all that was sent.
    package func closeInput() {
        writer.async { [self] in
            if let input = state.withLock({ $0.input.take() }) { close(input) }
        }
    }

    /// Whether the system has stopped it (SIGSTOP has arrived). True where that cannot be seen.
    package var isStopped: Bool {
        guard let stat = ProcFile.text("/proc/\(pid)/stat") else { return true }
        // The name in brackets may hold anything; the state follows it.
        return stat.split(separator: ")").last.map { $0.hasPrefix(" T") } ?? true
    }
}
