import QuarterdeckModel

/// The faults of a playground, in this process or in another one. Each call returns when it has taken effect, with a
/// short text for the person.
package protocol FaultControl: Sendable {
    /// - Parameter milliseconds: nil: until it is healed.
    func add(_ fault: Fault, milliseconds: Int64?, by: String) async throws -> String
    func heal(_ fault: Fault) async throws -> String
    func healAll() async throws -> String
    func restart(_ node: MemberID) async throws -> String
}
