import Foundation
import QuarterdeckTestNeeds

/// The last lines of a run.
struct Summary {
    var results: [TestResult]
    /// The tests that `Tests/needs` keeps out of this run.
    var leftOut: [String]
    var needs: Needs
    /// In CI, a test that skips itself fails the run.
    var refusesSkips: Bool
    var unbuilt: UnbuiltModule?
    var isVerbose = false
    /// The run had `--all`, so only `--busy` has left out tests that are not manual.
    var isAll = false
    /// The run had `--ci`, which leaves out more.
    var followsPlan = false

    private var skips: [String] {
        results.compactMap { if case .skipped(let why) = $0.verdict { "\($0.test): \(why)" } else { nil } }
    }

    private var failures: [String] {
        let failed = results.compactMap { result -> String? in
            guard case .failed(let why) = result.verdict else { return nil }
            return "\(result.test): \(why.prefix { !$0.isNewline })"
        }
        return failed + (refusesSkips ? skips.map { $0 + " (in CI, a skip needs a reason in Tests/needs)" } : [])
    }

    var isGreen: Bool { failures.isEmpty }

    /// The last line counts only the tests of this run.
    var lines: [String] {
        let skipped = refusesSkips ? [] : skips
        let sections: [(title: String, rows: [String])] = [
            ("The slowest tests", isVerbose ? slowest : []),
            ("Not part of this run", otherRuns),
            ("Skipped on this machine", skipped.sorted()),
            ("Failed", failures.sorted()),
        ]
        var lines: [String] = []
        for (title, rows) in sections where !rows.isEmpty { lines += ["", title + ":"] + rows.map { "  " + $0 } }
        let passed = results.count { $0.verdict == .passed }
        return lines + ["", "\(passed) passed, \(failures.count) failed, \(skipped.count) skipped"]
    }

    private var slowest: [String] {
        results.sorted { $0.seconds > $1.seconds }.prefix(10).map { String(format: "%5.1f s  ", $0.seconds) + $0.test }
    }

    private var fullerRun: String {
        if followsPlan { return "for `Tests/run` or `.ci/release tests`, as Tests/ci-plan says" }
        if isAll { return "for a quiet machine, which `Tests/run --all` runs without --busy" }
        return "for `Tests/run --all`, which adds real etcd, real timers and the optimized program"
    }

    private var otherRuns: [String] {
        let manual = leftOut.count { needs.need(of: $0) == .manual }
        let rows: [(count: Int, text: String)] = [
            (leftOut.count - manual + (unbuilt?.testCount ?? 0), fullerRun),
            (manual, "for other commands, which Tests/needs names"),
        ]
        return rows.filter { $0.count > 0 }.map { "\($0.count) \($0.count == 1 ? "test" : "tests") \($0.text)" }
    }
}
