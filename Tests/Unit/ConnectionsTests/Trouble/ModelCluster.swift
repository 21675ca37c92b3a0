import Base
import QuarterdeckModel
import QuarterdeckWire

@testable import Client
@testable import QuarterdeckConnections

/// Responds to the observer's probes from a `TroubleModel`. It copies etcd's awkward parts. A new
/// cluster may keep its member's ID, a learner refuses most calls, and a peer that was never reached has no metrics.
struct ModelCluster {
    private static let start = Moment(milliseconds: 1_800_000_000_000)

    var trouble: TroubleCase { didSet { update() } }
    /// The first inspection comes when the faults have been in effect for a while.
    var now = ModelCluster.start.later(by: .seconds(11)) { didSet { if now != oldValue { update() } } }
    private(set) var model: TroubleModel
    private var connections = 0
    private var elections: UInt64 = 0

    // The generator does not draw these.
    /// It replaces the faults of `trouble`.
    var incident: PeriodicIncident?
    var databaseBytes: Int64 = 1 << 20
    var openFiles = 40
    var roundTripMilliseconds = 0
    var authRevisions: [Int] = []
    var hasPages = true
    /// The applied index of a member with the fault `new-cluster`.
    var strangerIndex: Int64 = 9
    /// That member has had `--force-new-cluster` where its peers cannot reach it, and keeps the cluster's ID.
    var isStrangerForced = false
    var isProxy = false
    /// Their storage hangs, so that Status waits.
    var blocked: Set<Int> = []
    /// They have closed their client ports, and still work with their peers.
    var closing: Set<Int> = []
    /// By member: its last start, and its version since then.
    var processes: [Int: (start: Moment, version: String)] = [:]
    /// By member: the release of our own engine.
    var releases: [Int: String] = [:]
    /// A step of the members' clocks moves the starts that they report.
    var clockStepSeconds: Int64 = 0
    var backups: [BackupState] = []
    /// Of the last member.
    var editPeerCertificate: (inout PortCertificates) -> Void = { _ in }
    /// The open connections were made before the faults began.
    var keepsConnections = false
    /// Status and the list of members need a login, as in the newest releases.
    var isStrict: Bool
    var acceptsPassword = true
    var hasToken = false
    var rejectsTokens: Set<Int> = []
    /// The last member applies a login this late, and rejects its token until then.
    var loginLagMilliseconds: Int64 = 0
    private var lastLogin = ModelCluster.start
    /// These have restarted, and have not applied the newest accounts.
    var lacksAccounts: Set<Int> = []

    init(_ trouble: TroubleCase) {
        self.trouble = trouble
        isStrict = trouble.seed % 2 == 0
        model = TroubleModel(trouble: trouble, milliseconds: now.since(Self.start).milliseconds)
    }

    private mutating func update() {
        if let faults = incident?.faults(at: now.since(Self.start).milliseconds), faults.count != trouble.faults.count {
            return trouble.faults = faults
        }
        let old = exchange(
            &model, with: TroubleModel(trouble: trouble, milliseconds: now.since(Self.start).milliseconds))
        if let leader = model.leader, leader != old.leader { elections += 1 }
    }

    private func url(_ host: String, port: Int = 2379) -> String {
        "\(trouble.tls ? "https" : "http")://\(host):\(port)"
    }

    var given: [Endpoint] {
        let hosts =
            ["one": ["m0"], "balancer": ["balancer"]][trouble.endpoints] ?? (0..<trouble.voters).map { "m\($0)" }
        return hosts.compactMap { try? Endpoint(url($0)) }
    }

    // MARK: The network

    /// - Parameter isNew: a new connection, which the balancer passes to its next member.
    private mutating func reach(_ endpoint: Endpoint, isNew: Bool = false, verifies: Bool = true) -> Outcome<Int> {
        guard case .tcp(let host, _) = endpoint.address else { return .noResponse(Silence(.notListening, "no file")) }
        let running = (0..<trouble.voters).filter { model.uptime(of: $0) != nil }
        if isNew { connections += 1 }
        let turn = trouble.seed + (isNew ? connections : 0)
        guard let member = Int(host.dropFirst()) ?? (running.isEmpty ? nil : running[turn % running.count]) else {
            return .noResponse(Silence(.noConnection, "connection closed"))
        }
        let how = host == "balancer" ? nil : trouble.fault("unreachable", on: member)?.how
        let isConnecting = isNew || !keepsConnections
        if how == "drop" || trouble.has("hang", on: member) || isConnecting && openFiles >= 1_024 {
            return .noResponse(Silence(.noConnection, Self.timeout))
        }
        if how == "reset" || !model.runs(member) || closing.contains(member) {
            return .noResponse(Silence(.notListening, "connection refused"))
        }
        if verifies, isConnecting, model.isExpired("client", of: member) {
            return .noResponse(Silence(.certificate, "expired"))
        }
        return .success(member)
    }

    private static let timeout = "no answer within 2 s"

    private mutating func call<Value>(
        _ endpoint: Endpoint, isNew: Bool = false, verifies: Bool = true, _ body: (Self, Int) -> Outcome<Value>
    ) -> Outcome<Value> {
        let route = reach(endpoint, isNew: isNew, verifies: verifies)
        return route.value.map { body(self, $0) } ?? .noResponse(route.silence!)
    }

    /// nil: the member accepts the caller.
    private func refusal(by member: Int) -> Refusal? {
        guard trouble.login != "none", !trouble.has("new-cluster", on: member) else { return nil }
        guard hasToken else { return Refusal(.userEmpty) }
        let lacksLogin =
            member == trouble.voters - 1 && (0..<loginLagMilliseconds).contains(now.since(lastLogin).milliseconds)
        return lacksLogin || rejectsTokens.contains(member) ? Refusal(.invalidAuthToken) : nil
    }

    // MARK: A member's state

    /// Ten writes a second in a busy cluster.
    private func applied(_ member: Int) -> Int64 {
        if model.isAlone(member) { return strangerIndex }
        let written = trouble.busy && model.leader(of: member) != nil ? model.milliseconds / 100 : 0
        return trouble.has("lag", on: member) ? 3_000 : 10_000 + written
    }

    private func header(_ member: Int) -> ResponseHeader {
        let revision = applied(member) - (trouble.has("old-data", on: member) ? 50 : 5)
        let isStranger = trouble.has("new-cluster", on: member)
        let elections = elections + (isStranger && isStrangerForced ? 1 : 0)
        return ResponseHeader(
            clusterID: ClusterID(isStranger && !isStrangerForced ? 0xf0 + UInt64(member) : 0xc1),
            memberID: MemberID(UInt64(member + 1)), revision: Revision(revision),
            raftTerm: Term((trouble.engine == "etcd" ? 2 : 1) + UInt64(model.crashes(of: 0)) + elections))
    }

    private func status(of member: Int) -> MemberStatus {
        let leader = model.leader(of: member)
        return MemberStatus(
            header: header(member), version: processes[member]?.version ?? "3.5.16",
            dbSizeBytes: databaseBytes, dbSizeInUseBytes: databaseBytes,
            dbQuotaBytes: 0, leader: MemberID(UInt64(leader.map { $0 + 1 } ?? 0)), raftTerm: header(member).raftTerm,
            raftIndex: LogIndex(UInt64(applied(member))), raftAppliedIndex: LogIndex(UInt64(applied(member))),
            errors: model.isFull ? ["memberID:1 alarm:NOSPACE "] : [], isLearner: member >= trouble.voters,
            storageVersion: "", downgradeTarget: "", latency: .milliseconds(1))
    }

    private func list(of member: Int) -> MemberList? {
        guard member < trouble.voters else { return nil }
        if isProxy { return MemberList(header: ResponseHeader(PBResponseHeader()), members: [Member(PBMember())]) }
        let members = trouble.members.filter { $0 == member || !model.isAlone(member) }.map { number in
            var listed = PBMember()
            (listed.id, listed.name, listed.isLearner) = (UInt64(number + 1), "m\(number)", number >= trouble.voters)
            (listed.peerUrls, listed.clientUrls) = ([url("m\(number)", port: 2380)], [url("m\(number)")])
            return Member(listed)
        }
        return MemberList(header: header(member), members: members)
    }

    // MARK: The probes

    /// - Returns: also the time that it takes.
    mutating func respond(to probe: Probe) -> (ProbeResponse, milliseconds: Int64) {
        let (response, took) = respondAtOnce(to: probe)
        guard let incident else { return (response, took) }
        func waits(_ endpoint: Endpoint) -> (process: Int64, consensus: Int64) {
            incident.waits(of: given.firstIndex(of: endpoint) ?? 0, at: model.milliseconds)
        }
        func delayed(by wait: Int64, timeout: Int64, _ failure: ProbeResponse) -> (ProbeResponse, Int64) {
            wait < timeout ? (response, took + wait) : (failure, timeout)
        }
        let silence = Silence(.unknown, Self.timeout)
        switch (probe, response) {
        case (.status(let endpoint), _), (.statusRetry(let endpoint), _):
            return delayed(by: waits(endpoint).process, timeout: 1_000, .status(.noResponse(silence)))
        case (.page(let endpoint), _):
            return delayed(by: waits(endpoint).process, timeout: 2_000, .page(.noResponse(silence)))
        case (.read(let endpoint), _):
            return delayed(by: waits(endpoint).consensus, timeout: 2_000, .read(.noResponse(silence)))
        case (.commit(let endpoint), _), (.timedCommit(let endpoint), _):
            return delayed(by: waits(endpoint).consensus, timeout: 2_000, .commit(.noResponse(silence)))
        case (.timing(let endpoint, let withRead), .timing(let local?, let read)):
            let (process, consensus) = waits(endpoint)
            let late: ProbeResponse = .timing(
                local: process < 2_000 ? local + Int(process) * 1_000 : nil,
                read: consensus < 2_000 ? read.map { $0 + Int(consensus) * 1_000 } : nil)
            return (late, took + min(2_000, withRead ? consensus : process))
        default: return (response, took)
        }
    }

    private mutating func respondAtOnce(to probe: Probe) -> (ProbeResponse, milliseconds: Int64) {
        func timed<Value>(_ outcome: Outcome<Value>, _ wrap: (Outcome<Value>) -> ProbeResponse) -> (
            ProbeResponse, Int64
        ) {
            (wrap(outcome), outcome.failure == Self.timeout ? 2_000 : 1)
        }
        switch probe {
        case .login:
            let outcome = logIn()
            return (.login(outcome), outcome.silence == nil ? 1 : 5_000)
        case .status(let endpoint), .statusRetry(let endpoint):
            if let member = reach(endpoint).value, blocked.contains(member) {
                return (.status(.noResponse(Silence(.unknown, Self.timeout))), 1_000)
            }
            return timed(call(endpoint) { $0.statusResponse($1) }, ProbeResponse.status)
        case .members(let endpoint): return timed(call(endpoint) { $0.listResponse($1) }, ProbeResponse.members)
        case .others(let known):
            let reached = Set((0..<8).compactMap { _ in reach(known.endpoint, isNew: true).value })
            let found = reached.sorted().compactMap {
                EndpointIdentity(known.endpoint, status: status(of: $0), list: list(of: $0))
            }
            let others = found.filter { ($0.memberID, $0.clusterID) != (known.memberID, known.clusterID) }
            return (.others(BalancedMembers(others)), 1)
        case .read(let endpoint): return timed(call(endpoint, isNew: true) { $0.read($1) }, ProbeResponse.read)
        case .reread(let endpoint): return timed(call(endpoint) { $0.read($1) }, ProbeResponse.read)
        case .timing(let endpoint, let withRead):
            let took = reach(endpoint).value.map { _ in 400 }
            let read = withRead ? took.map { $0 + 1_000 * roundTripMilliseconds } : nil
            return (.timing(local: took, read: read), took == nil ? 2_000 : 1)
        case .commit(let endpoint), .timedCommit(let endpoint):
            let (response, milliseconds) = timed(call(endpoint) { $0.commit($1) }, ProbeResponse.commit)
            return (response, milliseconds + Int64(roundTripMilliseconds))
        case .hash(let endpoint, let revision, _), .backupHash(let endpoint, let revision):
            return timed(call(endpoint) { $0.hash($1, revision) }, ProbeResponse.hash)
        case .page(let endpoint): return timed(call(endpoint, isNew: true) { $0.page($1) }, ProbeResponse.page)
        case .certificates(let port):
            let isPeer = port.text.hasSuffix("2380")
            let outcome = call(port, isNew: true, verifies: false) { .success($0.certificates($1, isPeer: isPeer)) }
            return timed(outcome, ProbeResponse.certificates)
        case .liveness(let endpoint):
            // A paused process responds to nothing.
            let isPaused =
                incident?.waits(of: given.firstIndex(of: endpoint) ?? 0, at: model.milliseconds).process ?? 0 > 0
            return (.liveness(isLive: !isPaused && reach(endpoint).value != nil), 1)
        case .keyCount: return (.keyCount(.success(60)), 1)
        case .ownCertificates: return (.ownCertificates([]), 1)
        case .backup: return (.backup(backups), 1)
        case .processes: return (.processes([]), 1)
        }
    }

    /// A login is a read, a password hash and a commit, through any given endpoint.
    private mutating func logIn() -> Outcome<Void> {
        let members = given.compactMap { reach($0).value }.filter(model.serves)
        if !members.isEmpty, !acceptsPassword { return .refused(Refusal(.authFailed)) }
        guard members.contains(where: model.commits) else { return .noResponse(Silence(.unknown, Self.timeout)) }
        hasToken = true
        lastLogin = now
        return .success(())
    }

    private func statusResponse(_ member: Int) -> Outcome<MemberStatus> {
        let cause = lacksAccounts.contains(member) ? Refusal(.cannotCheckLogin) : isStrict ? refusal(by: member) : nil
        guard var refusal = cause else { return .success(status(of: member)) }
        refusal.hasLeader = model.leader(of: member) != nil
        return .refused(refusal)
    }

    private func listResponse(_ member: Int) -> Outcome<MemberList> {
        if isStrict, let refusal = refusal(by: member) { return .refused(refusal) }
        return list(of: member).map(Outcome.success) ?? .refused(Refusal(.notSupportedForLearner))
    }

    private func read(_ member: Int) -> Outcome<ResponseHeader?> {
        guard member < trouble.voters else { return .refused(Refusal(.notSupportedForLearner)) }
        guard model.serves(member) else { return .noResponse(Silence(.unknown, Self.timeout)) }
        return refusal(by: member).map(Outcome.refused) ?? .success(trouble.login == "plain" ? nil : header(member))
    }

    private func commit(_ member: Int) -> Outcome<[Alarm]> {
        if isStrict, let refusal = refusal(by: member) { return .refused(refusal) }
        guard model.commits(member) else { return .noResponse(Silence(.unknown, Self.timeout)) }
        return .success(model.isFull ? [Alarm(member: 1, kind: .noSpace)] : [])
    }

    private func hash(_ member: Int, _ revision: Revision) -> Outcome<KeyValueHash> {
        if let refusal = refusal(by: member) { return .refused(refusal) }
        guard trouble.login != "plain" else { return .refused(Refusal(.permissionDenied)) }
        guard revision <= header(member).revision else { return .refused(Refusal(.futureRev)) }
        let differs = trouble.has("other-data", on: member) || trouble.has("old-data", on: member)
        let hash = UInt32(revision.rawValue) &* 31 &+ (differs ? UInt32(member + 1) : 0)
        return .success(
            KeyValueHash(header: header(member), hash: hash, compactRevision: Revision(-1), hashRevision: .zero))
    }

    private func page(_ member: Int) -> Outcome<MemberPage> {
        guard hasPages, let uptime = model.uptime(of: member) else { return .refused(Refusal(.other, "HTTP 404")) }
        let start: Int64 = processes[member]?.start.milliseconds ?? now.milliseconds - uptime
        var lines = [
            "etcd_server_id{server_id=\"\(member + 1)\"} 1", "etcd_server_quota_backend_bytes 2147483648",
            "process_start_time_seconds \(start / 1_000 + clockStepSeconds)",
            "process_open_fds \(openFiles)", "process_max_fds 1024",
            "etcd_debugging_auth_revision \(authRevisions.isEmpty ? 5 : authRevisions[member])",
        ]
        lines += incident?.metrics(of: member, at: model.milliseconds) ?? []
        if trouble.engine != "etcd" { lines.append("quarterdeck_build_info{version=\"\(releases[member] ?? "1")\"} 1") }
        for (peer, release) in releases.sorted(by: <) where peer != member {
            lines.append("quarterdeck_peer_build_info{Remote=\"\(peer + 1)\",version=\"\(release)\"} 1")
        }
        for peer in trouble.members where peer != member && !model.isAlone(member) {
            let isActive = model.connects(member, peer)
            guard isActive || model.crashes(of: member) == 0 else { continue }
            let labels = "{Local=\"\(member + 1)\",Remote=\"\(peer + 1)\"}"
            // Only the leader and its followers exchange messages.
            let talks = model.leader(of: member) == peer || model.leader(of: peer) == member
            lines.append("etcd_network_active_peers\(labels) \(isActive ? 1 : 0)")
            lines.append("etcd_network_disconnected_peers_total\(labels) \(model.crashes(of: peer))")
            lines.append(
                "etcd_network_peer_received_bytes_total{From=\"\(peer + 1)\"} \(talks ? model.milliseconds : 500)")
        }
        return .success(MemberPage(MetricsProbe.Page(text: lines.joined(separator: "\n")), at: now))
    }

    private func certificates(_ member: Int, isPeer: Bool) -> PortCertificates {
        let year: Int64 = 365 * 86_400_000
        let fault = model.expiry(isPeer ? "peer" : "client", of: member)
        func link(_ name: String, isExpired: Bool) -> CertificateDates {
            CertificateDates(
                subject: name, notBefore: Self.start.earlier(by: .milliseconds(year)),
                notAfter: Self.start.later(by: .milliseconds(isExpired ? 0 : year)))
        }
        var found = PortCertificates(chain: [link("m\(member)", isExpired: fault != nil && fault?.link == nil)])
        if trouble.chain { found.chain.append(link("i", isExpired: fault?.link != nil)) }
        if isPeer, member == trouble.members.last { editPeerCertificate(&found) }
        return found
    }
}
