import Base
import Client
import QuarterdeckModel
import Synchronization

/// Gathers the evidence for the claims about a cluster. The console, `--alerts`, the page of all clusters, the
/// exporter, the recorder and `apply` all use it. It writes nothing to the cluster.
///
/// A round visits all endpoints at the same time. Only one round may run at a time.
package final class EvidenceCollector: Sendable {
    package struct Options: Sendable {
        /// The pages of metrics, if they are not at the members' client addresses.
        package var metricsEndpoints: [Endpoint] = []
        /// While all claims hold, a member's `/metrics` are read no more often than this.
        package var pageMilliseconds: Int64 = 0
        /// The caller starts and stops the members, so restarts and endpoints without a member are its own doing.
        package var ownsMembers = false

        package init() {}
    }

    /// The result of a round.
    package struct Look: Sendable {
        /// The answer of another cluster counts as silence here.
        package var visits: [Visit]
        package var cluster: ClusterState
        /// The list of the members, as the leader has it. nil: no member has returned one in this round.
        package var list: MemberList?
        package var mismatch: ClusterMismatch?
        package var at: Moment

        /// Whether any member has answered.
        package var isAnswered: Bool { visits.contains { $0.silence == nil } }

        /// The highest revision that a linearizable read has returned. nil: none has.
        package var revision: Revision? {
            visits.compactMap { if case .served(let header?)? = $0.read { header.revision } else { nil } }
                .max()
        }
    }

    struct Memory {
        var survey: ClusterSurvey
        var identity: IdentityChecks
        var service = ServiceChecks()
        var revisions = RevisionChecks()
        var hashes: HashChecks
        var restarts = RestartChecks()
        var certificates = CertificateChecks()
        var checks = RoundChecks()
        var members: [Member] = []
        var sightings: [Sighting] = []
        /// The advertised addresses of members that no given endpoint leads to. Later rounds ask them at once.
        var found: [Endpoint] = []
        var pages: [MemberID: Result<MemberPage, MetricsProbe.Failure>] = [:]
        var pagesAt: Moment?
        /// The other members behind each given endpoint, and the time of that test.
        var balanced: [Endpoint: (others: [EndpointIdentity], at: Moment)] = [:]
        var excusedUntil: [MemberID: Moment] = [:]
        /// In the last round every member answered, and every check was decided without a failure.
        var isCalm = false

        func isBalancer(_ endpoint: Endpoint) -> Bool { balanced[endpoint]?.others.isEmpty == false }
    }

    /// Rounds begin at least this far apart, so that the members' heartbeats show between two of them.
    private static let roundMilliseconds: Int64 = 1_000
    /// The rounds without any answer after which a check gives up.
    private static let maxSilences = 3
    /// The period of the test for a load balancer, and its period while that leads to two clusters.
    private static let balancerMilliseconds: (calm: Int64, split: Int64) = (5 * 60_000, 10_000)

    let access: any ClusterAccess
    let given: [Endpoint]
    let options: Options
    let memory: Mutex<Memory>

    package init(_ access: any ClusterAccess, name: String, given: [Endpoint], options: Options = Options()) {
        self.access = access
        self.given = given
        self.options = options
        let survey = ClusterSurvey(name: name, given: given, at: access.now)
        memory = Mutex(
            Memory(survey: survey, identity: IdentityChecks(given: given), hashes: HashChecks(at: access.now)))
    }

    /// The endpoints that the next round asks first.
    package var endpoints: [Endpoint] { given + memory.withLock { $0.found } }
    package var members: [Member] { memory.withLock { $0.members } }

    /// The cluster by the last round, and by the answers of a round that has not ended.
    package func cluster(with visits: [Visit]) -> ClusterState {
        var (survey, identity) = memory.withLock { ($0.survey, $0.identity) }
        identity.choose(among: visits.compactMap(\.identity))
        survey.receive(visits.map { EvidenceCollector.atHome($0, identity).reply }, at: access.now)
        return survey.cluster
    }

    /// The user is changing the member. It may be slow, restart or disappear for this long.
    package func excuse(_ member: MemberID, milliseconds: Int64) {
        memory.withLock { $0.excusedUntil[member] = access.now.advanced(byMilliseconds: milliseconds) }
    }

    /// Makes rounds until every claim is decided, or the time is over.
    /// - Parameters:
    ///   - needsMemberStates: also until the state of each member is known, and an election has had time to end.
    ///   - progress: receives each endpoint's answer and page as soon as they have arrived.
    package func settle(
        within milliseconds: Int64 = OneTimeCheck.limitMilliseconds, needsMemberStates: Bool = true,
        progress: @escaping @Sendable (Visit) -> Void = { _ in }
    ) async -> Look {
        let start = access.now
        var check = OneTimeCheck()
        var silences = 0
        while true {
            let begin = access.now
            let look = await look(progress: progress)
            if !look.isAnswered || look.cluster.members.isEmpty {
                // A load balancer may have chosen a member that hangs. The next connection reaches another one.
                silences += 1
                let hasTimedOut = !look.isAnswered && look.visits.contains { $0.silence?.cause == .unanswered }
                let isOver = !(0..<milliseconds).contains(look.at - start) || Task.isCancelled
                if hasTimedOut, silences < EvidenceCollector.maxSilences, !isOver { continue }
                return look
            }
            let isDecided =
                needsMemberStates ? check.isDecided(look.cluster, at: look.at) : look.cluster.checks?.isDecided == true
            if isDecided || !(0..<milliseconds).contains(look.at - start) || Task.isCancelled { return look }
            await access.pause(milliseconds: max(0, EvidenceCollector.roundMilliseconds - (look.at - begin)))
        }
    }

    /// One round.
    package func look(progress: @escaping @Sendable (Visit) -> Void = { _ in }) async -> Look {
        let readsPages = memory.withLock { memory in
            let isRecent = memory.pagesAt.map { (0..<options.pageMilliseconds).contains(access.now - $0) } ?? false
            if !isRecent || !memory.isCalm { memory.pagesAt = access.now }
            return !isRecent || !memory.isCalm
        }
        var look = await identify { await self.visit($0, readsPage: readsPages, progress) }
        look.visits = await look.visits.concurrentMap { [access] visit in
            guard case .served(_?)? = visit.read else { return visit }
            var visit = visit
            visit.secondRead = await access.read(at: visit.endpoint)
            return visit
        }
        let sightings = memory.withLock { take(look.visits, &$0) }
        async let hashes: Void = compareHashes(isLarge: false)
        let ports = await readCertificates(sightings, isWanted: look.isAnswered)
        await hashes
        return memory.withLock { memory in
            judge(sightings, look.visits, ports, &memory)
            (look.cluster, look.at) = (memory.survey.cluster, access.now)
            return look
        }
    }

    /// Only asks each endpoint for its member's state. The checks stay as they were.
    package func glance() async -> Look { await identify { await self.greet($0) } }

    // MARK: Which cluster

    private func identify(_ visit: @escaping @Sendable (Endpoint) async -> Visit) async -> Look {
        var visits = await endpoints.concurrentMap(visit)
        let answers = visits.filter { given.contains($0.endpoint) }.compactMap(\.identity)
        let balanced = await answers.concurrentMap { await self.others(behind: $0) }
        let more = memory.withLock { [visits] memory in
            // If no given endpoint answers now, the members that were found earlier still know their cluster.
            let known = answers.isEmpty ? visits.compactMap(\.identity).filter(memory.identity.isAtHome) : answers
            let before = memory.identity.home.first?.clusterID
            memory.identity.choose(among: known + balanced.joined())
            if let before, before != memory.identity.home.first?.clusterID { forgetCluster(&memory) }
            if !known.isEmpty, let members = memory.identity.members {
                memory.members = members
                memory.survey.learn(members)
            }
            let direct = visits.filter { !memory.isBalancer($0.endpoint) }
            return memory.survey.addresses(besides: direct.map { EvidenceCollector.atHome($0, memory.identity).reply })
        }
        visits += await Array(Set(more)).sorted { $0.text < $1.text }.concurrentMap(visit)
        return memory.withLock { [visits] memory in
            if !answers.isEmpty {
                memory.identity.add(advertised: visits.filter { !given.contains($0.endpoint) }.compactMap(\.identity))
            }
            var own = visits.map { EvidenceCollector.atHome($0, memory.identity) }
            let list = own.compactMap(\.list).first { $0.members == memory.members }
            // A balancer's member is a matter of chance. It counts only if no member answers at its own address.
            let direct = own.filter { !memory.isBalancer($0.endpoint) }
            if direct.contains(where: { $0.member != nil }) { own = direct }
            memory.found = memory.members.flatMap { member -> [Endpoint] in
                let places = direct.filter { $0.member == member.id }.map(\.endpoint)
                if places.contains(where: given.contains) { return [] }
                return places.isEmpty ? member.clientEndpoints : [places[0]]
            }
            var seen = Set(given.map(\.address))
            memory.found.removeAll { !seen.insert($0.address).inserted }
            return Look(
                visits: own, cluster: memory.survey.cluster, list: list, mismatch: memory.identity.mismatch,
                at: access.now)
        }
    }

    /// The whole cluster was replaced, as by a restore.
    private func forgetCluster(_ memory: inout Memory) {
        let survey = ClusterSurvey(name: memory.survey.cluster.name, given: given, at: access.now)
        let balanced = memory.balanced
        memory = Memory(survey: survey, identity: memory.identity, hashes: HashChecks(at: access.now))
        memory.balanced = balanced.mapValues { ($0.others, Moment(milliseconds: 0)) }
    }

    private static func atHome(_ visit: Visit, _ identity: IdentityChecks) -> Visit {
        guard let answer = visit.identity, !identity.isAtHome(answer) else { return visit }
        return Visit(visit.endpoint, .failure(MemberSilence.otherCluster))
    }

    private func others(behind identity: EndpointIdentity) async -> [EndpointIdentity] {
        if let (others, at) = memory.withLock({ $0.balanced[identity.endpoint] }) {
            let isSplit = !others.allSatisfy { $0.clusterID == identity.clusterID }
            let period = isSplit ? Self.balancerMilliseconds.split : Self.balancerMilliseconds.calm
            // Their leaders and lists are old by now. Only another cluster's ID still counts.
            if (0..<period).contains(access.now - at) { return others.filter { $0.clusterID != identity.clusterID } }
        }
        let others = await access.others(behind: identity)
        memory.withLock { $0.balanced[identity.endpoint] = (others, access.now) }
        return others
    }

    // MARK: Judging

    /// Gives the answers and pages to the survey, and sorts them by member.
    private func take(_ visits: [Visit], _ memory: inout Memory) -> [Sighting] {
        let now = access.now
        memory.survey.receive(visits.map(\.reply), at: now)
        let started = memory.members.filter { !$0.clientURLs.isEmpty }
        let ordered = started.sorted { MemberOrder($0.name, $0.id) < MemberOrder($1.name, $1.id) }
        let before = exchange(&memory.pages, with: [:])
        let sightings = ordered.map { member in
            let id = member.id
            // Some releases do not even name their member without a login.
            let visit =
                visits.first { $0.member == id }
                ?? visits.first { $0.refusal != nil && $0.member == nil && member.advertises($0.endpoint) }
            if case .success(let page)? = visit?.page { memory.survey.receive(page: page.reading, of: id, at: page.at) }
            memory.pages[id] = visit.flatMap { $0.page ?? before[id] }
            return Sighting(member: member, visit: visit, page: memory.pages[id])
        }
        let returned = sightings.filter { new in
            new.visit != nil && memory.sightings.contains { $0.id == new.id && $0.visit == nil }
        }
        for id in memory.restarts.take(sightings, excused: excused(&memory), at: now) + returned.ids {
            memory.hashes.forget(id)
            memory.certificates.forget(id)
        }
        memory.sightings = sightings
        return sightings
    }

    private func excused(_ memory: inout Memory) -> Set<MemberID> {
        memory.excusedUntil = memory.excusedUntil.filter { $0.value > access.now }
        return Set(memory.excusedUntil.keys)
    }

    private func judge(
        _ sightings: [Sighting], _ visits: [Visit], _ ports: [CertificateChecks.Port], _ memory: inout Memory
    ) {
        var checks = memory.checks
        checks.beginRound(at: access.now, excused: excused(&memory))
        memory.identity.check(sightings, visits, checksStrays: !options.ownsMembers, into: &checks)
        for id in memory.members.filter(\.clientURLs.isEmpty).map(\.id) where checks.excused.contains(id) {
            checks.add(.progress, .unchecked, [id], "the member that you have added has not started yet")
        }
        memory.revisions.check(sightings, into: &checks)
        memory.hashes.check(sightings, into: &checks)
        memory.service.check(sightings, into: &checks)
        memory.certificates.check(ports, into: &checks)
        if !options.ownsMembers { memory.restarts.check(sightings, into: &checks) }
        memory.checks = checks
        let result = ClusterChecks(at: checks.now, list: checks.list, certificates: memory.certificates.certificates)
        memory.survey.setChecks(sightings.isEmpty ? ClusterChecks() : result)
        memory.isCalm = result.isDecided && result.failures.isEmpty && sightings.allSatisfy { $0.visit != nil }
    }
}
