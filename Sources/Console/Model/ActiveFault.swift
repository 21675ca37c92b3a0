@_exported import QuarterdeckFaults

/// An enabled fault.
public struct ActiveFault: Hashable, Codable, Sendable, Identifiable {
    /// Increases from 1 in a session.
    public var id: Int
    public var fault: Fault
    public var since: Moment
    /// When the fault ends by itself. nil: it lasts until a person heals it or the console ends.
    public var ends: Moment?
    /// "you", or the name of the scenario that enabled it.
    public var by: String

    public init(id: Int, fault: Fault, since: Moment, ends: Moment? = nil, by: String = "you") {
        self.id = id
        self.fault = fault
        self.since = since
        self.ends = ends
        self.by = by
    }
}
