import QuarterdeckLedger
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Synchronization

/// One life of the tested program or of a check, with all processes that it starts. None outlives this process.
final class TestedProcess: Sendable {
    private final class Output: Sendable { let tail = Mutex(OutputTail()) }

    /// The process that keeps the tree.
    private let keeper: ChildProcess
    private let output: Output

    /// - Parameter line: gets each line of the output, masked, on another thread.
    init(_ command: [String], environment: [String: String], line: @escaping @Sendable (String) -> Void) async throws {
        let output = Output()
        self.output = output
        let secrets = ForeignText.secrets(in: environment)
        keeper = try await ChildProcess.start(
            OwnExecutable.keeper(named: "test") + command, environment: environment, takesInput: false,
            line: { raw in
                let plain = ForeignText.withoutColours(ArraySlice(raw.utf8))
                let text = ForeignText.masked(line: String(decoding: plain, as: UTF8.self), known: secrets)
                output.tail.withLock { $0.add(String(text.prefix(500))) }
                line(text)
            }, ended: { _, _ in })
    }

    var end: Subprocess.End? { keeper.end }

    /// The last lines since the call before.
    func takeOutput() -> [String] { output.tail.withLock { exchange(&$0, with: OutputTail()).lines } }

    func ended(within milliseconds: Int) async -> Subprocess.End? {
        await keeper.ended(withinMilliseconds: milliseconds, isCancellable: true)
    }

    /// Sends SIGTERM, and kills what is left after this time. A cancelled task does not wait for that.
    func stop(patience milliseconds: Int) async {
        keeper.signal(SIGTERM)
        if await ended(within: milliseconds) == nil { kill() }
        _ = await keeper.ended(withinMilliseconds: 3_000)
    }

    func kill() { keeper.killTree() }
}

extension Subprocess.End {
    /// `with status 1`, `by signal 9`.
    var phrase: String { signal.map { "by signal \($0)" } ?? "with status \(code)" }
}
