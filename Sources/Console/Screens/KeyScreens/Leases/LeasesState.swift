import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

/// The facts about one lease. The time of its last renewal is inferred from the time that is left: etcd does not report it.
package struct LeaseFacts: Hashable, Sendable {
    /// nil: no answer yet.
    package var state: LeaseState?
    package var keys: LeaseKeys?
    var keysAt: Moment?
    /// The shortest time between two renewals that was seen.
    var intervalSeconds: Int64?
    /// When the last question was answered, or was not.
    var heardAt: Moment
    package var failure: String?

    /// A little longer than the interval at which visible leases are read.
    private static let maxGap: TimeSpan = .seconds(7)

    package var isGone: Bool { state.map { $0.leftSeconds < 0 } ?? false }

    func leftSeconds(at now: Moment) -> Int64? { state?.secondsLeft(at: now) }

    /// Since it was granted or renewed. A new leader starts the time of all leases anew, which looks the same.
    func silentSeconds(at now: Moment) -> Int64? { renewedAt.map { max(0, now.since($0).milliseconds) / 1_000 } }

    var renewedAt: Moment? {
        guard let state, !isGone else { return nil }
        // Servers cut what is left to whole seconds.
        return state.sampledAt.earlier(by: .milliseconds(1_000 * max(0, state.grantedSeconds - state.leftSeconds - 1)))
    }

    /// When it will be gone unless it is renewed.
    var endsAt: Moment? { state.map { $0.sampledAt.later(by: .milliseconds(1_000 * ($0.leftSeconds + 1))) } }

    package mutating func hear(_ reading: LeaseReading, at now: Moment, electedAt: Moment? = nil) {
        heardAt = now
        failure = reading.failure
        if let state = reading.state {
            // Several renewals may lie between distant samples. And a new leader starts the time of all leases anew.
            let isClose = self.state.map { state.sampledAt.since($0.sampledAt) <= Self.maxGap } ?? false
            let before = renewedAt.flatMap { at in isClose && electedAt.map { at.since($0) > .seconds(3) } != false ? at : nil }
            let isSame = self.state?.grantedSeconds == state.grantedSeconds
            if !isSame { intervalSeconds = nil }
            self.state = state
            if isSame, let before, let after = renewedAt, after.since(before) > .milliseconds(1_500) {
                intervalSeconds = min(intervalSeconds ?? .max, after.since(before).milliseconds / 1_000)
            }
        }
        if let keys = reading.keys {
            self.keys = keys
            keysAt = now
        }
    }
}

extension LeaseState {
    /// Counts down from the sample. nil: the sample has run out, and only another read can show whether the lease has.
    func secondsLeft(at now: Moment) -> Int64? {
        let age = max(0, now.since(sampledAt).milliseconds) / 1_000
        return age == 0 || age < leftSeconds ? max(0, leftSeconds - age) : nil
    }

    /// A read after this time comes before the sample runs out.
    var halfLifeMilliseconds: Int64 { max(1_000, 500 * min(leftSeconds, 3_600)) }
}

enum LeaseOrder: String, Hashable, Sendable, CaseIterable {
    case ends = "ends next", silence = "longest silent", keys = "most keys"
}

/// State of the Leases view.
package struct LeasesState: Hashable, Sendable {
    package var list: LeaseList?
    var listAt: Moment?
    /// The question that is under way.
    var listAskedAt: Moment?
    /// Those that pass the filter, in order.
    package var leases = ListPanel<LeaseID>()
    package var rows: [LeaseID] { leases.rows }
    /// Of the selected lease.
    package var keys = ListPanel<Key>()
    package private(set) var facts: [LeaseID: LeaseFacts] = [:]
    /// How often leases that were granted for the same time are usually renewed, seconds.
    private var usualSeconds: [Int64: Int64] = [:]
    var order = LeaseOrder.ends
    var isReversed = false
    var batchAskedAt: Moment?
    var nextBatch = Moment(milliseconds: 0)
    /// Renewed by this console.
    var renewing: [LeaseID] = []
    /// Granted here, and to be selected when it is in the list.
    var granted: LeaseID?

    /// Leases whose facts are kept at most.
    static let factLimit = 20_000
    /// The names that are kept of one lease, and of all together.
    static let nameLimit = (each: 1_000, all: 200_000)

    /// The leases that the filter or the order still has to read.
    private(set) var unread: [LeaseID] = []
    var unreadSince: Moment?
    /// The others, in the order in which they are read again.
    var rereading: ArraySlice<LeaseID> = []
    /// The filter or the order lacks leases or keys, because of the limits.
    private(set) var isCut = false
    /// The programs that hold the leases, where the cluster reports them.
    var holders: [LeaseID: String] = [:]

    /// Only the leader's own order needs no fact about a lease.
    var needsAll: Bool { leases.isFiltered || order != .ends || list?.source != .leader }

    /// The names that are read of a lease that is not selected.
    var nameCount: Int {
        guard leases.isFiltered else { return 3 }
        return min(Self.nameLimit.each, Self.nameLimit.all / (list?.ids.count ?? 0).clamped(to: 1...Self.factLimit))
    }

    package var selected: LeaseID? { leases.selected }
    var selectedFacts: LeaseFacts? { selected.flatMap { facts[$0] } }
    var selectedKey: Key? { keys.selected }
    /// Of the rows. Of very many it is only counted what is known.
    var askedCount: Int {
        rows.count <= 5_000 ? rows.count { facts[$0]?.state != nil } : facts.values.count { $0.state != nil }
    }

    // MARK: Order

    /// Called after a new list, another filter or another order.
    /// - Parameter now: set if the cluster, and not the person, has changed the rows.
    mutating func rebuild(at now: Moment? = nil) {
        var ids = list?.ids ?? []
        findUnread(in: ids)
        let filter = leases.cursor.applied
        if !filter.terms.isEmpty { ids = passing(ids, filter) }
        leases.show(isReversed ? sorted(ids).reversed() : sorted(ids), at: now)
        if let granted, leases.select(granted) { self.granted = nil }
    }

    private mutating func findUnread(in ids: [LeaseID]) {
        let (wanted, names) = (needsAll ? ids.prefix(Self.factLimit) : [], nameCount)
        unread = wanted.filter { id in
            guard let fact = facts[id], fact.keysAt != nil || fact.failure != nil else { return true }
            return fact.failure == nil && fact.keys.map { $0.first.count < min(names, $0.count) } ?? true
        }
        let lacksFacts = wanted.contains { id in
            facts[id].map { $0.failure != nil || leases.isFiltered && $0.keys?.count ?? 0 > names } ?? false
        }
        isCut = needsAll && (lacksFacts || list?.count ?? 0 > wanted.count)
        if !needsAll { rereading = [] }
    }

    /// The digits are made as bytes, not as a string: there may be two hundred thousand leases.
    func passing(_ ids: [LeaseID], _ filter: Filter) -> [LeaseID] {
        let alphabets = (CaseFolding.isExact(Array(filter.text.utf8)) ? ["abcdef", "ABCDEF"] : ["abcdef"]).map {
            Array(("0123456789" + $0).utf8)
        }
        return ids.filter { id in
            func nibble(_ shift: Int) -> Int { Int(id.rawValue >> shift) & 15 }
            let texts = alphabets.map { digits in stride(from: 60, through: 0, by: -4).map { digits[nibble($0)] } }
            let holder = holders[id].map { [Array($0.utf8)] } ?? []
            return filter.passes(FilterRow(keys: facts[id]?.keys?.first.map(\.bytes) ?? [], texts: texts + holder))
        }
    }

    /// The leader has them in the order of their end. What else they are sorted by is known of those that were asked; the others follow.
    private func sorted(_ ids: [LeaseID]) -> [LeaseID] {
        if order == .ends, list?.source == .leader { return ids }
        func place(_ id: LeaseID) -> Int64? {
            guard let fact = facts[id] else { return nil }
            return switch order {
            case .ends: fact.endsAt?.milliseconds
            case .silence: fact.renewedAt?.milliseconds
            case .keys: fact.keys.map { -Int64($0.count) }
            }
        }
        var known: [(rank: Int64, id: LeaseID)] = []
        var rest: [LeaseID] = []
        for id in ids { if let rank = place(id) { known.append((rank, id)) } else { rest.append(id) } }
        return known.sorted { ($0.rank, $0.id) < ($1.rank, $1.id) }.map(\.id) + rest
    }

    // MARK: Facts

    /// A lease that had ended may be granted again with its id.
    mutating func forgetEnded(in ids: [LeaseID]) {
        // A lease that has left a complete list is not read again, and would stay in the sums.
        if let list, list.failure == nil, list.count == ids.count {
            let listed = Set(ids)
            facts = facts.filter { listed.contains($0.key) || renewing.contains($0.key) }
        }
        let ended = Set(facts.values.filter(\.isGone).compactMap { $0.state?.id })
        if ended.isEmpty { return }
        for id in ids where ended.contains(id) { facts[id] = nil }
    }

    package mutating func hear(_ readings: [LeaseReading], at now: Moment, electedAt: Moment? = nil) {
        for reading in readings {
            facts[reading.id, default: LeaseFacts(heardAt: now)].hear(reading, at: now, electedAt: electedAt)
        }
        if facts.count > Self.factLimit + 2_000 {
            let near = Set(rows[min(rows.count, max(0, leases.top - 500))..<min(rows.count, leases.top + 500)])
            let kept = needsAll ? near.union(list?.ids.prefix(Self.factLimit) ?? []) : near
            facts = facts.filter { kept.contains($0.key) }
        }
        learnUsualTimes(at: now)
    }

    mutating func forgetAllKeys() {
        for id in facts.keys { forgetKeys(of: id) }
    }

    mutating func forgetKeys(of lease: LeaseID) {
        facts[lease]?.keysAt = nil
        facts[lease]?.heardAt = Moment(milliseconds: 0)
    }

    /// What leases of a kind have in common is how long they are granted for. In the middle of the time between two renewals half of them have been
    /// silent for less.
    private mutating func learnUsualTimes(at now: Moment) {
        var silences: [Int64: [Int64]] = [:]
        for fact in facts.values {
            guard let state = fact.state, let silent = fact.silentSeconds(at: state.sampledAt) else { continue }
            silences[state.grantedSeconds, default: []].append(silent)
        }
        usualSeconds = silences.filter { $0.value.count >= 4 }.mapValues { 2 * $0.sorted()[$0.count / 2] }
    }

    /// The expected time between two renewals of this lease, from its own past or from others of its kind. Clients renew every third of the time.
    func expectedSeconds(_ fact: LeaseFacts) -> Int64? {
        guard let granted = fact.state?.grantedSeconds, let usual = fact.intervalSeconds ?? usualSeconds[granted] else { return nil }
        return max(usual, granted / 3)
    }

    /// It was not renewed for longer than it used to be, or than others of its kind are. The time since the last
    /// read does not count: its client may have renewed it since.
    func isSilent(_ fact: LeaseFacts) -> Bool {
        guard let at = fact.state?.sampledAt else { return false }
        guard let silent = fact.silentSeconds(at: at), let expected = expectedSeconds(fact) else { return false }
        return silent > expected * 3 / 2 + 1
    }
}
