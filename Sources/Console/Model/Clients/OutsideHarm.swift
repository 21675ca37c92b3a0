import Base

/// The harm to clients that the members' metrics and logs prove. Every figure is a lower bound.
package struct OutsideHarm: Hashable, Codable, Sendable {
    /// A member that neither served its clients nor closed their connections.
    package struct Hang: Hashable, Codable, Sendable {
        package var member: String
        @InMicroseconds package var length: TimeSpan
        package var isOver: Bool

        package init(member: String, length: TimeSpan, isOver: Bool) {
            self.member = member
            self.length = length
            self.isOver = isOver
        }

        package var lengthText: String { Format.age(length) + (isOver ? "" : " so far") }
    }

    package var failedProposals: Int = 0
    package var failedCalls: Int = 0
    /// The longest call that a member has logged.
    @InMicroseconds package var slowestCall: TimeSpan = .zero
    package var hangs: [Hang] = []

    package init() {}

    /// `a call took 7,000 ms, and 1 proposal failed`. nil: the members report no harm.
    package var proof: String? {
        let counts: [(Int, String)] = [(failedCalls, "call"), (failedProposals, "proposal")]
        let facts: [String] =
            (slowestCall > .zero ? ["a call took \(Format.span(slowestCall))"] : [])
            + counts.filter { $0.0 > 0 }.map { "\(Format.plural(Int64($0), $1)) failed" }
        return facts.isEmpty ? nil : Format.list(facts)
    }

    package var hasHarm: Bool { proof != nil || !hangs.isEmpty }

    package var hangSentences: [String] {
        hangs.map { "Calls sent to \($0.member) may have waited for its whole absence, \($0.lengthText)." }
    }

    /// For a headline below the cluster's own figure, from the longest to the shortest.
    package var texts: [String] {
        let bound: String = "Clients may have waited longer"
        let proven: String = proof.map { "\(bound): \($0)." } ?? "\(bound): the members do not report their calls."
        guard let hang = hangs.max(by: { $0.length < $1.length }) else { return [proven, bound + "."] }
        let whole: String = hangSentences.joined(separator: " ")
        let brief: String = "Calls sent to \(hang.member) may have waited \(hang.lengthText)."
        return (proof.map { ["\(whole) At least \($0)."] } ?? []) + [whole, brief]
    }
}
