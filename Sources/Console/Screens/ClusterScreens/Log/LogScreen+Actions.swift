import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

extension LogScreen {
    static let entries: [CatalogueEntry] = [
        action(
            LogVerb.hold, "hold-log", "Freeze log", "Stop the log from scrolling, or follow it again.", keys: [" "],
            in: .log, hint: "freeze", rank: 10, menu: 3, obstacle: { $0.state.lines.count == 0 ? "no line yet" : nil },
            states: .toggle(
                \.state.lines.isHeld, "the log is", on: ("frozen", "pause log"),
                off: ("running", "resume log, unfreeze log, follow log, tail log"))),
        action(
            LogVerb.level, "log-level", "Log level", "Show only lines from this level up: debug, info, warn or error.",
            phrases: "verbosity", keys: ["v"], in: .log, hint: "level", rank: 11, menu: 1,
            states: .cycle(
                \.state.filter.level, "the level is",
                [(.error, "error", "show errors, only errors"), (.warning, "warn", "show warnings")])),
        action(
            LogVerb.older, "match-before", "Older match", "Go to the next older log line that matches the search.",
            keys: ["n"], in: .log, hint: "older match", rank: 21, menu: 6,
            obstacle: { $0.state.filter.words.terms.isEmpty ? "no search yet: press /" : nil }),
        action(
            LogVerb.newer, "match-after", "Newer match", "Go to the next newer log line that matches the search.",
            keys: ["N"], in: .log, rank: 22, menu: 7,
            obstacle: { $0.state.filter.words.terms.isEmpty ? "no search yet: press /" : nil }),
        action(
            LogVerb.showsAll, "log-mode", "Filter or highlight",
            "Show only the matching log lines, or all with the matches marked.", keys: ["m"], in: .log, hint: "mode",
            rank: 23, menu: 8, obstacle: { $0.state.filter.words.terms.isEmpty ? "no filter yet: press /" : nil },
            states: .toggle(
                \.state.filter.showsAll, "the log shows", on: ("all lines", "highlight matches"),
                off: ("only the matches", "only matching lines"), isTitleNeutral: true)),
        action(
            LogVerb.copy, "copy-line", "Copy log line", "Copy the selected log line to the clipboard.", keys: ["y"],
            in: .log, hint: "copy", rank: 24, menu: 9, group: .save,
            obstacle: { $0.state.lines.rows.isEmpty ? "no line is shown" : nil }),
        action(
            LogVerb.export, "export-log", "Export log", "Save the shown log lines to a file.", phrases: "save log",
            keys: ["o"], in: .log, hint: "export", rank: 20, menu: 5, group: .save,
            obstacle: { $0.state.lines.rows.isEmpty ? "no line is shown" : nil }),
        action(
            LogVerb.add, "add-log", "Add log source", "Read a member's log from a file, journald or a command.",
            phrases: "journalctl, open log file", keys: ["a"], in: .log, hint: "add", rank: 45, menu: 4,
            obstacle: \.sourceObstacle),
        action(
            LogVerb.clear, "clear-log", "Clear log", "Hide the log lines that have arrived so far.", keys: ["c"],
            in: .log, hint: "clear", rank: 40, menu: 10),
        action(
            LogVerb.restore, "restore-log", "Show cleared lines", "Show the log lines that you cleared again.",
            keys: ["b"], in: .log, menu: 11, obstacle: { !$0.state.lines.hasCleared ? "nothing was cleared" : nil }),
    ]

    private var sourceObstacle: Obstacle? {
        if replay != nil { return "this is a recording" }
        return cluster.kind == .attached ? nil : "the logs of this playground's nodes are here"
    }
}
