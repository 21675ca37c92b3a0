import QuarterdeckProcesses

/// The client ports of this machine's playgrounds that admit only their owner. A copy of one must be as closed.
package enum PrivatePorts {
    private static let name: String = "quarterdeck-private"

    /// The mark lasts as long as the result.
    static func mark(_ ports: [Int]) -> PortClaims {
        let marks = PortClaims(name: name)
        for port in ports { marks.claim(port) }
        return marks
    }

    package static func contains(_ port: Int) -> Bool { PortClaims(name: name).isClaimed(port) }
}
