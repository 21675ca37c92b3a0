import QuarterdeckScreenKit
import QuarterdeckWidgets

extension OverviewScreen {
    static let entries: [CatalogueEntry] =
        [
            action(
                Verb.open, "node-details", "Node details", "Show the status and metrics of the selected node.",
                phrases: "describe node, inspect node, node info, describe, node version, etcd version",
                keys: [KeyPress(.enter)], in: .overview, hint: "details", rank: 10, menu: 1),
            action(
                Verb.copyEndpoint, "copy-endpoint", "Copy endpoint",
                "Copy the selected node's client address to the clipboard.",
                phrases: "copy address, copy url, connect client, connection string, client endpoint, endpoint address",
                keys: ["y"],
                in: .overview, hint: "copy", rank: 58, menu: 9, group: .save,
                obstacle: { $0.selectedMember == nil ? "no node yet" : nil }),
            action(
                OverviewVerb.switchTable, "node-table", "Table or diagram",
                "Show the nodes as a table with their metrics, or as a diagram.", keys: ["t"], in: .overview,
                hint: "table  ", rank: 19, menu: 2, obstacle: \.tableObstacle,
                states: .toggle(
                    \.state.prefersTable, "the nodes are shown as", on: ("a table", "node table, list nodes"),
                    off: ("a diagram", "topology, draw cluster, cluster map, network graph"), isTitleNeutral: true)),
            stopScenarioAction(OverviewVerb.stopScenario, in: .overview, rank: 9, menu: 10),
            action(
                OverviewVerb.play, "replay-on-diagram", "Replay on the diagram",
                "Play the last election again slowly, with its timers and votes.", keys: ["p"], in: .overview,
                hint: "replay", rank: 13, menu: 12, group: .time, obstacle: \.playObstacle,
                states: .toggle(\.isAnimated, "it is", on: ("playing", ""), off: ("not playing", "stop diagram replay"))
            ),
            .workload(in: .overview, rank: 18, menu: 9), .savePage(in: .overview, rank: 30, menu: 30),
        ] + CatalogueEntry.nodeKeys(in: .overview, ranks: [11, 12, 15, 14, 16, 17], menu: 3)
}
