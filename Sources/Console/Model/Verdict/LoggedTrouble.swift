/// The trouble in a member's log that is not a fatal line. Its times are those of the member's clock.
package struct LoggedTrouble: Hashable, Codable, Sendable {
    package var peerError: PeerError?
    /// When it last logged that it waits for a quorum. etcd does not serve clients before it has had one.
    package var waitingAt: Moment?
    /// Its starts since it last served.
    package var starts = 0
    /// Its other errors since it became ready: the newest two kinds.
    package var errors: [PeerError]?
    /// Its last run ended on a signal soon after its start.
    package var shortRun: ShortRun?

    package struct ShortRun: Hashable, Codable, Sendable {
        package var seconds: Int
        /// By then, the next run has clearly lasted longer.
        package var until: Moment

        package init(seconds: Int, until: Moment) { (self.seconds, self.until) = (seconds, until) }
    }

    package init() {}

    var bounded: LoggedTrouble {
        var result = self
        result.peerError = peerError.map { PeerError($0.cause, text: $0.text, at: $0.at.bounded) }
        result.errors = errors?.prefix(2).map { PeerError($0.cause, text: $0.text, at: $0.at.bounded) }
        result.waitingAt = waitingAt?.bounded
        result.shortRun = shortRun.map { ShortRun(seconds: $0.seconds, until: $0.until.bounded) }
        return result
    }
}

/// An error in a member's log. Most are about a peer that it cannot work with.
package struct PeerError: Hashable, Codable, Sendable {
    /// From the vaguest to the most exact.
    package enum Cause: String, Hashable, Codable, Sendable, CaseIterable, Comparable {
        case other, network, proxy, name, certificate, clusterID

        package static func < (a: Cause, b: Cause) -> Bool { allCases.drop { $0 != a }.dropFirst().contains(b) }
    }

    private static let limitColumns = 200

    package let cause: Cause
    package let text: String
    package let at: Moment

    package init(_ cause: Cause, text: String, at: Moment) {
        self.cause = cause
        self.text = Format.fittedMiddle(Format.oneLine(text), Self.limitColumns)
        self.at = at
    }
}
