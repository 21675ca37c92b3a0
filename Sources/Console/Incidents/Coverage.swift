import QuarterdeckModel

/// The measurements that a recording has for a span of time, and those that it lacks. A cause is ruled out only by a measurement.
struct Coverage {
    private let span: ClosedRange<Moment>
    private let header: RecordingHeader
    /// The states of that time in which the cluster answered.
    private var states: [ClusterState] = []
    /// By member: the time that its metrics cover, and its longest measurements in microseconds.
    private var measured: [MemberID: ClosedRange<Moment>] = [:]
    private var fsyncs: [MemberID: Int] = [:]
    private var trips: [MemberID: Int] = [:]
    private(set) var writes = WriteSample()
    private var hasTimedReads = false

    init(_ events: [RecordedEvent], during span: ClosedRange<Moment>, header: RecordingHeader) {
        (self.span, self.header) = (span, header)
        for recorded in events where span.contains(recorded.at) {
            switch recorded.event {
            case .cluster(let state) where state.connection == .connected && !state.members.isEmpty:
                states.append(state)
            case .metrics(let samples):
                for sample in samples where sample.spanMilliseconds <= FindingReader.longestSampleMilliseconds {
                    add(sample)
                }
            case .writes(let sample): writes.add(sample, limit: 20)
            case .measured: hasTimedReads = true
            default: break
            }
        }
    }

    private mutating func add(_ sample: MetricsSample) {
        measured[sample.node] = sample.span.joined(with: measured[sample.node] ?? sample.span)
        if let longest = sample.walFsync?.longest {
            fsyncs[sample.node] = max(fsyncs[sample.node] ?? 0, longest.most ?? longest.least)
        }
        if let longest = sample.peerRoundTrip?.longest {
            trips[sample.node] = max(trips[sample.node] ?? 0, longest.most ?? longest.least)
        }
    }

    private var members: [MemberState] { states.last?.members ?? [] }

    /// The members whose metrics were read before and after this time.
    private func members(measuredAround time: ClosedRange<Moment>) -> [MemberState] {
        members.filter { member in
            measured[member.id].map { $0.lowerBound <= time.lowerBound && $0.upperBound >= time.upperBound } ?? false
        }
    }

    /// The time within which the recorder's own reads count as answered. nil: it made none.
    var readLimit: String? {
        guard header.logs != nil, header.isOfConsole != true, !states.isEmpty else { return nil }
        return hasTimedReads ? "half a second" : "a second"
    }

    // MARK: Ruled out

    /// A cause that a measurement excludes.
    struct Exclusion {
        var cause: Cause
        /// Empty: the cluster as a whole.
        var members: [String] = []
        var line: String
    }

    /// - Parameters:
    ///   - findings: of that time. Their kinds are not ruled out, and a gap among them rules out nothing.
    ///   - time: the measurements must cover it.
    func ruledOut(besides findings: [Finding], at time: ClosedRange<Moment>) -> [Exclusion] {
        let blind = findings.filter { $0.isBlindness && $0.touches(time) }
        guard !blind.contains(where: { $0.member == nil }) else { return [] }
        let seen = members(measuredAround: time).filter { member in !blind.contains { $0.member == member.name } }
        let disks = longest(fsyncs, of: seen).map { found in
            let line = "A slow disk on \(Format.list(found.names)): no fsync took more than \(found.text)."
            return Exclusion(cause: .slowDisk, members: found.names, line: line)
        }
        let links = longest(trips, of: seen).map { found in
            let line = "Slow links of \(Format.list(found.names)): no measured round trip took more than \(found.text)."
            return Exclusion(cause: .slowNetwork, members: found.names, line: line)
        }
        let hasCompactions = !seen.isEmpty && states.last?.compactRevision != nil
        // Round trips are measured only every few seconds, and miss a short delay.
        let candidates: [(kinds: [Finding.Kind], exclusion: Exclusion?)] = [
            ([.slowFsync, .slowCommit, .slowWrites], disks),
            ([.slowLinks, .cutOff, .silent, .unseen, .slowReads, .slowCalls, .failedWrites], links),
            ([.down, .restart, .noAnswer], crash(seen)),
            ([.noSpace, .nearlyFull], quota.map { Exclusion(cause: .quota, line: $0) }),
            ([.clocks], clocks.map { Exclusion(cause: .clock, line: $0) }),
            ([.compaction], hasCompactions ? Exclusion(cause: .compaction, line: "A compaction: none ran.") : nil),
        ]
        return candidates.filter { candidate in !findings.contains { candidate.kinds.contains($0.kind) } }
            .compactMap(\.exclusion)
    }

    private func longest(_ figures: [MemberID: Int], of members: [MemberState]) -> (names: [String], text: String)? {
        let known = members.filter { figures[$0.id] != nil }
        guard let most = known.compactMap({ figures[$0.id] }).max() else { return nil }
        return (known.map(\.name), Format.span(milliseconds: Int64(most + 999) / 1_000))
    }

    private func crash(_ seen: [MemberState]) -> Exclusion? {
        let names = seen.filter { $0.startedAt.map { $0 < span.lowerBound } ?? false }.map(\.name)
        let line = "A crash of \(Format.list(names, "or")): the same process ran before and after."
        return names.isEmpty ? nil : Exclusion(cause: .processEnded, members: names, line: line)
    }

    private var quota: String? {
        guard !members.isEmpty, members.allSatisfy({ $0.quotaPercent != nil }),
            let share = states.flatMap(\.members).compactMap(\.quotaPercent).max()
        else { return nil }
        return "A full database: the largest had \(share < 1 ? "less than 1" : "\(share)")% of its quota."
    }

    private var clocks: String? {
        let clocks = members.compactMap(\.clock)
        guard clocks.count == members.count, clocks.count > 1 else { return nil }
        let latest = clocks.map { $0.milliseconds + $0.toleranceMilliseconds }.max() ?? 0,
            earliest = clocks.map { $0.milliseconds - $0.toleranceMilliseconds }.min() ?? 0
        return "Wrong clocks: they differed by at most \(Format.span(milliseconds: latest - earliest))."
    }

    // MARK: Not seen

    func blindSpots(at time: ClosedRange<Moment>) -> [String] {
        guard let state = states.last else { return ["The state of the members: none answered at that time."] }
        var lines = BlindSpots.of(state, writes: writes, logs: header.logs)
        let seen = members(measuredAround: time),
            missing = members.filter { member in !seen.contains { $0.id == member.id } }
        if state.metricsFailure == nil, !missing.isEmpty, header.logs != nil {
            lines.insert(
                "The disk and links of \(Format.list(missing.map(\.name))): no metrics cover the whole time.", at: 0)
        }
        return lines
    }
}

/// The things that a recorder cannot see, each with the reason and the remedy.
package enum BlindSpots {
    /// One sentence for the logs with the same reason.
    /// - Parameter logs: as in `Facts`.
    package static func of(unreadLogs logs: [String: String]) -> [String] {
        Dictionary(grouping: logs.keys.sorted()) { logs[$0] ?? "" }.map { reason, names in
            names.count == 1 ? "The log of \(names[0]) \(reason)." : "Each log of \(Format.list(names)) \(reason)."
        }.sorted()
    }

    /// - Parameter logs: the names of the logs that are read. nil: a console made the recording.
    package static func of(_ cluster: ClusterState, writes: WriteSample?, logs: [String]?) -> [String] {
        var lines: [String] = []
        if let refusal = cluster.members.lazy.compactMap(\.refusal).first {
            lines.append(
                "Roles, terms and sizes: the members refuse to report them to this user (\(refusal)). "
                    + "Since etcd 3.6 they need a valid login."
            )
        }
        if let failure = cluster.metricsFailure {
            lines.append(
                "Disks, links, quota and compactions: /metrics cannot be read (\(failure)). "
                    + "--metrics-endpoints names other addresses."
            )
        }
        if let failure = writes?.failure { lines.append("Some or all writes: \(failure).") }
        if logs == [] {
            lines.append("Slow requests and errors in the members' logs: no log is read. --logs names one.")
        }
        return lines
    }
}
