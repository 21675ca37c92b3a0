import Algorithms
import QuarterdeckModel

/// The times at which this console saw each revision as the newest one. etcd does not record times. These observations are
/// as exact as they were frequent.
struct RevisionClock: Sendable {
    private struct Sighting {
        var revision: Revision
        var at: Moment
        /// It came just after a pause of this console, so it may have waited in a buffer.
        var isLate = false
    }

    /// Oldest first, revisions ascending. When the list is full, its older half is thinned out.
    private var sightings: [Sighting] = []
    private static let limit = 8_192
    /// If a revision was created between two observations that are further apart than this, its time is too inexact to show.
    private static let blur: TimeSpan = .seconds(2)
    /// The console polls each second, so a longer time without an observation is a pause or an outage.
    private static let pauseLength: TimeSpan = .seconds(5)
    private var resumedAt: Moment?

    mutating func saw(_ revision: Revision, at moment: Moment) {
        guard let last = sightings.last else {
            sightings.append(Sighting(revision: revision, at: moment))
            return
        }
        if moment.since(last.at) > Self.pauseLength { resumedAt = moment }
        if revision == last.revision {
            // The same revision is still the newest one. Keep its first observation, and move the last one.
            if sightings.count > 1, sightings[sightings.count - 2].revision == revision {
                sightings[sightings.count - 1].at = max(last.at, moment)
            } else {
                sightings.append(Sighting(revision: revision, at: moment))
            }
        } else if revision > last.revision {
            let isLate = resumedAt.map { moment.since($0) < .seconds(1) } ?? false
            sightings.append(Sighting(revision: revision, at: moment, isLate: isLate))
        }
        if sightings.count > RevisionClock.limit {
            let half = sightings.count / 2
            sightings = stride(from: 0, to: half, by: 2).map { sightings[$0] } + sightings[half...]
        }
    }

    /// The newest revision at a time. nil: the time is before the first observation.
    func revision(at moment: Moment) -> Revision? {
        let next = sightings.partitioningIndex { $0.at > moment }
        return next > 0 ? sightings[next - 1].revision : nil
    }

    /// Answers a person who asks for a time. If this console did not observe that time, the text says what is known.
    func find(_ moment: Moment, zone: ZoneRules) -> CommandOutcome {
        func text(_ sighting: Sighting) -> String {
            let day = Format.day(sighting.at, zone: zone)
            let prefix = day == Format.day(moment, zone: zone) ? "" : day + " "
            return "rev \(Format.count(sighting.revision)) at \(prefix)\(Format.clock(sighting.at, zone: zone))"
        }
        let next = sightings.partitioningIndex { $0.at > moment }
        guard next > 0 else {
            let known = sightings.first.map { "this console first saw \(text($0))" } ?? "it has not answered yet"
            return .failed("etcd does not record times, and \(known): give a revision")
        }
        let before = sightings[next - 1]
        var detail: String?
        if next == sightings.count {
            if moment.since(before.at) > Self.pauseLength { detail = "this console last saw \(text(before))" }
        } else if sightings[next].revision != before.revision, sightings[next].at.since(before.at) > Self.pauseLength {
            detail = "not exact: this console saw \(text(before)), then \(text(sightings[next]))"
        }
        return .done(revision: before.revision, detail: detail)
    }

    /// The approximate time at which the revision was created. nil: before the first observation, or too inexact.
    func time(of revision: Revision) -> Moment? {
        // The first observation at or after the revision, and the one before.
        let low = sightings.partitioningIndex { $0.revision >= revision }
        guard low > 0, low < sightings.count, !sightings[low].isLate else { return nil }
        let found = sightings[low].at
        return found.since(sightings[low - 1].at) <= RevisionClock.blur ? found : nil
    }
}
