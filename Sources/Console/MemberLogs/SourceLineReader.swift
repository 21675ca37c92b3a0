import Base
import QuarterdeckLedger
import QuarterdeckModel

/// Converts the output of a log source to lines of the Log view.
package struct SourceLineReader {
    private static let labelLimit = 64
    private static let zoneMilliseconds: Int64 = 15 * 60_000

    let name: String
    /// The time of the newest line. Lines without a time, such as those of a crash, get this one.
    private(set) var newest: Moment?
    /// The source has started again and repeats old lines. Lines up to this time are skipped.
    private var known: Moment?
    /// The members that write the log, by the collector's label.
    private(set) var writers: [String: MemberID] = [:]
    /// The members that wrote under a label before its present writer, and the labels to which one has returned.
    private var earlierWriters: [String: Set<MemberID>] = [:]
    private var mixedLabels: Set<String> = []
    /// Stands for the writer until a line names it.
    private let unnamedWriter: MemberID

    package init(name: String, unnamedWriter: MemberID = .none) {
        self.name = name
        self.unnamedWriter = unnamedWriter
    }

    package mutating func beginAnew() { known = newest }

    /// nil: blank, or a repeated line.
    package mutating func line(_ text: String, names: [MemberID: String], now: Moment) -> LogLine? {
        guard text.contains(where: { !$0.isWhitespace }) else { return nil }
        return line(in: LogEnvelope(text), names: names, now: now)
    }

    /// - Parameter now: when the line arrived. nil: it is from the past of a log.
    mutating func line(in envelope: LogEnvelope, names: [MemberID: String], now: Moment?) -> LogLine? {
        let text = envelope.text
        let named: MemberID? = Self.writer(namedIn: text)
        if let named { setWriter(named, of: envelope.label) }
        // Any member may have written an unnamed line of a mixed log. For a past log, `LogDigester` drops those.
        let isInDoubt: Bool = named == nil && now != nil && mixedLabels.contains(envelope.label)
        let last: MemberID = writers[envelope.label] ?? names.first { $0.value == name }?.key ?? unnamedWriter
        let writer: MemberID = isInDoubt ? .none : last
        let reader = NodeLogReader(names: names)
        let fields = ConsoleLogFormat.fields(text) ?? FlatJSON.fields(text)
        let fallback = newest ?? now ?? .epoch
        let record = fields.flatMap { reader.line($0, of: 0, writer: writer, at: fallback) }
        var line = record ?? reader.plainLine(text, of: 0, at: fallback)
        var written = (record == nil ? nil : fields?.time?.wholeMilliseconds) ?? envelope.at
        if fields == nil {
            let old = TextLogFormat(ForeignText.masked(line: text))
            if let old {
                line.level = old.level
                line.part = old.part
                line.text = reader.text(old.message, [])
                line.request = LoggedRequest(message: old.message, old.message)
                written = Self.time(own: old.at, collectors: envelope.at)
            } else if line.level != .critical {
                // "tail: " begins a message of the program that reads the file.
                line.level = envelope.level ?? (text.hasPrefix("tail: ") ? .warning : .info)
            }
            let message = old?.message ?? text
            line.consensus = entries(in: line, message, writer, at: written, hasZone: envelope.at != nil, now)
        }
        if let event = line.consensus.first, event.writer != writer { setWriter(event.writer, of: envelope.label) }
        if let known {
            if written ?? known <= known { return nil }
            self.known = nil
        }
        if let written { newest = max(newest ?? written, written) }
        line.at = written ?? fallback
        line.source = name
        return line
    }

    private mutating func setWriter(_ id: MemberID, of label: String) {
        guard writers.count < Self.labelLimit || writers[label] != nil,
            let last: MemberID = writers.updateValue(id, forKey: label), last != id
        else { return }
        let earlier: Set<MemberID> = earlierWriters[label] ?? []
        if earlier.contains(id) { mixedLabels.insert(label) }
        if earlier.count < Self.labelLimit { earlierWriters[label] = earlier.union([last]) }
    }

    static func writer(namedIn text: String) -> MemberID? {
        let bytes = Array(text.utf8)[...]
        let labels = bytes.has(RunLog.ownStart) ? ["\"id\":"] : ["local-member-id\":", "starting member "]
        guard let label = labels.first(where: bytes.has),
            let end = bytes.firstRange(of: label.utf8)?.upperBound
        else { return nil }
        let digits = bytes[end...].drop { $0 == 32 || $0 == 34 }.prefix { $0 != 32 && $0 != 34 }
        return Hexadecimal.number(digits).flatMap { $0 == 0 ? nil : MemberID($0) }
    }

    /// The collector's time has a zone, but its year may be a guess. etcd's own is exact, unless it has whole seconds.
    private static func time(own: Moment?, collectors: Moment?) -> Moment? {
        guard let own, let collectors else { return collectors ?? own }
        let distance = collectors.since(own).milliseconds
        let zones = (distance + distance.signum() * zoneMilliseconds / 2) / zoneMilliseconds
        guard abs(zones) <= 26 * 4 else { return own }
        return own.milliseconds % 1_000 == 0 ? collectors : own.later(by: .milliseconds(zones * zoneMilliseconds))
    }

    private func entries(
        in line: LogLine, _ message: String, _ writer: MemberID, at written: Moment?, hasZone: Bool, _ now: Moment?
    ) -> [LogEntry] {
        guard let time = written ?? newest else { return [] }
        var origin = RaftEvent.Origin(writtenAt: time)
        origin.hasWholeSeconds = time.milliseconds % 1_000 == 0
        origin.lacksZone = !hasZone
        var entries = written == nil ? [] : ConsensusLog.entries(in: message, writer: writer, origin: origin)
        let remark = RemarkLog.entry(
            in: line, message: message, writer: writer, origin: origin, isDated: written != nil)
        if let remark { entries.append(remark) }
        // The line was written by the end of its second, and before it arrived.
        let end = time.later(by: .milliseconds(999))
        let latest = now.flatMap { (time...end).contains($0) ? $0 : nil } ?? end
        for place in entries.indices where origin.hasWholeSeconds { entries[place].at = latest.bounded }
        return entries
    }
}
