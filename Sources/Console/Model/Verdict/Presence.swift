/// A member's state by this console's own evidence: its probes, or the owner of the process. It has the names and
/// meanings of `MemberCondition`. The verdict adds the evidence of the other members and of the logs.
package struct Presence: Hashable, Sendable {
    package let state: MemberCondition
    /// The start of an absence. nil: the member responds, or has not been asked yet.
    package private(set) var since: Moment?
    package var reason: String?

    package static let starting = Presence(state: .starting)
    package static let answers = Presence(state: .answers)

    package static func paused(since: Moment) -> Presence { Presence(state: .paused, since: since) }
    package static func cutOff(since: Moment) -> Presence { Presence(state: .cutOff, since: since) }

    package static func down(since: Moment, reason: String) -> Presence {
        Presence(state: .down, since: since, reason: reason)
    }

    package static func unknown(since: Moment, reason: String) -> Presence {
        Presence(state: .unknown, since: since, reason: reason)
    }

    var bounded: Presence { Presence(state: state, since: since?.bounded, reason: reason) }
}

extension Presence: Codable {
    /// The form in recordings.
    private enum Health: Codable {
        case starting, up
        case paused(since: Moment), isolated(since: Moment)
        case down(since: Moment, reason: String), unreachable(since: Moment, reason: String)
    }

    package init(from decoder: any Decoder) throws {
        self =
            switch try Health(from: decoder) {
            case .starting: .starting
            case .up: .answers
            case .paused(let since): .paused(since: since)
            case .isolated(let since): .cutOff(since: since)
            case .down(let since, let reason): .down(since: since, reason: reason)
            case .unreachable(let since, let reason): .unknown(since: since, reason: reason)
            }
    }

    package func encode(to encoder: any Encoder) throws {
        let health: Health =
            switch (state, since) {
            case (.paused, let since?): .paused(since: since)
            case (.cutOff, let since?): .isolated(since: since)
            case (.down, let since?): .down(since: since, reason: reason ?? "")
            case (_, let since?): .unreachable(since: since, reason: reason ?? "")
            case (_, nil): state == .starting ? .starting : .up
            }
        try health.encode(to: encoder)
    }
}
