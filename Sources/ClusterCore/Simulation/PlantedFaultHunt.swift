import Base
import QuarterdeckPlatform

/// Looks for planted faults: proves that the simulator and the crash enumeration can see. Each is hunted in a process of its own, since a fault may
/// well stop the engine at one of its own checks, which counts as noticed.
public struct PlantedFaultHunt {
    /// Seeds of 60 simulated seconds that a fault may hide from.
    public static let seeds: UInt64 = 400

    public struct Outcome: Sendable {
        public var fault: PlantedFault
        /// nil: nobody noticed.
        public var noticed: String?
        /// Why the hunt has no result. Such a fault counts as missed.
        public var error: String?
        public var seconds = 0.0
        public var text: String {
            let name = fault.rawValue + String(repeating: " ", count: max(0, 38 - fault.rawValue.count))
            let how = noticed ?? error ?? "by every run"
            return "\(noticed == nil ? "MISSED " : "noticed") \(name) \(how) (\(Int(seconds.rounded())) s)"
        }
    }

    /// Plants one fault in this process and runs until something is noticed.
    public static func hunt(_ fault: PlantedFault, from first: UInt64 = 1, seeds: UInt64 = seeds) -> String? {
        if fault.isOfTheDisk {
            for workload in CrashEnumeration.Workload.allCases {
                let ofCuts = failure(from: fault) { CrashEnumeration.run(workload, survivors: .reduced).failures.first }
                if let ofCuts { return "by crash enumeration: \(ofCuts)" }
                let ofCalls = failure(from: fault) { CrashEnumeration.runFailures(workload, step: 3).failures.first }
                if let ofCalls { return "by failing calls: \(ofCalls)" }
            }
        }
        var tried: UInt64 = 0
        for seed in first...UInt64.max {
            if tried == seeds { break }
            // Some show only in the very worst moments, others of rare paths in the widest net, and a few where trouble does not hide them.
            let profile: Profile = fault.profile ?? (seed % 8 == 0 ? .busy : seed % 2 == 1 ? .ambush : .swarm)
            guard fault.canShow(with: Dials.draw(profile, seed: seed)) else { continue }
            tried += 1
            let violation = failure(from: fault) {
                Simulation.run(seed: seed, profile: profile, simulated: .seconds(60)).violation
            }
            if let violation { return "by seed \(seed) of profile \(profile.rawValue): \(violation)" }
        }
        return nil
    }

    /// The failure of a run with the fault. A run that also fails without the fault proves nothing, and gives nil.
    static func failure<Failure>(from fault: PlantedFault, in run: () -> Failure?) -> Failure? {
        #if PLANTED_FAULTS
        PlantedFault.active = fault
        #endif
        guard let failure = run() else { return nil }
        #if PLANTED_FAULTS
        PlantedFault.active = nil
        #endif
        return run() == nil ? failure : nil
    }

    /// Hunts all of them, `jobs` at a time, each in a child process of this program.
    public static func huntAll(_ faults: [PlantedFault] = PlantedFault.allCases, from first: UInt64 = 1, jobs: Int, report: @escaping @Sendable (Outcome) -> Void) -> [Outcome] {
        let collected = Collected()
        let places = DispatchSemaphore(value: jobs), group = DispatchGroup()
        for fault in faults {
            places.wait()
            group.enter()
            startThread {
                let outcome = huntInChild(fault, from: first, program: "/proc/\(getpid())/exe")
                collected.add(outcome)
                report(outcome)
                places.signal()
                group.leave()
            }
        }
        group.wait()
        return collected.all
    }

    /// Only a reported violation or a failed precondition counts as noticed. A usage error or a kill does not.
    /// - Parameter program: the start of a shell's command line.
    static func huntInChild(_ fault: PlantedFault, from first: UInt64, program: String) -> Outcome {
        let start = Date()
        guard let output = popen("exec \(program) simulate --plant \(fault.rawValue) --seed \(first) 2>&1", "re") else {
            return Outcome(fault: fault, error: "the hunt did not start: \(String(cString: strerror(errno)))")
        }
        var bytes: [UInt8] = []
        while case let byte = fgetc(output), byte != EOF { bytes.append(UInt8(byte)) }
        let status = pclose(output)
        let line = String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        var outcome = Outcome(fault: fault, seconds: Date().timeIntervalSince(start))
        switch (signal: status & 0x7f, code: status >> 8) {
        case (0, 0): break
        case (0, 1) where line.hasPrefix("by "): outcome.noticed = line
        case (0, let code): outcome.error = "the hunt ended with status \(code): \(line)"
        case (SIGILL, _), (SIGTRAP, _): outcome.noticed = "by a check of the engine itself"
        case (let signal, _): outcome.error = "the hunt was ended by signal \(signal)"
        }
        return outcome
    }

    private final class Collected: @unchecked Sendable {
        // @unchecked: under the lock.
        private let lock = ThreadLock()
        private var outcomes: [Outcome] = []
        func add(_ outcome: Outcome) { lock.withLock { outcomes.append(outcome) } }
        var all: [Outcome] { lock.withLock { outcomes } }
    }
}

extension PlantedFault {
    /// Shows only where people have rights of their own.
    public var isOfTheAccounts: Bool {
        switch self {
        case .permitsWhatWasUnderWay, .permitsByFirstKey, .keepsTokensOfDeletedUsers, .leavesAccountsOutOfSnapshots: true
        default: false
        }
    }

    func canShow(with dials: Dials) -> Bool {
        // Of three voters, the leader and one follower are a quorum. With few kinds of fault, more are transfers.
        if self == .trustsAnyAskingFollower { return dials.nodes >= 5 && dials.faults.count <= 8 }
        if self == .joinerIsReadyAtOnce { return dials.faults.contains(.membership) && dials.users > 0 }
        return !isOfTheAccounts || dials.users > 0
    }

    /// The profile that the fault needs in order to show. nil: any.
    var profile: Profile? {
        switch self {
        case .foundersWaitForTimers: .clean
        case .heartbeatsWaitForJobs, .returnedEventsAreLost, .renewalsOvertakeRevocations: .heavy
        case .servesOldStateAfterRestart, .readyWithOwnLog: .restarts
        case .joinerIsReadyAtOnce: .busy
        case .trustsSilentNearestVoters, .keepsDeadlineOfSentNotices, .trustsAnyAskingFollower: .sequential
        case .trustsOldConfirmations: .busy
        default: nil
        }
    }

    /// Shows when the power goes at the right call: crash enumeration looks at every one.
    public var isOfTheDisk: Bool {
        switch self {
        case .reportsWritesBeforeSync, .releasesSegmentsBeforeStart, .leavesSegmentNameUnsynced, .leavesDirectoriesUnsynced, .ignoresFailedSync, .trustsRecoveredTail,
             .leavesTornTail, .writesAppliedIndexFirst, .removesSupersededStoreFirst, .installsSnapshotBeforeItsNameIsDurable, .startsOnStoreWithoutName, .votesBeforeSync:
            true
        case .shrinksSegmentsThatMayReturn: true
        default: false
        }
    }
}
