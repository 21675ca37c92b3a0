import Base
import Client
import QuarterdeckModel

/// Decides when the voters hash their keys, and compares the hashes.
///
/// etcd reads its whole database for a hash, and writes may wait for that. So a large store is hashed rarely, and never
/// by a command that looks only once.
struct HashChecks: Sendable {
    typealias Hashes = [MemberID: Result<KeyValueHash, EtcdError>]

    /// A store up to this size takes about a tenth of a second.
    private static let smallBytes: Int64 = 100 << 20
    private static let smallPeriodMilliseconds: Int64 = 10 * 60_000
    private static let largePeriodMilliseconds: Int64 = 6 * 3_600_000
    /// The period after a difference or a refusal, which a repair or a login may end.
    private static let retryMilliseconds: Int64 = 30_000
    /// A compaction between the members' answers spoils a try.
    private static let maxTries = 3

    private var results: [Check] = []
    private var lastAt: Moment?
    private var tries = 0
    private var hasDiffered = false
    /// The voters that were asked last, and have answered in each round since. A restart may bring other data.
    private var covered: Set<MemberID> = []
    private let start: Moment

    init(at now: Moment) { start = now }

    private static func size(_ sightings: [Sighting]) -> Int64 {
        sightings.compactMap(\.status?.dbSizeInUseBytes).max() ?? 0
    }

    /// Learners refuse the call.
    static func candidates(_ sightings: [Sighting]) -> [Sighting] { sightings.filter { $0.status?.isLearner == false } }

    func isDue(_ sightings: [Sighting], isLarge: Bool, at now: Moment) -> Bool {
        let candidates = Self.candidates(sightings)
        guard candidates.count > 1, isLarge == (Self.size(sightings) > Self.smallBytes) else { return false }
        if isOpen { return true }
        if isLarge { return now - (lastAt ?? start) >= Self.largePeriodMilliseconds }
        guard let lastAt, covered.isSuperset(of: candidates.ids) else { return true }
        let isSettled = results.allSatisfy { $0.state == .holds }
        return now - lastAt >= (isSettled ? Self.smallPeriodMilliseconds : Self.retryMilliseconds)
    }

    var isOpen: Bool { results.contains { $0.state == .open } }

    mutating func forget(_ member: MemberID) { covered.remove(member) }

    /// - Parameter revision: the one that was asked for. 0: each member's newest.
    mutating func take(_ hashes: Hashes, revision: Revision, _ sightings: [Sighting], at now: Moment) {
        (lastAt, covered, results) = (now, Set(hashes.keys), [])
        var answers: [(sighting: Sighting, hash: KeyValueHash)] = []
        for sighting in sightings {
            switch hashes[sighting.id] {
            case .success(let hash)? where hash.header.memberID == sighting.member.id: answers.append((sighting, hash))
            case .success?: add(.unchecked, [sighting.id], "another member answers at \(sighting.name)'s endpoint")
            case .failure(.service(let refusal))? where MemberProbe.isAboutRights(refusal):
                add(.unchecked, [sighting.id], "they need the root role")
            case .failure(let error)?: add(.unchecked, [sighting.id], "\(sighting.name): \(error)")
            case nil: break
            }
        }
        let members = answers.map(\.sighting)
        guard answers.count > 1, let first = answers.first?.hash else {
            return members.isEmpty ? () : add(.unchecked, members.ids, "only \(members.names) returned one")
        }
        let isComparable = answers.allSatisfy {
            $0.hash.compactRevision == first.compactRevision
                && (revision != 0 || $0.hash.header.revision == first.header.revision)
        }
        tries = isComparable ? 0 : tries + 1
        guard isComparable else {
            return add(
                tries < Self.maxTries ? .open : .unchecked, members.ids, "the members have compacted differently")
        }
        let groups = Dictionary(grouping: answers, by: \.hash.hash).values.map { $0.map(\.sighting) }
        let hashed = Format.count(revision != 0 ? revision : first.header.revision)
        let wasSuspected = exchange(&hasDiffered, with: groups.count > 1)
        guard groups.count > 1 else { return add(.holds, members.ids, "the same hash at revision \(hashed)") }
        // Releases differ in whether they hash a deletion at the compacted revision. (etcd's issue 18089)
        guard first.compactRevision <= 0 || Set(members.compactMap(\.status?.version)).count == 1 else {
            return add(.unchecked, members.ids, "the members' releases hash differently")
        }
        let odd = sightings.outliers(groups)
        let names = sightings.filter { odd.contains($0.id) }.subject("has", "have")
        let difference = odd.isEmpty ? "no majority has the same hash" : "\(names) another hash than the majority"
        add(wasSuspected ? .fails : .open, odd, "the members' data differ: \(difference) at revision \(hashed)")
    }

    private mutating func add(_ state: Check.State, _ members: [MemberID], _ text: String) {
        results.append(Check(.hashes, state, members, text, at: lastAt ?? start))
    }

    mutating func check(_ sightings: [Sighting], into checks: inout RoundChecks) {
        guard sightings.count > 1 else { return }
        covered.formIntersection(sightings.filter { $0.status != nil }.ids)
        // The member that differed may have been replaced.
        results.removeAll { !$0.members.isEmpty && Set($0.members).isDisjoint(with: sightings.ids) }
        if Self.candidates(sightings).count < 2 { results.removeAll { $0.state == .open } }
        for result in results { checks.add(.hashes, result.state, result.members, result.text, at: result.at) }
        let size = Self.size(sightings)
        for sighting in sightings where !covered.contains(sighting.id) || results.isEmpty {
            let reason: String
            if sighting.status == nil {
                reason = sighting.absence
            } else if sighting.member.isLearner || sighting.status?.isLearner == true {
                reason = "a learner does not return one"
            } else if size > Self.smallBytes {
                reason = "a store of \(Format.bytes(Int(size))) is hashed only on request"
            } else {
                reason = "no other voter answers here"
            }
            checks.add(.hashes, .unchecked, [sighting.id], reason)
        }
    }
}
