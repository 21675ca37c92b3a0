import Base

/// A fault between one program and the nodes of a playground.
public struct ClientFault: Hashable, Codable, Sendable {
    public enum Effect: Hashable, Codable, Sendable {
        /// Bytes wait in both directions, as when all packets are dropped. nil: all members.
        case cut(MemberID?)
        /// Each request and each answer takes half of this time longer.
        case delay(milliseconds: Int)
        /// Resets the connections that it has now.
        case reset
        /// Its next write is carried out, and its connection is reset in place of the answer.
        case loseAnswer
    }

    /// `ProgramReport.number`.
    public var program: Int
    /// The program's name, for texts.
    public var name: String
    public var effect: Effect

    public init(program: Int, name: String, _ effect: Effect) {
        self.program = program
        self.name = name
        self.effect = effect
    }
}
