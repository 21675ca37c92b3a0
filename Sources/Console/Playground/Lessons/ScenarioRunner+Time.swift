import QuarterdeckConnections
import QuarterdeckModel
import Synchronization

/// The steps that control the nodes' time and their election timers.
extension ScenarioRunner {
    /// The limit until a node reports that its timer has run out.
    private static let firedMilliseconds: Int64 = 10_000

    func changeTime(_ command: TimeCommand) async throws -> String {
        let isWatched: Bool = reader != nil && !state.withLock(\.isPreparing)
        // After a hold, slow motion delivers the waiting messages before their responses. At normal speed they race.
        let isNeeded: Bool = command != .slow || isWatched || state.withLock(\.isHolding)
        // Later steps depend on a hold, so it fails on nodes without slow motion.
        guard command == .hold || isNeeded && stage.timeMode != nil else { return "the time stays as it is" }
        try await stage.changeTime(command)
        state.withLock { $0.isHolding = command == .hold }
        return command == .hold ? "the time is held" : command == .normal ? "normal speed" : "slow motion"
    }

    /// Returns when each node has asked for pre-votes.
    func fireTimers(of nodes: [MemberID]) async throws {
        let haveAsked: () -> Bool = hasHappened(to: nodes, since: Clock.now().milliseconds) { $0.campaignedAt }
        for node in nodes { try await stage.changeTime(.fireTimer(node)) }
        try await until("until the timers have run out", Self.firedMilliseconds, haveAsked)
    }

    /// A function that returns whether each node has a time of at least `since`, in milliseconds since 1970.
    func hasHappened(
        to nodes: [MemberID], since: Int64, _ times: @escaping (ScenarioLog.Facts) -> [MemberID: Int64]
    ) -> () -> Bool {
        { nodes.allSatisfy { times(self.stage.log.facts)[$0] ?? .min >= since } }
    }

    /// The part of a real span that counts for the limit of a wait: the nodes' time. While a step holds that time, the
    /// whole span counts, because the wait would never end otherwise.
    func countedMicroseconds(in real: Int64) -> Int64 {
        guard let time = stage.time, time.mode != .held || !state.withLock(\.isHolding) else { return real }
        return time.nodeMicroseconds(in: real)
    }
}
