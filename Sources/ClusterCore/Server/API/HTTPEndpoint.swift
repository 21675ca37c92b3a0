/// The HTTP paths that a node serves itself. Those of the JSON gateway become gRPC calls: see `StartStage`.
enum HTTPEndpoint: CaseIterable {
    case metrics
    /// `/health`, with a linearizable read.
    case health
    /// `/health?serializable=true`
    case localHealth
    /// `/livez` and its single checks.
    case livez
    /// `/readyz` and its single checks.
    case readyz
    case version
    /// `/debug/vars`
    case variables

    init?(_ target: HTTPTarget) {
        switch target.path {
        case "/metrics": self = .metrics
        case "/health": self = target.value("serializable") == "true" ? .localHealth : .health
        case "/version": self = .version
        case "/debug/vars": self = .variables
        default:
            guard let root: HealthCheck.Root = HealthCheck.find(target.path)?.root else { return nil }
            self = root == .livez ? .livez : .readyz
        }
    }

    func isServed(on surface: ClientSurface) -> Bool { surface != .metrics || self != .version && self != .variables }

    /// Whether it reports a failure until the member is ready.
    func needsReadyMember(on surface: ClientSurface) -> Bool {
        switch self {
        case .health, .readyz: true
        // Load balancers ask on the client port. On the port for metrics it is kubeadm's liveness probe, as in etcd.
        case .localHealth: surface != .metrics
        // These describe the process, and never need a login. A failure of `/livez` would restart a member that
        // catches up.
        case .metrics, .livez, .version, .variables: false
        }
    }
}
