import QuarterdeckModel
import QuarterdeckMonitoring

/// A step of a repair, as it is shown before the repair begins.
struct RepairStep: Hashable, Sendable {
    var text: String
    var command: String?
    var isManual = false
    /// The source of the complete line, which `y` copies.
    var act: MemberAct?
}

extension RepairStep {
    init(_ text: String, _ act: MemberAct?) { self.init(text: text, command: act?.etcdctl, act: act) }
}

extension MembersScreen {
    /// The steps that the console itself takes to end a problem. Empty: the problem has only its advice.
    func repairSteps(for problem: Problem) -> [RepairStep] {
        switch problem.kind {
        case .noSpace, .nearlyFull: return spaceSteps
        case .corrupt: return corruptionSteps
        case .caughtUp(let id): return [RepairStep("make \(name(of: id)) a voter", MemberAct.promote(id))]
        default: return []
        }
    }

    /// The steps that Enter begins, in fewer rows.
    private var spaceSteps: [RepairStep] {
        let form = SpaceForm(cluster, alsoFreesFiles: true)
        guard let procedure = try? form.procedure(cluster, verdict) else { return [] }
        let defragmented = procedure.steps.compactMap { if case .defragment(let id) = $0.job { id } else { nil } }
        return procedure.steps.compactMap { step in
            switch step.job {
            case .defragment(let id):
                guard id == defragmented.first else { return nil }
                let order = defragmented.count > 1 ? ", one by one" : ""
                let text = "defragment \(defragmented.map(name(of:)).joined(separator: ", "))\(order)"
                return RepairStep(text: text, command: MemberAct.defragmentLine, act: memberAct(of: step.job))
            case .recover: return RepairStep(text: procedure.text(step), isManual: true)
            default: return RepairStep(procedure.text(step), memberAct(of: step.job))
            }
        }
    }

    private var corruptionSteps: [RepairStep] {
        let disarm = RepairStep("disarm the alarm", MemberAct.disarm(kind: "CORRUPT"))
        guard let comparison = state.comparison else {
            var compare = RepairStep("compare the histories of the members", MemberAct.compareHistories)
            if ClusterLines(cluster: cluster).user != nil { compare.command = "etcdctl endpoint hashkv" }
            return [compare, RepairStep(text: "replace the member that differs: remove it, add and start another"), disarm]
        }
        if comparison.isEqual { return [RepairStep("the members' hashes match now: disarm the alarm", disarm.act)] }
        let voters = Set(cluster.members.filter { $0.role != .learner }.map(\.id))
        guard let outlier = comparison.outliers(among: voters)?.first else { return [] }
        let text = "\(name(of: outlier)) differs from the majority: replace it"
        return [RepairStep(text, MemberAct.remove(outlier)), disarm]
    }

    var advice: Advice { Advice(cluster, verdict) }
    /// The members belong to several clusters, and none of those can take the others back.
    var needsRestore: Bool { cluster.split?.main.isEmpty == true }

    func mayBeLost(_ id: MemberID) -> Bool { advice.mayReplace(id, at: now) }
    func mayBeGone(_ id: MemberID) -> Bool { verdict[id]?.repair == .findMachine && verdict.quorum.facts.holds }

    /// What Enter does about a problem. nil: it cannot do anything in this session.
    func repairKey(for problem: Problem) -> String? {
        if readOnlyObstacle != nil {
            switch problem.kind {
            case .check(.clusters, _): break
            case .noSpace, .nearlyFull, .caughtUp, .check: return nil
            case .down(let id) where mayBeLost(id) || mayBeGone(id): return nil
            case .corrupt where state.comparison != nil: return nil
            default: break
            }
        }
        return switch problem.kind {
        case .noSpace, .nearlyFull: "free space"
        case .corrupt: state.comparison == nil ? "compare" : "repair"
        case .noQuorum, .noLeader: verdict.isOneSided ? "the next step" : "other ways to recover the quorum"
        case .unanswered: advice.members.isEmpty ? nil : "ways to recover"
        case .check(.clusters, _) where needsRestore: "how to restore one cluster"
        case .down(let id) where mayBeGone(id): "remove it, if its machine is gone"
        case .down(let id): mayBeLost(id) ? "replace it, if its data are lost" : "its metrics"
        case .check: problem.outlier.map { "replace \(name(of: $0))" }
        case .behind, .cutOff: "its metrics"
        case .versions: "how to finish the upgrade"
        case .notStarted: "how to make it join"
        case .caughtUp: "promote"
        case .behindProxy: nil
        case .loginRefused, .noRights: "log in as another user"
        case .otherAlarm, .unseen, .unreachable, .badRelease, .clocks, .neverCompacted, .alert: nil
        }
    }

    /// The member that a problem is about. Of several it is the one with the fullest database.
    func member(with problem: Problem) -> MemberID? {
        switch problem.kind {
        case .down(let id), .cutOff(let id), .unreachable(let id), .nearlyFull(let id), .behind(let id), .notStarted(let id), .caughtUp(let id): return id
        case .check(_, let members): return members.first
        // The guide continues with this member.
        case .noQuorum, .noLeader: return Guide.survivor(of: cluster, verdict)?.id
        case .noSpace, .corrupt, .otherAlarm:
            let kind = problem.kind == .noSpace ? "NOSPACE" : problem.kind == .corrupt ? "CORRUPT" : nil
            let owners = cluster.members.filter { member in cluster.alarms.contains { ($0.id == member.id || $0.member == member.name) && (kind == nil || $0.kind == kind) } }
            return owners.max { ($0.quotaPercent ?? 0, $1.id) < ($1.quotaPercent ?? 0, $0.id) }?.id
        default: return cluster.members.first { $0.name == problem.subject }?.id
        }
    }
}

extension Problem {
    /// A member whose data differ from those of a majority.
    var outlier: MemberID? {
        guard case .check(let topic, let members) = kind, topic.claim == .data else { return nil }
        return members.first
    }

    /// The effect on clients and the reason, where the cause has both.
    package var parts: (effect: String, reason: String)? {
        guard let end = cause.firstRange(of: ". ")?.lowerBound else {
            switch kind {
            case .unanswered, .loginRefused: return (cause, remedy)
            default: return nil
            }
        }
        if kind == .noQuorum, let effect = cause.firstRange(of: ": writes ") {
            // Fatal log lines may follow the effect. They belong to the reason.
            let tail = cause[effect.upperBound...]
            let stop = tail.firstRange(of: ". ").map { tail.index(after: $0.lowerBound) } ?? tail.endIndex
            return ("Writes \(tail[..<stop])", "\(cause[..<effect.lowerBound]).\(tail[stop...])")
        }
        let first = String(cause[..<end]) + ".", rest = String(cause[cause.index(end, offsetBy: 2)...])
        return switch kind {
        case .noSpace, .corrupt: (first, rest)
        // The second sentence only limits the first.
        case .noLeader where subject != nil: (first, rest)
        case .noQuorum, .noLeader, .unseen: quotes.isEmpty ? (rest, first) : nil
        case .check where isUrgent: quotes.isEmpty ? (rest, first) : nil
        case .unanswered where !quotes.isEmpty: (first, rest)
        case .unanswered, .loginRefused: (cause, remedy)
        default: nil
        }
    }
}
