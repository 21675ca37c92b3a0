import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension ChaosScreen {
    static let entries: [CatalogueEntry] =
        [
            action(
                Verb.open, "choose", "Set up fault", "Choose a fault and its duration, or show a node's details.",
                phrases: "add fault, inject fault", keys: [KeyPress(.enter)], in: .chaosTargets, hint: "set up",
                rank: 10,
                menu: 7, group: .faults, obstacle: \.attachedObstacle),
            action(
                ChaosVerb.act(.stop), "stop-node", "Stop node",
                "Stop the selected node gracefully. A leader hands over first.",
                phrases: "shut down node, shutdown node, sigterm, graceful stop", keys: ["E"], in: .chaos, hint: "stop",
                rank: 31, menu: 13,
                group: .faults, changes: .selection, obstacle: { $0.obstacle(toAct: .stop) }),
            action(
                ChaosVerb.cut, "cut", "Cut link",
                "Cut the selected link one way, or choose links to cut. Again: reconnect.",
                keys: ["O"], in: .chaos, hint: "cut link", rank: 24, menu: 9, group: .faults, changes: .selection,
                obstacle: \.cutObstacle,
                states: .toggle(
                    \.isTargetCut, "it is", on: ("cut", "block traffic, one way partition"),
                    off: ("connected", "reconnect link"))),
            action(
                ChaosVerb.act(.flaky), "flaky-link", "Degrade link",
                "Add delay, jitter, packet loss or a bandwidth limit to a link.",
                phrases: "add latency, inject latency, network delay, add network latency, packet loss, drop packets",
                "slow network, throttle bandwidth, jitter, flaky network", keys: ["F"], in: .chaos,
                hint: "degrade link",
                shortHint: "degrade", rank: 17, menu: 10, group: .faults, changes: .cluster,
                obstacle: { $0.obstacle(toAct: .flaky) }),
            action(
                ChaosVerb.act(.disk), "disk-fault", "Disk fault", "Make a node's disk slow, stuck, full or broken.",
                phrases: "disk failure, io error, fill disk, simulate slow disk", keys: ["I"], in: .chaos, hint: "disk",
                rank: 18, menu: 11, group: .faults, changes: .cluster, obstacle: { $0.obstacle(toAct: .disk) }),
            action(
                ChaosVerb.act(.clock), "clock-fault", "Clock fault", "Make a node's clock jump or drift.",
                phrases: "clock skew, time skew", keys: ["C"], in: .chaos, hint: "clock", rank: 19, menu: 12,
                group: .faults,
                changes: .cluster, obstacle: { $0.obstacle(toAct: .clock) }),
            action(
                ChaosVerb.act(.groups), "break-up", "Partition network",
                "Split the nodes into groups that cannot reach each other.",
                phrases: "partition, split brain, netsplit, split network, split cluster, simulate network partition",
                keys: ["B"], in: .chaos, hint: "partition", rank: 20, menu: 8, group: .faults, changes: .cluster,
                obstacle: { $0.obstacle(toAct: .groups) }),
            action(
                ChaosVerb.act(.tear), "tear-log", "Power failure",
                "Kill the selected node, and leave its last log record half written.",
                phrases: "torn write, corrupt wal, power loss", keys: ["T"], in: .chaos, hint: "power failure",
                rank: 32,
                menu: 14, group: .faults, changes: .selection, obstacle: { $0.obstacle(toAct: .tear) }),
            action(
                ChaosVerb.heal, "heal-fault", "Heal selected fault",
                "End the selected fault, or the newest one of the node or link.", keys: ["D", KeyPress(.delete)],
                in: .chaosTargets, hint: "heal", rank: 21, menu: 15, group: .faults, changes: .cluster,
                obstacle: \.selectedFaultObstacle),
            action(
                Verb.open, "look-at-scenario", "Show scenario",
                "List the steps of the selected scenario, and offer to run it.", phrases: "scenarios",
                keys: [KeyPress(.enter)], in: .scenarios, hint: "steps", rank: 10, menu: 18, group: .faults,
                obstacle: \.attachedObstacle),
            action(
                ChaosVerb.runScenario, "run-scenario", "Run scenario",
                "Run the selected scenario: a scripted series of faults.", keys: [], in: .scenarios,
                menu: 17, group: .faults, changes: .selection, obstacle: \.scenarioObstacle),
            stopScenarioAction(
                ChaosVerb.stopScenario, in: .scenarios, hint: "stop", rank: 13, menu: 19, obstacle: \.attachedObstacle),
            .workload(in: .chaos, rank: 23, menu: 6), .savePage(in: .chaos, rank: 30, menu: 30),
        ] + CatalogueEntry.nodeKeys(in: .chaos, ranks: [13, 16, 15, 14, 14, 16], menu: 0)

    var scenarioObstacle: Obstacle? {
        if let obstacle = readOnlyObstacle ?? attachedObstacle { return obstacle }
        if let running = runningScenario { return Obstacle("\(running.name) runs: D stops it", keys: ["D"]) }
        guard let scenario = selectedScenario else { return "no scenario was found" }
        return scenario.obstacle.map { Obstacle($0) } ?? state.scenarios.obstacle(at: now)
    }

    private func obstacle(toAct act: FaultAct) -> Obstacle? {
        if let attachedObstacle { return attachedObstacle }
        if let reason = reason(against: act) { return Obstacle(reason, .lasting) }
        guard let node = chaosTarget?.node else { return "no node yet" }
        return act == .stop || act == .tear ? obstacle(ifDown: node) : nil
    }

    private var cutObstacle: Obstacle? {
        if let attachedObstacle { return attachedObstacle }
        guard let target = chaosTarget else { return "no node yet" }
        return target.peer == nil ? obstacle(toAct: .cut) : obstacle(to: FaultKind.cut)
    }

    private var selectedFaultObstacle: Obstacle? {
        if let attachedObstacle { return attachedObstacle }
        if faultToHeal != nil { return panel == .activeFaults ? state.active.obstacle(at: now) : nil }
        return panel == .activeFaults || faults.isEmpty ? "no active fault" : "no fault on \(chaosTargetText)"
    }
}
