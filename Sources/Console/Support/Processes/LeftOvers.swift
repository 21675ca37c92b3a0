package enum LeftOvers {
    /// Removes a directory when this process has ended, also by SIGKILL. False: that could not be arranged.
    @discardableResult
    package static func removeAtEnd(_ path: String) -> Bool {
        // The shell waits for the end of a pipe that only we hold. Nodes that end with us may still be making files.
        let script: String = """
            trap '' INT TERM HUP; read -r end; n=0
            while rm -rf -- "$1"; [ -e "$1" ] && [ $n -lt 50 ]; do n=$((n + 1)); sleep 0.1; done
            """
        guard path.hasPrefix("/"), path != "/" else { return false }
        return (try? Subprocess(["/bin/sh", "-c", script, "sh", path], input: .pipe, output: .nothing)) != nil
    }
}
