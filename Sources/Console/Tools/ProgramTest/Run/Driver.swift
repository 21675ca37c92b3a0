import QuarterdeckModel
import Synchronization

/// Runs the command of `--drive` again and again, one run at a time, and notes each run in the trace.
final class Driver: Sendable {
    /// Between two runs. It leaves the processor to the program.
    private static let rest = Duration.milliseconds(200)

    private struct State {
        var limit: Milliseconds = 60_000
        var isPaused = false
        var isRunning = false
    }

    private let line: String
    private let environment: [String: String]
    private let recorder: TraceRecorder
    private let state = Mutex(State())

    init(_ line: String, environment: [String: String], recorder: TraceRecorder) {
        self.line = line
        self.environment = environment
        self.recorder = recorder
    }

    /// A run that takes longer is killed, and has failed.
    var limit: Milliseconds {
        get { state.withLock(\.limit) }
        set { state.withLock { $0.limit = newValue } }
    }

    /// Returns when the present run has ended.
    func pause() async throws {
        state.withLock { $0.isPaused = true }
        while state.withLock(\.isRunning) { try await Task.sleep(for: .milliseconds(20)) }
    }

    func resume() { state.withLock { $0.isPaused = false } }

    /// Until the task is cancelled.
    func run() async {
        while (try? await Task.sleep(for: Self.rest)) != nil {
            let mayRun = state.withLock { state in
                state.isRunning = !state.isPaused
                return state.isRunning
            }
            guard mayRun else { continue }
            let end = recorder.beginRun()
            end(await runOnce())
            state.withLock { $0.isRunning = false }
        }
    }

    /// Returns its failure.
    private func runOnce() async -> String? {
        let start = TraceRecorder.now
        let process: TestedProcess
        do { process = try await TestedProcess(["/bin/sh", "-c", line], environment: environment) { _ in } } catch {
            return "did not start: \(error)"
        }
        while !Task.isCancelled, TraceRecorder.now - start < limit {
            guard let end = await process.ended(within: 200) else { continue }
            let last = OutputTail.messages(in: process.takeOutput()).last.map { ": \($0.prefix(200))" } ?? ""
            return end.status == 0 ? nil : "ended \(end.phrase)\(last)"
        }
        await process.stop(patience: 0)
        return "did not end in \(Format.span(seconds: (TraceRecorder.now - start) / 1_000))"
    }
}
