import Base
import QuarterdeckModel
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// The console's own traffic: the canary and the workload.
final class TrafficCommands: SessionPart {
    let context: SessionContext
    let canary: Canary
    let canaryPolicy: CanaryPolicy
    let space = SpaceGuard()
    private let outages: OutageMeter
    private let workload = Mutex<Workload?>(nil)
    private let fullReason = Mutex<String?>(nil)

    init(_ context: SessionContext) {
        let (mailbox, configuration) = (context.mailbox, context.client.configuration)
        self.context = context
        outages = OutageMeter { mailbox.publish(.outage($0)) }
        canary = Canary(
            configuration: configuration, in: context.tasks, outages: outages, space: space,
            onFull: { Self.report("test writes stopped: \($0)", to: mailbox) }, post: { mailbox.post($0) })
        canaryPolicy = CanaryPolicy(canary)
        mailbox.tap("canary") { [canaryPolicy] in canaryPolicy.receive($0) }
        mailbox.tap("space") { [space] event in
            if case .cluster(let cluster) = event { space.observe(cluster.members) }
        }
    }

    /// The footer shows the text now, and the list of events keeps it.
    private static func report(_ text: String, to mailbox: Mailbox) {
        mailbox.post(.notice(text, isBad: true))
        mailbox.note(text, isBad: true)
    }

    /// The reason why the last load has stopped by itself. nil: it has not.
    var loadStopReason: String? { fullReason.withLock { $0 } }

    var isLoading: Bool { workload.withLock { $0 != nil } }

    /// The keys that stay behind if the session ends now.
    var ranges: [KeyRange] {
        let prefix = workload.withLock { $0?.keyPrefix }
        return [prefix.map { KeyRange.prefix(Key($0)) }, canary.key.map { .single(Key($0)) }].compactMap(\.self)
    }

    func logIn(as user: String, password: String) {
        canary.logIn(as: user, password: password)
        workload.withLock { $0 }?.logIn(as: user, password: password)
    }

    func setCanary(_ id: RequestID, isOn: Bool) {
        commands.runNow(id) {
            if isOn {
                try checkPrefix()
                try checkSpace(valueBytes: Canary.valueBytes)
            }
            canary.use(client.learnedConfiguration.endpoints)
            canary.setWished(isOn)
            return .succeeded()
        }
    }

    /// The session's prefix, if it has one, includes the console's own keys.
    var mayWrite: Bool { scope.prefix.map(Key(Key.consolePrefix).hasPrefix) ?? true }

    private func checkPrefix() throws {
        guard !mayWrite else { return }
        throw CommandFailure(description: "it writes below \(Key.consolePrefix), which is outside of --prefix")
    }

    private func checkSpace(valueBytes: Int) throws {
        if let obstacle = space.obstacle(valueBytes: valueBytes) { throw CommandFailure(description: obstacle) }
    }

    func setWorkload(_ id: RequestID, _ settings: WorkloadSettings?) {
        commands.runNow(id) {
            if let settings { try startLoad(settings) } else { stopLoad() }
            return .succeeded()
        }
    }

    /// Starts the load, or changes the running one.
    func startLoad(_ settings: WorkloadSettings) throws {
        if let problem = settings.problem { throw NodeHostError(problem) }
        try checkPrefix()
        if settings.putsPerSecond > 0 { try checkSpace(valueBytes: settings.valueBytes) }
        if let running = workload.withLock({ $0 }) { return running.change(settings) }
        fullReason.withLock { $0 = nil }
        let new = try Workload(
            configuration: client.learnedConfiguration, settings: settings,
            leader: { [monitor] in monitor.leaderEndpoint() },
            outages: outages, space: space,
            onFull: { [weak self] in self?.loadHasStopped($0, because: $1) },
            post: { [weak self] sample in
                var sample = sample
                // The next load is already running.
                if sample.isFinal, self?.isLoading == true { sample.isFinal = false }
                self?.mailbox.post(.workload(sample))
            })
        workload.withLock { $0 = new }
        tasks.add { await new.run() }
        mailbox.publish(.event(.workload(isOn: true)))
    }

    private func loadHasStopped(_ load: Workload, because reason: String) {
        let isCurrent = workload.withLock { current in
            guard current === load else { return false }
            current = nil
            return true
        }
        guard isCurrent else { return }
        fullReason.withLock { $0 = reason }
        mailbox.publish(.event(.workload(isOn: false)))
        Self.report("workload stopped: \(reason)", to: mailbox)
    }

    /// The load reads everything back and cleans up in the background. Its last sample reports the end.
    func stopLoad() {
        workload.withLock { $0.take() }?.stop()
        mailbox.publish(.event(.workload(isOn: false)))
    }
}
