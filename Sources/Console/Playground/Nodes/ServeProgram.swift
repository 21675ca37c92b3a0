import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Server

/// `quarterdeck serve` of this program, which supports all faults.
struct ServeProgram: NodeProgram {
    let executable: String
    let options: PlaygroundOptions
    let site: PlaygroundSite

    let engine = "processes"
    let takesOrders = true
    let faultSupport = FaultSupport()

    func command(for node: HostedNode) -> [String] {
        [executable, "serve"] + site.membershipArguments(of: node) + site.clientArguments(of: node) + [
            "--listen-peer-urls", "http://\(node.peerEndpoint)", "--supervised", "\(getpid())",
            "--heartbeat-interval", "\(options.heartbeatMilliseconds)",
            "--election-timeout", "\(options.electionMilliseconds)",
        ] + options.nodeArguments
    }

    func port(of node: HostedNode) -> Int { site.listeningPort(of: node) }
    func restorer() -> [String] { [executable] }
    func prepare() async throws {}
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
