import Dispatch
import Logging
import QuarterdeckConnections
import QuarterdeckMemberLogs
import QuarterdeckModel
import Synchronization

/// Collects the log lines of all nodes for the Log view. Adding a line never waits. Lines are delivered ten times a second. Lines beyond the limit are counted
/// and dropped, since a person could not read them.
package final class LogFunnel: Sendable {
    private struct State {
        var lines: [LogLine] = []
        var dropped = 0
        var isScheduled = false
    }

    private static let periodMilliseconds = 100
    /// The limit for one period. A node that logs more than 5,000 lines a second repeats one problem.
    private let limit: Int

    private let state = Mutex(State())
    private let deliver: @Sendable ([LogLine]) -> Void

    /// - Parameter deliver: called on a separate thread, never twice at the same time.
    package init(limit: Int = 500, deliver: @escaping @Sendable ([LogLine]) -> Void) {
        self.limit = limit
        self.deliver = deliver
    }

    package func add(_ line: LogLine) {
        let mustSchedule = state.withLock { state in
            // The lines about an election must survive a flood of others.
            if state.lines.count < (line.consensus.isEmpty ? limit : 2 * limit) { state.lines.append(line) } else { state.dropped += 1 }
            defer { state.isScheduled = true }
            return !state.isScheduled
        }
        if mustSchedule { LogFunnel.queue.asyncAfter(deadline: .now() + .milliseconds(LogFunnel.periodMilliseconds)) { self.flush() } }
    }

    private static let queue = DispatchQueue(label: "logs")

    private func flush() {
        let taken = state.withLock { exchange(&$0, with: State()) }
        let (lines, dropped) = (taken.lines, taken.dropped)
        guard dropped > 0 else { return deliver(lines) }
        deliver(lines + [LogLine(at: Clock.now(), node: 0, level: .warning, part: "console", text: "\(dropped) log lines dropped: too many at once")])
    }
}

/// Passes the logs of nodes in this process to the Log view. `member` in the metadata is the name of the node.
package struct FunnelLogHandler: LogHandler {
    package var metadata: Logger.Metadata = [:]
    package var logLevel = Logger.Level.info
    private let funnel: LogFunnel
    private let names: @Sendable () -> [MemberID: String]

    package init(_ funnel: LogFunnel, names: @escaping @Sendable () -> [MemberID: String]) {
        self.funnel = funnel
        self.names = names
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        var fields = metadata.merging(event.metadata ?? [:]) { $1 }
        let reader = NodeLogReader(names: names())
        let member = fields.removeValue(forKey: "member").map { "\($0)" }
        let node = reader.names.first { $0.value == member }?.key ?? 0
        let level: LogLine.Level = switch event.level {
        case .trace, .debug: .debug
        case .info, .notice: .info
        case .warning: .warning
        case .error: .error
        case .critical: .critical
        }
        let message = "\(event.message)"
        let part = NodeLogReader.part(of: message, isRaft: fields["term"] != nil)
        let sorted = fields.map { (key: $0.key, value: "\($0.value)") }.sorted { $0.key < $1.key }
        funnel.add(LogLine(at: Clock.now(), node: node, level: level, part: part, text: reader.text(message, sorted)))
    }
}
