import QuarterdeckScreenKit
import QuarterdeckWidgets

extension WatchScreen {
    package static let entries: [CatalogueEntry] = [
        action(
            Verb.open, "follow-watch", "Open watch", "Show the events of the selected watch.", keys: [KeyPress(.enter)],
            in: .watchList, hint: "stream", rank: 10, menu: 5),
        action(
            Verb.open, "open-event-key", "Open event", "Go to this event's key. On a group, list its events.",
            keys: [KeyPress(.enter)], in: .stream, hint: "key   ", rank: 10, menu: 4),
        action(
            Verb.open, "open-family", "List events", "List the events of the selected group of keys.",
            keys: [KeyPress(.enter)], in: .busy, hint: "events", rank: 10, menu: 6),
        action(
            WatchVerb.sort, "sort-busiest", "Sort busiest keys", "Sort by write rate, bytes, unchanged writes or name.",
            keys: ["s"], in: .busy, hint: "sort", rank: 12, menu: 15, obstacle: \.watchObstacle,
            states: .cycle(
                { $0.state.selected?.busy.order ?? .rate }, "the keys are sorted",
                [(.rate, "by rate", "hot keys, busiest keys, most written keys")])),
        action(
            WatchVerb.freeze, "freeze", "Freeze stream", "Stop the list of events from scrolling, or follow it again.",
            keys: [" "], in: .watch, hint: "freeze", rank: 11, menu: 3, obstacle: \.watchObstacle,
            states: .toggle(
                { $0.state.selected?.list.isHeld == true }, "the stream is",
                on: ("frozen", "pause stream, pause watch"),
                off: ("running", "resume stream, unfreeze stream, autoscroll"))),
        action(
            WatchVerb.diff, "event-difference", "Diff event",
            "Scroll through the difference that the selected event made.", keys: ["d"], in: .watch, hint: "diff",
            rank: 13, menu: 7, obstacle: \.changeObstacle),
        action(
            WatchVerb.pin, "pin-field", "Track field", "Show how one field of the value changes over time.",
            phrases: "pin field, plot value", keys: ["p"], in: .watch, hint: "track", rank: 14, menu: 13,
            obstacle: \.pinObstacle),
        action(
            WatchVerb.plain, "plain-stream", "Show every event", "List each event, or group repeated events again.",
            keys: ["v"], in: .watch, hint: "every event", rank: 20, menu: 14, obstacle: \.watchObstacle,
            states: .toggle(
                { $0.state.selected?.selection.isPlain == true }, "repeated events are", on: ("listed", "ungroup"),
                off: ("grouped", "group events"))),
        action(
            WatchVerb.mute, "mute-family", "Mute keys", "Hide or show the events of keys like the selected one.",
            keys: ["m"], in: .watch, hint: "mute", rank: 21, menu: 12, obstacle: \.muteObstacle,
            states: .toggle(
                { $0.state.selected.flatMap($0.selectedFamily)?.isMuted == true }, "these keys are",
                on: ("muted", "ignore keys, hide noisy keys"), off: ("not muted", "unmute keys"))),
        action(
            WatchVerb.alarm, "notify", "Notify on match",
            "Ring the bell or freeze the stream when an event matches the filter.", keys: ["n"], in: .watch,
            hint: "notify", rank: 22, menu: 11, obstacle: \.watchObstacle,
            states: .cycle(
                { $0.state.selected?.alarm ?? .off }, "the bell is",
                [
                    (.bell, "on", "notify on match, alert on change, notify on change, bell"),
                    (.off, "off", "bell off, stop notifying"),
                ])),
        action(
            WatchVerb.revert, "revert-change", "Revert event",
            "Restore the value from before the selected event, after a review.", phrases: "revert change", keys: ["B"],
            in: .watch, hint: "revert", rank: 18, menu: 8, changes: .cluster, obstacle: \.changeObstacle),
        action(
            WatchVerb.add, "add-watch", "Add watch", "Start a watch on a key, a prefix or a filter.",
            phrases: "watch prefix, watch directory, subscribe, start watch", keys: ["a"], in: .watch, hint: "add",
            rank: 15, menu: 2),
        action(
            WatchVerb.close, "close-watch", "Close watch", "End the selected watch.",
            phrases: "stop watch, cancel watch, unwatch, delete watch", keys: ["x", KeyPress(.delete)], in: .watch,
            hint: "close", rank: 23, menu: 9, obstacle: \.watchObstacle),
        action(
            WatchVerb.own, "own-writes", "Show own writes",
            "Show or hide this console's test writes and those of its workload.", keys: ["i"], in: .watch, menu: 18,
            obstacle: \.watchObstacle,
            states: .toggle(
                { $0.state.selected?.selection.showsOwn == true }, "they are", on: ("shown", ""),
                off: ("hidden", "hide own writes"))),
        action(
            WatchVerb.clear, "clear-stream", "Clear events", "Hide the events that have arrived so far.",
            phrases: "clear watch", keys: ["c"], in: .watch, hint: "clear", rank: 24, menu: 16,
            obstacle: \.watchObstacle),
        action(
            WatchVerb.restore, "restore-stream", "Show cleared events", "Show the events that you cleared again.",
            keys: ["b"], in: .watch, menu: 17, obstacle: \.restoreObstacle),
        action(
            WatchVerb.save, "save-stream", "Export events", "Save the watch's events to a JSON Lines file.",
            phrases: "save events, export watch", keys: ["o"], in: .watch, hint: "export", rank: 25, menu: 10,
            group: .save,
            obstacle: \.watchObstacle),
        .uncover(in: .watch, menu: 1),
    ]

    package var filterObstacle: Obstacle? { watchObstacle }

    private var watchObstacle: Obstacle? { state.selected == nil ? "no watch is open: a opens one" : nil }

    private var muteObstacle: Obstacle? {
        watchObstacle ?? (state.selected.flatMap(selectedFamily) == nil ? "no family of keys is selected" : nil)
    }

    private var restoreObstacle: Obstacle? {
        watchObstacle ?? (state.selected?.selection.firstLine == 0 ? "nothing was cleared" : nil)
    }

    private var changeObstacle: Obstacle? {
        guard let session = state.selected else { return watchObstacle }
        if selectedFold(in: session) != nil {
            return Obstacle("this row counts folded events: Enter lists them", keys: ["Enter"])
        }
        return subject(in: session) == nil ? "no change is selected" : nil
    }

    private var pinObstacle: Obstacle? {
        guard let session = state.selected else { return watchObstacle }
        return subject(in: session) == nil && session.pins.isEmpty ? "no change is selected" : nil
    }
}
