import QuarterdeckScreenKit
import QuarterdeckWidgets

extension LeasesScreen {
    package static let entries: [CatalogueEntry] = [
        action(
            Verb.open, "lease-keys", "Show lease's keys", "List the keys that are attached to the selected lease.",
            keys: [KeyPress(.enter)], in: .leaseList, hint: "keys", rank: 10, menu: 10),
        action(
            Verb.open, "lease-key", "Open in Keys", "Show the selected key of the lease in Keys.",
            keys: [KeyPress(.enter)], in: .leaseKeys, hint: "show key", rank: 10, menu: 11),
        action(
            LeasesVerb.order, "sort-leases", "Sort leases",
            "Sort by time left, time since the last renewal, or number of keys.", keys: ["s"], in: .leases,
            hint: "sort", rank: 22, menu: 12),
        copyCommandAction(
            LeasesVerb.copy, alias: "copy-lease", in: .leases, hint: "copy", rank: 42, menu: 4,
            obstacle: \.selectionObstacle),
        action(
            LeasesVerb.grant, "grant-lease", "Grant lease", "Create a lease with a TTL.", phrases: "add lease",
            keys: ["A"], in: .leases, hint: "grant", rank: 15, menu: 5, changes: .cluster),
        action(
            LeasesVerb.renew, "renew-lease", "Renew lease", "Reset the selected lease's TTL once.",
            phrases: "extend lease, refresh lease, extend ttl", keys: ["R"], in: .leases, hint: "renew", rank: 16,
            menu: 7, changes: .selection, obstacle: \.liveLeaseObstacle),
        action(
            LeasesVerb.keep, "keep-renewing", "Keep lease alive",
            "Start or stop renewing the selected lease while this console runs.", keys: ["T"], in: .leases,
            hint: "keep alive", rank: 17, menu: 8, changes: .selection, obstacle: \.liveLeaseObstacle,
            states: .toggle(
                { $0.state.selected.map($0.state.renewing.contains) ?? false }, "the lease is",
                on: ("kept alive", "keepalive, lease keepalive, keep alive"),
                off: ("not kept alive", "stop keep alive, stop renewing"))),
        action(
            LeasesVerb.revoke, "revoke-lease", "Revoke lease", "End the selected lease now, and delete its keys.",
            phrases: "delete lease, expire lease now, cancel lease, release lock", keys: ["D", KeyPress(.delete)],
            in: .leases, hint: "revoke", rank: 14, menu: 6, changes: .cluster, obstacle: \.liveLeaseObstacle),
        undoAction(LeasesVerb.undo, alias: "undo-lease", in: .leases, rank: 20, menu: 2),
        redoAction(LeasesVerb.redo, alias: "redo-lease", in: .leases, menu: 3),
    ]

    private var selectionObstacle: Obstacle? {
        state.selected == nil ? "no lease is selected" : state.leases.obstacle(at: now)
    }

    private var liveLeaseObstacle: Obstacle? {
        state.selectedFacts?.isGone == true ? "this lease has ended" : selectionObstacle
    }
}
