import Base
import Client
import QuarterdeckTestSupport

@testable import QuarterdeckConnections
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckWidgets

/// Plays generated steps on one console and its cluster, and checks the console against the oracles.
final class GeneratedRun {
    struct Failure {
        var rule: String
        var text: String
        /// The steps up to the one that failed.
        var steps: [GeneratedStep]
    }

    let cluster: GeneratedCluster
    let bench: ConsoleBench
    let user: GeneratedUser
    var watches = WatchOracle()
    var warnings = WarningOracle()
    var random = SeededGenerator(seed: 0)
    /// The node that has a fault, or was removed.
    var absent: (node: Int, isRemoved: Bool)?
    /// The last one may be of an earlier cluster, and ahead of this one.
    var snapshots: [(path: String, history: WatchOracle.History)] = []
    /// The snapshot that the present playground keeps.
    var saved: WatchOracle.History?
    var renewed: [LeaseID: LeaseKeepAlive] = [:]
    private var term: Term?
    private let isStrict: Bool

    /// The seed chooses the kind of cluster, and whether it has logins.
    /// - Parameter isStrict: a passing warning without a cause fails too. A machine that stalls causes such warnings.
    static func play(_ steps: [GeneratedStep], seed: UInt64, isStrict: Bool) async throws -> Failure? {
        let kind = GeneratedCluster.Kind.allCases[Int(seed % 3)]
        let cluster = try GeneratedCluster(kind, usesAuth: kind != .playground && seed % 2 == 1)
        let run = try await GeneratedRun(cluster, isStrict: isStrict)
        let failure = await run.play(steps)
        cluster.pump = {}
        await run.bench.end()
        try await cluster.end()
        return failure
    }

    private init(_ cluster: GeneratedCluster, isStrict: Bool) async throws {
        (self.cluster, self.isStrict) = (cluster, isStrict)
        bench = try await cluster.start()
        user = GeneratedUser(seed: 0, bench: bench, rival: Rival(client: cluster.client, prefix: "/u/"))
        cluster.pump = { [bench] in bench.pump() }
    }

    private func play(_ steps: [GeneratedStep]) async -> Failure? {
        var done: [GeneratedStep] = []
        do {
            try await compare(bench)
            bench.onEvents = { [unowned self] in warnings.observe(bench.model) }
            try await openWatch("/u/")
            for step in steps {
                done.append(step)
                random = SeededGenerator(seed: step.seed)
                user.note("— \(step)")
                try await perform(step.kind)
                try await checkClaims()
            }
            try await heal()
            try await compare(bench)
            // A watch that only looks live misses this.
            try await cluster.client.put("/u/d0/k0", user.rival.token())
            try await compareWithNewConsole()
            try await checkClaims()
            return nil
        } catch {
            let text = "\(cluster.kind): \(error)\n\(user.recentStory)\n\(bench.screen)"
            return Failure(rule: (error as? Violation)?.rule ?? "\(type(of: error))", text: text, steps: done)
        }
    }

    // MARK: The user

    func change(interruption: (() async throws -> Void)? = nil) async throws {
        if warnings.active.contains(.quota) { try await heal() }
        // The user reads the keys before changing them.
        bench.type("2")
        try await agree { try $0.compareKeys(bench.model) }
        try await user.performTask(seed: random.next(), interruption: interruption)
    }

    /// Moves through any view with keys that change nothing.
    func browse() async throws {
        let size = random.pick(from: [(80, 24), (120, 36), (200, 60)])
        bench.resize(to: Size(columns: size.0, rows: size.1))
        let view = random.pick(from: ["1", "2", "2", "2", "3", "4", "5", "6", "7", "7", "8", "9", "0", "#"])
        user.note("opens view \(view)")
        bench.type(view)
        warnings.observe(bench.model)
        let keys: [KeyPress.Code] = view == "2" ? [.down, .down, .up, .right, .right, .left] : [.down, .up, .tab]
        for _ in 0..<6 {
            // Without a quorum the views repeat their reads, so the session never becomes idle.
            if warnings.active.contains(.outage) { bench.pump() } else { await bench.idle() }
            bench.press(KeyPress(random.pick(from: keys)))
        }
        try await awaitKeyboard()
        try Violation.unless(!bench.screen.isEmpty && bench.model.overlay == nil, "browsing", "it opens a question")
    }

    func openWatch(_ prefix: String) async throws {
        var sessions: [WatchSession] { bench.model.screens[WatchScreen.self].sessions }
        guard sessions.count < 4, !sessions.contains(where: { $0.target == .prefix(Key(prefix)) }) else { return }
        // The start is known only if the console knows the present history.
        try await agree { try $0.compareCluster(bench.model) }
        bench.type(":watch \(prefix)\n")
        try await cluster.wait("the watch of \(prefix)") { sessions.last?.state != .opening }
        guard let watch = sessions.last, watch.state == .live else { return }
        watches.starts[watch.id] = watch.log.lines.first.map { $0.revision - 1 } ?? watch.revision
    }

    /// A new cluster gets its users a moment after its start, and the console may have asked for the password.
    func awaitLogin() async throws {
        var form: Form? { (bench.model.overlay as? Form).flatMap { $0.content is LogInForm ? $0 : nil } }
        try await agree { plain in
            try plain.compareCluster(bench.model)
            let isRefused = bench.model.cluster.connection != .connected || form?.problem?.contains("failed") == true
            try Violation.unless(!isRefused, "lasting warning", "the login is shown as refused")
        }
        if form != nil { bench.press(KeyPress(.escape)) }
    }

    /// Renews or revokes the selected lease.
    func manageLease() async throws {
        bench.type("7")
        await bench.idle()
        bench.type(random.pick(from: ["R", "D"]))
        await bench.idle()
        if let lease = bench.model.screens[LeasesScreen.self].selected, bench.model.overlay != nil {
            bench.type(bench.screen.contains("y yes") ? "y" : RevokeLease.proof(lease) + "\n")
        }
        await bench.idle()
        if bench.model.overlay != nil { bench.press(KeyPress(.escape)) }
    }

    // MARK: Checks

    /// These hold at every moment.
    private func checkClaims() async throws {
        bench.pump()
        try await watches.read(cluster.client)
        for watch in bench.model.screens[WatchScreen.self].sessions { try watches.check(watch, isComplete: false) }
        let count = bench.newHistories.count
        try Violation.unless(count <= watches.replacementCount, "new history", "\(bench.newHistories)")
        let newTerm = try await cluster.client.status().raftTerm
        let hadElection = exchange(&term, with: newTerm) ?? newTerm != newTerm
        if isStrict {
            try warnings.checkCauses(hadElection: hadElection)
        } else if hadElection {
            warnings.note(.election)
        }
    }

    /// Waits until the console shows the keys, leases, members, leader and revision of a plain read.
    func compare(_ console: ConsoleBench) async throws {
        console.resize(to: Size(columns: 120, rows: 36))
        console.type("7")
        try await agree(console) { try $0.compareLeases(console.model) }
        console.type(console === bench ? "2" : "2s")
        try await agree(console) { plain in
            try plain.compareCluster(console.model)
            try plain.compareKeys(console.model)
            for watch in console.model.screens[WatchScreen.self].sessions {
                try watches.check(watch, isComplete: !plain.isLimited || watch.target.bytes.hasPrefix(Key("/u/")))
            }
            try warnings.checkEnded(console.model)
        }
        warnings.settle()
    }

    private func compareWithNewConsole() async throws {
        let second = try await cluster.attach()
        do {
            try await compare(second)
            try await agree(second) { _ in try WarningOracle.compareProblems(bench.model, second.model) }
        } catch {
            await second.end()
            throw Violation("new console", "\(error)\n\(second.screen)")
        }
        await second.end()
        try await compare(bench)
    }

    /// Reads the cluster again now and then, since leases expire by themselves.
    private func agree(_ console: ConsoleBench? = nil, _ check: (PlainRead) throws -> Void) async throws {
        var plain: (read: PlainRead, at: Duration)?
        var last: Violation?
        do {
            try await cluster.wait("agreement", seconds: isStrict ? 40 : 120) {
                if plain.map({ Clock.uptime - $0.at > .milliseconds(500) }) ?? true {
                    let read = try await PlainRead(cluster)
                    try await watches.read(cluster.client)
                    plain = (read, Clock.uptime)
                }
                if console !== bench { console?.pump() }
                do { try check(plain!.read) } catch let violation as Violation {
                    last = violation
                    return false
                }
                return true
            }
        } catch let late as Late {
            throw last ?? Violation("agreement", "\(late)")
        }
    }
}
