import QuarterdeckModel

/// The state of one member, judged from all evidence.
package struct MemberVerdict: Hashable, Sendable {
    package let id: MemberID
    package let name: String
    package let isVoter: Bool
    package var state: MemberCondition
    package var basis: Basis
    /// Its part in the consensus. This is `state`, except that a stopping or blocked member may still lead or follow.
    package let standing: MemberCondition
    /// Since when it is away, if that is known.
    package var since: Moment?
    /// Why it does not respond here, or what its owner reports.
    package var reason: String?
    /// The report of the members that decided, as a clause: `n1 receives nothing from it`.
    package var report: String?
    /// Whether it responds to calls from this machine.
    package var isReached: Bool
    /// Its owner reports its end, or its address refuses connections and its peers have lost it too. A fault between
    /// this machine and the member does not explain that.
    package var hasEnded = false

    /// No process has its address, so it can be started.
    package var canBeStarted: Bool { state == .down && !basis.isInferred }
    /// The cluster has it.
    package var works: Bool { !isMissing && !isUnseen && standing != .starting }
    /// The cluster lacks it.
    package var isMissing: Bool { [.cutOff, .paused, .hung, .down].contains(standing) }
    /// It does not respond here, and no other member reports whether it works.
    package var isUnseen: Bool { standing == .unknown }

    /// The first steps for members that do not work: one sentence for those of each state.
    package static func advice(for members: [MemberVerdict]) -> [String] {
        var rest = members
        func sentence(_ isMeant: (MemberVerdict) -> Bool, _ text: (String) -> String) -> String? {
            let names = rest.filter(isMeant).map(\.name)
            rest.removeAll(where: isMeant)
            return names.isEmpty ? nil : text(Format.list(names))
        }
        return [
            sentence({ $0.state == .blocked }, { "Check the storage of \($0)." }),
            sentence(\.canBeStarted, { "Start \($0) again." }),
            sentence({ $0.state == .stopping }, { "Wait until the shutdown of \($0) has ended." }),
            sentence({ _ in true }, { "Look at the process and the disk of \($0)." }),
        ].compactMap(\.self)
    }
}

extension MemberState {
    /// The repair that its fatal line calls for. nil: a restart may be enough.
    /// - Parameter hasQuorum: members can be removed and added only with a quorum.
    package func fatalRemedy(hasQuorum: Bool) -> String? {
        guard let cause = fatalLine?.cause else { return nil }
        switch cause {
        case .diskFull: return "Free space on the disk of \(name), then start it again."
        case .dataLost:
            let repair =
                hasQuorum
                ? "Remove it, and add it again with an empty data directory."
                : "Replace it when the others have a quorum, or restore a snapshot."
            return "\(name) has lost its data, so a restart fails again. \(repair)"
        }
    }
}
