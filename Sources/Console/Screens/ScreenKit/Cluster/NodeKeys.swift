import QuarterdeckModel
import QuarterdeckWidgets

extension Verb {
    /// It acts on the selected node.
    package var takesNode: Bool { [.kill, .restart, .pause, .isolate, .lead].contains(self) }

    package func isOne<Own: ScreenVerb>(of verbs: [Own]) -> Bool {
        guard case .own(let own) = self, let verb = own.verb as? Own else { return false }
        return verbs.contains(verb)
    }
}

/// The actions that several screens offer on the selected node or the whole cluster.
extension CatalogueEntry {
    package static func killNode(_ verb: some ActionVerb = Verb.kill, alias: String? = nil, key: KeyPress = "K", hint: String? = "kill", in context: Context, rank: Int, menu: Int)
        -> CatalogueEntry
    {
        Model.action(
            verb, "kill-node", alias: alias, "Kill node", "Kill the selected node without warning, as SIGKILL does.",
            phrases: "sigkill, simulate node failure, take node down", keys: [key], in: context, hint: hint, rank: rank,
            menu: menu, group: .faults, changes: .selection,
            obstacle: { $0.obstacle(to: .kill, on: $0.selectedMember) })
    }

    package static func restartNode(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        Model.action(
            Verb.restart, "restart-node", "Restart node", "Stop the selected node if it runs, and start it again.",
            phrases: "reboot node, bounce node", keys: ["R"], in: context, hint: "restart", rank: rank, menu: menu,
            group: .faults, changes: .selection, obstacle: { $0.obstacle(toRestarting: $0.selectedMember) })
    }

    package static func pauseNode(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        Model.action(
            Verb.pause, "pause-node", "Pause node", "Pause the selected node, as SIGSTOP does, or resume it.",
            keys: ["P"], in: context, hint: "pause", rank: rank, menu: menu, group: .faults, changes: .selection,
            obstacle: { $0.obstacle(to: .pause, on: $0.selectedMember) },
            states: .toggle({ $0.selectedMember?.isPaused == true }, "the node is", on: ("paused", "freeze node, hang node, sigstop, suspend node"), off: ("not paused", "sigcont"))
        )
    }

    package static func isolateNode(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        Model.action(
            Verb.isolate, "isolate-node", "Isolate node", "Cut the selected node off from its peers, or reconnect it.",
            keys: ["X"], in: context, hint: "isolate", rank: rank, menu: menu, group: .faults, changes: .selection,
            obstacle: { $0.obstacle(to: .isolate, on: $0.selectedMember) },
            states: .toggle(
                { $0.selectedMember?.isCutOff == true }, "the node is",
                on: ("isolated", "disconnect node, unplug node, cut off node"), off: ("connected", "rejoin node")))
    }

    package static func makeLeader(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        Model.action(
            Verb.lead, "lead-here", "Make leader", "Transfer leadership to the selected node.",
            phrases: "make node leader, promote to leader", keys: ["L"], in: context, hint: "make leader", rank: rank,
            menu: menu, group: .faults, changes: .selection,
            obstacle: { $0.obstacle(toMakingLeader: $0.selectedMember) })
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

    package static func workloadSettings(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        Model.action(
            Verb.workloadSettings, "workload-settings", "Workload settings",
            "Set the workload's rates, keys, value sizes and target nodes.",
            phrases: "write rate, configure workload, change load", keys: ["e"], in: context, hint: "settings",
            rank: rank, menu: menu, group: .traffic)
    }
}
