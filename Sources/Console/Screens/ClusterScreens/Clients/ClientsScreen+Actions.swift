import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension ClientsScreen {
    static let entries: [CatalogueEntry] = [
        .savePage(in: .clients, rank: 30, menu: 30),
        action(
            Verb.open, "open-program", "Show calls", "List the selected client's calls, or go to a call's key.",
            phrases: "trace requests", keys: [KeyPress(.enter)], in: .clients, hint: "calls", rank: 10, menu: 1,
            obstacle: \.programObstacle),
        action(
            ClientsVerb.keys, "program-keys", "Show this client's keys",
            "Browse the prefix that the selected client uses most.", keys: ["b"], in: .clients, hint: "its keys",
            rank: 22, menu: 2, obstacle: \.prefixObstacle),
        action(
            ClientsVerb.values, "program-values", "Show written values",
            "Show the values of the selected client's next puts.", keys: ["v"], in: .clients, hint: "values", rank: 23,
            menu: 3, obstacle: { $0.programObstacle ?? ($0.replay != nil ? "a recording has no values" : nil) },
            states: .toggle(
                \.state.showsValues, "values are", on: ("shown", ""), off: ("hidden", "hide written values"))),
        action(
            ClientsVerb.sort, "sort-programs", "Sort clients", "Sort the clients by the next column.", keys: ["s"],
            in: .clients, hint: "sort", rank: 24, menu: 4, obstacle: \.programObstacle),
        action(
            ClientsVerb.cut, "cut-program", "Isolate client",
            "Cut the selected client off from all nodes, or reconnect it.", keys: ["X"], in: .clients, hint: "isolate",
            rank: 11, menu: 5, group: .faults, changes: .selection, obstacle: \.faultObstacle,
            states: .toggle(
                { $0.isActive(.cut(nil)) }, "the client is", on: ("cut off", "block client"),
                off: ("connected", "reconnect client, unblock client"))),
        action(
            ClientsVerb.reset, "disconnect-program", "Reset connections",
            "Close the selected client's connections, so that it must reconnect.",
            phrases: "kick client, kill client connection", keys: ["D"], in: .clients, hint: "disconnect", rank: 12,
            menu: 6, group: .faults, changes: .selection, obstacle: \.resetObstacle),
        action(
            ClientsVerb.loseAnswer, "lose-answer", "Drop next response",
            "Apply the selected client's next write, but drop the response.", keys: ["L"], in: .clients,
            hint: "drop response", rank: 14, menu: 7, group: .faults, changes: .selection, obstacle: \.faultObstacle,
            states: .toggle(
                { $0.isActive(.loseAnswer) }, "its next response is", on: ("to be dropped", ""),
                off: ("to be delivered", "deliver next response"))),
        action(
            ClientsVerb.fault, "program-fault", "Delay or cut off client",
            "Delay the selected client's calls, or cut it off from one node.", keys: ["F"], in: .clients, hint: "fault",
            rank: 13, menu: 8, group: .faults, changes: .cluster, obstacle: \.faultObstacle),
        .copyRow(in: .outsideClients),
    ]

    var filterObstacle: Obstacle? { isOutside ? "nothing to filter here" : nil }

    private var programObstacle: Obstacle? { selected == nil ? "no program is listed" : nil }

    private var prefixObstacle: Obstacle? {
        guard let program = selected else { return programObstacle }
        return mostUsedPrefix(of: program) == nil ? "\(program.name) has not used any key" : nil
    }

    private var faultObstacle: Obstacle? {
        if let attachedObstacle { return attachedObstacle }
        guard let program = selected else { return programObstacle }
        if program.report.isConsole { return "the console must stay connected: select another program" }
        if program.report.summedPrograms > 0 { return "this row is the sum of several programs" }
        return state.list.obstacle(at: now)
    }

    private var resetObstacle: Obstacle? {
        faultObstacle ?? selected.flatMap { $0.report.connections == 0 ? "\($0.name) has no connection now" : nil }
    }
}
