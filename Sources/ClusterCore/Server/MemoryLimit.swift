import QuarterdeckPlatform

/// The memory that this process may use: the least of the machine's, its control groups' and its own limit.
enum MemoryLimit {
    static let bytes: Int = {
        let machine = Int(sysconf(Int32(_SC_PHYS_PAGES))) * Int(sysconf(Int32(_SC_PAGESIZE)))
        let groups = ProcFile.text("/proc/self/cgroup").map { ofControlGroups($0, ProcFile.text) }
        return min(machine > 0 ? machine : .max, groups ?? .max, ofDataSegment)
    }()

    /// `ulimit -d`.
    private static var ofDataSegment: Int {
        var limit = rlimit()
        let resource = __rlimit_resource_t(RLIMIT_DATA.rawValue)
        return getrlimit(resource, &limit) == 0 ? Int(clamping: limit.rlim_cur) : .max
    }

    /// The lowest limit of the process's group and the groups above it, in version 2 or 1 of cgroups. A container sees
    /// its own group at the root, whatever path the file names.
    /// - Parameter membership: the text of `/proc/self/cgroup`.
    static func ofControlGroups(_ membership: String, _ read: (String) -> String?) -> Int {
        var lowest = Int.max
        for line in membership.split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, fields[1].isEmpty || fields[1].split(separator: ",").contains("memory") else {
                continue
            }
            let (root, file) = fields[1].isEmpty ? ("", "memory.max") : ("/memory", "memory.limit_in_bytes")
            let path = fields[2].split(separator: "/")
            for depth in 0...path.count {
                let folder = path.prefix(depth).map { "/" + $0 }.joined()
                // Without a limit, version 2 has "max" there.
                if let text = read("/sys/fs/cgroup\(root)\(folder)/\(file)"), let limit = Int(text.trimmed) {
                    lowest = min(lowest, limit)
                }
            }
        }
        return lowest
    }
}
