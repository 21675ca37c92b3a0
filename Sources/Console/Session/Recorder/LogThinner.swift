import QuarterdeckMemberLogs
import QuarterdeckModel

/// So many lines at once, and then one for each interval.
struct Allowance {
    let burst: Int64
    let intervalMilliseconds: Int64
    /// The time at which the allowance is whole again.
    var wholeAt = Moment(milliseconds: 0)

    mutating func take(at now: Moment) -> Bool {
        guard wholeAt.since(now).milliseconds < burst * intervalMilliseconds else { return false }
        wholeAt = max(wholeAt, now).later(by: .milliseconds(intervalMilliseconds))
        return true
    }
}

/// Chooses the lines of the members' logs that a recorder keeps, and sums up the slow requests in them.
/// A value without clock or I/O.
struct LogThinner {
    private struct Subject: Hashable {
        var operation: String
        var prefix: String
        var caller: String?
    }

    private static let lineCells = 500
    private static let subjectLimit = 1_000
    private static let loadLimit = 8
    /// Lines below a warning that help to explain an incident.
    private static let words = ["election", "elected", "leader", "compact"]

    /// A log begins with old lines. An earlier run has recorded those before this time.
    private let start: Moment
    /// A flood of warnings must not push out the line that names the cause, so each kind has its own allowance.
    private var decisive = Allowance(burst: 100, intervalMilliseconds: 10_000)
    private var requests = Allowance(burst: 20, intervalMilliseconds: 10_000)
    private var others = Allowance(burst: 300, intervalMilliseconds: 2_000)
    private var lines: [LogLine] = []
    private var droppedCount = 0
    private var loads: [Subject: CallerLoad] = [:]

    init(from start: Moment) { self.start = start }

    mutating func receive(_ fresh: [LogLine], at now: Moment) {
        for var line in fresh where line.at >= start {
            let isDecisive = line.level == .critical || LogSign(line) != nil
            guard
                isDecisive || line.level >= .warning || line.part == "journal"
                    || Self.words.contains(where: { line.text.contains($0) })
            else { continue }
            let request = line.request.take()
            if let request { count(request, at: line.at) }
            let isKept =
                if line.part == "journal" {
                    true
                } else if isDecisive {
                    decisive.take(at: now)
                } else {
                    request != nil ? requests.take(at: now) : others.take(at: now)
                }
            line.text = Format.fittedMiddle(line.text, Self.lineCells)
            if isKept { lines.append(line) } else { droppedCount += 1 }
        }
    }

    private mutating func count(_ request: LoggedRequest, at moment: Moment) {
        guard request.key != ReadCheck.key else { return }
        let prefix = KeyNotation.write(WriteTally.prefix(of: request.keyBytes))
        var subject = Subject(operation: request.operation, prefix: prefix, caller: request.caller)
        if loads[subject] == nil, loads.count >= Self.subjectLimit {
            subject = Subject(operation: request.operation, prefix: WriteSample.otherPrefixes)
        }
        let old = loads[subject]
        loads[subject] = CallerLoad(
            .log, during: min(old?.from ?? moment, moment)...max(old?.until ?? moment, moment),
            operation: subject.operation, prefix: subject.prefix, caller: subject.caller, calls: (old?.calls ?? 0) + 1,
            bytes: (old?.bytes ?? 0) + request.bytes)
    }

    /// The lines since the last call.
    mutating func takeLines() -> [LogLine] { exchange(&lines, with: []) }

    /// The heaviest of the slow requests since the last call. The next lines report how many were left out.
    mutating func takeLoads(at now: Moment) -> [CallerLoad] {
        if droppedCount > 0 {
            let text = "\(Format.plural(Int64(droppedCount), "line")) left out: too many at once"
            lines.append(LogLine(at: now, node: 0, level: .warning, part: "recorder", text: text))
            droppedCount = 0
        }
        return Array(exchange(&loads, with: [:]).values).heaviest(Self.loadLimit)
    }
}
