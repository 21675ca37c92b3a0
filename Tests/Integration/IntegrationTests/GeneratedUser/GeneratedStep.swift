import Base

/// One action of the user, or one event in the cluster. Its seed decides the details, so any subsequence can run.
struct GeneratedStep: CustomStringConvertible {
    enum Kind: String, CaseIterable {
        // The user.
        case change, interruptedChange, browse, filter, watch, manageLease
        // Other clients.
        case write, burst, lease, compact, quiet
        // Faults and operators.
        case kill, pause, isolate, restart, moveLeader, outage, quota, heal, addLearner, removeVoter
        case expireTokens, changeRole, snapshot, restore, replace
        /// Waits until the open console agrees with a plain read, also while a minority is down.
        case compare

        fileprivate var weight: Int {
            switch self {
            case .write, .browse: 8
            case .change, .heal: 5
            case .compare, .filter, .watch, .burst, .lease, .snapshot: 3
            case .kill, .restart, .compact, .restore, .replace, .manageLease, .changeRole, .expireTokens: 2
            default: 1
            }
        }
    }

    var kind: Kind
    var seed: UInt64

    var description: String { "\(kind.rawValue):\(seed)" }

    static func sequence(seed: UInt64, count: Int) -> [GeneratedStep] {
        var random = SeededGenerator(seed: seed)
        let kinds = Kind.allCases.flatMap { repeatElement($0, count: $0.weight) }
        return (0..<count).map { _ in GeneratedStep(kind: random.pick(from: kinds), seed: random.next() % 1_000) }
    }

    /// Reads steps as a failure prints them.
    static func sequence(_ text: String) throws -> [GeneratedStep] {
        try text.split(separator: " ").map { word in
            let parts = word.split(separator: ":")
            guard parts.count == 2, let kind = Kind(rawValue: String(parts[0])), let seed = UInt64(parts[1]) else {
                throw Violation("input", "\(word) is not KIND:SEED")
            }
            return GeneratedStep(kind: kind, seed: seed)
        }
    }

    /// Removes ever smaller parts, as long as the rest still fails.
    static func shrink(
        _ steps: [GeneratedStep], runs: Int, fails: ([GeneratedStep]) async throws -> Bool
    ) async rethrows -> [GeneratedStep] {
        var (steps, size, start) = (steps, (steps.count + 1) / 2, 0)
        for _ in 0..<runs where size > 0 {
            let rest = Array(steps.prefix(start) + steps.dropFirst(start + size))
            if try await fails(rest) { steps = rest } else { start += size }
            if start >= steps.count { (size, start) = (size / 2, 0) }
        }
        return steps
    }
}

/// The console has shown something false.
struct Violation: Error, CustomStringConvertible {
    /// A shorter sequence must break the same rule.
    let rule: String
    let description: String

    init(_ rule: String, _ detail: String) { (self.rule, description) = (rule, "\(rule): \(detail)") }

    static func unless(_ holds: Bool, _ rule: String, _ detail: @autoclosure () -> String) throws {
        if !holds { throw Violation(rule, detail()) }
    }
}

extension SeededGenerator {
    mutating func pick<Item>(from items: [Item]) -> Item { items.randomElement(using: &self)! }
}
