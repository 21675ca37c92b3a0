import ArgumentParser
import Foundation
import QuarterdeckTestNeeds

/// The second half of `Tests/run`. It is written in Swift, because that command must not need another language.
@main
struct Runner: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run built tests in batches, each in a process of its own.")

    @Option(help: "The executable with the tests.") var bundle: String
    @Option(help: "The quarterdeck that tests start.") var program: String
    @Option(help: "The table of needs.") var needs = Need.path
    @Option(help: "The folder of a module that the bundle may lack. Its tests are counted.") var optional: String?
    @Flag(help: "Also run the tests that need more than the build.") var all = false
    @Flag(help: "With --all: leave out the tests that need a quiet machine.") var busy = false
    @Flag(help: "Leave out the tests that Tests/ci-plan names.") var ci = false
    @Flag(help: "Also run the tests that have a command of their own.") var manual = false
    @Flag(help: "Print each test with its need, and run none.") var list = false
    @Flag(help: "Print each test with its time.") var verbose = false
    // Eight processes cannot claim all blocks of `TestPorts`.
    @Option(help: "Processes at the same time.") var jobs = min(8, 2 * ProcessInfo.processInfo.activeProcessorCount)
    @Option(help: "The seconds that one test may take.") var limit = 600
    @Argument(help: "Regular expressions. A test runs if one of them matches its name.") var patterns: [String] = []

    func validate() throws {
        guard jobs > 0, limit > 0 else { throw ValidationError("--jobs and --limit start at 1") }
    }

    func run() async throws {
        let bundle = TestBundle(path: bundle, program: program, limitSeconds: limit)
        let built = try await bundle.list()
        let unbuilt = try optional.flatMap { try UnbuiltModule(folder: $0, builtTests: built) }
        let needs = try Needs(String(contentsOfFile: needs, encoding: .utf8), tests: built, unbuilt: unbuilt?.name)
        let matching = try matching(built)
        let planText = ci ? try String(contentsOfFile: CIPlan.Choice.path, encoding: .utf8) : nil
        let plan = try planText.map { try CIPlan($0, tests: built, needs: needs) }
        let groups = Dictionary(grouping: matching) { offers(needs.need(of: $0)) && plan?.includes($0) != false }
        if list { return (ci ? groups[true] ?? [] : matching).forEach { print("\(needs.need(of: $0))\t\($0)") } }

        let results = try await run(Batch.divide(groups[true] ?? [], by: needs), of: bundle)
        let isCI = ProcessInfo.processInfo.environment["CI"]?.isEmpty == false
        var summary = Summary(results: results, leftOut: groups[false] ?? [], needs: needs, refusesSkips: isCI)
        if patterns.isEmpty { summary.unbuilt = unbuilt }
        (summary.isVerbose, summary.isAll, summary.followsPlan) = (verbose, all, ci)
        summary.lines.forEach { print($0) }
        if results.isEmpty || !summary.isGreen { throw ExitCode.failure }
    }

    private func offers(_ need: Need) -> Bool {
        switch need {
        case .process, .nothing: true
        case .optimized, .peer, .timers, .core: all
        case .stopwatch: all && !busy
        case .manual: manual
        }
    }

    private func matching(_ tests: [String]) throws -> [String] {
        var found: Set<String> = []
        for pattern in patterns {
            let regex = try Regex(pattern)
            let matches = tests.filter { $0.contains(regex) }
            let hint = all ? "" : ", and --all adds IntegrationTests"
            if matches.isEmpty { throw RunnerError("no test matches \(pattern). --list prints the names\(hint).") }
            found.formUnion(matches)
        }
        return patterns.isEmpty ? tests : tests.filter(found.contains)
    }

    private func run(_ batches: [Batch], of bundle: TestBundle) async throws -> [TestResult] {
        try await withThrowingTaskGroup(of: (slots: Int, results: [TestResult]).self) { [verbose] group in
            var results: [TestResult] = []
            var freeSlots = jobs
            for batch in batches {
                let slots = batch.slots(of: jobs)
                while freeSlots < slots, let ended = try await group.next() {
                    freeSlots += ended.slots
                    results += ended.results
                }
                freeSlots -= slots
                group.addTask {
                    let results = try await Self.report(batch, of: bundle, verbose: verbose)
                    return (slots, results)
                }
            }
            for try await ended in group { results += ended.results }
            return results
        }
    }

    /// Runs a batch. Prints one line, and the whole output if a test has failed.
    private static func report(_ batch: Batch, of bundle: TestBundle, verbose: Bool) async throws -> [TestResult] {
        let start = Date()
        let (results, output) = try await bundle.run(batch)
        let hasFailed = results.contains(where: \.hasFailed)
        let word = hasFailed ? "FAILED" : results.contains { $0.verdict == .passed } ? "passed" : "skipped"
        func time(_ seconds: Double) -> String { String(format: "%6.1f s ", seconds) }
        var lines = hasFailed ? [output] : []
        lines.append("\(word) \(time(-start.timeIntervalSinceNow)) \(batch.name) (\(results.count))")
        if verbose { lines += results.map { "       \(time($0.seconds))   \($0.test)" } }
        print(lines.joined(separator: "\n"))
        fflush(nil)
        return results
    }
}
