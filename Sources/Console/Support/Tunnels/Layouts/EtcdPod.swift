import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// A pod that runs a member: a static pod's manifest, or an object of the API server.
package struct EtcdPod {
    /// A Secret or ConfigMap in the pod's namespace.
    package struct Object: Hashable {
        var isSecret: Bool
        var name: String
    }

    /// Returns an object's entries. nil: it cannot be read.
    package typealias Objects = (Object) -> [String: String]?

    enum Location: Equatable {
        case node(path: String)
        case entry(String, of: Object)
        case container
    }

    package var settings: EtcdSettings
    let container: String
    private let pod: YAMLNode
    /// The container's `volumeMounts`.
    private let mounts: [YAMLNode]

    var name: String { pod["metadata"]?["name"]?.string ?? "" }
    var namespace: String { pod["metadata"]?["namespace"]?.string ?? "default" }
    var node: String? { pod["spec"]?["nodeName"]?.string }
    var address: String? { pod["status"]?["podIP"]?.string }
    var nodeAddress: String? { pod["status"]?["hostIP"]?.string }
    var labels: [String: String] { Self.entries(pod["metadata"]?["labels"]) }

    /// The StatefulSet or other controller. nil for a static pod, which its node owns.
    package var owner: String? {
        pod["metadata"]?["ownerReferences"]?.items.first { $0["kind"]?.string != "Node" }?["name"]?.string
    }

    /// nil: none of the pod's containers runs a member.
    package init?(_ pod: YAMLNode, source: String, objects: Objects = { _ in nil }) {
        // Jobs for backups and upgrades have the image, labels and variables of the members.
        let isJob = pod["metadata"]?["ownerReferences"]?.items.contains { $0["kind"]?.string == "Job" } == true
        guard !isJob else { return nil }
        let containers = pod["spec"]?["containers"]?.items ?? []
        // This first pass does not read objects, so other programs' Secrets stay unread.
        let starts = containers.map { Self.start(of: $0, in: pod) { _ in nil } }
        let index = starts.firstIndex { $0?.isCertain == true } ?? starts.firstIndex { $0 != nil }
        guard let index, let start = Self.start(of: containers[index], in: pod, objects: objects) else { return nil }
        let found = containers[index]
        settings = EtcdSettings(start.command, source: source, directory: found["workingDir"]?.string)
        container = found["name"]?.string ?? "etcd"
        mounts = found["volumeMounts"]?.items ?? []
        self.pod = pod
    }

    /// - Returns: `isCertain` is false if the image's entry point or one of its scripts starts etcd.
    private static func start(
        of container: YAMLNode, in pod: YAMLNode, objects: Objects
    ) -> (command: EtcdCommand, isCertain: Bool)? {
        let budget = ExpansionBudget()
        let variables = variables(of: container, in: pod, objects: objects, budget: budget)
        let written = (container["command"]?.items ?? []) + (container["args"]?.items ?? [])
        let words = written.compactMap(\.string).map { expand($0, with: variables, budget: budget) }
        if let command = EtcdFinder.member(in: words, environment: variables) { return (command, true) }
        let command = EtcdCommand(.image, arguments: words, environment: variables)
        let isProxy = words.contains { word in
            word.split(whereSeparator: \.isWhitespace).contains { EtcdCommand.proxies.contains(String($0)) }
        }
        let image = container["image"]?.string?.split(separator: "/").last?.prefix { $0 != ":" && $0 != "@" }
        let usesEntryPoint = container["command"] == nil && words.first?.hasPrefix("-") != false
        let hasURLs = command.flags["listen-client-urls"] != nil || command.flags["advertise-client-urls"] != nil
        return !isProxy && (hasURLs || usesEntryPoint && image == "etcd") ? (command, false) : nil
    }

    /// The container's environment, in the kubelet's order: `envFrom`, then each entry of `env`.
    private static func variables(
        of container: YAMLNode, in pod: YAMLNode, objects: Objects, budget: ExpansionBudget
    ) -> [String: String] {
        var variables: [String: String] = [:]
        for source in container["envFrom"]?.items ?? [] {
            guard let object = object(secret: source["secretRef"], configMap: source["configMapRef"]) else { continue }
            let prefix = source["prefix"]?.string ?? ""
            for (name, value) in objects(object) ?? [:] { variables[prefix + name] = value }
        }
        for entry in container["env"]?.items ?? [] {
            guard let name = entry["name"]?.string else { continue }
            let value =
                entry["valueFrom"].map { resolve($0, in: pod, objects: objects) ?? Variables.unknown(name) }
                ?? expand(entry["value"]?.string ?? "", with: variables, budget: budget)
            variables[name] = value
        }
        return variables
    }

    private static func expand(_ text: String, with variables: [String: String], budget: ExpansionBudget) -> String {
        (try? Variables(.kubelet, budget: budget) { variables[$0] }.expand(text)) ?? text
    }

    private static func resolve(_ source: YAMLNode, in pod: YAMLNode, objects: Objects) -> String? {
        if let path = source["fieldRef"]?["fieldPath"]?.string {
            // `status.podIP`, or `metadata.labels['a.b/c']`
            let parts = path.split(separator: "'")
            let names = (parts.first ?? "").split { $0 == "." || $0 == "[" } + parts.dropFirst().prefix(1)
            return names.reduce(Optional(pod)) { $0?[String($1)] }?.string
        }
        let (secret, configMap) = (source["secretKeyRef"], source["configMapKeyRef"])
        guard let object = object(secret: secret, configMap: configMap) else { return nil }
        return (secret ?? configMap)?["key"]?.string.flatMap { objects(object)?[$0] }
    }

    private static func object(secret: YAMLNode?, configMap: YAMLNode?) -> Object? {
        let name = (secret?["secretName"] ?? secret?["name"] ?? configMap?["name"])?.string
        return name.map { Object(isSecret: secret != nil, name: $0) }
    }

    static func entries(_ node: YAMLNode?) -> [String: String] {
        var entries: [String: String] = [:]
        for (key, value) in node?.mapping.map(Array.init) ?? [] {
            if let key = key.string { entries[key] = value.string }
        }
        return entries
    }

    // MARK: Files

    /// Where a path of the container comes from.
    func location(of path: String) -> Location {
        func folder(_ mount: YAMLNode) -> [Substring] { mount["mountPath"]?.string?.split(separator: "/") ?? [] }
        let parts = path.split(separator: "/")
        let mount = mounts.filter { parts.starts(with: folder($0)) }.max { folder($0).count < folder($1).count }
        let volume = pod["spec"]?["volumes"]?.items.first { $0["name"]?.string == mount?["name"]?.string }
        guard let mount, let volume else { return .container }
        let below = (mount["subPath"]?.string?.split(separator: "/") ?? []) + parts.dropFirst(folder(mount).count)
        if let outside = volume["hostPath"]?["path"]?.string {
            return .node(path: "/" + (outside.split(separator: "/") + below).joined(separator: "/"))
        }
        let (secret, configMap) = (volume["secret"], volume["configMap"])
        guard let object = Self.object(secret: secret, configMap: configMap) else { return .container }
        let file = below.joined(separator: "/")
        let item = (secret ?? configMap)?["items"]?.items.first { $0["path"]?.string == file }
        return .entry(item?["key"]?.string ?? file, of: object)
    }

    /// A path of the container as the node has it. Unchanged if it is not mounted from the node.
    package func pathOnNode(_ path: String) -> String {
        if case .node(let outside) = location(of: path) { outside } else { path }
    }
}
