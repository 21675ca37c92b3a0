import QuarterdeckPlatform

/// Processes that SIGSTOP has stopped. They continue at `resume`, or when this process ends, also by SIGKILL.
package struct PausedTree: Sendable {
    /// Sends SIGCONT when its standard input ends. nil: there was no process to stop.
    private let waker: ChildProcess?

    /// Stops the descendants of `root`, and `root` itself unless `sparesRoot`.
    /// - Throws: `Subprocess.StartError`. All processes run again then.
    package init(root: pid_t, sparesRoot: Bool = false) async throws {
        var stopped: Set<pid_t> = sparesRoot || kill(root, SIGSTOP) != 0 ? [] : [root]
        // A process may start another one before the signal reaches it.
        while case let new = ProcessTree.descendants(of: root).subtracting(stopped), !new.isEmpty {
            for process in new { kill(process, SIGSTOP) }
            stopped.formUnion(new)
        }
        let command = ["/bin/sh", "-c", "read -r end; kill -CONT \"$@\"", "sh"] + stopped.map { "\($0)" }
        do {
            waker =
                stopped.isEmpty
                ? nil
                : try await ChildProcess.start(
                    command, environment: [:], takesInput: true, line: { _ in }, ended: { _, _ in })
        } catch {
            for process in stopped { kill(process, SIGCONT) }
            throw error
        }
    }

    package func resume() async {
        waker?.closeInput()
        _ = await waker?.ended()
    }
}
