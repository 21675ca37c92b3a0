import Base
import QuarterdeckModel

/// Decides whether a program has watched a range again after a fault, and whether it could have missed a change.
///
/// It follows revisions, not events, so it needs no write into the range. A program is complete up to a revision if it
/// has read the range there, or if its watches have covered each revision since such a read.
struct WatchJudge {
    private struct Reading {
        var at: Milliseconds
        var revision: Revision
    }

    private enum Gap {
        /// It has watched from the newest revision.
        case fromNow(hasRead: Bool)
        /// It has watched from a revision beyond those that it knew.
        case skipped(after: Revision, wasCompacted: Bool)
        /// It has not read the range since the restore.
        case stale
    }

    private let situation: Situation
    private let watches: [KeyRange: [TracedWatch]]
    /// The reads that have reached the program since the fault.
    private var readings: [KeyRange: [Reading]] = [:]
    /// The keys of `readings` that are not single keys.
    private let wideReads: [KeyRange]
    /// The ranges of the reads that have returned only some keys.
    private var partialReads: Set<KeyRange> = []

    /// - Parameter isOwn: accepts the process, and those that may have replaced it.
    init(_ trace: CallTrace, _ situation: Situation, isOwn: (ProcessID) -> Bool = { _ in true }) {
        self.situation = situation
        watches = Dictionary(grouping: trace.watches.filter { isOwn($0.process) }, by: \.range)
        // A read just before the fault may be the start of the next watch.
        let since = situation.since - (situation.isRestored ? 0 : 1_000)
        // The first pages of lists, by the end of their range.
        var begun: [[UInt8]: TracedCall.Read] = [:]
        for call in trace.calls(endedSince: since) where call.hasSucceeded && isOwn(call.process) {
            for read in call.reads {
                let end = read.range.wireRangeEnd
                let first = begun[end].flatMap { $0.range.start < read.range.start ? $0 : nil } ?? read
                begun[end] = read.extent == .page ? first : read.extent == .whole ? nil : begun[end]
                if read.extent == .whole {
                    readings[first.range, default: []].append(.init(at: call.ended, revision: first.revision))
                } else if call.ended >= situation.since {
                    partialReads.insert(read.range)
                }
            }
        }
        wideReads = readings.keys.filter { !$0.isSingle }
    }

    /// nil: the program watches the range, and has missed nothing.
    func finding(for range: KeyRange) -> Finding? {
        let all = watches[range] ?? []
        guard let newest = all.last(where: { $0.works(in: situation) }) else { return absence(of: range, all) }
        // A read of the first or last key is enough for a watch on the key that it has returned.
        if range.isSingle, partialReads.contains(where: { $0.covers(range) }) { return nil }
        guard newest.requestedAt >= situation.since, let (gap, end) = gap(in: range, all) else { return nil }
        return finding(for: gap, upTo: end, in: range)
    }

    /// The time since which no watch of this range has ended by an error, or has been on the bad member.
    func steadySince(_ range: KeyRange) -> Milliseconds {
        let all = watches[range] ?? []
        let last = all.lastIndex { $0.endReason != nil || $0.member == situation.bad?.member }
        return last.flatMap { all[($0 + 1)...].first?.requestedAt } ?? 0
    }

    // MARK: No watch

    private func absence(of range: KeyRange, _ all: [TracedWatch]) -> Finding {
        let subject = "the watch on \(range.text)"
        let last = all.last { $0.endedAt == nil } ?? all.last
        // A client that has only just left the bad member was too late, and has had no time to watch again.
        let hasStayed = last?.endedAt.map { situation.now - $0 < RecoveryJudge.steadyTime } ?? true
        if let last, let bad = situation.bad, last.member == bad.member, hasStayed {
            let missed = missed(in: range, after: all.map(\.reached).max() ?? .zero, upTo: Revision(.max))
            let effect = missed.map { ", and missed \($0) in" } ?? ", which gets no changes, for"
            let seen = "\(subject) stayed on \(situation.name(bad.member))\(effect) \(situation.elapsed)"
            return .failure(seen, bad.trouble == .hung ? Advice.keepAlive : Advice.requireLeader)
        }
        if let last, last.isOpen, let revision = last.createdRevision {
            let wanted = Format.count(last.start.rawValue)
            let seen =
                "\(subject) waits for revision \(wanted), and the cluster was at \(Format.count(revision.rawValue))"
            return .failure(seen, Advice.restore)
        }
        let reason = last?.endReason.map { " (\($0))" } ?? ""
        let tries = all.count { $0.requestedAt >= situation.since }
        let advice =
            last?.isCompacted == true
            ? Advice.relist : last?.endReason?.isAboutLogin == true ? Advice.logIn : Advice.resume
        if tries > 2 {
            return .failure("\(subject) was opened \(Format.count(tries)) times, and ended each time\(reason)", advice)
        }
        let sequel = readings(of: range).contains { $0.at >= situation.since } ? "watched" : "read or watched"
        return .failure("\(subject) ended\(reason), and nothing \(sequel) it again", advice)
    }

    // MARK: Gaps

    private func readings(of range: KeyRange) -> [Reading] {
        let covering = Set(wideReads.filter { $0.covers(range) } + [range])
        return covering.flatMap { readings[$0] ?? [] }.sorted { $0.at < $1.at }
    }

    /// The gap that no later read or watch has closed, with its last revision.
    private func gap(in range: KeyRange, _ all: [TracedWatch]) -> (Gap, Revision)? {
        let earlier = all.filter { $0.requestedAt < situation.since }
        var known = situation.isRestored ? .zero : earlier.map(\.reached).max() ?? .zero
        var open: (gap: Gap, end: Revision)? = situation.isRestored ? (.stale, .zero) : nil
        // The program has all changes up to this revision, in spite of the open gap.
        var beforeGap: Revision?
        var reads = readings(of: range)[...]
        var wasCompacted = false
        var hasRead = false
        func read(until time: Milliseconds) {
            while let next = reads.first, next.at <= time {
                reads.removeFirst()
                known = max(known, next.revision)
                hasRead = hasRead || next.at >= situation.since
                if let end = open?.end, next.revision >= end, next.at >= situation.since { open = nil }
            }
        }
        for watch in all where watch.requestedAt >= situation.since {
            read(until: watch.requestedAt)
            wasCompacted = wasCompacted || watch.isCompacted
            guard let created = watch.createdRevision, !watch.isCompacted else { continue }
            if situation.isRestored, watch.startsInFuture { continue }
            if let beforeGap, watch.start > .zero, watch.start.rawValue <= beforeGap.rawValue + 1 { open = nil }
            if open == nil { beforeGap = known }
            if watch.start == .zero {
                if open == nil || hasRead { open = (.fromNow(hasRead: hasRead), created) }
            } else if watch.start.rawValue > known.rawValue + 1, open == nil {
                open = (.skipped(after: known, wasCompacted: wasCompacted), Revision(watch.start.rawValue - 1))
            }
            known = max(known, watch.reached)
        }
        read(until: .max)
        return open.map { ($0.gap, $0.end) }
    }

    private func finding(for gap: Gap, upTo end: Revision, in range: KeyRange) -> Finding {
        let again = "it watched \(range.text) again"
        let hasReadPart = readings.contains { part, reads in
            part.overlaps(range) && !part.covers(range) && reads.contains { $0.at >= situation.since }
        }
        let seen: String
        var isCertain = true
        switch gap {
        case .fromNow(hasRead: true):
            let seen = "it read \(range.text), then watched from the newest revision: a change between the two is lost"
            return .doubt(seen, Advice.relist)
        case .fromNow: seen = "\(again) from the newest revision without a read, so changes during the break are lost"
        case .stale: seen = "\(again) without a read, so it keeps values that the restore has taken back"
        case .skipped(let known, let wasCompacted):
            let missed = missed(in: range, after: known, upTo: end)
            let skipped = "revisions \(Format.count(known.rawValue + 1)) to \(Format.count(end.rawValue))"
            seen = "\(again) without a read, and skipped \(skipped)" + (missed.map { " with \($0)" } ?? "")
            isCertain = wasCompacted || missed != nil
        }
        if partialReads.contains(where: { $0.covers(range) }), !hasReadPart {
            let seen = "\(again) after a read with a limit or without values, so it may have missed changes"
            let missed = missed(in: range, after: .zero, upTo: end)
            return Finding(isFailure: missed != nil, seen: seen, advice: Advice.relist)
        }
        guard !hasReadPart else { return .doubt(seen + "; it read only some of these keys", Advice.relist) }
        return Finding(isFailure: isCertain, seen: seen, advice: Advice.relist)
    }

    /// `14 changes`. nil: the test made none there.
    private func missed(in range: KeyRange, after first: Revision, upTo last: Revision) -> String? {
        let count = situation.changes.count { range.contains($0.key) && $0.revision > first && $0.revision <= last }
        return count == 0 ? nil : Format.plural(Int64(count), "change")
    }
}

extension TracedWatch {
    func works(in situation: Situation) -> Bool {
        isOpen && member != situation.bad?.member && !(situation.isRestored && startsInFuture)
    }
}

extension String {
    /// Whether this error of etcd is about a missing or invalid token. A watch with one is refused as if by a role.
    var isAboutLogin: Bool { ["auth token", "user name is empty", "permission denied"].contains { contains($0) } }
}
