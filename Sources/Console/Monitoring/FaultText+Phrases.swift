import Base
import QuarterdeckLedger
import QuarterdeckModel

extension FaultText {
    /// The phrase of the fault grammar that switches this fault on.
    /// - Parameter name: returns the word for a node.
    package static func phrase(_ fault: Fault, _ name: (MemberID) -> String) -> String {
        switch fault {
        case .kill(let node): "kill \(name(node))"
        case .stop(let node): "stop \(name(node))"
        case .pause(let node): "pause \(name(node))"
        case .tornTail(let node): "tear \(name(node))"
        case .cut(let from, let to): "cut \(name(from)) -> \(name(to))"
        case .isolate(let node): "isolate \(name(node))"
        case .partition(let groups):
            "partition " + groups.map { $0.map(name).joined(separator: " ") }.joined(separator: " | ")
        case .wire(let from, let to, let wire):
            "wire \(from.map(name) ?? "all") -> \(to.map(name) ?? "all") " + phrase(wire)
        case .disk(let node, .slow(let milliseconds)): "disk \(name(node)) slow \(milliseconds)ms"
        case .disk(let node, let disk): "disk \(name(node)) \(disk)"
        case .clock(let node, .jump(let milliseconds)):
            "clock \(name(node)) jump \(milliseconds < 0 ? "" : "+")\(milliseconds)ms"
        case .clock(let node, .drift(let rate)): "clock \(name(node)) drift \(rate)ppm"
        case .client(let fault): phrase(fault, name)
        case .data(let fault): phrase(fault)
        }
    }

    private static func phrase(_ wire: WireFault) -> String {
        let figures: [(word: String, value: Double, unit: String)] = [
            ("delay", wire.delayMilliseconds, "ms"), ("jitter", wire.jitterMilliseconds, "ms"),
            ("loss", wire.lossPercent, "%"), ("duplicate", wire.duplicatePercent, "%"),
        ]
        let words: [String] =
            figures.filter { $0.value > 0 }.map { "\($0.word) \(number($0.value))\($0.unit)" }
            + (wire.bytesPerSecond.map { ["rate \($0)"] } ?? [])
        return words.isEmpty ? "delay 0ms" : words.joined(separator: " ")
    }

    private static func phrase(_ fault: ClientFault, _ name: (MemberID) -> String) -> String {
        let program: String = word(forProgram: fault.name)
        return switch fault.effect {
        case .cut(let member): "cut client \(program)" + (member.map { " from \(name($0))" } ?? "")
        case .delay(let milliseconds): "delay client \(program) \(milliseconds)ms"
        case .reset: "reset client \(program)"
        case .loseAnswer: "lose answer \(program)"
        case .pause: "pause client \(program)"
        }
    }

    private static func phrase(_ fault: DataFault) -> String {
        switch fault {
        case .compaction: "compact history"
        case .leaseExpiry(let program): "expire leases of \(word(forProgram: program))"
        case .tokenExpiry: "expire tokens"
        case .fullQuota: "fill quota"
        case .stolenLock(let name): "steal lock \(name)"
        case .snapshot: "save snapshot"
        case .restore: "restore snapshot"
        case .reset: "reset data"
        case .resetPoint: "save data"
        }
    }

    /// `all` stands for a process ID, which differs in the next run, and for a name that the grammar would split.
    private static func word(forProgram name: String) -> String {
        let first: String = String(name.prefix { $0 != " " })
        let isWord: Bool = FaultGrammar.words(of: first) == [first]
        return isWord && Int(first) == nil && first != "for" ? first : ClientFault.everyProgram
    }
}
