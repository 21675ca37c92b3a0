import QuarterdeckModel
import QuarterdeckWidgets

extension Verb {
    /// It acts on the node that the user has selected, if there is one.
    package var takesNode: Bool { [.kill, .restart, .pause, .isolate, .lead].contains(self) }
    /// Without `ignoringChoice`.
    package var nodeAct: Verb { if case .ignoringChoice(let verb) = self { verb } else { self } }

    package func isOne<Own: ScreenVerb>(of verbs: [Own]) -> Bool {
        guard case .own(let own) = self, let verb = own.verb as? Own else { return false }
        return verbs.contains(verb)
    }
}

/// The actions that several screens offer on the selected node or the whole cluster.
extension CatalogueEntry {
    /// `K S R P X L`, for each view that draws the nodes. In the menu they follow one another.
    /// - Parameter ranks: their places in the footer, in that order.
    package static func nodeKeys(in context: Context, ranks: [Int], menu: Int) -> [CatalogueEntry] {
        [
            Model.action(
                Verb.kill, "kill-node", "Kill node", "Kill the selected node, or else the leader, as SIGKILL does.",
                phrases: "sigkill, simulate node failure, take node down, kill-selected", keys: ["K"], in: context,
                hint: "kill   ", rank: ranks[0], menu: menu, group: .faults, changes: .selection,
                obstacle: { $0.obstacle(toActOnNodes: .kill) }),
            .slowMotion(in: context, rank: ranks[1], menu: menu + 5),
            Model.action(
                Verb.restart, "restart-node", "Restart node",
                "Restart the selected node, or else start all nodes that are down.",
                phrases: "reboot node, bounce node", keys: ["R"], in: context, hint: "restart   ", rank: ranks[2],
                menu: menu + 1, group: .faults, changes: .selection, obstacle: { $0.obstacle(toActOnNodes: .restart) }),
            Model.action(
                Verb.pause, "pause-node", "Pause node",
                "Pause the selected node, or else the leader, as SIGSTOP does, or resume.", keys: ["P"],
                in: context, hint: "pause    ", rank: ranks[3], menu: menu + 2, group: .faults, changes: .selection,
                obstacle: { $0.obstacle(toActOnNodes: .pause) },
                states: .toggle(
                    { $0.targets(of: .pause).contains(where: \.isPaused) }, "the node is",
                    on: ("paused", "freeze node, hang node, sigstop, suspend node"), off: ("not paused", "sigcont"))),
            Model.action(
                Verb.isolate, "isolate-node", "Isolate node",
                "Cut the selected node, or else the leader, off its peers, or reconnect.", keys: ["X"],
                in: context, hint: "isolate   ", rank: ranks[4], menu: menu + 3, group: .faults, changes: .selection,
                obstacle: { $0.obstacle(toActOnNodes: .isolate) },
                states: .toggle(
                    { $0.targets(of: .isolate).contains(where: \.isCutOff) }, "the node is",
                    on: ("isolated", "disconnect node, unplug node, cut off node"), off: ("connected", "rejoin node"))),
            .makeLeader(in: context, rank: ranks[5], menu: menu + 4),
        ]
    }

    package static func makeLeader(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        let fallback: String = context.screen == .members ? "" : ", or else to the best follower"
        return Model.action(
            Verb.lead, "lead-here", "Make leader", "Transfer leadership to the selected node\(fallback).",
            phrases: "make node leader, promote to leader", keys: ["L"], in: context,
            hint: context.screen == .members ? "make leader" : "lead   ", rank: rank, menu: menu, group: .faults,
            changes: .selection, obstacle: { $0.obstacle(toActOnNodes: .lead) })
    }

    package static func workload(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        Model.action(
            Verb.workload, "workload", "Toggle workload", "Start or stop test traffic (reads and writes).", keys: ["W"],
            in: context, hint: "workload", rank: rank, menu: menu, group: .traffic, changes: .cluster,
            obstacle: \.workloadObstacle,
            states: .toggle(
                \.workload.isOn, "it is", on: ("on", "start workload, generate load, generate traffic, start load, load test, stress test, " + "benchmark"),
                off: ("off", "stop workload, stop load, stop traffic"), isTitleNeutral: true))
    }
}
