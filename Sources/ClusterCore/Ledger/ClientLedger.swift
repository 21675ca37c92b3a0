import Base

/// Counts the calls of the programs that talk to a cluster. It has no clock and does no I/O: `LedgerConnection`s feed
/// it messages and times, in microseconds since 1970. Its owner must serialize all access.
public final class ClientLedger {
    /// Further programs are summed in one row.
    public static let programLimit = 200
    private static let tokenLimit = 4_096
    private static let textLimitBytes = 120
    /// A reader must repeat its wish for values within this time.
    private static let valuesMicroseconds: Int64 = 5_000_000
    /// The key comparisons of one report, for the lag of watches. They take about 2 ms.
    private static let lagSteps = 200_000
    /// The `CallTimes` in a reader's first report, which has the past. With many programs that past is shorter.
    private static let firstTimesLimit = 2_048

    private let life: String
    private let machine: String
    private let since: Int64
    /// `loggedWrites` is filled.
    let logsWrites: Bool

    /// Increases with every change.
    var sequence = 0
    /// The newest revision in any answer.
    var revision = Revision.zero
    var writes = WriteHistory()
    /// The locks that programs hold or wait for.
    var lockNames: Set<[UInt8]> = []
    /// Oldest first.
    var releases: [LockRelease] = []
    /// Calls that were answered, to be used again.
    var spareCalls: [OpenCall] = []
    /// The owner takes these after each step.
    public var loggedWrites: [LoggedWrite] = []
    /// Each of these faults takes the answer of the next write that it covers, and then leaves the list.
    package var answerLosses: [ClientFault] = []

    /// In the order of their numbers.
    private(set) var accounts: [Account] = []
    private var others: Account?
    private var lastNumber = 0
    private var users: [[UInt8]: String] = [:]

    /// - Parameter life: a text that no other ledger has.
    public init(life: String, machine: String, logsWrites: Bool = false, at now: Int64) {
        self.life = life
        self.machine = machine
        self.logsWrites = logsWrites
        since = now
    }

    // MARK: Programs

    /// - Parameters:
    ///   - origin: without a process, the connection joins its program at its first call, which names its library.
    ///   - isRunning: whether a process still runs.
    public func connect(from origin: ProgramIdentity, to member: MemberID, isRunning: (Int) -> Bool, at now: Int64)
        -> LedgerConnection
    {
        sequence += 1
        let connection = LedgerConnection(self, number: sequence, origin: origin, member: member)
        guard origin.process != 0 else { return connection }
        let namesakes = accounts.lazy.filter { $0.report.identity.name == origin.name }
        if let own = namesakes.first(where: { $0.report.identity.process == origin.process && !$0.report.hasEnded }) {
            connection.join(own, at: now)
            return connection
        }
        // A program that was restarted keeps its row and its faults, and a loop of etcdctl has one row.
        let former = namesakes.first { $0.report.hasEnded || $0.connections.isEmpty && !isRunning($0.process) }
        former?.continues(as: origin.process)
        connection.join(former ?? addAccount(origin, at: now), at: now)
        return connection
    }

    /// The account of a program whose process is not known.
    func account(of identity: ProgramIdentity, at now: Int64) -> Account {
        accounts.first { $0.report.identity == identity && $0 !== others } ?? addAccount(identity, at: now)
    }

    private func addAccount(_ identity: ProgramIdentity, at now: Int64) -> Account {
        func append(_ identity: ProgramIdentity) -> Account {
            lastNumber += 1
            accounts.append(Account(number: lastNumber, identity, at: now))
            return accounts[accounts.count - 1]
        }
        guard accounts.count - (others == nil ? 0 : 1) >= Self.programLimit else { return append(identity) }
        let rest = others ?? append(ProgramIdentity())
        others = rest
        rest.hasCalled = true
        rest.changed = sequence
        let idle = accounts.lazy.filter { $0.connections.isEmpty && $0 !== rest }
        guard let oldest = idle.min(by: { $0.report.lastAt < $1.report.lastAt }) else {
            rest.report.summedPrograms += 1
            return rest
        }
        rest.absorb(oldest)
        accounts.removeAll { $0 === oldest }
        return append(identity)
    }

    /// Whether a program has made calls and has a connection, apart from this process.
    public func hasCaller(besides process: Int) -> Bool {
        accounts.contains { $0.hasCalled && !$0.connections.isEmpty && $0.process != process }
    }

    /// The answer to the program's next write is not to reach it. Returns false if there is no such program.
    @discardableResult
    public func setLosesNextAnswer(_ isOn: Bool, program: Int) -> Bool {
        guard let account = accounts.first(where: { $0.report.number == program }) else { return false }
        answerLosses.removeAll { $0.program == program }
        if isOn { answerLosses.append(ClientFault(program: program, name: account.report.identity.name, .loseAnswer)) }
        return true
    }

    // MARK: Users

    public func knows(token: [UInt8]) -> Bool { users[token] != nil }

    public func learn(token: [UInt8], user: [UInt8]) {
        if users.count >= Self.tokenLimit { users = [:] }
        if token.count <= 4_096 { users[token] = Self.text(user) }
    }

    func user(of token: [UInt8]) -> String? { users[token] }

    /// A text of a client or a server, masked and cut. Calls that succeed do not have one, apart from logins.
    static func text(_ bytes: some Collection<UInt8>) -> String {
        let text = ForeignText.masked(String(decoding: bytes, as: UTF8.self))
        return String(decoding: text.utf8.prefix(textLimitBytes), as: UTF8.self)
    }

    // MARK: Leases of all programs

    func revoked(_ lease: LeaseID, by own: Account, at now: Int64) {
        if hasLocks { release(at: now) { $0.lease == lease } }
        guard !own.leaseEnded(lease, .revoked, at: now) else { return }
        for account in accounts where account.leaseEnded(lease, .revoked, at: now) { account.changed = sequence }
    }

    // MARK: Reports

    /// - Parameter isRunning: whether a process still runs.
    public func report(_ query: LedgerQuery, isRunning: (Int) -> Bool, at now: Int64) -> LedgerReport {
        let after = query.life == life ? query.sequence : 0
        sequence += 1
        var report = LedgerReport(life: life, machine: machine, sequence: sequence, at: now, since: since)
        var steps = Self.lagSteps
        if hasLocks {
            for account in accounts { account.forgetExpiredKeys(at: now) }
            collectLockNames()
        }
        if !releases.isEmpty { report.releases = releases }
        for account in accounts where account.hasCalled {
            let isIdle = account.connections.isEmpty
            if isIdle, account.process != 0, !account.report.hasEnded, !isRunning(account.process) {
                account.report.hasEnded = true
                account.changed = sequence
            }
            if query.life == life, query.valuesOf.contains(account.report.number) {
                account.keepsValuesUntil = now + Self.valuesMicroseconds
            }
            if account.timer.close(sequence, at: now) { account.changed = sequence }
            report.numbers.append(account.report.number)
            guard !isIdle || account.changed > after else { continue }
            for watch in account.openWatches { watch.measureLag(writes, newest: revision, steps: &steps, at: now) }
            var program = account.report(after: after, at: now)
            if after == 0 { program.times = program.times?.suffix(Self.firstTimesLimit / accounts.count) }
            report.programs.append(program)
        }
        report.authors = writes.authors(of: query.revisions.prefix(512).map(\.wrappedValue))
        return report
    }
}

extension Account {
    fileprivate var process: Int { report.identity.process }
}
