import QuarterdeckModel
import QuarterdeckMonitoring

/// The page about the database's size: when the quota is reached, how much is history, and who writes. It goes by the last day of a recording.
struct SpaceReport {
    private static let dayMilliseconds: Int64 = 86_400_000
    /// The file grows in steps, so a shorter time gives no rate.
    private static let shortestSpan: TimeSpan = .minutes(1)
    /// The store's own bytes for a version: its revision, the numbers of its key, and its place in a page.
    private static let overheadBytes: Int64 = 50
    private static let rows = 5

    private let name: String
    private let zone: ZoneRules
    /// Oldest first, since the last defragmentation.
    private let sizes: [RecordingSummary.Size]
    private var writes = WriteSample()

    init(_ history: RecordedHistory, zone: ZoneRules) {
        (name, self.zone) = (history.header.cluster.name, zone)
        let day = history.summaries.filter { history.span.upperBound.since($0.end).milliseconds < SpaceReport.dayMilliseconds }, all = day.flatMap(\.sizes)
        // Members differ a little, and the largest one may be away.
        let shrunk = all.indices.dropFirst().last { all[$0].bytes < all[$0 - 1].bytes * 9 / 10 }
        sizes = Array(all[(shrunk ?? 0)...])
        for summary in day { writes.add(summary.writes, limit: 200) }
    }

    var report: Report {
        let unseen: [String] =
            writes.failure.map { ["Some or all writes: \($0)."] }
            ?? (writes.spanMilliseconds == 0 ? ["The writes: this recording has none."] : [])
        // etcd 3.6 may report the size only to root. Any user can record the writes that it may read.
        guard let now = sizes.last else {
            return Report(
                title: "\(name): space", summary: "The recording has no size of a database: no member reported one.",
                sections: writers + [.init("Not seen", unseen)])
        }
        let size = "The database of \(now.member) has \(bytes(now.limitedBytes))" + (quota.map { ", \(now.limitedBytes * 100 / $0)% of its quota of \(bytes($0))." } ?? ".")
        return Report(
            title: "\(name): space, \(Format.dayAndClock(now.at, zone: zone))", summary: "\(size) \(forecast)",
            sections: [.init("What takes the space", parts(now))] + writers
                + [.init("What to do", advice(now)), .init("Not seen", unseen)])
    }

    private var writers: [Report.Section] {
        let estimate: String = writes.isEstimate ? ", estimated from samples" : ""
        let span: String = Format.span(milliseconds: writes.spanMilliseconds) + estimate
        return [
            .init("Prefixes with the most writes (\(span))", top(writes.prefixes, by: \.writes).map(activity)),
            .init("Prefixes that grow fastest", top(writes.prefixes, by: SpaceReport.growth).map(growth)),
            .init("Keys with the most writes", top(writes.keys, by: \.writes).map(activity)),
        ]
    }

    private func bytes(_ count: Int64) -> String { Format.bytes(Int(count)) }
    private var quota: Int64? { sizes.last?.quotaBytes.flatMap { $0 > 0 ? $0 : nil } }
    private var wasCompacted: Bool { (sizes.last?.compactRevision ?? 0) > max(0, sizes.lazy.compactMap(\.compactRevision).first ?? 0) }

    // MARK: The forecast

    private var forecast: String {
        guard let first = sizes.first, let now = sizes.last, now.at.since(first.at) >= SpaceReport.shortestSpan else { return "The recording is too short for a rate." }
        // Without compactions the part in use grows steadily, and fills the free pages first. With them it rises and falls, and only the file shows the trend.
        // The quota of Quarterdeck's engine does not limit the file, which may show an old peak.
        let goesByFile = wasCompacted && now.isQuotaOnUsedBytes != true
        let (before, after) = goesByFile ? (first.bytes, now.bytes) : (first.usedBytes ?? first.bytes, now.usedBytes ?? now.bytes)
        let span = Format.span(now.at.since(first.at))
        guard after > before else { return "It has not grown in the last \(span)." }
        let growth = "It grew by \(bytes(after - before)) in the last \(span)."
        guard let quota else { return "\(growth) Its quota is not known." }
        guard now.limitedBytes < quota else { return "\(growth) The quota is used up." }
        let left = Double(quota - after) / Double(after - before) * Double(now.at.since(first.at).milliseconds)
        guard left < 365 * Double(SpaceReport.dayMilliseconds) else { return "\(growth) At that rate the quota lasts for more than a year." }
        let full = now.at.later(by: .milliseconds(Int64(left)))
        return "\(growth) At that rate the quota is full in \(Format.span(milliseconds: Int64(left))), at about \(Format.dayAndClock(full, zone: zone).dropLast(3))."
    }

    // MARK: History

    /// etcd does not report it. Each recorded write that replaced or deleted a key left an old version of about its own size.
    private func historyBytes(_ now: RecordingSummary.Size) -> Int64? {
        guard let revisions = keptRevisions(now), writes.revisions > 0, writes.failure == nil else { return nil }
        var all = WriteCount(name: "")
        for prefix in writes.prefixes { all.add(prefix) }
        let deleted = Double(all.deletes) * Double(all.bytes) / Double(max(1, all.puts)), versions = all.puts - all.created + 2 * all.deletes
        let left = Double(all.replacedBytes) + deleted + Double(versions) * Double(SpaceReport.overheadBytes)
        return Int64(min(Double(now.usedBytes ?? now.bytes), left / Double(writes.revisions) * Double(revisions)))
    }

    private func keptRevisions(_ now: RecordingSummary.Size) -> Int64? {
        guard let revision = now.revision, let compacted = now.compactRevision else { return nil }
        return max(0, revision.since(max(1, compacted)))
    }

    private func parts(_ now: RecordingSummary.Size) -> [String] {
        var lines: [String] = []
        if let revisions = keptRevisions(now) {
            let since = now.compactRevision ?? 0 > 0 ? "since the last compaction" : "that were never compacted"
            let size = historyBytes(now).map { "about \(bytes($0)), or \($0 * 100 / max(1, now.limitedBytes))%, going by the recorded writes" } ?? "size not known"
            lines.append("History: \(size). It has \(Format.plural(revisions, "revision")) \(since).")
        }
        if let used = now.usedBytes, used > 0 {
            let remark = now.isQuotaOnUsedBytes == true ? "they do not count against the quota. A defragmentation gives them back" : "a defragmentation gives them back"
            lines.append("Free pages: \(bytes(max(0, now.bytes - used))). New writes use them first, and \(remark).")
        }
        return lines
    }

    // MARK: Writers

    /// The bytes of new keys, less those of deleted keys of the usual size.
    private static func growth(_ count: WriteCount) -> Int64 {
        guard count.created > count.deletes else { return 0 }
        return Int64(Double(count.bytes - count.replacedBytes) * Double(count.created - count.deletes) / Double(count.created))
    }

    private func top(_ counts: [WriteCount], by figure: (WriteCount) -> Int64) -> [WriteCount] {
        Array(counts.filter { figure($0) > 0 }.sorted { (figure($1), $0.name) < (figure($0), $1.name) }.prefix(SpaceReport.rows))
    }

    private func activity(_ count: WriteCount) -> String {
        "\(count.name): \(Format.plural(count.puts, "put")) with \(bytes(count.bytes))" + (count.deletes > 0 ? ", \(Format.plural(count.deletes, "deletion"))" : "")
    }

    private func growth(_ count: WriteCount) -> String { "\(count.name): \(Format.count(count.created - count.deletes)) more keys, about \(bytes(SpaceReport.growth(count)))" }

    private func advice(_ now: RecordingSummary.Size) -> [String] {
        var lines: [String] = []
        let named = writes.prefixes.filter { $0.name != WriteSample.otherPrefixes }, used = now.usedBytes ?? now.bytes
        if let history = historyBytes(now), history * 2 > used, let revision = now.revision {
            let writer = top(named, by: \.replacedBytes).first.map { " Most of it comes from the client that writes \($0.name)." } ?? ""
            let schedule = wasCompacted ? "Compact more often" : "No compaction ran in that time: set --auto-compaction-retention"
            lines.append("\(schedule), or run etcdctl compaction \(revision). That deletes the history.\(writer)")
        }
        if let growing = top(named, by: SpaceReport.growth).first, SpaceReport.growth(growing) * 10 > used {
            lines.append("Look at the client that adds keys to \(growing.name). No compaction removes them: they need a lease, or a deletion.")
        }
        if used > 0, used * 2 < now.bytes, now.bytes > Thresholds.smallDatabaseBytes {
            lines.append("Defragment one member after the other: most of the file is free.")
        }
        return lines
    }
}
