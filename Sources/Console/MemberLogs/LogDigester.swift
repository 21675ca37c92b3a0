import Algorithms
import Base
import QuarterdeckModel

/// Reads the lines of one file or command into a digest for each member that wrote them. It parses only the lines
/// that matter, since a night may have millions of others.
package struct LogDigester {
    /// The lines of one member with one label.
    package struct Part {
        package var label: String
        package var digest: LogDigest
        /// The member's own name, if a line has it.
        package var loggedName: String?
        package var runs = RunLog()
        var lastRecord: LogEnvelope?
        /// The entries of each line, in the order of the input.
        fileprivate var lines: [[LogEntry]] = []
        /// The records before the present one, and the number of the next ones whose times are wanted. The last line of
        /// a run is beside the next start, on either side.
        fileprivate var recent: [LogEnvelope] = []
        fileprivate var wantedTimes = 0
        /// Its name from a line that also has the member's ID.
        fileprivate var certainName: String?
        /// Otherwise its voters are those that it has asked for their votes.
        fileprivate var hasListedVoters = false
        /// The events of lines without the member's ID. They count for the writer of the line before them.
        fileprivate var inferredEvents: Set<LogEntry> = []

        package init(label: String, digest: LogDigest = LogDigest(LogCoverage(name: ""))) {
            self.label = label
            self.digest = digest
        }
    }

    /// The writer of events until a line names it.
    package static let unnamed = MemberID(.max)
    private static let partLimit = 32
    /// etcd's longest usual record takes 30 lines of 80 columns.
    private static let pieceLimit = 64
    /// About 3,000 elections.
    static let eventLimit = 40_000
    private static let nameKeywords = ["{Name:", "starting an etcd server", "name = "]
    /// More than the warnings with which a process begins.
    private static let neighbourCount = 8
    /// Enough for the lines of one crash and one start.
    fileprivate static let endingLimit = 16

    private var parts: [Part] = []
    private var current = 0
    /// The labels under which the lines of several members alternate.
    private var mixedLabels: Set<String> = []
    private var reader = SourceLineReader(name: "", unnamedWriter: unnamed)
    /// The last line that is not a record, which may be the error of the program that prints the log.
    package private(set) var lastOtherLine: String?
    /// The first pieces of a record that a terminal or a mail program has wrapped.
    private var wrapped: [String] = []

    package init() {}

    package mutating func add(_ text: String) {
        guard let last = text.utf8.last(where: { $0 > 32 }) else { return }
        let isClosed: Bool = last == UInt8(ascii: "}")
        if isClosed, wrapped.isEmpty { return take(text) }
        let beginsRecord: Bool = Array(text.utf8)[...].has(#"{"level":""#)
        if beginsRecord || wrapped.count == Self.pieceLimit { takeUnfinished() }
        guard !wrapped.isEmpty || beginsRecord && !isClosed else { return take(text) }
        wrapped.append(text.trimmed(of: "\r"))
        guard isClosed else { return }
        let whole: String = wrapped.joined()
        guard FlatJSON.fields(LogEnvelope(whole).text) != nil else { return }
        wrapped = []
        take(whole)
    }

    /// The record was cut off, and the lines after it are lines of their own.
    private mutating func takeUnfinished() {
        for text in exchange(&wrapped, with: []) { take(text) }
    }

    private mutating func take(_ text: String) {
        let envelope = LogEnvelope(text)
        choosePart(for: envelope)
        let bytes = Array(envelope.text.utf8)[...]
        let coverage = parts[current].digest.coverage
        let isInfo = !coverage.hasInfoLines && ["info", "I | ", "INFO"].contains(where: bytes.prefix(60).has)
        let isStart = envelope.isRecord && RunLog.startKeywords.contains(where: bytes.has)
        let isNeeded =
            coverage.span == nil || isInfo || isStart || coverage.member == nil && bytes.has("member")
            || ConsensusLog.keywords.contains(where: bytes.has) || Self.nameKeywords.contains(where: bytes.has)
        let isUnderstood = isNeeded && parse(envelope) || envelope.isRecord
        parts[current].digest.coverage.lineCount += 1
        if isUnderstood { parts[current].digest.coverage.understoodCount += 1 } else { lastOtherLine = text }
        if envelope.isRecord || envelope.at != nil { parts[current].lastRecord = isNeeded ? nil : envelope }
        if envelope.isRecord { noteRun(envelope, isStart: isStart) }
    }

    private mutating func noteRun(_ record: LogEnvelope, isStart: Bool) {
        func time(of record: LogEnvelope) -> Moment? {
            var reader = SourceLineReader(name: "")
            _ = reader.line(in: record, names: [:], now: nil)
            return reader.newest
        }
        if isStart {
            if let at = time(of: record) { parts[current].runs.addStart(at: at) }
            for at in exchange(&parts[current].recent, with: []).compactMap(time) { parts[current].runs.add(at) }
            parts[current].wantedTimes = Self.neighbourCount
        } else if parts[current].wantedTimes > 0 {
            parts[current].wantedTimes -= 1
            if let at = time(of: record) { parts[current].runs.add(at) }
        } else {
            parts[current].recent.append(record, limit: Self.neighbourCount)
        }
    }

    /// A line without a record and a label, as of a stack trace, belongs to the one before it.
    private mutating func choosePart(for envelope: LogEnvelope) {
        guard parts.isEmpty || envelope.isRecord || !envelope.label.isEmpty else { return }
        if let known = parts.lastIndex(where: { $0.label == envelope.label }) {
            current = known
        } else if parts.count == 1, parts[0].label.isEmpty, parts[0].digest.coverage.understoodCount == 0 {
            // The lines so far were a heading.
            parts[0].label = envelope.label
        } else if parts.count < Self.partLimit {
            parts.append(Part(label: envelope.label))
            current = parts.count - 1
        }
    }

    /// - Returns: whether the line has an event.
    @discardableResult
    private mutating func parse(_ envelope: LogEnvelope, hasEnded: Bool = false) -> Bool {
        guard let line = reader.line(in: envelope, names: [:], now: nil) else { return false }
        if let writer = reader.writers[envelope.label], !hasEnded || parts[current].digest.coverage.member == nil {
            choosePart(of: writer)
        }
        parts[current].take(line, envelope, isDated: reader.newest != nil)
        return !line.consensus.isEmpty
    }

    /// Files that were joined or sorted have several members under one label.
    private mutating func choosePart(of writer: MemberID) {
        let label: String = parts[current].label
        if let known = parts[current].digest.coverage.member, known != writer {
            if let earlier = parts.firstIndex(where: { $0.label == label && $0.digest.coverage.member == writer }) {
                current = earlier
                mixedLabels.insert(label)
            } else if parts.count < Self.partLimit {
                current = parts.count
                parts.append(Part(label: label))
            }
        }
        parts[current].digest.coverage.member = writer
    }

    package mutating func finish() -> [Part] {
        takeUnfinished()
        for place in parts.indices {
            current = place
            if let last = parts[place].lastRecord.take() { parse(last, hasEnded: true) }
            parts[place].digest.entries = Array(Part.ordered(parts[place].lines).joined())
            let label: String = parts[place].label
            if parts.count(where: { $0.label == label }) > 1 { parts[place].loggedName = parts[place].certainName }
            if mixedLabels.contains(label) { parts[place].dropInferredEvents() }
        }
        // A paste may begin in the middle of a line, whose first word then looks like a label.
        if parts.count == 2, parts[0].digest.coverage.lineCount == 1,
            [nil, parts[1].digest.coverage.member].contains(parts[0].digest.coverage.member)
        {
            parts[0].label = parts[1].label
        }
        return parts
    }
}

extension LogDigester.Part {
    /// Sorts by time, so that `journalctl -r` and joined files read like the log itself. A log whose clock was set back
    /// keeps its order, which its terms show.
    fileprivate static func ordered(_ lines: [[LogEntry]]) -> [[LogEntry]] {
        func hasRisingTerms(_ lines: [[LogEntry]]) -> Bool {
            let terms: [Term] = lines.compactMap { line in
                if case .step(.roleChanged, let term) = line[0].content { term } else { nil }
            }
            return terms == terms.sorted()
        }
        let steps = lines.map { $0[0].at }.adjacentPairs()
        // Lines with equal times keep the order in which they were written.
        let written = steps.count(where: >) > steps.count(where: <) ? lines.reversed() : lines
        // A line with whole seconds is dated up to a second after the next one.
        if written.adjacentPairs().allSatisfy({ $0[0].at.since($1[0].at) < .seconds(1) }) { return written }
        let sorted = written.sorted { $0[0].at < $1[0].at }
        return hasRisingTerms(written) && !hasRisingTerms(sorted) ? written : sorted
    }

    private mutating func takeRun(_ line: LogLine, isRecord: Bool) {
        if isRecord || line.level == .critical { runs.add(line.at) }
        if line.isReady { runs.addReady(at: line.at) }
        guard line.concernsEnding else { return }
        digest.endings.insert(line, at: digest.endings.partitioningIndex { $0.at > line.at })
        if digest.endings.count > LogDigester.endingLimit { digest.endings.removeFirst() }
    }

    fileprivate mutating func dropInferredEvents() {
        digest.entries = digest.entries.filter { !inferredEvents.contains($0) }
        digest.coverage.problems.append(
            "its lines are mixed with those of other members, so only those with its ID count: give one file for each")
    }

    /// A crash loop or a campaign in vain repeats itself, so its middle goes first, and then the oldest lines.
    private mutating func thin() {
        let (quarter, margin) = (LogDigester.eventLimit / 4, LogDigester.eventLimit / 40)
        let gains = lines.indices.filter { place in
            guard case .step(.leaderChanged(let leader), _) = lines[place][0].content else { return false }
            return leader != .none
        }
        let longest = ([0] + gains + [lines.count]).adjacentPairs().map { $0..<$1 }.max { $0.count < $1.count }
        if let middle = longest?.dropFirst(margin).dropLast(margin), middle.count >= quarter {
            lines.removeSubrange(middle)
        } else {
            let oldest = lines.map { $0[0].at }.sorted()[quarter]
            lines = lines.filter { $0[0].at >= oldest }.suffix(3 * quarter)
        }
        inferredEvents.formIntersection(lines.joined())
        digest.coverage.problems = ["it has too many lines about elections, so repeated or old ones are left out"]
    }

    fileprivate mutating func take(_ line: LogLine, _ envelope: LogEnvelope, isDated: Bool) {
        if isDated, envelope.isRecord || envelope.at != nil { digest.coverage.include(line.at) }
        if line.level <= .info, envelope.isRecord || !line.consensus.isEmpty { digest.coverage.hasInfoLines = true }
        if line.consensus.contains(where: { $0.origin.lacksZone && $0.remark == nil }) {
            digest.coverage.lacksZone = true
        }
        let id: String? = digest.coverage.member.map { String($0.rawValue, radix: 16) }
        let hasID: Bool = id.map(Array(envelope.text.utf8)[...].has) ?? false
        if !hasID { inferredEvents.formUnion(line.consensus) }
        if isDated { takeRun(line, isRecord: envelope.isRecord) }
        if !line.consensus.isEmpty { lines.append(line.consensus) }
        if lines.count > LogDigester.eventLimit { thin() }
        let voters = ConsensusLog.voters(in: envelope.text)
        // A starting member lists them one by one.
        if voters.count >= max(1, digest.voters.count) { (digest.voters, hasListedVoters) = (voters, true) }
        if !hasListedVoters {
            digest.voters = Array((digest.voters + ConsensusLog.parties(toRequest: envelope.text)).uniqued())
        }
        let text = envelope.text
        let label =
            text.contains(RunLog.ownStart)
            ? "\"member\":"
            : text.contains("published") ? "{Name:" : text.contains("starting an etcd") ? "\"name\":" : ": name = "
        guard let start = text.firstRange(of: label)?.upperBound else { return }
        let name = text[start...].drop { $0 == " " || $0 == "\"" }.prefix { $0 != " " && $0 != "\"" }
        // All members of some clusters have etcd's default name.
        guard !name.isEmpty, name != "default" else { return }
        loggedName = Format.fittedMiddle(Format.oneLine(String(name)), 60)
        if hasID { certainName = loggedName }
    }
}
