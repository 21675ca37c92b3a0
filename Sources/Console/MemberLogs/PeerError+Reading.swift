import QuarterdeckModel

extension PeerError {
    /// Takes the lines of etcd's prober, which dials each peer every 5 s. A line about a rejected connection may be
    /// about this console's own probe of the certificates.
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
        func has(_ phrases: String...) -> Bool { phrases.contains { error.contains($0) } }
        let cause: Cause =
            has("x509", "tls:") ? .certificate : has("lookup ") ? .name : has("dial ") ? .network : .other
        self.init(cause, text: error, at: line.at)
    }
}
