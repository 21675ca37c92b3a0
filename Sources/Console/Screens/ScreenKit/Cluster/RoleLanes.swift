import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

package enum RoleLanes {
    /// How a member is shown. A state that is certain has a glyph of its own.
    package static func text(_ state: MemberCondition) -> (glyph: String, label: String, slot: Slot) {
        switch state {
        case .leader: ("♛", "LEADER", .leader)
        case .follower: ("●", "follower", .follower)
        case .preCandidate: ("◌", "pre-vote", .candidate)
        case .candidate: ("╌", "candidate", .candidate)
        case .learner: ("○", "learner", .learner)
        case .paused: ("‖", "paused", .warn)
        case .stopping: ("‖", "stopping", .warn)
        case .blocked: ("‖", "blocked", .warn)
        case .cutOff: ("≠", "isolated", .warn)
        case .hung: ("‖", "hung", .down)
        case .down: ("✕", "down", .down)
        case .noLeader: ("●", "no leader", .warn)
        case .answers: ("●", "answers", .text)
        case .unreachable: ("●", "unreached", .text)
        case .unknown: ("?", "unreached", .warn)
        case .starting: ("·", "starting", .dim)
        }
    }
}

extension ClusterReader {
    package var verdict: ClusterVerdict { world.verdict }

    package func condition(of member: MemberState) -> MemberCondition { verdict[member.id]?.state ?? .starting }
    package func standing(of member: MemberState) -> MemberCondition { verdict[member.id]?.standing ?? .starting }

    /// The reasons why a member is away, and who reports them.
    package func awayFacts(_ member: MemberState) -> [(String, [Span])] {
        guard let found = verdict[member.id] else { return [] }
        let (_, label, slot) = RoleLanes.text(found.state)
        var rows: [(String, [Span])] = []
        if let age = found.age(at: now), !found.works || !found.isReached {
            let isOurs = cluster.kind == .playground && (found.state == .paused || found.state == .cutOff)
            rows.append(
                (found.standing == .leader ? "unreached" : label, [Span(isOurs ? "\(age) ago" : "\(age): \(found.reason ?? "no answer")", slot == .text ? .warn : slot)]))
        }
        if let report = found.report { rows.append(("others", [Span(report, found.works ? .text : slot)])) }
        return rows
    }
}
