import QuarterdeckPlatform

/// The address of a member: `http://10.0.0.1:2380`. Unix sockets (unix://) have no port and are not supported here.
package struct MemberURL: Hashable, Sendable {
    package var isTLS: Bool
    /// IPv6 addresses have their brackets.
    package var host: String
    package var port: Int

    package init(isTLS: Bool, host: String, port: Int) {
        self.isTLS = isTLS
        self.host = host
        self.port = port
    }

    /// nil: the cluster would refuse it, too.
    package init?(_ text: String) {
        guard let address = MemberAddress(text), text.hasPrefix("http://") || text.hasPrefix("https://"),
            !address.host.isEmpty, address.port > 0, address.path.isEmpty, !text.contains(where: "@?#".contains)
        else { return nil }
        self.init(isTLS: address.scheme == "https", host: address.host, port: address.port)
        let isBracketed = host.first == "[" && host.last == "]"
        guard isBracketed || host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "." || $0 == "-" || $0 == "_") }) else { return nil }
    }

    package var text: String { (isTLS ? "https://" : "http://") + host + ":\(port)" }

    /// The URL to listen on. Servers need an address there, so that a host name becomes 0.0.0.0.
    package var listening: String {
        let isAddress = isLocal || host.first == "[" || host.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { Int($0) != nil }
        return isAddress ? text : MemberURL(isTLS: isTLS, host: "0.0.0.0", port: port).text
    }

    package var isLocal: Bool { host == "localhost" || host == "[::1]" || host.hasPrefix("127.") }
}
