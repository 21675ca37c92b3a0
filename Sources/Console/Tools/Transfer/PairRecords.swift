import Base
import QuarterdeckModel

/// The plain output of `etcdctl get --prefix`: a line with the key, a line with the value. A value of several lines makes it ambiguous: its other lines look like
/// keys and values. Three facts give them away: etcdctl sorts by key, all keys begin with a slash if the first one does, and hardly any key has a blank.
final class PairRecords: RecordSource {
    private let input: ByteInput
    private var intake: RecordIntake
    private(set) var account = SourceAccount()
    private(set) var line = 0
    private var before: [UInt8]?
    /// The first key begins with a slash, so all of them do.
    private var isRooted = false
    /// The first line that may belong to a value.
    private var suspect: (key: [UInt8], line: Int)?
    /// Every line ends with CR LF; nil: nothing was read yet.
    private var endsWithCR: Bool?

    init(_ input: ByteInput, encoding: TextEncoding? = nil) {
        self.input = input
        intake = RecordIntake(encoding)
    }

    func next() throws(RecordFault) -> TransferRecord? {
        line = input.line
        guard let key = try readLine() else {
            finish()
            return nil
        }
        guard let value = try readLine() else {
            // An editor may have added one.
            if key.isEmpty {
                finish()
                return nil
            }
            throw PairRecords.ambiguous("a key without a value", line)
        }
        if key.isEmpty { throw PairRecords.ambiguous("an empty line where a key belongs", line) }
        // An empty value looks like one that was not printed.
        let record = try intake.record(.text(key), value.isEmpty ? nil : .text(value), line: line)
        if let before {
            if compareBytes(before, record.key) >= 0 {
                throw PairRecords.ambiguous("\(KeyNotation.drawn(record.key)) does not follow \(KeyNotation.drawn(before)), as etcdctl sorts keys", line)
            }
        } else {
            isRooted = record.key[0] == UInt8(ascii: "/")
        }
        if suspect == nil, isRooted && record.key[0] != UInt8(ascii: "/") || record.key.contains(where: { $0 <= 0x20 }) { suspect = (record.key, line) }
        before = record.key
        return record
    }

    private func finish() {
        account.doubts += intake.doubts
        if let suspect {
            let name = KeyNotation.drawn(suspect.key)
            account.doubts.append(Doubt(.lines, stops: .writes, "line \(suspect.line), \(name), looks like a part of the value above: \(PairRecords.advice)"))
        } else if !isRooted, intake.keys > 1 {
            account.doubts.append(Doubt(.lines, stops: .losses, "its keys look like the lines of a long value: \(PairRecords.advice)"))
        }
    }

    private static let advice = "take etcdctl get --prefix -w json"

    private static func ambiguous(_ reason: String, _ line: Int) -> RecordFault {
        RecordFault("\(reason): a value has more than one line, and its lines look like keys. Take etcdctl get --prefix -w json", line: line)
    }

    private func readLine() throws(RecordFault) -> [UInt8]? {
        var line: [UInt8] = []
        let hasEnd = try input.take(until: { $0 == 10 }, into: &line, limit: RecordIntake.valueLimitBytes)
        if !hasEnd, line.isEmpty { return nil }
        if hasEnd { input.skip() }
        if endsWithCR == nil { endsWithCR = line.last == 13 }
        if endsWithCR == true {
            guard line.last == 13 || !hasEnd else {
                throw RecordFault("some lines end with CR LF and others do not: save the file with one kind of line ends", line: input.line - 1)
            }
            if line.last == 13 { line.removeLast() }
        }
        return line
    }
}
