import QuarterdeckModel

extension PeerError {
    /// Any trouble or any client causes lines with these words, so they do not lead to a cause.
    private static let symptoms = [
        "deadline exceeded", "canceled", "timed out", "took too long", "no leader", "leader changed", "error=EOF",
        "bad record MAC", "request stats", "failed to write status",
    ]
    private static let rejection = "rejected connection"

    /// Takes the lines of etcd's prober, which dials each peer every 5 s.
    package init?(_ line: LogLine) {
        let text = line.text
        guard line.level >= .warning else { return nil }
        if text.contains("cluster ID mismatch") {
            self.init(.clusterID, text: "cluster ID mismatch", at: line.at)
            return
        }
        guard text.hasPrefix("prober detected unhealthy status") || text.hasPrefix("health check for peer"),
            let start = (text.firstRange(of: "  error=") ?? text.firstRange(of: "could not connect: "))?.upperBound
        else { return nil }
        let error = String(text[start...])
        self.init(Self.cause(of: error), text: error, at: line.at)
    }

    /// Takes any other warning or error in the log of an attached member, without its fields.
    package init?(other line: LogLine) {
        let text = line.text
        guard line.level == .warning || line.level == .error, line.isMembersOwn, line.request == nil,
            !Self.symptoms.contains(where: text.contains), PeerError(line) == nil
        else { return nil }
        let error = text.firstRange(of: "  error=").map { ": " + text[$0.upperBound...] } ?? ""
        let message = text[..<(text.firstRange(of: "  ")?.lowerBound ?? text.endIndex)]
        let isPeers = text.hasPrefix(Self.rejection + " on peer endpoint") && Self.cause(of: error) == .certificate
        self.init(isPeers ? .certificate : .other, text: message + error, at: line.at)
    }

    /// How often a line must repeat before it counts. A peer dials ten times a second, while this console's probes of
    /// the certificates are rare.
    package static func repetitions(of line: LogLine) -> Int {
        line.text.hasPrefix(rejection) ? 20 : line.level == .error ? 1 : 3
    }

    private static func cause(of error: String) -> Cause {
        func has(_ phrases: String...) -> Bool { phrases.contains { error.contains($0) } }
        if has("x509", "certificate", "does not match") { return .certificate }
        if has("proxyconnect") { return .proxy }
        return has("lookup ") ? .name : has("dial ") ? .network : .other
    }
}
