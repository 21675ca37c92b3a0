import QuarterdeckModel

/// Collects the checks of a round. One bad response may be a race or an election, so a suspicion stays open until a
/// later round confirms it.
struct RoundChecks: Sendable {
    private(set) var list: [Check] = []
    private(set) var now = Moment(milliseconds: 0)
    /// Members that the user has just changed. Their slowness is not trouble of the cluster.
    private(set) var excused: Set<MemberID> = []
    /// When each suspicion of the last round, and of this one, was first seen.
    private var earlier: [String: Moment] = [:]
    private var current: [String: Moment] = [:]

    mutating func beginRound(at now: Moment, excused: Set<MemberID>) {
        (list, earlier, current) = ([], current, [:])
        (self.now, self.excused) = (now, excused)
    }

    /// - Parameter at: the time of the evidence, if it is from an earlier round.
    mutating func add(
        _ topic: Check.Topic, _ state: Check.State, _ members: [MemberID], _ text: String, at: Moment? = nil
    ) {
        list.append(Check(topic, state, members, text, at: at ?? now))
    }

    /// Adds an open check, which takes the state `outcome` when it has been seen in each round for some time.
    /// - Parameter key: distinguishes this suspicion from others about the same members.
    mutating func suspect(
        _ topic: Check.Topic, _ members: [MemberID], _ text: String, milliseconds: Int64, key: String = "",
        outcome: Check.State = .fails
    ) {
        let name = "\(topic) \(members) \(key)"
        let since = min(earlier[name] ?? now, now)
        current[name] = since
        add(topic, earlier[name] != nil && now.since(since).milliseconds >= milliseconds ? outcome : .open, members, text)
    }

    /// As `suspect`, for a fault that the user's own change may explain.
    mutating func suspectUnlessExcused(_ topic: Check.Topic, _ members: [MemberID], _ text: String, milliseconds: Int64) {
        guard excused.isDisjoint(with: members) else {
            return add(topic, .unchecked, members, "\(text), after your change")
        }
        suspect(topic, members, text, milliseconds: milliseconds)
    }
}
