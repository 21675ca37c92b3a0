import Base
import Client
import QuarterdeckModel
import QuarterdeckTunnels

/// Sends an `Observer`'s probes to a real cluster. Every call has a timeout, and none waits for a login.
struct ClusterCalls: Sendable {
    /// As long as etcdctl waits.
    private static let loginTimeout = TimeSpan.seconds(5)
    /// etcd hashes about a gigabyte in a few seconds.
    private static let hashTimeouts = (small: TimeSpan.seconds(5), large: TimeSpan.seconds(600))

    private let client: EtcdClient
    private let timeout: TimeSpan
    private let statusTimeout: TimeSpan
    private let timeouts: ProbeTimeouts
    private let ports: MemberPorts
    private let reader: LinearizableRead
    private let metrics: MetricsProbe
    private let certificates: CertificateReader
    private let processes: @Sendable () -> [NodeStatus]
    /// The nodes of a playground.
    private let nodes: [KnownMember]

    init(
        _ client: EtcdClient, _ options: Observer.Options, timeout: TimeSpan,
        processes: @escaping @Sendable () -> [NodeStatus]
    ) {
        self.client = client
        self.timeout = timeout
        self.processes = processes
        nodes = options.nodes
        statusTimeout = options.polling.isContinuous ? .milliseconds(Observer.Polling.pollMilliseconds.normal) : timeout
        timeouts = ProbeTimeouts(longest: client.configuration.requestTimeout)
        ports = MemberPorts(loopbacks: (client.configuration.route as? TunnelRoute)?.loopbacks ?? [:])
        reader = LinearizableRead(client)
        metrics = MetricsProbe(client.configuration, endpoints: options.metricsEndpoints)
        certificates = CertificateReader(client.configuration)
    }

    func send(_ probe: Probe) async -> ProbeResponse {
        switch probe {
        case .login:
            .login(
                await call(nil, timeout: Self.loginTimeout) { _ in
                    try await client.renewLogin(timeout: Self.loginTimeout)
                })
        case .status(let endpoint):
            .status(await addingConsensus(to: ports.probe(endpoint) { await status(at: $0) }, at: endpoint))
        case .statusRetry(let endpoint):
            .status(await status(at: ports[endpoint], through: client, timeout: timeouts.longest))
        case .liveness(let endpoint): .liveness(isLive: await isLive(ports[endpoint]))
        case .timedCommit(let endpoint):
            .commit(await call(ports[endpoint], timeout: timeouts.longest) { try await client.alarms(options: $0) })
        case .members(let endpoint):
            .members(await call(ports[endpoint]) { try await client.members(isLinearizable: false, options: $0) })
        case .others(let known):
            .others(await client.others(behind: known, timeout: timeouts.timeout(at: known.endpoint, atLeast: timeout)))
        case .read(let endpoint): .read(await call(endpoint, connectsAnew: true, reader.run))
        case .reread(let endpoint): .read(await call(endpoint, reader.run))
        case .timing(let endpoint, let withRead): await timing(at: ports[endpoint], withRead: withRead)
        case .commit(let endpoint): .commit(await call(ports[endpoint]) { try await client.alarms(options: $0) })
        case .hash(let endpoint, let revision, let isLarge):
            .hash(
                await call(ports[endpoint], timeout: isLarge ? Self.hashTimeouts.large : Self.hashTimeouts.small) {
                    try await client.hashKV(of: ports[endpoint], revision: revision, options: $0)
                })
        case .keyCount:
            .keyCount(
                await call(nil) {
                    let query = RangeQuery(.prefix(Key([])), isSerializable: true, countOnly: true)
                    return try await client.range(query, options: $0).count
                })
        case .page(let endpoint): .page(await page(at: endpoint))
        case .certificates(let port): .certificates(await certificates.read(at: port))
        case .ownCertificates: .ownCertificates(certificates.ofFiles())
        case .backup(let cluster): .backup(BackupState.read(cluster.rawValue))
        case .backupHash(let endpoint, let revision): await send(.hash(endpoint, revision, isLarge: false))
        case .processes: .processes(processes())
        }
    }

    private func call<Value>(
        _ endpoint: Endpoint?, timeout: TimeSpan? = nil, connectsAnew: Bool = false, requiresLeader: Bool = false,
        _ body: (CallOptions) async throws -> Value
    ) async -> Outcome<Value> {
        let timeout = timeouts.timeout(at: endpoint, atLeast: timeout ?? self.timeout)
        var options = CallOptions(timeout: timeout, endpoint: endpoint, requiresLeader: requiresLeader)
        (options.skipsLogin, options.connectsAnew) = (true, connectsAnew)
        do {
            let value = try await body(options)
            return .success(value)
        } catch {
            return Outcome(error, timeout: timeout)
        }
    }

    /// A playground must know its leader, also if its data have users whose passwords it does not know.
    private func addingConsensus(to outcome: Outcome<MemberStatus>, at endpoint: Endpoint) async
        -> Outcome<MemberStatus>
    {
        guard var refusal = outcome.refusal, let node = nodes.first(where: { $0.advertises(endpoint) }),
            let page = try? await metrics.fetch(endpoint, path: ConsensusReport.path),
            let report = ConsensusReport(variables: page), report.member == node.id
        else { return outcome }
        refusal.consensus = report
        return .refused(refusal)
    }

    /// A member lists the members from memory. `/livez` and `/version` read the store, and wait when Status does.
    private func isLive(_ endpoint: Endpoint) async -> Bool {
        let outcome = await call(endpoint) { try await client.members(isLinearizable: false, options: $0) }
        return outcome.value != nil || outcome.refusal?.isAboutUser == true
    }

    private func timing(at endpoint: Endpoint, withRead: Bool) async -> ProbeResponse {
        @Sendable func time(_ body: (CallOptions) async throws -> Void) async -> Int? {
            let start = Clock.monotonicNanoseconds()
            let outcome = await call(endpoint, body)
            return outcome.value == nil ? nil : Clock.microseconds(since: start)
        }
        async let pending = withRead ? time { _ = try await reader.run($0) } : nil
        // etcd's Status would wait for a slow disk.
        let local = await time { _ = try await client.members(isLinearizable: false, options: $0) }
        let read = await pending
        return .timing(local: local, read: read)
    }

    /// A member checks a token only after it has applied that login. So a stuck one responds only without a token.
    private func status(at endpoint: Endpoint) async -> Outcome<MemberStatus> {
        let outcome = await status(at: endpoint, through: client)
        var configuration = client.configuration
        guard outcome.silence?.cause == .unknown, configuration.password != nil else { return outcome }
        (configuration.user, configuration.password) = (nil, nil)
        // If the files of TLS cannot be used now, the first outcome is all that is known.
        guard let anonymous = try? EtcdClient(configuration: configuration) else { return outcome }
        let second = await status(at: endpoint, through: anonymous)
        await anonymous.close()
        guard var refusal = second.refusal else { return second.value == nil ? outcome : second }
        (refusal.cause, refusal.reason) = (.other, "it does not answer calls that carry the token")
        return .refused(refusal)
    }

    private func status(at endpoint: Endpoint, through client: EtcdClient, timeout: TimeSpan? = nil) async -> Outcome<
        MemberStatus
    > {
        let start = Clock.monotonicNanoseconds()
        let outcome = await call(endpoint, timeout: timeout ?? statusTimeout) { try await client.status(options: $0) }
        if outcome.silence == nil { timeouts.record(nanoseconds: Clock.monotonicNanoseconds() - start, at: endpoint) }
        if outcome.value?.header.memberID == MemberID.none {
            return .noResponse(Silence(.stranger, "the server there does not name its member"))
        }
        guard var refusal = outcome.refusal else { return outcome }
        // Many releases list the members without a login. And a call that requires a leader fails without one, before
        // the server checks any permission.
        func list(requiresLeader: Bool) async -> Outcome<MemberList> {
            await call(endpoint, timeout: statusTimeout, requiresLeader: requiresLeader) {
                try await client.members(isLinearizable: false, options: $0)
            }
        }
        var members = await list(requiresLeader: true)
        if let silence = members.silence { return .noResponse(silence) }
        let reasons = [refusal.reason, members.refusal?.reason ?? ""]
        if members.refusal?.cause == .noLeader {
            refusal.hasLeader = false
            members = await list(requiresLeader: false)
        } else if members.refusal?.isAboutUser != false || members.refusal?.cause == .notReady {
            refusal.hasLeader = true
        }
        // Any web server refuses these calls.
        guard
            members.value != nil || reasons.contains(where: { $0.hasPrefix("etcdserver: ") || $0.hasPrefix("auth: ") })
        else { return .noResponse(Silence(.stranger, "the server there is not etcd: \(refusal.reason)")) }
        refusal.member = members.value.flatMap { $0.header.memberID == .none ? nil : $0.header.memberID }
        return .refused(refusal)
    }

    private func page(at endpoint: Endpoint) async -> Outcome<MemberPage> {
        do throws(MetricsProbe.Failure) {
            let page = try await metrics.page(at: endpoint)
            return .success(MemberPage(page, at: Clock.now()))
        } catch {
            let reason = error.description
            return error.isRefusal ? .refused(Refusal(.other, reason)) : .noResponse(Silence(.unknown, reason))
        }
    }
}
