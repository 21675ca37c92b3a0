import Client

/// The `ETCDCTL_` variables that a playground has set for a program, and the addresses for which they are meant.
package struct PresetVariables: Sendable {
    /// Has their names, separated by commas.
    package static let listVariable: String = "QUARTERDECK_PRESET"

    package var values: [String: String]
    /// The nodes as they are now. The variable has those of the start.
    package var endpoints: [String]
    /// The advertised addresses of the nodes, and those of removed nodes.
    private var otherEndpoints: [String] = []

    package init(values: [String: String], endpoints: [String], otherEndpoints: [String]) {
        self.otherEndpoints = otherEndpoints
        self.values = values
        self.endpoints = endpoints
    }

    /// Trusts the environment, for a process that cannot find the playground's file. nil: there is no playground.
    package init?(environment: [String: String]) {
        guard let names = environment[Self.listVariable]?.split(separator: ",") else { return nil }
        values = environment.filter { names.contains($0.key[...]) }
        endpoints = values["ETCDCTL_ENDPOINTS", default: ""].split(separator: ",").map(String.init)
    }

    package func isOfPlayground(_ endpoint: String) -> Bool {
        !Set((endpoints + otherEndpoints).flatMap(Self.addresses)).isDisjoint(with: Self.addresses(of: endpoint))
    }

    /// The addresses that a client may dial for this endpoint.
    private static func addresses(of endpoint: String) -> [Endpoint.Address] {
        // Go dials this machine for an endpoint without a host.
        let text: String = endpoint.replacing(/^(\w+:\/\/)?:(?=\d)/) { "\($0.1 ?? "")localhost:" }
        guard let address = try? Endpoint(text).address else { return [] }
        guard case .tcp(let host, let port) = address else { return [address] }
        let isBoth: Bool = ["localhost", "localhost.", "0.0.0.0", "::"].contains(host.lowercased())
        return isBoth ? [.tcp(host: "127.0.0.1", port: port), .tcp(host: "::1", port: port)] : [address]
    }
}
