import Base
import Client
import QuarterdeckModel

/// Decides when the voters hash their keys, and compares the hashes.
///
/// etcd reads its whole database for a hash, and writes may wait for that. So a large store is hashed rarely, and never
/// by a one-time check.
struct HashChecks: Sendable {
    typealias Hashes = [MemberID: Outcome<KeyValueHash>]

    /// One comparison, from its first probe to its last response.
    private struct Run {
        var members: [ProbedMember]
        /// 0: each member's newest.
        var revision: Revision
        var isLarge: Bool
        var hashes: Hashes = [:]

        var missing: [ProbedMember] { HashChecks.candidates(members).filter { hashes[$0.id] == nil } }
    }

    /// A store up to this size takes about a tenth of a second.
    static let smallBytes: Int64 = 100 << 20
    private static let smallIntervalMilliseconds: Int64 = 10 * 60_000
    private static let largeInterval: TimeSpan = .minutes(360)
    /// The interval after a difference or a refusal, which a repair or a login may end.
    private static let retryMilliseconds: Int64 = 30_000
    /// A compaction between the members' responses spoils a try.
    private static let maxTries = 3

    private var results: [Check] = []
    private var lastAt: Moment?
    private var tries = 0
    private var hasDiffered = false
    /// The voters that were probed last, and have responded in each round since. A restart may bring other data.
    private var covered: Set<MemberID> = []
    /// The members that have returned a hash before, and those of them that have failed the last time.
    private var hashed: Set<MemberID> = []
    private var failing: Set<MemberID> = []
    private var run: Run?
    private let start: Moment

    init(at now: Moment) { start = now }

    private static func size(_ members: [ProbedMember]) -> Int64 {
        members.compactMap(\.status?.dbSizeInUseBytes).max() ?? 0
    }

    /// Learners refuse the call.
    private static func candidates(_ members: [ProbedMember]) -> [ProbedMember] {
        members.filter { $0.status?.isLearner == false }
    }

    var isRunning: Bool { run != nil }
    /// A large store may take minutes, so it is hashed beside the rounds.
    var delaysRound: Bool { run?.isLarge == false }

    /// Hashes a large store on one member after the other, so that only one is busy at a time.
    var probes: [Probe] {
        guard let run else { return [] }
        return run.missing.prefix(run.isLarge ? 1 : .max).compactMap(\.endpointStatus?.endpoint).map {
            .hash($0, run.revision, isLarge: run.isLarge)
        }
    }

    mutating func beginIfDue(_ members: [ProbedMember], allowsLarge: Bool, at now: Moment) {
        let isLarge = Self.size(members) > Self.smallBytes
        guard run == nil, allowsLarge || !isLarge, isDue(members, isLarge: isLarge, at: now) else { return }
        // All have this revision. One that is far behind may be at a revision that the others have compacted.
        let candidates = Self.candidates(members)
        let serving = candidates.filter(\.hasServed)
        let revision = (serving.count > 1 ? serving : candidates).map(\.statusRevision).min() ?? 0
        run = Run(members: members, revision: revision, isLarge: isLarge)
    }

    mutating func take(_ outcome: Outcome<KeyValueHash>, to probe: Probe, at now: Moment) {
        guard var run, probes.contains(probe), case .hash(let endpoint, _, _) = probe,
            let member = run.missing.first(where: { $0.endpointStatus?.endpoint == endpoint })
        else { return }
        run.hashes[member.id] = outcome
        // Earlier releases refuse the compacted revision itself.
        if outcome.refusal?.cause == .compacted, run.revision != 0 { (run.revision, run.hashes) = (0, [:]) }
        self.run = run.missing.isEmpty ? nil : run
        if run.missing.isEmpty { take(run.hashes, revision: run.revision, run.members, at: now) }
    }

    private func isDue(_ members: [ProbedMember], isLarge: Bool, at now: Moment) -> Bool {
        let candidates = Self.candidates(members)
        guard candidates.count > 1 else { return false }
        if isOpen { return true }
        if isLarge { return now.since(lastAt ?? start) >= Self.largeInterval }
        guard let lastAt, covered.isSuperset(of: candidates.ids) else { return true }
        let isSettled = results.allSatisfy { $0.state == .holds }
        return now.since(lastAt).milliseconds >= (isSettled ? Self.smallIntervalMilliseconds : Self.retryMilliseconds)
    }

    private var isOpen: Bool { results.contains { $0.state == .open } }

    mutating func forget(_ member: MemberID) { covered.remove(member) }

    mutating func forgetRights() {
        (hashed, failing) = ([], [])
        if results.contains(where: { $0.state == .unchecked || $0.topic == .answers }) { covered = [] }
    }

    /// - Parameter revision: the requested one. 0: each member's newest.
    mutating func take(_ hashes: Hashes, revision: Revision, _ members: [ProbedMember], at now: Moment) {
        (lastAt, covered, results) = (now, Set(hashes.keys), [])
        var responses: [(member: ProbedMember, hash: KeyValueHash)] = []
        for member in members {
            switch hashes[member.id] {
            case .success(let hash)? where hash.header.memberID == member.id:
                responses.append((member, hash))
                hashed.insert(member.id)
                failing.remove(member.id)
            case .success?: add(.unchecked, [member.id], "another member answers at \(member.name)'s endpoint")
            case let outcome? where hashed.contains(member.id):
                let text = "\(member.name) does not return a hash any more (\(outcome.failure ?? ""))"
                let state: Check.State = failing.insert(member.id).inserted ? .open : .fails
                results.append(Check(.answers, state, [member.id], text, at: now))
            case .refused(let refusal)? where refusal.isAboutUser:
                add(.unchecked, [member.id], "they need the root role")
            case let outcome?: add(.unchecked, [member.id], "\(member.name): \(outcome.failure ?? "")")
            case nil: break
            }
        }
        let responders = responses.map(\.member)
        guard responses.count > 1, let first = responses.first?.hash else {
            return responders.isEmpty ? () : add(.unchecked, responders.ids, "only \(responders.names) returned one")
        }
        let isComparable = responses.allSatisfy {
            $0.hash.compactRevision == first.compactRevision
                && (revision != 0 || $0.hash.header.revision == first.header.revision)
        }
        tries = isComparable ? 0 : tries + 1
        guard isComparable else {
            return add(
                tries < Self.maxTries ? .open : .unchecked, responders.ids, "the members have compacted differently")
        }
        let groups = Dictionary(grouping: responses, by: \.hash.hash).values.map { $0.map(\.member) }
        let hashedAt = Format.count(revision != 0 ? revision : first.header.revision)
        let wasSuspected = exchange(&hasDiffered, with: groups.count > 1)
        guard groups.count > 1 else { return add(.holds, responders.ids, "the same hash at revision \(hashedAt)") }
        // Releases differ in whether they hash a deletion at the compacted revision. (etcd's issue 18089)
        guard first.compactRevision <= 0 || Set(responders.compactMap(\.status?.version)).count == 1 else {
            return add(.unchecked, responders.ids, "the members' releases hash differently")
        }
        let odd = members.outliers(groups)
        let names = members.filter { odd.contains($0.id) }.subject("has", "have")
        let difference = odd.isEmpty ? "no majority has the same hash" : "\(names) another hash than the majority"
        add(wasSuspected ? .fails : .open, odd, "the members' data differ: \(difference) at revision \(hashedAt)")
    }

    private mutating func add(_ state: Check.State, _ members: [MemberID], _ text: String) {
        results.append(Check(.hashes, state, members, text, at: lastAt ?? start))
    }

    mutating func check(_ members: [ProbedMember], into checks: inout RoundChecks) {
        guard members.count > 1 else { return }
        covered.formIntersection(members.filter { $0.status != nil }.ids)
        // The member that differed may have been replaced.
        results.removeAll { !$0.members.isEmpty && Set($0.members).isDisjoint(with: members.ids) }
        results.removeAll { $0.topic == .answers && covered.isDisjoint(with: $0.members) }
        if Self.candidates(members).count < 2 { results.removeAll { $0.state == .open } }
        for result in results { checks.add(result.topic, result.state, result.members, result.text, at: result.at) }
        let size = Self.size(members)
        for member in members where !covered.contains(member.id) || results.isEmpty {
            let reason: String
            if member.status == nil {
                reason = member.absence
            } else if member.known.isLearner || member.status?.isLearner == true {
                reason = "a learner does not return one"
            } else if size > Self.smallBytes {
                reason = "a store of \(Format.bytes(Int(size))) is hashed only on request"
            } else {
                reason = "no other voter answers here"
            }
            checks.add(.hashes, .unchecked, [member.id], reason)
        }
    }
}
