import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension Model {
    static let replayEntries: [CatalogueEntry] = [
        action(
            Verb.replay(.playPause), "replay-pause", "Play or pause", "Play or pause the recording.", keys: [" "],
            in: .replay, hint: "play/pause", rank: 1, menu: 100, obstacle: \.replayObstacle,
            states: .toggle(
                { $0.replay?.isPlaying == true }, "the recording is", on: ("playing", "resume replay"),
                off: ("paused", "pause replay"), isTitleNeutral: true)),
        action(
            Verb.replay(.back), "replay-back", "Back 5 seconds", "Go five seconds back in the recording.",
            keys: [KeyPress(.left)], in: .replay, hint: "→ scrub", rank: 2, menu: 100, obstacle: \.replayObstacle),
        action(
            Verb.replay(.forward), "replay-forward", "Forward 5 seconds", "Go five seconds forward in the recording.",
            keys: [KeyPress(.right)], in: .replay, rank: 2, menu: 100, obstacle: \.replayObstacle),
        action(
            Verb.replay(.backMinute), "replay-back-minute", "Back 1 minute", "Go a minute back in the recording.",
            keys: ["["], in: .replay, rank: 8, menu: 100, obstacle: \.replayObstacle),
        action(
            Verb.replay(.forwardMinute), "replay-forward-minute", "Forward 1 minute",
            "Go a minute forward in the recording.", keys: ["]"], in: .replay, rank: 8, menu: 100,
            obstacle: \.replayObstacle),
        action(
            Verb.replay(.previousEvent), "replay-event-before", "Previous event",
            "Pause the recording at the previous vote, timer or fault.", keys: [";"], in: .replay, hint: "' step",
            rank: 9, menu: 100, obstacle: \.replayObstacle),
        action(
            Verb.replay(.nextEvent), "replay-event-after", "Next event",
            "Pause the recording at the next vote, timer or fault.", keys: ["'"], in: .replay, rank: 9, menu: 100,
            obstacle: \.replayObstacle),
        action(
            Verb.replay(.slower), "replay-slower", "Play slower", "Play the recording more slowly.", keys: [","],
            in: .replay, hint: ". speed", rank: 3, menu: 100, obstacle: \.replayObstacle),
        action(
            Verb.replay(.faster), "replay-faster", "Play faster", "Play the recording faster.", keys: ["."],
            in: .replay, rank: 3, menu: 100, obstacle: \.replayObstacle),
        previousIncident(in: .replay, hint: "} election", rank: 4),
        action(
            Verb.replay(.nextElection), "replay-election-after", "Next incident",
            "Go to the next recorded incident or election.", keys: ["}"], in: .replay, rank: 4, menu: 100,
            obstacle: \.nextIncidentObstacle),
        goToTime(in: .replay, rank: 6),
        action(
            Verb.replay(.present), "go-to-now", "Go to now",
            "Return to the live cluster, or go to the end of the recording.", keys: ["$"], in: .replay, hint: "now",
            rank: 7, menu: 100, obstacle: \.replayObstacle),
        previousIncident(in: .recorded, hint: "last incident", rank: 45),
        goToTime(in: .recorded, rank: 45),
    ]

    private static func previousIncident(in context: Context, hint: String, rank: Int) -> CatalogueEntry {
        action(
            Verb.replay(.previousElection), "replay-election-before", "Previous incident",
            "Go to the previous recorded incident or election.", keys: ["{"], in: context, hint: hint, rank: rank,
            menu: 100, obstacle: \.previousIncidentObstacle)
    }

    private static func goToTime(in context: Context, rank: Int) -> CatalogueEntry {
        action(
            Verb.replay(.time), "go-to-time", "Go to time",
            "Show a recorded time in all views, such as 03:12 or 20 minutes ago.", keys: ["~"], in: context,
            hint: "time", rank: rank, menu: 100, obstacle: { $0.recorded == nil ? $0.replayObstacle : nil })
    }

    private var replayObstacle: Obstacle? { replay == nil ? "only while a recording is replayed" : nil }
    private var markNoun: String { recorded?.folder == nil ? "election" : "incident" }

    private var previousIncidentObstacle: Obstacle? {
        if replay != nil { return marks.contains { $0 < now } ? nil : "no \(markNoun) before this" }
        return recorded == nil ? replayObstacle : marks.isEmpty ? "no incident was recorded" : nil
    }

    private var nextIncidentObstacle: Obstacle? {
        guard let replay else { return replayObstacle }
        if marks.contains(where: { $0.earlier(by: Model.leadTime) > now }) { return nil }
        if replay.loadedPercent < 100 { return "the recording is still being read: no \(markNoun) after this so far" }
        return marks.contains { $0 > now } ? "the last \(markNoun) comes in a moment" : "no \(markNoun) after this"
    }
}
