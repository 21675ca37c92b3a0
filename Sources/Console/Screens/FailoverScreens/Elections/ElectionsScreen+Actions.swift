import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension ElectionsScreen {
    static let entries: [CatalogueEntry] =
        [
            action(
                ElectionsVerb.earlier, "earlier-election", "Previous election",
                "Show the previous election on the timeline.", phrases: "last election", keys: ["("], in: .elections,
                hint: ") election", rank: 14, menu: 9,
                obstacle: { $0.elections.elections.isEmpty ? "no election was seen yet" : nil }),
            action(
                ElectionsVerb.later, "later-election", "Next election",
                "Show the next election, or the present after the last one.", keys: [")"], in: .elections, rank: 12,
                menu: 10, obstacle: { $0.elections.elections.isEmpty ? "no election was seen yet" : nil }),
            action(
                ElectionsVerb.zoomIn, "zoom-in", "Zoom in", "Show a shorter time on the timeline.", keys: ["<"],
                in: .elections, hint: "> zoom", rank: 19, menu: 21,
                obstacle: { $0.state.zoom == 0 ? "fully zoomed in" : nil }),
            action(
                ElectionsVerb.zoomOut, "zoom-out", "Zoom out", "Show a longer time on the timeline.", keys: [">"],
                in: .elections, rank: 14, menu: 22,
                obstacle: { $0.state.zoom == ElectionsState.zooms.count - 1 ? "fully zoomed out" : nil }),
            action(
                ElectionsVerb.hold, "hold-timeline", "Freeze timeline",
                "Stop the timeline from scrolling, or follow the present again.", keys: [" "], in: .elections,
                hint: "freeze", rank: 24, menu: 23,
                states: .toggle(
                    { $0.state.right != nil }, "the timeline is", on: ("frozen", ""),
                    off: ("running", "unfreeze timeline"))
            ),
            .savePage(in: .elections, rank: 25, menu: 24),
            action(
                ElectionsVerb.record, "record", "Record session",
                "Start or stop recording to a file, for quarterdeck replay.", keys: ["r"], in: .elections,
                hint: "record",
                rank: 25, menu: 25, group: .save, obstacle: { $0.replay != nil ? "this is a recording" : nil },
                states: .toggle(
                    { $0.recordingPath != nil }, "the recording is", on: ("on", "start recording"),
                    off: ("off", "stop recording"))),
            action(
                Verb.ignoringChoice(.kill), "kill-leader", "Kill leader",
                "Kill the leader, whichever node is selected.",
                phrases: "trigger failover, force failover, simulate failover, leader failure, force election",
                "trigger election", keys: [], in: .elections, group: .faults, changes: .cluster,
                obstacle: { $0.obstacle(toActOnNodes: .ignoringChoice(.kill)) }),
            action(
                Verb.ignoringChoice(.restart), "restart-down", "Start dead nodes", "Start all nodes that are down.",
                phrases: "start node, revive node, bring node back, restart dead node, bring node up", keys: [],
                in: .elections, group: .faults, changes: .cluster,
                obstacle: { $0.obstacle(toActOnNodes: .ignoringChoice(.restart)) }),
            action(
                Verb.ignoringChoice(.pause), "pause-leader", "Pause leader",
                "Pause the leader, whichever node is selected.", keys: [], in: .elections, group: .faults,
                changes: .cluster, obstacle: { $0.obstacle(toActOnNodes: .ignoringChoice(.pause)) },
                states: .toggle(
                    { $0.cluster.members.contains(where: \.isPaused) }, "a node is",
                    on: ("paused", "freeze leader, hang leader"), off: ("not paused", "resume leader"))),
            action(
                Verb.ignoringChoice(.isolate), "cut-off-leader", "Isolate leader",
                "Cut the leader off from its peers, whichever node is selected.", keys: [], in: .elections,
                group: .faults, changes: .cluster, obstacle: { $0.obstacle(toActOnNodes: .ignoringChoice(.isolate)) },
                states: .toggle(
                    { $0.cluster.members.contains(where: \.isCutOff) }, "a node is",
                    on: ("isolated", "partition leader, disconnect leader"),
                    off: ("not isolated", "reconnect leader"))),
            action(
                Verb.ignoringChoice(.lead), "move-leader", "Transfer leadership",
                "Hand leadership over to the most up-to-date follower.",
                phrases: "transfer leader, change leader, step down, switchover, hand over, switch leader", keys: [],
                in: .elections, group: .faults, changes: .cluster,
                obstacle: { $0.obstacle(toActOnNodes: .ignoringChoice(.lead)) }),
            action(
                ElectionsVerb.canary, "canary", "Toggle test writes",
                "Start or stop small writes that measure an outage.",
                keys: ["C"], in: .elections, hint: "test writes", rank: 18, menu: 11, group: .traffic,
                changes: .cluster,
                obstacle: \.emptyClusterObstacle,
                states: .toggle(
                    \.isCanaryOn, "they are",
                    on: ("on", "start test writes, start canary, measure downtime, measure outage"),
                    off: ("off", "stop test writes, stop canary"), isTitleNeutral: true)),
            action(
                Verb.open, "open-entry", "Open log entry",
                "Show an entry of the node's Raft log, or the selected election.", phrases: "raft log",
                keys: [KeyPress(.enter)], in: .elections, menu: 18),
            action(
                ElectionsVerb.play, "play-election", "Replay election",
                "Play the selected election again, step by step.",
                keys: ["p"], in: .elections, hint: "play", rank: 12, menu: 8, group: .time, obstacle: \.playObstacle,
                states: .toggle(
                    \.isAnimated, "it is", on: ("playing", "replay last election, replay failover"),
                    off: ("not playing", "stop election replay"))),
            action(
                ElectionsVerb.holdTime, "hold-time", "Hold time", "Stop the nodes' clocks, or let them run again.",
                keys: ["F"], in: .elections, hint: "hold time", rank: 27, menu: 13, group: .time, changes: .cluster,
                obstacle: \.timeObstacle,
                states: .toggle(
                    \.isHeld, "the time is", on: ("held", "freeze time, pause time, stop time"),
                    off: ("running", "resume time"))),
            action(
                ElectionsVerb.stepTime, "step-time", "Step to next message",
                "Advance the nodes' clocks to the next Raft message, and hold them.", phrases: "single step, step",
                keys: ["A"], in: .elections, rank: 28, menu: 14, group: .time, changes: .cluster,
                obstacle: \.timeObstacle),
            action(
                ElectionsVerb.dropMessage, "drop-message", "Drop message",
                "Drop the selected Raft message before it arrives.", keys: ["D"], in: .elections, rank: 29, menu: 16,
                group: .time,
                changes: .selection, obstacle: \.dropObstacle),
            action(
                ElectionsVerb.fireTimer, "fire-timer", "Fire election timer",
                "Make the selected node's election timer run out now.", phrases: "campaign", keys: ["T"],
                in: .elections,
                rank: 29, menu: 15, group: .time, changes: .selection, obstacle: \.timerObstacle),
            action(
                ElectionsVerb.writeEntry, "write-entry", "Write log entry",
                "Send one test write through the selected node.", phrases: "propose entry", keys: ["E"], in: .elections,
                rank: 29, menu: 17, group: .time, changes: .selection, obstacle: \.runningNodeObstacle),
        ] + CatalogueEntry.nodeKeys(in: .elections, ranks: [10, 11, 13, 21, 22, 17], menu: 1)

    private var playObstacle: Obstacle? {
        if shown?.isOutline == true { return "its steps are only in the members' logs: a in Log adds one" }
        return shown.map { steps(of: $0).isEmpty } ?? true ? "no election has steps yet" : nil
    }

    private var dropObstacle: Obstacle? {
        if let timeObstacle { return timeObstacle }
        if timeMode == .normal {
            return Obstacle("messages are too quick at normal speed: S slows them, F holds them", keys: ["S", "F"])
        }
        if moment != nil { return Obstacle("this is the past: Esc returns to the present", keys: ["Esc"]) }
        guard selectedMessage?.flight != nil else { return "select a message in flight" }
        return panel == .messages ? state.messages.obstacle(at: now) : nil
    }

    private var runningNodeObstacle: Obstacle? {
        if let timeObstacle { return timeObstacle }
        guard let member = selectedMember else { return "no node yet" }
        let isDown = elections.picture(at: elections.present)[member.id]?.state == .down
        return isDown ? Obstacle("\(member.name) is down: R restarts it", keys: ["R"]) : nil
    }

    private var timerObstacle: Obstacle? {
        if let runningNodeObstacle { return runningNodeObstacle }
        guard let member = selectedMember, elections.picture(at: elections.present)[member.id]?.timer == nil else {
            return nil
        }
        return "\(member.name) has no running election timer: ↑↓ select a follower"
    }
}
