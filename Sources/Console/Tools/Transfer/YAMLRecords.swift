import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// Keys in YAML: the output of `quarterdeck dump`, a list of mappings with `key` and `value`, or with `isMap` one
/// mapping in which each name is a key.
final class YAMLRecords: RecordSource {
    private var entries: YAMLEntries
    private let isMap: Bool
    private let nested: NestedValues?
    /// False for the text of an editor, whose user cannot give `--nested`.
    var offersNesting: Bool = true
    /// The further keys of a nested value, last first.
    private var pending: [NestedValues.Pair] = []
    /// The further entries of a document in flow style, last first.
    private var parts: [(node: YAMLNode, line: Int)] = []
    private var names = NestedNames()
    private var anchors = YAMLAnchors()
    /// The keys from an outermost `<<`, by name. They count at the end of the document, unless it has the name.
    private var merged: [(name: [UInt8], pairs: [NestedValues.Pair])] = []
    private var nameHashes: Set<UInt64> = []
    private(set) var account = SourceAccount()
    private(set) var line = 0
    private var intake: RecordIntake
    private var isOpen = false
    private var hasEnded = false
    /// All keys before the dump that is being read.
    private var keysBefore = 0
    /// The name above the list that is being read; nil: none was there.
    private var section: String?
    private var head = DumpHead(cluster: 0, revision: 0, ranges: [])
    /// The first comment that may be part of a value, and the number of all.
    private(set) var firstComment: RecordFault?
    private var comments = 0
    /// The lines of the current entry that have such a comment.
    private var commentLines: Set<Int> = []

    init(_ input: ByteInput, isMap: Bool = false, encoding: TextEncoding? = nil, nested: NestedValues? = nil) {
        entries = YAMLEntries(input, isMap: isMap)
        self.isMap = isMap
        self.nested = nested
        intake = RecordIntake(encoding)
    }

    func next() throws(RecordFault) -> TransferRecord? {
        while pending.isEmpty, !hasEnded {
            if let part = parts.popLast() {
                if let record = try record(in: part.node, verbatim: nil, part.line) { return record }
                continue
            }
            let entry: YAMLEntries.Entry? = try entries.next()
            if entry?.beginsDocument != false { try endDocument() }
            hasEnded = entry == nil
            if let entry, let record = try record(in: entry) { return record }
        }
        if let pair = pending.popLast() { return try intake.record(pair, line: line) }
        if isOpen { account.endsEarly(after: intake.keys - keysBefore) }
        account.doubts += intake.doubts
        if let firstComment {
            let others = comments > 1 ? " (and \(Format.plural(Int64(comments - 1), "more line")))" : ""
            let text = "line \(firstComment.line ?? 1)\(others): \(firstComment.reason)"
            account.doubts.append(Doubt(.lines, stops: .writes, text))
        }
        return nil
    }

    /// - Returns: nil if the entry has no key, or has put its keys into `pending`, `parts` or `merged`.
    private func record(in entry: YAMLEntries.Entry) throws(RecordFault) -> TransferRecord? {
        let line: Int = entry.line
        let node: YAMLNode
        let verbatim: String?
        do throws(TextFile.Fault) {
            let text: String = try TextFile.text(entry.bytes)
            commentLines = []
            verbatim = entry.isMerge || entry.isFlow ? nil : verbatimValue(in: text)
            anchors.beginPart(at: line, keepsText: verbatim != nil)
            var omissions: [YAMLOmission] = []
            let root = Result { () throws(TextFile.Fault) in
                try YAMLFile.compose(text, anchors: &anchors, omissions: &omissions, limitBytes: YAMLEntries.limitBytes)
            }
            // An omission may be the cause of a syntax error behind it.
            if verbatim == nil { try check(omissions, in: text, line, isFlow: entry.isFlow) }
            guard let root = try root.get() else { return nil }
            node = root
        } catch { throw RecordFault(error.reason, line: line + (error.line ?? 1) - 1) }
        if entry.isFlow, !isMap || node.mapping != nil {
            parts = node.parts.map { (node: $0.node, line: line + $0.line - 1) }.reversed()
            return nil
        }
        if isMap, entry.isMerge, let fields = node.mapping {
            self.line = line
            for field in fields { merged.append(try pairs(of: field, verbatim: nil, line)) }
            return nil
        }
        return try record(in: node, verbatim: verbatim, line)
    }

    private func record(in node: YAMLNode, verbatim: String?, _ line: Int) throws(RecordFault) -> TransferRecord? {
        if isMap, let fields = node.mapping {
            for field in fields { nameHashes.insert(KeyCensus.hash(Array((field.key.string ?? "").utf8))) }
        }
        if let field = nestedValue(in: node) {
            self.line = line
            pending = try pairs(of: field, verbatim: verbatim, line).pairs.reversed() + pending
            return nil
        }
        guard let record = try record(node, line) else { return nil }
        self.line = line
        return record
    }

    private func endDocument() throws(RecordFault) {
        if let unused = anchors.endDocument() { throw RecordFault(unused.reason, line: unused.mark.line) }
        // A later `<<` takes precedence over an earlier one.
        for (name, pairs) in merged.reversed() where nameHashes.insert(KeyCensus.hash(name)).inserted {
            pending += pairs.reversed()
        }
        merged = []
        nameHashes = []
    }

    // MARK: Nested values

    private typealias Field = (key: YAMLNode, value: YAMLNode)

    /// The key and value of an entry whose value needs `--nested`.
    private func nestedValue(in entry: YAMLNode) -> Field? {
        func isNested(_ value: YAMLNode) -> Bool {
            offersNesting && value.scalar == nil || nested != nil && value.lacksValue
        }
        if isMap { return entry.mapping.flatMap { $0.count == 1 && isNested($0[0].value) ? $0[0] : nil } }
        guard section == nil || section == "keys", case .sequence(let items) = entry, items.count == 1,
            case .mapping(let fields) = items[0], fields.count == 2,
            let key = fields["key"], let value = fields["value"], isNested(value)
        else { return nil }
        return (key: key, value: value)
    }

    private func pairs(
        of entry: Field, verbatim: String?, _ line: Int
    ) throws(RecordFault) -> (name: [UInt8], pairs: [NestedValues.Pair]) {
        let key: [UInt8] = try field(entry.key, "a key", line).bytes
        if let verbatim { return (name: key, pairs: [(key: key, value: .bytes(Array(verbatim.utf8)))]) }
        guard let nested else {
            guard entry.value.scalar != nil else { throw NestedValues.question(key, line: line) }
            let value: RecordIntake.Field = try field(entry.value, "the value of \(Shown.text(key))", line)
            return (name: key, pairs: [(key: key, value: value)])
        }
        let pairs = try nested.pairs(of: key, yaml: entry.value, line: line, names: &names) {
            (node, what) throws(RecordFault) in
            try field(node, what, line)
        }
        return (name: key, pairs: pairs)
    }

    /// The text of a value for `--nested value`, with its comments, tags and anchors.
    /// nil: the entry has no such value, or its text would not be complete without the rest of the file.
    private func verbatimValue(in entry: String) -> String? {
        guard nested == .value else { return nil }
        var (anchors, omissions) = (YAMLAnchors(), [YAMLOmission]())
        let limit: Int = YAMLEntries.limitBytes
        guard let node = try? YAMLFile.compose(entry, anchors: &anchors, omissions: &omissions, limitBytes: limit),
            let value = nestedValue(in: node)?.value, value.scalar == nil,
            omissions.allSatisfy({ $0.mark > value.mark })
        else { return nil }
        return NestedValues.text(of: value, in: entry)
    }

    /// A comment may be intended, so it is a doubt. Other omissions are faults.
    private func check(
        _ omissions: [YAMLOmission], in entry: String, _ line: Int, isFlow: Bool
    ) throws(TextFile.Fault) {
        for omission in omissions {
            // The intake names the keys that lack a value.
            if omission.kind == .emptyBlock, nested != nil { continue }
            guard omission.isComment else { throw TextFile.Fault(omission.reason, line: omission.mark.line) }
            // The lines beside the lists hold no keys or values.
            guard isMap || isFlow || entry.drop(while: \.isWhitespace).hasPrefix("-") else { continue }
            commentLines.insert(line + omission.mark.line - 1)
            comments += 1
            if firstComment == nil { firstComment = RecordFault(omission.reason, line: line + omission.mark.line - 1) }
        }
    }

    // MARK: Meaning

    private func record(_ node: YAMLNode, _ line: Int) throws(RecordFault) -> TransferRecord? {
        switch node {
        case .sequence(let items):
            guard !isMap, items.count == 1, case .mapping(let fields) = items[0] else {
                throw RecordFault(isMap ? "a list where names with values belong" : "an entry is a mapping with key and value", line: line)
            }
            if section == "ranges" {
                head.ranges.append(try range(fields, line))
                return nil
            }
            if section == "other_revisions" { return nil }
            return try key(fields, line)
        case .mapping(let fields):
            if isMap, fields.count != 1 { throw RecordFault("write each name on a line of its own", line: line) }
            for (name, value) in fields {
                let word = try field(name, "a name", line)
                if isMap { return try intake.record(word, try field(value, "the value of \(Shown.text(word.bytes))", line), line: line) }
                try take(String(decoding: word.bytes, as: UTF8.self), value, line)
            }
            return nil
        case .scalar(let scalar):
            if scalar.string.isEmpty { return nil }
            throw RecordFault("expected a list of mappings with key and value", line: line)
        }
    }

    /// A line beside the list of keys.
    private func take(_ name: String, _ value: YAMLNode, _ line: Int) throws(RecordFault) {
        let text = value.scalar?.string ?? ""
        section = name
        switch name {
        case "quarterdeck_dump":
            guard let version = Int64(text).flatMap(DumpHead.Version.init) else {
                throw RecordFault("a newer quarterdeck wrote this dump", line: line)
            }
            if version == .filtered { account.markFiltered() }
            if isOpen { throw RecordFault("another dump begins before the one above has ended: that one is incomplete", line: line) }
            isOpen = true
            keysBefore = intake.keys
            head = DumpHead(cluster: 0, revision: 0, ranges: [])
        case "cluster": head.cluster = Hexadecimal.number(text.utf8) ?? 0
        case "revision": head.revision = Int64(text) ?? 0
        case "ranges": break
        case "keys":
            if isOpen { account.head = head }
            if !text.isEmpty, !value.isNull {
                throw RecordFault("keys is not a list; if each name is a key, add --format map", line: line)
            }
            // `keys: []` has none; anything else in one line is not what was written.
            if case .sequence(let items) = value, !items.isEmpty { throw RecordFault("write each entry of keys on lines of its own, beginning with \"- key: \"", line: line) }
        case "end_of_dump":
            guard let count = Int64(text) else { throw RecordFault("the file ends in the middle: it is not whole", line: line) }
            if isOpen { account.compare(count, with: intake.keys - keysBefore) }
            isOpen = false
        case "other_revisions": account.markMixed()
        default:
            throw RecordFault(
                "\(Shown.text(Array(name.utf8))) is unknown here; if each name is a key, add --format map", line: line)
        }
    }

    private func key(_ fields: YAMLNode.Mapping, _ line: Int) throws(RecordFault) -> TransferRecord {
        var record = TransferRecord([], [])
        var key: RecordIntake.Field?, found: RecordIntake.Field?
        for (name, value) in fields {
            let word: String = name.string ?? ""
            switch word {
            case "key": key = try field(value, "a key", line)
            case "value": found = try field(value, "the value", line)
            case "created": record.createRevision = Int64(value.string ?? "") ?? 0
            case "revision": record.modRevision = Int64(value.string ?? "") ?? 0
            case "version": record.version = Int64(value.string ?? "") ?? 0
            case "lease": record.lease = LeaseID(Int64(bitPattern: Hexadecimal.number((value.string ?? "").utf8) ?? 0))
            case "lease_ttl": record.leaseSeconds = Int64(value.string ?? "")
            default:
                let place: Int = line + name.mark.line - 1
                throw RecordFault("\(Shown.text(Array(word.utf8))) is unknown; an entry has key and value", line: place)
            }
        }
        guard let key else { throw RecordFault("an entry without a key", line: line) }
        guard let found else { throw RecordFault("\(Shown.text(key.bytes)) has no value", line: line) }
        // What we wrote is stored as it is.
        let isOurs = isOpen || record.createRevision > 0 || record.modRevision > 0
        let taken = try intake.record(isOurs ? .bytes(key.bytes) : key, isOurs ? .bytes(found.bytes) : found, line: line)
        (record.key, record.value) = (taken.key, taken.value)
        return record
    }

    private func range(_ fields: YAMLNode.Mapping, _ line: Int) throws(RecordFault) -> KeyBounds {
        var range = KeyBounds(start: [], end: nil)
        for (name, value) in fields {
            if name.scalar?.string == "start" { range.start = try field(value, "start", line).bytes } else { range.end = try field(value, "end", line).bytes }
        }
        return range
    }

    /// What is written, whatever YAML takes it for: `1.10` stays `1.10`.
    private func field(_ node: YAMLNode, _ what: String, _ line: Int) throws(RecordFault) -> RecordIntake.Field {
        let place = line + max(0, (node.mark.line) - 1)
        guard let scalar = node.scalar else { throw RecordFault("\(what) is not text: a value is written between quotes, or as lines below |", line: place) }
        if node.isBinary {
            guard let data = Data(base64Encoded: scalar.string.filter { !$0.isWhitespace }) else {
                throw RecordFault("\(what) is not base64", line: place)
            }
            return .bytes(Array(data))
        }
        if node.isNull, scalar.string.isEmpty, commentLines.contains(place) {
            throw RecordFault(
                "\(what) is missing, because YAML takes # for the start of a comment: put it between quotes",
                line: place)
        }
        if node.isNull { throw RecordFault("\(what) is missing: \"\" is an empty text, and \"null\" the word", line: place) }
        return .text(Array(scalar.string.utf8))
    }
}
