import Base
import QuarterdeckLedger
import QuarterdeckModel

/// Joins the reports of all ledgers of a cluster. A program that talks to three members gets one row.
package struct ClientBook: Sendable {
    private enum Limit {
        static let ledgers = 16
        static let calls = 200
        static let seconds = 62
        static let stalls = 1_024
        static let findings = 1_024
        static let authors = 4_096
        static let releases = 32
    }

    /// A console reads the ledger of a playground twice a second, and those of other nodes at least every 3 s.
    private static let sharedLag = TimeSpan.seconds(1)
    private static let lag = TimeSpan.seconds(4)

    private struct Ledger: Sendable {
        var life: String
        var machine = ""
        var sequence = 0
        var since = Moment.epoch
        var at = Moment.epoch
        var isShared = false
        var programs: [Int: ProgramReport] = [:]
        var releases: [LockRelease] = []
        var isLost = false
    }

    /// Oldest first.
    private var ledgers: [Ledger] = []
    private var findings: [CallID: WriteFinding] = [:]
    private var time: TimeHistory = TimeHistory()
    /// In the order of their first calls.
    package private(set) var programs: [ClientProgram] = []
    /// Grows whenever `programs` changes, so that a screen knows when to derive its figures again.
    package private(set) var generation = 0
    package private(set) var locks = LockBook()
    package var authors: [Revision: WriteAuthor] = [:]
    /// Why there is no ledger. nil: there is one, or it is not known yet.
    package private(set) var absence: (reason: String, isRefused: Bool)?
    /// Why the first report has not arrived.
    package private(set) var failure: String?
    package private(set) var outside = OutsideClients()

    package init() {}

    package var hasLedger: Bool { !ledgers.isEmpty }
    /// The ledgers that no longer answer. Their counts are those of their last reports.
    package var lostCount: Int { ledgers.count(where: \.isLost) }
    /// The start of the counts.
    package var since: Moment? { ledgers.map(\.since).min() }
    /// All programs but the console.
    package var userPrograms: [ClientProgram] { programs.filter { !$0.report.isConsole } }

    package func finding(of call: CallRecord) -> WriteFinding? { findings[CallID(call)] }

    /// The label of the program's row. The console's own writes have its name.
    package func name(of author: WriteAuthor) -> String {
        programs.first { $0.report.identity.isSame(as: author.program) }?.label ?? author.program.title
    }

    /// Takes the speeds of a playground's time, by which its programs are judged.
    package mutating func follow(_ time: TimeHistory) {
        self.time = time
        for index in programs.indices { programs[index].rhythm.time = time }
    }

    package mutating func hear(_ news: ClientNews) {
        switch news {
        case .reports(let reports):
            for report in reports { add(report) }
            (absence, failure) = (nil, nil)
        case .lost(let life):
            for index in ledgers.indices where ledgers[index].life == life { ledgers[index].isLost = true }
        case .findings(let fresh):
            if findings.count > Limit.findings { forgetUnlistedFindings() }
            for finding in fresh { findings[finding.call] = finding }
            return
        case .authors(let fresh):
            if authors.count > Limit.authors { authors = [:] }
            for author in fresh { authors[author.revision] = author }
            return
        case .noLedger(let reason, let isRefused): return absence = (reason, isRefused)
        case .unanswered(let reason): return failure = reason
        case .outside(let facts): return outside = facts
        }
        join()
    }

    private mutating func forgetUnlistedFindings() {
        let listed = Set(programs.flatMap { $0.report.failedCalls.map(CallID.init) })
        findings = findings.filter { listed.contains($0.key) }
    }

    private mutating func add(_ report: LedgerReport) {
        if !ledgers.contains(where: { $0.life == report.life }) {
            if ledgers.count == Limit.ledgers { ledgers.remove(at: ledgers.firstIndex(where: \.isLost) ?? 0) }
            ledgers.append(Ledger(life: report.life))
        }
        guard let index = ledgers.firstIndex(where: { $0.life == report.life }) else { return }
        ledgers[index].isLost = false
        let known = ledgers[index].sequence
        guard report.sequence > known else { return }
        ledgers[index].machine = report.machine
        ledgers[index].since = report.start
        ledgers[index].at = report.time
        ledgers[index].isShared = report.isShared
        ledgers[index].sequence = report.sequence
        ledgers[index].releases = Array((report.releases ?? []).suffix(Limit.releases))
        let numbers = Set(report.numbers.prefix(2 * ClientLedger.programLimit))
        for var program in report.programs where numbers.contains(program.number) {
            if let old = ledgers[index].programs[program.number] { Self.extend(&program, old, after: known) }
            ledgers[index].programs[program.number] = program
        }
        ledgers[index].programs = ledgers[index].programs.filter { numbers.contains($0.key) }
    }

    /// A report has only the calls, seconds and stalls that have changed since the one before.
    private static func extend(_ new: inout ProgramReport, _ old: ProgramReport, after known: Int) {
        for list in [\ProgramReport.calls, \.failedCalls] {
            let fresh = new[keyPath: list].filter { $0.sequence > known }
            new[keyPath: list] = fresh.isEmpty ? old[keyPath: list] : (old[keyPath: list] + fresh).suffix(Limit.calls)
        }
        let (second, stall) = (new.seconds.first?.second ?? .max, new.stalls.first?.number ?? .max)
        new.seconds = (old.seconds.filter { $0.second < second } + new.seconds).suffix(Limit.seconds)
        new.stalls = (old.stalls.filter { $0.number < stall } + new.stalls).suffix(Limit.stalls)
    }

    private mutating func join() {
        var places: [[String]: Int] = [:]
        var rhythms = Dictionary(programs.map { ($0.id, $0.rhythm) }) { first, _ in first }
        programs = []
        generation += 1
        for ledger in ledgers {
            for (number, report) in ledger.programs.sorted(by: { $0.key < $1.key }) {
                let source = ProgramSource(life: ledger.life, number: number)
                let program = ClientProgram(report, source: source, lostAt: ledger.isLost ? ledger.at : nil)
                // Within one ledger, a process number may have been used twice.
                let key = report.isConsole ? [] : identity(of: report, in: ledger).key(on: ledger.machine)
                if let place = places[key], report.isConsole || programs[place].sources.last?.life != ledger.life {
                    programs[place].add(program)
                } else {
                    places[key] = programs.count
                    programs.append(program)
                }
            }
        }
        programs.sort { ($0.report.firstSeen, $0.id.number) < ($1.report.firstSeen, $1.id.number) }
        let live = ledgers.filter { !$0.isLost }
        let lag = live.isEmpty ? nil : live.allSatisfy(\.isShared) ? Self.sharedLag : Self.lag
        let now = ledgers.map(\.at).max() ?? .epoch
        for index in programs.indices {
            programs[index].rhythm.time = time
            programs[index].dropSlowedLags(at: now)
        }
        for index in programs.indices where !programs[index].report.isConsole {
            var rhythm = rhythms.removeValue(forKey: programs[index].id) ?? CallRhythm()
            rhythm.time = time
            rhythm.add(programs[index].report, at: now)
            programs[index].rhythm = rhythm
            programs[index].reportLag = lag
        }
        let running = programs.indices.filter {
            programs[$0].report.identity.process != 0 && !programs[$0].report.hasEnded
        }
        for group in Dictionary(grouping: running, by: { programs[$0].name }).values where group.count > 1 {
            for index in group { programs[index].hasNamesake = true }
        }
        locks.update(programs, releases: ledgers.flatMap(\.releases), time: time, at: now)
    }

    /// A busy member may give up the search for a client's process. If the other members know exactly one process
    /// with its library and certificate, and no member has seen both, then it is that process.
    private func identity(of report: ProgramReport, in ledger: Ledger) -> ProgramIdentity {
        let own = report.identity
        guard own.process == 0, own.isLocal, !own.library.isEmpty, ledgers.count > 1 else { return own }
        var found: Set<ProgramIdentity> = []
        for other in ledgers where other.machine == ledger.machine {
            let twins = other.programs.values.filter { !$0.hasEnded }.map(\.identity).filter {
                $0.library == own.library && $0.certificate == own.certificate && $0.isLocal
            }
            guard twins.count <= 1 else { return own }
            found.formUnion(twins.filter { $0.process != 0 })
        }
        return found.count == 1 ? found[found.startIndex] : own
    }
}

extension ProgramIdentity {
    fileprivate var isLocal: Bool { address.hasPrefix("127.") || address == "::1" || address == "socket file" }

    fileprivate func key(on machine: String) -> [String] {
        if process != 0 { return [machine, name, String(process)] }
        return [isLocal ? machine : "", address, library, certificate]
    }

    fileprivate func isSame(as other: ProgramIdentity) -> Bool {
        process != 0 ? process == other.process && name == other.name : self == other
    }

    /// Its process, or else its certificate or address. Safe to draw.
    package var title: String {
        Format.text([name, certificate, address].first { !$0.isEmpty }?.utf8 ?? "other programs".utf8)
    }
}
