import QuarterdeckPlatform
import QuarterdeckSystem

/// A cluster that is reached where it runs. It replaces the endpoints.
///
/// - `ssh://[USER@]HOST[:PORT][?manifest=FILE&name=NAME]`, for one node or several
/// - `kube://CONTEXT[?namespace=NAME&selector=LABELS]`
package enum TunnelAddress: Hashable, Sendable {
    case ssh(SSHNode)
    /// Two or more nodes of one cluster.
    case nodes([SSHNode])
    case kubernetes(KubernetesPods)

    /// A node, as the user's ssh knows it.
    package struct SSHNode: Hashable, Sendable {
        package var user: String?
        /// A name, an address without brackets, or a `Host` of ssh's configuration. Never begins with `-`.
        package var host: String
        package var port: Int?
        /// The manifest of etcd's static pod, if it is not at a usual place.
        package var manifest: String?
        /// etcd's `--name`, for nodes that run several members.
        package var member: String?

        /// The address, as a user would write it.
        package var text: String {
            let place = (host.contains(":") ? "[\(host)]" : host) + (port.map { ":\($0)" } ?? "")
            let settings = [manifest.map { "manifest=" + $0 }, member.map { "name=" + $0 }].compactMap(\.self)
            let query = settings.isEmpty ? "" : "?" + settings.joined(separator: "&")
            return "ssh://" + (user.map { $0 + "@" } ?? "") + place + query
        }
    }

    /// etcd's pods, as the user's kubectl finds them.
    package struct KubernetesPods: Hashable, Sendable {
        /// Of the kubeconfig.
        package var context: String
        /// nil: `PodSearch` looks in the usual places.
        package var namespace: String?
        package var selector: String?
    }

    /// A short name of the cluster.
    package var title: String {
        switch self {
        case .ssh(let node): node.host
        case .nodes(let nodes): nodes[0].host
        case .kubernetes(let pods): pods.context
        }
    }

    /// Whether the text begins like one.
    package static func isMeant(by text: String) -> Bool {
        let text = text.trimmedOfBlanks.lowercased()
        return text.hasPrefix("ssh:") || text.hasPrefix("kube:")
    }

    /// The tunnel among some endpoints. nil: there is none.
    /// - Throws: `CommandFailure` for an address with a mistake, and for one beside endpoints of another kind.
    package static func only(in endpoints: [String]) throws(CommandFailure) -> TunnelAddress? {
        guard let text = endpoints.first(where: isMeant) else { return nil }
        guard endpoints.count > 1 else { return try TunnelAddress(text) }
        var nodes: [SSHNode] = []
        for endpoint in endpoints {
            guard isMeant(by: endpoint), case .ssh(let node) = try TunnelAddress(endpoint) else {
                let rule = text.lowercased().contains("ssh:") ? "only with other ssh:// nodes" : "alone"
                throw CommandFailure(description: "\(text): give it \(rule). The other members are found through it")
            }
            if !nodes.contains(node) { nodes.append(node) }
        }
        return nodes.count == 1 ? .ssh(nodes[0]) : .nodes(nodes)
    }

    package init(_ text: String) throws(CommandFailure) {
        let text = text.trimmedOfBlanks
        func wrong(_ reason: String) -> CommandFailure { CommandFailure(description: "\(text): \(reason)", status: EX_USAGE) }
        guard let scheme = text.firstRange(of: "://") else { throw wrong("write ssh://HOST or kube://CONTEXT") }
        var rest = text[scheme.upperBound...]
        var settings: [String: String] = [:]
        if let mark = rest.firstIndex(of: "?") {
            for pair in rest[rest.index(after: mark)...].split(separator: "&") {
                let parts = pair.split(separator: "=", maxSplits: 1)
                guard parts.count == 2, let value = String(parts[1]).percentDecoded, !value.isEmpty else { throw wrong("\"\(pair)\" is not of the form name=value") }
                settings[String(parts[0])] = value
            }
            rest = rest[..<mark]
        }
        while rest.last == "/" { rest.removeLast() }
        func take(_ known: String...) throws(CommandFailure) -> [String?] {
            if let other = settings.keys.sorted().first(where: { !known.contains($0) }) { throw wrong("unknown setting \"\(other)\"; known: \(known.joined(separator: ", "))") }
            return known.map { settings[$0] }
        }
        if text[..<scheme.lowerBound].lowercased() == "kube" {
            let given = try take("namespace", "selector")
            guard let context = String(rest).percentDecoded, !context.isEmpty else { throw wrong("name a context of your kubeconfig, such as kube://prod") }
            let pods = KubernetesPods(context: context, namespace: given[0], selector: given[1])
            // kubectl would read them as its own options.
            for word in [context] + given.compactMap(\.self)
            where word.hasPrefix("-") || word.contains(where: \.isNewline) {
                throw wrong("\"\(word)\" cannot be a name")
            }
            self = .kubernetes(pods)
            return
        }
        let given = try take("manifest", "name")
        if let manifest = given[0], !manifest.hasPrefix("/") { throw wrong("manifest: give the whole path on the node") }
        var node = SSHNode(host: "", manifest: given[0], member: given[1])
        if let at = rest.lastIndex(of: "@") {
            node.user = String(rest[..<at]).percentDecoded
            rest = rest[rest.index(after: at)...]
            guard let user = node.user, TunnelAddress.isUser(user) else { throw wrong("the user's name has characters that ssh does not take") }
        }
        if rest.first == "[", let end = rest.firstIndex(of: "]") {
            node.host = String(rest[rest.index(after: rest.startIndex)..<end])
            rest = rest[rest.index(after: end)...]
            guard rest.isEmpty || rest.first == ":" else { throw wrong("after ] only :PORT can follow") }
        } else if rest.count(where: { $0 == ":" }) > 1 {
            // An IPv6 address without brackets has no port.
            guard rest.prefix(while: { $0 != "%" }).allSatisfy({ $0.isHexDigit || $0 == ":" || $0 == "." }) else { throw wrong("only one :PORT can follow the host") }
            node.host = String(rest)
            rest = ""
        } else {
            node.host = String(rest.prefix { $0 != ":" })
            rest = rest.dropFirst(node.host.count)
        }
        if !rest.isEmpty {
            guard let port = Int(rest.dropFirst()), (1...65_535).contains(port) else { throw wrong("\"\(rest.dropFirst())\" is not a port") }
            node.port = port
        }
        if node.host.isEmpty { throw wrong("the host is missing") }
        // ssh would read it as an option, such as -oProxyCommand=.
        if node.host.hasPrefix("-") { throw wrong("a host cannot begin with -") }
        guard TunnelAddress.isHost(node.host) else { throw wrong("a host has letters, digits and . _ - only, or is an address") }
        self = .ssh(node)
    }

    /// Also the names in ssh's configuration. Its `ProxyCommand` passes the name to a shell.
    private static func isHost(_ text: String) -> Bool { text.unicodeScalars.allSatisfy { isLetterOrDigit($0) || "._-:%+".unicodeScalars.contains($0) } }

    private static func isUser(_ text: String) -> Bool {
        !text.isEmpty && !text.hasPrefix("-") && text.unicodeScalars.allSatisfy { isLetterOrDigit($0) || "._-+@".unicodeScalars.contains($0) }
    }

    private static func isLetterOrDigit(_ scalar: Unicode.Scalar) -> Bool {
        scalar.value > 127 ? scalar.properties.isAlphabetic : Character(scalar).isLetter || Character(scalar).isNumber
    }
}
