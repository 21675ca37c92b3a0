import QuarterdeckWidgets

extension CatalogueEntry {
    /// The acts that several screens offer on the selected node or the whole cluster: same name, same key.
    package static func onNode(_ verb: Verb, _ context: Context, rank: Int) -> CatalogueEntry {
        let (name, key, hint, help): (String, Character, String, String) =
            switch verb {
            case .kill: ("kill-node", "K", "kill", "kill the node: nothing flushed, links dropped")
            case .restart: ("restart-node", "R", "restart", "stop the node if it runs, and start it again")
            case .pause: ("pause-node", "P", "pause", "pause the node, or let it run on")
            case .isolate: ("isolate-node", "X", "isolate", "isolate the node, or reconnect it")
            case .lead: ("lead-here", "L", "lead here", "hand leadership to this node")
            case .workload: ("workload", "W", "workload", "switch the built-in workload on or off")
            case .healAll: ("heal-all", "H", "heal all", "end every fault and restart down nodes")
            default: preconditionFailure("not an act on a node: \(verb)")
            }
        return CatalogueEntry(verb: verb, name: name, context: context, keys: [KeyPress(key)], hint: hint, help: help, rank: rank, changes: true, section: .cluster)
    }

    package static func workloadSettings(_ context: Context, rank: Int) -> CatalogueEntry {
        CatalogueEntry(.workloadSettings, "workload-settings", context, "e", "settings", "rates, keys, sizes and targets of the workload", rank: rank)
    }
}
