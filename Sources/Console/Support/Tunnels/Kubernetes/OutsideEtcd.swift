import Base
import Client
import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// The way to a control plane's etcd that does not run in a pod: k3s, k0s, kubespray, Talos.
struct OutsideEtcd {
    let kubectl: Kubectl

    /// The commands that attach to it. Empty: nothing points to one, as in a managed cluster.
    func commands() -> [String] {
        let servers = items(["get", "pods", "--namespace=kube-system", "--selector=component=kube-apiserver"])
        if let host = servers.lazy.compactMap(Self.etcdHost).first { return [Self.ssh(host)] }
        for role in ["etcd", "control-plane"] {
            guard let node = items(["get", "nodes", "--selector=node-role.kubernetes.io/\(role)"]).first,
                let name = node["metadata"]?["name"]?.string
            else { continue }
            guard node["status"]?["nodeInfo"]?["osImage"]?.string?.hasPrefix("Talos") == true else {
                return [Self.ssh(name)]
            }
            let address = node["status"]?["addresses"]?.items.first { $0["type"]?.string == "InternalIP" }
            return Self.talos(address?["address"]?.string ?? name)
        }
        // The controllers of k0s are not nodes. They are the addresses of the service `kubernetes`.
        let version = (try? kubectl.json(["version"]))?["serverVersion"]?["gitVersion"]?.string ?? ""
        guard version.contains("+k0s") else { return [] }
        let service = ["--namespace=default", "--field-selector=metadata.name=kubernetes"]
        let slices = items(["get", "endpointslices"] + service)
        return [Self.ssh(slices.first?["endpoints"]?.items.first?["addresses"]?.items.first?.string ?? "CONTROLLER")]
    }

    private func items(_ arguments: [String]) -> [YAMLNode] { (try? kubectl.json(arguments))?["items"]?.items ?? [] }

    /// The first of an API server's `--etcd-servers` that is not on its own machine.
    private static func etcdHost(of pod: YAMLNode) -> String? {
        let container = pod["spec"]?["containers"]?.items.first
        let words = ((container?["command"]?.items ?? []) + (container?["args"]?.items ?? [])).compactMap(\.string)
        let urls = EtcdCommand(arguments: words, environment: [:]).flags["etcd-servers"] ?? ""
        return EtcdSettings.endpoints(ListText.words(urls)).first { !$0.isLoopback }?.host
    }

    private static func ssh(_ host: String) -> String { PodSearch.attach("ssh://" + host) }

    /// Talos has no ssh. Its own API hands out the certificates.
    private static func talos(_ host: String) -> [String] {
        let url = Endpoint(host: host, port: Endpoint.defaultPort, isTLS: true)?.text ?? host
        let read = "talosctl --nodes \(ShellText.word(host)) read /system/secrets/etcd/$f >talos-$f"
        return [
            "(umask 077; for f in ca.crt admin.crt admin.key; do \(read); done)",
            PodSearch.attach(url) + " --cacert talos-ca.crt --cert talos-admin.crt --key talos-admin.key",
        ]
    }
}
