import QuarterdeckModel
import QuarterdeckSystem

/// The moment that somebody wants back.
package enum RestorePoint: Hashable, Sendable {
    case newest
    case revision(Int64)
    case time(Moment)
}

/// What is on a target, by the names of its files.
package struct Catalogue: Sendable {
    /// Files of one timeline.
    package struct Line: Sendable {
        package let timeline: Timeline
        /// Whole ones, by revision.
        package fileprivate(set) var fulls: [BackupName] = []
        /// By their first revision; some may overlap.
        package fileprivate(set) var deltas: [BackupName] = []
        /// Full backups without a note: one is being written, or its writer was ended.
        package fileprivate(set) var unfinished: [BackupName] = []

        /// Files can be older than the timeline's start, which moves on if another cluster has that timeline.
        var begin: Moment { (fulls + deltas).map(\.at).reduce(timeline.start, min) }

        /// The last moment that there is something of.
        package var end: Moment { (fulls + deltas).map(\.at).max() ?? timeline.start }

        /// The deltas that lead on from a revision without a gap, as far as they go or are wanted.
        func chain(after revision: Int64, through limit: Int64 = .max) -> (deltas: [BackupName], reach: Int64) {
            var reach = revision, chain: [BackupName] = [], index = 0
            while reach < limit {
                // Of those that go on from here the one that leads furthest: merged deltas stand beside their parts for a while.
                var best: (name: BackupName, through: Int64)?
                while index < deltas.count, case .delta(let from, let through) = deltas[index].content, from <= reach + 1 {
                    if through > best?.through ?? reach { best = (deltas[index], through) }
                    index += 1
                }
                guard let best else { break }
                chain.append(best.name)
                reach = best.through
            }
            return (chain, reach)
        }

        /// Deltas that have all that others have, with those: merged ones and their parts.
        var merged: [(whole: BackupName, parts: [BackupName])] {
            var found: [(whole: BackupName, parts: [BackupName])] = []
            for name in deltas.sorted(by: { ($0.revision, $1.through) < ($1.revision, $0.through) }) {
                if let last = found.last?.whole, name.through <= last.through {
                    if name.content != last.content { found[found.count - 1].parts.append(name) }
                } else {
                    found.append((name, []))
                }
            }
            return found.filter { !$0.parts.isEmpty }
        }

        /// The first delta that no full backup leads to, since one before it is missing.
        package var strandedDelta: BackupName? {
            guard let reach = newest?.reach else { return nil }
            return deltas.first { $0.through > reach }
        }

        /// The newest full backup and all that follows it; nil: there is none.
        package var newest: (full: BackupName, deltas: [BackupName], reach: Int64)? {
            guard let full = fulls.last else { return nil }
            let (deltas, reach) = chain(after: full.revision)
            return (full, deltas, reach)
        }
    }

    /// What has to be read for a point.
    package struct Plan: Sendable {
        package var full: BackupName
        package var deltas: [BackupName]
        package var point: RestorePoint
        /// How far the deltas go.
        package var reach: Int64
        /// A later full backup has the same revision: until then nothing else happened.
        package var quietUntil: Moment? { laterFull?.at.earlier(by: .seconds(1)) }
        /// That backup. Its name has its time rounded up.
        var laterFull: BackupName?
        /// A delta that belongs to the point, but does not follow `reach`.
        var stranded: BackupName?
    }

    /// The oldest first.
    package let lines: [Line]

    init(lines: [Line]) { self.lines = lines.sorted { $0.timeline < $1.timeline } }

    package init(names: [String]) {
        var lines: [Timeline: Line] = [:]
        let notes = Set(names.compactMap(BackupName.ofNote))
        for name in Set(names).compactMap({ BackupName($0) }) {
            var line = lines[name.timeline] ?? Line(timeline: name.timeline)
            switch name.content {
            case .full: if notes.contains(name) { line.fulls.append(name) } else { line.unfinished.append(name) }
            case .delta: line.deltas.append(name)
            }
            lines[name.timeline] = line
        }
        self.lines = lines.values.map { line in
            var line = line
            line.fulls.sort { ($0.revision, $0.at) < ($1.revision, $1.at) }
            line.deltas.sort { ($0.revision, $0.at) < ($1.revision, $1.at) }
            return line
        }.sorted { $0.timeline < $1.timeline }
    }

    /// - Parameter prefix: of the wanted timeline or cluster; nil: any.
    package func plan(for point: RestorePoint, timeline prefix: String? = nil, in title: String) throws(CommandFailure) -> Plan {
        let all = lines.filter { prefix.map($0.timeline.description.hasPrefix) ?? true }
        let usable = all.filter { !$0.fulls.isEmpty }
        guard !usable.isEmpty else {
            throw CommandFailure(
                description: prefix.map { "\(title) has no full backup of a timeline \($0)" }
                    ?? (all.isEmpty ? "\(title) has no backup" : "\(title) has no whole full backup yet: nothing can be restored from it"))
        }
        let candidates: [Line]
        switch point {
        case .newest: candidates = Catalogue.concurrent(usable, at: usable.map(\.end).max()!)
        case .time(let moment): candidates = Catalogue.concurrent(usable, at: moment)
        case .revision(let revision): candidates = usable.filter { $0.reaches(revision) }
        }
        guard candidates.count < 2 else {
            let list = candidates.map { "\($0.timeline) (\(TimeStamp.shown($0.begin)) to \(TimeStamp.shown($0.end)))" }.joined(separator: ", ")
            throw CommandFailure(description: "\(title) has this of several clusters or histories: choose one with --timeline: \(list)")
        }
        guard let line = candidates.first else { throw Catalogue.absent(point, usable, title) }
        return try line.plan(for: point)
    }

    /// The history that was written at a moment. One that ended before counts if none began since.
    private static func concurrent(_ lines: [Line], at moment: Moment) -> [Line] {
        let begun = lines.filter { $0.begin <= moment }
        let open = begun.filter { $0.end >= moment }
        return open.isEmpty ? begun.max { $0.end < $1.end }.map { [$0] } ?? [] : open
    }

    private static func absent(_ point: RestorePoint, _ lines: [Line], _ title: String) -> CommandFailure {
        let spans = lines.flatMap { line in
            line.fulls.map { full in
                let reach = line.chain(after: full.revision).reach
                return reach > full.revision ? "\(full.revision) to \(reach)" : "\(full.revision)"
            }
        }
        let what = if case .revision(let revision) = point { "revision \(revision)" } else { "that time" }
        return CommandFailure(description: "\(title) does not reach \(what): it has revisions \(spans.joined(separator: ", ")), the oldest from \(TimeStamp.shown(lines[0].fulls[0].at))")
    }
}

extension Catalogue.Line {
    /// Also one before the oldest full backup may be in its history, which only the file itself can tell.
    fileprivate func reaches(_ revision: Int64) -> Bool {
        guard let base = fulls.last(where: { $0.revision <= revision }) else { return !fulls.isEmpty }
        return chain(after: base.revision, through: revision).reach >= revision
    }

    fileprivate func plan(for point: RestorePoint) throws(CommandFailure) -> Catalogue.Plan {
        switch point {
        case .newest:
            let (full, deltas, reach) = newest!
            return Catalogue.Plan(full: full, deltas: deltas, point: point, reach: reach, stranded: strandedDelta)
        case .revision(let revision):
            // Later backups of the same revision may have later accounts.
            let full = fulls.first { $0.revision == revision } ?? fulls.last { $0.revision < revision } ?? fulls[0]
            let (deltas, reach) = chain(after: full.revision, through: revision)
            return Catalogue.Plan(full: full, deltas: deltas, point: point, reach: reach)
        case .time(let moment):
            // Everything in a full backup happened before its time.
            guard let full = fulls.last(where: { $0.at <= moment }) else {
                throw CommandFailure(
                    description: "the oldest full backup of \(timeline) is from \(TimeStamp.shown(fulls[0].at)), and what happened before it has no times: give a --revision up to \(fulls[0].revision)")
            }
            let (deltas, reach) = chain(after: full.revision)
            // The first one that is sure to end later is the last that is needed. Names are rounded up to a second.
            let count = deltas.firstIndex { $0.at.since(moment) >= .seconds(1) }.map { $0 + 1 } ?? deltas.count
            var plan = Catalogue.Plan(full: full, deltas: Array(deltas[..<count]), point: point, reach: reach)
            plan.laterFull = fulls.last { $0.revision == reach }
            plan.stranded = self.deltas.first { $0.through > reach && $0.at <= moment }
            return plan
        }
    }
}

extension BackupName {
    /// Of a full backup its own, of a delta its first.
    package var revision: Int64 {
        switch content {
        case .full(let revision): revision
        case .delta(let from, _): from
        }
    }
}
