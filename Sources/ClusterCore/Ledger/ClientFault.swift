import Base

/// A fault between programs and the nodes of a playground. It applies to one row of the ledger, or it is a rule for
/// all processes that a word names, also later ones.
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
        /// Its bytes wait as in a cut, and a playground stops its process.
        case pause
    }

    /// The word of a rule for every program.
    package static let everyProgram = "all"

    /// `ProgramReport.number`. 0: the fault is a rule.
    public var program: Int
    /// The program's name, for texts. For a rule: a name, a process ID, or `all`.
    public var name: String
    public var effect: Effect

    public init(program: Int, name: String, _ effect: Effect) {
        self.program = program
        self.name = name
        self.effect = effect
    }

    package init(rule word: String, _ effect: Effect) { self.init(program: 0, name: word, effect) }

    package var isRule: Bool { program == 0 }

    /// - Parameter row: the number of the program in the ledger. nil: it has none yet.
    package func covers(_ identity: ProgramIdentity, row: Int?) -> Bool {
        guard isRule else { return program == row }
        if identity.library.hasPrefix(ProgramIdentity.consoleLibrary) { return false }
        if name == Self.everyProgram || name == identity.word { return true }
        return identity.process != 0 && name == String(identity.process)
    }

    package func covers(_ report: ProgramReport) -> Bool {
        !report.isConsole && covers(report.identity, row: report.number)
    }
}

extension ProgramIdentity {
    /// The `user-agent` of every console begins with this.
    package static let consoleLibrary = "quarterdeck-console/"

    /// The word by which a phrase names it.
    package var word: String { name.isEmpty ? address : name }
}
