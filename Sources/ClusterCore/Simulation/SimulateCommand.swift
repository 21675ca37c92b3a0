import ArgumentParser
import Base
import QuarterdeckPlatform

/// The command `quarterdeck simulate`, and `quarterdeck-tools simulate`.
public struct SimulateCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Run clusters in the deterministic simulator: virtual time, every fault, one seed.",
        discussion: """
            The same seed does the same in every process. A run that breaks a promise prints one line that starts with SIM-FAIL and says how to see it \
            again, and the exit status is 1.
            """)

    @Option(help: "The seed of the first run.") var seed: UInt64 = 1
    @Option(help: "Number of consecutive seeds to run.") var seeds: UInt64 = 1
    @Option(
        help: ArgumentHelp(
            "Profile of faults and workload: \(Profile.allCases.map(\.rawValue).joined(separator: ", ")).",
            valueName: "name"))
    var profile: String = Profile.busy.rawValue
    @Option(help: ArgumentHelp("Simulated duration of each run.", valueName: "seconds")) var simulated: Int64 = 60
    @Option(help: ArgumentHelp("Stop after this event number.", valueName: "event")) var until: UInt64?
    @Flag(help: "Print every event.") var trace = false
    @Option(help: ArgumentHelp("Number of parallel runs.", valueName: "n")) var jobs = 1
    @Flag(help: "Print one JSON object for each run.") var json = false
    @Flag(help: "Print a line for every run, not only for those that fail.") var verbose = false

    @Option(
        help: ArgumentHelp(
            """
            Enable a deliberate engine bug (or all, in turn) to check that the simulator finds it. Needs a build with \
            the trait PlantedFaults.
            """,
            valueName: "fault"))
    var plant: String?
    @Option(
        help: ArgumentHelp(
            "Instead of random runs, simulate a power failure at every disk call of a workload (\(CrashEnumeration.Workload.allCases.map(\.rawValue).joined(separator: ", ")), all).",
            valueName: "workload"))
    var enumerate: String?
    @Option(help: ArgumentHelp("With --enumerate: fail only at this disk call.", valueName: "number")) var call: Int?
    @Flag(help: "With --enumerate: try every combination of lost unsynced writes, not a sample.") var full = false

    public init() {}

    public func validate() throws {
        guard Profile(rawValue: profile) != nil else {
            throw ValidationError("there is no profile \(profile): choose one of \(Profile.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        guard simulated > 0, simulated <= 100_000_000 else { throw ValidationError("--simulated takes 1 to 100000000 seconds") }
        if let plant {
            guard PlantedFault.isCompiledIn else {
                throw ValidationError("this program plants no faults: Tests/Campaigns/simulations builds one that does")
            }
            guard plant == "all" || PlantedFault(rawValue: plant) != nil else {
                throw ValidationError("there is no planted fault \(plant): choose all or one of \(PlantedFault.allCases.map(\.rawValue).joined(separator: ", "))")
            }
        }
        if let enumerate, enumerate != "all", CrashEnumeration.Workload(rawValue: enumerate) == nil {
            throw ValidationError("there is no workload \(enumerate): choose all or one of \(CrashEnumeration.Workload.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        guard seeds > 0, jobs > 0, jobs <= 256 else { throw ValidationError("--seeds and --jobs start at 1") }
    }

    public func run() throws {
        if let plant { return try hunt(plant) }
        if let enumerate { return try enumerateCrashes(enumerate) }
        let profile = Profile(rawValue: profile)!
        let campaign = Campaign(profile: profile, first: seed, count: seeds, simulated: .seconds(simulated), jobs: jobs)
        if trace || until != nil {
            let shown: Trace? = trace ? Trace { say($0) } : nil
            let result = Simulation.run(seed: seed, profile: profile, simulated: .seconds(simulated), events: until ?? .max, trace: shown)
            Self.report(result, always: true, json: json)
            for line in result.nodes { say(line) }
            if result.violation != nil { throw ExitCode(1) }
            return
        }
        let showsProgress = isatty(2) != 0 && !json
        let total = campaign.run { [seeds, json, always = verbose || json] result, summary in
            Self.report(result, always: always, json: json)
            if showsProgress {
                showProgress("\r\(summary.runs) of \(seeds) runs, \(summary.failures) failed, \(Int(summary.speed)) simulated s/s \u{1b}[K")
            }
        }
        if showsProgress { showProgress("\r\u{1b}[K") }
        if !json { say(total.text) }
        if total.failures > 0 { throw ExitCode(1) }
    }

    /// The one run that the options name. nil: they ask for something else than runs from a seed.
    package var firstRun: (seed: UInt64, seeds: UInt64, profile: Profile, simulated: TimeSpan, until: UInt64?)? {
        guard plant == nil, enumerate == nil, !trace, !json, let profile = Profile(rawValue: profile) else { return nil }
        return (seed, seeds, profile, .seconds(simulated), until)
    }

    private func hunt(_ name: String) throws {
        if let fault = PlantedFault(rawValue: name) {
            guard let noticed = PlantedFaultHunt.hunt(fault, from: seed) else { return say("nobody noticed \(name)") }
            say(noticed)
            throw ExitCode(1)
        }
        let outcomes = PlantedFaultHunt.huntAll(from: seed, jobs: jobs) { say($0.text) }
        let missed = outcomes.count { $0.noticed == nil }
        say("\(outcomes.count) planted faults, \(missed) missed")
        if missed > 0 { throw ExitCode(1) }
    }

    private func enumerateCrashes(_ name: String) throws {
        var failures = 0
        for workload in CrashEnumeration.Workload.allCases where name == "all" || workload.rawValue == name {
            let start = Date()
            let calls = call.map { $0..<$0 + 1 }
            for report in [CrashEnumeration.run(workload, survivors: full ? .full : .reduced, calls: calls), CrashEnumeration.runFailures(workload, calls: calls)] {
                for failure in report.failures { say(failure) }
                failures += report.failures.count
                say(report)
            }
            say("\(workload.rawValue): \(Int(Date().timeIntervalSince(start).rounded())) s")
        }
        if failures > 0 { throw ExitCode(1) }
    }

    private static func report(_ result: RunResult, always: Bool, json: Bool) {
        if json { return say(result.json) }
        if let failure = result.failure {
            say(failure)
            say("  \(result.dials)")
        } else if always {
            say("ok seed=\(result.seed) profile=\(result.profile.rawValue) events=\(result.events) t=\(seconds(result.simulated))s digest=\(hex(result.digest)) \(result.dials)")
        }
    }
}

/// A line on standard output, at once: long hunts are followed through pipes.
private func say(_ text: some CustomStringConvertible) {
    print(text)
    fflush(nil)
}

private func showProgress(_ text: String) { _ = write(STDERR_FILENO, text, text.utf8.count) }
