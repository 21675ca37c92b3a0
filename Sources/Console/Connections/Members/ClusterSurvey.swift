import Base
import Client
import QuarterdeckModel

/// The state of a cluster that is polled only now and then. A value without clock or I/O: it takes answers, and `ClusterState.verdict` and
/// `ClusterState.problems` judge the result. `EvidenceCollector` uses it.
package struct ClusterSurvey: Sendable {
    package typealias Reply = (endpoint: Endpoint, answer: Result<MemberProbe.Answer, MemberSilence>)

    private var tracker: ClusterTracker
    private var contacts: [MemberID: PeerContacts] = [:]
    private var advertised: [MemberID: [Endpoint]] = [:]
    /// The endpoint at which each member answered last.
    private(set) package var places: [MemberID: Endpoint] = [:]
    /// Addresses that the person gave. The members advertise the others.
    private let given: Set<Endpoint.Address>

    package init(name: String, given: [Endpoint], at now: Moment) {
        tracker = ClusterTracker(ClusterState(name: name, kind: .attached, connection: .connected), now: now)
        self.given = Set(given.map(\.address))
    }

    package var cluster: ClusterState { tracker.state }

    package mutating func setChecks(_ checks: ClusterChecks) { tracker.setChecks(checks) }

    package mutating func learn(_ members: [Member]) {
        advertised = Dictionary(members.map { ($0.id, $0.clientURLs.compactMap { try? Endpoint($0) }) }) { first, _ in first }
        let ordered = members.sorted { MemberOrder($0.name, $0.id) < MemberOrder($1.name, $1.id) }
        tracker.setMembers(ordered.map { ($0.id, $0.name, $0.clientURLs.first ?? "no client URL", $0.isLearner) })
        for member in members { tracker.setURLs(of: member.id, peer: member.peerURLs, client: member.clientURLs) }
    }

    /// The advertised addresses of members that have not answered, without those that were polled already.
    package func addresses(besides replies: [Reply]) -> [Endpoint] {
        let answered = Set(replies.compactMap { try? $0.answer.get().member }), asked = Set(replies.map(\.endpoint.address))
        return advertised.filter { !answered.contains($0.key) }.sorted { $0.key < $1.key }.flatMap(\.value).filter { !asked.contains($0.address) }
    }

    /// Takes the answers of all endpoints from one round.
    package mutating func receive(_ replies: [Reply], at now: Moment) {
        var answered: Set<MemberID> = []
        for reply in replies {
            guard let answer = try? reply.answer.get(), let member = answer.member, answered.insert(member).inserted else { continue }
            places[member] = reply.endpoint
            switch answer {
            case .status(let status): tracker.receive(ClusterTracker.StatusAnswer(status, member: member), at: now, toleranceMilliseconds: nil)
            case .refusal(_, let reason, let hasLeader): tracker.refused(member, reason: reason, hasLeader: hasLeader, at: now)
            }
        }
        for (member, urls) in advertised.sorted(by: { $0.key < $1.key }) where !answered.contains(member) {
            let addresses = Set(urls.map(\.address)).union([places[member]?.address].compactMap(\.self))
            let own = replies.filter { addresses.contains($0.endpoint.address) }
            // Some releases report nothing without a login, not even the member's ID.
            let unnamed = own.lazy.compactMap { reply in
                if case .success(.refusal(nil, let reason, let hasLeader)) = reply.answer { (reason: reason, hasLeader: hasLeader) } else { nil }
            }.first
            if let unnamed {
                tracker.refused(member, reason: unnamed.reason, hasLeader: unnamed.hasLeader, at: now)
                continue
            }
            let failures = own.compactMap { reply in if case .failure(let silence) = reply.answer { (endpoint: reply.endpoint, silence: silence) } else { nil } }
            let refusal = failures.first { failure in
                let address = MemberAddress(
                    endpoint: failure.endpoint, advertised: urls, isGiven: given.contains(failure.endpoint.address), hasAnswered: places[member] == failure.endpoint)
                return failure.silence.cause == .refused && address.isRefusalProof
            }
            let other = own.isEmpty ? "no address of it is known" : "another member answers at its address"
            let text = (refusal ?? failures.first)?.silence.reason ?? other
            // Each round waits for all answers, so one failure is enough here.
            for _ in 0..<2 { tracker.missed(member, reason: text, isRefusal: refusal != nil, at: now) }
        }
        let alarms = replies.compactMap { reply in if case .status(let status)? = try? reply.answer.get() { status.alarms } else { nil } }.flatMap(\.self)
        var seen: Set<String> = []
        tracker.setAlarms(
            alarms.compactMap { alarm in
                let (id, kind) = (alarm.member, alarm.kind)
                return seen.insert("\(id) \(kind)").inserted ? ClusterState.Alarm(member: tracker.name(id), kind: kind, id: id) : nil
            }, at: now)
        _ = tracker.takeEvents()
    }

    /// Takes the metrics of a member.
    package mutating func receive(page: MetricsReading, of member: MemberID, at now: Moment) {
        tracker.receive(nil, of: member, startedAt: page.startMoment, at: now)
        tracker.receive(contacts[member, default: PeerContacts()].read(page, at: now), of: member)
        if let quota = page.quotaBytes { tracker.setQuota(quota, of: member) }
        if page.isOwnEngine { tracker.noteOwnEngine(of: member) }
        if let revision = page.compactRevision { tracker.setCompactRevision(revision) }
    }
}

/// The order in which members are shown: by name. Members that have not started have no name yet and come last.
package struct MemberOrder: Comparable, Sendable {
    private let name: String
    private let id: MemberID

    package init(_ name: String, _ id: MemberID) { (self.name, self.id) = (name, id) }

    package static func < (a: MemberOrder, b: MemberOrder) -> Bool { (a.name.isEmpty ? 1 : 0, a.name, a.id) < (b.name.isEmpty ? 1 : 0, b.name, b.id) }
}
