import Algorithms
import QuarterdeckModel

/// The role of a node over time, as it reports it, and its state as seen from outside.
package struct NodeLane: Hashable, Sendable {
    package struct Change: Hashable, Sendable {
        package var at: Moment
        package var state: MemberCondition
    }

    static let changeLimit = 2_048

    package var member: MemberID
    package var name: String
    /// Oldest first.
    package private(set) var roles: [Change] = []
    /// Down, paused or cut off. During `.starting`, the role counts.
    private(set) var absences: [Change] = []
    /// The last report of the node itself, which is better than those of others.
    var toldAt: Moment?
    /// The times of the roles that were inferred from the cluster's status since its last own report of a role.
    var inferredAt: [Moment] = []
    var postponedFrom: Moment?
    /// The state that a fault of this console causes.
    var fault: MemberCondition?

    /// A node that has not reported for this long gets its role from the cluster's status.
    static let silenceLimit = TimeSpan.seconds(3)

    /// Nothing is known about the node yet: no role, and no absence.
    var isUnheard: Bool { absences.isEmpty && roles.allSatisfy { $0.state == .starting } }

    /// Takes the member's part of a state of the cluster.
    /// - Returns: whether the node is silent about its role, which it knows better.
    mutating func take(_ presence: Presence, _ state: MemberCondition, at now: Moment) -> Bool {
        take(presence, at: now)
        let isSilent = toldAt.map { now.since($0) > Self.silenceLimit } ?? true
        // A member that has not reported yet keeps its role. One that has no leader, or cannot be asked, does not.
        if isSilent, presence.knownAbsence == nil, state != .starting || roles.isEmpty { inferRole(state, at: now) }
        return isSilent
    }

    mutating func take(_ presence: Presence, at now: Moment) {
        guard fault == nil, presence.knownAbsence != nil || !absences.isEmpty else { return }
        setAbsence(presence.knownAbsence?.state ?? .starting, at: presence.knownAbsence?.at ?? now)
    }

    /// - Parameter absence: nil: no fault keeps the node away.
    mutating func setFault(_ absence: Change?, at now: Moment) {
        guard exchange(&fault, with: absence?.state) != fault else { return }
        setAbsence(absence?.state ?? .starting, at: absence?.at ?? now)
    }

    /// A role from the cluster's status. Its time is that of the console, which may be behind or ahead of the events.
    private mutating func inferRole(_ state: MemberCondition, at: Moment) {
        if roles.last.map({ $0.state != state }) ?? (state == .starting) { inferredAt.append(at, limit: 16) }
        setRole(state, at: at)
    }

    /// A role that the node has reported. It replaces the roles that were inferred around that time or later, which
    /// could crown a node before its own campaign.
    mutating func reportRole(_ state: MemberCondition, at: Moment) {
        let replaced = inferredAt.filter { $0 > at.earlier(by: Self.silenceLimit) }
        if !replaced.isEmpty { roles.removeAll { replaced.contains($0.at) } }
        inferredAt = []
        setRole(state, at: at)
    }

    mutating func take(_ event: RaftEvent, now: Moment) {
        let at = event.at
        var role: MemberCondition? = event.isVictory ? .leader : nil
        if case .roleChanged(let new) = event.kind { role = MemberCondition(MemberState.Role(new)) }
        if event.origin == nil || role != nil { toldAt = max(toldAt ?? at, at) }
        guard let role else { return }
        let isPast = event.origin != nil && now.since(at) > Self.silenceLimit
        if isPast { setRole(role, at: at) } else { reportRole(role, at: at) }
    }

    /// Makes the lane of a lost leader agree with the record. It led until the loss, even if a fault was requested or
    /// its client port closed before that.
    mutating func endTerm(by record: ElectionRecord, after start: Moment) {
        if let loss = lossBefore(record.lostAt), loss.at > start { postponeLoss(from: loss.at, to: record.lostAt) }
        // A process does not log its own crash.
        let isSilenced = [.connectionLost(member), .died(member), .silent(member), .logged(member, .fatal), .logged(member, .removed)].contains(record.cause)
        guard isSilenced, let end = record.electedAt, record.leader != member, state(at: end) == .leader else { return }
        setRole(.unknown, at: record.lostAt)
    }

    private mutating func postponeLoss(from old: Moment, to new: Moment) {
        func postpone(in list: inout [Change], _ isLoss: (MemberCondition) -> Bool) {
            guard let index = list.lastIndex(where: { $0.at == old && isLoss($0.state) }) else { return }
            list[index].at = min(new, index + 1 < list.count ? list[index + 1].at : new)
        }
        postponedFrom = postponedFrom ?? old
        postpone(in: &absences) { $0 != .starting }
        postpone(in: &roles) { $0 == .starting }
    }

    mutating func setRole(_ state: MemberCondition, at: Moment) {
        NodeLane.insert(Change(at: at, state: state), into: &roles)
    }

    private mutating func setAbsence(_ state: MemberCondition, at: Moment) {
        // Each state of the cluster repeats the start of an absence, which `endTerm` may have moved.
        if state != .starting, postponedFrom.map({ at >= $0 }) == true, absences.last?.state == state { return }
        postponedFrom = nil
        let before = NodeLane.state(absences, at)
        NodeLane.insert(Change(at: at, state: state), into: &absences)
        // Its role is unknown until its next report.
        if state == .down, before != .down, roles.last.map({ $0.at <= at }) ?? false { setRole(.starting, at: at) }
    }

    /// Events may arrive a little out of order: a change goes where it belongs, and one that changes nothing is left out.
    private static func insert(_ change: Change, into list: inout [Change]) {
        var index = list.count
        while index > 0, change.at < list[index - 1].at { index -= 1 }
        if index > 0, list[index - 1].state == change.state { return }
        if index > 0, list[index - 1].at == change.at {
            list[index - 1] = change
        } else {
            list.insert(change, at: index)
            index += 1
        }
        if index < list.count, list[index].state == change.state { list.remove(at: index) }
        if list.count > changeLimit { list.removeFirst(changeLimit / 4) }
    }

    private static func state(_ list: [Change], _ at: Moment) -> MemberCondition? {
        let low = list.partitioningIndex { $0.at > at }
        return low == 0 ? nil : list[low - 1].state
    }

    /// nil: before its first report.
    package func state(at: Moment) -> MemberCondition? {
        if let away = NodeLane.state(absences, at), away != .starting { return away }
        return NodeLane.state(roles, at)
    }

    /// The state at `start` (if known), then every change up to `end`, oldest first.
    package func changes(from start: Moment, to end: Moment) -> [Change] {
        var result: [Change] = []
        if let first = state(at: start) { result.append(Change(at: start, state: first)) }
        let times = [roles, absences].flatMap { $0.reversed().prefix { $0.at > start }.map(\.at) }.filter { $0 <= end }.sorted()
        for time in times {
            guard let state = state(at: time), state != result.last?.state else { continue }
            result.append(Change(at: time, state: state))
        }
        return result
    }

    func wasDown(after start: Moment, until end: Moment) -> Bool {
        absences.reversed().prefix { $0.at > start }.contains { $0.state == .down && $0.at <= end }
    }

    /// The last time before `at` that it went down, paused or was cut off, if it still was so then.
    func lossBefore(_ at: Moment) -> Change? {
        guard let last = absences.last(where: { $0.at <= at }), last.state != .starting else { return nil }
        return last
    }
}

extension Presence {
    /// A member that only this machine misses may still work.
    fileprivate var knownAbsence: NodeLane.Change? {
        state == .unknown ? nil : since.map { NodeLane.Change(at: $0, state: state) }
    }
}
