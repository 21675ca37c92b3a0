import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckServe
import Server

/// `quarterdeck serve` of this program, which supports all faults.
struct ServeProgram: NodeProgram {
    let options: PlaygroundOptions
    let site: PlaygroundSite

    let engine = "processes"
    let takesOrders = true
    let canBumpRevision = true
    let faultSupport = FaultSupport()

    func command(for node: HostedNode) -> [String] {
        [options.executable, "serve"] + site.membershipArguments(of: node) + [
            "--listen-client-urls", address(of: node).url, "--advertise-client-urls", site.advertisedURL(of: node),
            "--listen-peer-urls", site.peerAddress(of: node).url, "--supervised", "\(getpid())",
            "--initial-cluster-state", site.clusterState(of: node),
        ] + site.clientTLSArguments + options.nodeFlags.arguments
    }

    func address(of node: HostedNode) -> InnerAddress { site.clientAddress(of: node) }
    func restorer() -> [String] { [options.executable] }
    func prepare(_ nodes: [HostedNode]) async throws {}
    func hasStarted(_ node: HostedNode, as process: pid_t) {}
    func obey(_ plan: FaultPlan) async {}

    func tearLog(of node: HostedNode) throws {
        do throws(NodeError) {
            try NodeFaults(member: node.id).tearLog(dataDirectory: site.directory(of: node))
        } catch {
            throw NodeHostError("\(node.name): \(error)")
        }
    }

    func shutDown() async {}
}
