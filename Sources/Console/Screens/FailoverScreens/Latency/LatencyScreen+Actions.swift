import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension LatencyScreen {
    static let entries: [CatalogueEntry] = [
        action(
            LatencyVerb.source, "latency-source", "Choose metric",
            "Choose what to chart: request, disk or network latency.", keys: ["m"], in: .latency, hint: "metric",
            rank: 10, menu: 3),
        action(
            LatencyVerb.narrowerWindow, "shorter-window", "Shorter time range",
            "Chart a shorter time: 1 hour, or 15, 5 or 1 minutes.", keys: ["<"], in: .latency, hint: "> range",
            rank: 13, menu: 5, obstacle: { $0.state.choices.window == 0 ? "a minute is the shortest" : nil }),
        action(
            LatencyVerb.widerWindow, "longer-window", "Longer time range",
            "Chart a longer time: 1, 5 or 15 minutes, or 1 hour.", keys: [">"], in: .latency, menu: 6,
            obstacle: {
                $0.state.choices.window == LatencyState.windows.count - 1 ? "an hour is all that is kept" : nil
            }),
        action(
            LatencyVerb.nextNode, "latency-node", "Chart next node",
            "Show the latency of the next node, and after the last one of all.", keys: [")"], in: .latency,
            hint: "node", rank: 14, menu: 7, obstacle: \.emptyClusterObstacle),
        action(
            Verb.workloadSettings, "workload-settings", "Workload settings",
            "Set the workload's rates, keys, value sizes and target nodes.",
            phrases: "write rate, configure workload, change load", keys: ["e"], in: .latency, hint: "settings",
            rank: 12, menu: 2, group: .traffic),
        action(
            LatencyVerb.exportCSV, "export-latency", "Export metrics",
            "Save all metrics of the last hour to a CSV file.", phrases: "csv", keys: ["o"], in: .latency,
            hint: "export", rank: 20, menu: 11, group: .save,
            obstacle: { $0.latency.series.isEmpty ? "no metrics to export yet" : nil }),
        action(
            Verb.open, "open-slow-key", "Open details",
            "Show a program's calls or a slow call's key, or enlarge the chart.",
            keys: [KeyPress(.enter)], in: .latency, hint: "open", rank: 30, menu: 4),
        .workload(in: .latency, rank: 11, menu: 1),
    ]
}
