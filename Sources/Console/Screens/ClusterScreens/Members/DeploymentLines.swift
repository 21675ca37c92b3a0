import QuarterdeckModel
import QuarterdeckWidgets

/// The steps of a `quarterdeck apply` that works on this cluster. The console only shows them.
extension MembersScreen {
    func lines(of deployment: DeploymentProgress, width: Int) -> [[Span]] {
        var lines: [[Span]] = []
        for (index, step) in deployment.steps.enumerated() {
            switch step.state {
            case .open: lines.append([Span("· ", .faint), Span(step.text, .dim)])
            case .running(let since):
                lines.append([Span("▸ ", .accent, .bold), Span(step.text, .text, .bold), Span("  \(Format.age(now.since(since)))", .dim)])
                if let cost = step.cost { lines += Format.wrapped(cost, width - 2).map { [Span("  \($0)", .dim)] } }
            case .done(let fact): lines.append([Span("✓ ", .ok, .bold), Span(step.text, .text), Span(fact.map { "  \($0)" } ?? "", .dim)])
            case .failed(let reason):
                lines.append([Span("✕ ", .bad, .bold), Span(step.text, .bad)])
                lines += Format.wrapped(reason, width - 2).map { [Span("  \($0)", .bad)] }
            }
            if index == deployment.current, let reason = deployment.waits { lines += Format.wrapped("waits: \(reason)", width - 2).map { [Span("  \($0)", .warn)] } }
        }
        if deployment.needsPerson {
            lines += Format.wrapped("quarterdeck apply \(EtcdctlText.word(deployment.path)) continues from here", width - 2).map { [Span("  \($0)", .accent)] }
        }
        return lines
    }

    func keys(of deployment: DeploymentProgress) -> [Span] {
        if deployment.state == .running { return [Span("process \(deployment.process)", .dim)] }
        let word = deployment.state == .finished ? Span("done", .ok, .bold) : Span(deployment.state == .stopped ? "stopped" : "interrupted", .warn, .bold)
        return [word, Span("  "), Span("Esc", .key, .bold), Span(" dismisses it", .dim)]
    }

    /// Returns false while it runs, or if there is no deployment.
    mutating func putDeploymentAway() -> Bool {
        guard let deployment = state.deployment, deployment.state != .running else { return false }
        state.deployment = nil
        return true
    }
}

extension DeploymentProgress {
    package var place: String { current.map { "step \($0 + 1) of \(steps.count)" } ?? "done" }
    var needsPerson: Bool { state == .stopped || state == .interrupted }
}
