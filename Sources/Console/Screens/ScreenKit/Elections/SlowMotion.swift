import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension ClusterReader {
    package var timeMode: ClusterTime.Mode { world.elections.time.now.mode }

    package var timeObstacle: Obstacle? {
        if world.elections.hasTime { return nil }
        return Obstacle("this needs a playground whose nodes run inside the console", .lasting)
    }
}

extension ElectionHistory {
    /// The console's clock has whole milliseconds, so this is the end of the current one.
    package var present: Moment { clock.later(by: .microseconds(999)) }
}

extension ConsoleUser {
    /// A second press may come before the answer to the first.
    package mutating func switchSlowMotion() {
        let asked = console.pending.compactMap { ($0.request as? ChangeTime)?.change }
        let speed = asked.last { [.slow, .normal, .hold, .step].contains($0) }
        let isSlow = speed.map { $0 == .slow } ?? (timeMode == .slow)
        changeTime(isSlow ? .normal : .slow)
    }

    package mutating func changeTime(_ command: TimeCommand) {
        let act =
            switch command {
            case .normal: "normal speed"
            case .slow: "slow motion"
            case .hold: "hold"
            case .step: "step"
            case .drop: "drop the message"
            case .fireTimer(let node): "fire the timer of \(name(of: node))"
            }
        send(ChangeTime(verb: act, change: command))
    }
}

private struct ChangeTime: Request {
    var verb: String
    var change: TimeCommand

    func command(_ id: RequestID) -> Command { .cluster(.time(id, change)) }
    func done(_ answer: Answer, in model: inout Model) { model.say(answer.detail ?? verb) }
}

extension CatalogueEntry {
    static func slowMotion(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        Model.action(
            Verb.slowMotion, "slow-motion", "Slow motion", "Run the nodes in slow motion, or at normal speed again.",
            keys: ["S"], in: context, hint: "slow  ", rank: rank, menu: menu, group: .time, changes: .cluster,
            obstacle: \.timeObstacle,
            states: .toggle(
                { $0.timeMode == .slow }, "slow motion is",
                on: ("on", "slowmo, slow mo, slow down time, slow election"), off: ("off", "normal speed")))
    }
}
