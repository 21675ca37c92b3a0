import Base
import Client
import NIOCore
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTunnels

// The facts about a cluster that its nodes show: their members' settings and logs.
extension ConnectionOptions {
    /// The members' logs that the tunnel reaches. Empty without a tunnel. Blocks until that is open.
    package func logsBehindTunnel() throws(CommandFailure) -> [LogSource] {
        try openedCluster()?.logs.map(LogSource.init) ?? []
    }

    /// The survey, and the endpoints of its members by name. nil: nothing is known beyond the endpoints.
    func survey() throws(CommandFailure) -> (survey: Survey, endpoints: [String: Endpoint])? {
        var survey = Survey()
        // The first connection may find further members.
        if self.endpoints.contains(where: Self.isTunnel) { _ = try? configuration() }
        guard let cluster = try openedCluster() else {
            let first = try? Endpoint(self.endpoints.first ?? "")
            survey.localCommand = localCommand
            let remote = self.endpoints.flatMap { (try? ClientConfiguration($0).endpoints) ?? [] }
                .filter { !$0.isOnThisMachine }.compactMap { $0.tlsHost(override: nil) }
            if !remote.isEmpty { survey.hosts = Set(remote).sorted() }
            survey.probesFromNode = self.endpoints.count == 1 && first?.isOnThisMachine == true
            return survey == Survey() ? nil : (survey, [:])
        }
        var endpoints: [String: Endpoint] = [:]
        survey.nodes = cluster.nodes
        survey.failures = cluster.failures
        survey.probesFromNode = !cluster.nodes.isEmpty
        for configured in cluster.members.sorted(by: { $0.name < $1.name }) {
            var member = ExpectedMember(name: configured.name, endpoint: configured.endpoints.first?.shown ?? "")
            member.peerURLs = configured.peerURLs
            member.dataDirectory = configured.dataDirectory
            member.hasNode = configured.hasNode
            member.isPod = configured.isStaticPod
            if configured.forcesNewCluster { member.forcesNewCluster = true }
            member.inspection = configured.inspection
            survey.members.append(member)
            endpoints[member.name] = endpoints[member.name] ?? configured.endpoints.first
        }
        return (survey, endpoints)
    }

    private func openedCluster() throws(CommandFailure) -> TunnelledCluster? {
        guard let tunnel = try TunnelAddress.only(in: endpoints) else { return nil }
        return try Tunnels.open(tunnel, givenToTunnel, asks: false)
    }

    /// Sets `localCommand`, for a user who has named no cluster.
    package mutating func findLocalMember() { localCommand = LocalMember.attachCommand() }

    /// The members' names by their IDs. Blocks. Empty: no member responds soon.
    package func memberNames() -> [MemberID: String] {
        guard let client = try? EtcdClient(configuration: configurationForMembers()) else { return [:] }
        let options = CallOptions(timeout: client.configuration.timeout(usually: .seconds(2)))
        let list = try? blocking { try await client.members(isLinearizable: false, options: options) }
        let named = (list?.members ?? []).filter { !$0.name.isEmpty }
        return Dictionary(named.map { ($0.id, $0.name) }) { first, _ in first }
    }
}

extension LogSource {
    fileprivate init(_ log: MemberLog) {
        self.init(givenName: log.member, place: .command(log.following))
        pastCommand = log.past
    }

    /// Opens the tunnel that the source names, if any, and returns the logs that it stands for. Blocks.
    /// - Parameter asks: whether ssh may ask the person something.
    @discardableResult
    package func open(asks: Bool) throws(CommandFailure) -> [LogSource] {
        guard case .tunnel(let text) = place else { return [self] }
        // A log needs no certificate.
        let given = Tunnels.Given(authority: true, certificate: true)
        var logs = try Tunnels.open(try TunnelAddress(text), given, asks: asks).logs.map(LogSource.init)
        if logs.count == 1, let givenName { logs[0].givenName = givenName }
        return logs
    }

    /// The same for tasks, whose threads must not be blocked for seconds.
    package func resolved() async throws -> [LogSource] {
        try await withCheckedThrowingContinuation { continuation in
            startThread { continuation.resume(with: Result { try open(asks: false) }) }
        }
    }
}

extension Endpoint {
    fileprivate var isOnThisMachine: Bool {
        guard case .tcp(let host, _) = address, !isLoopback else { return true }
        return ((try? System.enumerateDevices()) ?? []).contains { $0.address?.ipAddress == host }
    }
}
