import Base
import QuarterdeckLedger

/// News about the programs that talk to the cluster.
public enum ClientNews: Hashable, Codable, Sendable {
    /// One report of each ledger that has answered.
    case reports([LedgerReport])
    /// No member returns the ledger with this `life` any more.
    case lost(life: String)
    case findings([WriteFinding])
    case authors([WriteAuthor])
    /// The members have no ledger, or refuse to show it.
    case noLedger(reason: String, isRefused: Bool)
    /// No member has returned its ledger this time.
    case unanswered(reason: String)
    case outside(OutsideClients)

    /// The form for a recording, which has no values. nil: it is not recorded.
    package var recorded: ClientNews? {
        switch self {
        case .reports(var reports):
            guard reports.contains(where: { $0.programs.contains { !$0.isConsole } }) else { return nil }
            for report in reports.indices {
                for program in reports[report].programs.indices { reports[report].programs[program].dropValues() }
            }
            return .reports(reports)
        case .lost, .findings, .authors: return self
        case .noLedger, .unanswered, .outside: return nil
        }
    }
}

extension ProgramReport {
    fileprivate mutating func dropValues() {
        for list in [\ProgramReport.calls, \.failedCalls] {
            for index in self[keyPath: list].indices {
                self[keyPath: list][index].value = nil
                self[keyPath: list][index].doubt?.checksum = nil
            }
        }
    }
}

/// A program in one ledger.
public struct ProgramSource: Hashable, Sendable {
    public var life: String
    public var number: Int

    package init(life: String, number: Int) {
        self.life = life
        self.number = number
    }
}

/// The answers are `.clients`.
public enum LedgerCommand: Hashable, Sendable {
    /// Whether the Clients view is open.
    case look(Bool)
    /// The calls of these programs keep the beginning of their values from now on.
    case showValues([ProgramSource])
    case findAuthors([Revision])
}

/// The result of looking for a write without an answer in the history of its key.
public struct WriteFinding: Hashable, Codable, Sendable {
    public enum Result: String, Hashable, Codable, Sendable { case written, absent, unknown }

    public var call: CallID
    public var result: Result
    /// The revision of the write, or the newest one that was searched.
    @Coded public var revision = Revision.zero

    package init(_ call: CallID, _ result: Result, revision: Revision = .zero) {
        self.call = call
        self.result = result
        self.revision = revision
    }
}

/// Distinguishes the calls of all ledgers.
public struct CallID: Hashable, Codable, Sendable {
    var member: MemberID
    var sequence: Int
    var took: Int64

    package init(_ call: CallRecord) { (member, sequence, took) = (call.member, call.sequence, call.tookMicroseconds) }
}

/// The facts about clients that the keys of any etcd show.
public struct OutsideClients: Hashable, Codable, Sendable {
    /// The keys of the form `NAME/LEASE` with one name. They may also be the registrations of a service.
    public struct Lock: Hashable, Codable, Sendable {
        @Coded public var name = Key([])
        /// The lease of the oldest key comes first.
        public var leases: [LeaseID]

        package init(name: Key, leases: [LeaseID]) {
            self.name = name
            self.leases = leases
        }
    }

    /// nil: not read yet.
    public var locks: [Lock]?
    /// Why locks may be missing.
    public var locksRemark: String?
    public var writes = WriteSample()

    package init() {}
}
