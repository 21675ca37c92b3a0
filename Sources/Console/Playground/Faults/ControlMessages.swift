import QuarterdeckModel

/// The answer to `GET /status`. `docs/reference/faults.md` describes it.
package struct PlaygroundStatus: Codable, Sendable {
    package struct Node: Codable, Sendable {
        package var name: String
        package var endpoint: String
        /// starting, running, paused or down.
        package var state: String
    }

    package struct Active: Codable, Sendable {
        package var number: Int
        package var text: String
        /// False for a rule that has matched no process. Earlier versions do not send it.
        package var matches: Bool?
    }

    /// nil: no node has a majority.
    package var leader: String?
    package var nodes: [Node]
    package var faults: [Active]
}

/// The answer to a `POST`. It has one of the two.
package struct ControlResult: Codable, Sendable {
    package var result: String?
    package var error: String?
}

/// The answer to `GET /console`, for an attached console. It may change between versions.
package struct GuestView: Codable, Sendable {
    package var nodes: [HostedNode]
    package var statuses: [NodeStatus]
    package var faults: [ActiveFault]
    package var support: FaultSupport
    package var engine: String?
}

/// The body of `POST /console`.
enum GuestOrder: Codable, Sendable {
    case add(Fault, milliseconds: Int64?)
    case heal(Fault)
    case healAll
    case restart(MemberID)
}
