import Base
import QuarterdeckModel
import QuarterdeckPlatform

/// Keys in JSON, whoever wrote it, without ever holding more than one of them:
/// - the lines of `quarterdeck dump`, also cut out of it, sorted or laid out anew by other tools;
/// - the answer of `etcdctl get -w json` and of etcd's gateway, whose keys and values are base64, and single entries of its `kvs`;
/// - `consul kv export` and Consul's API, whose values are base64;
/// - lists of objects with `key` and `value`, as etcd-dump for the v2 API wrote them, and the v2 API's own tree of `nodes`;
/// - with `isMap`, one object in which each name is a key.
final class JSONRecords: RecordSource {
    private let scanner: JSONScanner
    private let isMap: Bool
    private let nested: NestedValues?
    /// The further keys of a nested value, last first.
    private var pending: [NestedValues.Pair] = []
    private var names = NestedNames()
    private(set) var account = SourceAccount()
    private(set) var line = 0
    private var intake: RecordIntake
    private var frames: [Frame] = []
    /// A dump has begun and not ended yet.
    private var isOpen = false
    /// All keys before the dump that is being read.
    private var keysBefore = 0
    /// The last line of a dump that came before its first one, as after `sort`.
    private var earlyEnd: (count: Int64, keysBefore: Int)?

    private enum Frame {
        case list
        case object(Fields)
    }

    /// What is known of the object that is being read.
    private struct Fields {
        var line: Int
        var isFirst = true
        var key: [UInt8]?
        var value: [UInt8]?
        /// The value, if it is an object or a list.
        var nestedValue: (source: [UInt8], line: Int)?
        var keyCode: [UInt8]?
        var valueCode: [UInt8]?
        /// Only etcd's own entries have these names, and their keys and values are always base64.
        var isEtcds = false
        /// The same for Consul, whose keys are text.
        var isConsuls = false
        /// `quarterdeck dump` wrote it, and text there is stored as it is.
        var isOurs = false
        var isFolder = false
        /// It holds keys, or says something of them.
        var isFrame = false
        var isHead = false
        var isEnd = false
        var count: Int64?
        var cluster: UInt64 = 0
        var ranges: [KeyBounds] = []
        var turns = false
        var record = TransferRecord([], [])
        /// All keys before the answer whose `kvs` it holds.
        var keysBefore: Int?
    }

    private static let depthLimit = 200

    init(_ input: ByteInput, isMap: Bool = false, encoding: TextEncoding? = nil, nested: NestedValues? = nil) {
        scanner = JSONScanner(input: input)
        self.isMap = isMap
        self.nested = nested
        intake = RecordIntake(encoding)
    }

    func next() throws(RecordFault) -> TransferRecord? {
        if let pair = pending.popLast() { return try intake.record(pair, line: line) }
        while true {
            switch frames.last {
            case nil:
                guard let byte = try scanner.peek() else {
                    finish()
                    return nil
                }
                // Between the lines of a list that somebody took apart.
                if byte == UInt8(ascii: ","), !isMap { scanner.input.skip() } else { try begin(byte) }
            case .list:
                if try scanner.take(UInt8(ascii: "]")) {
                    frames.removeLast()
                } else {
                    if try scanner.take(UInt8(ascii: ",")) { continue }
                    guard let byte = try scanner.peek() else { throw scanner.fault("the file ends in the middle: it is not whole") }
                    try begin(byte)
                }
            case .object(var fields):
                // Taken out while it changes, so that nothing is copied.
                frames.removeLast()
                if try scanner.take(UInt8(ascii: "}")) {
                    if let record = try end(fields) { return record }
                    continue
                }
                if !fields.isFirst { try scanner.expect(UInt8(ascii: ",")) }
                if !fields.isFirst, try scanner.peek() == UInt8(ascii: "}") { throw scanner.fault("a comma before the closing }: take it out") }
                fields.isFirst = false
                let name = try scanner.text()
                try scanner.expect(UInt8(ascii: ":"))
                if isMap {
                    fields.isFrame = true
                    frames.append(.object(fields))
                    _ = try scanner.peek()
                    line = scanner.input.line
                    if let source = try scanner.nestedSource() { return try first(of: name, nested: source) }
                    guard let value = try scanner.scalar() else {
                        guard nested != nil else { throw scanner.fault(JSONRecords.missing(name)) }
                        return try intake.record((key: name, value: nil), line: line)
                    }
                    return try intake.record(.text(name), .text(value), line: line)
                }
                let opened = try read(String(decoding: name, as: UTF8.self), &fields)
                frames.append(.object(fields))
                if let opened { frames.append(opened) }
            }
        }
    }

    static func missing(_ key: [UInt8]) -> String {
        "the value of \(Shown.text(key)) is null: \"\" is an empty text, and \"null\" the word"
    }

    /// The first record of a nested value that begins in `line`. The others wait in `pending`.
    private func first(of key: [UInt8], nested source: [UInt8]) throws(RecordFault) -> TransferRecord? {
        guard let nested else { throw NestedValues.question(key, line: line) }
        pending = try nested.pairs(of: key, json: source, line: line, names: &names).reversed()
        return try next()
    }

    private func begin(_ byte: UInt8) throws(RecordFault) {
        guard frames.count < JSONRecords.depthLimit else { throw scanner.fault("more than \(JSONRecords.depthLimit) levels deep") }
        switch byte {
        case UInt8(ascii: "{"):
            scanner.input.skip()
            frames.append(.object(Fields(line: scanner.input.line)))
        case UInt8(ascii: "[") where !isMap:
            scanner.input.skip()
            frames.append(.list)
        default: throw scanner.fault("\(JSONScanner.name(byte)) where an object with a key and its value belongs")
        }
    }

    /// - Returns: what the field opened, to be read next.
    private func read(_ name: String, _ fields: inout Fields) throws(RecordFault) -> Frame? {
        switch name {
        case "key", "Key", "key_base64":
            guard fields.key == nil, fields.keyCode == nil else { throw scanner.fault("an object with two keys") }
            let text = try scanner.text()
            if name == "key_base64" { fields.keyCode = text } else { fields.key = text }
        case "value", "Value", "value_base64":
            guard fields.value == nil, fields.valueCode == nil, fields.nestedValue == nil else {
                throw scanner.fault("an object with two values")
            }
            // Consul's API has null for an empty value.
            if name == "Value", try scanner.peek() == UInt8(ascii: "n") {
                try scanner.skipValue()
                return nil
            }
            _ = try scanner.peek()
            let line = scanner.input.line
            if name != "value_base64", let source = try scanner.nestedSource() {
                fields.nestedValue = (source: source, line: line)
                return nil
            }
            guard let text = try scanner.scalar() else { throw scanner.fault(JSONRecords.missing(fields.key ?? [])) }
            if name == "value_base64" { fields.valueCode = text } else { fields.value = text }
        case "flags", "Flags":
            fields.isConsuls = true
            try scanner.skipValue()
        case "create_revision", "mod_revision":
            fields.isEtcds = true
            let revision = try scanner.integer(name)
            if name == "mod_revision" { fields.record.modRevision = revision } else { fields.record.createRevision = revision }
        case "version": fields.record.version = try scanner.integer(name)
        case "created":
            fields.isOurs = true
            fields.record.createRevision = try scanner.integer(name)
        case "revision":
            fields.isOurs = true
            fields.record.modRevision = try scanner.integer(name)
        case "lease": try readLease(&fields)
        case "lease_ttl": fields.record.leaseSeconds = try scanner.integer(name)
        case "kvs", "nodes", "node":
            fields.isFrame = true
            fields.keysBefore = intake.keys
            guard let byte = try scanner.peek(), byte == UInt8(ascii: "[") || byte == UInt8(ascii: "{") else {
                try scanner.skipValue() // null: there are none
                return nil
            }
            guard frames.count < JSONRecords.depthLimit else { throw scanner.fault("more than \(JSONRecords.depthLimit) levels deep") }
            scanner.input.skip()
            return byte == UInt8(ascii: "[") ? .list : .object(Fields(line: scanner.input.line))
        case "dir": fields.isFolder = try scanner.word() == "true"
        case "more":
            if try scanner.word() == "true" { account.doubts.append(Doubt(.incomplete, stops: .losses, "--limit cut this output of etcdctl: there were more keys")) }
        case "count":
            fields.isFrame = true
            fields.count = try scanner.integer(name)
        case "header", "action":
            fields.isFrame = true
            try scanner.skipValue()
        case "quarterdeck_dump":
            fields.isHead = true
            guard let version = DumpHead.Version(rawValue: try scanner.integer(name)) else {
                throw scanner.fault("a newer quarterdeck wrote this dump")
            }
            if version == .filtered { account.markFiltered() }
        case "cluster": if fields.isHead { fields.cluster = Hexadecimal.number(try scanner.text()) ?? 0 } else { try scanner.skipValue() }
        case "ranges": if fields.isHead { fields.ranges = try readRanges() } else { try scanner.skipValue() }
        case "end_of_dump": fields.isEnd = try scanner.word() == "true"
        case "keys": if fields.isEnd { fields.count = try scanner.integer(name) } else { try scanner.skipValue() }
        case "other_revisions":
            fields.turns = fields.isEnd
            try scanner.skipValue()
        case "type", "prev_value", "prev_value_base64":
            throw scanner.fault("these are watch events, not keys: \"\(name)\" says what happened to one")
        default: try scanner.skipValue()
        }
        return nil
    }

    /// Ours are hexadecimal text, as etcdctl prints them; etcd's JSON has numbers.
    private func readLease(_ fields: inout Fields) throws(RecordFault) {
        guard try scanner.peek() == UInt8(ascii: "\"") else {
            fields.record.lease = LeaseID(try scanner.integer("lease"))
            return
        }
        let text = try scanner.text()
        let number = fields.isEtcds ? Int64(String(decoding: text, as: UTF8.self)) : Hexadecimal.number(text).map { Int64(bitPattern: $0) }
        guard let number else { throw scanner.fault("\(Shown.text(text)) is not the ID of a lease") }
        fields.record.lease = LeaseID(number)
    }

    private func readRanges() throws(RecordFault) -> [KeyBounds] {
        var ranges: [KeyBounds] = []
        try scanner.expect(UInt8(ascii: "["))
        while !(try scanner.take(UInt8(ascii: "]"))) {
            if !ranges.isEmpty { try scanner.expect(UInt8(ascii: ",")) }
            try scanner.expect(UInt8(ascii: "{"))
            var range = KeyBounds(start: [], end: nil)
            while !(try scanner.take(UInt8(ascii: "}"))) {
                _ = try scanner.take(UInt8(ascii: ","))
                let name = String(decoding: try scanner.text(), as: UTF8.self)
                try scanner.expect(UInt8(ascii: ":"))
                let text = try scanner.text()
                let bytes = name.hasSuffix("_base64") ? try RecordIntake.decoded(text, scanner.input.line) : text
                if name.hasPrefix("start") { range.start = bytes } else { range.end = bytes }
            }
            ranges.append(range)
        }
        return ranges
    }

    private func end(_ fields: Fields) throws(RecordFault) -> TransferRecord? {
        func fault(_ reason: String) -> RecordFault { RecordFault(reason, line: fields.line) }
        if fields.isHead {
            if isOpen { throw fault("another dump begins before the one above has ended: that one is incomplete") }
            isOpen = true
            keysBefore = intake.keys
            account.head = DumpHead(cluster: fields.cluster, revision: fields.record.modRevision, ranges: fields.ranges)
            return nil
        }
        if fields.isEnd {
            if isOpen, let count = fields.count { account.compare(count, with: intake.keys - keysBefore) }
            if account.head == nil, let count = fields.count { earlyEnd = (count, intake.keys) }
            if fields.turns { account.markMixed() }
            isOpen = false
            return nil
        }
        if fields.isFrame, fields.key == nil {
            let found = intake.keys - (fields.keysBefore ?? intake.keys)
            if let count = fields.count, count > found, !account.isIncomplete {
                account.doubts.append(Doubt(.incomplete, stops: .losses, "etcdctl counted \(Format.plural(count, "key")), and \(found) \(found == 1 ? "is" : "are") in the file"))
            }
            return nil
        }
        guard fields.key != nil || fields.keyCode != nil else {
            throw fault("an object without \"key\"; if each of its names is a key, add --format map")
        }
        // The v2 API: a folder has no value.
        if fields.isFolder || fields.isFrame { return nil }
        if let value = fields.nestedValue {
            guard let key = fields.key, !fields.isEtcds, !fields.isConsuls else {
                throw fault("a value that is not text: put it between quotes, as it is to be stored")
            }
            line = value.line
            return try first(of: key, nested: value.source)
        }
        let isOurs = isOpen || fields.isOurs || fields.keyCode != nil || fields.valueCode != nil
        let value: RecordIntake.Field?
        if let code = fields.valueCode {
            value = .bytes(try RecordIntake.decoded(code, fields.line))
        } else if let text = fields.value {
            value = fields.isEtcds || fields.isConsuls ? .base64(text) : isOurs ? .bytes(text) : .text(text)
        } else {
            // etcd and Consul leave empty values out.
            guard fields.isEtcds || fields.isConsuls else { throw fault("\(Shown.text(fields.key ?? [])) has no value") }
            value = nil
        }
        let key: RecordIntake.Field
        if let code = fields.keyCode {
            key = .bytes(try RecordIntake.decoded(code, fields.line))
        } else {
            let text = fields.key ?? []
            key = fields.isEtcds ? .base64(text) : isOurs || fields.isConsuls ? .bytes(text) : .text(text)
        }
        line = fields.line
        var record = fields.record
        let taken = try intake.record(key, value, line: line)
        (record.key, record.value) = (taken.key, taken.value)
        return record
    }

    private func finish() {
        // In any other order, and with another count, the early line may be the rest of another dump.
        let isSorted = earlyEnd?.keysBefore == 0 && keysBefore == intake.keys
        if isOpen, let earlyEnd, isSorted || earlyEnd.count == intake.keys {
            account.compare(earlyEnd.count, with: intake.keys)
        } else if isOpen {
            account.endsEarly(after: intake.keys - keysBefore)
        }
        account.doubts += intake.doubts
    }
}
