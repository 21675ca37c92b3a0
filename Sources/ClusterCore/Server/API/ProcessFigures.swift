import QuarterdeckPlatform

/// What the operating system knows of this process. Zero where it does not say.
struct ProcessFigures {
    var cpuSeconds = 0.0
    var residentBytes: UInt64 = 0
    var virtualBytes: UInt64 = 0
    var maxVirtualBytes: UInt64 = 0
    var openDescriptors: UInt64 = 0
    var maxDescriptors: UInt64 = 0
    var startSeconds = 0.0

    /// Read once: the kernel moves it with each step of the clock, and a monitor would treat that as a restart.
    private static let bootSeconds: Double? = ProcFile.text("/proc/stat")?.split(separator: "\n")
        .first { $0.hasPrefix("btime ") }.flatMap { Double($0.dropFirst(6)) }

    static func read() -> ProcessFigures {
        var figures = ProcessFigures()
        var limit = rlimit()
        let (descriptors, addresses) = (__rlimit_resource_t(RLIMIT_NOFILE.rawValue), __rlimit_resource_t(RLIMIT_AS.rawValue))
        if getrlimit(descriptors, &limit) == 0 { figures.maxDescriptors = UInt64(limit.rlim_cur) }
        if getrlimit(addresses, &limit) == 0 { figures.maxVirtualBytes = UInt64(limit.rlim_cur) }
        let ticks = Double(max(1, sysconf(Int32(_SC_CLK_TCK))))
        // Fields are counted behind the command, which may hold anything, in parentheses. (proc(5))
        if let text = ProcFile.text("/proc/self/stat"), let end = text.lastIndex(of: ")") {
            let fields = text[text.index(after: end)...].split(separator: " ")
            if fields.count > 21 {
                figures.cpuSeconds = ((Double(fields[11]) ?? 0) + (Double(fields[12]) ?? 0)) / ticks
                figures.virtualBytes = UInt64(fields[20]) ?? 0
                figures.residentBytes = (UInt64(fields[21]) ?? 0) * UInt64(max(1, sysconf(Int32(_SC_PAGESIZE))))
                if let bootSeconds, let started = Double(fields[19]) {
                    figures.startSeconds = bootSeconds + started / ticks
                }
            }
        }
        if let directory = opendir("/proc/self/fd") {
            while let entry = readdir(directory) {
                if entry.pointee.d_name.0 != 0x2e { figures.openDescriptors += 1 }
            }
            closedir(directory)
        }
        return figures
    }
}
