import Base
import Logging
import QuarterdeckPlatform
import QuarterdeckSystem

/// Lines on their way to a descriptor or a file. Who logs never waits: a pipe that nobody reads, or a disk that stands still, costs lines and not the
/// node's service (incident 48, docs/internals/incidents.md). What did not fit is counted, and told once there is room again.
final class LogSink: @unchecked Sendable {
    // @unchecked: everything that changes is under the condition's lock.
    static let standardError = LogSink(.descriptor(2))

    enum Target {
        /// Shared with others, and perhaps a pipe.
        case descriptor(Int32)
        case file(LogFile)
    }
    private let target: Target
    /// Bytes that may wait.
    private let limit = 1 << 20
    private let condition = ThreadCondition()
    private var waiting: [UInt8] = []
    private var dropped = 0
    private var isWriting = false
    private var isStarted = false

    init(_ target: Target) { self.target = target }

    /// - Parameter line: with its line end.
    func take(_ line: String) {
        condition.withLock {
            guard waiting.count + line.utf8.count <= limit else {
                dropped += 1
                return
            }
            waiting.append(contentsOf: line.utf8)
            if !isStarted {
                isStarted = true
                startThread { [self] in while true { writeWhatWaits() } }
            }
            condition.broadcast()
        }
    }

    /// Waits until everything is written, at most so long. To be called before the process ends.
    func flush(withinSeconds seconds: Double) {
        let limit = Date(timeIntervalSinceNow: seconds)
        condition.withLock {
            while isWriting || !waiting.isEmpty {
                guard condition.wait(until: limit) else { return }
            }
        }
    }

    /// Not inlined: Swift 6.3 never finishes optimizing it inside an endless loop.
    @inline(never) private func writeWhatWaits() {
        var bytes: [UInt8] = []
        condition.withLock {
            isWriting = false
            condition.broadcast()
            while waiting.isEmpty { condition.wait() }
            isWriting = true
            swap(&bytes, &waiting)
            if dropped > 0 {
                bytes.append(contentsOf: "{\"level\":\"warn\",\"ts\":\"\(JSONLogHandler.timestamp())\",\"msg\":\"log lines were dropped because their reader was too slow\",\"lines\":\(dropped)}\n".utf8)
                dropped = 0
            }
        }
        switch target {
        // A failure has no other place to be logged.
        case .descriptor(let descriptor): _ = Descriptor.write(bytes, to: descriptor)
        case .file(let file):
            // Count the lines that a full disk refused.
            let lost = bytes[bytes.withUnsafeBytes { file.write($0) }...].count { $0 == UInt8(ascii: "\n") }
            if lost > 0 { condition.withLock { dropped += lost } }
        }
    }
}

/// `--log-format`.
enum LogFormat: Hashable, Sendable {
    case json
    /// For people: time, level and message between tabs, then the fields, if there are any, as a JSON object. (zap)
    case console
}

/// One JSON object a line, with the keys that etcd's logs have: level, ts, msg, then the fields.
struct JSONLogHandler: LogHandler {
    var metadata: Logger.Metadata = [:]
    var logLevel: Logger.Level
    private let sinks: [LogSink]
    private let format: LogFormat

    init(level: Logger.Level, sinks: [LogSink], format: LogFormat = .json) {
        logLevel = level
        self.sinks = sinks
        self.format = format
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let level = switch event.level {
        case .trace, .debug: "debug"
        case .info, .notice: "info"
        case .warning: "warn"
        case .error: "error"
        case .critical: "fatal"
        }
        let fields = metadata.merging(event.metadata ?? [:]) { $1 }.sorted { $0.key < $1.key }
            .map { (JSONString.quoted($0.key), JSONString.quoted("\($0.value)")) }
        var line: String
        switch format {
        case .json:
            line = "{\"level\":\"\(level)\",\"ts\":\"\(JSONLogHandler.timestamp())\",\"msg\":\(JSONString.quoted("\(event.message)"))"
            for (key, value) in fields { line += ",\(key):\(value)" }
            line += "}\n"
        case .console:
            line = "\(JSONLogHandler.timestamp())\t\(level)\t" + TerminalText.visible("\(event.message)").replacing("\n", with: "\\n")
            if !fields.isEmpty { line += "\t{" + fields.map { "\($0): \($1)" }.joined(separator: ", ") + "}" }
            line += "\n"
        }
        for sink in sinks { sink.take(line) }
    }

    static func timestamp() -> String {
        Date().formatted(.iso8601.year().month().day().timeZone(separator: .omitted).time(includingFractionalSeconds: true))
    }
}
