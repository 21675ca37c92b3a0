import Client

extension Endpoint {
    init?(host: String, port: Int, isTLS: Bool) {
        try? self.init("\(isTLS ? "https" : "http")://\(host.contains(":") ? "[\(host)]" : host):\(port)")
    }

    /// nil for a socket file.
    var host: String? { if case .tcp(let host, _) = address { host } else { nil } }

    package var isLoopback: Bool { host.map { $0 == "localhost" || $0 == "::1" || $0.hasPrefix("127.") } ?? true }

    /// The same scheme and port at another host.
    func moved(to host: String) -> Endpoint? {
        guard case .tcp(_, let port) = address else { return nil }
        return Endpoint(host: host, port: port, isTLS: isTLS == true)
    }
}
