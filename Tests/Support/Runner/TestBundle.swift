import Foundation
import QuarterdeckProcesses
import QuarterdeckTestNeeds

/// The executable with all tests.
struct TestBundle {
    var path: String
    /// The program under test.
    var program: String
    /// A process is killed if no test has started in it for this long.
    var limitSeconds: Int

    /// Identifiers such as `StoreTests.RangeTests/emptyRange()`.
    func list() async throws -> [String] {
        let end = try await execute(["--list-tests"], name: "list")
        if let failure = end.failure { throw RunnerError("\(path) did not list its tests: \(failure)\n\(end.output)") }
        return end.output.split(separator: "\n").map(String.init)
    }

    /// Runs each test once. After a crash, a new process runs the tests that have not started.
    func run(_ batch: Batch) async throws -> (results: [TestResult], output: String) {
        var results: [TestResult] = []
        var output = ""
        var remaining = batch.tests
        while !remaining.isEmpty {
            let end = try await execute(["--no-parallel", "--filter", Batch.filter(for: remaining)], name: batch.name)
            results += TestResult.read(events: end.events, of: remaining, failure: end.failure)
            output += end.output
            remaining.removeAll(where: Set(results.map(\.test)).contains)
        }
        return (results, output)
    }

    private struct End {
        /// nil for status 0.
        var failure: String?
        var output: String
        var events: String
    }

    private func execute(_ arguments: [String], name: String) async throws -> End {
        // The process's home, too: the user's own themes and clusters must not reach a test.
        let folder = FileManager.default.temporaryDirectory.appending(path: "quarterdeck-suite-\(UUID())").path
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        var environment = Self.inherited(from: ProcessInfo.processInfo.environment)
        environment.merge(["HOME": folder, "QUARTERDECK_BINARY": program, "QUARTERDECK_TEST_SUITE": name]) { $1 }
        // On a busy machine, a healthy cluster is rightly called slow. Tests of speed give levels of their own.
        environment["QUARTERDECK_ALERT_LEVELS"] = "call=1m,disk=1m,network=1m"

        // `bound` ends the servers that a failed test leaves behind, and everything after a ^C.
        var command = [program, "bound", "--parent", "\(getpid())", "--tree", "tests", "--"]
        command += ["/bin/sh", "-c", #"exec "$@" >"$0" 2>&1"#, folder + "/output"]
        command += [path, "--testing-library", "swift-testing"] + arguments
        command += ["--event-stream-version", "0", "--event-stream-output-path", folder + "/events"]
        let process = try await ChildProcess.start(
            command, environment: environment, takesInput: false, line: { print($0) }, ended: { _, _ in })
        @Sendable func file(_ name: String) -> String {
            String(decoding: FileManager.default.contents(atPath: "\(folder)/\(name)") ?? Data(), as: UTF8.self)
        }
        let failure = await wait(for: process) { file("events").components(separatedBy: #""testStarted""#).count }
        return End(failure: failure, output: file("output"), events: file("events"))
    }

    /// Returns how the process ended, unless with status 0.
    private func wait(for process: ChildProcess, progress: @escaping @Sendable () -> Int) async -> String? {
        await withTaskGroup(of: Bool.self) { group in
            group.addTask { await killIfStuck(process, progress: progress) }
            let end = await process.ended()
            group.cancelAll()
            if await group.next() == true { return "killed after \(limitSeconds) s without progress" }
            return end.status == 0 ? nil : end.text
        }
    }

    /// Returns false when its task is cancelled.
    private func killIfStuck(_ process: ChildProcess, progress: () -> Int) async -> Bool {
        var before: Int?
        repeat {
            do { try await Task.sleep(for: .seconds(limitSeconds)) } catch { return false }
        } while exchange(&before, with: progress()) != before
        process.killTree()
        return true
    }

    /// The user's variables that may reach a test.
    static func inherited(from environment: [String: String]) -> [String: String] {
        var variables = environment.filter { !isSettingOfTheUser($0.key) }
        if variables["TMPDIR"].map(isPlainFolder) == false { variables["TMPDIR"] = nil }
        return variables
    }

    /// Tests put their temporary paths into shell lines and URLs, and a socket's path may have only about 100 bytes.
    private static func isPlainFolder(_ path: String) -> Bool {
        path.hasPrefix("/") && path.count <= 24
            && path.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-".contains($0)) }
    }

    /// The variables that stand for flags of `playground`.
    private static let playgroundSettings = [
        "ADVERTISE", "AUTH", "BASE_PORT", "DATA_DIR", "ENGINE", "ETCD_FLAGS", "FAIL_LIKE_ETCD", "FAULT_LISTEN",
        "FAULT_TOKEN", "FAULT_URL", "FROM", "LISTEN", "NODES", "READY_FILE", "TLS",
    ].map { "QUARTERDECK_" + $0 }

    /// Variables that change what the program or a peer does.
    private static func isSettingOfTheUser(_ name: String) -> Bool {
        ["ETCD_", "ETCDCTL_", "XDG_"].contains(where: name.hasPrefix) || name.lowercased().hasSuffix("_proxy")
            || ["EDITOR", "VISUAL", "KUBECONFIG", "NO_COLOR"].contains(name) || playgroundSettings.contains(name)
    }
}
