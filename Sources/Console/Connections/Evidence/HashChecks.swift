import Base
import Client
import QuarterdeckModel

/// Decides when the voters hash their keys, and compares the hashes.
///
/// etcd reads its whole database for a hash, and writes may wait for that. So a large store is hashed rarely, and never
/// by a command that looks only once.
struct HashChecks: Sendable {
    typealias Hashes = [MemberID: Outcome<KeyValueHash>]

    /// One comparison, from its first question to its last answer.
    private struct Run {
        var sightings: [Sighting]
        /// 0: each member's newest.
        var revision: Revision
        var isLarge: Bool
        var hashes: Hashes = [:]

        var missing: [Sighting] { HashChecks.candidates(sightings).filter { hashes[$0.id] == nil } }
    }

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
    /// The members that have returned a hash before, and those of them that have failed the last time.
    private var hashed: Set<MemberID> = []
    private var failing: Set<MemberID> = []
    private var run: Run?
    private let start: Moment

    init(at now: Moment) { start = now }

    private static func size(_ sightings: [Sighting]) -> Int64 {
        sightings.compactMap(\.status?.dbSizeInUseBytes).max() ?? 0
    }

    /// Learners refuse the call.
    private static func candidates(_ sightings: [Sighting]) -> [Sighting] {
        sightings.filter { $0.status?.isLearner == false }
    }

    var isRunning: Bool { run != nil }
    /// A large store may take minutes, so it is hashed beside the rounds.
    var delaysRound: Bool { run?.isLarge == false }

    /// Hashes a large store on one member after the other, so that only one is busy at a time.
    var questions: [Question] {
        guard let run else { return [] }
        return run.missing.prefix(run.isLarge ? 1 : .max).compactMap(\.visit?.endpoint).map {
            .hash($0, run.revision, isLarge: run.isLarge)
        }
    }

    mutating func beginIfDue(_ sightings: [Sighting], allowsLarge: Bool, at now: Moment) {
        let isLarge = Self.size(sightings) > Self.smallBytes
        guard run == nil, allowsLarge || !isLarge, isDue(sightings, isLarge: isLarge, at: now) else { return }
        // All have this revision. One that is far behind may be at a revision that the others have compacted.
        let candidates = Self.candidates(sightings)
        let serving = candidates.filter(\.hasServed)
        let revision = (serving.count > 1 ? serving : candidates).map(\.statusRevision).min() ?? 0
        run = Run(sightings: sightings, revision: revision, isLarge: isLarge)
    }

    mutating func take(_ outcome: Outcome<KeyValueHash>, to question: Question, at now: Moment) {
        guard var run, questions.contains(question), case .hash(let endpoint, _, _) = question,
            let member = run.missing.first(where: { $0.visit?.endpoint == endpoint })
        else { return }
        run.hashes[member.id] = outcome
        // Earlier releases refuse the compacted revision itself.
        if outcome.refusal?.cause == .compacted, run.revision != 0 { (run.revision, run.hashes) = (0, [:]) }
        self.run = run.missing.isEmpty ? nil : run
        if run.missing.isEmpty { take(run.hashes, revision: run.revision, run.sightings, at: now) }
    }

    private func isDue(_ sightings: [Sighting], isLarge: Bool, at now: Moment) -> Bool {
        let candidates = Self.candidates(sightings)
        guard candidates.count > 1 else { return false }
        if isOpen { return true }
        if isLarge { return now - (lastAt ?? start) >= Self.largePeriodMilliseconds }
        guard let lastAt, covered.isSuperset(of: candidates.ids) else { return true }
        let isSettled = results.allSatisfy { $0.state == .holds }
        return now - lastAt >= (isSettled ? Self.smallPeriodMilliseconds : Self.retryMilliseconds)
    }

    private var isOpen: Bool { results.contains { $0.state == .open } }

    mutating func forget(_ member: MemberID) { covered.remove(member) }

    mutating func forgetRights() {
        (hashed, failing) = ([], [])
        if results.contains(where: { $0.state == .unchecked || $0.topic == .answers }) { covered = [] }
    }

    /// - Parameter revision: the one that was asked for. 0: each member's newest.
    mutating func take(_ hashes: Hashes, revision: Revision, _ sightings: [Sighting], at now: Moment) {
        (lastAt, covered, results) = (now, Set(hashes.keys), [])
        var answers: [(sighting: Sighting, hash: KeyValueHash)] = []
        for sighting in sightings {
            switch hashes[sighting.id] {
            case .answered(let hash)? where hash.header.memberID == sighting.id:
                answers.append((sighting, hash))
                hashed.insert(sighting.id)
                failing.remove(sighting.id)
            case .answered?: add(.unchecked, [sighting.id], "another member answers at \(sighting.name)'s endpoint")
            case let outcome? where hashed.contains(sighting.id):
                let text = "\(sighting.name) does not return a hash any more (\(outcome.failure ?? ""))"
                let state: Check.State = failing.insert(sighting.id).inserted ? .open : .fails
                results.append(Check(.answers, state, [sighting.id], text, at: now))
            case .refused(let refusal)? where refusal.isAboutUser:
                add(.unchecked, [sighting.id], "they need the root role")
            case let outcome?: add(.unchecked, [sighting.id], "\(sighting.name): \(outcome.failure ?? "")")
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
        let hashedAt = Format.count(revision != 0 ? revision : first.header.revision)
        let wasSuspected = exchange(&hasDiffered, with: groups.count > 1)
        guard groups.count > 1 else { return add(.holds, members.ids, "the same hash at revision \(hashedAt)") }
        // Releases differ in whether they hash a deletion at the compacted revision. (etcd's issue 18089)
        guard first.compactRevision <= 0 || Set(members.compactMap(\.status?.version)).count == 1 else {
            return add(.unchecked, members.ids, "the members' releases hash differently")
        }
        let odd = sightings.outliers(groups)
        let names = sightings.filter { odd.contains($0.id) }.subject("has", "have")
        let difference = odd.isEmpty ? "no majority has the same hash" : "\(names) another hash than the majority"
        add(wasSuspected ? .fails : .open, odd, "the members' data differ: \(difference) at revision \(hashedAt)")
    }

    private mutating func add(_ state: Check.State, _ members: [MemberID], _ text: String) {
        results.append(Check(.hashes, state, members, text, at: lastAt ?? start))
    }

    mutating func check(_ sightings: [Sighting], into checks: inout RoundChecks) {
        guard sightings.count > 1 else { return }
        covered.formIntersection(sightings.filter { $0.status != nil }.ids)
        // The member that differed may have been replaced.
        results.removeAll { !$0.members.isEmpty && Set($0.members).isDisjoint(with: sightings.ids) }
        results.removeAll { $0.topic == .answers && covered.isDisjoint(with: $0.members) }
        if Self.candidates(sightings).count < 2 { results.removeAll { $0.state == .open } }
        for result in results { checks.add(result.topic, result.state, result.members, result.text, at: result.at) }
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
