import NIOConcurrencyHelpers
import NIOCore
import QuarterdeckPlatform

/// Finds the process behind a connection from this machine, on a thread of its own.
final class ProcessFinder: @unchecked Sendable {
    // @unchecked: `lock` protects `waiting` and `restsUntil`, and the other variables are confined to `queue`.
    struct Process: Sendable {
        var id: Int
        var name: String
        /// It is this process, or another command of this program that only observes the cluster.
        var isConsole = false
    }

    private struct Search {
        var loop: any EventLoop
        var reply: @Sendable (Process?) -> Void
    }

    /// A connection waits this long for the result at most.
    let patience: TimeAmount
    /// The searches may take 2 % of a core, since a search reads `/proc/*/fd`, which can be large.
    private let isLimited: Bool
    private let waitingLimit: Int
    private static let creditLimitNanoseconds: Int64 = 300_000_000

    private let queue = DispatchQueue(label: "processes")
    private let lock = NIOLock()
    private var waiting: [ObjectIdentifier: Search] = [:]
    /// The searches have no credit before this time.
    private var restsUntil = NIODeadline.distantPast
    private var recent: [pid_t] = []
    /// The last process that was found. Deriving its name again would take longer than the search.
    private var last: (commandLine: String, process: Process)?
    private var creditNanoseconds = creditLimitNanoseconds
    private var creditedAt = NIODeadline.now()

    /// - Parameter isGenerous: for a playground, in which faults depend on the process.
    init(isGenerous: Bool) {
        isLimited = !isGenerous
        (patience, waitingLimit) = isGenerous ? (.seconds(3), 1_024) : (.milliseconds(200), 256)
    }

    static let machine: String = {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }()

    /// Begins a search. `reply` is called on the channel's loop, unless `cancel` comes first.
    /// - Returns: false if the connection is not from this machine, if too many searches wait, or if they have
    ///   no credit.
    func find(_ channel: any Channel, for owner: AnyObject, _ reply: @escaping @Sendable (Process?) -> Void) -> Bool {
        guard let from = channel.remoteAddress.flatMap(SocketOwner.End.init),
            let to = channel.localAddress.flatMap(SocketOwner.End.init),
            from.address == to.address || from.address.count == 4 && from.address[0] == 127
        else { return false }
        let id = ObjectIdentifier(owner)
        let hasRoom = lock.withLock {
            guard waiting.count < waitingLimit, .now() >= restsUntil else { return false }
            waiting[id] = Search(loop: channel.eventLoop, reply: reply)
            return true
        }
        guard hasRoom else { return false }
        // The closure keeps the owner, so that no other object gets its identifier.
        nonisolated(unsafe) let owner = owner
        queue.async { [self] in
            let process = lock.withLock { waiting[id] != nil } ? search(from, to) : nil
            lock.withLock {
                guard let search = waiting.removeValue(forKey: ObjectIdentifier(owner)) else { return }
                search.loop.execute { search.reply(process) }
            }
        }
        return true
    }

    /// Call this before the channel's loop ends.
    func cancel(for owner: AnyObject) { lock.withLock { waiting[ObjectIdentifier(owner)] = nil } }

    private func search(_ from: SocketOwner.End, _ to: SocketOwner.End) -> Process? {
        let start = NIODeadline.now()
        creditNanoseconds += (start - creditedAt).nanoseconds / 50
        creditNanoseconds = min(creditNanoseconds, Self.creditLimitNanoseconds)
        creditedAt = start
        guard creditNanoseconds > 0 || !isLimited else {
            lock.withLock { restsUntil = start + .nanoseconds(-50 * creditNanoseconds) }
            return nil
        }
        let used = Self.threadNanoseconds()
        defer { creditNanoseconds -= Self.threadNanoseconds() - used }
        guard let id = SocketOwner.find(from: from, to: to, likely: recent) else { return nil }
        recent = [id] + recent.filter { $0 != id }.prefix(7)
        let commandLine = ProcFile.text("/proc/\(id)/cmdline") ?? ""
        if let last, last.process.id == id, last.commandLine == commandLine { return last.process }
        let words = commandLine.split(separator: "\0").map(String.init)
        let command = ProcFile.text("/proc/\(id)/comm")?.trimmed ?? ""
        let isConsole = id == getpid() || ProcessName.isConsole(words)
        let process = Process(id: Int(id), name: ProcessName.of(words, command: command), isConsole: isConsole)
        last = (commandLine, process)
        return process
    }

    private static func threadNanoseconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }

    /// A zombie has ended.
    static func isRunning(_ process: Int) -> Bool {
        guard let status = ProcFile.text("/proc/\(process)/stat") else { return false }
        return status.split(separator: ")").last?.dropFirst().first != "Z"
    }
}

extension SocketOwner.End {
    /// An IPv4 address inside an IPv6 address counts as IPv4. nil for a socket file.
    fileprivate init?(_ address: SocketAddress) {
        var bytes: [UInt8]
        switch address {
        case .v4(let v4): bytes = withUnsafeBytes(of: v4.address.sin_addr) { Array($0) }
        case .v6(let v6): bytes = withUnsafeBytes(of: v6.address.sin6_addr) { Array($0) }
        case .unixDomainSocket: return nil
        }
        if bytes.starts(with: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]) { bytes.removeFirst(12) }
        self.init(address: bytes, port: address.port ?? 0)
    }
}
