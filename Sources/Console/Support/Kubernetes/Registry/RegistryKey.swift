/// What a key of an API server's store names: `/registry/deployments/default/web`.
package struct RegistryKey: Hashable, Sendable {
    /// Empty for the first resources, such as pods; nil: not known.
    package var group: String?
    /// In the plural: `deployments`.
    package var resource: String
    /// nil: the object belongs to the whole cluster.
    package var namespace: String?
    package var name: String

    /// Where an API server keeps everything, unless `--etcd-prefix` says otherwise.
    package static let prefix = Array("/registry/".utf8)

    /// Keys whose place is not the name of their resource.
    private static let places: [String: (group: String, resource: String)] = [
        "services/specs": ("", "services"), "services/endpoints": ("", "endpoints"), "minions": ("", "nodes"), "controllers": ("", "replicationcontrollers"),
        "ingress": ("networking.k8s.io", "ingresses"), "podsecuritypolicy": ("policy", "podsecuritypolicies"),
        // Of the API servers' own: their addresses, and the ranges of addresses and ports that services get.
        "masterleases": ("", "masterleases"), "ranges": ("", "ranges"), "peerserverleases": ("", "peerserverleases"),
    ]

    /// nil: not the key of an object below `prefix`.
    package init?(_ key: [UInt8], prefix: [UInt8] = RegistryKey.prefix) {
        guard key.starts(with: prefix) else { return nil }
        var parts = String(decoding: key[prefix.count...], as: UTF8.self).split(separator: "/", omittingEmptySubsequences: false).map { String($0) }
        guard parts.count > 1, !parts.contains("") else { return nil }
        if let known = RegistryKey.places[parts[0]] {
            group = known.group
            resource = known.resource
            parts.removeFirst()
        } else if let known = RegistryKey.places[parts[0] + "/" + parts[1]] {
            group = known.group
            resource = known.resource
            parts.removeFirst(2)
        } else if parts[0].contains(".") {
            // A group before the resource: custom resources, their definitions, and other API servers.
            (group, resource) = (parts[0], parts[1])
            parts.removeFirst(2)
        } else {
            (group, resource) = (APITable.included.group(ofResource: parts[0]), parts[0])
            parts.removeFirst()
        }
        switch parts.count {
        case 1: name = parts[0]
        case 2: (namespace, name) = (parts[0], parts[1])
        default: return nil
        }
    }

    /// Bytes of the key behind the directory of its resource.
    var objectLength: Int { name.utf8.count + (namespace.map { $0.utf8.count + 1 } ?? 0) }

    /// As kubectl names it: `deployments.apps`.
    package var fullResource: String { group.map { $0.isEmpty ? resource : resource + "." + $0 } ?? resource }
}
