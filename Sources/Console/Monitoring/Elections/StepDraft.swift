import Base
import QuarterdeckModel

/// A step of an election while its facts are collected. The same event of several nodes is one step.
struct StepDraft {
    enum Kind: Equatable {
        case request(MemberID, isPreVote: Bool)
        /// `refusal` is nil for a vote.
        case response(to: MemberID, isPreVote: Bool, refusal: String?)
        case following
        case other
    }

    var at: Moment
    var glyph: Unicode.Scalar
    var tone: EventTone
    var nodes: [MemberID]
    /// Gets the names of `nodes`.
    var text: (String) -> String
    var lastAt: Moment?
    var kind = Kind.other
    /// Replaces `text` in the summary.
    var summary: String?

    func step(_ text: String) -> Election.Step {
        var step = Election.Step(at: at, glyph: glyph, tone: tone, text: text)
        step.lastAt = lastAt
        return step
    }
}

extension [StepDraft] {
    /// The steps for the screen: a request for votes and its responses are one line. An ordinary election then has
    /// about six lines, whatever the number of nodes.
    func summary(_ names: NodeNames) -> [Election.Step] {
        var steps: [Election.Step] = []
        var requests: [(kind: StepDraft.Kind, line: Int)] = []
        for draft in self where draft.kind != .following {
            if case .response(let candidate, let isPreVote, let refusal) = draft.kind,
                let line = requests.last(where: { $0.kind == .request(candidate, isPreVote: isPreVote) })?.line
            {
                // A candidate always votes for itself.
                let voters = draft.nodes.filter { $0 != candidate }.map { names[$0] }.sorted()
                if voters.isEmpty { continue }
                let verb = (refusal != nil ? "refuse" : isPreVote ? "agree" : "vote") + (voters.count > 1 ? "" : "s")
                let clause = "; \(Format.list(voters)) \(verb)" + (refusal == nil && !isPreVote ? " for it" : "")
                steps[line].shortText = (steps[line].shortText ?? steps[line].text) + clause
                steps[line].text += clause + (refusal.map { ": \($0)" } ?? "")
                steps[line].lastAt = Swift.max(steps[line].lastAt ?? .distantPast, draft.lastAt ?? draft.at)
                continue
            }
            if case .request = draft.kind { requests.append((draft.kind, steps.count)) }
            let nodes = Format.list(draft.nodes.map { names[$0] }.sorted())
            steps.append(draft.step(draft.summary ?? draft.text(nodes)))
        }
        return steps
    }
}
