import Base
import Client
import QuarterdeckModel

/// Checks that the members have the same revision, in two ways. An idle cluster has members at the same applied index.
/// A busy one rarely has, but a linearizable read must not return a lower revision than an earlier one.
struct RevisionChecks: Sendable {
    /// A comparison of a member that serves no reads counts for this long. Under load it is rarely possible.
    private static let maxAge: TimeSpan = .minutes(10)

    private var comparedAt: [MemberID: Moment] = [:]

    /// A second read through each member whose first one has returned less than another's.
    static func probes(about members: [ProbedMember]) -> [Probe] {
        guard let highest = members.compactMap({ $0.revision(\.read) }).max() else { return [] }
        let low = members.filter { $0.revision(\.read) ?? highest < highest }
        return low.compactMap(\.endpointStatus?.endpoint).map(Probe.reread)
    }

    mutating func check(_ members: [ProbedMember], into checks: inout RoundChecks) {
        guard members.count > 1 else {
            return checks.add(.revisions, .holds, members.ids, "there is only one copy")
        }
        let now = checks.now
        comparedAt = comparedAt.filter { id, at in
            now.since(at) < Self.maxAge && members.contains { $0.id == id && $0.endpointStatus != nil }
        }
        let floor = members.compactMap { $0.revision(\.read) }.max()
        let read = members.filter {
            $0.revision(\.read) != nil && $0.revision(\.read) == floor || $0.revision(\.reread) != nil
        }
        if let floor, read.count > 1 {
            let low = read.filter { $0.revision(\.read) != floor && $0.revision(\.reread) ?? floor < floor }
            guard low.isEmpty else {
                let high = read.filter { !low.ids.contains($0.id) }
                let groups = [(low, low.compactMap { $0.revision(\.reread) }.max() ?? 0), (high, floor)]
                let (odd, text) = Self.difference(groups.filter { !$0.0.isEmpty }, among: members)
                return checks.add(.revisions, .fails, odd, text)
            }
            for member in read { comparedAt[member.id] = now }
        }
        let reporting = members.filter { $0.status != nil }
        for (index, level) in Dictionary(grouping: reporting, by: \.applied).sorted(by: { $0.key > $1.key }) {
            let groups = Dictionary(grouping: level, by: \.statusRevision).sorted { $0.key < $1.key }
            guard groups.count == 1 else {
                // Status does not read both values at one moment. They count if they stay the same.
                let (odd, text) = Self.difference(groups.map { ($0.value, $0.key) }, among: members)
                return checks.suspect(.revisions, odd, text, milliseconds: 500, key: "\(index) \(groups.map(\.key))")
            }
            for member in level where level.count > 1 { comparedAt[member.id] = now }
        }
        for member in members where comparedAt[member.id] == nil {
            guard member.status != nil else {
                checks.add(.revisions, .unchecked, [member.id], member.absence)
                continue
            }
            let reason = "no other member is at \(member.name)'s applied index"
            checks.suspect(.revisions, [member.id], reason, milliseconds: 3_000, outcome: .unchecked)
        }
        let compared = members.filter { comparedAt[$0.id] != nil }
        guard let revision = compared.map(\.statusRevision).max() else { return }
        let text = "\(compared.names) agree at revision \(Format.count(revision))"
        checks.add(.revisions, .holds, compared.ids, text, at: comparedAt.values.min())
    }

    private static func difference(_ groups: [([ProbedMember], Revision)], among all: [ProbedMember]) -> (
        odd: [MemberID], text: String
    ) {
        let parts = groups.map { "\($0.subject("has", "have")) revision \(Format.count($1))" }
        return (all.outliers(groups.map(\.0)), "the members' data differ: \(parts.joined(separator: ", "))")
    }
}

extension ProbedMember {
    fileprivate var applied: UInt64 { status?.raftAppliedIndex.rawValue ?? 0 }
    var statusRevision: Revision { status?.header.revision ?? 0 }

    /// nil: the read failed, or a load balancer has passed it to another member.
    fileprivate func revision(_ read: KeyPath<EndpointStatus, Outcome<ResponseHeader?>?>) -> Revision? {
        guard case .success(let header?)? = endpointStatus?[keyPath: read], header.memberID == id else { return nil }
        return header.revision
    }
}

extension [ProbedMember] {
    /// The members outside the group that has a majority of these voters. Empty: no group has one.
    func outliers(_ groups: [[ProbedMember]]) -> [MemberID] {
        let voters = count { !$0.known.isLearner }
        guard let majority = groups.first(where: { $0.count { !$0.known.isLearner } > voters / 2 }) else { return [] }
        return groups.joined().map(\.id).filter { !majority.ids.contains($0) }
    }
}
