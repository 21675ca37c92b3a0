import Base
import QuarterdeckModel

import enum QuarterdeckModel.CallKind

/// The rules for speed. They use levels alone, because an operator attaches after the trouble has begun.
///
/// The level of a metric is the median of its last samples. So one slow second is not a problem, and a problem ends a
/// few seconds after its cause. `RecurrenceRules` finds the trouble that comes and goes.
struct SpeedRules {
    private typealias Slot = LatencySeries.Slot

    private static let sampleCounts = 3...5
    /// Longer than three calls at the usual timeout.
    static let maxAge = TimeSpan.seconds(20)
    /// The calls that have waited for an election end within this time after it.
    private static let electionTail = TimeSpan.seconds(2)

    /// The newest sample of a metric is above its threshold.
    private(set) var isSuspicious = false
    /// Such a metric has too few samples yet, or a slow one may just have recovered.
    private(set) var isUndecided = false
    /// A metric was slow when it was last measured, which is too long ago to count.
    private var hasOldSlowSamples = false
    private let history: ClusterHistory
    private let thresholds: Thresholds
    private let now: Moment
    private let evidence: CauseEvidence
    private let members: [MemberState]
    /// A problem ends only well below its threshold, so that it does not flap.
    private let percent: Int64

    init(_ history: ClusterHistory, _ thresholds: Thresholds, at now: Moment) {
        (self.history, self.thresholds, self.now) = (history, thresholds, now)
        members = history.cluster.members.filter { $0.presence == .answers }
        evidence = CauseEvidence(history, at: now)
        let known: [Alert] = history.cluster.metricAlerts ?? []
        percent = known.contains { $0.rule.isAboutSpeed && $0.isRecurring != true } ? 80 : 100
    }

    /// One for each cause. Each begins with the time of whole calls, if those are slow.
    mutating func alerts() -> [Alert] {
        let calls = slowCalls()
        let disks = naming(members.compactMap { slowDisk(of: $0) })
        // etcd's Status and its reads wait for a slow disk too.
        var causes = disks.isEmpty ? slowMembers() : disks
        if causes.isEmpty { causes = slowNetwork() }
        if disks.isEmpty, calls != nil, heavyLoad?.bytes ?? 0 >= Thresholds.overloadBytesPerSecond { causes = [] }
        // Between two scrapes of the exporter, the samples of a cause may grow old before those of the calls do.
        if causes.isEmpty, calls != nil, hasOldSlowSamples { isUndecided = true }
        // Other problems report commits that do not end at all.
        var isStuck = history.cluster.checks?.failures.contains { $0.topic == .commits } == true
        if case .none = history.cluster.leadership { isStuck = true }
        if causes.isEmpty, calls != nil, !isStuck { causes = [otherCause] }
        let load = calls == nil ? nil : heavyLoad?.text
        return causes.map { cause in
            var alert = cause
            let text = calls.map { "\($0): \(cause.reason)" } ?? cause.reason
            let beside = cause.rule == .slowCalls ? nil : load.map { ", and \($0)" }
            // A member's name keeps its spelling.
            let isWord: Bool = text.hasPrefix("the ") || text.hasPrefix("some ")
            let sentence: String = isWord ? text.prefix(1).uppercased() + text.dropFirst() : text
            alert.reason = sentence + (beside ?? "") + "."
            return alert
        }
    }

    // MARK: Levels

    /// - Parameter spansElections: an election does not change this metric.
    private func slots(_ keys: [LatencyKey], spansElections: Bool = false) -> [Slot] {
        // The present faults must not be used to explain samples from the time of other ones.
        let changes = [spansElections ? nil : history.leaderlessAt, history.healedAt].compactMap(\.self)
        let start = changes.max().map { Second($0).later(by: Self.electionTail) }
        let all = history.latency.slots(keys, Second(now).earlier(by: Self.maxAge)..<Second(now).next)
        return all.filter { $0.histogram.total > 0 && $0.firstSecond > start ?? .distantPast }
            .suffix(Self.sampleCounts.upperBound)
    }

    private func lowered(_ threshold: TimeSpan) -> TimeSpan { threshold * percent / 100 }

    /// nil: it is below the threshold, or not known.
    private mutating func level(of slots: [Slot], above threshold: TimeSpan, _ value: (Slot) -> TimeSpan?)
        -> TimeSpan?
    {
        let values = slots.compactMap(value)
        let threshold = lowered(threshold)
        // A metric whose calls have ended must not stay slow.
        guard let last = slots.last, let newest = values.last else { return nil }
        guard Second(now).since(last.second) <= .seconds(7) + newest else {
            if newest > threshold { hasOldSlowSamples = true }
            return nil
        }
        let isEnough = values.count >= Self.sampleCounts.lowerBound
        if newest > threshold { (isSuspicious, isUndecided) = (true, isUndecided || !isEnough) }
        guard values.count(where: { $0 > threshold }) >= Self.sampleCounts.lowerBound else { return nil }
        if newest <= threshold { isUndecided = true }
        return values.filter { $0 > threshold }.median
    }

    private func slots(_ what: LatencyKey.What, of member: MemberState) -> [Slot] {
        slots([LatencyKey(what, node: member.id)])
    }

    private func responseTime(of member: MemberState) -> TimeSpan? {
        slots(.status, of: member).compactMap(\.histogram.mean).median
    }

    /// About the round trip from here to the nearest member.
    private var distance: TimeSpan {
        let recent = members.flatMap { slots(.status, of: $0).suffix(Self.sampleCounts.lowerBound) }
        return recent.compactMap(\.histogram.mean).min() ?? .zero
    }

    private static func text(_ time: TimeSpan) -> String { LatencyText.time(time) }

    private func alert(_ rule: Alert.Rule, of member: String?, _ fact: String, _ remedy: String) -> Alert {
        Alert(rule, .warning, subject: member, since: now, reason: fact, remedy: remedy)
    }

    // MARK: Whole calls

    /// The clients' own times come first. etcd before 3.7 does not report them by default.
    private mutating func slowCalls() -> String? {
        let (limit, distance) = (thresholds.call, distance)
        let probes = slots(members.map { LatencyKey(.ownWrite, node: $0.id) })
        let inCluster = { (slot: Slot) in slot.histogram.mean.map { $0 - distance } }
        // On an idle cluster, only further probes can show a slow disk.
        _ = level(of: probes, above: min(limit, thresholds.disk), inCluster)
        let probe = level(of: probes, above: limit, inCluster).map {
            distance < Thresholds.farRoundTrip ? Self.text($0 + distance) : "\(Self.text($0)) in the cluster"
        }
        let (writes, reads) = (slowest([.put, .txn, .del]), slowest([.get]))
        // Many quick reads must not hide a few large ones.
        let lists = members.compactMap {
            level(of: slots(.reading, of: $0), above: limit) { $0.histogram.estimate(0.9) }
        }
        return writes.map { "Writes take \(Self.text($0))" } ?? probe.map { "A test commit takes \($0)" }
            ?? reads.map { "Reads take \(Self.text($0))" } ?? lists.max().map { "Some reads take \(Self.text($0))" }
    }

    private mutating func slowest(_ kinds: [CallKind]) -> TimeSpan? {
        guard let source = history.latency.source, source != .store else { return nil }
        return members.compactMap { member in
            let keys = kinds.map { LatencyKey(.calls($0, source), node: member.id) }
            return level(of: slots(keys), above: thresholds.call, \.histogram.mean)
        }.max()
    }

    // MARK: Causes

    /// A headline has room for one alert, so each names the other slow disks.
    private func naming(_ disks: [Alert]) -> [Alert] {
        disks.map { disk in
            var alert = disk
            let others = disks.filter { $0.rule == disk.rule }.compactMap(\.subject).filter { $0 != disk.subject }
            if !others.isEmpty { alert.reason += ", as on \(Format.list(others))" }
            return alert
        }
    }

    private var diskRule: DiskRule { DiskRule(level: lowered(thresholds.disk)) }

    private mutating func slowDisk(of member: MemberState) -> Alert? {
        let name: String = member.name
        let fsyncs: [Slot] = slots(history.latency.keys(.walFsync, nodes: [member.id]), spansElections: true)
        guard let time = level(of: fsyncs, above: thresholds.disk, \.histogram.mean) else {
            return slowCommits(of: member)
        }
        // A slow disk delays every fsync, and a lack of processor time only some.
        let isSteady: Bool = fsyncs.count { ($0.floor ?? .zero) * 2 >= time } >= Self.sampleCounts.lowerBound
        let process: ProcessEvidence = evidence.process(of: member.id)
        let verdict = diskRule.verdict(on: isSteady ? .steady(time) : .repeated(time), process)
        let hasFault: Bool = history.faults.contains { if case .disk = $0 { true } else { false } }
        let value: String = "(fsync \(Self.text(time)))"
        var found: Alert = alert(.slowFsync, of: name, "\(name)'s disk is slow \(value)", CauseEvidence.diskRemedy)
        if !hasFault, verdict != .disk {
            if !isSteady, !process.isProbed { isUndecided = true }
            found = alert(.slowMember, of: name, "\(name)'s processor or disk is slow \(value)", "")
        }
        if time > DiskRule.criticalStall { found.severity = .critical }
        return found
    }

    private mutating func slowCommits(of member: MemberState) -> Alert? {
        let commits: [Slot] = slots(history.latency.keys(.backendCommit, nodes: [member.id]), spansElections: true)
        let time: TimeSpan? = level(of: commits, above: thresholds.commit) { $0.histogram.buckets.last?.lower }
        guard let time else { return nil }
        // "Database" does not blame the disk, so it needs no probes.
        let verdict = diskRule.verdict(on: .repeated(time), evidence.process(of: member.id))
        let isStarved: Bool = verdict == .diskOrProcessor(isStarved: true)
        let part: String = isStarved ? "processor or disk" : "database"
        return alert(
            isStarved ? .slowMember : .slowCommit, of: member.name,
            "\(member.name)'s \(part) is slow (commits over \(Self.text(time)))", "")
    }

    /// A long round trip from here to all members is not the cluster's problem, until calls nearly time out.
    private mutating func slowMembers() -> [Alert] {
        let call = thresholds.call
        let quickest: TimeSpan = members.compactMap(responseTime).min() ?? .zero
        let limit: TimeSpan = min(call * 10, quickest + call * 2)
        guard !isOneProcess else { return [] }
        return members.compactMap { member in
            level(of: slots(.status, of: member), above: limit, \.histogram.mean).map {
                alert(
                    .slowMember, of: member.name, "\(member.name) responds slowly (Status takes \(Self.text($0)))", "")
            }
        }
    }

    /// Our leader reports its heartbeats. On etcd, a linearizable read at the leader takes one round trip.
    private mutating func slowNetwork() -> [Alert] {
        let hasFault = history.faults.contains { if case .wire = $0 { true } else { false } }
        guard let leader = history.cluster.leader, members.count > 1, !isOneProcess || hasFault else { return [] }
        let limit: TimeSpan = thresholds.network
        let followers = members.filter { $0.id != leader.id }
        // A slow link delays every message, and a busy member only some.
        func trip(_ what: LatencyKey.What, _ member: MemberState, rules: inout SpeedRules) -> TimeSpan? {
            rules.level(of: rules.slots(what, of: member), above: limit) {
                $0.histogram.total > 2 ? $0.floor : $0.histogram.mean
            }
        }
        let links = followers.compactMap { member in trip(.trip, member, rules: &self).map { (member.name, $0) } }
        if let time = links.count == followers.count ? links.map(\.1).min() : trip(.confirmation, leader, rules: &self)
        {
            return [slowTrip(time, of: leader.name, "the network between the members", members, isKnown: hasFault)]
        }
        let reported = links.isEmpty && !history.cluster.isPushed ? followers.compactMap { slowReads(at: $0) } : links
        return reported.map { name, time in
            let ends: [MemberState] = members.filter { $0.name == name || $0.id == leader.id }
            return slowTrip(time, of: name, "\(name)'s link", ends, isKnown: hasFault)
        }
    }

    /// A round trip includes the work of the members at both ends.
    /// - Parameter isKnown: the user has slowed the network.
    private mutating func slowTrip(
        _ time: TimeSpan, of name: String, _ link: String, _ ends: [MemberState], isKnown: Bool
    ) -> Alert {
        let voters: [MemberState] = ends.filter { $0.role != .learner }
        let trips: [TimeSpan] = ends.filter { $0.name == name }.flatMap { slots(.confirmation, of: $0) }
            .compactMap(\.histogram.mean)
        let isSteady: Bool = trips.allSatisfy { ($0 - time).magnitude * 4 <= time }
        let starved: [String] = starved(among: voters, delay: time, isSteady: isSteady)
        let busy: [String] = voters.filter { evidence.hasSlowStorage($0.id, delay: time) }.map(\.name)
        let lacksProbes: Bool = !voters.allSatisfy { evidence.process(of: $0.id).isProbed }
        var candidates: [String] = []
        if !starved.isEmpty || lacksProbes { candidates.append(Self.part("processor", of: starved)) }
        if !busy.isEmpty { candidates.append(Self.part("storage", of: busy)) }
        let value: String = "is slow (round trip \(Self.text(time)))"
        guard !isKnown, !candidates.isEmpty else {
            return alert(.slowPeers, of: name, "\(link) \(value)", "")
        }
        isUndecided = isUndecided || lacksProbes
        return alert(
            .slowMember, of: name, "\(Format.list(candidates + ["the network"], "or")) \(value)", "")
    }

    private func starved(among members: [MemberState], delay: TimeSpan, isSteady: Bool) -> [String] {
        members.filter { evidence.process(of: $0.id).mayBeStarved(delay: delay, isSteady: isSteady) }.map(\.name)
    }

    private static func part(_ noun: String, of names: [String]) -> String {
        names.count == 1 ? "\(names[0])'s \(noun)" : "some \(noun)"
    }

    /// A follower's linearizable read needs a round trip to the leader.
    private mutating func slowReads(at member: MemberState) -> (String, TimeSpan)? {
        level(of: slots(.confirmation, of: member), above: thresholds.network, \.histogram.mean)
            .map { (member.name, $0) }
    }

    /// Such nodes have no network between them.
    private var isOneProcess: Bool { history.cluster.kind == .playground && history.cluster.engine == nil }

    private var otherCause: Alert {
        if let load = heavyLoad {
            let isOverload: Bool = load.bytes >= Thresholds.overloadBytesPerSecond
            let candidates: String = "The cause may be this traffic, or the members' processors."
            let remedy: String = isOverload ? "Page large lists, and write less at once." : candidates
            return alert(.slowCalls, of: nil, load.text, remedy)
        }
        guard isOneProcess, history.faults.isEmpty else {
            let remedy = "Look at the members' processors, and at the parts of a call in Latency."
            let late: [String] = starved(among: members, delay: thresholds.call, isSteady: true)
            let suspicion: String = "\(Format.list(late)) may lack processor time"
            return alert(.slowCalls, of: nil, late.isEmpty ? "the metrics show no cause" : suspicion, remedy)
        }
        return alert(.slowCalls, of: nil, "this machine is busy", "Stop other work on it, or lower the load.")
    }

    /// The heaviest client where the client statistics know it, or else the traffic of all.
    private var heavyLoad: (text: String, bytes: Int)? {
        let (latency, recent) = (history.latency, Second(now).preceding(.seconds(10)))
        var loads: [(text: String, bytes: Int)] = []
        for program in latency.programs.keys.sorted() {
            for (verb, kinds) in [("reads", [CallKind.get]), ("writes", [.put, .txn])] {
                let keys = kinds.flatMap { kind in members.map { LatencyKey(.program(program, kind), node: $0.id) } }
                loads.append(("\(program) \(verb)", latency.rate(keys, recent, of: \.bytes) ?? 0))
            }
        }
        if loads.allSatisfy({ $0.bytes < Thresholds.heavyBytesPerSecond }) {
            let counts = CountRules(history: history, now: now)
            loads = [("clients read", counts.rate(of: .sentBytes)), ("clients write", counts.rate(of: .receivedBytes))]
        }
        let heaviest = loads.filter { $0.bytes >= Thresholds.heavyBytesPerSecond }.max { $0.bytes < $1.bytes }
        return heaviest.map { ("\($0.text) \(Format.bytes($0.bytes)) a second", $0.bytes) }
    }
}
