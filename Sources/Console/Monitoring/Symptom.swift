import QuarterdeckModel

/// Trouble as an operator sees it. Its timer continues while one problem replaces another.
enum Symptom: Hashable, Sendable {
    case noAnswer, writesFail, slowRequests
    /// Any problems whose own alerts wait for at most this long.
    case unhealthy(delay: TimeSpan)

    /// The most specific first.
    static let all: [Symptom] = [
        .noAnswer, .writesFail, .slowRequests, .unhealthy(delay: .minutes(1)),
        .unhealthy(delay: Problem.Kind.noQuorum.alertDelay),
        .unhealthy(delay: Problem.Kind.unseen.alertDelay),
    ]

    var rule: Alert.Rule {
        switch self {
        case .noAnswer: .noAnswer
        case .writesFail: .writesFail
        case .slowRequests: .slowCalls
        case .unhealthy: .unhealthy
        }
    }

    var delay: TimeSpan {
        switch self {
        case .noAnswer: Problem.Kind.unanswered.alertDelay
        case .writesFail, .slowRequests: .minutes(1)
        case .unhealthy(let delay): delay
        }
    }

    /// A shorter break does not end it. The short elections of a rolling restart must not add up.
    var toleratedBreak: TimeSpan { self == .slowRequests ? .seconds(15) : .zero }

    func includes(_ problem: Problem) -> Bool {
        switch (self, problem.kind) {
        case (.noAnswer, .unanswered): true
        case (.writesFail, .noQuorum), (.writesFail, .noLeader), (.writesFail, .noSpace), (.writesFail, .corrupt): true
        case (.writesFail, .check(.commits, _)), (.writesFail, .check(.reads, _)): problem.severity == .critical
        case (.slowRequests, .alert(let rule, _)): rule.isAboutSpeed
        case (.unhealthy(let delay), let kind): kind.alertDelay > .zero && kind.alertDelay <= delay
        default: false
        }
    }
}
