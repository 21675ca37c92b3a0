import Base
import NIOConcurrencyHelpers
import NIOCore
import QuarterdeckFaults
import QuarterdeckLedger
import QuarterdeckPlatform

/// The shell of a `ClientLedger`: its lock, its clock, the processes behind connections, and the faults between
/// programs and nodes. A node of `serve` has its own. The nodes of a playground share one, so that it outlives a kill.
package final class ClientMonitor: @unchecked Sendable {
    // @unchecked: `lock` protects the ledger, its connections, and all variables.
    private let lock = NIOLock()
    private let ledger: ClientLedger
    private var faults: [ClientFault] = []
    /// Only in a playground.
    private var gates: [ObjectIdentifier: ClientGate] = [:]
    private var answerLost: (@Sendable (_ program: Int) -> Void)?

    let isPlayground: Bool
    private let logWrite: (@Sendable (LoggedWrite) -> Void)?
    private let finder: ProcessFinder
    /// Encoding a report of 200 programs would delay the calls of an event loop.
    private let encoding = DispatchQueue(label: "clients")

    /// - Parameters:
    ///   - isPlayground: allows faults, and spends more time on finding processes.
    ///   - logWrite: gets every write, on an event loop.
    package init(isPlayground: Bool, logWrite: (@Sendable (LoggedWrite) -> Void)? = nil) {
        self.isPlayground = isPlayground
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

    /// The programs that a fault can name.
    package func programs(includingOwn: Bool) -> [FaultScene.Program] {
        report(LedgerQuery()).programs.filter { includingOwn || !$0.isConsole }.map(FaultScene.Program.init)
    }

    /// Whether another process has made calls and still has a connection.
    package var hasCaller: Bool { withLedger { ledger, _ in ledger.hasCaller(besides: Int(getpid())) } }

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

    /// - Parameter handler: called on an event loop when a `loseAnswer` has happened. It must return at once.
    package func onAnswerLost(_ handler: @escaping @Sendable (_ program: Int) -> Void) {
        lock.withLock { answerLost = handler }
    }

    /// Applies these faults in place of those before. Returns when they are in effect.
    package func obey(_ faults: [ClientFault]) async {
        let updates = lock.withLock {
            for old in self.faults where old.effect == .loseAnswer && !faults.contains(old) {
                ledger.setLosesNextAnswer(false, program: old.program)
            }
            for new in faults where new.effect == .loseAnswer && !self.faults.contains(new) {
                ledger.setLosesNextAnswer(true, program: new.program)
            }
            guard exchange(&self.faults, with: faults) != faults else { return [EventLoopFuture<Void>]() }
            return gates.values.map { gate in gate.loop.submit { gate.update() } }
        }
        for update in updates { try? await update.get() }
    }

    /// Resets the connections of a program, and returns their number.
    package func reset(program: Int) async -> Int {
        let resets = lock.withLock { gates.values.map { gate in gate.loop.submit { gate.reset(program: program) } } }
        var count = 0
        for reset in resets where (try? await reset.get()) == true { count += 1 }
        return count
    }

    func treatment(of connection: LedgerConnection) -> ClientGate.Treatment {
        lock.withLock {
            var treatment = ClientGate.Treatment()
            for fault in faults where fault.program == connection.program {
                switch fault.effect {
                case .cut(let member): if member == nil || member == connection.member { treatment.isCut = true }
                case .delay(let milliseconds): treatment.delay += .microseconds(Int64(milliseconds) * 500)
                case .reset, .loseAnswer: break
                }
            }
            return treatment
        }
    }

    func hasLostAnswer(of program: Int) { lock.withLock { answerLost }?(program) }

    /// A gate is registered only while its channel is open, and so while its loop runs.
    func register(_ gate: ClientGate, isOpen: Bool) {
        if isPlayground { lock.withLock { gates[ObjectIdentifier(gate)] = isOpen ? gate : nil } }
    }
}
