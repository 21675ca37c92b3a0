/// The command that prints the journal of etcd's units, on this machine or on a node.
package enum JournalCommand {
    /// With `follows`, systemd 250 and later print only the present boot (systemd#36102). So the past needs its own
    /// command. Without `--all`, a message of more than 4 KiB is left out, such as a panic with its stack.
    package static func words(units: [String], lines: Int, follows: Bool) -> [String] {
        ["journalctl", "-q", "--no-pager", "--all", "-o", "json", "-n", "\(lines)"] + units.flatMap { ["-u", $0] }
            + (follows ? ["-f"] : [])
    }
}
