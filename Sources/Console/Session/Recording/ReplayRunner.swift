import Algorithms
import QuarterdeckConnections
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// Replays a recording in the console, at the original speed or another. It uses the recording's clock.
///
/// A separate thread decodes the lines. Decoded events stay in memory, since going back means replaying them from their start. Of a file they are all of its
/// events. Of a recorder's directory they are a window: the file with the moment that is shown, and the hour before it, which fills the graphs.
package final class ReplayRunner: CommandRunner {
    private enum Source: Sendable {
        case file(Recording)
        case folder(RecordingFolder)
    }

    private struct State {
        /// The state before the first of `events`.
        var header: RecordingHeader
        var events: [RecordedEvent] = []
        /// The times that `events` can show. nil: none yet.
        var window: ClosedRange<Moment>?
        /// The index of the first event that was not delivered.
        var next = 0
        var loadedLines = 0
        var elections: [Moment] = []
        var damage: CommandFailure?
        var start: Moment
        var end: Moment
        // The clock showed `base` at the time `wall`.
        var base: Moment
        var wall: Int64
        var speed = 1.0
        var isPlaying = true
        /// The target of a jump outside of the window, which waits for it.
        var target: Moment?
        var isStopped = false
        var hasStarted = false
        /// The last time that was sent to the console.
        var toldAt: Int64 = 0
    }

    private let source: Source
    private let mailbox: Mailbox
    private let state: Mutex<State>
    /// nil: the file has not been read yet.
    private let reports = Mutex<ReportQueue?>(nil)

    /// Begins to play at `moment`, or else at the start.
    package init(_ recording: Recording, at moment: Moment? = nil, mailbox: Mailbox) {
        (source, self.mailbox) = (.file(recording), mailbox)
        let start = recording.header.start
        var first = State(header: recording.header, window: start...start, start: start, end: recording.end, base: start, wall: Clock.monotonicNanoseconds())
        first.target = moment.map { max($0, start) }
        state = Mutex(first)
    }

    /// Begins paused, at `moment` or else at the end. Reads one header only, so that the first frame does not wait.
    package init(_ folder: RecordingFolder, at moment: Moment?, mailbox: Mailbox) throws {
        (source, self.mailbox) = (.folder(folder), mailbox)
        let header = try folder.newestHeader(), start = folder.segments().first?.start ?? header.start, wanted = moment ?? Clock.now()
        var first = State(header: header, start: start, end: header.start, base: header.start, wall: Clock.monotonicNanoseconds())
        (first.isPlaying, first.target) = (false, max(start, wanted))
        state = Mutex(first)
        reports.withLock { $0 = ReportQueue(mailbox, folder) }
    }

    /// The cluster for the first frame.
    package var cluster: ClusterState { state.withLock { $0.header.cluster } }

    /// The error in the file, if it was found after the console opened.
    package var damage: CommandFailure? { state.withLock { $0.damage } }

    // MARK: The clock

    package func now() -> Moment { state.withLock { ReplayRunner.position($0) } }

    /// Only delivered events advance the clock, so there is nothing to wait for.
    package func nanoseconds(until moment: Moment) -> Int64 { .max }

    private static func position(_ state: State) -> Moment {
        guard state.isPlaying else { return state.base }
        let passed = Double(Clock.monotonicNanoseconds() - state.wall) / 1_000_000 * state.speed
        let moment = state.base.later(by: .milliseconds(Int64(passed)))
        let end = min(state.end, state.window?.upperBound ?? state.base)
        return min(moment, max(end, state.base))
    }

    private static func setClock(_ state: inout State, _ moment: Moment) {
        state.base = moment
        state.wall = Clock.monotonicNanoseconds()
    }

    // MARK: CommandRunner

    package func start() {
        guard !state.withLock({ exchange(&$0.hasStarted, with: true) }) else { return }
        state.withLock { state in
            mailbox.post(.playback(Playback(events: [], restart: state.header)))
            ReplayRunner.setClock(&state, state.header.start)
            tell(state)
        }
        if case .file(let recording) = source { startThread { [self] in load(recording) } }
        reports.withLock { $0 }?.list()
        startThread { [self] in pump() }
    }

    package func perform(_ command: ClusterCommand) {
        switch command {
        case .replay(let control): carryOut(control)
        case .report(let topic): reports.withLock { $0 }?.report(topic)
        case .loadNames(let id, _): mailbox.post(.names(id, .failed("keys are not part of a recording")))
        case .loadValue(let id, let key, _): mailbox.post(.value(id, key: key, value: nil, failure: "values are not part of a recording"))
        case .loadHistory(let id, let key, _, _): mailbox.post(.history(id, key: key, versions: [], isComplete: true, compactRevision: nil, failure: "values are not part of a recording"))
        case .search(let id, _): mailbox.post(.search(id, .failed("keys are not part of a recording")))
        case .openWatch(let id, _, _): mailbox.post(.watch(id, .failed("watches are not part of a recording")))
        case .saveEvents(let id, _, _): answer(id, "watches are not part of a recording")
        case .record(let id, _): answer(id, "this is a recording already")
        case .readLog(let id, _), .endLog(let id, _): answer(id, "this is a recording: it has the log lines of that time")
        case .past(.find(let id, _)): answer(id, "keys are not part of a recording")
        case .past(.compare(let id, _, _, _, _, _)):
            mailbox.post(.differences(id, DifferenceNews(found: [], counts: DifferenceCounts(), scanned: 0, isFinished: true, failure: "keys are not part of a recording")))
        case .transfer(let command): answer(command.request, "keys are not part of a recording")
        case .keys(let command): if let id = command.request { answer(id, "keys are not part of a recording") }
        case .registry(.count):
            var count = RegistryCount()
            count.failure = "keys are not part of a recording"
            mailbox.post(.registry(count))
        case .leases(.list): mailbox.post(.leases(.list(LeaseList(ids: [], count: 0, source: .member, failure: "leases are not part of a recording"))))
        case .access(.load):
            var control = AccessControl()
            control.failure = "users and roles are not part of a recording"
            mailbox.post(.accounts(.read(control)))
        case .access(.logIn(let id, _, _)): answer(id, "this is a recording: there is no cluster to log in to")
        case .members(let command): answer(command.request, "this is a recording: there is no cluster behind it")
        default: if let change = command.change { answer(change.request, "this is a recording: nothing can be changed in it") }
        }
    }

    package func stop() async { state.withLock { $0.isStopped = true } }
    package func abandon() { state.withLock { $0.isStopped = true } }

    private func answer(_ id: RequestID, _ failure: String) { mailbox.post(.finished(CommandResult(request: id, outcome: .failed(failure)))) }

    // MARK: Control

    private func carryOut(_ control: ReplayControl) {
        state.withLock { state in
            let here = ReplayRunner.position(state)
            switch control {
            case .play: state.isPlaying = true
            case .pause: state.isPlaying = false
            case .speed(let speed): state.speed = min(100, max(0.1, speed))
            case .step(let isForward):
                state.isPlaying = false
                ReplayRunner.setClock(&state, here)
                if let moment = ReplayRunner.step(in: state.events, from: here, isForward: isForward) { seek(&state, moment) }
                tell(state)
                return
            case .seek(let wanted):
                seek(&state, min(max(wanted, state.start), state.end))
                tell(state)
                return
            }
            ReplayRunner.setClock(&state, here)
            tell(state)
        }
    }

    private func seek(_ state: inout State, _ moment: Moment, restarts: Bool = false) {
        state.target = state.window?.contains(moment) == true ? nil : moment
        // A file waits at the end of its decoded part, a directory where it is.
        if case .folder = source, state.target != nil { return ReplayRunner.setClock(&state, ReplayRunner.position(state)) }
        let reached = min(moment, state.window?.upperBound ?? moment)
        let count = ReplayRunner.place(state.events, after: reached)
        if !restarts, count >= state.next, reached >= ReplayRunner.position(state) {
            mailbox.post(.playback(Playback(events: state.events[state.next..<count], until: reached)))
        } else {
            mailbox.post(.playback(Playback(events: state.events[..<count], until: reached, restart: state.header)))
        }
        state.next = count
        ReplayRunner.setClock(&state, reached)
    }

    /// The nearest other moment at which a member or a fault made an event.
    private static func step(in events: [RecordedEvent], from here: Moment, isForward: Bool) -> Moment? {
        func isStep(_ recorded: RecordedEvent) -> Bool {
            switch recorded.event {
            case .raft, .events, .faults: recorded.at != here
            default: false
            }
        }
        let place = place(events, after: here)
        return (isForward ? events[place...].first(where: isStep) : events[..<place].last(where: isStep))?.at
    }

    /// The number of events up to a moment.
    private static func place(_ events: [RecordedEvent], after moment: Moment) -> Int {
        return events.partitioningIndex { $0.at > moment }
    }

    private func tell(_ state: State) {
        let percent =
            switch source {
            case .file(let recording): state.loadedLines < 0 || recording.lines.isEmpty ? 100 : min(99, state.loadedLines * 100 / recording.lines.count)
            case .folder: state.target == nil ? 100 : 0
            }
        mailbox.post(.replay(ReplayState(start: state.start, end: state.end, position: ReplayRunner.position(state), isPlaying: state.isPlaying, speed: state.speed,
                                         elections: state.elections, loadedPercent: percent)))
    }

    // MARK: Reading

    private static let pieceLines = 500

    private func load(_ recording: Recording) {
        let decoder = JSONDecoder()
        var index = 0
        var terms: Set<Term> = []
        while index < recording.lines.count {
            let end = min(index + ReplayRunner.pieceLines, recording.lines.count)
            var piece: [RecordedEvent] = []
            var marks: [Moment] = []
            var damage: CommandFailure?
            for line in index..<end {
                do {
                    let event = try recording.decode(line, decoder)
                    marks += ReplayRunner.elections(event, &terms)
                    piece.append(event)
                } catch {
                    damage = error as? CommandFailure
                    break
                }
            }
            index = end
            let goesOn = state.withLock { state -> Bool in
                // Several threads have written the recording, so that neighbours may be out of order by a millisecond.
                for event in piece {
                    var event = event
                    event.at = max(event.at, state.events.last?.at ?? recording.header.start)
                    state.events.append(event)
                }
                state.elections += marks
                state.loadedLines = index == recording.lines.count || damage != nil ? -1 : index
                if let damage {
                    state.damage = damage
                    state.end = state.events.last?.at ?? recording.header.start
                    mailbox.post(.notice("\(damage.description): it ends here", isBad: true))
                }
                state.window = state.start...(state.loadedLines < 0 ? state.end : state.events.last?.at ?? state.start)
                if let target = state.target { seek(&state, min(target, state.end)) }
                tell(state)
                return !state.isStopped && damage == nil
            }
            guard goesOn else { break }
        }
        let events = state.withLock { state -> [RecordedEvent]? in
            (state.loadedLines, state.window) = (-1, state.start...state.end)
            tell(state)
            return state.isStopped ? nil : state.events
        }
        guard let events else { return }
        let summaries = [RecordingSummary(of: events, start: recording.header.start)]
        let queue = ReportQueue(mailbox, folder: nil) { _ in
            RecordedHistory(header: recording.header, summaries: summaries) { _ in events }
        }
        reports.withLock { $0 = queue }
        queue.list()
    }

    /// The graphs go back this far.
    private static let leadTime: TimeSpan = .minutes(60)

    /// Replaces the window if a jump has left it, or if the replay has reached its end.
    private func moveWindow(in folder: RecordingFolder) {
        let wanted = state.withLock { state -> (moment: Moment, isJump: Bool)? in
            if let target = state.target { return (target, true) }
            guard state.isPlaying, let last = state.window?.upperBound, last < state.end, ReplayRunner.position(state) >= last else { return nil }
            return (last.later(by: .milliseconds(1)), false)
        }
        guard let (moment, isJump) = wanted else { return }
        let all = folder.segments(), needed = folder.segments(during: moment.earlier(by: ReplayRunner.leadTime)...max(moment, all.first?.start ?? moment))
        let contents = needed.compactMap(folder.content), end = folder.end, next = all.first { $0.start > needed.last?.start ?? moment }?.start
        var events = contents.flatMap(\.events)
        // Files overlap after the recorder's clock was set back.
        for index in events.indices.dropFirst() { events[index].at = max(events[index].at, events[index - 1].at) }
        if let damage = folder.damage.first { mailbox.post(.notice("left out: \(damage)", isBad: true)) }
        state.withLock { [events] state in
            // The user jumped again during the read.
            guard state.target == (isJump ? moment : nil) else { return }
            let here = ReplayRunner.position(state)
            // The clock has reached the end of the old window, whose last events may not be delivered yet.
            if !isJump {
                let due = state.events[state.next...].prefix { $0.at <= here }
                mailbox.post(.playback(Playback(events: due, until: here)))
            }
            state.start = all.first?.start ?? state.start
            state.end = max(end ?? state.end, state.start)
            let shown = moment.clamped(to: state.start...state.end), last = next?.earlier(by: .milliseconds(1)) ?? state.end
            state.window = min(shown, needed.last?.start ?? shown)...max(shown, last)
            if let first = contents.first { state.header = first.header } else { state.header.start = shown }
            (state.events, state.loadedLines) = (events, -1)
            if isJump {
                seek(&state, shown, restarts: true)
            } else {
                state.next = ReplayRunner.place(events, after: here)
                ReplayRunner.setClock(&state, here)
            }
            tell(state)
        }
    }

    /// The time of an election, by its first report. The leader at the start of a session does not count as elected.
    private static func elections(_ event: RecordedEvent, _ terms: inout Set<Term>) -> [Moment] {
        switch event.event {
        case .raft(let events):
            events.compactMap { event in
                if case .elected = event.kind, terms.insert(event.term).inserted { event.at } else { nil }
            }
        case .events(let events):
            events.compactMap { event in
                if case .elected(_, _?, _, let term, _, _) = event.kind, terms.insert(term).inserted { event.at } else { nil }
            }
        default: []
        }
    }

    // MARK: Playing

    private static let pumpMilliseconds: UInt32 = 25
    /// The longest interval between two updates of the screen's clock and timeline.
    private static let clockNanoseconds: Int64 = 100_000_000

    private func pump() {
        while true {
            if case .folder(let folder) = source { moveWindow(in: folder) }
            let isStopped = state.withLock { state -> Bool in
                guard state.isPlaying, !state.isStopped, state.window != nil else { return state.isStopped }
                let here = ReplayRunner.position(state)
                let count = ReplayRunner.place(state.events, after: here)
                let wall = Clock.monotonicNanoseconds()
                if count > state.next || wall - state.toldAt >= ReplayRunner.clockNanoseconds {
                    mailbox.post(.playback(Playback(events: state.events[state.next..<count], until: here)))
                    state.next = count
                    state.toldAt = wall
                }
                if state.loadedLines < 0, here >= state.end {
                    state.isPlaying = false
                    ReplayRunner.setClock(&state, state.end)
                    tell(state)
                }
                return false
            }
            if isStopped { return }
            usleep(ReplayRunner.pumpMilliseconds * 1_000)
        }
    }
}

/// Writes a file for the person.
package enum FileExport {
    package static func write(_ content: [UInt8], to path: String, answering id: RequestID, _ mailbox: Mailbox) {
        DispatchQueue.global().async {
            let start = Clock.monotonicNanoseconds()
            let full = Paths.expanded(path)
            let outcome: CommandResult.Outcome
            do throws(FileFailure) {
                try PrivateFile.create(full, content)
                outcome = .done(revision: nil, detail: "saved to \(Paths.abbreviated(full)), \(content.count) bytes")
            } catch {
                outcome = .failed("\(error)")
            }
            mailbox.post(.finished(CommandResult(request: id, outcome: outcome, durationMicroseconds: Clock.microseconds(since: start))))
        }
    }
}
