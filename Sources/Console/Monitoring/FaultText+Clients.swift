import Base
import QuarterdeckLedger
import QuarterdeckModel

extension FaultText {
    static func text(_ fault: ClientFault, _ name: (MemberID) -> String) -> String {
        let program = fault.isRule ? programs(namedBy: fault.name) : Format.text(fault.name.utf8)
        return switch fault.effect {
        case .cut(let member): "\(program) cut off from \(member.map(name) ?? "all nodes")"
        case .delay(let milliseconds): "\(program) delayed by \(Format.period(milliseconds: Int64(milliseconds)))"
        case .reset: "\(program) disconnected"
        case .loseAnswer: "\(program) loses the answer to its next write"
        case .pause: "\(program) paused"
        }
    }

    /// The word of a rule, as the subject of a sentence.
    package static func programs(namedBy word: String) -> String {
        if word == ClientFault.everyProgram { return "every program" }
        return Int(word) == nil ? Format.text(word.utf8) : "process \(word)"
    }
}
