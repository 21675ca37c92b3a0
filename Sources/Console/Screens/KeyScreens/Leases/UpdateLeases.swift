import Algorithms
import QuarterdeckModel
import QuarterdeckScreenKit

/// The requests to the cluster while this view is open: the list of ids, and the details of the leases on the screen and next to it.
extension LeasesScreen {
    private static let listMilliseconds: Int64 = 5_000
    /// Leases in one question, and how far apart these are: 64 leases a second at most.
    private static let batchLeases = 16
    private static let batchInterval: TimeSpan = .milliseconds(250)
    /// A filter or an order waits for all leases. Their first read goes as fast as the cluster responds.
    private static let unreadBatchLeases = 512
    /// How old details may get: of the selected lease, of visible ones, of those next to them.
    private static let selectedMilliseconds: Int64 = 2_000
    private static let visibleMilliseconds: Int64 = 5_000
    private static let nearMilliseconds: Int64 = 20_000
    private static let sortedAtOnce = 1_000
    /// An answer that does not come is not waited for any longer.
    private static let responseTimeout: TimeSpan = .seconds(15)

    // MARK: Asking

    package mutating func advance() {
        guard replay == nil || state.list == nil else { return }
        if listDue <= now {
            state.listAskedAt = now
            ask(.leases(.list))
        }
        if batchDue.map({ $0 <= now }) ?? false {
            var ids = candidates.filter { $0.due <= now }.prefix(Self.batchLeases).map(\.id)
            while ids.count < Self.batchLeases, let id = state.rereading.popFirst() { ids.append(id) }
            let questions = (ids + state.unread.prefix(Self.unreadBatchLeases)).uniqued().map(question)
            if !questions.isEmpty {
                state.batchAskedAt = now
                state.nextBatch = now.later(by: Self.batchInterval)
                ask(.leases(.read(questions)))
            }
        }
    }

    package var due: Moment? {
        if replay != nil, state.list != nil { return nil }
        return batchDue.map { min($0, listDue) } ?? listDue
    }

    /// A server sorts its leases to list them, so that it is busy with it for a hundredth of the time at most.
    private var listDue: Moment {
        if let asked = state.listAskedAt { return asked.later(by: Self.responseTimeout) }
        guard let heard = state.listAt, let list = state.list else { return now }
        // A short list was slow for another reason, such as an election.
        let size = if case .keys(let scanned, _, _) = list.source { 10 * scanned } else { Int64(list.count) }
        return heard.later(by: .milliseconds(max(Self.listMilliseconds, min(100 * list.tookMilliseconds, size))))
    }

    /// nil: nothing to ask.
    private var batchDue: Moment? {
        if let asked = state.batchAskedAt { return asked.later(by: Self.responseTimeout) }
        if !state.unread.isEmpty { return now }
        if !state.rereading.isEmpty { return state.nextBatch }
        return candidates.map(\.due).min().map { max($0, state.nextBatch) }
    }

    /// The leases in sight first, then a screen further in both directions, so that paging does not wait.
    private var candidates: [(id: LeaseID, due: Moment)] {
        let visible = state.leases.visible, selection = state.leases.selection
        let count = state.rows.count
        let first = min(state.leases.top, count), end = min(count, first + visible)
        let others = Array(first..<end) + Array(end..<min(count, end + visible)) + Array(max(0, first - visible)..<first)
        let places = [selection].filter { $0 < count } + others.filter { $0 != selection }
        return places.map { place in
            let id = state.rows[place]
            let wait = place == selection ? Self.selectedMilliseconds : first..<end ~= place ? Self.visibleMilliseconds : Self.nearMilliseconds
            guard let fact = state.facts[id] else { return (id, Moment(milliseconds: 0)) }
            var due = fact.heardAt.later(by: .milliseconds(fact.isGone ? Self.nearMilliseconds : wait))
            if !fact.isGone, let lease = fact.state {
                due = min(due, fact.heardAt.later(by: .milliseconds(lease.halfLifeMilliseconds)))
            }
            return (id, due)
        }
    }

    /// A server lists all keys of a lease or none, so that those of large ones are asked for less often.
    private func question(about id: LeaseID) -> LeaseQuestion {
        let names = id == state.selected ? LeasesState.nameLimit.each : state.nameCount
        guard let fact = state.facts[id], let keys = fact.keys, let at = fact.keysAt else { return LeaseQuestion(id: id, names: names) }
        let lacksNames = keys.first.count < min(names, keys.count)
        // A client grants a lease first, and then writes its key.
        let wait = keys.refusal != nil ? 60_000 : keys.count == 0 ? 0 : 10_000 + 10 * Int64(keys.count)
        return LeaseQuestion(id: id, names: lacksNames || now.since(at).milliseconds >= wait ? names : nil)
    }

    // MARK: Hearing

    package static func hears(_ event: DataEvent) -> Bool { if case .leases = event { true } else { false } }

    package mutating func hear(_ event: DataEvent) {
        guard case .leases(let news) = event else { return }
        switch news {
        case .list(let list): hear(list)
        case .readings(let readings):
            state.batchAskedAt = nil
            // The cursor stays on top while the first reads sort the list.
            let staysOnTop = state.facts.isEmpty || state.unreadSince != nil && state.leases.selection == 0
            state.hear(readings, at: now, electedAt: cluster.electedAt)
            // A long list is sorted again with the next list of IDs.
            let isShort = state.list?.ids.count ?? 0 <= Self.sortedAtOnce
            if state.needsAll, isShort || !state.unread.isEmpty { state.rebuild(at: now) }
            if staysOnTop { state.leases.cursor.select(0) }
            if state.unread.isEmpty { state.unreadSince = nil }
        case .granted(let lease):
            state.hear([LeaseReading(id: lease.id, state: lease)], at: now)
            state.forgetKeys(of: lease.id)
            state.granted = lease.id
            state.listAskedAt = nil
            state.listAt = nil
        case .examined(let request, let reading, let obstacle):
            state.hear([reading], at: now, electedAt: cluster.electedAt)
            guard var confirmation = overlay as? Confirmation, var question = confirmation.question as? RevokeLease, question.request == request else { return }
            // The session would refuse the revocation.
            if others[KeysScreen.self].access.prefix != nil, let reason = reading.failure ?? reading.keys?.refusal {
                overlay = nil
                return say("the lease stays: \(reason)", .warn)
            }
            (question.reading, question.obstacle) = (reading, obstacle)
            confirmation.question = question
            overlay = confirmation
        case .renewing(let leases): state.renewing = leases
        }
    }

    private mutating func hear(_ list: LeaseList) {
        state.listAskedAt = nil
        state.listAt = now
        let selected = state.selected
        // The old list stays until there is an answer.
        if list.failure != nil, state.list?.ids.isEmpty == false {
            state.list!.failure = list.failure
            return
        }
        let isFirst = exchange(&state.list, with: list) == nil
        state.forgetEnded(in: list.ids)
        let held = clients.programs.flatMap { program in program.report.leases.map { ($0.id, program.label) } }
        state.holders = Dictionary(held) { first, _ in first }
        if isFirst { reorder() } else { state.rebuild(at: now) }
        if state.needsAll, state.rereading.isEmpty {
            let old = state.facts.filter { now.since($0.value.heardAt).milliseconds >= Self.nearMilliseconds || $0.value.failure != nil }
            state.rereading = old.keys.sorted()[...]
        }
        if let selected, state.leases.selection > 0, !state.rows.contains(selected) { say("lease …\(LeaseText.short(selected)) has ended", .dim) }
    }

    /// Called after the user has changed the filter or the order.
    mutating func reorder() {
        let isForUser = state.granted == nil
        state.rebuild()
        state.unreadSince = state.unread.isEmpty || !isForUser ? nil : now
    }

    package mutating func forget() {
        let renewing = state.renewing
        state = LeasesState()
        state.renewing = renewing
    }

    package mutating func settle() { state.keys.show(state.selectedFacts?.keys?.first ?? []) }

    // MARK: Acting

    package mutating func perform(_ verb: Verb) {
        switch verb {
        case .reverse:
            state.isReversed.toggle()
            reorder()
            state.leases.cursor.select(0)
        case .left: panel = .leaseList
        case .right: if state.selected != nil { panel = .leaseKeys }
        case .open:
            if panel == .leaseList {
                if state.selected != nil { panel = .leaseKeys }
            } else if let key = state.selectedKey {
                open(KeysScreen.self) { $0.show(key) }
            }
        case .refresh:
            state.listAskedAt = nil
            state.listAt = nil
            state.batchAskedAt = nil
            if state.needsAll { state.forgetAllKeys() }
        case .own(let own): if let verb = own.verb as? LeasesVerb { perform(verb) }
        default: break
        }
    }

    private mutating func perform(_ verb: LeasesVerb) {
        switch verb {
        case .grant: overlay = Form(NewLease())
        case .order:
            let all = LeaseOrder.allCases
            state.order = all[(all.firstIndex(of: state.order)! + 1) % all.count]
            reorder()
            state.leases.cursor.select(0)
            say("sorted by \(state.order.rawValue)", .dim)
        case .undo: undo()
        case .redo: redo()
        case .renew: if let lease = state.selected { propose(RenewLease(lease: lease)) }
        case .keep:
            if let lease = state.selected { propose(KeepRenewing(lease: lease, isOn: !state.renewing.contains(lease))) }
        case .revoke: if let lease = state.selected { askRevoke(lease) }
        case .copy: if let lease = state.selected { send(.copy(EtcdctlText.timeToLive(lease))) }
        }
    }
}
