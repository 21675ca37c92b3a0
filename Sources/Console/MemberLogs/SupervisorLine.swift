import QuarterdeckModel

/// systemd's line about the end of a member's process. A killed process logs nothing, so this is its only witness.
struct SupervisorLine {
    static let keyword = ".service: "
    /// A file of syslog also has the lines about other units.
    private static let programs = ["etcd", "k3s", "rke2", "quarterdeck"]

    /// nil: the process has ended with an error, or did not start.
    let cause: FatalLine.Cause?

    init?(_ text: String) {
        let unit = text.utf8.prefix { $0 != UInt8(ascii: " ") }
        guard unit.reversed().starts(with: ".service:".utf8.reversed()),
            Self.programs.contains(where: String(Substring(unit)).contains)
        else { return nil }
        func has(_ phrases: String...) -> Bool { phrases.contains { text.contains($0) } }
        if has("OOM killer", "'oom-kill'") {
            cause = .outOfMemory
        } else if has("code=killed", "timed out. ", "Watchdog timeout") {
            // etcd ends a clean stop with the signal that it has received.
            guard !has("status=15/TERM", "status=2/INT") else { return nil }
            cause = .killed
        } else if has("Main process exited", "Failed at step", "Failed to load environment"), !has("status=0/") {
            cause = nil
        } else {
            return nil
        }
    }
}
