import QuarterdeckPlatform
import QuarterdeckSystem
import Server

/// An address of a listener or of a member, from a URL such as `http://127.0.0.1:2379`.
struct ServiceURL: Hashable, Sendable, CustomStringConvertible {
    var isTLS: Bool
    /// Of a socket's file, `unix://` or `unixs://`, the path.
    var host: String
    /// 0 for any that is free, and for a socket's file.
    var port: Int
    var isSocketFile = false

    /// As people write it: blanks around it and a slash at its end do not count, nor does the case of the scheme.
    /// - Throws: one line that says what is wrong, with etcd's reason.
    init(parsing text: String) throws(CommandFailure) {
        let text = text.trimmedOfBlanks
        func wrong(_ what: String) -> CommandFailure { CommandFailure(description: "URL \"\(text)\": \(what)", status: 64) }
        guard let scheme = text.firstRange(of: "://") else { throw wrong("missing protocol scheme: expected http://host:port") }
        var rest = text[scheme.upperBound...]
        switch text[..<scheme.lowerBound].lowercased() {
        case "http": isTLS = false
        case "https": isTLS = true
        case "unix", "unixs":
            guard !rest.isEmpty, !rest.hasSuffix("/") else { throw wrong("expected the path of a socket, as in unix:///run/etcd.sock") }
            isTLS = text.lowercased().hasPrefix("unixs")
            isSocketFile = true
            (host, port) = (String(rest), 0)
            return
        default: throw wrong("URL scheme must be http, https, unix, or unixs")
        }
        if rest.hasSuffix("/") { rest = rest.dropLast() }
        guard !rest.contains("/") else { throw wrong("URL must not contain a path") }
        // A port that is not there is 0 to Go.
        guard let colon = rest.lastIndex(of: ":"), let port = rest.hasSuffix(":") ? 0 : Int(rest[rest.index(after: colon)...]),
            (0...65_535).contains(port)
        else {
            throw wrong("URL address does not have the form \"host:port\"")
        }
        var host = String(rest[..<colon])
        if host.hasPrefix("["), host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        guard !host.isEmpty else {
            throw wrong("unexpected empty host: expected an address, as in http://127.0.0.1:\(port); 0.0.0.0 to listen on all")
        }
        self.host = host
        self.port = port
    }

    var description: String {
        isSocketFile ? "\(isTLS ? "unixs" : "unix")://\(host)" : "\(isTLS ? "https" : "http")://\(host.contains(":") ? "[\(host)]" : host):\(port)"
    }

    var nodeURL: NodeURL { NodeURL(scheme: isSocketFile ? isTLS ? "unixs" : "unix" : isTLS ? "https" : "http", host: host, port: port) }
}

/// A member of the first configuration: `name=url` of `--initial-cluster`; one name may have several URLs.
struct InitialMember: Hashable, Sendable {
    var name: String
    var peerURLs: [ServiceURL]
}
