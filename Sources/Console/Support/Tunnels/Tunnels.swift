import Base
import Client
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// A cluster behind a tunnel, as a client needs it. Certificates and keys are in memory only.
package struct TunnelledCluster: Sendable {
    package var endpoints: [Endpoint]
    package var tls: ClientConfiguration.TLS?
    package var route: any ConnectionRoute
}

/// The tunnels of this process. Each lasts until the process ends, since screens and commands share them.
package enum Tunnels {
    /// The certificates that the person has named. The others are read from the node.
    package struct Given: Hashable, Sendable {
        package var authority: Bool
        package var certificate: Bool

        package init(authority: Bool, certificate: Bool) {
            self.authority = authority
            self.certificate = certificate
        }
    }

    private struct Name: Hashable {
        var address: TunnelAddress
        var given: Given
    }

    /// Opened once, while others wait for it.
    private final class Entry: @unchecked Sendable {
        // @unchecked: `cluster` and `hasAsked` are only touched under the lock.
        let lock = ThreadLock()
        var cluster: TunnelledCluster?
        var hasAsked = false
    }

    private static let entries = Mutex<[Name: Entry]>([:])

    /// Opens the tunnel, or returns the one that is open. Blocks.
    /// - Parameter asks: whether ssh may ask the person something. Only for commands that a person has just typed, and before they use the terminal themselves.
    package static func open(_ address: TunnelAddress, _ given: Given, asks: Bool) throws(CommandFailure) -> TunnelledCluster {
        let entry = entry(address, given)
        entry.lock.lock()
        defer { entry.lock.unlock() }
        if let cluster = entry.cluster { return cluster }
        let cluster =
            switch address {
            case .ssh(let node): try ssh(node, given, asks: asks)
            case .kubernetes(let pods): try KubernetesTunnel.open(pods, given, asks: asks)
            }
        entry.cluster = cluster
        return cluster
    }

    /// The same, with the endpoints that the members advertise, if one answers soon. Starts threads.
    package static func cluster(_ address: TunnelAddress, _ given: Given, configuration: (TunnelledCluster) -> ClientConfiguration) throws(CommandFailure) -> TunnelledCluster {
        var cluster = try open(address, given, asks: false)
        let entry = entry(address, given)
        entry.lock.lock()
        defer { entry.lock.unlock() }
        guard !entry.hasAsked else { return entry.cluster ?? cluster }
        guard let client = try? EtcdClient(configuration: configuration(cluster)), let urls = client.advertisedURLs(within: .seconds(2)) else { return cluster }
        let found = urls.compactMap { try? Endpoint($0) }
        if !found.isEmpty { cluster.endpoints = found }
        (entry.cluster, entry.hasAsked) = (cluster, true)
        return cluster
    }

    /// A way through a node to addresses that the caller knows already, where etcd need not run yet. Blocks, and starts no thread.
    package static func route(through node: TunnelAddress.SSHNode, asks: Bool) throws(CommandFailure) -> any ConnectionRoute {
        try SSHTunnel(node, asks: asks, question: "")
    }

    private static func entry(_ address: TunnelAddress, _ given: Given) -> Entry {
        entries.withLock { entries in
            let name = Name(address: address, given: given), entry = entries[name] ?? Entry()
            entries[name] = entry
            return entry
        }
    }

    private static func ssh(_ node: TunnelAddress.SSHNode, _ given: Given, asks: Bool) throws(CommandFailure) -> TunnelledCluster {
        let tunnel = try SSHTunnel(node, asks: asks, question: NodeScript.survey(manifest: node.manifest)), report = tunnel.firstReport
        let user = report.all("user").first?.name ?? "this user"
        if let manifest = node.manifest, let file = report.file(manifest), file.status != .ok {
            throw CommandFailure(description: "\(node.host): " + (file.status == .denied ? file.unreadable(by: user) : "there is no \(manifest)"))
        }
        var etcd = try EtcdOnNode.find(in: report, member: node.member, node: node.host)
        if let path = etcd.flags["config-file"], let place = etcd.places(of: path).first {
            guard let file = try tunnel.session.ask(NodeScript.file(place)).file(place), file.status == .ok else {
                throw CommandFailure(description: "\(node.host): etcd has its settings from \(place), which cannot be read by \(user). Attach as a user who may (ssh://root@...)")
            }
            do { try etcd.takeSettings(file.text, path: place) } catch { throw CommandFailure(description: "\(node.host): \(error.described(in: place))") }
        }
        let endpoints = etcd.endpoints + etcd.likelyEndpoints
        guard !endpoints.isEmpty else { throw CommandFailure(description: "\(node.host): \(etcd.source) names no client URL of etcd") }
        var cluster = TunnelledCluster(endpoints: endpoints, tls: nil, route: tunnel)
        if etcd.usesTLS, !(given.authority && given.certificate) {
            let script = NodeScript.certificates(given.authority ? [] : etcd.authorities, given.certificate ? [] : etcd.pairs)
            cluster.tls = try certificates(of: etcd, in: tunnel.session.ask(script), given, node: node.host, user: user)
        }
        return cluster
    }

    static func certificates(of etcd: EtcdOnNode, in report: NodeReport, _ given: Given, node: String, user: String) throws(CommandFailure) -> ClientConfiguration.TLS {
        func text(_ path: String) -> String? { report.file(path).flatMap { $0.status == .ok ? $0.text : nil } }
        let pair = etcd.pairs.lazy.compactMap { pair in text(pair.certificate).flatMap { certificate in text(pair.key).map { (certificate, $0) } } }.first
        if pair == nil, !given.certificate, etcd.needsClientCertificate {
            let hidden =
                report.all("file").first { file in file.status == .denied && etcd.pairs.contains { $0.key == file.name } } ?? report.all("file").first { $0.status == .denied }
            let reason = hidden?.unreadable(by: user) ?? "\(etcd.pairs.last?.certificate ?? "a certificate for clients") is not there"
            throw CommandFailure(description: "\(node): \(reason). Or give --cacert, --cert and --key")
        }
        return ClientConfiguration.TLS(caPEM: etcd.authorities.lazy.compactMap(text).first, certificatePEM: pair?.0, keyPEM: pair?.1)
    }
}
