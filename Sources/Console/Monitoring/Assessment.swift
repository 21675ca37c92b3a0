import QuarterdeckModel

/// The problems that only metrics over time can show. The observer stores them in `ClusterState.metricAlerts`, so
/// `ClusterState.problems` gives every consumer the same list.
package struct Assessment: Sendable {
    package var alerts: [Alert] = []
    /// Something is slow or refused, or one sample suggests that. The observer then probes each second.
    package var wantsProbes = false
    /// Something has stalled lately. The observer then probes each member's process, to find the next stall's cause.
    package var expectsStalls: Bool = false
    /// The first stall is only seconds old. Frequent pages keep it apart from the next one.
    package var wantsPages: Bool = false
    /// Further samples will decide whether there is a problem.
    package var isOpen = false

    package init() {}

    package init(_ history: ClusterHistory, _ thresholds: Thresholds, trouble: TroubleHistory? = nil, at now: Moment) {
        let cluster = history.cluster
        guard cluster.isSeen else { return }
        var speed = SpeedRules(history, thresholds, at: now)
        let counts = CountRules(history: history, now: now)
        let urgent = counts.refusals + speed.alerts()
        let isSuspicious = speed.isSuspicious || counts.hasNewRefusals
        (wantsProbes, isOpen) = (isSuspicious || !urgent.isEmpty, speed.isUndecided || isSuspicious && urgent.isEmpty)
        let rules: RecurrenceRules? = trouble.map { RecurrenceRules(trouble: $0, history: history, now: now) }
        let troubles: [Alert] = urgent + (rules?.alerts(beside: urgent) ?? [])
        let stallAge: TimeSpan = trouble?.timeSinceStall(at: now) ?? .forever
        expectsStalls = stallAge < Thresholds.Recurrence.gap
        wantsPages = stallAge < .seconds(10) && troubles.isEmpty
        let backup = [cluster.backup?.alert(at: now)].compactMap(\.self)
        alerts = (troubles + counts.leaderChanges + counts.failedProposals + counts.sizes + backup).map { alert in
            var alert = alert
            alert.since = cluster.metricAlerts?.first(where: alert.isSame)?.since ?? alert.since
            return alert
        }
    }
}
