import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckProcesses
import Synchronization

/// Checks the alert rules every ten seconds against the reports about the cluster. It sends no requests to the cluster.
package final class AlertMonitor: Sendable {
    private struct Call {
        var alert: Alert
        var isOn: Bool
    }

    private struct State {
        var timer = AlertTimer()
        var groups = AlertGroups()
    }

    private static let intervalMilliseconds: Int64 = 10_000
    private static let callLimit = 100
    private static let callMilliseconds = 30_000

    private let cluster: String
    private let settings: AlertSettings
    private let mailbox: Mailbox
    /// Alerts whose command has not run yet.
    private let calls = AsyncStream.makeStream(of: Call.self, bufferingPolicy: .bufferingNewest(AlertMonitor.callLimit))
    private let state = Mutex(State())

    init(cluster: String, settings: AlertSettings, mailbox: Mailbox) {
        self.cluster = cluster
        self.settings = settings
        self.mailbox = mailbox
        mailbox.tap("alerts") { [weak self] in self?.receive($0) }
    }

    /// Called by the thread that posts the event. Returns at once.
    func receive(_ event: DataEvent) { state.withLock { $0.timer.receive(event, at: Clock.now()) } }

    func run() async {
        async let _ = runCommands()
        while !Task.isCancelled {
            try? await Clock.sleep(for: .milliseconds(AlertMonitor.intervalMilliseconds), tolerance: .seconds(1))
            guard !Task.isCancelled else { return }
            look()
        }
    }

    private func look() {
        let news = state.withLock { state -> AlertNews? in
            let now = Clock.now()
            guard let alerts = state.timer.alerts(at: now), var news = state.groups.advance(with: alerts, at: now) else {
                return nil
            }
            news.rings = settings.ringsBell && !(news.began.isEmpty && news.ended.isEmpty)
            return news
        }
        guard let news else { return }
        mailbox.post(.alerts(news))
        for alert in news.began {
            mailbox.publish(.event(.note("alert: \(alert.reason) \(alert.remedy)", isBad: true)))
        }
        for alert in news.ended { mailbox.publish(.event(.note("alert ended: \(alert.reason)", isBad: false))) }
        for alert in news.began { calls.continuation.yield(Call(alert: alert, isOn: true)) }
        for alert in news.ended { calls.continuation.yield(Call(alert: alert, isOn: false)) }
    }

    // MARK: The person's command

    /// Runs the commands one at a time, in the order of the alerts.
    private func runCommands() async {
        guard let command = settings.command else { return }
        for await call in calls.stream where !Task.isCancelled { await run(command, call.alert, isOn: call.isOn) }
    }

    private func run(_ command: String, _ alert: Alert, isOn: Bool) async {
        var environment = ProcessInfo.processInfo.environment
        environment["QUARTERDECK_ALERT"] = alert.rule.rawValue
        environment["QUARTERDECK_ALERT_STATE"] = isOn ? "begins" : "ends"
        environment["QUARTERDECK_ALERT_SEVERITY"] = alert.severity.rawValue
        environment["QUARTERDECK_ALERT_CLUSTER"] = cluster
        environment["QUARTERDECK_ALERT_SUBJECT"] = alert.subject ?? ""
        environment["QUARTERDECK_ALERT_REASON"] = alert.reason
        environment["QUARTERDECK_ALERT_REMEDY"] = alert.remedy
        do {
            let process = try await ChildProcess.start(
                ["/bin/sh", "-c", command], environment: environment, takesInput: false, line: { _ in },
                ended: { _, _ in })
            let limit = AlertMonitor.callMilliseconds
            guard let end = await process.ended(withinMilliseconds: limit, isCancellable: true) else {
                // The session has ended. A notification that is on its way may still go out.
                if Task.isCancelled { return }
                // The process leads a session of its own, so that this ends its children, too.
                kill(-process.pid, SIGKILL)
                return mailbox.post(
                    .notice("alert-command: ended after \(AlertMonitor.callMilliseconds / 1_000) s", isBad: true))
            }
            if end.status != 0 { mailbox.post(.notice("alert-command failed: \(end.text)", isBad: true)) }
        } catch {
            mailbox.post(.notice("alert-command: \(error)", isBad: true))
        }
    }
}
