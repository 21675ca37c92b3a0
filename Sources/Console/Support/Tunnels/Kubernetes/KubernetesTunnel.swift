import Base
import Client
import NIOCore
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// The way to etcd's pods: one `PortForward` for each pod and port in use.
///
/// kubectl listens at a free port of 127.0.0.1, where other users of this machine reach it, too.
final class KubernetesTunnel: ConnectionRoute {
    private struct Member {
        var name: String
        var namespace: String
        var endpoints: [Endpoint]
        /// The pod's own, then its node's.
        var addresses: [String]
        /// A forward ends at the pod's loopback, and kubeadm's members do not listen for peers there.
        var unreachable: [Endpoint.Address]
    }

    private struct Target: Hashable {
        var member: Int
        var port: Int
    }

    private let context: String
    private let members: [Member]
    private let forwards = Mutex<[Target: PortForward]>([:])

    private init(context: String, members: [Member]) {
        self.context = context
        self.members = members
    }

    // MARK: Opening

    static func open(
        _ place: TunnelAddress.KubernetesPods, _ given: Tunnels.Given, asks: Bool
    ) throws(CommandFailure) -> TunnelledCluster {
        _ = try TunnelProcess.path(of: "kubectl")
        let kubectl = Kubectl(place)
        try kubectl.logIn(asks: asks)
        var search = PodSearch(kubectl)
        var pods = try search.pods()
        let files = pods.map { PodFiles($0, kubectl: kubectl) }
        for index in pods.indices {
            guard let path = pods[index].settings.settingsFile else { continue }
            guard let text = files[index].read(path).text else { continue }
            try pods[index].settings.replaceFlags(withFile: text, path: "\(pods[index].name): \(path)")
        }
        let members = members(pods, given)
        let endpoints = members.flatMap(\.endpoints)
        guard !endpoints.isEmpty else { throw kubectl.failure("\(pods[0].name) has no client URL and no address yet") }
        let tunnel = KubernetesTunnel(context: place.context, members: members)
        var cluster = TunnelledCluster(endpoints: endpoints, way: tunnel)
        cluster.tls = try certificates(of: pods, in: files, at: endpoints, given)
        cluster.logs = pods.map { MemberLog(pod: $0, context: place.context) }
        cluster.members = zip(pods, members).map { pod, member in
            let words = Kubectl.command(context: place.context) + ["describe", "pod", "-n", pod.namespace, pod.name]
            return ConfiguredMember(
                name: pod.memberName, endpoints: member.endpoints, peerURLs: pod.settings.peerURLs, hasNode: true,
                forcesNewCluster: pod.settings.forcesNewCluster, inspection: words.map(ShellText.word).joined(separator: " "))
        }
        cluster.rootPassword = files[0].rootPassword()
        for (pod, member) in zip(pods, members) {
            guard let metrics = pod.settings.separateMetrics else { continue }
            for endpoint in member.endpoints {
                cluster.metrics[endpoint.address] = endpoint.host.flatMap(metrics.moved)
            }
        }
        return cluster
    }

    /// A member's URLs are those that only it advertises. Without any, its pod's address does.
    private static func members(_ pods: [EtcdPod], _ given: Tunnels.Given) -> [Member] {
        let advertised = pods.map { $0.settings.settingsFile == nil ? $0.settings.endpoints : [] }
        let unshared = Set(Tunnels.unshared(advertised.flatMap(\.self)))
        return zip(pods, advertised).map { pod, urls in
            var endpoints = urls.filter { unshared.contains($0) && $0.host != nil }
            if endpoints.isEmpty, let address = pod.address {
                let isTLS = given.authority || given.certificate
                let guess = Endpoint(host: address, port: Endpoint.defaultPort, isTLS: isTLS)
                let own = pod.settings.settingsFile == nil ? pod.settings.endpoint(at: address) : guess
                endpoints = own.map { [$0] } ?? []
            }
            let addresses = [pod.address, pod.nodeAddress].compactMap(\.self)
            let peers: [Endpoint] = EtcdSettings.endpoints(ListText.words(pod.settings.flags["listen-peer-urls"] ?? ""))
            return Member(
                name: pod.name, namespace: pod.namespace, endpoints: endpoints, addresses: addresses,
                unreachable: peers.contains(where: \.isLoopback) ? [] : peers.map(\.address))
        }
    }

    /// Takes them from the first pod that can be read. The others may be down.
    private static func certificates(
        of pods: [EtcdPod], in files: [PodFiles], at endpoints: [Endpoint], _ given: Tunnels.Given
    ) throws(CommandFailure) -> ClientConfiguration.TLS? {
        var failures: [CommandFailure] = []
        for (pod, files) in zip(pods, files) {
            if let path = pod.settings.settingsFile {
                // A control plane always has TLS. For another pod, the user's flags decide.
                if pod.owner == nil, !given.certificate { failures.append(files.refusal([path])) }
                continue
            }
            do { return try files.certificates(for: pod.settings, at: endpoints, given) } catch {
                // A member that is down hides the usual cause, which has the better remedy.
                failures.insert(error, at: files.lacksShell ? 0 : failures.count)
            }
        }
        if let first = failures.first { throw first }
        return nil
    }

    // MARK: Connections

    private func forward(to address: Endpoint.Address) -> PortForward? {
        guard case .tcp(let host, let port) = address, !members.contains(where: { $0.unreachable.contains(address) })
        else { return nil }
        let isLocal = members.count == 1 && Endpoint(host: host, port: port, isTLS: false)?.isLoopback == true
        let rules: [(Member) -> Bool] = [
            { $0.endpoints.contains { $0.address == address } },
            { $0.addresses.first == host || $0.endpoints.contains { $0.host == host } },
            // A StatefulSet's pod is `POD.SERVICE.NAMESPACE.svc`.
            { $0.name == host.prefix { $0 != "." } },
            { isLocal || $0.addresses.contains(host) },
        ]
        guard let index = rules.compactMap({ members.firstIndex(where: $0) }).first else { return nil }
        return forwards.withLock { forwards in
            let target = Target(member: index, port: port)
            if let known = forwards[target] { return known }
            let member = members[index]
            let forward = PortForward(context: context, namespace: member.namespace, pod: member.name, port: port)
            forwards[target] = forward
            return forward
        }
    }

    func entrance(to address: Endpoint.Address, on loop: any EventLoop) -> EventLoopFuture<Endpoint.Address> {
        guard let forward = forward(to: address) else {
            return loop.makeFailedFuture(TunnelFault(description: "kubectl reaches no pod of etcd at this address"))
        }
        return forward.port(on: loop).map { .tcp(host: "127.0.0.1", port: $0) }
    }

    func fault(on address: Endpoint.Address, mayBeRefusal: Bool) -> String? {
        forward(to: address)?.fault(mayBeRefusal: mayBeRefusal)
    }
}
