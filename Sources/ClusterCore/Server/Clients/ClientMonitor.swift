import Base
import NIOConcurrencyHelpers
import NIOCore
import QuarterdeckLedger
import QuarterdeckPlatform

/// The shell of a `ClientLedger`: its lock, its clock, the processes behind connections, and the faults between
/// programs and nodes. A node of `serve` has its own. The nodes of a playground share one, so that it outlives a kill.
package final class ClientMonitor: @unchecked Sendable {
    // @unchecked: `lock` protects the ledger, its connections, and all variables.
    private let lock = NIOLock()
    private let ledger: ClientLedger
    private var faults: [ClientFault] = []
    private var holdsOthers = false
    /// Only in a playground.
    private var gates: [ObjectIdentifier: ClientGate] = [:]
    /// The faults that have covered a connection. A pause has the processes of those connections.
    private var met: [ClientFault: Set<Int>] = [:]
    private var struck: (@Sendable (ClientFault) -> Void)?
    private var clientHandler: (@Sendable (Int) -> Void)?

    /// Used only within `withLedger`.
    var socketWait = SocketWait()

    let isPlayground: Bool
    let sparesConsoles: Bool
    private let logWrite: (@Sendable (LoggedWrite) -> Void)?
    private let finder: ProcessFinder
    /// Encoding a report of 200 programs would delay the calls of an event loop.
    private let encoding = DispatchQueue(label: "clients")

    /// - Parameters:
    ///   - isPlayground: allows faults, and spends more time on finding processes.
    ///   - sparesConsoles: no rule applies to this process, or to a console in another one.
    ///   - logWrite: gets every write, on an event loop.
    package init(isPlayground: Bool, sparesConsoles: Bool = true, logWrite: (@Sendable (LoggedWrite) -> Void)? = nil) {
        self.isPlayground = isPlayground
        self.sparesConsoles = sparesConsoles
        self.logWrite = logWrite
        finder = ProcessFinder(isGenerous: isPlayground)
        ledger = ClientLedger(
            life: String(UInt64.random(in: 1...UInt64.max), radix: 16), machine: ProcessFinder.machine,
            logsWrites: logWrite != nil, at: Self.now())
    }

    private static func now() -> Int64 { SystemClock().wallMicroseconds() }

    /// Begins to count a new connection. Call it on the channel's loop, before any other handler is added.
    /// - Parameter isProxy: the channel reads by hand, and closes without waiting for its writes.
    package func observe(_ channel: any Channel, of member: MemberID, isProxy: Bool = false) throws
        -> ObservedConnection
    {
        let connection = ObservedConnection(self, member: member, address: channel.remoteAddress)
        let gate = ClientGate(connection, finder: finder, on: channel.eventLoop, isProxy: isProxy)
        connection.gate = gate
        // In a playground the gate delays calls on purpose.
        if !isPlayground, channel.localAddress?.port != nil { connection.socket = channel as? any SocketOptionProvider }
        try channel.pipeline.syncOperations.addHandler(gate)
        return connection
    }

    /// Runs one step of the ledger, with the current time.
    @inline(__always)
    func withLedger<Result>(_ body: (ClientLedger, Int64) -> Result) -> Result {
        let now = Self.now()
        lock.lock()
        let result = body(ledger, now)
        guard let logWrite else {
            lock.unlock()
            return result
        }
        let writes = exchange(&ledger.loggedWrites, with: [])
        lock.unlock()
        writes.forEach(logWrite)
        return result
    }

    // MARK: Reports

    package func report(_ query: LedgerQuery) -> LedgerReport {
        var report = withLedger { $0.report(query, isRunning: ProcessFinder.isRunning, at: $1) }
        guard isPlayground else { return report }
        report.isShared = true
        for index in report.programs.indices {
            report.programs[index].isConsole = report.programs[index].identity.process == getpid()
        }
        return report
    }

    /// Whether another process has made calls and still has a connection.
    package var hasCaller: Bool { withLedger { ledger, _ in ledger.hasCaller(besides: Int(getpid())) } }

    /// - Parameter handler: gets the process of each new connection, on an event loop, before the first response. If
    ///   the process is not known, it gets 0 at the first call.
    package func onClient(_ handler: @escaping @Sendable (Int) -> Void) { lock.withLock { clientHandler = handler } }

    func announceClient(_ process: Int) { lock.withLock { clientHandler }?(process) }

    /// Answers a `LedgerQuery` in JSON. nil: the query cannot be read.
    package func report(json query: [UInt8]) -> [UInt8]? {
        let query = query.isEmpty ? LedgerQuery() : try? JSONDecoder().decode(LedgerQuery.self, from: Data(query))
        return query.flatMap { try? JSONEncoder().encode(report($0)) }.map { [UInt8]($0) }
    }

    /// The same on a thread of its own.
    func report(json query: [UInt8], _ reply: @escaping @Sendable ([UInt8]?) -> Void) {
        encoding.async { [self] in reply(report(json: query)) }
    }

    // MARK: Faults

    /// - Parameter handler: called on an event loop when a `loseAnswer` has happened, or when a `pause` has met another
    ///   process. It must return at once.
    package func onStrike(_ handler: @escaping @Sendable (ClientFault) -> Void) { lock.withLock { struck = handler } }

    /// Applies these faults in place of those before. Returns when they are in effect.
    package func obey(_ faults: [ClientFault]) async {
        let updates = lock.withLock {
            ledger.answerLosses.removeAll { !faults.contains($0) }
            ledger.answerLosses += faults.filter { $0.effect == .loseAnswer && !self.faults.contains($0) }
            met = met.filter { faults.contains($0.key) }
            guard exchange(&self.faults, with: faults) != faults else { return [EventLoopFuture<Void>]() }
            return gates.values.map { gate in gate.loop.submit { gate.update() } }
        }
        for update in updates { try? await update.get() }
    }

    /// Holds the bytes of all other processes, consoles too, or lets them pass again. Returns when that is in effect.
    package func holdOtherProcesses(_ isHeld: Bool) async {
        let updates = lock.withLock {
            holdsOthers = isHeld
            return gates.values.map { gate in gate.loop.submit { gate.update() } }
        }
        for update in updates { try? await update.get() }
    }

    /// Resets the connections that the fault covers, and returns their number.
    @discardableResult
    package func reset(coveredBy fault: ClientFault) async -> Int {
        let resets = lock.withLock {
            gates.values.map { gate in gate.loop.submit { gate.reset(ifCoveredBy: fault) } }
        }
        var count = 0
        for reset in resets where (try? await reset.get()) == true { count += 1 }
        return count
    }

    /// Whether this active fault has covered a connection.
    package func hasMet(_ fault: ClientFault) -> Bool { lock.withLock { met[fault] != nil } }

    /// The other processes whose connections an active pause has covered.
    package var pausedProcesses: Set<Int> { lock.withLock { Set(met.values.joined()) } }

    /// - Parameter process: 0: not known.
    func treatment(of connection: LedgerConnection, process: Int, isLoopback: Bool) -> ClientGate.Treatment {
        var treatment = ClientGate.Treatment()
        var pauses: [ClientFault] = []
        lock.withLock {
            // An unknown process on the loopback interface may be this one.
            treatment.isCut = holdsOthers && (process == 0 ? !isLoopback : process != getpid())
            for fault in faults where connection.isCovered(by: fault) {
                if met[fault] == nil { met[fault] = [] }
                switch fault.effect {
                case .cut(let member): if member == nil || member == connection.member { treatment.isCut = true }
                case .delay(let milliseconds): treatment.delay += .microseconds(Int64(milliseconds) * 500)
                case .pause:
                    treatment.isCut = true
                    guard process != 0, process != getpid() else { continue }
                    if met[fault, default: []].insert(process).inserted { pauses.append(fault) }
                case .reset, .loseAnswer: break
                }
            }
        }
        pauses.forEach(hasStruck)
        return treatment
    }

    func hasStruck(_ fault: ClientFault) { lock.withLock { struck }?(fault) }

    /// A gate is registered only while its channel is open, and so while its loop runs.
    func register(_ gate: ClientGate, isOpen: Bool) {
        if isPlayground { lock.withLock { gates[ObjectIdentifier(gate)] = isOpen ? gate : nil } }
    }
}
