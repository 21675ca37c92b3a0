import QuarterdeckModel
import QuarterdeckWidgets

extension Claim {
    /// The mark shows the state without colours, too.
    package var mark: Span {
        switch state {
        case .holds: Span("✓ ", .ok, .bold)
        case .fails: Span("✕ ", .bad, .bold)
        case .notChecked: Span("? ", .warn, .bold)
        }
    }

    var stateText: String { state == .notChecked ? "not checked" : state == .holds ? "passed" : "failed" }
}

// The claims, in the panel of problems.
extension MembersScreen {
    private static let titleColumns = 16

    /// A row for each claim, with its evidence and age.
    /// - Parameter isBrief: the problems need the room, so the claims that hold share one row.
    func claimLines(width: Int, isBrief: Bool) -> [BenchLine] {
        let claims = health.claims
        guard !isBrief else {
            let holding = claims.count { $0.state == .holds }
            let failing = claims.count { $0.state == .fails }
            let counts = [(holding, "passed"), (failing, "failed")]
            let text = (counts + [(claims.count - holding - failing, "not checked")]).filter { $0.0 > 0 }
            let summary = "health checks: " + text.map { "\($0) \($1)" }.joined(separator: ", ")
            return [
                BenchLine(
                    [Span("  "), Span(summary, .dim)], right: [Span("c", .key, .bold), Span(" shows them", .dim)])
            ]
        }
        return claims.map { claim in
            let age = Format.age(now.since(claim.at))
            let text = (claim.state == .notChecked ? "not checked: " : "") + claim.evidence
            let room = width - Self.titleColumns - age.cellWidth - 2
            let spans = [
                claim.mark, Span(claim.kind.title.padded(Self.titleColumns), .text),
                Span(Format.fitted(text, room), claim.state == .holds ? .dim : .text),
            ]
            return BenchLine(spans, right: [Span(age, .dim)])
        }
    }
}

extension Guide {
    /// All claims with their whole evidence, as they were when the page was opened.
    init(claims health: Health) {
        let parts = health.claims.flatMap { claim -> [Part] in
            let age = Format.age(health.at.since(claim.at))
            return [
                .heading("\(claim.mark.text)\(claim.kind.title): \(claim.stateText), \(age) ago"),
                .text(claim.evidence),
            ]
        }
        let names = Format.list(health.mayFail, "or")
        let outlook =
            health.mayFail.isEmpty
            ? "It is not certain that writes survive a failure." : "Writes continue if the failed member is \(names)."
        self.init("Health checks", parts + [.heading("If one member fails"), .text(outlook)])
    }
}
