import Base
import NIOCore

/// One server of a cluster, as people write it: `host:port`, `http://host:port/`, `https://host:port`, `:port` for this machine, `unix:///path`, `unix:path`.
public struct Endpoint: Hashable, Sendable, CustomStringConvertible {
    /// Where a server listens.
    public enum Address: Hashable, Sendable {
        /// A host's name or address, without brackets, and a port.
        case tcp(host: String, port: Int)
        /// A socket on this machine.
        case unix(path: String)
    }

    /// As the user wrote it, without blanks around it.
    public let text: String
    /// Where the server listens.
    public let address: Address
    /// nil when the text has no scheme: then the client's TLS settings decide.
    public let isTLS: Bool?

    /// The same as `text`.
    public var description: String { text }

    /// The port that an endpoint without one means.
    public static let defaultPort = 2379

    /// Throws `EtcdError.configuration`, with the cause, when the text is not an endpoint. A missing port means 2379.
    public init(_ text: String) throws(EtcdError) {
        var rest = Substring(text)
        while rest.first?.isWhitespace == true { rest.removeFirst() }
        while rest.last?.isWhitespace == true { rest.removeLast() }
        let shown = String(rest)
        self.text = shown
        guard !rest.isEmpty else { throw .configuration("endpoint without a host: it is empty") }
        guard !rest.contains(where: { $0.isWhitespace || $0 == "," }) else {
            throw .configuration("endpoint with a blank or a comma in it: \(shown)")
        }
        let colon = rest.firstIndex(of: ":")
        let scheme = colon.map { rest[..<$0].lowercased() } ?? ""
        if let colon, scheme == "unix" || scheme == "unixs" {
            var path = rest[rest.index(after: colon)...]
            if path.hasPrefix("//") { path = path.dropFirst(2) }
            guard !path.isEmpty else { throw .configuration("endpoint without a path: \(shown)") }
            address = .unix(path: String(path))
            isTLS = scheme == "unixs"
            return
        }
        if let range = rest.firstRange(of: "://") {
            switch rest[..<range.lowerBound].lowercased() {
            case "http": isTLS = false
            case "https": isTLS = true
            default: throw .configuration("endpoint with an unknown scheme (http, https, unix and unixs are known): \(shown)")
            }
            rest = rest[range.upperBound...]
        } else {
            isTLS = nil
        }
        // What follows the port is for browsers.
        if let end = rest.firstIndex(where: { "/?#".contains($0) }) { rest = rest[..<end] }
        guard !rest.contains("@") else { throw .configuration("endpoint with a user in it: name and password have settings of their own") }
        let (host, port) = try Endpoint.split(rest, of: shown)
        address = .tcp(host: host, port: port)
    }

    /// Takes host and port apart.
    private static func split(_ rest: Substring, of shown: String) throws(EtcdError) -> (host: String, port: Int) {
        if rest.first == "[" {
            guard let end = rest.firstIndex(of: "]") else { throw .configuration("endpoint with a bracket that does not end: \(shown)") }
            // In a URL the name of a network interface follows "%25".
            let host = rest[rest.index(after: rest.startIndex)..<end].replacing("%25", with: "%")
            guard isIPv6(host) else { throw .configuration("endpoint with something in brackets that is no IPv6 address: \(shown)") }
            let tail = rest[rest.index(after: end)...]
            guard !tail.isEmpty else { return (String(host), defaultPort) }
            guard tail.first == ":" else { throw .configuration("endpoint with a bad port: \(shown)") }
            return (String(host), try port(tail.dropFirst(), of: shown))
        }
        guard let colon = rest.lastIndex(of: ":") else {
            guard !rest.isEmpty else { throw .configuration("endpoint without a host: \(shown)") }
            return (String(rest), defaultPort)
        }
        let host = rest[..<colon], tail = rest[rest.index(after: colon)...]
        if rest.firstIndex(of: ":") == colon {
            // This machine, as where servers are told to listen.
            return (host.isEmpty ? "localhost" : String(host), try port(tail, of: shown))
        }
        let hasPort = isIPv6(host) && tail.allSatisfy(\.isNumber) && (Int(tail) ?? 0) >= 1_024
        switch (isIPv6(rest), hasPort) {
        case (true, false): return (String(rest), defaultPort)
        case (false, true): return (String(host), try port(tail, of: shown))
        case (true, true):
            throw .configuration("endpoint that can be read in two ways: write [\(host)]:\(tail), or [\(rest)] if \(tail) belongs to the address")
        case (false, false): throw .configuration("endpoint with too many colons for a host, and no IPv6 address: \(shown)")
        }
    }

    private static func port(_ text: Substring, of shown: String) throws(EtcdError) -> Int {
        guard !text.isEmpty, text.utf8.allSatisfy({ $0 >= 0x30 && $0 <= 0x39 }), let number = Int(text), number > 0, number < 65_536 else {
            throw .configuration("endpoint with a bad port: \(shown)")
        }
        return number
    }

    private static func isIPv6(_ text: Substring) -> Bool {
        let address = text.prefix { $0 != "%" }
        return address.contains(":") && (try? SocketAddress(ipAddress: String(address), port: 0)) != nil
    }

    /// The `:authority` of calls to this endpoint.
    package var authority: String {
        switch address {
        case .tcp(let host, let port): host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        case .unix: "localhost"
        }
    }
}
