import Base
import Client
import QuarterdeckModel

/// Checks that the members have the same revision, in two ways. An idle cluster has members at the same applied index.
/// A busy one rarely has, but a linearizable read must not return a lower revision than an earlier one.
struct RevisionChecks: Sendable {
    /// A comparison of a member that serves no reads counts for this long. Under load it is rarely possible.
    private static let lifeMilliseconds: Int64 = 10 * 60_000

    private var comparedAt: [MemberID: Moment] = [:]

    /// A second read through each member whose first one has returned less than another's.
    static func questions(about sightings: [Sighting]) -> [Question] {
        guard let highest = sightings.compactMap({ $0.revision(\.read) }).max() else { return [] }
        let low = sightings.filter { $0.revision(\.read) ?? highest < highest }
        return low.compactMap(\.visit?.endpoint).map(Question.reread)
    }

    mutating func check(_ sightings: [Sighting], into checks: inout RoundChecks) {
        guard sightings.count > 1 else {
            return checks.add(.revisions, .holds, sightings.ids, "there is only one copy")
        }
        let now = checks.now
        comparedAt = comparedAt.filter { id, at in
            now - at < Self.lifeMilliseconds && sightings.contains { $0.id == id && $0.visit != nil }
        }
        let floor = sightings.compactMap { $0.revision(\.read) }.max()
        let read = sightings.filter {
            $0.revision(\.read) != nil && $0.revision(\.read) == floor || $0.revision(\.reread) != nil
        }
        if let floor, read.count > 1 {
            let low = read.filter { $0.revision(\.read) != floor && $0.revision(\.reread) ?? floor < floor }
            guard low.isEmpty else {
                let high = read.filter { !low.ids.contains($0.id) }
                let groups = [(low, low.compactMap { $0.revision(\.reread) }.max() ?? 0), (high, floor)]
                let (odd, text) = Self.difference(groups.filter { !$0.0.isEmpty }, among: sightings)
                return checks.add(.revisions, .fails, odd, text)
            }
            for sighting in read { comparedAt[sighting.id] = now }
        }
        let reporting = sightings.filter { $0.status != nil }
        for (index, level) in Dictionary(grouping: reporting, by: \.applied).sorted(by: { $0.key > $1.key }) {
            let groups = Dictionary(grouping: level, by: \.statusRevision).sorted { $0.key < $1.key }
            guard groups.count == 1 else {
                // Status does not read both figures at one moment. They count if they stay the same.
                let (odd, text) = Self.difference(groups.map { ($0.value, $0.key) }, among: sightings)
                return checks.suspect(.revisions, odd, text, milliseconds: 500, key: "\(index) \(groups.map(\.key))")
            }
            for sighting in level where level.count > 1 { comparedAt[sighting.id] = now }
        }
        for sighting in sightings where comparedAt[sighting.id] == nil {
            guard sighting.status != nil else {
                checks.add(.revisions, .unchecked, [sighting.id], sighting.absence)
                continue
            }
            let reason = "no other member is at \(sighting.name)'s applied index"
            checks.suspect(.revisions, [sighting.id], reason, milliseconds: 3_000, outcome: .unchecked)
        }
        let compared = sightings.filter { comparedAt[$0.id] != nil }
        guard let revision = compared.map(\.statusRevision).max() else { return }
        let text = "\(compared.names) agree at revision \(Format.count(revision))"
        checks.add(.revisions, .holds, compared.ids, text, at: comparedAt.values.min())
    }

    private static func difference(_ groups: [([Sighting], Revision)], among all: [Sighting]) -> (
        odd: [MemberID], text: String
    ) {
        let parts = groups.map { "\($0.subject("has", "have")) revision \(Format.count($1))" }
        return (all.outliers(groups.map(\.0)), "the members' data differ: \(parts.joined(separator: ", "))")
    }
}

extension Sighting {
    fileprivate var applied: UInt64 { status?.raftAppliedIndex.rawValue ?? 0 }
    var statusRevision: Revision { status?.header.revision ?? 0 }

    /// nil: the read failed, or a load balancer has passed it to another member.
    fileprivate func revision(_ read: KeyPath<Visit, Outcome<ResponseHeader?>?>) -> Revision? {
        guard case .answered(let header?)? = visit?[keyPath: read], header.memberID == member.id else { return nil }
        return header.revision
    }
}

extension [Sighting] {
    /// The members outside the group that has a majority of these voters. Empty: no group has one.
    func outliers(_ groups: [[Sighting]]) -> [MemberID] {
        let voters = count { !$0.member.isLearner }
        guard let majority = groups.first(where: { $0.count { !$0.member.isLearner } > voters / 2 }) else { return [] }
        return groups.joined().map(\.id).filter { !majority.ids.contains($0) }
    }
}
