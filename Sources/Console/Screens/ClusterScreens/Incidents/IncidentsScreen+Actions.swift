import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension IncidentsScreen {
    static let entries: [CatalogueEntry] = [
        action(
            Verb.open, "show-incident", "Replay incident", "Show the cluster as it was during the selected incident.",
            keys: [KeyPress(.enter)], in: .incidents, hint: "replay", rank: 10, menu: 1, obstacle: \.incidentObstacle),
        action(
            IncidentsVerb.copy, "copy-report", "Copy report",
            "Copy the incident's report to the clipboard, as Markdown.", keys: ["y"], in: .incidents, hint: "copy",
            rank: 20, menu: 3, group: .save, obstacle: { $0.report == nil ? "there is no report yet" : nil }),
        .savePage(in: .incidents, rank: 21, menu: 2),
    ]

    private var incidentObstacle: Obstacle? {
        if case .moment? = state.list.selected { nil } else { "no incident is selected" }
    }
}
