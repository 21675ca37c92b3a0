import QuarterdeckLedger

/// A line of a member's log that may show why it stopped leading.
package struct LogRemark: Hashable, Codable, Sendable {
    /// Recordings contain it, so the names of its cases stay.
    package enum Kind: Hashable, Codable, Sendable {
        case fatal, stopSignal, removed
        /// The line comes at the end of the stall.
        case slowDisk(microseconds: Int64)
        case lateHeartbeats(microseconds: Int64)
        case lostQuorum, higherTerm, handOver
        /// A start with the data of an earlier run.
        case restart
        /// The supervisor's line about the end of the process.
        case ended
        /// The last line of a run that has served. It has no text.
        case lastLine
        /// The writer has received nothing from this peer for seconds. It has no text.
        case timedOut
        /// The disk or the database's quota is full.
        case noSpace

        /// For how long the member was held up before it wrote the line. nil: it is not about a stall.
        package var stall: TimeSpan? {
            switch self {
            case .slowDisk(let length), .lateHeartbeats(let length): .microseconds(length)
            default: nil
            }
        }

        package var isAboutDisk: Bool { if case .slowDisk = self { true } else { false } }

        var bounded: Kind {
            switch self {
            case .slowDisk(let length): .slowDisk(microseconds: length.clamped(to: Bounds.spanMicroseconds))
            case .lateHeartbeats(let length): .lateHeartbeats(microseconds: length.clamped(to: Bounds.spanMicroseconds))
            default: self
            }
        }
    }

    private static let limitColumns = 200

    package var kind: Kind
    @Masked package var text: String
    /// The member in whose log it is.
    package var writer = MemberID.none
    /// nil: the line has no time, as that of a panic.
    @InMicroseconds package var at: Moment?

    package init(_ kind: Kind, text: String, at: Moment?) {
        self.kind = kind.bounded
        self.text = Format.fittedMiddle(Format.oneLine(text), Self.limitColumns)
        self.at = at?.bounded
    }

    var bounded: LogRemark {
        var result = LogRemark(kind, text: text, at: at)
        result.writer = writer
        return result
    }
}
