import QuarterdeckModel

extension Problem {
    package var stopsWrites: Bool { Symptom.writesFail.includes(self) }

    var alertDelay: TimeSpan { min(kind.alertDelay, needsRepair ? .seconds(30) : .forever) }
}

extension Problem.Kind {
    /// How long it has to last before it is an alert. Sizes, alarms and releases do not come and go.
    package var alertDelay: TimeSpan {
        switch self {
        case .alert(let rule, _) where rule.isAboutSpeed || rule == .refusedCalls || rule == .failedProposals:
            .minutes(1)
        case .unanswered: .seconds(30)
        case .loginRefused, .alert(.recurring, _): .minutes(1)
        case .corrupt, .noSpace, .otherAlarm, .nearlyFull, .badRelease, .neverCompacted, .alert: .zero
        case .caughtUp, .noRights, .unreachable, .behindProxy: .zero
        case .check(.clusters, _), .check(.revisions, _), .check(.hashes, _), .check(.restarts, _): .zero
        case .check(.users, _), .check(.descriptors, _), .check(.peerCertificates, _): .zero
        case .noLeader, .cutOff, .behind, .clocks, .check: .minutes(1)
        case .noQuorum: .minutes(3)
        case .down, .unseen, .versions, .notStarted: .minutes(20)
        }
    }
}

extension [Problem] {
    /// The worst first. Problems of the same severity keep their order, but a bad release stands for months, and must
    /// not hide today's trouble. Nor must a count of earlier trouble.
    package var sortedBySeverity: [Problem] {
        func rank(_ problem: Problem) -> Int { problem.kind == .badRelease ? 0 : problem.isRecurring ? 1 : 2 }
        return sorted { ($0.severity, rank($0)) > ($1.severity, rank($1)) }
    }
}
