import QuarterdeckModel

/// The leader of a cluster, and who reports it. A missing leader is reported only by members that must know.
package enum Leadership: Hashable, Sendable {
    case member(MemberID)
    /// These members have a leader and do not name it.
    case unnamed(reportedBy: [String])
    /// These members respond and have no leader. Empty for a playground, whose owner knows.
    case none(reportedBy: [String])
    case unknown

    var member: MemberID? { if case .member(let id) = self { id } else { nil } }
    var exists: Bool { if case .unnamed = self { true } else { member != nil } }
}

extension ClusterState {
    /// Members that respond do so at least this often.
    private static let pollInterval = TimeSpan.seconds(2)

    /// By the last reports, whatever their age.
    package var leadership: Leadership { leadership(at: nil) }

    /// It may be out of reach from here.
    public var leader: MemberState? {
        let id = leadership.member
        return members.first { $0.id == id }
    }

    /// When the member last reported its state. nil: it reports each change at once, so its report cannot be old.
    func reportedAt(_ member: MemberState) -> Moment? {
        kind == .playground || member.refusal != nil
            ? nil : [member.sampledAt, member.queuedAt].compactMap(\.self).max()
    }

    /// Whether the member's own report counts.
    /// - Parameter now: nil: reports of any age count.
    func hasReport(of member: MemberState, at now: Moment?) -> Bool {
        guard let now, let at = reportedAt(member) else { return member.responds }
        return member.responds && now.since(at) <= ClusterVerdict.statusLife
    }

    /// The claim with the newest term counts: an older leader may not have noticed yet that it was replaced.
    func leadership(at now: Moment?) -> Leadership {
        func isNewer(_ a: MemberState, than b: MemberState) -> Bool { a.term ?? 0 > b.term ?? 0 }
        // One that does not respond here has that role while the others follow it.
        let named = members.filter { $0.role == .leader && ($0.isUp || $0.isSilent || kind == .attached) }
            .min(by: isNewer)
        var reporters = members.filter { hasReport(of: $0, at: now) }
        // A learner has no election timer, so it names a leader that has long been lost.
        if kind == .attached, reporters.contains(where: { $0.role != .learner && $0.hearsLeader == false }) {
            reporters.removeAll { $0.role == .learner }
        }
        for reporter in reporters.sorted(by: isNewer) where reporter.hearsLeader != false {
            if let claimed = reporter.role == .leader ? reporter : named, canLead(claimed, at: now) {
                return .member(claimed.id)
            }
        }
        if kind == .playground { return .none(reportedBy: []) }
        let lacking = reporters.filter { $0.hearsLeader == false }
        let loss = now == nil ? nil : lacking.compactMap(reportedAt).max()
        // Members that have just fallen silent did not see the leader go.
        let having = reporters.filter { member in
            guard let loss, let at = reportedAt(member) else { return member.hearsLeader == true }
            return member.hearsLeader == true && loss.since(at) < Self.pollInterval
        }
        if !having.isEmpty { return .unnamed(reportedBy: having.map(\.name)) }
        return lacking.isEmpty ? .unknown : .none(reportedBy: lacking.map(\.name))
    }

    /// Followers name a leader for some time after it has ended.
    private func canLead(_ member: MemberState, at now: Moment?) -> Bool {
        !isReportedByOwner(member) && (member.hearsLeader != false || !hasReport(of: member, at: now))
    }

    /// Whether the owner of the process reports that it does not take part.
    func isReportedByOwner(_ member: MemberState) -> Bool {
        switch member.presence.state {
        case .paused, .cutOff: true
        case .down, .starting: kind == .playground
        default: false
        }
    }
}

extension MemberState {
    /// Whether it responds to calls from this machine.
    var responds: Bool { presence.state == .answers || presence.state == .cutOff }
}
