import Base
import Client
import QuarterdeckModel

// The calls of a round.
extension EvidenceCollector {
    /// etcd hashes about a gigabyte in a few seconds.
    private static let hashLimits = (small: TimeSpan.seconds(5), large: TimeSpan.seconds(600))

    /// Asks for the member's state and its list of members.
    func greet(_ endpoint: Endpoint) async -> Visit {
        let answer = await access.status(at: endpoint)
        var visit = Visit(endpoint, answer)
        if visit.silence == nil, visit.status?.isLearner != true { visit.list = await access.members(at: endpoint) }
        return visit
    }

    func visit(_ endpoint: Endpoint, readsPage: Bool, _ progress: @Sendable (Visit) -> Void) async -> Visit {
        var visit = await greet(endpoint)
        let readsKeys = visit.silence == nil && visit.status?.isLearner != true
        async let read = readsKeys ? access.read(at: endpoint) : nil
        if let member = visit.member, readsPage || memory.withLock({ $0.pages[member] == nil }) {
            visit.page = await page(of: member, visit)
        }
        progress(visit)
        visit.read = await read
        return visit
    }

    /// Tries the place of its last page, the metrics endpoint at the same position in its list, the endpoint itself,
    /// and the other metrics endpoints.
    private func page(of member: MemberID, _ visit: Visit) async -> Result<MemberPage, MetricsProbe.Failure> {
        let named = options.metricsEndpoints
        let paired = given.firstIndex(of: visit.endpoint).flatMap { named.indices.contains($0) ? named[$0] : nil }
        let last = memory.withLock { try? $0.pages[member]?.get().endpoint }
        let places = [last, paired, visit.endpoint].compactMap(\.self) + named
        var tried: Set<Endpoint> = []
        var failure = MetricsProbe.Failure(description: "no page")
        for place in places where tried.insert(place).inserted {
            switch await access.page(at: place) {
            case .success(let text):
                let page = MemberPage(text, from: place, at: access.now)
                if page.reading.member ?? member == member { return .success(page) }
                failure = MetricsProbe.Failure(description: "\(place) has the page of another member")
            case .failure(let error): failure = MetricsProbe.Failure(description: "\(place): \(error)")
            }
        }
        return .failure(failure)
    }

    /// - Returns: all ports that use TLS.
    func readCertificates(_ sightings: [Sighting], isWanted: Bool) async -> [CertificateChecks.Port] {
        let (ports, due) = memory.withLock { memory in
            if memory.certificates.areOwnDue(at: access.now) {
                memory.certificates.take(own: access.ownCertificates(), at: access.now)
            }
            let ports = sightings.flatMap {
                CertificateChecks.ports(of: $0, place: memory.survey.places[$0.id], usesTLS: access.usesTLS)
            }
            // Through a forwarded port or a container's, a member's 127.0.0.1 is not ours.
            let isLocal = sightings.contains { sighting in
                let advertised = sighting.member.clientEndpoints
                return sighting.visit.map { MemberAddress(endpoint: $0.endpoint, advertised: advertised).isOwn } == true
            }
            let meant = ports.filter { isLocal || given.contains($0.endpoint) || !$0.endpoint.isLoopback }
            return (ports, isWanted ? memory.certificates.due(meant, at: access.now) : [])
        }
        let results = await due.concurrentMap { [access] in
            await access.certificate(at: $0.endpoint, subject: $0.subject)
        }
        memory.withLock { memory in
            for (port, result) in zip(due, results) { memory.certificates.take(result, from: port, at: access.now) }
        }
        return ports
    }

    /// Hashes a large store, if its time has come. That may take minutes, so it runs beside the rounds.
    package func hashLargeStoreIfDue() async { await compareHashes(isLarge: true) }

    /// Takes hashes that the user has asked for. The next round shows the result.
    package func take(hashes: [MemberID: KeyValueHash], revision: Revision) {
        memory.withLock {
            $0.hashes.take(hashes.mapValues { .success($0) }, revision: revision, $0.sightings, at: access.now)
        }
    }

    func compareHashes(isLarge: Bool) async {
        let due = memory.withLock {
            $0.hashes.isDue($0.sightings, isLarge: isLarge, at: access.now) ? $0.sightings : nil
        }
        guard let sightings = due else { return }
        let candidates = HashChecks.candidates(sightings)
        // All have this revision. One that is far behind may be at a revision that the others have compacted.
        let serving = candidates.filter(\.hasServed)
        var revision = (serving.count > 1 ? serving : candidates).map(\.statusRevision).min() ?? 0
        var hashes = await hash(candidates, revision: revision, isLarge: isLarge)
        if hashes.values.contains(where: {
            if case .failure(let error) = $0 { error.isService(.compacted) } else { false }
        }) {
            // Earlier releases refuse the compacted revision itself.
            revision = 0
            hashes = await hash(candidates, revision: revision, isLarge: isLarge)
        }
        guard !Task.isCancelled else { return }
        memory.withLock { [hashes, revision] in $0.hashes.take(hashes, revision: revision, sightings, at: access.now) }
    }

    /// Hashes a large store on one member after the other, so that only one is busy at a time.
    private func hash(_ members: [Sighting], revision: Revision, isLarge: Bool) async -> HashChecks.Hashes {
        let limit = isLarge ? EvidenceCollector.hashLimits.large : EvidenceCollector.hashLimits.small
        let visits = members.compactMap(\.visit)
        var results: [Result<KeyValueHash, EtcdError>] = []
        for wave in isLarge ? visits.map({ [$0] }) : [visits] {
            results += await wave.concurrentMap { [access] in
                await access.hash(at: $0.endpoint, revision: revision, limit: limit)
            }
        }
        return Dictionary(uniqueKeysWithValues: zip(members.ids, results))
    }
}

extension Endpoint {
    fileprivate var isLoopback: Bool {
        if case .tcp(let host, _) = address { MemberAddress.isLoopback(host) } else { true }
    }
}
