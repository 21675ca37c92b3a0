import QuarterdeckModel

/// The ways in which an event changes its key. A watch counts them, to find the events that are unusual.
extension ReceivedEvent {
    private static let traitLimit = 32

    /// The changed fields, or the changed lines of a text.
    package var changedFields: [String] { traits?.filter(Self.isField) ?? [] }

    /// Other traits are in brackets.
    package static func isField(_ trait: String) -> Bool { trait.utf8.first != UInt8(ascii: "(") }

    /// Sets `traits`.
    package mutating func compare() {
        var found: [String] = []
        defer { traits = found }
        guard !isDelete, let previous = change.previous else { return }
        if (previous.lease == 0) != (kv.lease == 0) { found.append("(lease)") }
        guard previous.value != kv.value else { return }
        func add(_ name: String, _ old: ArraySlice<UInt8>, _ new: ArraySlice<UInt8>) {
            // A counter that turns into a message changes the same field as ever.
            let isReworded = !old.lazy.filter(Self.isLetter).elementsEqual(new.lazy.filter(Self.isLetter))
            for trait in isReworded ? [name, "(words) " + name] : [name] {
                if !trait.isEmpty, found.count < Self.traitLimit, !found.contains(trait) { found.append(trait) }
            }
        }
        let (old, new) = (FieldDocument(previous.value), FieldDocument(kv.value))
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

    private static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- 0x61 < 26 || byte >= 0x80 }
}
