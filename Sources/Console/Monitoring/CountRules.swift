import Base
import QuarterdeckModel

/// The rules for counters and sizes: refused calls, failed proposals, leader changes, and the growth of the database.
struct CountRules {
    private static let recentSpan = TimeSpan.seconds(6)
    private static let missingRevisionSpan = TimeSpan.seconds(8)
    /// The file grows in steps, so a shorter time shows no rate.
    private static let shortestGrowth = TimeSpan.minutes(10)

    let history: ClusterHistory
    let now: Moment

    private var members: [MemberState] { history.cluster.members }

    private func recent(of member: MemberState) -> [ClusterHistory.Counts] {
        history.counts.filter { $0.member == member.id && now.since($0.at) < Self.recentSpan }
    }

    private static func rate(_ rows: [ClusterHistory.Counts], _ value: (ClusterHistory.Counts) -> Int) -> Double {
        let milliseconds = rows.reduce(0) { $0 + $1.interval.milliseconds }
        return rows.reduce(0) { $0 + Double(value($1)) } * 1_000 / Double(max(1, milliseconds))
    }

    /// A second, for all members together.
    func rate(of metric: MemberActivity.Figure) -> Int {
        Bounds.count(members.reduce(0) { $0 + Self.rate(recent(of: $1)) { $0.activity[metric] } })
    }

    // MARK: Refused calls

    private var mostlyRefused: (noun: String, metric: MemberActivity.Figure, refused: Int, all: Int)? {
        // The alarm is the problem then.
        guard history.cluster.alarms.isEmpty else { return nil }
        let kinds: [(String, MemberActivity.Figure, MemberActivity.Figure, Int)] = [
            ("writes", .refusedWrites, .servedWrites, Thresholds.refusalsPerSecond.writes),
            ("reads", .refusedReads, .servedReads, Thresholds.refusalsPerSecond.reads),
            ("logins", .refusedLogins, .servedLogins, 2 * Thresholds.refusalsPerSecond.writes),
        ]
        for (noun, metric, other, least) in kinds {
            let (refused, served) = (rate(of: metric), rate(of: other))
            if refused >= least, refused > served { return (noun, metric, refused, refused + served) }
        }
        // The first page of a list succeeds, and so do the probes of monitors.
        let lost = rate(of: .missingRevisions)
        let reads = rate(of: .servedReads) + rate(of: .refusedReads)
        let isOften = lost >= Thresholds.missingRevisions.perSecond
        return isOften && 100 * lost >= Thresholds.missingRevisions.percent * reads
            ? ("reads", .missingRevisions, lost, max(lost, reads)) : nil
    }

    var hasNewRefusals: Bool { mostlyRefused != nil }

    /// Expired tokens cause a burst of refusals, so they must last for several samples.
    var refusals: [Alert] {
        guard let (noun, metric, refused, all) = mostlyRefused else { return [] }
        let seconds = history.counts.filter { now.since($0.at) < Self.recentSpan * 3 && $0.activity[metric] > 0 }
            .map { Second($0.at) }
        guard Set(seconds).count >= 3 else { return [] }
        let lacksRevisions = noun == "reads" && 2 * rate(of: .missingRevisions) > refused
        // After a compaction, a console's resuming watches read their old revisions for up to 5 s.
        if lacksRevisions, seconds[seconds.count - 1].since(seconds[0]) < Self.missingRevisionSpan { return [] }
        let share = "\(Format.count(refused)) of \(Format.count(all)) a second"
        var reason = "The members refuse \(2 * refused > all ? "most" : "many") \(noun) of clients (\(share))"
        var remedy = "Check the size and rate of the clients' requests, and their logins and roles."
        if noun == "writes", 2 * rate(of: .missingLeases) > refused {
            reason += ": their lease does not exist"
            remedy = "A client whose lease has ended must grant a new one. Restart it if it does not."
        } else if lacksRevisions {
            reason += ": their revision is compacted, or in the future"
            remedy = "Keep more history at compactions, or let the clients read from the present revision."
        }
        return [Alert(.refusedCalls, .warning, since: now, reason: reason + ".", remedy: remedy)]
    }

    // MARK: Consensus

    var leaderChanges: [Alert] {
        let elections: [ClusterHistory.LeaderChange] = history.unplannedElections
        guard let first = elections.first else { return [] }
        // A poll may miss an election. A member also counts a leader that it has lost and found again.
        let reported = Dictionary(history.reportedElections.map { ($0.member, $0.count) }, uniquingKeysWith: +)
        let planned: Int = history.elections.count - elections.count
        let terms = elections.reduce(0) { $0 + $1.terms }
        let count = max(elections.count, min(terms, (reported.values.max() ?? 0) - planned))
        guard count >= Thresholds.leaderChanges.count else { return [] }
        return [
            Alert(
                .leaderChanges, .warning, since: first.at,
                reason: "\(count) leader changes within \(Format.age(now.since(first.at))).",
                remedy: "Elections (view 4) has the cause of each.")
        ]
    }

    /// Both now and over the last minute, since one election fails many at once.
    var failedProposals: [Alert] {
        members.compactMap { member in
            let all = history.counts.filter { $0.member == member.id }
            let rate = min(Self.rate(all, \.failedProposals), Self.rate(recent(of: member), \.failedProposals))
            guard rate > Double(Thresholds.failedProposalsPerSecond) else { return nil }
            return Alert(
                .failedProposals, .warning, subject: member.name, since: now,
                reason: "\(member.name) fails \(Bounds.count(rate)) proposals a second.",
                remedy: "Look for elections and for a lost quorum: both make proposals fail.")
        }
    }

    // MARK: Sizes

    var sizes: [Alert] { members.compactMap { growth(of: $0) ?? fragmentation(of: $0) } }

    private func fragmentation(of member: MemberState) -> Alert? {
        guard let size = member.dbSizeBytes, let used = member.dbSizeInUseBytes,
            used > Thresholds.smallDatabaseBytes, used * 2 < size
        else { return nil }
        let (file, data) = (Format.bytes(Int(size)), Format.bytes(Int(used)))
        return Alert(
            .fragmentedDatabase, .warning, subject: member.name, since: now,
            reason: "\(member.name)'s database takes \(file) of disk for \(data) of data.",
            remedy: "Defragment one member after the other.")
    }

    private func growth(of member: MemberState) -> Alert? {
        guard let size = member.limitedBytes, let quota = member.quotaBytes, size < quota,
            let past = history.sizes.first(where: { $0.bytes[member.id] != nil }), let before = past.bytes[member.id],
            now.since(past.at) >= Self.shortestGrowth, size > before
        else { return nil }
        let elapsed: TimeSpan = now.since(past.at)
        let ratio = Double(quota - size) / Double(size - before)
        let left = TimeSpan(clampingNanoseconds: ratio * Double(elapsed.milliseconds) * 1e6)
        guard left < Thresholds.growthHorizon else { return nil }
        let fact = "grew by \(Format.bytes(Int(size - before))) in \(Format.age(elapsed))"
        return Alert(
            .databaseGrows, .warning, subject: member.name, since: past.at,
            reason: "\(member.name)'s database \(fact): its quota is used up in \(Format.age(left)).",
            remedy: "Find out who writes so much (view 2, Keys), and compact.")
    }
}
