import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension Model {
    private static let speeds = [0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 100]

    /// The moments that `{` and `}` jump to: the incidents of a recorder, or the elections of a console's recording.
    var marks: [Moment] { recorded?.folder != nil ? recorded?.incidents.map(\.at) ?? [] : replay?.elections ?? [] }

    func replayHint(of verb: Verb) -> String? { verb == .replay(.previousElection) && replay != nil && recorded?.folder != nil ? "} incident" : nil }

    /// The console on the recording of its cluster, in the same view.
    public func inPast(of cluster: ClusterState, at now: Moment) -> Model {
        var past = moved(to: cluster, at: now)
        (past.world.recorded, past.world.hasPresent) = (recorded, true)
        past.world.lesson = world.lesson
        past.resize(to: world.terminalSize, leastLessonRows: world.lessonRows)
        // A recording has no keys, leases or users.
        if [.elections, .latency, .members, .log].contains(screen) { past.enter(screen) }
        _ = past.console.takeCommands()
        return past
    }

    mutating func perform(_ verb: ReplayVerb) {
        let here = replayTarget ?? now
        switch verb {
        case .time: overlay = Form(TimeForm())
        case .present: if world.hasPresent { ask(.leavePast) } else if let replay { show(replay.end) }
        case .previousElection:
            // The one that has just begun on the screen does not count.
            if let mark = marks.last(where: { here.since($0) > .milliseconds(500) }) { show(mark: mark) }
        case .nextElection: if let mark = marks.first(where: { $0.earlier(by: Model.leadTime) > here }) { show(mark: mark) }
        default: if let replay { move(verb, in: replay, from: here) }
        }
    }

    private mutating func move(_ verb: ReplayVerb, in replay: ReplayState, from here: Moment) {
        switch verb {
        case .playPause:
            // At its end it begins again.
            if !replay.isPlaying, here >= replay.end { show(replay.start) }
            ask(.replay(replay.isPlaying ? .pause : .play))
        case .back: show(here.earlier(by: .seconds(5)))
        case .forward: show(here.later(by: .seconds(5)))
        case .backMinute: show(here.earlier(by: .minutes(1)))
        case .forwardMinute: show(here.later(by: .minutes(1)))
        case .previousEvent, .nextEvent: ask(.replay(.step(isForward: verb == .nextEvent)))
        case .slower: if let speed = Model.speeds.last(where: { $0 < replay.speed }) { ask(.replay(.speed(speed))) }
        case .faster: if let speed = Model.speeds.first(where: { $0 > replay.speed }) { ask(.replay(.speed(speed))) }
        case .previousElection, .nextElection, .time, .present: break
        }
    }

    /// Handles a part of a recording, each event at its own time.
    mutating func receive(_ playback: Playback) {
        if let header = playback.restart { forgetData(header) }
        for recorded in playback.events {
            if recorded.at > now {
                world.now = recorded.at
                world.advanceTimelines()
                advance()
            }
            receive(recorded.event)
            advance()
        }
        if let until = playback.until, until > now {
            world.now = until
            world.advanceTimelines()
        }
        if let target = replayTarget, now >= target || playback.restart != nil { replayTarget = nil }
    }

    /// Drops all data of the cluster. The person stays on the same screen.
    private mutating func forgetData(_ header: RecordingHeader) {
        var fresh = World(size: size, now: header.start, glyphs: glyphs, isReadOnly: isReadOnly, cluster: header.cluster)
        fresh.timeZone = timeZone
        fresh.ctlCommand = ctlCommand
        (fresh.scenarios, fresh.recordingPath, fresh.replay) = (world.scenarios, recordingPath, replay)
        (fresh.recorded, fresh.hasPresent) = (recorded, world.hasPresent)
        (fresh.lesson, fresh.lessonColumns, fresh.lessonRows) = (world.lesson, world.lessonColumns, world.lessonRows)
        world = fresh
        console.events.resize(to: 0)
        for screen in Screens.all { screen.forget(in: &self) }
    }

    /// Where the bar of the replay is, inside its row.
    func replayBar(_ rect: Rect) -> Rect { Rect(column: rect.column + 12, row: rect.row, columns: max(10, min(rect.columns - 24, rect.columns / 2)), rows: 1) }

    /// The recording as a line: how far it is, and its elections.
    func drawReplay(_ canvas: inout Canvas, _ rect: Rect, _ replay: ReplayState, isBrief: Bool) {
        let length = max(1, replay.end.since(replay.start).milliseconds)
        let bar = replayBar(rect)
        // The header has the time of day.
        let isLong = recorded?.folder != nil, position = isLong ? String(Format.day(now, zone: timeZone).dropFirst(5)) : Format.minutes(now.since(replay.start).milliseconds)
        canvas.spans([Span(replay.isPlaying ? "▶ " : "‖ ", replay.isPlaying ? .ok : .warn, .bold), Span(position, .text)], rect.column + Rect.marginColumns, rect.row)
        guard !isBrief else { return }
        canvas.columnButtons(bar) { column in
            let offset = length * Int64(column - bar.column) / Int64(max(1, bar.columns - 1))
            return .choice { [start = replay.start] in $0.ask(.replay(.seek(start.later(by: .milliseconds(offset))))) }
        }
        let place = Int(min(length, max(0, now.since(replay.start).milliseconds)) * Int64(bar.columns - 1) / length)
        canvas.gauge(place + 1, of: bar.columns, bar.column, bar.row, width: bar.columns, .ink(.accent))
        for mark in marks {
            let column = Int(
                min(length, max(0, mark.since(replay.start).milliseconds)) * Int64(bar.columns - 1) / length)
            canvas.glyph(isLong ? "!" : "♛", bar.column + column, bar.row, .ink(isLong ? .warn : column <= place ? .leader : .dim))
        }
        canvas.glyph("●", bar.column + place, bar.row, .ink(.accent, .bold))
        canvas.spans([Span(isLong ? Format.age(milliseconds: length) : Format.minutes(length), .dim), Span("  \(Model.speedText(replay.speed))", replay.speed == 1 ? .dim : .warn)] + (replay.loadedPercent < 100 ? [Span(isLong ? "  reading" : "  reading \(replay.loadedPercent)%", .warn)] : []), bar.endColumn + 1, rect.row)
    }

    static func speedText(_ speed: Double) -> String {
        speed == speed.rounded() ? "\(Int(speed))×" : "\(speed)×"
    }
}

extension Format {
    /// `02:13`, `1:02:13`.
    static func minutes(_ milliseconds: Int64) -> String {
        let seconds = Int(max(0, milliseconds) / 1_000)
        let tail = pad(seconds % 3_600 / 60, 2) + ":" + pad(seconds % 60, 2)
        return seconds < 3_600 ? tail : "\(seconds / 3_600):" + tail
    }
}
