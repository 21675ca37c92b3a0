import Base
import CQuarterdeckProcesses
import Client
import QuarterdeckConnections
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// `quarterdeck record`: follows a cluster as the console does, and writes a thinned recording into a directory. It changes no key and needs no right to.
///
/// Tasks report to the thinner. The thread that calls `run` takes its lines once a second and writes them, so that a slow disk delays no measurement.
package final class FlightRecorder {
    private final class Lines: Sendable {
        let thinner: Mutex<RecordingThinner>
        init(_ cluster: ClusterState, after earlier: RecordingFolder, sources: [String]) {
            let end = earlier.end
            let lastLines = end.map { earlier.events(during: $0.earlier(by: .seconds(10))...$0) } ?? []
            var thinner = RecordingThinner(cluster, at: Clock.now(), after: end, sources: sources)
            for line in lastLines {
                if case .cluster(let state) = line.event { thinner.facts.remember(state, at: line.at) }
            }
            self.thinner = Mutex(thinner)
        }
    }

    private static let tickNanoseconds: Int64 = 1_000_000_000

    private let client: EtcdClient
    /// For `ReadCheck`.
    private let timedClient: EtcdClient
    private let options: Observer.Options
    private let cluster: ClusterState
    private let sources: [LogSource]
    private let writer: SegmentWriter
    private let changes: ConsoleChanges?
    private let mailbox = Mailbox()
    private let tasks = TaskTree.started()
    private let lines: Lines
    private let say: (String) -> Void
    private var writes: WriteSample?
    private var unreadLogs: [String: String] = [:]
    /// The troubles that were printed and still hold.
    private var said: Set<String> = []
    private var failure: FileFailure?
    private var check = OneTimeCheck()
    /// The outline of the verdict that was printed last.
    private var verdict: String?

    /// - Parameter say: prints a line for the operator.
    /// - Throws: `CommandFailure` if the directory or the connection's files cannot be used. Does not connect yet.
    package init(name: String, _ connection: ConnectionOptions, logs: [LogSource], to folder: String, limits: RecordingLimits, say: @escaping (String) -> Void) throws {
        if let other = try? RecordingFolder(path: folder).newestHeader().cluster.name, other != name {
            throw CommandFailure(description: "\(Paths.abbreviated(folder)) has the recording of \(other), and this is \(name). --to names another directory")
        }
        writer = try SegmentWriter(folder, limits: limits)
        do {
            client = try EtcdClient(configuration: try connection.configurationForMembers())
            timedClient = try EtcdClient(configuration: client.configuration)
        } catch { throw CommandFailure(description: "\(error)") }
        cluster = ClusterState(name: name, kind: .attached, mode: .readOnly)
        (options, sources, self.say) = (try Observer.Options(.recorder, connection), logs, say)
        changes = ConsoleChanges(listeningIn: folder)
        lines = Lines(cluster, after: RecordingFolder(unchecked: folder), sources: logs.map(\.name))
    }

    /// Returns after a signal has asked for the end, with all lines written.
    package func run(signals: SignalInbox) {
        mailbox.tap("recorder") { [lines] event in lines.thinner.withLock { $0.receive(event, at: Clock.now()) } }
        let scope = KeyScope(client: client, in: tasks)
        let monitor = ClusterMonitor(
            client: client, cluster: cluster, host: nil, mailbox: mailbox,
            history: HistoryGuard(client: client, scope: scope, mailbox: mailbox, in: tasks),
            options: options)
        let logs = LogFollower(LogFunnel(mailbox, limit: 10_000), retries: SleepGroup(), in: tasks) { monitor.memberNames() }
        for source in sources {
            guard let problem = logs.follow(source) else { continue }
            say("the log of \(source.name) is not read: \(problem)")
            let line = LogLine(
                at: Clock.now(), node: 0, level: .warning, part: "console", text: problem, source: source.name)
            mailbox.post(.logs([line]))
        }
        if changes == nil { say("not seen: changes from consoles: this file system has no named pipes") }
        start(monitor, scope)
        let begin = Clock.monotonicNanoseconds()
        var isEnding = false
        while !isEnding {
            _ = qd_wait([signals.descriptor], 1, FlightRecorder.tickNanoseconds)
            isEnding = signals.take().contains(where: \.asksToEnd)
            // Consoles find a directory by the members in its header, so the first file waits for them a little.
            let isEarly = Clock.monotonicNanoseconds() - begin < 3 * FlightRecorder.tickNanoseconds
            if isEnding || !isEarly || !lines.thinner.withLock({ $0.cluster.members.isEmpty }) {
                tick(isLast: isEnding)
            }
        }
        writer.end(at: Clock.now())
        let stopped = Completion.after { [tasks] in await tasks.stop() }
        _ = qd_wait([stopped.descriptor], 1, FlightRecorder.tickNanoseconds)
    }

    private func start(_ monitor: ClusterMonitor, _ scope: KeyScope) {
        let mailbox = mailbox
        let alerts = AlertMonitor(cluster: cluster.name, settings: AlertSettings(), mailbox: mailbox)
        let writes = WriteSampler(client: client, scope: scope) { mailbox.post(.writes($0)) }
        let post: @Sendable (Measurements) -> Void = { [lines] fresh in
            lines.thinner.withLock { $0.receive(.measured(fresh), at: Clock.now()) }
        }
        let pauses = PauseDetector(at: Clock.now()) { post(Measurements(gaps: [$0])) }
        let reads = ReadCheck(client: timedClient, pauses: pauses, members: { monitor.voters() }, post: post)
        let ledgers = LedgerSampler(reader: LedgerReader(client), members: { monitor.reachable() }, post: post)
        tasks.add { await pauses.run() }
        tasks.add { await ledgers.run() }
        tasks.add { await monitor.run() }
        tasks.add { await alerts.run() }
        tasks.add { await writes.run() }
        tasks.add { await reads.run() }
    }

    private func tick(isLast: Bool) {
        for case .writes(let sample) in mailbox.take() { writes = sample }
        let now = Clock.now(), journal = (changes?.take() ?? []).map { LogLine(at: now, node: 0, level: .info, part: "journal", text: $0) }
        let (fresh, opening, state) = lines.thinner.withLock { thinner in
            thinner.receive(.logs(journal), at: now)
            return (thinner.take(at: now, isLast: isLast), thinner.opening(at: now), thinner.cluster)
        }
        var events = fresh
        if writer.needsSegment(at: now) {
            writer.begin(RecordingHeader(program: "quarterdeck \(Version.text)", start: min(now, fresh.first?.at ?? now), cluster: state, logs: sources.map(\.name)))
            events += opening
        }
        do {
            try writer.append(events)
            if failure.take() != nil { say("the recording is written again") }
        } catch {
            if failure?.number != error.number { say("\(error). The recording waits in memory, for about two hours") }
            failure = error
        }
        for line in fresh {
            guard case .measured(let measured) = line.event, let facts = measured.facts else { continue }
            unreadLogs = facts.unreadLogs ?? lines.thinner.withLock { $0.facts.unreadLogs.isEmpty ? [:] : unreadLogs }
        }
        tell(state)
        tellVerdict(state, at: now)
    }

    /// Prints the verdict when it has changed. An election alone does not change it.
    private func tellVerdict(_ state: ClusterState, at now: Moment) {
        let health = state.health(at: now)
        let isDecided = check.isDecided(state, at: now)
        // A failed check has been confirmed already, and an open one must not leave "ok" as the last word.
        guard isDecided || state.checks?.failures.isEmpty == false && health.status != .ok else { return }
        let worst = health.problems.first { $0.severity > .note }
        let outline = "\(health.status) " + (worst.map { "\($0.kind)" } ?? Gap.nouns(health.gaps))
        guard exchange(&verdict, with: outline) != outline else { return }
        say("verdict: \(health.status.rawValue): \(health.sentence)")
    }

    /// Prints each thing that cannot be seen once, until it changes.
    private func tell(_ state: ClusterState) {
        let troubles: [String] =
            switch state.connection {
            case .connecting: []
            case .connected: BlindSpots.of(state, writes: writes, logs: sources.map(\.name))
            case .lost: ["The cluster: no endpoint answers."]
            case .refused(_, let reason): ["The cluster: it does not accept the login (\(reason))."]
            }
        let all = troubles + BlindSpots.of(unreadLogs: unreadLogs)
        for trouble in all where !said.contains(trouble) { say("not seen: \(trouble)") }
        said = Set(all)
    }
}
