import QuarterdeckPlatform

/// Ends a child and its process group when this process ends, also by SIGKILL. It is a shell that waits for the end of
/// a pipe that only this process holds.
package struct Reaper: Sendable {
    private let shell: Subprocess

    package init?(of child: pid_t) {
        let script = #"read -r line || { kill -TERM -$0 || kill -TERM $0; kill -CONT $0; } 2>/dev/null"#
        guard let shell = try? Subprocess(["/bin/sh", "-c", script, "\(child)"], input: .pipe, output: .nothing)
        else { return nil }
        self.shell = shell
    }

    /// Call it once, when the child has ended: another process may get its ID.
    package func dismiss() {
        shell.signal(SIGKILL)
        shell.wait()
        close(shell.input)
    }
}
