/// The kinds of etcd's flags that a playground must set itself.
package enum OwnedFlag {
    case members, directory, address, log, tls, failover, other

    /// nil: the user may set it.
    /// - Parameter name: the first name of a row of `ServeFlags`.
    package init?(_ name: String) {
        switch name {
        case "name", "initial-cluster", "initial-cluster-state", "initial-cluster-token": self = .members
        case _ where name.hasPrefix("discovery"): self = .members
        case "data-dir", "wal-dir": self = .directory
        case _ where name.hasSuffix("-urls") || name.hasPrefix("socket-reuse-"): self = .address
        case "logger", "log-outputs", "log-format", "log-writes", "enable-log-rotation", "log-rotation-config-json":
            self = .log
        case _ where ServeFlags.security.flags.contains { $0.name == name }: self = .tls
        case _ where name.hasPrefix(ServeFlags.clientSection) || name.hasSuffix("ca-file"): self = .tls
        case "fail-like-etcd": self = .failover
        case "force-new-cluster", "proxy", "experimental-memory-mlock", "supervised", "config-file": self = .other
        case _ where ServeFlags.flag(name).source != .anywhere: self = .other
        default: return nil
        }
    }

    package var advice: String {
        switch self {
        case .members: "it has --nodes"
        case .directory: "it has its own --data-dir"
        case .address: "it has --base-port, --listen and --advertise"
        case .log: "it reads the nodes' logs"
        case .tls: "it has --tls"
        case .failover: "it fails as etcd does, unless you give --fast-failover"
        case .other: "only for quarterdeck serve"
        }
    }
}
