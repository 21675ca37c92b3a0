@testable import QuarterdeckModel
@testable import QuarterdeckUI

/// The leases of a `FakeCluster`.
struct FakeLeases {
    struct Lease {
        var id: LeaseID
        var granted: Int64
        /// Granted, or renewed last.
        var since: Moment
        /// Its owner renews it this often, seconds; nil: not any more.
        var every: Int64?
    }

    var all: [Lease] = []
    var renewing: [LeaseID] = []
    /// Any other lease counts as alive when a key is written with it.
    var ended: Set<LeaseID> = []
    /// Why the list of all is refused.
    var refusal: String?
    var source = LeaseList.Source.leader
    private(set) var granted: LeaseID = 0x694d_71dd_acfd_a200

    func left(_ lease: Lease, at now: Moment) -> Int64 {
        let passed = now.since(lease.since).milliseconds / 1_000
        return lease.granted - (lease.every.map { passed % $0 } ?? passed) - 1
    }

    mutating func grant(_ seconds: Int64, id: LeaseID? = nil, every: Int64? = nil, since: Moment) -> LeaseID {
        granted.rawValue += 0x27
        all.append(Lease(id: id ?? granted, granted: seconds, since: since, every: every))
        return id ?? granted
    }
}

extension FakeCluster {
    private func done(_ id: RequestID, revision: Revision? = nil, detail: String? = nil, removed: [KeyValue]? = nil)
        -> DataEvent
    {
        var result = CommandResult(
            request: id, outcome: .done(revision: revision, detail: detail), durationMicroseconds: 1_900)
        result.written = removed.map { _ in WrittenKeys() }
        result.written?.add((removed ?? []).map(KeyEdit.delete), at: revision ?? 0)
        return .finished(result)
    }

    func keys(of lease: LeaseID) -> [KeyValue] { entries.filter { $0.summary.lease == lease }.map { KeyValue(summary: $0.summary, value: $0.value) } }

    private func reading(_ id: LeaseID, names: Int?) -> LeaseReading {
        guard let lease = leases.all.first(where: { $0.id == id }) else {
            return LeaseReading(id: id, state: LeaseState(id: id, grantedSeconds: 0, leftSeconds: -1, sampledAt: now), keys: names.map { _ in LeaseKeys(count: 0, first: []) })
        }
        let state = LeaseState(id: id, grantedSeconds: lease.granted, leftSeconds: max(0, leases.left(lease, at: now)), sampledAt: now)
        let all = names == nil ? [] : keys(of: id).map(\.summary.key)
        return LeaseReading(id: id, state: state, keys: names.map { LeaseKeys(count: all.count, first: Array(all.prefix($0))) })
    }

    mutating func carryOut(_ command: LeaseCommand) -> [DataEvent] {
        switch command {
        case .list:
            if let failure { return [.leases(.list(LeaseList(ids: [], count: 0, source: .member, failure: failure)))] }
            if let refusal = leases.refusal {
                let found = Set(entries.filter { access.allows($0.summary.key) && $0.summary.lease != 0 }.map(\.summary.lease)).sorted()
                let scanned = Int64(entries.count { access.allows($0.summary.key) })
                return [.leases(.list(LeaseList(ids: found, count: found.count, source: .keys(scanned: scanned, isComplete: true, refusal: refusal))))]
            }
            let ids = leases.all.map { (leases.left($0, at: now), $0.id) }.sorted { $0 < $1 }.map(\.1)
            return [.leases(.list(LeaseList(ids: ids, count: ids.count, source: leases.source, tookMilliseconds: Int64(ids.count / 5_000))))]
        case .read(let questions): return [.leases(.readings(questions.map { reading($0.id, names: $0.names) }))]
        case .examine(let id, let lease): return [.leases(.examined(id, reading(lease, names: 1_000), obstacle: nil))]
        case .grant(let id, let seconds):
            let lease = leases.grant(seconds, since: now)
            return [.leases(.granted(reading(lease, names: nil).state!)), done(id, detail: "lease \(EtcdctlText.lease(lease)) granted for \(seconds)s")]
        case .renew(let id, let lease):
            guard let index = leases.all.firstIndex(where: { $0.id == lease }) else { return [.finished(CommandResult(request: id, outcome: .failed("lease expired")))] }
            leases.all[index].since = now
            return [.leases(.readings([reading(lease, names: nil)])), done(id, detail: "renewed")]
        case .keepRenewing(let id, let lease, let isOn):
            leases.renewing.removeAll { $0 == lease }
            if isOn { leases.renewing = (leases.renewing + [lease]).sorted() }
            if let index = leases.all.firstIndex(where: { $0.id == lease }) { leases.all[index].every = isOn ? leases.all[index].granted / 3 : nil }
            return [.leases(.renewing(leases.renewing)), done(id)]
        case .revoke(let id, let lease, _, let shown, _):
            let removed = keys(of: lease)
            if let shown, LeaseKeys(count: removed.count, first: removed.map(\.summary.key)).hasKeys(beyond: shown) {
                return [.finished(CommandResult(request: id, outcome: .failed(LeaseKeys.grown), durationMicroseconds: 1))]
            }
            for item in removed { delete(item.summary.key) }
            leases.all.removeAll { $0.id == lease }
            leases.ended.insert(lease)
            return [done(id, revision: removed.isEmpty ? nil : revision, removed: removed)]
        }
    }
}

/// Users and roles of a `FakeCluster`.
struct FakeAccounts {
    var control = AccessControl()
    var rootPassword = "secret"

    init() {
        control.isEnabled = false
        control.revision = 1
        control.isComplete = true
    }

    mutating func add(_ steps: AccessStep...) { for step in steps { control.apply(step) } }
}

extension FakeCluster {
    mutating func carryOut(_ command: AccessCommand) -> [DataEvent] {
        switch command {
        case .load(let revision): return [.accounts(revision != nil && revision == accounts.control.revision ? .unchanged : .read(accounts.control))]
        case .loadDetails: return [.accounts(.details(accounts.control))]
        case .logIn(let id, let user, let password):
            if user == .root, password.revealed != accounts.rootPassword {
                return [.finished(CommandResult(request: id, outcome: .failed("etcdserver: authentication failed, invalid user ID or password")))]
            }
            accounts.control.you = user
            return [done(id)]
        case .change(let id, let steps):
            for step in steps { accounts.control.apply(step) }
            return [done(id)]
        case .enable(let id, let password):
            guard accounts.control.user(.root) == nil || password.revealed == accounts.rootPassword else {
                return [.finished(CommandResult(request: id, outcome: .failed("authentication is off again: root could not log in (authentication failed)")))]
            }
            if accounts.control.user(.root) == nil { accounts.control.apply(.addUser(.root, password)) }
            accounts.control.apply(.grantRole(.root, to: .root))
            accounts.control.isEnabled = true
            accounts.control.you = .root
            return [done(id, detail: "authentication is on, logged in as root")]
        case .disable(let id):
            accounts.control.isEnabled = false
            return [done(id)]
        }
    }
}
