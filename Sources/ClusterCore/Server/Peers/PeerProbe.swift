import Base
import NIOCore

extension PeerFrame {
    /// Asks for the time that a frame takes there and back. It travels where members of older versions write zeros and read nothing, so
    /// those take such a frame for one without messages, and answer nothing.
    enum Probe: Equatable {
        case none
        case question(UInt16)
        case answer(UInt16)

        init(_ kind: UInt8, _ low: UInt8, _ high: UInt8) {
            let number = UInt16(low) | UInt16(high) << 8
            switch kind {
            case 1: self = .question(number)
            case 2: self = .answer(number)
            default: self = .none
            }
        }

        /// Three bytes.
        func write(into writer: inout ByteWriter) {
            let (kind, number): (UInt8, UInt16) =
                switch self {
                case .none: (0, 0)
                case .question(let number): (1, number)
                case .answer(let number): (2, number)
                }
            writer.write(kind)
            writer.write(UInt8(truncatingIfNeeded: number))
            writer.write(UInt8(number >> 8))
        }
    }
}

/// Measures the way to a peer and back with one question at a time.
struct RoundTripMeter {
    /// Between two questions.
    static let interval = TimeAmount.seconds(1)

    private var number: UInt16 = 0
    private var sentAt = NIODeadline.uptimeNanoseconds(0)
    /// Questions since the last answer. nil: the peer has never answered. It may run a version without probes.
    private var unanswered: Int?

    /// No answer for five seconds, which is etcd's read timeout for its peers.
    var isSilent: Bool { unanswered ?? 0 >= 5 }

    mutating func ask(at now: NIODeadline) -> PeerFrame.Probe {
        number &+= 1
        sentAt = now
        unanswered? += 1
        return .question(number)
    }

    /// How long it took. nil: an answer to an earlier question, or the second one to this.
    mutating func answered(_ number: UInt16, at now: NIODeadline) -> TimeAmount? {
        unanswered = 0
        guard number == self.number else { return nil }
        forget()
        return now - sentAt
    }

    /// What is on its way says nothing.
    mutating func forget() { number &+= 1 }
}
