import QuarterdeckPlatform

package enum ProcessTree {
    /// Leaves out this process and its own descendants, if it is below `root`.
    package static func descendants(of root: pid_t) -> Set<pid_t> {
        var children: [pid_t: [pid_t]] = [:]
        for process in ProcFile.names(in: "/proc").compactMap({ pid_t($0) }) where process != getpid() {
            if let parent = parent(of: process) { children[parent, default: []].append(process) }
        }
        var found: Set<pid_t> = []
        var next = children[root] ?? []
        while let process = next.popLast() {
            if found.insert(process).inserted { next += children[process] ?? [] }
        }
        return found
    }

    /// The process, its parent, and so on. The sequence ends early at a process that has ended.
    package static func lineage(of process: pid_t) -> some Sequence<pid_t> {
        sequence(first: process, next: parent(of:))
    }

    private static func parent(of process: pid_t) -> pid_t? {
        // The state and the parent follow the name, which may contain any character.
        let fields = ProcFile.text("/proc/\(process)/stat")?.split(separator: ")").last?.split(separator: " ") ?? []
        return fields.count > 1 ? pid_t(fields[1]) : nil
    }
}
