import QuarterdeckWidgets

/// The actions of all screens.
extension Model {
    fileprivate static let entries: [CatalogueEntry] = [
        action(
            Verb.down, "down", "Down", "Select the next row.", keys: ["j", KeyPress(.down)]),
        action(
            Verb.up, "up", "Up", "Select the previous row.", keys: ["k", KeyPress(.up)]),
        action(
            Verb.left, "left", "Left", "Collapse the row, or move left.", keys: ["h", KeyPress(.left)]),
        action(
            Verb.right, "right", "Right", "Expand the row, or move right.", keys: ["l", KeyPress(.right)]),
        action(
            Verb.top, "top", "First row", "Select the first row.", phrases: "go to top, gg",
            keys: ["g", KeyPress(.home)]),
        action(
            Verb.bottom, "bottom", "Last row", "Select the last row.", phrases: "go to bottom",
            keys: ["G", KeyPress(.end)]),
        action(
            Verb.halfDown, "half-page-down", "Half page down", "Scroll half a page down.", keys: [.control("d")]),
        action(
            Verb.halfUp, "half-page-up", "Half page up", "Scroll half a page up.", keys: [.control("u")]),
        action(
            Verb.pageDown, "page-down", "Page down", "Scroll a page down.", keys: [KeyPress(.pageDown)]),
        action(
            Verb.pageUp, "page-up", "Page up", "Scroll a page up.", keys: [KeyPress(.pageUp)]),
        action(
            Verb.nextPanel, "next-panel", "Next panel", "Move the focus to the next panel.", phrases: "switch pane",
            keys: [KeyPress(.tab)], rank: -1, menu: 114),
        action(
            Verb.previousPanel, "previous-panel", "Previous panel", "Move the focus to the previous panel.",
            keys: [KeyPress(.backTab)]),
        action(
            Verb.lastView, "last-view", "Previous view", "Return to the view that was open before.", keys: ["-"]),
        action(
            Verb.back, "back", "Back", "Close the current panel, search or page.",
            phrases: "go back, cancel, unzoom, exit fullscreen", keys: [KeyPress(.escape)]),
        action(
            Verb.filter, "filter", "Search", "Filter the list. In Keys, search all names and values.",
            phrases: "filter list", keys: ["/"], hint: "filter", rank: 11, menu: 112, group: .look,
            obstacle: { $0.shownScreen.filterObstacle(in: $0) }),
        action(
            Verb.enlarge, "enlarge", "Maximize panel", "Let the focused panel fill the screen.",
            phrases: "fullscreen, full screen, zoom panel, maximise", keys: ["+"], hint: "maximize",
            rank: 70, menu: 115, obstacle: \.layoutObstacle),
        action(
            Verb.palette, "command", "Find any action", "Type what you want to do, in any view.",
            keys: [":", .control("p")], hint: "find action", rank: 27),
        action(
            Verb.help, "help", "Show keys of this view", "List the actions for the selected row, with their keys.",
            phrases: "shortcuts, keybindings, key bindings, hotkeys, keyboard shortcuts, cheat sheet, menu",
            keys: ["?", KeyPress(.function(1))], hint: "menu", rank: -2),
        action(
            Verb.refresh, "refresh", "Refresh", "Read the cluster's state and the shown data again now.",
            phrases: "reload", keys: [KeyPress(.function(5))], menu: 116),
        action(
            Verb.redraw, "redraw", "Redraw", "Draw the whole screen again.", phrases: "repaint, clear screen",
            keys: [.control("l")]),
        action(
            Verb.saveScreen, "save-screen", "Save screen", "Save the screen to a text file.", phrases: "screenshot",
            keys: [.control("s")]),
        action(
            Verb.suspend, "suspend", "Suspend", "Return to the shell. Its command fg resumes the console.",
            phrases: "shell, background", keys: [.control("z")]),
        action(
            Verb.goBack, "quit-view", "Back or quit", "Go one step back. In the Overview, quit.", keys: ["q"],
            rank: 0, menu: 119),
        action(
            Verb.quit, "quit", "Quit", "Leave the console, after a confirmation.",
            phrases: "exit, q, qa, wq, bye, close console, quit app", keys: [.control("c")]),
        action(
            Verb.healAll, "heal-all", "Heal all", "End all faults and slow motion, and start the nodes that are down.",
            phrases: "heal, heal cluster, heal network, heal partition, clear faults, delete all faults, stop chaos",
            "undo all faults, reconnect node, resume node, unpause node, fix network, restore network",
            "back to normal", keys: ["H"], hint: "heal", rank: 99, menu: 113, group: .faults, changes: .cluster,
            obstacle: \.healObstacle),
    ]

    private var layoutObstacle: Obstacle? {
        isSmall ? Obstacle("this window has room for one panel: Tab shows the next", keys: ["Tab"]) : nil
    }
}

extension CatalogueEntry {
    package static let shared: [CatalogueEntry] = ViewID.allCases.map(\.entry) + Model.entries

    package static func copyRow(in context: Context) -> CatalogueEntry {
        Model.action(
            Verb.copyRow, "copy-row", "Copy row", "Copy the selected row to the clipboard.", keys: ["y"], in: context,
            menu: 111, group: .save)
    }

    static func reverseOrder(in context: Context) -> CatalogueEntry {
        Model.action(
            Verb.reverse, "reverse-order", "Reverse order", "Reverse the order of the list.",
            phrases: "sort, sort descending", keys: ["r"], in: context, menu: 110)
    }
}

extension ViewID {
    fileprivate var entry: CatalogueEntry {
        switch self {
        case .overview:
            entry(
                "Show the cluster's health, leader, latency and keys.",
                "home, dashboard, health, status, cluster health, cluster status, endpoint health",
                "endpoint status, who is leader, show leader, current leader, leader, raft term",
                "current revision, is cluster healthy")
        case .keys:
            entry(
                "Browse, search and edit keys.",
                "browse keys, list keys, list all keys, ls, tree, kv, data, count keys, keyspace")
        case .watch:
            entry(
                "Follow the changes of keys as they happen.",
                "live changes, watch changes, stream events, events, tail changes, recent changes", "watch everything")
        case .elections:
            entry(
                "Show each change of the leader, step by step.",
                "failover, leader changes, election history, why leader changed, raft, votes, watch failover",
                "watch election, leader election")
        case .latency:
            entry(
                "Show how long requests take, and why.",
                "metrics, performance, slow requests, why slow, p99, fsync latency, disk latency, graphs",
                "throughput, stats")
        case .members:
            entry(
                "List and repair the members, their databases and alarms.",
                "member list, alarm list, alarms, database size, disk usage, quota, maintenance, membership",
                "endpoints")
        case .leases:
            entry(
                "List the leases with their TTLs and keys.",
                "lease list, lease timetolive, locks, expiring keys, lease ttl")
        case .access:
            entry(
                "Manage users, roles and authentication.",
                "users, roles, user list, role list, permissions, auth, auth status, rbac, acl, whoami")
        case .chaos:
            entry(
                "Inject faults and run scenarios in a playground.",
                "faults, fault injection, break things, active faults")
        case .log:
            entry(
                "Read the logs of the nodes and of this console.", "tail logs, node logs, etcd logs, audit")
        case .clusters:
            entry(
                "List your named clusters, and switch to another.",
                "ctx, contexts, switch cluster, switch context, change cluster, use context",
                "connect to another cluster")
        case .registry:
            entry(
                "List the Kubernetes objects in the cluster by size.",
                "k8s, pods, registry, namespaces, kubernetes objects, kubernetes resources")
        case .incidents:
            entry(
                "Read reports on recorded incidents and on the use of space.",
                "postmortem, what happened, outages, incident report, alerts")
        case .clients:
            entry(
                "Show the programs that use the cluster, and their calls.",
                "connections, who is connected, connected clients, top, top clients, who is writing, watchers",
                "requests")
        }
    }

    private func entry(_ explanation: String, _ phrases: String...) -> CatalogueEntry {
        Model.action(
            Verb.view(self), "view-\(title.lowercased())", "Go to \(title)", explanation,
            phrases: phrases.joined(separator: ","), keys: keyLabel.map { KeyPress($0) },
            obstacle: { $0.obstacle(toSeeing: self) })
    }
}
