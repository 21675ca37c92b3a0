import Base
import Client

// Nodes, metrics pages and recordings may contain any number. Sums, differences and products in the console must not overflow, so `bounded` limits each figure
// as it arrives.

/// The widest ranges that make sense.
public enum Bounds {
    /// Microseconds since 1970, until 2100.
    public static let microseconds: ClosedRange<Int64> = 0...4_102_444_800_000_000
    /// Thirty years, either way, in microseconds.
    public static let spanMicroseconds: ClosedRange<Int64> = -1_000_000_000_000_000...1_000_000_000_000_000
    /// A million million.
    public static let count: ClosedRange<Int> = 0...1_000_000_000_000
    /// A pebibyte.
    public static let bytes: ClosedRange<Int> = 0...1 << 50
    /// Terms, revisions and log indices: more than a cluster reaches in a thousand years. A thousand times as much still fits.
    public static let index: ClosedRange<UInt64> = 0...1 << 48
    public static let term = Term(0)...Term(index.upperBound)
    /// -1: not known.
    public static let revision = Revision(-1)...Revision(Int64(index.upperBound))

    package static func size(_ value: Int64) -> Int64 { value.clamped(to: 0...Int64(bytes.upperBound)) }

    /// NaN and negative values count as 0.
    public static func count(_ value: Double) -> Int { value > 0 ? Int(min(value, Double(count.upperBound))) : 0 }
}

extension Comparable {
    public func clamped(to range: ClosedRange<Self>) -> Self { min(max(self, range.lowerBound), range.upperBound) }
}

extension Moment {
    public var bounded: Moment { Moment(microseconds: microseconds.clamped(to: Bounds.microseconds)) }
}

extension RaftEvent {
    public var bounded: RaftEvent {
        func span(_ span: TimeSpan) -> TimeSpan { span.clamped(to: .zero ... .microseconds(Bounds.spanMicroseconds.upperBound)) }
        func index(_ index: LogIndex) -> LogIndex { LogIndex(index.rawValue.clamped(to: Bounds.index)) }
        var result = self
        result.atMicroseconds = atMicroseconds.clamped(to: Bounds.microseconds)
        result.term = term.clamped(to: Bounds.term)
        result.missed = missed.clamped(to: Bounds.count)
        switch kind {
        case .electionTimeout(let after): result.kind = .electionTimeout(after: span(after))
        case .diskStuck(let after): result.kind = .diskStuck(after: span(after))
        case .diskRecovered(let after): result.kind = .diskRecovered(after: span(after))
        case .elected(let votes, let voters): result.kind = .elected(votes: votes.clamped(to: Bounds.count), voters: voters.clamped(to: Bounds.count))
        case .firstCommit(let commit): result.kind = .firstCommit(index(commit))
        case .snapshotInstalled(let last): result.kind = .snapshotInstalled(index(last))
        default: break
        }
        return result
    }
}

extension NodeSample {
    public var bounded: NodeSample {
        func index(_ value: UInt64) -> UInt64 { value.clamped(to: Bounds.index) }
        func count(_ value: Int) -> Int { value.clamped(to: Bounds.count) }
        var result = self
        result.atMicroseconds = atMicroseconds.clamped(to: Bounds.microseconds)
        (result.term, result.commit, result.applied, result.lastIndex, result.durable) = (term.clamped(to: Bounds.term), index(commit), index(applied), index(lastIndex), index(durable))
        result.timerLeftMicroseconds = timerLeftMicroseconds?.clamped(to: Bounds.spanMicroseconds)
        result.timerLengthMicroseconds = timerLengthMicroseconds?.clamped(to: Bounds.spanMicroseconds)
        result.uncommittedBytes = uncommittedBytes.clamped(to: Bounds.bytes)
        (result.unapplied, result.diskQueue, result.pendingRequests) = (count(unapplied), count(diskQueue), count(pendingRequests))
        for place in peers.indices {
            result.peers[place].match = index(peers[place].match)
            result.peers[place].next = index(peers[place].next)
            result.peers[place].inFlightMessages = count(peers[place].inFlightMessages)
            result.peers[place].inFlightBytes = peers[place].inFlightBytes.clamped(to: Bounds.bytes)
            result.peers[place].roundTripMicroseconds = peers[place].roundTripMicroseconds.map(count)
        }
        result.memory = memory.map {
            Memory(budgetBytes: $0.budgetBytes.clamped(to: Bounds.bytes),
                   usedBytes: $0.usedBytes.clamped(to: Bounds.bytes), fullUses: Array($0.fullUses.prefix(16)))
        }
        result.stages = stages.map { StageLatency(stage: $0.stage, histogram: $0.histogram.bounded) }
        result.ways = ways?.prefix(ObservedWay.limit).map(\.bounded)
        result.reading = reading?.bounded
        return result
    }
}

extension MetricsSample {
    public var bounded: MetricsSample {
        func count(_ value: Int) -> Int { value.clamped(to: Bounds.count) }
        var result = MetricsSample(
            node: node, at: at.bounded, spanMilliseconds: spanMilliseconds.clamped(to: 0...Int64(Bounds.count.upperBound)), walFsync: walFsync?.bounded,
            backendCommit: backendCommit?.bounded, peerRoundTrip: peerRoundTrip?.bounded, proposalsCommitted: count(proposalsCommitted), proposalsPending: count(proposalsPending),
            proposalsFailed: count(proposalsFailed), slowApplies: count(slowApplies), leaderChanges: count(leaderChanges),
            quotaBytes: quotaBytes?.clamped(to: 0...Int64(Bounds.bytes.upperBound)))
        (result.failedCalls, result.lateHeartbeats) = (failedCalls.map(count), lateHeartbeats.map(count))
        result.activity = activity
        result.calls = calls?.mapValues(\.bounded)
        result.storeWork = storeWork?.mapValues(\.bounded)
        result.series = series
        return result
    }
}

extension Alert {
    public var bounded: Alert {
        var result = self
        result.since = since.bounded
        return result
    }
}

extension LogLine {
    fileprivate var bounded: LogLine {
        var result = self
        result.at = at.bounded
        result.request = nil
        result.trace = trace?.bounded
        return result
    }
}

extension MemberState {
    public var bounded: MemberState {
        var result = self
        result.term = term?.clamped(to: Bounds.term)
        result.commit = commit?.clamped(to: Bounds.index)
        result.applied = applied?.clamped(to: Bounds.index)
        result.lastIndex = lastIndex?.clamped(to: Bounds.index)
        result.dbSizeBytes = dbSizeBytes?.clamped(to: 0...Int64(Bounds.bytes.upperBound))
        result.dbSizeInUseBytes = dbSizeInUseBytes?.clamped(to: 0...Int64(Bounds.bytes.upperBound))
        result.latencyMicroseconds = latencyMicroseconds?.clamped(to: Bounds.count)
        result.fsyncMicroseconds = fsyncMicroseconds?.clamped(to: Bounds.count)
        result.lag = lag?.clamped(to: Bounds.index)
        result.startedAt = startedAt?.bounded
        result.sampledAt = sampledAt?.bounded
        result.quotaBytes = quotaBytes?.clamped(to: 0...Int64(Bounds.bytes.upperBound))
        result.clock = clock?.bounded
        result.fatalLine = fatalLine?.bounded
        result.loggedTrouble = loggedTrouble?.bounded
        result.peers = peers?.map(\.bounded)
        result.presence = presence.bounded
        return result
    }
}

extension PeerContact {
    public var bounded: PeerContact {
        let limit = Bounds.spanMicroseconds.upperBound / 1_000
        return PeerContact(id: id, isConnected: isConnected, quietMilliseconds: quietMilliseconds?.clamped(to: 0...limit), comparedWith: comparedWith?.bounded, at: at.bounded)
    }
}

extension ClockOffset {
    public var bounded: ClockOffset {
        let limit = Bounds.spanMicroseconds.upperBound / 1_000
        return ClockOffset(milliseconds: milliseconds.clamped(to: -limit...limit), toleranceMilliseconds: toleranceMilliseconds.clamped(to: 0...limit))
    }
}

extension ClusterState {
    /// Keeps the first of several members with the same ID.
    public var bounded: ClusterState {
        func number(_ value: Int64) -> Int64 { value.clamped(to: -1...Int64(Bounds.index.upperBound)) }
        var result = self
        var seen: Set<MemberID> = []
        result.members = members.filter { seen.insert($0.id).inserted }.map(\.bounded)
        result.revision = revision?.clamped(to: Bounds.revision)
        result.compactRevision = compactRevision?.clamped(to: Bounds.revision)
        result.keyCount = keyCount.map(number)
        result.checks = checks?.bounded
        result.survey = survey?.bounded
        result.metricAlerts = metricAlerts?.map(\.bounded)
        result.periodMilliseconds = periodMilliseconds.clamped(to: 1...86_400_000)
        switch connection {
        case .connecting, .connected: break
        case .lost(let since, let reason): result.connection = .lost(since: since.bounded, reason: reason)
        case .refused(let since, let reason): result.connection = .refused(since: since.bounded, reason: reason)
        }
        return result
    }
}

extension ClusterEvent {
    public var bounded: ClusterEvent {
        func span(_ milliseconds: Int64) -> Int64 { milliseconds.clamped(to: 0...Bounds.spanMicroseconds.upperBound / 1_000) }
        func index(_ value: UInt64) -> UInt64 { value.clamped(to: Bounds.index) }
        var result = self
        result.at = at.bounded
        result.election = election?.bounded
        switch kind {
        case .elected(let leader, let previous, let fromTerm, let term, let unavailable, let tolerance):
            result.kind = .elected(leader: leader, previous: previous, fromTerm: fromTerm?.clamped(to: Bounds.term), term: term.clamped(to: Bounds.term), unavailableMilliseconds: unavailable.map(span), toleranceMilliseconds: tolerance.map(span))
        case .leaderLost(let previous, let term): result.kind = .leaderLost(previous: previous, term: term.clamped(to: Bounds.term))
        case .campaign(let member, let term, let isPreVote): result.kind = .campaign(member: member, term: term.clamped(to: Bounds.term), isPreVote: isPreVote)
        case .memberUp(let member, let after): result.kind = .memberUp(member: member, afterMilliseconds: after.map(span))
        case .leaseExpired(let lease, let keys): result.kind = .leaseExpired(lease: lease, keys: keys.clamped(to: Bounds.count))
        case .memberReachable(let member, let after): result.kind = .memberReachable(member: member, afterMilliseconds: span(after))
        case .memberDown, .memberUnreachable, .paused, .resumed, .isolated, .rejoined, .transferRequested, .alarm, .compacted, .workload, .faultOn, .faultOff, .note: break
        }
        return result
    }
}

extension WorkloadSample {
    public var bounded: WorkloadSample {
        func count(_ value: Int) -> Int { value.clamped(to: Bounds.count) }
        func latency(_ value: Latency) -> Latency {
            Latency(count: count(value.count), p50Microseconds: count(value.p50Microseconds), p99Microseconds: count(value.p99Microseconds), maxMicroseconds: count(value.maxMicroseconds))
        }
        var result = self
        result.at = at.bounded
        result.put = put.map(latency)
        result.read = read.map(latency)
        (result.failed, result.retried) = (count(failed), count(retried))
        result.putBuckets = putBuckets.prefix(WorkloadSample.bucketBoundsMicroseconds.count + 1).map(count)
        result.putHistogram = putHistogram?.bounded
        result.readHistogram = readHistogram?.bounded
        (result.queue, result.unsent) = (queue?.bounded, unsent.map(count))
        result.slow = slow.map { SlowRequest(at: $0.at.bounded, tookMicroseconds: count($0.tookMicroseconds), operation: $0.operation, key: $0.key, error: $0.error) }
        result.settings.putsPerSecond = settings.putsPerSecond.clamped(to: WorkloadSettings.rateRange)
        result.settings.readsPerSecond = settings.readsPerSecond.clamped(to: WorkloadSettings.rateRange)
        result.settings.clients = settings.clients.clamped(to: WorkloadSettings.clientRange)
        result.settings.valueBytes = settings.valueBytes.clamped(to: WorkloadSettings.valueRange)
        result.settings.keyCount = settings.keyCount.clamped(to: WorkloadSettings.keyRange)
        result.verdict.acknowledgedWrites = count(verdict.acknowledgedWrites)
        result.verdict.confirmedWrites = count(verdict.confirmedWrites)
        result.verdict.checkedReads = count(verdict.checkedReads)
        result.verdict.unknownWrites = count(verdict.unknownWrites)
        return result
    }
}

extension CanaryWrite {
    public var bounded: CanaryWrite {
        CanaryWrite(dueMicroseconds: dueMicroseconds.clamped(to: Bounds.microseconds), tookMicroseconds: tookMicroseconds.clamped(to: 0...Bounds.spanMicroseconds.upperBound),
                    outcome: outcome, revision: revision)
    }
}

extension CanaryCheck {
    public var bounded: CanaryCheck {
        CanaryCheck(acknowledged: acknowledged.clamped(to: Bounds.count), confirmed: confirmed.clamped(to: Bounds.count), lost: lost.clamped(to: Bounds.count), lostRevisions: lostRevisions)
    }
}

extension ActiveFault {
    public var bounded: ActiveFault {
        func figure(_ value: Double) -> Double { value.isFinite ? value.clamped(to: 0...1e9) : 0 }
        var result = self
        result.since = since.bounded
        result.ends = ends?.bounded
        switch fault.effect {
        case .degraded(let from, let to, let wire):
            result.fault = .wire(from: from, to: to, WireFault(
                delayMilliseconds: figure(wire.delayMilliseconds), jitterMilliseconds: figure(wire.jitterMilliseconds), lossPercent: figure(wire.lossPercent),
                duplicatePercent: figure(wire.duplicatePercent), bytesPerSecond: wire.bytesPerSecond?.clamped(to: Bounds.bytes)))
        case .disk(let node, .slow(let milliseconds)): result.fault = .disk(node, .slow(milliseconds: milliseconds.clamped(to: Bounds.count)))
        case .clock(let node, .jump(let milliseconds)): result.fault = .clock(node, .jump(milliseconds: milliseconds.clamped(to: -Bounds.count.upperBound...Bounds.count.upperBound)))
        case .clock(let node, .drift(let parts)): result.fault = .clock(node, .drift(partsPerMillion: parts.clamped(to: -Bounds.count.upperBound...Bounds.count.upperBound)))
        case .down, .paused, .cut, .disk, .client, .data: break
        }
        return result
    }
}

extension DataEvent {
    /// Limits the events that recordings contain. Other events stay as they are.
    package var bounded: DataEvent {
        switch self {
        case .cluster(let state): .cluster(state.bounded)
        case .events(let events): .events(events.map(\.bounded))
        case .workload(let sample): .workload(sample.bounded)
        case .raft(let events): .raft(events.map(\.bounded))
        case .samples(let samples): .samples(samples.map(\.bounded))
        case .metrics(let samples): .metrics(samples.map(\.bounded))
        case .timings(let reads): .timings(reads.map(\.bounded))
        case .canary(let writes): .canary(writes.map(\.bounded))
        case .canaryCheck(let check): .canaryCheck(check.bounded)
        case .faults(let faults): .faults(faults.map(\.bounded))
        case .logs(let lines): .logs(lines.map(\.bounded))
        case .alerts(let news): .alerts(AlertNews(active: news.active.map(\.bounded)))
        case .writes(let sample): .writes(sample.bounded)
        case .harm(let accounts): .harm(accounts.map(\.bounded))
        case .measured(let measurements): .measured(measurements.bounded)
        case .stalledReads(let reads): .stalledReads(reads.map { StalledRead(node: $0.node, askedAt: $0.askedAt.bounded) })
        case .scenario(let progress):
            .scenario(ScenarioProgress(name: progress.name, title: progress.title, step: progress.step.clamped(to: Bounds.count), steps: progress.steps.clamped(to: Bounds.count),
                                       caption: progress.caption, waitingFor: progress.waitingFor, state: progress.state))
        default: self
        }
    }
}
