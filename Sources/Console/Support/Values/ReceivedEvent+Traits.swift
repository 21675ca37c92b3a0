import QuarterdeckModel

/// The ways in which an event changes its key. A watch counts them, to find the events that are unusual.
extension ReceivedEvent {
    private static let traitLimit = 32
    /// A longer text is not a state such as `paid`.
    private static let wordLimitBytes = 40
    /// A larger new value is not parsed for its words.
    private static let newValueLimitBytes = 2 << 10

    /// The changed fields, or the changed lines of a text.
    package var changedFields: [String] { traits?.filter(Self.isField) ?? [] }

    /// Other traits are in brackets.
    package static func isField(_ trait: String) -> Bool { trait.utf8.first != UInt8(ascii: "(") }

    /// Sets `traits` and `words`.
    package mutating func compare() {
        var found: [String] = []
        var fresh: [Word] = []
        defer { (traits, words) = (found, fresh) }
        func addWord(_ name: String, _ text: ArraySlice<UInt8>) {
            guard text.count <= Self.wordLimitBytes, fresh.count < Self.traitLimit else { return }
            let letters = text.filter(Self.isLetter)
            if !letters.isEmpty { fresh.append(Word(field: name, letters: String(decoding: letters, as: UTF8.self))) }
        }
        guard !isDelete else { return }
        guard let previous = change.previous else {
            guard kv.value.count <= Self.newValueLimitBytes, Format.isText(kv.value) else { return }
            guard let json = FieldDocument(json: kv.value) else { return addWord("", kv.value[...]) }
            for leaf in json.leaves.prefix(Self.traitLimit) {
                addWord(json.path(of: leaf).generalText, json.source(of: leaf))
            }
            return
        }
        if (previous.lease == 0) != (kv.lease == 0) { found.append("(lease)") }
        let (head, tail) = Self.sharedEnds(previous.value, kv.value)
        guard head < max(previous.value.count, kv.value.count) else { return }
        func add(_ name: String, _ old: ArraySlice<UInt8>, _ new: ArraySlice<UInt8>) {
            // A counter that turns into a message changes the same field as ever.
            let isReworded = !old.lazy.filter(Self.isLetter).elementsEqual(new.lazy.filter(Self.isLetter))
            if isReworded { addWord(name, new) }
            for trait in isReworded ? [name, "(words) " + name] : [name] {
                if !trait.isEmpty, found.count < Self.traitLimit, !found.contains(trait) { found.append(trait) }
            }
        }
        let json = FieldDocument(json: kv.value)
        // Most writes change one number or word. The old value then needs no parsing.
        if let json, let leaf = json.scalar(around: head..<kv.value.count - tail),
            case let range = json.nodes[leaf].value,
            case let end = range.upperBound + previous.value.count - kv.value.count, end > range.lowerBound,
            previous.value[head..<previous.value.count - tail].allSatisfy(Self.isWordPart),
            kv.value[head..<kv.value.count - tail].allSatisfy(Self.isWordPart)
        {
            return add(json.path(of: leaf).generalText, previous.value[range.lowerBound..<end], json.source(of: leaf))
        }
        let (old, new) = (FieldDocument(previous.value), json ?? FieldDocument(kv.value))
        guard old.hasFields || new.hasFields else { return Self.compareLines(old.bytes, new.bytes, add) }
        // A long list repeats its names.
        for field in FieldDifference.between(old, new, limit: 8 * Self.traitLimit) {
            add(field.path.generalText, field.old.map(old.source) ?? [], field.new.map(new.source) ?? [])
        }
    }

    /// Lines count only while their number stays the same. Binary values have neither lines nor words.
    private static func compareLines(
        _ old: [UInt8], _ new: [UInt8], _ add: (String, ArraySlice<UInt8>, ArraySlice<UInt8>) -> Void
    ) {
        guard Format.isText(old), Format.isText(new) else { return }
        let (before, after) = (old.split(separator: 0x0a), new.split(separator: 0x0a))
        guard before.count == after.count else { return add("(lines)", [], []) }
        guard after.count > 1 else { return add("", old[...], new[...]) }
        let lines = [old, new].map { $0.split(separator: 0x0a, omittingEmptySubsequences: false) }
        for (index, (old, new)) in zip(lines[0], lines[1]).enumerated() where old != new {
            add("line \(index + 1)", old, new)
        }
    }

    /// The numbers of equal bytes at the start and at the end. They do not overlap.
    private static func sharedEnds(_ old: [UInt8], _ new: [UInt8]) -> (head: Int, tail: Int) {
        old.withUnsafeBytes { old in
            new.withUnsafeBytes { new in
                func isSameWord(_ a: Int, _ b: Int) -> Bool {
                    old.loadUnaligned(fromByteOffset: a, as: UInt64.self)
                        == new.loadUnaligned(fromByteOffset: b, as: UInt64.self)
                }
                let shorter = min(old.count, new.count)
                var (head, tail) = (0, 0)
                while head + 8 <= shorter, isSameWord(head, head) { head += 8 }
                while head < shorter, old[head] == new[head] { head += 1 }
                while head + tail + 8 <= shorter, isSameWord(old.count - tail - 8, new.count - tail - 8) { tail += 8 }
                while head + tail < shorter, old[old.count - tail - 1] == new[new.count - tail - 1] { tail += 1 }
                return (head, tail)
            }
        }
    }

    private static func isWordPart(_ byte: UInt8) -> Bool { isLetter(byte) || byte &- 0x30 < 10 || byte &- 0x2d < 2 }

    private static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- 0x61 < 26 || byte >= 0x80 }
}
