import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

/// Finds members that restart again and again. Such a member may work whenever it is probed.
struct RestartChecks: Sendable {
    /// A member counts as stable when it has run for this long.
    private static let stableTime: TimeSpan = .seconds(15)
    /// The members of a new cluster start within this time of each other.
    private static let foundingMilliseconds: Int64 = 5_000
    /// Two starts in a minute are a loop, and so are three in ten minutes. It ends when the member has run that long.
    private static let loops: [(starts: Int, milliseconds: Int64)] = [(2, 60_000), (3, 600_000)]

    private(set) var log = RestartLog()
    /// The last known start, version of etcd and release of Quarterdeck of each member.
    private var known: [MemberID: (start: Moment?, version: String?, release: String?)] = [:]

    /// - Returns: the members that have restarted since the last round.
    mutating func take(_ members: [ProbedMember], excused: Set<MemberID>, at now: Moment) -> [MemberID] {
        // `--force-new-cluster` has removed the others.
        let isLeftAlone: Bool = members.count == 1 && known.count > 1
        let before = exchange(&known, with: [:])
        log.keep(Set(members.ids).subtracting(excused), at: now)
        var restarted: [MemberID] = []
        for member in members {
            let old = before[member.id]
            let version: String? = member.status?.version ?? old?.version
            let release: String? = member.metrics?.reading.release ?? old?.release
            known[member.id] = (member.metrics?.startedAt ?? old?.start, version, release)
            let isUpgraded: Bool = version != old?.version ?? version || release != old?.release ?? release
            if isLeftAlone || isUpgraded { log.noteChange(of: member.id, at: now) }
            guard let start = member.metrics?.startedAt, start != old?.start else { continue }
            if old?.start != nil { restarted.append(member.id) }
            if old?.start != nil || Self.isLate(member, members) { log.add(member.id, at: min(start, now)) }
        }
        return restarted
    }

    mutating func findRolls(_ members: [ProbedMember], failovers: [Moment], at now: Moment) {
        log.findRolls(of: Set(members.filter { !$0.known.isLearner }.ids), failovers: failovers, at: now)
    }

    /// Whether the member has started after the cluster did. Each start of an only member begins a new term.
    private static func isLate(_ member: ProbedMember, _ all: [ProbedMember]) -> Bool {
        let firstTerm: Term = member.metrics?.reading.isOwnEngine == true ? 1 : 2
        guard all.count > 1 else { return member.status?.raftTerm ?? 0 > firstTerm }
        let longest = all.compactMap(\.metrics?.uptimeMilliseconds).max() ?? 0
        return longest - (member.metrics?.uptimeMilliseconds ?? 0) > foundingMilliseconds
    }

    func check(_ members: [ProbedMember], into checks: inout RoundChecks) {
        let now = checks.now
        var stable: [ProbedMember] = []
        for member in members {
            let own = checks.excused.contains(member.id) ? [] : log.restarts.filter { $0.member == member.id }
            if let text = loop(own, of: member, members, at: now) {
                checks.add(.restarts, .fails, [member.id], text)
            } else if member.metrics?.uptimeMilliseconds == nil {
                let reason =
                    member.metrics == nil ? member.metricsAbsence : "\(member.name) does not report its start"
                checks.add(.restarts, .unchecked, [member.id], reason)
            } else if let last = own.last?.at, now.since(last) < Self.stableTime {
                let text = "\(member.name) started \(Format.age(now.since(last))) ago"
                checks.add(.restarts, .open, [member.id], text)
            } else {
                stable.append(member)
            }
        }
        guard !stable.isEmpty else { return }
        let at = stable.compactMap(\.metrics?.at).min()
        checks.add(.restarts, .holds, stable.ids, "no member restarts again and again", at: at)
    }

    /// nil: no loop is known.
    private func loop(
        _ own: [RestartLog.Restart], of member: ProbedMember, _ all: [ProbedMember], at now: Moment
    ) -> String? {
        let known: [Moment] = own.filter { !$0.isPlanned }.map(\.at)
        for (starts, span) in Self.loops.reversed() {
            let recent = known.filter { now.since($0).milliseconds < span }
            guard recent.count >= starts, let first = recent.first else { continue }
            return "\(member.name) has started \(recent.count) times in \(Format.age(now.since(first)))"
        }
        // A one-time check has not seen the earlier restarts, but the other members have counted them.
        guard known.count == own.count, let last = known.last, now.since(last) < Self.stableTime else { return nil }
        for peer in all where peer.id != member.id {
            guard let page = peer.metrics, let uptime = page.uptimeMilliseconds else { continue }
            let count = Int64(page.reading.disconnections[member.id] ?? 0)
            guard count >= 3, uptime / count < 200_000 else { continue }
            return "\(member.name) started \(Format.age(now.since(last))) ago, and \(peer.name) has lost it "
                + "\(count) times in \(Format.age(milliseconds: uptime))"
        }
        return nil
    }
}
