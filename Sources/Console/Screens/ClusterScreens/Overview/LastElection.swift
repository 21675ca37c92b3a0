import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Tells a failover on the Overview.
extension OverviewScreen {
    /// After this time, the events have the place of an election again.
    private static let shownTime = TimeSpan.minutes(2)
    /// The headline reports the election for this time.
    private static let toldMilliseconds: Int64 = 30_000

    var recentElection: Election? {
        guard let election = elections.pending ?? elections.elections.last, election.cause != .firstLeader else {
            return nil
        }
        return election.electedAt == nil || now.since(election.end) < Self.shownTime ? election : nil
    }

    /// The event of the last change of the leader.
    var failoverLine: Sentence.Line? {
        guard recentElection?.electedAt != nil,
            let event = events.suffix(32).last(where: { if case .elected = $0.kind { true } else { false } }),
            now - event.at < Self.toldMilliseconds
        else { return nil }
        let text = EventText(event)
        return Sentence.Line(tone: .neutral, texts: [text.long, text.brief, text.short])
    }

    func drawElection(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let election = recentElection else { return }
        let age = Span(election.electedAt == nil ? "now" : age(of: election), .dim)
        let title = ViewID.elections.panelTitle
        let inside = canvas.panel(rect, isFocused: panel == .election, title: title, right: [age])
        let steps = elections.summary(of: election)
        // The first step is the cause, and the last ones are the result.
        let shown = steps.count <= inside.rows ? steps : Array(steps.prefix(1) + steps.suffix(max(0, inside.rows - 1)))
        canvas.list(stepTable(shown, of: election, wrappedIn: inside), ListCursor(isPage: true), inside)
    }

    private func age(of election: Election) -> String {
        Format.age(now.since(election.end)) + " ago"
    }
}
