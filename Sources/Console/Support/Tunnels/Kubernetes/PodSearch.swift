import Base
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// Finds the pods of one cluster. If there is none, or more than one, the failure lists the commands that attach.
struct PodSearch {
    /// kubeadm and RKE2, then OpenShift.
    private static let controlPlanes = [("kube-system", "component=etcd"), ("openshift-etcd", "app=etcd")]
    /// etcd's own StatefulSet, Bitnami's chart, etcd-operator. A list of all pods is too heavy for large clusters.
    private static let selectors = ["app=etcd", "app.kubernetes.io/name=etcd", "app,controller"]

    private let kubectl: Kubectl
    private var place: TunnelAddress.KubernetesPods { kubectl.place }
    /// The first list that the user may not see.
    private var denial: String?

    init(_ kubectl: Kubectl) { self.kubectl = kubectl }

    static func attach(_ address: String) -> String { "\(OwnExecutable.calledAs) attach \(ShellText.word(address))" }

    /// The members, with the variables from their Secrets and ConfigMaps.
    mutating func pods() throws(CommandFailure) -> [EtcdPod] {
        try find().compactMap { found in
            EtcdPod(found.item, source: found.pod.name) { [kubectl] object in
                try? kubectl.entries(of: object, in: found.pod.namespace).get()
            }
        }
    }

    private typealias Found = (item: YAMLNode, pod: EtcdPod)

    private mutating func find() throws(CommandFailure) -> [Found] {
        let isOpen = place.namespace == nil && place.selector == nil
        let usual = Self.controlPlanes[0]
        let first = isOpen ? Self.controlPlanes : [(place.namespace ?? usual.0, place.selector ?? usual.1)]
        for (namespace, selector) in first {
            let found = try list(["--namespace=\(namespace)", "--selector=\(selector)"]) ?? []
            if !found.isEmpty { return found }
        }
        // Without a look at the control plane, another etcd may not be the one that the user means.
        let isControlPlaneHidden = isOpen && denial != nil
        let clusters = try workloads()
        let outside = isOpen ? OutsideEtcd(kubectl: kubectl).commands() : []
        if clusters.count == 1, outside.isEmpty, !isControlPlaneHidden { return clusters[0] }
        var lines: [String] = []
        if !outside.isEmpty { lines += ["The control plane's etcd is not in a pod:"] + outside.map { "  " + $0 } }
        if !clusters.isEmpty { lines += ["These pods run etcd:"] + clusters.map { "  " + command(for: $0.map(\.pod)) } }
        if !lines.isEmpty {
            throw kubectl.failure(([denial ?? "choose the cluster."] + lines).joined(separator: "\n"))
        }
        let scope = (place.namespace.map { " in \($0)" } ?? "") + (place.selector.map { " with the label \($0)" } ?? "")
        throw kubectl.failure(
            denial ?? "no pod\(scope) was found that runs etcd. Managed clusters hide their etcd; "
                + "others may need ?namespace=NAME&selector=LABELS")
    }

    /// Clusters that applications run, by namespace and owner.
    private mutating func workloads() throws(CommandFailure) -> [[Found]] {
        var found: [Found] = []
        if let namespace = place.namespace {
            if place.selector == nil { found = try list(["--namespace=\(namespace)"]) ?? [] }
        } else {
            for selector in place.selector.map({ [$0] }) ?? Self.selectors {
                let everywhere = try list(["--all-namespaces", "--selector=\(selector)"])
                // Most users may list only the namespace of their context.
                found += everywhere != nil ? everywhere ?? [] : try list(["--selector=\(selector)"]) ?? []
            }
        }
        var seen: Set<[String]> = []
        let distinct = found.filter { seen.insert([$0.pod.namespace, $0.pod.name]).inserted }
        let clusters = Dictionary(grouping: distinct) { $0.pod.namespace + "/" + ($0.pod.owner ?? "") }
        return clusters.sorted { $0.key < $1.key }.map(\.value)
    }

    /// nil: the user may not list these pods.
    private mutating func list(_ options: [String]) throws(CommandFailure) -> [Found]? {
        do {
            let items = try kubectl.json(["get", "pods"] + options)?["items"]?.items ?? []
            return items.compactMap { item in EtcdPod(item, source: "").map { (item, $0) } }
        } catch {
            guard error.isForbidden else { throw kubectl.failure(error.reason) }
            denial = denial ?? error.reason
            return nil
        }
    }

    /// Selects the pods by the labels that they share and keep.
    private func command(for pods: [EtcdPod]) -> String {
        let shared = pods[0].labels.filter { label in pods.allSatisfy { $0.labels[label.key] == label.value } }
        let changing = ["hash", "version", "chart", "pod-name", "pod-index", "managed-by"]
        let lasting = shared.filter { label in !changing.contains(where: label.key.hasSuffix) }
        let selector = lasting.map { "\($0.key)=\($0.value)" }.sorted().joined(separator: ",")
        var chosen: TunnelAddress.KubernetesPods = place
        (chosen.namespace, chosen.selector) = (pods[0].namespace, selector.isEmpty ? nil : selector)
        return Self.attach(chosen.text)
    }
}

extension TunnelAddress.KubernetesPods {
    var text: String {
        let options: [String] = [namespace.map { "namespace=" + $0 }, selector.map { "selector=" + $0 }].compactMap { $0 }
        let name: String = context.replacing("%", with: "%25").replacing("?", with: "%3F")
        let query: String = options.isEmpty ? "" : "?" + options.joined(separator: "&")
        // A comma would separate endpoints.
        return "kube://\(name)\(query)".replacing(",", with: "%2C")
    }
}
