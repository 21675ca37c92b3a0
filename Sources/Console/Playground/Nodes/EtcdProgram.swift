import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckServe
import Server
import Synchronization

/// Real etcd, one process for each member. The links run through this process, so that faults can act on them.
struct EtcdProgram: NodeProgram {
    let engine: String
    let takesOrders = false
    let canBumpRevision: Bool
    private let binary: String
    private let wrapper: String
    private let flags: SharedFlags
    private let site: PlaygroundSite
    private let proxy: LinkProxy
    private let processes = SharedProcesses()

    private final class SharedProcesses: Sendable { let pids = Mutex<[MemberID: pid_t]>([:]) }

    /// - Throws: `NodeHostError` with one line.
    init(_ etcd: EtcdBinary, wrapper: String, options: PlaygroundOptions, site: PlaygroundSite) throws {
        engine = "etcd \(etcd.version)"
        canBumpRevision = RevisionBump.neededRelease(inPlaceOf: Release(etcd.version)) == nil
        // The members may have another working directory.
        binary = URL(fileURLWithPath: etcd.path).path
        var site = site
        site.dataDirectory = URL(fileURLWithPath: site.dataDirectory).path
        self.wrapper = wrapper
        flags = try options.nodeFlags.translated(for: Release(etcd.version))
        self.site = site
        proxy = LinkProxy(isPrivate: site.sockets != nil) { [processes] from, to in
            SocketOwner.find(from, to, among: processes.pids.withLock { $0 })
        }
    }

    var faultSupport: FaultSupport {
        var reasons: [FaultKind: String] = [:]
        for kind in FaultKind.allCases {
            reasons[kind] =
                switch kind {
                case .diskSlow, .diskStuck, .diskFull, .diskBroken: "disk faults need quarterdeck nodes"
                case .clockJump, .clockDrift: "real etcd reads the machine's clock"
                case .tornTail: "a torn log needs quarterdeck nodes"
                case .kill, .stop, .pause, .cut, .isolate, .partition, .wire, .client, .data: nil
                }
        }
        return FaultSupport(reasons: reasons)
    }

    func command(for node: HostedNode) -> [String] {
        let folder = site.sockets.map { ["--directory", $0.path] } ?? []
        let bound = [wrapper, "bound", "--parent", "\(getpid())"] + folder + ["--", binary]
        let plain: String = site.clientAddress(of: node).relativeURL
        let urls: String = site.clientTLSArguments.isEmpty ? plain : "\(plain),unixs\(plain.trimmingPrefix("unix"))"
        return bound + site.membershipArguments(of: node) + [
            "--listen-client-urls", urls,
            "--advertise-client-urls", site.advertisedURL(of: node),
            "--listen-peer-urls", address(of: node).relativeURL, "--initial-cluster-state", site.clusterState(of: node),
            "--logger", "zap", "--log-outputs", "stderr",
        ] + site.clientTLSArguments + flags.arguments
    }

    /// etcd 3.4 has no etcdutl, and the etcdctl of 3.6 cannot restore.
    func restorer() throws -> [String] {
        let folder = String(binary.dropLast("/etcd".count))
        for folders in [[folder], ProgramPath.folders(ProcessInfo.processInfo.environment)] {
            for name in ["etcdutl", "etcdctl"] { if let path = ProgramPath.find(name, in: folders) { return [path] } }
        }
        throw NodeHostError("a restore needs etcdutl or etcdctl, beside \(binary) or in PATH")
    }

    /// The peer port, since etcd opens its client port only when there is a quorum.
    func address(of node: HostedNode) -> InnerAddress { site.linkAddresses?[node.id] ?? InnerAddress(port: node.peerPort) }

    /// The members advertise ports that belong to this process.
    func prepare(_ nodes: [HostedNode]) async throws {
        try await proxy.set(nodes.map { LinkProxy.Place(node: $0.id, port: $0.peerPort, member: address(of: $0)) })
    }

    func hasStarted(_ node: HostedNode, as process: pid_t) { processes.pids.withLock { $0[node.id] = process } }
    func obey(_ plan: FaultPlan) async { await proxy.obey(plan) }
    func tearLog(of node: HostedNode) throws { throw NodeHostError(faultSupport.reason(.tornTail)!) }
    func shutDown() async { await proxy.stop() }
}

/// An installed etcd.
struct EtcdBinary: Hashable, Sendable {
    var path: String
    /// `3.5.16`.
    var version: String

    /// Looks in QUARTERDECK_ETCD_DIR, or else in PATH.
    /// - Throws: `NodeHostError` with one line, which says how to install etcd.
    static func find(_ environment: [String: String]) throws -> EtcdBinary {
        var directories = ProgramPath.folders(environment)
        if let given = environment["QUARTERDECK_ETCD_DIR"], !given.isEmpty { directories.insert(given, at: 0) }
        guard let path = ProgramPath.find("etcd", in: directories) else {
            throw NodeHostError("--engine etcd: there is no etcd in PATH; install it (apt install etcd-server, brew install etcd, or a release from "
                + "github.com/etcd-io/etcd/releases) or name its directory in QUARTERDECK_ETCD_DIR")
        }
        let output: String
        do {
            let printed = try Subprocess([path, "--version"]).collect(limitBytes: 64 << 10).output
            output = String(decoding: printed, as: UTF8.self)
        } catch { throw NodeHostError("\(error)") }
        guard !output.lowercased().contains("quarterdeck") else {
            throw NodeHostError(
                "--engine etcd: \(path) is Quarterdeck: name the directory of a real etcd in QUARTERDECK_ETCD_DIR")
        }
        guard let line = output.split(separator: "\n").first(where: { $0.hasPrefix("etcd Version:") }) else {
            throw NodeHostError("--engine etcd: \(path) does not print its version: \(output.prefix(200).split(separator: "\n").first ?? "no output")")
        }
        return EtcdBinary(path: path, version: line.dropFirst("etcd Version:".count).trimmedOfBlanks)
    }
}
