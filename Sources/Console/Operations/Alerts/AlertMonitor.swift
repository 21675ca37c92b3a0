import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckValues
import Synchronization

/// Checks the alert rules every ten seconds against the reports about the cluster. It sends no requests to the cluster.
package final class AlertMonitor: Sendable {
    /// The connections to the session. The closures hold weak references, since the mailbox refers to this object.
    struct Ways: Sendable {
        var post: @Sendable (DataEvent) -> Void
        var tell: @Sendable (ClusterEvent.Kind) -> Void
    }

    private struct Call {
        var alert: Alert
        var isOn: Bool
    }

    private struct State {
        var watch: AlertWatch
        var active: [Alert] = []
        /// Alerts whose command has not run yet.
        var calls: [Call] = []
        var isCalling = false
    }

    private static let rowMilliseconds: Int64 = 10_000
    private static let callLimit = 100
    private static let callMilliseconds = 30_000

    private let cluster: String
    private let settings: AlertSettings
    private let ways: Ways
    private let state = Mutex(State(watch: AlertWatch(now: Clock.now())))

    init(cluster: String, settings: AlertSettings, ways: Ways) {
        self.cluster = cluster
        self.settings = settings
        self.ways = ways
    }

    /// Called by the thread that posts the event. Returns at once.
    func receive(_ event: DataEvent) { state.withLock { $0.watch.receive(event, at: Clock.now()) } }

    func run() async {
        while !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(AlertMonitor.rowMilliseconds), tolerance: .seconds(1))
            guard !Task.isCancelled else { return }
            look()
        }
    }

    private func look() {
        let news = state.withLock { state -> AlertNews? in
            state.watch.close(at: Clock.now())
            // The cluster does not answer, so nothing is known about a change.
            if state.watch.window.isEmpty { return nil }
            let former = state.active
            var active = AlertRules.alerts(in: state.watch.window)
            for index in active.indices { if let known = former.first(where: active[index].isSame) { active[index].since = known.since } }
            guard active != former else { return nil }
            state.active = active
            let began = active.filter { alert in !former.contains(where: alert.isSame) }, ended = former.filter { alert in !active.contains(where: alert.isSame) }
            return AlertNews(active: active, began: began, ended: ended, rings: settings.ringsBell && !(began.isEmpty && ended.isEmpty))
        }
        guard let news else { return }
        ways.post(.alerts(news))
        for alert in news.began { ways.tell(.note("alert: \(alert.reason) \(alert.remedy)", isBad: true)) }
        for alert in news.ended { ways.tell(.note("alert ended: \(alert.reason)", isBad: false)) }
        call(news.began.map { Call(alert: $0, isOn: true) } + news.ended.map { Call(alert: $0, isOn: false) })
    }

    /// The alerts by everything that is known now, for a caller that checks once.
    package func report() -> [Alert] {
        state.withLock { state in
            state.watch.close(at: Clock.now())
            return AlertRules.alerts(in: state.watch.window, isWhole: true)
        }
    }

    // MARK: The person's command

    /// Runs the commands one at a time, in the order of the alerts.
    private func call(_ alerts: [Call]) {
        guard let command = settings.command, !alerts.isEmpty else { return }
        let mustStart = state.withLock { state in
            state.calls = Array((state.calls + alerts).suffix(AlertMonitor.callLimit))
            defer { state.isCalling = true }
            return !state.isCalling
        }
        guard mustStart else { return }
        Task.detached { [self] in
            while let call = nextCall() { await run(command, call.alert, isOn: call.isOn) }
        }
    }

    private func nextCall() -> Call? {
        state.withLock { state in
            if state.calls.isEmpty {
                state.isCalling = false
                return nil
            }
            return state.calls.removeFirst()
        }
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
            let process = try await ChildProcess.start(["/bin/sh", "-c", command], environment: environment, takesInput: false, line: { _ in }, ended: { _, _ in })
            guard let end = await process.ended(withinMilliseconds: AlertMonitor.callMilliseconds) else {
                // The process leads a session of its own, so that this ends its children, too.
                kill(-process.pid, SIGKILL)
                return ways.post(.notice("alert-command: ended after \(AlertMonitor.callMilliseconds / 1_000) s", isBad: true))
            }
            if end.status != 0 { ways.post(.notice("alert-command failed: \(end.text)", isBad: true)) }
        } catch {
            ways.post(.notice("alert-command: \(error)", isBad: true))
        }
    }
}
