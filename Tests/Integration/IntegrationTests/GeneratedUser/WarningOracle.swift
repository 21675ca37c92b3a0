@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI

/// Compares the console's warnings with the list of injected faults.
struct WarningOracle {
    enum Cause {
        /// One node is killed, paused or isolated.
        case node
        /// The quorum is lost, or the whole cluster has ended.
        case outage
        case election, quota, learner, rights
        /// A given endpoint does not belong to a member any more.
        case endpoint
    }

    private struct Warning {
        var text: String
        var causes: Set<Cause>
        /// It counts events of the last minutes.
        var lingers = false
    }

    var active: Set<Cause> = [] { didSet { active.forEach { note($0) } } }
    /// The causes since the console last showed only warnings with an active cause.
    private var recent: Set<Cause> = []
    private var all: Set<Cause> = []
    private var unexplained: [String: Warning] = [:]

    /// A cause that ends at once.
    mutating func note(_ cause: Cause) {
        recent.insert(cause)
        all.insert(cause)
    }

    /// Called after each batch of events.
    mutating func observe(_ model: Model) {
        for warning in Self.warnings(of: model) where warning.causes.isDisjoint(with: warning.lingers ? all : recent) {
            unexplained[warning.text] = warning
        }
    }

    /// - Parameter hadElection: a plain client has seen a new term. A busy machine causes that too.
    mutating func checkCauses(hadElection: Bool) throws {
        if hadElection { note(.election) }
        let texts = exchange(&unexplained, with: [:]).filter { !hadElection || !$1.causes.contains(.election) }.keys
        try Violation.unless(texts.isEmpty, "warning without a cause", "\(texts.sorted().prefix(3)) after \(recent)")
    }

    func checkEnded(_ model: Model) throws {
        let stale = Self.warnings(of: model).filter { $0.causes.isDisjoint(with: $0.lingers ? all : active) }
        try Violation.unless(stale.isEmpty, "lasting warning", "\(stale.map(\.text)) with \(active)")
    }

    /// A console that has just started does not know the events of the last minutes.
    static func compareProblems(_ old: Model, _ new: Model) throws {
        let kinds = [old, new].map { model in
            Set(model.problems.filter { $0.severity > .note && warning(of: $0)?.lingers == false }.map(\.kind))
        }
        try Violation.unless(
            kinds[0] == kinds[1], "problems", "the open console has \(kinds[0]), a new one \(kinds[1])")
    }

    mutating func settle() { recent = active }

    private static func warnings(of model: Model) -> [Warning] {
        var found = model.problems.filter { $0.severity > .note }.compactMap(warning(of:))
        let ofStreams: Set<Cause> = [.node, .outage, .rights, .election]
        if case .stopped(_, let reason, _)? = model.screens[KeysScreen.self].following {
            found.append(Warning(text: "keys have stopped: \(reason)", causes: ofStreams))
        }
        for watch in model.screens[WatchScreen.self].sessions where watch.isInterrupted {
            found.append(Warning(text: "a watch has stopped: \(watch.state)", causes: ofStreams))
        }
        if !model.faults.isEmpty { found.append(Warning(text: "a fault is on", causes: [.node, .outage, .quota])) }
        // All leases are renewed, or last for an hour, or end before they can be overdue.
        if model.screen == .leases, let text = model.seenScreen.sentenceWithFilter.line.texts.first,
            text.contains("not renewed")
        {
            found.append(Warning(text: text, causes: [.node, .outage]))
        }
        return found
    }

    /// nil: the machine or the release is the cause.
    private static func warning(of problem: Problem) -> Warning? {
        var warning = Warning(text: "\(problem.kind): \(problem.cause)", causes: [])
        switch problem.kind {
        case .badRelease: return nil
        case .alert(let rule, _) where rule.isAboutSpeed: return nil
        case .alert(.refusedCalls, _): warning.causes = [.outage]
        case .unanswered, .loginRefused, .versions: warning.causes = [.outage]
        case .noQuorum, .noLeader, .check(.reads, _), .check(.commits, _), .check(.login, _):
            warning.causes = [.node, .outage, .election]
        case .down, .cutOff, .unseen, .unreachable, .behind, .check(.links, _), .check(.progress, _),
            .check(.connections, _), .check(.answers, _):
            warning.causes = [.node, .outage]
        case .noSpace: warning.causes = [.quota]
        case .notStarted: warning.causes = [.learner, .outage]
        case .check(.endpoints, _): warning.causes = [.endpoint]
        case .check(.restarts, _): (warning.causes, warning.lingers) = ([.node, .outage], true)
        case .alert(.leaderChanges, _), .alert(.failedProposals, _):
            (warning.causes, warning.lingers) = ([.node, .outage, .election], true)
        case .alert(.recurring, _):
            warning.causes = [.node, .outage, .election, .quota, .rights]
            warning.lingers = true
        default: break
        }
        return warning
    }
}
