import Base
import Foundation
import NIOCore
import QuarterdeckProcesses
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// Starts a playground twice on one directory, with generated flags. The second start must serve the same keys at
    /// each endpoint, or be refused by name without a change to any file. etcdctl is the judge.
    ///
    /// `START_SEEDS=1-200 START_LIMIT_MS=1000 Tests/run --all StartPairTests` runs a campaign, with a time limit for a
    /// refusal. `START_FIRST` and `START_SECOND` name other programs for the starts, such as an earlier version.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct StartPairTests {}
}

private struct StartPair {
    enum Change: CaseIterable { case none, removeNode, addLearner, ownPassword, kill, failedSeeding }

    /// A flag of the second start, or its variable.
    struct Setting {
        var flag: String
        /// `true` for a switch.
        var value: String
        var isVariable: Bool
        var contradicts: Bool

        var name: String { isVariable ? "QUARTERDECK_" + flag.uppercased().replacing("-", with: "_") : "--" + flag }
    }

    let nodes: Int
    let engine: String
    let port: Int
    let tls: Bool
    let auth: Bool
    let isSeeded: Bool
    let change: Change
    /// The number of the node that is removed, or whose port is taken.
    let node: Int
    let takenPort: Int?
    private(set) var second: [Setting] = []

    /// - Parameter port: the first of 60 free ports.
    init(seed: UInt64, port: Int) {
        var random = SeededGenerator(seed: seed)
        func pick<Value>(_ values: Value...) -> Value { values.randomElement(using: &random)! }
        let change = Change.allCases[Int(seed % UInt64(Change.allCases.count))]
        self.change = change
        self.port = port
        nodes = change == .removeNode ? pick(3, 3, 5) : pick(1, 3, 3, 5)
        engine = pick("embedded", "embedded", "process", "etcd")
        (tls, auth) = (pick(false, false, true), pick(false, false, true))
        isSeeded = change == .failedSeeding || pick(false, true)
        node = pick(1, nodes)
        let isPortTaken = pick(false, false, false, false, true) && change != .removeNode
        takenPort = isPortTaken ? port + 10 * (node - 1) + pick(0, 1) : nil
        // A directory without a finished seeding holds no playground yet, so its flags are given again.
        let isNew = change == .failedSeeding
        let others = [
            ("nodes", "\(nodes)", nodes == 1 ? "3" : pick("1", nodes == 3 ? "5" : "3")),
            ("engine", engine, engine == "etcd" ? pick("embedded", "process") : "etcd"),
            ("base-port", "\(port)", "\(port + 5)"),
        ]
        for (flag, same, other) in others {
            guard let value = isNew ? same : pick(nil, nil, nil, nil, same, same, same, other) else { continue }
            second.append(Setting(flag: flag, value: value, isVariable: pick(false, true), contradicts: value != same))
        }
        for (flag, isOn) in [("tls", tls), ("auth", auth)] where isOn {
            guard let value = isNew ? "true" : pick(nil, nil, nil, "true", "true", "false") else { continue }
            let isOff = value == "false"
            second.append(Setting(flag: flag, value: value, isVariable: isOff || pick(false, true), contradicts: isOff))
        }
        if isSeeded, pick(true, true, false) {
            second.append(Setting(flag: "from", value: "keys", isVariable: pick(false, true), contradicts: false))
        }
    }

    var firstFlags: [String] {
        let seed = isSeeded ? ["--from", change == .failedSeeding ? "broken" : "keys"] : []
        return ["--nodes", "\(nodes)", "--engine", engine, "--base-port", "\(port)"] + seed
            + (tls ? ["--tls"] : []) + (auth ? ["--auth"] : [])
    }

    var secondFlags: [String] {
        second.filter { !$0.isVariable }.flatMap { $0.value == "true" ? [$0.name] : [$0.name, $0.value] }
    }

    /// etcd refuses a change of its members during its first seconds.
    var firstScript: String {
        let action =
            switch change {
            case .none, .failedSeeding: ""
            case .kill: "touch killable; while [ -e killable ]; do sleep 0.1; done"
            case .removeNode:
                """
                export ETCDCTL_ENDPOINTS=$(echo $ETCDCTL_ENDPOINTS | cut -d, -f2)
                id=$(etcdctl member list | grep ', n\(node),' | cut -d, -f1)
                until list=$(etcdctl member list) && ! echo "$list" | grep -q $id; do
                    ETCDCTL_COMMAND_TIMEOUT=5s etcdctl member remove $id || sleep 0.2
                done
                """
            case .addLearner:
                "until etcdctl member add x --learner --peer-urls http://127.0.0.1:\(port + 7); do sleep 0.2; done"
            case .ownPassword where auth: "echo own | etcdctl user passwd root --interactive=false"
            case .ownPassword: "etcdctl user add root:own; etcdctl user grant-role root root; etcdctl auth enable"
            }
        return "etcdctl put /a mine; " + action
    }

    var secondScript: String {
        let login = change == .ownPassword ? "--user root:own" : ""
        return """
            for endpoint in $(echo $ETCDCTL_ENDPOINTS | tr , ' '); do
                export ETCDCTL_ENDPOINTS=$endpoint
                echo $endpoint $(etcdctl \(login) get / --prefix)
            done
            env -u ETCDCTL_USER -u ETCDCTL_PASSWORD etcdctl get /a 2>&1 | grep -o 'user name is empty' | tail -1
            """
    }

    var expectedOutput: String {
        let keys = (change == .failedSeeding ? "/a seeded" : "/a mine") + (isSeeded ? " /b seeded" : "")
        let lines = (1...nodes).filter { change != .removeNode || $0 != node }.map {
            "\(tls ? "https://" : "")127.0.0.1:\(port + 10 * ($0 - 1)) \(keys)\n"
        }
        return lines.joined() + (auth || change == .ownPassword ? "user name is empty\n" : "")
    }

    /// The words that a refusal must have. Empty: the second start must succeed.
    var obstacles: [String] {
        let names = second.filter(\.contradicts).map(\.name)
        if !names.isEmpty { return names }
        if change == .failedSeeding, !second.contains(where: { $0.flag == "from" }) { return ["--from"] }
        return takenPort.map { ["\($0)"] } ?? []
    }
}

extension Integration.StartPairTests {
    private static let settings = ProcessInfo.processInfo.environment

    static var seeds: ClosedRange<UInt64> {
        let ends = settings["START_SEEDS"]?.split(separator: "-").compactMap { UInt64($0) }
        guard let ends, ends.count == 2, ends[0] <= ends[1] else { return Cases.all(1...12, inCI: 1...2) }
        return ends[0]...ends[1]
    }

    @Test(arguments: seeds)
    func theSecondStartHasTheSameKeysOrIsRefused(seed: UInt64) async throws {
        let scratch = try Scratch()
        let pair = StartPair(seed: seed, port: try TestPorts.base(6))
        try Data("/a: seeded\n/b: seeded\n".utf8).write(to: URL(fileURLWithPath: scratch.file("keys")))
        // The second value is larger than a request may be.
        let broken = "/0: stale\n/1: \(String(repeating: "-x", count: 800_000))\n"
        try Data(broken.utf8).write(to: URL(fileURLWithPath: scratch.file("broken")))
        try await playFirst(pair, in: scratch)

        let blocker = try pair.takenPort.map(Self.listen)
        defer { _ = blocker.map(close) }
        let before = try files(in: scratch.file("data"))
        let variables = pair.second.filter(\.isVariable).map { ($0.name, $0.value) }
        let began = ContinuousClock.now
        let second = try start("START_SECOND", pair.secondFlags, variables, pair.secondScript, in: scratch)
        let status = try await second.exit(seconds: 240)
        let took = ContinuousClock.now - began
        let facts: Comment =
            "\(pair.firstFlags) \(pair.change), then \(pair.secondFlags) \(variables): \(second.errors)"
        guard !pair.obstacles.isEmpty else {
            #expect(status == 0 && second.output == pair.expectedOutput, "\(facts)\(second.output)")
            return
        }
        let isNamed = pair.obstacles.allSatisfy { second.errors.contains($0) }
        #expect(status != 0 && second.output.isEmpty && isNamed, facts)
        let isUnchanged = try files(in: scratch.file("data")) == before
        #expect(isUnchanged, facts)
        if let limit = Self.settings["START_LIMIT_MS"].flatMap(Int.init) { #expect(took < .milliseconds(limit), facts) }
    }

    private func playFirst(_ pair: StartPair, in scratch: Scratch) async throws {
        let first = try start("START_FIRST", pair.firstFlags, [], pair.firstScript, in: scratch)
        if pair.change == .kill {
            try await eventually("the first write", seconds: 240) {
                FileManager.default.fileExists(atPath: scratch.file("killable"))
            }
            first.signal(SIGKILL)
            try FileManager.default.removeItem(atPath: scratch.file("killable"))
        }
        let status = try await first.exit(seconds: 240)
        try #require(pair.change == .kill || status == (pair.change == .failedSeeding ? 1 : 0), "\(first.errors)")
        try await eventually("the end of the nodes", seconds: 120) {
            SystemProcesses.ofPlayground(in: scratch.path).isEmpty
                && (pair.port..<pair.port + 50).allSatisfy(LoopbackPort.isFree)
        }
    }

    private func start(
        _ program: String, _ flags: [String], _ variables: [(String, String)], _ script: String, in scratch: Scratch
    ) throws -> ChildProcess {
        var environment = try scratch.scriptEnvironment()
        for (name, value) in variables { environment[name] = value }
        let patient = "export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s\n"
        return try ChildProcess(
            [Self.settings[program] ?? quarterdeck, "playground", "--data-dir", scratch.file("data")] + flags
                + ["--", "sh", "-ec", patient + script], environment: environment, directory: scratch.path, in: scratch)
    }

    /// The size and the time of the last change of each file and folder. The logs are too large to compare.
    private func files(in directory: String) throws -> [String: [Int]] {
        var found: [String: [Int]] = [:]
        for path in try FileManager.default.subpathsOfDirectory(atPath: directory) + ["."] {
            var facts = stat()
            try #require(lstat(directory + "/" + path, &facts) == 0)
            found[path] = [Int(facts.st_ino), facts.st_size, facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec]
        }
        return found
    }

    private static func listen(on port: Int) throws -> Int32 {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var isOn: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
        let result = try SocketAddress(ipAddress: "127.0.0.1", port: port).withSockAddr {
            bind(descriptor, $0, socklen_t($1))
        }
        try #require(result == 0 && Glibc.listen(descriptor, 1) == 0)
        return descriptor
    }
}
