import Base
import QuarterdeckMemberLogs
import QuarterdeckModel

/// Remembers the newest fatal line of each log, and its other trouble. Lines arrive in any order, since the past of a
/// log is read beside its new lines. They may arrive before their member is listed, or is seen to be down.
struct LogTracker: Sendable {
    private enum Origin: Hashable, Sendable {
        case node(MemberID)
        case source(String)
    }

    private struct Log: Sendable {
        var fatal: (line: FatalLine, writtenAt: Moment, receivedAt: Moment)?
        var readyAt = Moment.distantPast
        var loadedAt = Moment.distantPast
        var lastLineAt = Moment.distantPast
        /// By the start of their text: the first line of each series, with the time of a recent one.
        var errors: [Substring: (error: PeerError, since: Moment, missing: Int)] = [:]
        var starts: Set<Moment> = []
        var peerError: PeerError?
        var waitingAt: Moment?
        var signalAt = Moment.distantPast
    }

    /// A process may still respond for this long after its fatal line.
    private static let exitDelay = TimeSpan.seconds(5)
    /// One crash logs several fatal lines within this time.
    private static let crashLength = TimeSpan.seconds(1)
    /// etcd logs some errors ten times a second. Each new time would publish a new state.
    private static let errorStep = TimeSpan.seconds(2)
    /// The prober's interval is 5 s. An exact error that is not repeated gives way to a vague one.
    private static let errorLife = TimeSpan.seconds(7)
    /// A liveness probe ends a run within this time. kubelet may wait twice as long before the next start.
    private static let shortRun = TimeSpan.minutes(3)
    private static let startLimit = 100
    private static let errorLimit = 20

    private var logs: [Origin: Log] = [:]

    /// The names of the logs that have a fatal line.
    var sources: [String] {
        logs.compactMap { origin, log in
            if case .source(let name) = origin, log.fatal != nil { name } else { nil }
        }.sorted()
    }

    private func log(_ id: MemberID?, _ name: String) -> Log? { id.flatMap { logs[.node($0)] } ?? logs[.source(name)] }

    /// Only a line of the member's last run counts. The log may have gaps, so any later line shows another run, unless
    /// that has just started. One that has loaded its data, and still has its port, has passed the error too.
    func line(of id: MemberID?, named name: String, _ presence: Presence) -> FatalLine? {
        guard let log = log(id, name), let fatal = log.fatal else { return nil }
        let start: Moment? = log.starts.filter { $0 > fatal.writtenAt }.max()
        // A member that was removed shuts down in order.
        let end = fatal.writtenAt.later(by: fatal.line.cause == .removed ? MemberRules.shutdownLimit : Self.crashLength)
        if log.lastLineAt > start?.later(by: Self.exitDelay) ?? end { return nil }
        return presence.state == .unknown && log.loadedAt > fatal.writtenAt ? nil : fatal.line
    }

    func trouble(of id: MemberID?, named name: String) -> LoggedTrouble? {
        guard let log = log(id, name) else { return nil }
        var trouble = LoggedTrouble()
        let series = log.errors.values.filter { $0.missing <= 0 && $0.error.at > log.readyAt }
        let newest = series.map(\.error.at).max() ?? .distantPast
        let errors: [PeerError] = series.filter { newest.since($0.error.at) <= Self.errorLife * 2 }
            .sorted { ($0.since, $0.error.text) > ($1.since, $1.error.text) }.map(\.error)
        trouble.errors = errors.isEmpty ? nil : Array(errors.prefix(2))
        let rejection = errors.first { $0.cause == .certificate }
        trouble.peerError = [rejection, log.peerError].compactMap(\.self).reduce(nil) { known, error in
            known.map { Self.replaces(error, $0) ? error : $0 } ?? error
        }
        trouble.starts = log.starts.count { $0 > log.readyAt }
        if let start = log.starts.filter({ $0 < log.signalAt }).max(), log.signalAt.since(start) < Self.shortRun {
            let length = log.signalAt.since(start)
            let next = log.starts.filter { $0 > log.signalAt }.min()
            let until = next?.later(by: length * 2) ?? log.signalAt.later(by: Self.shortRun * 2)
            trouble.shortRun = .init(seconds: Int(length.milliseconds / 1_000), until: until)
        }
        let hasNotServed = log.loadedAt > log.readyAt
        let signs = [log.waitingAt, hasNotServed ? log.peerError?.at : nil].compactMap(\.self)
        trouble.waitingAt = signs.max().flatMap { $0 > log.readyAt ? $0 : nil }
        return trouble == LoggedTrouble() ? nil : trouble
    }

    mutating func add(_ line: LogLine, at now: Moment) {
        let origin = line.source.map { Origin.source($0) } ?? Origin.node(line.node)
        var log = logs[origin] ?? Log()
        defer { logs[origin] = log }
        if line.isReady { log.readyAt = max(log.readyAt, line.at) }
        if line.hasLoaded { log.loadedAt = max(log.loadedAt, line.at) }
        if line.isMembersOwn { log.lastLineAt = max(log.lastLineAt, line.at) }
        if let error = PeerError(other: line) { Self.count(error, of: line, in: &log) }
        if line.isStopSignal { log.signalAt = max(log.signalAt, line.at) }
        if line.isStart { log.starts.insert(line.at) }
        if log.starts.count > Self.startLimit, let oldest = log.starts.min() { log.starts.remove(oldest) }
        if line.isWaiting { log.waitingAt = max(log.waitingAt ?? line.at, line.at) }
        if let error = PeerError(line), log.peerError.map({ Self.replaces(error, $0) }) ?? true {
            log.peerError = error
        }
        if line.isReady, let known = log.fatal, known.writtenAt <= line.at { log.fatal = nil }
        guard let fatal = FatalLine(line), line.at >= log.readyAt else { return }
        if log.fatal.map({ Self.replaces(fatal, at: line.at, $0.line, at: $0.writtenAt) }) ?? true {
            log.fatal = (fatal, line.at, now)
        }
        if line.isPanic, let known = log.fatal, known.writtenAt.since(line.at).magnitude < Self.crashLength {
            log.fatal?.line = known.line.asPanic
        }
    }

    private static func count(_ error: PeerError, of line: LogLine, in log: inout Log) {
        let key = error.text.prefix { $0 != ":" }.prefix(40)
        let known = log.errors[key].flatMap { error.at.since($0.error.at) <= errorLife + errorStep ? $0 : nil }
        var series = known ?? (error, error.at, PeerError.repetitions(of: line))
        series.missing = max(0, series.missing - 1)
        if error.at.since(series.error.at) >= errorStep {
            series.error = PeerError(series.error.cause, text: series.error.text, at: error.at)
        }
        log.errors[key] = series
        if log.errors.count > errorLimit, let oldest = log.errors.min(by: { $0.value.error.at < $1.value.error.at }) {
            log.errors[oldest.key] = nil
        }
    }

    private static func replaces(_ new: PeerError, _ old: PeerError) -> Bool {
        let age = new.at.since(old.at)
        return new.cause > old.cause ? age > errorLife.negated : age >= (new.cause == old.cause ? errorStep : errorLife)
    }

    /// Of the lines about one end, the member's own comes before its supervisor's, and one with a cause before one
    /// without. Otherwise the first is nearest to the cause.
    private static func replaces(_ new: FatalLine, at: Moment, _ old: FatalLine, at oldAt: Moment) -> Bool {
        let isOneEnd = at.since(oldAt).magnitude < (new.isSupervisors == old.isSupervisors ? crashLength : exitDelay)
        guard isOneEnd else { return at > oldAt }
        func rank(_ line: FatalLine) -> Int {
            guard line.isSupervisors else { return line.cause == nil || line.cause == .panic ? 2 : 4 }
            return line.cause == .outOfMemory ? 3 : 1
        }
        return rank(new) > rank(old)
    }

    /// Drops the line of a member that runs.
    /// - Parameter member: its state before it was seen to run.
    mutating func clear(_ member: MemberState, at now: Moment) {
        for origin in [Origin.node(member.id), Origin.source(member.name)] {
            guard let fatal = logs[origin]?.fatal else { continue }
            if !member.isUp || now.since(fatal.receivedAt) > Self.exitDelay { logs[origin]?.fatal = nil }
        }
    }
}
