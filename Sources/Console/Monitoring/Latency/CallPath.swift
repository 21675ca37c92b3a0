import Base
import QuarterdeckModel

import enum QuarterdeckModel.CallKind

/// A model of the time that a call waits for: the metrics of the members, and Raft's majority. It computes how much
/// longer each suspect makes the calls. A follower that the majority does not need adds nothing.
struct CallPath {
    typealias Levels = [MemberID: TimeSpan]

    /// One metric of each member.
    struct Metric {
        var keys: [MemberID: LatencyKey] = [:]
        var before: Levels = [:]
        var now: Levels = [:]

        func growth(of member: MemberID) -> TimeSpan {
            guard let before = before[member], let now = now[member] else { return .zero }
            return LatencySuspect.hasGrown(before, now) ? now - before : .zero
        }

        /// The levels without growth, and with it. Noise does not count as growth.
        var usual: Levels { now.merging(before) { $1 } }
        var grown: Levels { Dictionary(uniqueKeysWithValues: usual.map { ($0, $1 + growth(of: $0)) }) }
    }

    /// A smaller share is not worth naming.
    private static let leastPercent = 15
    private static let sharedDelay = "the way from this console, or the process of every member"

    let history: LatencyHistory
    let scope: LatencyScope
    let cluster: ClusterState
    let before: Range<Second>
    let now: Range<Second>
    let leader: MemberID
    /// The voters that run, without the leader.
    let followers: [MemberID]
    /// The followers that a majority needs, in addition to the leader.
    let needed: Int
    /// The part of the calls that each member got.
    private let shares: [(member: MemberID, share: Double)]
    /// etcd's consensus loop stalls during each fsync. Ours continues, and may commit without the leader.
    private let isEtcd: Bool
    let isRead: Bool

    init(
        _ history: LatencyHistory, _ scope: LatencyScope, keys: [LatencyKey],
        cluster: ClusterState, before: Range<Second>, now: Range<Second>
    ) {
        (self.history, self.scope, self.cluster) = (history, scope, cluster)
        (self.before, self.now) = (before, now)
        let leader = history.leader(at: now.upperBound.previous) ?? cluster.members.first?.id ?? 0
        self.leader = leader
        let voters = cluster.members.filter { $0.role != .learner }
        followers = voters.filter { $0.id != leader && $0.isUp }.map(\.id)
        needed = voters.count / 2
        isEtcd = !cluster.isPushed && !cluster.members.contains { $0.isQuotaOnUsedBytes == true }
        isRead = scope.subject == .calls(.get) || scope.subject == .ownReads
        let running = [leader] + followers
        var counts: [MemberID: Double] = [:]
        for key in keys {
            let count = Double(history.sum([key], now)?.histogram.total ?? 0)
            // Every member applies every write, and the workload calls all members in turn.
            let members = key.node == 0 ? running : [key.node]
            for member in members { counts[member, default: 0] += count / Double(members.count) }
        }
        let used = counts.filter { $0.value > 0 }.sorted { $0.key < $1.key }
        let total = used.reduce(0) { $0 + $1.value }
        shares = used.isEmpty ? [(scope.node ?? leader, 1)] : used.map { ($0.key, $0.value / total) }
    }

    /// - Parameters:
    ///   - whole: the time of a call, before and now. nil: not measured.
    ///   - added: the time that a call takes longer.
    func suspects(of whole: (before: TimeSpan?, now: TimeSpan?), sharing added: TimeSpan) -> [LatencySuspect] {
        let disks = metric { history.keys(.walFsync, nodes: [$0])[0] }
        let (applies, reads, queues) = (metric(.stage(.apply)), metric(.reading), metric(.stage(.queue)))
        let isInside = scope.subject != .ownReads && !queues.now.isEmpty
        var processes = isInside ? queues : metric(.localCall)
        let link = isInside ? nil : takeLink(from: &processes)
        let others = [disks, applies, reads, processes].map { $0.growth(of: leader) }
        let trips = trips
        var parts = [
            network(trips, disks: disks, processes: processes, besides: others.max() ?? .zero),
            disk(disks, trips: trips.usual), store(.apply, applies, counts: !isRead),
            store(.read, reads, counts: scope.subject == .calls(.get)),
            isInside ? core(queues) : process(processes, disks: disks),
        ]
        if let link {
            let growth = max(.zero, (link.now ?? .zero) - (link.before ?? .zero))
            parts.append((link, scope.subject == .ownReads ? growth : .zero))
        }
        for index in parts.indices where !parts[index].suspect.hasGrown { parts[index].adds = .zero }
        let metrics = Metrics(disks: disks, trips: trips, work: isRead ? reads : applies, processes: processes)
        let call = isInside ? measured(whole.now, metrics, \.now, in: now) : estimated(whole.now, metrics, parts)
        let usual = isInside ? whole.before.map { measured($0, metrics, \.before, in: before) } : nil
        if let wait = call.times[.election] {
            parts.append((LatencySuspect(kind: .election, phrase: "the wait for a leader", now: wait), wait))
        }
        for index in parts.indices {
            let kind = parts[index].suspect.kind
            parts[index].suspect.time = call.times[kind]
            parts[index].suspect.isOnPath = call.times[kind] != nil || call.unknown.contains(kind)
            if isInside, whole.now != nil, kind != .election {
                let (before, now) = (usual.map { $0.times[kind] ?? .zero }, call.times[kind] ?? .zero)
                (parts[index].suspect.before, parts[index].suspect.now, parts[index].suspect.gap) = (before, now, nil)
                parts[index].adds = parts[index].suspect.hasGrown ? now - (before ?? .zero) : .zero
            }
            // The times of the store do not include the other parts.
            if whole.now == nil, kind != .apply, kind != .read { parts[index].adds = .zero }
        }
        if case .members = scope.subject { return parts.map(\.suspect) + [load] }
        let all = max(added.microseconds, parts.reduce(0) { $0 + $1.adds.microseconds })
        return parts.map { part in
            var suspect = part.suspect
            let percent = added > .zero ? Int(part.adds.microseconds * 100 / all) : 0
            suspect.percent = percent >= Self.leastPercent ? percent : 0
            suspect.minorPercent = percent - suspect.percent
            return suspect
        } + [load]
    }

    // MARK: The model

    /// The mean wait of the calls for disks and links.
    func wait(disks: Levels, trips: Levels) -> TimeSpan {
        func ranked(_ times: [TimeSpan], _ place: Int) -> TimeSpan { times.sorted().prefix(place).last ?? .zero }
        let own = disks[leader] ?? .zero
        let answers = followers.map { (trips[$0] ?? .zero) + (isRead && !isEtcd ? .zero : disks[$0] ?? .zero) }
        let agreed =
            isEtcd ? max(own, ranked(answers, needed)) : ranked(answers + [isRead ? .zero : own], needed + 1)
        return meanOfCalls { member in
            // A member applies only the entries that its own log has.
            let forwarded = member == leader ? .zero : trips[member] ?? .zero
            return max(agreed + forwarded, disks[member] ?? .zero)
        }
    }

    /// Weights the time at each member by its share of the calls.
    func meanOfCalls(_ time: (MemberID) -> TimeSpan) -> TimeSpan {
        let mean: Double = shares.reduce(0) { $0 + $1.share * Double(time($1.member).microseconds) }
        return .microseconds(Int64(mean))
    }

    func metric(_ what: LatencyKey.What) -> Metric { metric { LatencyKey(what, node: $0) } }

    private func metric(
        of part: (LatencySeries.Slot) -> TimeSpan? = \.histogram.mean, _ key: (MemberID) -> LatencyKey
    ) -> Metric {
        var metric = Metric()
        for member in cluster.members.map(\.id) {
            metric.keys[member] = key(member)
            metric.before[member] = history.level([key(member)], before, of: part)
            metric.now[member] = history.level([key(member)], now, of: part)
        }
        return metric
    }

    /// The round trips from the leader. etcd reports its own too rarely, so the observer's reads replace them.
    private var trips: Metric {
        var trips = metric(of: \.floor) { LatencyKey(.trip, node: $0) }
        guard trips.now.isEmpty else {
            // A former leader had no round trip to itself.
            let usual = Array(trips.before.values).median
            for member in followers where trips.before[member] == nil { trips.before[member] = usual }
            return trips
        }
        let keys = cluster.members.map { LatencyKey(.confirmation, node: $0.id) }
        let levels = [before, now].map { history.level(keys, $0, of: \.floor) }
        for member in followers {
            trips.keys[member] = LatencyKey(.confirmation, node: leader)
            (trips.before[member], trips.now[member]) = (levels[0], levels[1])
        }
        return trips
    }

    /// The members whose growth makes the calls wait. Without any: those that have grown, or else `fallback`.
    private func owners(_ metric: Metric, fallback: [MemberID], wait: (Levels) -> TimeSpan) -> [MemberID] {
        let grown = cluster.members.map(\.id).filter { metric.growth(of: $0) > .zero }
        let added = wait(metric.grown) - wait(metric.usual)
        guard added >= LatencySuspect.leastGrowth else { return fallback }
        let needed = grown.filter { member in
            var without = metric.grown
            without[member] = metric.usual[member]
            return wait(metric.grown) - wait(without) >= added / 4
        }
        guard let least = needed.map(metric.growth).min() else { return grown }
        // If all have grown alike, the one that completes the majority does so by chance.
        let alike = (least / 2).truncated(to: .microseconds(1))...least * 2
        let isGeneral = grown.count >= followers.count && grown.allSatisfy { alike.contains(metric.growth(of: $0)) }
        return isGeneral ? grown : needed
    }

    // MARK: The suspects

    typealias Part = (suspect: LatencySuspect, adds: TimeSpan)

    /// Has the value of the slowest of the owners.
    private func suspect(_ kind: LatencySuspect.Kind, _ metric: Metric, of owners: [MemberID]) -> LatencySuspect {
        var suspect = LatencySuspect(kind: kind)
        let unknown = TimeSpan.forever.negated
        guard let worst = owners.max(by: { metric.now[$0] ?? unknown < metric.now[$1] ?? unknown }) else {
            return suspect
        }
        suspect.owner = owners.map(name).joined(separator: ", ")
        suspect.keys = metric.keys[worst].map { [$0] } ?? []
        (suspect.before, suspect.now) = (metric.before[worst], metric.now[worst])
        return suspect
    }

    func name(_ member: MemberID) -> String {
        cluster.members.first { $0.id == member }?.name ?? Format.hex(member)
    }

    private func isUnknown(_ suspect: LatencySuspect) -> Bool { suspect.keys.allSatisfy { history.series[$0] == nil } }

    private var noMetrics: String? {
        cluster.metricsFailure == nil ? nil : "not measured: no member shows its /metrics"
    }

    /// - Parameter besides: the largest growth of the leader's other metrics.
    private func network(_ trips: Metric, disks: Metric, processes: Metric, besides: TimeSpan) -> Part {
        func wait(_ levels: Levels) -> TimeSpan { self.wait(disks: disks.grown, trips: levels) }
        let nearest = followers.sorted { trips.now[$0] ?? .forever < trips.now[$1] ?? .forever }.prefix(needed)
        let owners = owners(trips, fallback: followers.filter(nearest.contains), wait: wait)
        var suspect = suspect(.network, trips, of: owners)
        suspect.phrase = "the network from \(name(leader)) to \(Format.list(owners.map(name)))"
        suspect.owner = "\(name(leader)) → \(suspect.owner)"
        if owners.isEmpty {
            let gap = needed == 0 ? "not used: there is one member" : "not measured: no follower runs"
            return (LatencySuspect(kind: .network, gap: gap), .zero)
        }
        if isUnknown(suspect) { suspect.gap = "not measured: it needs linearizable reads on the leader" }
        if suspect.keys.first?.what == .confirmation {
            suspect.phrase = "the network from \(name(leader)) to its followers"
            suspect.owner = "\(name(leader)) → majority"
            // The read also waits for disks, for applying and for a busy process.
            let waits = self.wait(disks: disks.grown, trips: [:]) - self.wait(disks: disks.usual, trips: [:])
            if suspect.hasGrown, max(besides, waits) > trips.growth(of: owners[0]) / 4 {
                suspect.gap = "not measured now: the reads that time it also wait for the other parts"
            }
        } else if suspect.hasGrown {
            let late = ([leader] + owners).map(processes.growth).max() ?? .zero
            if late * 2 > owners.map(trips.growth).max() ?? .zero {
                suspect.gap = "not measured now: the heartbeats that time it also wait for a late process"
            }
        }
        return (suspect, wait(trips.grown) - wait(trips.usual))
    }

    private func disk(_ disks: Metric, trips: Levels) -> Part {
        func wait(_ levels: Levels) -> TimeSpan { self.wait(disks: levels, trips: trips) }
        // Our majority is complete with the disk in the middle.
        let ranked = ([leader] + followers).sorted { disks.now[$0] ?? .forever < disks.now[$1] ?? .forever }
        let decisive = isEtcd ? [leader] : Array(ranked.prefix(needed + 1).suffix(1))
        let owners = owners(disks, fallback: decisive, wait: wait)
        var suspect = suspect(.disk, disks, of: owners)
        suspect.phrase = "the disk\(owners.count > 1 ? "s" : "") of \(Format.list(owners.map(name)))"
        if isUnknown(suspect) { suspect.gap = noMetrics ?? "not measured yet: no log write was seen" }
        return (suspect, wait(disks.grown) - wait(disks.usual))
    }

    /// The members that got calls, and the mean growth that a call met there.
    private func served(_ metric: Metric, alsoAt other: MemberID? = nil) -> (owners: [MemberID], adds: TimeSpan) {
        let floor = other.map(metric.growth) ?? .zero
        let adds = meanOfCalls { max(floor, metric.growth(of: $0)) }
        var grown: [MemberID] = shares.compactMap { member, share in
            share * Double(metric.growth(of: member).microseconds) * 4 >= Double(adds.microseconds) ? member : nil
        }
        if let other, floor * 4 >= adds, !grown.contains(other) { grown.append(other) }
        let busiest = shares.max { $0.share < $1.share }.map { [$0.member] } ?? []
        return (adds > .zero && !grown.isEmpty ? grown : busiest, adds)
    }

    /// - Parameter counts: the calls of the scope wait for it.
    private func store(_ kind: LatencySuspect.Kind, _ metric: Metric, counts: Bool) -> Part {
        let (owners, adds) = served(metric)
        var suspect = suspect(kind, metric, of: owners)
        suspect.phrase = "\(kind == .apply ? "applying" : "reading keys") on \(Format.list(owners.map(name)))"
        if isUnknown(suspect) {
            let minor = cluster.members.first { $0.id == leader }?.version?.split(separator: ".").prefix(2)
            let (least, release) = (kind == .apply ? 5 : 6, minor?.compactMap { Int($0) } ?? [])
            let isOld = isEtcd && release.count == 2 && release.lexicographicallyPrecedes([3, least])
            let none = "not measured yet: no \(kind == .apply ? "write" : "read") was timed"
            suspect.gap = isOld ? "not measured: etcd times it from 3.\(least) on" : noMetrics ?? none
        }
        return (suspect, counts ? adds : .zero)
    }

    /// Subtracts the console's round trip from the times of its probes. A link delays every probe, so the quickest
    /// second of the nearest member measures it. nil: the cluster is too near for that to matter.
    private func takeLink(from probes: inout Metric) -> LatencySuspect? {
        guard
            let nearest = cluster.members.map(\.id).min(by: { probes.now[$0] ?? .forever < probes.now[$1] ?? .forever }
            ),
            let key = probes.keys[nearest]
        else { return nil }
        var link = LatencySuspect(kind: .link, owner: "this console", phrase: Self.sharedDelay, keys: [key])
        let levels = [before, now].map { history.slots([key], $0).compactMap(\.histogram.mean).min() }
        (link.before, link.now) = (levels[0], levels[1])
        guard link.now ?? .zero >= Thresholds.farRoundTrip else { return nil }
        probes.before = probes.before.mapValues { max(.zero, $0 - (link.before ?? .zero)) }
        probes.now = probes.now.mapValues { max(.zero, $0 - (link.now ?? .zero)) }
        return link
    }

    /// One node is named only if its wait stands out: nodes that share a machine wait by chance.
    private func core(_ queues: Metric) -> Part {
        let longest = queues.now.values.max() ?? .zero
        let slow = cluster.members.map(\.id).filter { queues.now[$0] ?? .zero > longest / 10 }
        let isOne = slow.count == 1 && queues.now.count > 1 && queues.growth(of: slow[0]) > .zero
        var suspect = suspect(.core, queues, of: isOne ? slow : cluster.members.filter(\.isUp).map(\.id))
        suspect.phrase = isOne ? "the wait for a core on \(name(slow[0]))" : "the nodes' wait for a core"
        return (suspect, served(queues, alsoAt: leader).adds)
    }

    private func process(_ metric: Metric, disks: Metric) -> Part {
        let (owners, adds) = served(metric, alsoAt: leader)
        var suspect = suspect(.process, metric, of: owners)
        let names = Format.list(owners.map(name).sorted())
        let late =
            owners.count > 1 ? "the processes of \(names), which answer" : "the process of \(names), which answers"
        suspect.phrase = "\(late) late"
        if isUnknown(suspect) { suspect.gap = "not measured yet: no call was timed" }
        // etcd checks a user in its store, which a slow commit locks.
        if isEtcd, suspect.hasGrown, owners.allSatisfy({ disks.growth(of: $0) > metric.growth(of: $0) }) {
            suspect.gap = "not measured now: the calls that time it may wait for the disk"
        }
        let growths = ([leader] + followers).map(metric.growth)
        guard suspect.hasGrown, let least = growths.min(), least * 2 > growths.max() ?? .zero else {
            return (suspect, adds)
        }
        // A slow path from the console looks the same, and the programs may take another path.
        suspect.phrase = Self.sharedDelay
        suspect.owner = "all, from here"
        return (suspect, scope.subject == .ownReads ? adds : .zero)
    }

    private var load: LatencySuspect {
        let members = cluster.members.map(\.id)
        let keys = CallKind.allCases.flatMap {
            history.keys(LatencyScope(.calls($0)), members: members, at: now.lowerBound)
        }
        var suspect = LatencySuspect(kind: .load, owner: "calls/s", phrase: "the load", keys: keys)
        if history.source(of: LatencyScope(.calls(.put)), at: now.lowerBound) == .store {
            // Every member applies every write.
            suspect.keys = keys.filter { $0.node == leader || $0.what == .calls(.get, .store) }
        }
        suspect.rateBefore = history.rate(suspect.keys, before)
        suspect.rateNow = history.rate(suspect.keys, now)
        guard isUnknown(suspect) else { return suspect }
        func proposals(_ range: Range<Second>) -> Int? {
            history.counts.filter { range.contains($0.key) }.map(\.value.proposals).median
        }
        (suspect.owner, suspect.keys) = ("writes/s", [])
        suspect.rateBefore = proposals(before)
        suspect.rateNow = proposals(now)
        if history.counts.isEmpty { suspect.gap = noMetrics ?? "not measured yet: no call was seen" }
        return suspect
    }
}
