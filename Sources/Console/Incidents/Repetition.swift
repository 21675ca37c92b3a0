import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// The scenario that repeats some faults with their timing, inside the command that runs it against a program.
struct Repetition {
    /// The nodes learn the program's habits in this time.
    private static let warmUp: TimeSpan = .seconds(5)
    /// The time for recovery after the last fault.
    private static let recovery: TimeSpan = .seconds(10)

    private let accounts: [HarmAccount]
    private let engine: String?

    /// - Parameter accounts: oldest first. The first one has an act.
    init(_ accounts: [HarmAccount], engine: String?) { (self.accounts, self.engine) = (accounts, engine) }

    /// The first word of the name of the program that suffered most.
    private var program: String {
        let worst: ProgramHarm? = accounts.flatMap(\.programs).max { $0.severity < $1.severity }
        return "./" + (worst.map { Format.oneLine(String($0.program.prefix { $0 != " " })) } ?? "your-program")
    }

    private var nodeCount: Int { (accounts[0].nodeCount | 1).clamped(to: 1...7) }

    var remarks: [String] {
        let start: String =
            "Replace \(program) by the command that starts your program, which gets its endpoints in "
            + "ETCDCTL_ENDPOINTS. The exit status is 1 unless it recovers."
        let size: String = "The playground had \(accounts[0].nodeCount) nodes, and a scenario has an odd number."
        return [start] + (nodeCount == accounts[0].nodeCount ? [] : [size])
    }

    var command: [String] {
        let options: [String] = engine?.hasPrefix("etcd") == true ? ["--engine", "etcd"] : []
        let line: String = ShellText.line(["quarterdeck", "scenario", "/dev/stdin"] + options + ["--", program])
        return ["\(line) <<'END'"] + scenario + ["END"]
    }

    var scenario: [String] {
        var lines: [String] = ["title: " + YAMLString.scalar(Format.oneLine(accounts[0].title))]
        lines += ["nodes: \(nodeCount)", "steps:"]
        func step(_ name: String, _ value: String) { lines.append("  - \(name): \(YAMLString.scalar(value))") }
        var clock: Moment = accounts[0].start.earlier(by: Self.warmUp)
        func hold(until time: Moment) {
            guard time.since(clock) >= .milliseconds(100) else { return }
            lines.append("  - hold: \(Self.text(time.since(clock)))")
            clock = time
        }
        var healedAt: Moment = .distantPast
        for account in accounts where !account.acts.isEmpty {
            // A program's harm depends on whether its own node leads.
            let calm: Moment = account.start.earlier(by: Self.warmUp)
            let isCalm: Bool = healedAt <= calm.earlier(by: Self.warmUp)
            if let leader = account.leader, nodeCount > 1, isCalm || !hasFault(leader, at: account.start) {
                hold(until: isCalm ? calm : account.start)
                if !isCalm { lines.append("  - wait: {for: \(YAMLString.scalar("\(leader) caught up")), within: 30s}") }
                step("lead", leader)
            }
            for act in account.acts {
                hold(until: act.since)
                step(act.step, act.phrase)
                healedAt = max(healedAt, act.until ?? .distantFuture)
                guard let until = act.until, until > act.since else { continue }
                lines.append("    for: \(Self.text(until.since(act.since)))")
            }
        }
        if healedAt == .distantFuture {
            healedAt = accounts.map(\.span.upperBound).reduce(clock, max)
            hold(until: healedAt)
            step("heal", "all")
        }
        hold(until: healedAt.later(by: Self.recovery))
        return lines + ["  - expect: {programs recovered: true}"]
    }

    private func hasFault(_ node: String, at time: Moment) -> Bool {
        accounts.flatMap(\.acts).contains { act in
            act.since < time && act.until ?? .distantFuture > time
                && act.phrase.split(separator: " ").contains(node[...])
        }
    }

    /// In tenths of a second.
    private static func text(_ span: TimeSpan) -> String {
        let tenths: Int64 = max(1, (span.milliseconds + 50) / 100)
        return "\(tenths / 10)" + (tenths % 10 == 0 ? "" : ".\(tenths % 10)") + "s"
    }
}
