import CQuarterdeckProcesses
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSystem

/// The reason why a console ended.
package enum ConsoleEnd: Equatable, Sendable {
    case quit
    case signal(ProcessSignal)
}

/// An event may be repeated with more details. It is printed again only if that changes its line.
package struct PrintedEvents {
    private static let limit = 64
    private var last: [(id: UInt64, line: String)] = []

    package init() {}

    package mutating func line(for event: ClusterEvent) -> String? {
        let line = PlainConsole.text(of: event.kind) + PlainConsole.details(of: event)
        if last.contains(where: { $0.id == event.id && $0.line == line }) { return nil }
        last.append((event.id, line))
        if last.count > PrintedEvents.limit { last.removeFirst() }
        return line
    }
}

/// The console without a screen: one line for each event, and a summary after changes. For pipes, logs and terminals that cannot position the cursor.
package struct PlainConsole {
    package let signals: SignalInbox
    package let mailbox: Mailbox
    package let runner: any CommandRunner
    /// Whether the process continues when the reader of its output has gone.
    package var outlivesReader = false

    package init(signals: SignalInbox, mailbox: Mailbox, runner: any CommandRunner) {
        self.signals = signals
        self.mailbox = mailbox
        self.runner = runner
    }

    /// - Parameter hasStarted: the caller has started the runner.
    package func run(hasStarted: Bool = false) -> ConsoleEnd {
        if !hasStarted { runner.start() }
        runner.perform(.refresh)
        var transcript = PlainTranscript()
        func tell(_ event: DataEvent, at now: Moment) {
            for line in transcript.lines(for: event, at: now) { Self.say(line.text, at: line.at, outlivesReader: outlivesReader) }
        }
        while true {
            var descriptors = [mailbox.descriptor, signals.descriptor]
            _ = qd_wait(&descriptors, 2, -1)
            for signal in signals.take() where signal.asksToEnd { return .signal(signal) }
            for event in mailbox.take() {
                switch event {
                case .playback(let playback): for recorded in playback.events { tell(recorded.event, at: recorded.at) }
                // The end of a recording.
                case .replay(let replay) where !replay.isPlaying && replay.loadedPercent == 100: return .quit
                default: tell(event, at: Clock.now())
                }
            }
        }
    }

    /// Prints a line with its time. Any thread may call it.
    package static func say(_ line: String, at moment: Moment, outlivesReader: Bool) {
        let text = "\(Format.clock(moment, zone: Clock.timeZone)) \(line)"
        // `print` would buffer 4 KB if the output is a pipe.
        guard outlivesReader else { return StandardStream.output.say(text) }
        _ = Descriptor.write(Array((TerminalText.visible(text) + "\n").utf8), to: STDOUT_FILENO)
    }

    /// A summary of everything that should cause a new line when it changes. Revisions do not, since they change all the time.
    package static func summary(_ cluster: ClusterState, at now: Moment = Clock.now()) -> String {
        let verdict = cluster.verdict(at: now)
        let members = zip(cluster.members, verdict.members).map { member, found in
            let state = switch found.state {
            case .starting, .leader, .follower, .learner, .preCandidate, .candidate, .paused, .stopping, .blocked, .hung, .down: "\(found.state)"
            case .cutOff: "cut off"
            case .noLeader: "without a leader"
            case .answers: "up"
            case .unreachable: "works"
            case .unknown: "not known"
            }
            return "\(member.name) \(member.endpoint) \(state)" + (member.isSilent ? ", not reachable from here" : "")
        }
        let leader = switch verdict.leadership {
        case .member(let id): "leader \(verdict[id]?.name ?? "") term \(cluster.members.first { $0.id == id }?.term ?? 0)"
        case .unnamed: "a leader that is not named"
        case .none: "no leader"
        case .unknown: "leader not known"
        }
        return ([leader] + members).joined(separator: " | ")
    }

    /// Scripts read the start of an election's line, so its bounds and its kind follow in parentheses.
    static func details(of event: ClusterEvent) -> String {
        var parts = event.election?.isHandOver == true ? ["a hand-over"] : []
        if let outage = event.outage, outage.exact == nil { parts.append("outage: \(outage.text)") }
        return parts.isEmpty ? "" : " (\(parts.joined(separator: "; ")))"
    }

    package static func text(of kind: ClusterEvent.Kind) -> String {
        switch kind {
        case .elected(let leader, let previous, _, let term, let gap, _):
            "\(leader) elected in term \(term)\(previous.map { ", after \($0)" } ?? "")\(gap.map { ", no writes for \($0) ms" } ?? "")"
        case .leaderLost(let previous, let term): "\(previous) no longer leads term \(term)"
        case .campaign(let member, let term, let isPreVote): "\(member) campaigns for term \(term)\(isPreVote ? " (pre-vote)" : "")"
        case .memberDown(let member, let reason, _, let wasLeader): "\(member) down: \(reason)\(wasLeader ? " (it led)" : "")"
        case .memberUp(let member, let after): "\(member) up\(after.map { " after \($0) ms" } ?? "")"
        case .memberUnreachable(let member, let reason, let wasLeader): "\(member) cannot be reached from here: \(reason)\(wasLeader ? " (it leads)" : "")"
        case .memberReachable(let member, let after): "\(member) answers again after \(after) ms"
        case .paused(let member): "\(member) paused"
        case .resumed(let member): "\(member) resumed"
        case .isolated(let member): "\(member) cut off"
        case .rejoined(let member): "\(member) reachable again"
        case .transferRequested(let from, let to): "leadership \(from.map { "from \($0) " } ?? "")to \(to) requested"
        case .alarm(let member, let kind, let isRaised): "alarm \(kind) \(isRaised ? "raised" : "cleared") on \(member)"
        case .compacted(let revision): "compacted to revision \(revision)"
        case .leaseExpired(let lease, let keys): "lease \(Format.hex(lease)) expired, \(keys) keys gone"
        case .workload(let isOn): "workload \(isOn ? "on" : "off")"
        case .faultOn(let text): "fault: \(text)"
        case .faultOff(let text): "healed: \(text)"
        case .note(let text, _): text
        }
    }
}
