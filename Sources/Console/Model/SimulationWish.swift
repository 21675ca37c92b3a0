/// A rare moment to look for in simulated runs.
public struct SimulationWish: Hashable, Sendable {
    public enum Moment: String, CaseIterable, Sendable {
        /// A term in which several members campaigned and none won.
        case splitVote = "split-vote"
        /// A member starts without entries that it had in its log, because its disk had not finished writing them.
        case lostWrite = "lost-write"
    }

    public var moment: Moment
    /// The search begins with this seed.
    public var seed: UInt64 = 1

    public init(_ moment: Moment) { self.moment = moment }
}
