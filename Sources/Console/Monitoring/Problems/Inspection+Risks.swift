import Base
import QuarterdeckModel

// The problems that do not stop writes yet.
extension Inspection {
    /// Releases of etcd that can damage data, and when. (etcd's issues 13766 and 14685, and the announcement of 3.5.6)
    private static let badReleases: [(range: ClosedRange<Release>, damage: String)] = [
        (Release("3.5.0")...Release("3.5.2"), "can corrupt data when a member is killed under load"),
        (Release("3.5.3")...Release("3.5.5"), "can corrupt data when a member crashes while it is defragmented"),
        (Release("3.4.20")...Release("3.4.21"), "can corrupt data when a member is added while authentication is on"),
    ]

    var size: Problem? {
        // The size of a member that is away may be from before a compaction.
        let fullest = cluster.members.filter { $0.isUp && $0.quotaPercent != nil }.max {
            $0.quotaPercent! < $1.quotaPercent!
        }
        guard let member = fullest, let share = member.quotaPercent, share >= Thresholds.fullPercent,
            let quota = member.quotaBytes
        else { return nil }
        return Problem(
            .nearlyFull(member.id), share > Thresholds.nearlyFullPercent ? .critical : .warning, subject: member.name,
            cause: "\(member.name)'s database fills \(share)% of its quota of \(Format.bytes(Int(quota))). "
                + "At 100% writes are refused.",
            remedy: "Compact and defragment, or raise --quota-backend-bytes.")
    }

    func lag(_ member: MemberState) -> Problem? {
        guard verdict[member.id]?.works == true, member.isUp, member.role != .learner,
            let behind = cluster.lag(of: member), behind > Thresholds.noticeableEntries
        else {
            return nil
        }
        let isFar = behind > Thresholds.keptEntries
        return Problem(
            .behind(member.id), isFar ? .warning : .note, subject: member.name,
            cause: "\(member.name) is \(Format.count(behind)) entries behind.", remedy: "")
    }

    var releases: Problem? {
        // Nodes of this program report the version of etcd's API, and have other faults.
        guard !cluster.isPushed else { return nil }
        for (range, damage) in Inspection.badReleases {
            let affected = cluster.members.filter { $0.version.map { range.contains(Release($0)) } ?? false }
            guard let release = affected.first?.version else { continue }
            let who = names(affected.map(\.name)), minor = Release(release).minor.text
            return Problem(
                .badRelease, .warning,
                cause: "\(who) \(affected.count == 1 ? "runs" : "run") etcd \(release), which \(damage).",
                remedy: "Upgrade to the newest release of \(minor).")
        }
        return nil
    }

    var versions: Problem? {
        // A member that is away may return with another version.
        let known: [MemberState] = cluster.members.filter { cluster.programVersion(of: $0) != nil && $0.isUp }
        let versions = Dictionary(grouping: known) { cluster.programVersion(of: $0) ?? "" }
        guard versions.count > 1 else { return nil }
        let text = versions.sorted { Release($0.key) < Release($1.key) }.map {
            "\(names($0.value.map(\.name))) \($0.value.count == 1 ? "runs" : "run") \($0.key)"
        }
        return Problem(
            .versions, .warning, cause: "Versions differ: \(text.joined(separator: ", ")).",
            remedy: "Finish the upgrade.")
    }

    var clocks: Problem? {
        let clocks = cluster.members.filter { $0.clock != nil }.sorted { $0.clock!.ahead < $1.clock!.ahead }
        guard let first = clocks.first, let last = clocks.last, let low = first.clock, let high = last.clock else {
            return nil
        }
        // Certain only beyond what both may be wrong by.
        guard high.ahead - low.ahead - high.tolerance - low.tolerance > Thresholds.clockLimit else { return nil }
        let apart = Format.span(high.ahead - low.ahead)
        // The odd one is farther from the middle.
        let middle = clocks[(clocks.count - 1) / 2].clock?.ahead ?? .zero
        let isBehind = middle - low.ahead > high.ahead - middle
        let (odd, way, other) = isBehind ? (first.name, "behind", last.name) : (last.name, "ahead of", first.name)
        return Problem(
            .clocks, .warning, subject: odd,
            cause: "Clocks differ: \(odd)'s is about \(apart) \(way) \(other)'s. "
                + "Certificates, tokens and logs go by them.",
            remedy: "Synchronise the clocks (chrony, systemd-timesyncd).")
    }

    /// etcd does not report whether automatic compaction is on. Only its absence shows, after some time.
    var history: Problem? {
        guard cluster.kind == .attached, let compacted = cluster.compactRevision, compacted <= 0,
            let revision = cluster.revision, revision.rawValue >= Thresholds.manyRevisions
        else {
            return nil
        }
        let oldest = cluster.members.compactMap(\.startedAt).min()
        guard let oldest, now.since(oldest) >= Thresholds.compactionAge else { return nil }
        return Problem(
            .neverCompacted, .warning,
            cause: "The history has never been compacted: "
                + "\(Format.count(revision)) revisions in \(age(oldest)) at least. "
                + "The database grows until its quota is used up.",
            remedy: "Start the members with --auto-compaction-retention, such as 8h.")
    }

    var rights: Problem? {
        let refusals = cluster.members.compactMap(\.refusal).filter { $0 != ServiceError.cannotCheckLogin.message }
        guard login == nil, let refusal = refusals.first else { return nil }
        if cluster.isBehindProxy {
            let cause = "The endpoint is a gRPC proxy, which hides the members."
            return Problem(.behindProxy, .note, cause: cause, remedy: "Give the members' endpoints to check them.")
        }
        // The cause of that is a problem of its own.
        let isExplained = cluster.checks?.list.contains { check in
            check.topic == .login && check.state != .holds || check.topic == .reads && check.state == .fails
        }
        guard isExplained != true else { return nil }
        // A refusal is a response: the member runs.
        let who = refusal.contains("user name is empty") ? "users who log in" : "the root role"
        return Problem(
            .noRights, .note, cause: "The members answer, but only \(who) may read their status (\(refusal)).",
            remedy: "Log in as a user with the root role.")
    }
}
