import QuarterdeckModel

/// A row of the three lists that an ordinary outage does not bring about. A cause must explain it.
struct Oddity {
    enum Kind {
        case change(ClusterChange.Kind)
        /// Its text in lower case.
        case log(String, isFatal: Bool)
        /// Far more calls of this method than usual.
        case calls(String)
        case refusals(Substring)
        case processorTime, descriptors
        /// The members run again, and the cluster has not recovered.
        case noRecovery
    }

    var kind: Kind
    /// The time in which it may do harm.
    var span: TimeRange
    /// A clause.
    var text: String
    /// nil: it begins with `span`.
    var at: Moment?
    /// For a counter: the members on which it moved.
    var members: Set<String> = []

    /// Whether it contradicts a cause that measurements suggest. The other kinds often coincide with any trouble, and
    /// contradict only a guess.
    var isStrong: Bool {
        switch kind {
        case .change(let change): change == .members || change == .expiry
        case .log, .descriptors, .noRecovery: true
        case .calls, .refusals, .processorTime: false
        }
    }

    func isExplained(by cause: Cause) -> Bool {
        switch kind {
        case .change(let change): cause == .plannedRestart && [.versions, .settings, .certificates].contains(change)
        case .log(let text, let isFatal):
            isFatal && cause == .diskFull || cause.logWords.contains { text.contains($0) }
        case .calls(let method): cause.methods.contains { method.hasPrefix($0) }
        case .refusals(let code): cause == .quota && code == "ResourceExhausted"
        case .processorTime: !cause.methods.isEmpty
        case .descriptors: cause == .watchFlood
        case .noRecovery: ![.processEnded, .plannedRestart].contains(cause)
        }
    }
}

extension Cause {
    /// Whether it is an event that was seen, and not concluded from its effects.
    var isSeen: Bool {
        [.corruption, .quota, .processEnded, .diskFull, .defragmentation, .snapshots, .clock].contains(self)
    }

    /// The calls that make up a load.
    fileprivate var methods: [String] {
        switch self {
        case .largeRanges: ["KV.Range", "KV.Txn"]
        case .largeValues: ["KV.Put", "KV.Txn"]
        case .leaseStorm: ["Lease."]
        case .watchFlood: ["Watch.", "KV.Put", "KV.Txn"]
        case .compaction: ["KV.Compact"]
        default: []
        }
    }

    fileprivate var logWords: [String] {
        switch self {
        case .quota, .diskFull: ["space", "quota", "alarm"]
        case .corruption: ["corrupt", "hash", "alarm"]
        case .leaseStorm: ["lease"]
        case .watchFlood: ["watch"]
        case .compaction: ["compact"]
        case .defragmentation: ["defrag"]
        default: []
        }
    }
}

extension FactLists.Pattern {
    /// The errors of a connection or a request that any outage ends.
    private static let outageErrors = [
        "connection refused", "connection reset", "eof", "i/o timeout", "timeout exceeded", "handshake timeout",
        "timed out", "deadline exceeded", "canceled", "use of closed", "closed pipe", "server closed", "is closing",
        "broken pipe", "no route", "unreachable", "no leader", "leader changed", "not leader", "stopped",
        "lease not found", "proposal dropped", "failed to find local node", "auth token", "closed the connection",
    ]
    /// The subjects of the warnings without an error that any outage brings about.
    private static let outageWords = [
        "too long", "slow", "timed out", "timeout", "request stats", "stream", "leader", "read index", "stepped down",
        "dropped", "prober", "disk", "stop", "snapshot", "find remote peer", "cannot be reached", "term", "vote",
        "trace[", "peer became", "auth token",
    ]

    var isAftermath: Bool {
        let parts = LogText(first.example.lowercased())
        // Since etcd 3.7 this is the whole message of a slow request's trace.
        if parts.message == "trace" { return true }
        // The error of a slow request is its own.
        if parts.message.contains("took too long") { return true }
        guard parts.error.isEmpty else { return Self.outageErrors.contains { parts.error.contains($0) } }
        // gRPC's own lines have their error inside the message.
        let errors: [String] = parts.message.contains("grpc: ") ? Self.outageErrors : []
        return (Self.outageWords + errors).contains { parts.message.contains($0) }
    }

    /// A warning with an error that no outage explains.
    var hasStrangeError: Bool { first.level >= .warning && !isAftermath && !LogText(first.example).error.isEmpty }

    /// A warning that a member repeats, or its last words.
    var isOdd: Bool {
        guard first.level != .critical else { return true }
        let most = Dictionary(rows.map { ($0.source, $0.count) }, uniquingKeysWith: +).values.max() ?? 0
        // Each start brings a few warnings about the settings, which have no error.
        let isFlood = first.level >= .warning && !isAftermath && rows.contains { $0.count >= 10 }
        return isFlood || hasStrangeError && most >= 3
    }

    /// Whether its member logged it while it failed to start.
    func isOfFailedStart(beside findings: [Finding]) -> Bool {
        hasStrangeError
            && findings.of(.down).contains { down in
                let time = down.span.widened(after: down.isOver ? -2_000 : 0)
                return rows.contains { $0.source == down.member && time.contains($0.from) }
            }
    }
}

extension FactLists {
    /// A change is suspected of harm that begins within these times.
    private static let changeMilliseconds: Int64 = 15_000
    private static let membersMilliseconds: Int64 = 60_000
    /// Connections outlive a certificate, and the checks report one that has expired long ago.
    private static let expiryMilliseconds: Int64 = 10 * 60_000
    /// A change is noticed up to this much later.
    private static let delayMilliseconds: Int64 = 15_000

    /// The most significant one first.
    func oddities(beside findings: [Finding]) -> [Oddity] {
        let changed = changes.filter { $0.kind != .starts && $0.kind != .console }.map { change in
            let moment = change.at...change.at
            let span =
                switch change.kind {
                case .expiry: moment.widened(after: Self.expiryMilliseconds)
                case .members: moment.widened(before: Self.delayMilliseconds, after: Self.membersMilliseconds)
                default: moment.widened(after: Self.changeMilliseconds)
                }
            let alike = changes.filter {
                $0.text == change.text && $0.at.since(change.at).magnitude.milliseconds <= Self.changeMilliseconds
            }
            return Oddity(kind: .change(change.kind), span: span, text: Self.phrases(of: alike)[0].text, at: change.at)
        }
        let invalid = findings.of(.failedCheck).filter { $0.text.contains("certificate") }.map {
            Oddity(kind: .change(.expiry), span: $0.span, text: $0.text)
        }
        let logged = patterns.filter { $0.isOdd || $0.isOfFailedStart(beside: findings) }.map { pattern in
            Oddity(
                kind: .log(pattern.first.example.lowercased(), isFatal: pattern.first.level == .critical),
                span: pattern.span, text: "\(pattern.sources) logged \"\(pattern.quotation)\"")
        }
        let counted = counters.compactMap { counter in
            counter.oddity.map {
                Oddity(kind: $0, span: counter.span, text: counter.text, members: Set(counter.rows.map(\.member)))
            }
        }
        // Processor time is the effect of another row, if there is one.
        let effects = counted.filter { if case .processorTime = $0.kind { true } else { false } }
        let loads = counted.filter { oddity in !effects.contains { $0.text == oddity.text } }
        let minor = changed.filter { !$0.isStrong } + effects + Self.missedRecoveries(in: findings)
        return changed.filter(\.isStrong) + logged + invalid + loads + minor
    }

    private static func missedRecoveries(in findings: [Finding]) -> [Oddity] {
        findings.of(.noLeader).compactMap { outage in
            let starts = findings.of(.restart).filter { $0.touches(outage.span.widened(before: delayMilliseconds)) }
            let absent = findings.of(.down, .silent, .unseen).filter { $0.touches(outage.span) }
            guard let last = starts.map(\.from).max(), outage.until.since(last).milliseconds >= delayMilliseconds,
                absent.allSatisfy({ absence in starts.contains { $0.member == absence.member } })
            else { return nil }
            let names = Format.list(Set(starts.compactMap(\.member)).sorted())
            let length = Format.span(seconds: outage.until.since(last).milliseconds / 1_000)
            let text = "\(names) started again, and \(length) later there was still no leader"
            return Oddity(kind: .noRecovery, span: outage.span, text: text)
        }
    }
}

extension FactLists.Counter {
    /// The calls with which monitors, also this one, look closer during trouble.
    private static let monitorCalls = ["Maintenance.Status", "Maintenance.Alarm", "Cluster.MemberList", "Observer."]

    var oddity: Oddity.Kind? {
        if name.isRefusal, total >= Double(Finding.manyRefusals) { return name.errorCode.map { .refusals($0) } }
        if name.isTraffic, let method = name.method, !Self.monitorCalls.contains(where: method.hasPrefix) {
            return peak.value >= max(2, 10 * peak.usual) && total >= 30 ? .calls(method) : nil
        }
        return switch name.name {
        case "process_cpu_seconds_total": peak.value - peak.usual >= 0.15 ? .processorTime : nil
        case "process_open_fds", "os_fd_used": !peak.isRate && peak.value >= 2 * peak.usual + 200 ? .descriptors : nil
        default: nil
        }
    }
}

extension [Oddity] {
    /// Those that began with the harm come before those of an earlier time.
    func timelyFirst(for harm: TimeRange) -> [Oddity] {
        let time = harm.widened(before: 15_000, after: 5_000)
        func isTimely(_ oddity: Oddity) -> Bool { time.contains(oddity.at ?? oddity.span.lowerBound) }
        return filter(isTimely) + filter { !isTimely($0) }
    }

    /// Those of the suspect's time that it does not explain, and that are strong enough to matter.
    func unexplained(by suspect: Suspect) -> [Oddity] {
        let cause = suspect.question?.candidates.first?.cause ?? suspect.attribution.cause
        let near = filter { $0.span.overlaps(suspect.span.widened(before: 10_000, after: 5_000)) }
        let open = near.filter { !$0.isExplained(by: cause) }.timelyFirst(for: suspect.span)
        guard suspect.question == nil, cause != .unknown else { return open }
        // A load is not the cause if only other calls have grown.
        let calls = near.filter { if case .calls = $0.kind { true } else { false } }
        let isOtherLoad = !cause.methods.isEmpty && !calls.contains { $0.isExplained(by: cause) }
        // A member that is buried under calls only seems to be frozen or starved.
        let isSlowProcess = cause == .memberSilent || cause == .overload
        let burdens = calls.filter { isSlowProcess && !$0.members.isDisjoint(with: suspect.members) }
        return open.filter(\.isStrong) + (isOtherLoad ? calls : burdens)
    }
}
