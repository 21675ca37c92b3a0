extension ActionText {
    /// The actions of recordings, of lessons, and of all views.
    static let console: [ActionText] = [
        ActionText("replay-pause", "Play or pause", "Play or pause the recording."),
        ActionText("replay-back", "Back 5 seconds", "Go five seconds back in the recording."),
        ActionText("replay-forward", "Forward 5 seconds", "Go five seconds forward in the recording."),
        ActionText("replay-back-minute", "Back 1 minute", "Go a minute back in the recording."),
        ActionText("replay-forward-minute", "Forward 1 minute", "Go a minute forward in the recording."),
        ActionText(
            "replay-event-before", "Previous event", "Pause the recording at the previous vote, timer or fault."),
        ActionText("replay-event-after", "Next event", "Pause the recording at the next vote, timer or fault."),
        ActionText("replay-slower", "Play slower", "Play the recording more slowly."),
        ActionText("replay-faster", "Play faster", "Play the recording faster."),
        ActionText("replay-election-before", "Previous incident", "Go to the previous recorded incident or election."),
        ActionText("replay-election-after", "Next incident", "Go to the next recorded incident or election."),
        ActionText("go-to-time", "Go to time", "Show a recorded time in all views, such as 03:12 or 20 minutes ago."),
        ActionText("go-to-now", "Go to now", "Return to the live cluster, or go to the end of the recording."),
        ActionText("next-page", "Next step", "Continue the lesson or scenario. A task is done for you."),
        ActionText("step-back", "Previous step", "Undo this step of the lesson, and return to the one before."),
        ActionText("repeat-step", "Repeat step", "Undo this step of the lesson, and begin it again."),
        ActionText("lesson-text", "Show lesson text", "Show the text of this step, or more of it."),
        ActionText("reverse-order", "Reverse order", "Reverse the order of the list.", "sort, sort descending"),
        ActionText("copy-row", "Copy row", "Copy the selected row to the clipboard."),
        ActionText("filter", "Search", "Filter the list. In Keys, search all names and values.", "filter list"),
        ActionText(
            "heal-all", "Heal all", "End all faults and slow motion, and start the nodes that are down.",
            "heal, heal cluster, heal network, heal partition, clear faults, delete all faults, stop chaos",
            "undo all faults, reconnect node, resume node, unpause node, fix network, restore network", "back to normal"
        ),
        ActionText("next-panel", "Next panel", "Move the focus to the next panel.", "switch pane"),
        ActionText(
            "enlarge", "Maximize panel", "Let the focused panel fill the screen.",
            "fullscreen, full screen, zoom panel, maximise"),
        ActionText("refresh", "Refresh", "Read the cluster's state and the shown data again now.", "reload"),
        ActionText(
            "sample-shop", "Toggle sample shop", "Start or stop five sample programs that use the playground.",
            "shop, start shop, stop shop, demo app, sample app, sample data, demo data, example app"),
        ActionText(
            "learn", "Lessons", "Take a course on etcd and Raft, on a cluster of its own.",
            "tutorial, learn raft, course, how raft works, getting started, tour, teach raft"),
        ActionText("quit-view", "Back or quit", "Go one step back. In the Overview, quit."),
        ActionText(
            "quit", "Quit", "Leave the console, after a confirmation.",
            "exit, q, qa, wq, bye, close console, quit app"),
        ActionText(
            "view-overview", "Go to Overview", "Show the cluster's health, leader, latency and keys.",
            "home, dashboard, health, status, cluster health, cluster status, endpoint health, endpoint status",
            "who is leader, show leader, current leader, leader, raft term, current revision, is cluster healthy"),
        ActionText(
            "view-keys", "Go to Keys", "Browse, search and edit keys.",
            "browse keys, list keys, list all keys, ls, tree, kv, data, count keys, keyspace"),
        ActionText(
            "view-watch", "Go to Watch", "Follow the changes of keys as they happen.",
            "live changes, watch changes, stream events, events, tail changes, recent changes, watch everything"),
        ActionText(
            "view-elections", "Go to Elections", "Show each change of the leader, step by step.",
            "failover, leader changes, election history, why leader changed, raft, votes, watch failover",
            "watch election, leader election"),
        ActionText(
            "view-latency", "Go to Latency", "Show how long requests take, and why.",
            "metrics, performance, slow requests, why slow, p99, fsync latency, disk latency, graphs, throughput",
            "stats"),
        ActionText(
            "view-members", "Go to Members", "List and repair the members, their databases and alarms.",
            "member list, alarm list, alarms, database size, disk usage, quota, maintenance, membership", "endpoints"),
        ActionText(
            "view-leases", "Go to Leases", "List the leases with their TTLs and keys.",
            "lease list, lease timetolive, locks, expiring keys, lease ttl"),
        ActionText(
            "view-access", "Go to Access", "Manage users, roles and authentication.",
            "users, roles, user list, role list, permissions, auth, auth status, rbac, acl, whoami"),
        ActionText(
            "view-chaos", "Go to Chaos", "Inject faults and run scenarios in a playground.",
            "faults, fault injection, break things, active faults"),
        ActionText(
            "view-log", "Go to Log", "Read the logs of the nodes and of this console.",
            "tail logs, node logs, etcd logs, audit"),
        ActionText(
            "view-clients", "Go to Clients", "Show the programs that use the cluster, and their calls.",
            "connections, who is connected, connected clients, top, top clients, who is writing, watchers", "requests"),
        ActionText(
            "view-clusters", "Go to Clusters", "List your named clusters, and switch to another.",
            "ctx, contexts, switch cluster, switch context, change cluster, use context", "connect to another cluster"),
        ActionText(
            "view-incidents", "Go to Incidents", "Read reports on recorded incidents and on the use of space.",
            "postmortem, what happened, outages, incident report, alerts"),
        ActionText(
            "view-kubernetes", "Go to Kubernetes", "List the Kubernetes objects in the cluster by size.",
            "k8s, pods, registry, namespaces, kubernetes objects, kubernetes resources"),
        ActionText(
            "help", "Show keys of this view", "List the actions for the selected row, with their keys.",
            "shortcuts, keybindings, key bindings, hotkeys, keyboard shortcuts, cheat sheet, menu"),
        ActionText("command", "Find any action", "Type what you want to do, in any view."),
        ActionText("save-screen", "Save screen", "Save the screen to a text file.", "screenshot"),
        ActionText(
            "shrink", "Show all panels", "Return from a maximized panel to the normal layout.",
            "unzoom, exit fullscreen"),
        ActionText("redraw", "Redraw", "Draw the whole screen again.", "repaint, clear screen"),
        ActionText(
            "suspend", "Suspend", "Return to the shell. Its command fg resumes the console.", "shell, background"),
        ActionText("last-view", "Previous view", "Return to the view that was open before."),
        ActionText("back", "Back", "Close the current panel, search or page.", "go back, cancel"),
        ActionText("previous-panel", "Previous panel", "Move the focus to the previous panel."),
        ActionText("down", "Down", "Select the next row."),
        ActionText("up", "Up", "Select the previous row."),
        ActionText("left", "Left", "Collapse the row, or move left."),
        ActionText("right", "Right", "Expand the row, or move right."),
        ActionText("top", "First row", "Select the first row.", "go to top, gg"),
        ActionText("bottom", "Last row", "Select the last row.", "go to bottom"),
        ActionText("half-page-down", "Half page down", "Scroll half a page down."),
        ActionText("half-page-up", "Half page up", "Scroll half a page up."),
        ActionText("page-down", "Page down", "Scroll a page down."),
        ActionText("page-up", "Page up", "Scroll a page up."),
    ]
}
