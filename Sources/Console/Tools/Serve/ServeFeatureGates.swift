import QuarterdeckModel
import QuarterdeckSystem

// `--feature-gates` of etcd 3.6 and 3.7: what had been experimental flags, as Name=true,Name=false. Each gate is the flag that it was.
extension ServeSettings {
    /// Gates of etcd's that open nothing here.
    private static let others: Set<String> = ["AllAlpha", "AllBeta", "SetMemberLocalAddr", "FastLeaseKeepAlive", "PriorityRequest"]

    mutating func openGates() throws(CommandFailure) {
        for part in list("feature-gates") {
            func wrong(_ what: String) -> CommandFailure { CommandFailure(description: "--feature-gates \(part): \(what)", status: 64) }
            let words = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard words.count == 2, let isOpen = ServeFlag.truth(words[1]) else { throw wrong("expected Name=true or Name=false") }
            if let name = ReleaseFlags.gates[words[0]] {
                guard !isGiven(name) else { throw wrong("--\(name) says the same: give one of the two") }
                set(name, "\(isOpen)")
                if isOpen, case .idle(let reason) = ServeFlags.flag(name).standing { warn("--feature-gates \(part) has no effect: \(reason)") }
            } else {
                guard ServeSettings.others.contains(words[0]) else { throw wrong("there is no such feature") }
                warn("--feature-gates \(part) has no effect here")
            }
        }
    }
}
