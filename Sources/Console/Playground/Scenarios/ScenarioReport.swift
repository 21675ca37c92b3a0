import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform

/// The result of a scenario. `quarterdeck scenario --json` prints it, so the names must not change.
package struct ScenarioReport: Codable, Sendable {
    package struct Expectation: Codable, Sendable {
        package var what: String
        package var wanted: String
        package var found: String
        package var held: Bool
    }

    package struct Step: Codable, Sendable {
        /// From 1, in the order of execution. Each repetition of a step has its own number.
        package var number: Int
        package var line: Int
        package var action: String
        package var caption: String?
        /// The result of the step, in one line.
        package var detail: String
        package var startSeconds: Double
        package var seconds: Double
        package var failed: Bool
        package var expectations: [Expectation]?
    }

    package struct Election: Codable, Sendable {
        package var term: Term
        package var leader: String
        package var atSeconds: Double
        package var leaderlessMilliseconds: Int64
    }

    package struct Leaderless: Codable, Sendable {
        package var count: Int
        package var longestMilliseconds: Int64
        package var totalMilliseconds: Int64
    }

    /// The canary's small writes, fifty a second.
    package struct Canary: Codable, Sendable {
        package var acknowledged: Int
        package var retried: Int
        package var failed: Int
        package var longestGapMilliseconds: Int64
        package var confirmed: Int
        package var lost: Int
    }

    package struct Load: Codable, Sendable {
        package var acknowledgedWrites: Int
        package var confirmedWrites: Int
        package var unknownWrites: Int
        package var checkedReads: Int
        package var failedOperations: Int
    }

    package enum Outcome: String, Codable, Sendable { case passed, failed, stopped }

    package var scenario: String
    package var title: String
    package var engine: String
    package var nodes: Int
    package var outcome: Outcome
    /// The first failed expectation or step.
    package var failure: String?
    package var seconds: Double
    package var steps: [Step]
    package var elections: [Election]
    package var leaderless: Leaderless
    package var canary: Canary
    package var load: Load
    /// Violations that the consistency checks found. Empty: consistent.
    package var violations: [String]
    /// What each program suffered from each fault.
    package var programs: [ProgramHarm.Row] = []

    /// The last line of the output.
    package var summary: String {
        var parts = ["\(elections.count) \(elections.count == 1 ? "election" : "elections")"]
        if leaderless.longestMilliseconds > 0 {
            parts.append("longest time without a leader: \(leaderless.longestMilliseconds) ms")
        }
        parts.append("longest write outage: \(canary.longestGapMilliseconds) ms")
        let written = load.acknowledgedWrites + canary.acknowledged
        let isWhole = written > 0 && violations.isEmpty && canary.lost == 0
        parts.append("\(Format.count(written)) acknowledged writes" + (isWhole ? ", none lost" : ""))
        return "\(outcome.rawValue) in \(String(printf: "%.1f", seconds)) s: " + parts.joined(separator: ", ")
    }
}

/// Descriptions of the parts of a scenario.
package enum ScenarioText {
    package static func milliseconds(_ n: Int64) -> String { n < 10_000 ? "\(n) ms" : String(printf: "%.1f s", Double(n) / 1_000) }

    package static func name(_ action: Scenario.Action) -> String {
        switch action {
        case .say: "say"
        case .pick: "pick"
        case .load: "load"
        case .fault: "fault"
        case .heal: "heal"
        case .restart: "restart"
        case .lead: "lead"
        case .members(.add): "add"
        case .members(.remove): "remove"
        case .put: "put"
        case .compact: "compact"
        case .time: "time"
        case .fire: "fire"
        case .wait: "wait"
        case .hold: "hold"
        case .pause: "pause"
        case .repeated: "repeat"
        case .expect: "expect"
        case .task: "task"
        case .ask: "ask"
        case .reveal: "reveal"
        case .note: "note"
        case .ctl(let line): line.isShell ? "run" : "ctl"
        case .program: "start"
        case .end: "end"
        case .spare: "spare"
        case .simulate: "simulate"
        }
    }

    /// For "waits until ...".
    package static func text(_ condition: Scenario.Condition, _ names: (Scenario.Selector) -> String) -> String {
        func clause(_ nodes: Scenario.Selector, _ ofOne: String, _ ofSeveral: String) -> String {
            names(nodes) + " " + ([.all, .followers, .rest, .down].contains(nodes) ? ofSeveral : ofOne)
        }
        return switch condition {
        case .leader: "there is a leader"
        case .anotherLeader: "there is another leader"
        case .noLeader: "there is no leader"
        case .leads(let nodes): "\(names(nodes)) leads"
        case .follows(let nodes): clause(nodes, "follows the leader", "follow the leader")
        case .down(let nodes): clause(nodes, "is down", "are down")
        case .up(let nodes): clause(nodes, "is up", "are up")
        case .caughtUp(let nodes): clause(nodes, "has caught up", "have caught up")
        case .campaigns(let nodes): clause(nodes, "has asked for pre-votes", "have asked for pre-votes")
        case .refused(let nodes): "a vote for \(names(nodes)) is refused"
        case .writesSucceed: "writes succeed"
        case .writesFail: "writes fail"
        case .writes(let count): "\(Format.count(count)) writes were acknowledged"
        case .snapshotInstalled: "a snapshot was installed"
        case .nodesDown(let count): "\(count) nodes are down"
        case .fault(let verb): "a fault of the kind \(verb) is on"
        case .exactFault: "the fault is on"
        case .noFault: "no fault is on"
        case .key(let key, let version): version == 0 ? "\(key) is gone" : version == 1 ? "\(key) exists" : "\(key) has version \(version)"
        case .ctl(let line): "etcdctl \(line.words.prefix(2).joined(separator: " ")) \(line.fails ? "fails" : "answers as expected")"
        }
    }
}
