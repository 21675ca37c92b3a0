import Algorithms
import QuarterdeckModel

/// A time without a leader, of one member or of the cluster.
package struct LeaderGap: Hashable, Sendable {
    /// A member's requests for votes during the gap.
    package struct Campaign: Hashable, Sendable {
        package let member: MemberID
        package let count: Int
        package let responders: Set<MemberID>
    }

    /// nil: the cluster. Too few voters had a leader to form a quorum.
    package let member: MemberID?
    package let from: Moment
    /// nil: no log shows its end.
    package var until: Moment?
    package var down: Set<MemberID> = []
    /// These members did not log the loss of a peer, as a running one would have.
    package var silent: Set<MemberID> = []
    package var campaigns: [Campaign] = []
    /// The leader that the other members had during the gap.
    package var othersLeader: MemberID?
    /// False: it depends on silent members, and logs that were copied too early look the same.
    package var isCertain = true

    fileprivate var end: Moment { until ?? .distantFuture }
}

/// Who had which leader when, by each member's own log. A further log only adds to it.
struct LeaderTimeline {
    private enum State: Hashable {
        case led(by: MemberID)
        case leaderless, down, silent, unknown

        var leader: MemberID? { if case .led(let leader) = self { leader } else { nil } }
    }

    private typealias Change = (at: Moment, state: State)

    /// A running etcd logs a peer that sends nothing after this time.
    private static let streamTimeout = TimeSpan.seconds(5)
    /// A shorter gap is a part of an ordinary election.
    private static let notable = ElectionEvidence.seriesLength

    private let voters: [MemberID]
    /// The cluster has no leader if so many voters have none.
    private let blockingCount: Int
    /// By their writers, in order of time.
    private let entries: [MemberID: [LogEntry]]
    private var changes: [MemberID: [Change]] = [:]

    /// - Parameter entries: of the logs with info lines, in order of time.
    init(_ entries: [LogEntry], absences: [LoggedAbsence], voters: [MemberID], blockingCount: Int) {
        (self.voters, self.blockingCount) = (voters, blockingCount)
        self.entries = Dictionary(grouping: entries, by: \.writer)
        for (member, own) in self.entries {
            var list = Self.changes(in: own, absences.filter { $0.member == member })
            // A log may be older than the others, so a member is down only until a peer finds it again.
            let end = max(own[own.count - 1].at, list.last?.at ?? .distantPast)
            let found = entries.first { $0.at > end && $0.event?.kind == .peerFound(member) }?.at
            if let at = list.last?.state == .down ? found : end { list.append((at, .unknown)) }
            changes[member] = list
        }
        for gap in memberGaps { addSilence(during: gap.span, of: gap.member, isOpen: gap.isOpen) }
    }

    private static func changes(in entries: [LogEntry], _ absences: [LoggedAbsence]) -> [Change] {
        let logged: [Change] = entries.compactMap { entry in
            let last = absences[..<absences.partitioningIndex { $0.began.upperBound > entry.at }].last
            if let last, entry.at < last.until ?? .distantFuture { return nil }
            return state(after: entry).map { (entry.at, $0) }
        }
        let all: [Change] = (absences.map { ($0.began.upperBound, .down) } + logged).sorted { $0.at < $1.at }
        return all.chunked { $0.state == $1.state }.compactMap(\.first)
    }

    private static func state(after entry: LogEntry) -> State? {
        switch entry.content {
        case .step(.leaderChanged(let leader), _): leader == .none ? .leaderless : .led(by: leader)
        case .step(.elected, _): .led(by: entry.node)
        case .step(.steppedDown, _): .leaderless
        case .step: entry.event?.isCampaign == true ? .leaderless : nil
        case .remark(let line): line.kind == .restart ? .leaderless : line.kind == .fatal ? .down : nil
        }
    }

    /// A member that hangs does not log that. Its peer's requests get no response, and it does not miss that peer.
    private mutating func addSilence(during span: ClosedRange<Moment>, of member: MemberID, isOpen: Bool) {
        let certainAt = span.lowerBound.later(by: Self.streamTimeout)
        let limit = certainAt.later(by: LoggedCause.timerLength)
        let silent = voters.filter { peer in
            limit < span.upperBound && isConnected(peer, to: member, at: limit) == true
                && entries(of: peer, from: span.lowerBound, to: limit).isEmpty
        }
        // The member may have been cut off before one of its peers hung.
        let start = silent.count == voters.count - 1 ? span.lowerBound : certainAt
        for peer in silent {
            guard let list = changes[peer] else { continue }
            let place = list.partitioningIndex { $0.at > start }
            let before = list[..<place].last?.state ?? .unknown
            let next = entries(of: peer, from: limit, to: .distantFuture).first?.at
            let end = min(next ?? .distantFuture, list[place...].first?.at ?? .distantFuture)
            // If the member got a leader again, a log without later lines was only copied earlier.
            guard end > limit, before.leader != nil || before == .unknown, isOpen || next != nil else { continue }
            changes[peer]?.insert(contentsOf: [(start, .silent)] + (next == nil ? [] : [(end, before)]), at: place)
        }
    }

    // MARK: Gaps

    /// Oldest first. A member's gap is left out if one of the cluster has most of it.
    var gaps: [LeaderGap] {
        let outages = outages
        var all = outages.map { outage in
            var outage = outage
            outage.campaigns = voters.compactMap { campaign(of: $0, during: outage) }
            return outage
        }
        for (member, span, isOpen) in memberGaps {
            let next = outages[outages.partitioningIndex { $0.end > span.lowerBound }...].first
            let rest = next.flatMap { outage -> TimeSpan? in
                guard outage.from <= span.upperBound else { return nil }
                return max(outage.from.since(span.lowerBound), span.upperBound.since(min(outage.end, span.upperBound)))
            }
            guard rest ?? Self.notable >= Self.notable else { continue }
            var gap = LeaderGap(member: member, from: span.lowerBound, until: isOpen ? nil : span.upperBound)
            gap.campaigns = campaign(of: member, during: gap).map { [$0] } ?? []
            gap.othersLeader = leader(without: member, during: span)
            all.append(gap)
        }
        return all.sorted { ($0.from, $0.member ?? .none) < ($1.from, $1.member ?? .none) }
    }

    private var memberGaps: [(member: MemberID, span: ClosedRange<Moment>, isOpen: Bool)] {
        changes.sorted { $0.key < $1.key }.flatMap { member, list in
            list.adjacentPairs().filter { first, next in
                first.state == .leaderless && (next.state == .unknown || next.at.since(first.at) >= Self.notable)
            }
            .map { (member, $0.at...$1.at, $1.state == .unknown) }
        }
    }

    /// An outage begins when too few voters have a leader, and ends when any member gets one.
    private var outages: [LeaderGap] {
        let all = voters.flatMap { member in changes[member, default: []].map { (member: member, change: $0) } }
        var states: [MemberID: State] = [:]
        var found: [LeaderGap] = []
        var current: LeaderGap?
        for (member, (at, state)) in all.sorted(by: { $0.change.at < $1.change.at }) {
            states[member] = state
            if state.leader != nil {
                current?.until = at
                current?.isCertain = true
                if let outage = current.take(), at.since(outage.from) >= Self.notable { found.append(outage) }
            } else if states.values.count(where: { $0.leader == nil && $0 != .unknown }) >= blockingCount {
                current = current ?? LeaderGap(member: nil, from: at, isCertain: false)
                let proofs = states.values.count { $0 == .leaderless || $0 == .down }
                if proofs >= blockingCount { current?.isCertain = true }
                current?.down.formUnion(states.filter { $0.value == .down }.keys)
                current?.silent.formUnion(states.filter { $0.value == .silent }.keys)
            }
        }
        return found + [current].compactMap(\.self)
    }

    /// Leaves out the election that ends the gap. Our own engine does not log the responses that it gets.
    private func campaign(of member: MemberID, during gap: LeaderGap) -> LeaderGap.Campaign? {
        let end = gap.until?.earlier(by: LoggedCause.timerLength) ?? .distantFuture
        let kinds = entries(of: member, from: gap.from, to: end).filter { !$0.origin.isOwnEngine }
            .compactMap(\.event?.kind)
        let count = max(kinds.count { $0 == .preVoteAsked }, kinds.count { $0 == .voteAsked })
        let responders = kinds.compactMap { if case .voteReceived(let voter, _, _) = $0 { voter } else { nil } }
        return count == 0 ? nil : .init(member: member, count: count, responders: Set(responders).subtracting([member]))
    }

    /// A peer that hangs keeps its leader too. So it must have logged a line, or a quorum must have missed the member.
    private func leader(without member: MemberID, during span: ClosedRange<Moment>) -> MemberID? {
        let middle = span.lowerBound.later(by: .microseconds(span.upperBound.since(span.lowerBound).microseconds / 2))
        let witnesses: [(peer: MemberID, leader: MemberID)] = voters.compactMap { peer in
            let leader = changes[peer]?.last { $0.at <= middle && $0.state != .unknown }?.state.leader
            return isConnected(peer, to: member, at: middle) == false ? leader.map { (peer, $0) } : nil
        }
        let start = span.lowerBound.later(by: LoggedCause.timerLength)
        let hasRun = witnesses.contains { !entries(of: $0.peer, from: start, to: middle).isEmpty }
        return hasRun || start < middle && witnesses.count > voters.count / 2 ? witnesses.first?.leader : nil
    }

    // MARK: Lines

    private func entries(of member: MemberID, from start: Moment, to end: Moment) -> ArraySlice<LogEntry> {
        let own = entries[member, default: []]
        let later = own[own.partitioningIndex { $0.at >= start }...]
        return later[..<later.partitioningIndex { $0.at > end }]
    }

    /// nil: the member's log has no line about that connection.
    private func isConnected(_ member: MemberID, to peer: MemberID, at: Moment) -> Bool? {
        entries(of: member, from: .distantPast, to: at).reversed().firstNonNil { entry in
            switch entry.content {
            case .step(.peerFound(peer), _): true
            case .step(.peerLost(peer), _): false
            case .remark(let line) where line.kind == .timedOut && entry.node == peer: false
            default: nil
            }
        }
    }
}
