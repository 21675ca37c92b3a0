import QuarterdeckModel

/// The recent restarts of all members, and which of them were planned.
///
/// From outside, a follower's clean stop looks like a crash. So a restart counts as planned only if the member has
/// changed with it, or if it is a part of a rolling restart.
package struct RestartLog: Sendable {
    package struct Restart: Sendable {
        fileprivate enum Reason { case change, roll }

        package let member: MemberID
        package let at: Moment
        fileprivate var reason: Reason?

        package var isPlanned: Bool { reason != nil }
    }

    /// Members that restart in turn more often than this, within the time of the log, are in a loop.
    private static let rollLimit: Int = 4
    /// Members that start closer together were down together.
    private static let turn = TimeSpan.milliseconds(500)
    /// A dead leader is replaced within this time, perhaps after its own restart.
    private static let election = TimeSpan.seconds(5)
    /// A stopped member may be away for this long.
    static let absence = TimeSpan.minutes(1)
    /// A hundred restarts for each of five members.
    private static let limit: Int = 500

    /// Oldest first.
    package private(set) var restarts: [Restart] = []
    private var changedAt: [MemberID: Moment] = [:]

    package init() {}

    package mutating func add(_ member: MemberID, at start: Moment) {
        let isChange: Bool = changedAt[member].map { start <= $0 } ?? false
        let place: Int = restarts.firstIndex { $0.at > start } ?? restarts.count
        restarts.insert(Restart(member: member, at: start, reason: isChange ? .change : nil), at: place)
        if restarts.count > Self.limit { restarts.removeFirst() }
    }

    /// A person has changed the member, as by an upgrade. Its starts until now say nothing about the next ones.
    package mutating func noteChange(of member: MemberID, at now: Moment) {
        changedAt[member] = now
        for place in restarts.indices where restarts[place].member == member { restarts[place].reason = .change }
    }

    package mutating func keep(_ members: Set<MemberID>, at now: Moment) {
        restarts.removeAll {
            !members.contains($0.member) || now.since($0.at).magnitude >= Thresholds.leaderChanges.window
        }
        changedAt = changedAt.filter { members.contains($0.key) && $0.value <= now }
    }

    /// Marks each rolling restart: every voter once, one at a time, and no leader among them was lost.
    /// - Parameter failovers: the elections in which a leader is known to have failed.
    package mutating func findRolls(of voters: Set<MemberID>, failovers: [Moment], at now: Moment) {
        guard voters.count > 1 else { return }
        var places: [Int] = []
        for (place, last) in restarts.enumerated() where !last.isPlanned && voters.contains(last.member) {
            places = places.suffix(voters.count - 1) + [place]
            let roll: [Restart] = places.map { restarts[$0] }
            let start: Moment = roll[0].at.earlier(by: Self.absence)
            let end: Moment = last.at.later(by: Self.election)
            guard Set(roll.map(\.member)) == voters, end <= now, !failovers.contains(where: (start...end).contains),
                zip(roll, roll.dropFirst()).allSatisfy({ $1.at.since($0.at) >= Self.turn }),
                restarts.count(where: { $0.reason == .roll }) < Self.rollLimit * voters.count
            else { continue }
            for member in exchange(&places, with: []) { restarts[member].reason = .roll }
        }
    }
}
