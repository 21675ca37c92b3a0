import QuarterdeckModel

/// Makes one alert of those with the same symptom, so that one incident notifies a person once. The members are its
/// detail. A value without clock or I/O.
package struct AlertGroups: Sendable {
    private struct Key: Hashable {
        var rule: Alert.Rule
        var subject: String?

        /// An overload shows as many causes, which replace each other from minute to minute.
        init(_ alert: Alert) {
            let isOwn = [.certificateExpires, .alarm, .backup, .twoClusters, .dataDiffer].contains(alert.rule)
            rule = alert.rule.isAboutSpeed ? .slowCalls : alert.rule
            subject = isOwn ? alert.subject : nil
        }

        /// A shorter break does not end the alert.
        var toleratedBreak: TimeSpan {
            [.slowCalls, .recurring, .failedProposals, .refusedCalls, .notServing].contains(rule) ? .minutes(1) : .zero
        }
    }

    private struct Group {
        var key: Key
        var alert: Alert
        var seenAt: Moment
    }

    private var groups: [Group] = []

    package init() {}

    /// - Parameter alerts: those of this moment, the most urgent first.
    /// - Returns: nil if nothing has changed. An alert that has become critical begins again.
    package mutating func advance(with alerts: [Alert], at now: Moment) -> AlertNews? {
        let before = groups
        var began: [Alert] = []
        groups = []
        for first in alerts where !groups.contains(where: { $0.key == Key(first) }) {
            let key = Key(first)
            var alert = Self.merged(alerts.filter { Key($0) == key })
            // A script pairs the end with the beginning by name and subject.
            if let known = before.first(where: { $0.key == key })?.alert {
                alert.rule = known.rule
                alert.subject = known.subject
                alert.since = known.since
                if alert.severity > known.severity { began.append(alert) }
                if key.toleratedBreak > .zero { alert.severity = max(alert.severity, known.severity) }
            } else {
                began.append(alert)
            }
            groups.append(Group(key: key, alert: alert, seenAt: now))
        }
        var ended: [Alert] = []
        for old in before where !groups.contains(where: { $0.key == old.key }) {
            if (.zero..<old.key.toleratedBreak).contains(now.since(old.seenAt)) {
                groups.append(old)
            } else {
                ended.append(old.alert)
            }
        }
        let active = groups.map(\.alert)
        return active == before.map(\.alert) ? nil : AlertNews(active: active, began: began, ended: ended)
    }

    private static func merged(_ alerts: [Alert]) -> Alert {
        var alert = alerts[0]
        alert.severity = alerts.map(\.severity).max() ?? alert.severity
        let others = Set(alerts.compactMap(\.subject)).filter { $0 != alert.subject && !alert.reason.contains($0) }
        if !others.isEmpty { alert.reason += " It also concerns \(Format.list(others.sorted()))." }
        return alert
    }
}
