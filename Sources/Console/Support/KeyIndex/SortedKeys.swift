import Algorithms
import Base

/// Keys without their values, in ascending order. A key takes its name's length and 40 bytes.
///
/// The keys are packed into small chunks. So a copy is cheap, and a later change duplicates only its own chunk.
package struct SortedKeys: RandomAccessCollection, Hashable, Sendable {
    private struct Entry: Hashable, Sendable {
        /// The end of its name in `Chunk.names`.
        var end: Int32
        /// Negative: not known.
        var valueSizeBytes: Int32
        var createRevision: Revision
        var modRevision: Revision
        var version: Int64
        var lease: LeaseID

        init(_ key: KeySummary, end: Int) {
            (self.end, valueSizeBytes) = (Int32(end), Int32(clamping: key.valueSizeBytes ?? -1))
            (createRevision, modRevision) = (key.createRevision, key.modRevision)
            (version, lease) = (key.version, key.lease)
        }
    }

    /// It is never empty.
    private struct Chunk: Hashable, Sendable {
        var names: [UInt8] = []
        var entries: [Entry] = []

        var sizeBytes: Int { names.count + entries.count * MemoryLayout<Entry>.stride }
        func start(of offset: Int) -> Int { offset == 0 ? 0 : Int(entries[offset - 1].end) }

        func withName<Result>(_ offset: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
            names.withUnsafeBytes { body(.init(rebasing: $0[start(of: offset)..<start(of: offset + 1)])) }
        }

        /// The parts as one chunk, without spare capacity.
        init(_ parts: [(chunk: Chunk, range: Range<Int>)] = []) {
            let bytes = parts.map { $0.names[$0.start(of: $1.lowerBound)..<$0.start(of: $1.upperBound)] }
            names.reserveCapacity(bytes.reduce(0) { $0 + $1.count })
            entries.reserveCapacity(parts.reduce(0) { $0 + $1.range.count })
            for (part, text) in zip(parts, bytes) {
                let shift = Int32(names.count - text.startIndex)
                names += text
                for var entry in part.chunk.entries[part.range] {
                    entry.end += shift
                    entries.append(entry)
                }
            }
        }
    }

    private static let chunkLimit = 128

    private var chunks: [Chunk] = []
    /// The number of keys before each chunk, and at the end that of all.
    private var starts = [0]
    package private(set) var sizeBytes = 0

    /// - Parameter keys: ascending.
    package init(_ keys: [KeySummary] = []) {
        let packed = keys.chunks(ofCount: Self.chunkLimit).map { part in
            var chunk = Chunk()
            chunk.names.reserveCapacity(part.reduce(0) { $0 + $1.key.bytes.count })
            chunk.entries.reserveCapacity(part.count)
            for key in part {
                chunk.names += key.key.bytes
                chunk.entries.append(Entry(key, end: chunk.names.count))
            }
            return chunk
        }
        replace(chunks: 0..<0, with: packed)
    }

    // MARK: Reading

    package var startIndex: Int { 0 }
    package var endIndex: Int { starts[chunks.count] }

    package subscript(position: Int) -> KeySummary {
        let place = chunk(at: position)
        let entry = chunks[place].entries[position - starts[place]]
        return KeySummary(
            key: chunks[place].withName(position - starts[place]) { Key(Array($0)) },
            createRevision: entry.createRevision, modRevision: entry.modRevision, version: entry.version,
            lease: entry.lease, valueSizeBytes: entry.valueSizeBytes < 0 ? nil : Int(entry.valueSizeBytes))
    }

    package subscript(key: Key) -> KeySummary? {
        let place = position(of: key.bytes)
        guard place < count, case let found = self[place], found.key == key else { return nil }
        return found
    }

    /// The position of the first key that is not below `name`.
    package func position(of name: [UInt8]) -> Int {
        name.withUnsafeBytes { name in
            let place = chunks.partitioningIndex { $0.withName(0) { compareBytes($0, name) > 0 } } - 1
            guard place >= 0 else { return 0 }
            let chunk = chunks[place]
            let offset = chunk.entries.indices.partitioningIndex { chunk.withName($0) { compareBytes($0, name) >= 0 } }
            return starts[place] + offset
        }
    }

    package func positions(in bounds: KeyBounds) -> Range<Int> {
        let start = position(of: bounds.start)
        return start..<Swift.max(start, bounds.end.map(position(of:)) ?? count)
    }

    /// Reads a name in place.
    /// - Parameter hint: the chunk of the last call, which saves the search.
    func withName<Result>(at position: Int, hint: inout Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        if position < starts[hint] || position >= starts[hint + 1] { hint = chunk(at: position) }
        return chunks[hint].withName(position - starts[hint], body)
    }

    private func chunk(at position: Int) -> Int {
        Swift.min(chunks.count, starts.partitioningIndex { $0 > position }) - 1
    }

    // MARK: Changing

    /// Adds a key, or replaces the one with its name.
    package mutating func put(_ key: KeySummary) {
        let position = position(of: key.key.bytes)
        guard position < count, self[position].key == key.key else {
            return replace(position..<position, with: SortedKeys([key]))
        }
        let place = chunk(at: position)
        let offset = position - starts[place]
        chunks[place].entries[offset] = Entry(key, end: chunks[place].start(of: offset + 1))
    }

    package mutating func remove(_ bounds: KeyBounds) { replace(positions(in: bounds), with: SortedKeys()) }

    /// The result must be ascending.
    mutating func replace(_ range: Range<Int>, with keys: SortedKeys) {
        guard !isEmpty else { return self = keys }
        guard !range.isEmpty || !keys.isEmpty else { return }
        let (first, last) = (chunk(at: range.lowerBound), chunk(at: range.upperBound))
        let head = (chunks[first], 0..<range.lowerBound - starts[first])
        let tail = (chunks[last], range.upperBound - starts[last]..<chunks[last].entries.count)
        var new: [Chunk]
        if keys.chunks.count > 1 {
            new = [Chunk([head])] + keys.chunks + [Chunk([tail])]
        } else {
            new = [Chunk([head] + keys.chunks.map { ($0, $0.entries.indices) } + [tail])]
            if case let size = new[0].entries.count, size > Self.chunkLimit {
                new = [0..<size / 2, size / 2..<size].map { Chunk([(new[0], $0)]) }
            }
        }
        replace(chunks: first..<last + 1, with: new.filter { !$0.entries.isEmpty })
    }

    private mutating func replace(chunks range: Range<Int>, with new: [Chunk]) {
        sizeBytes += new.reduce(0) { $0 + $1.sizeBytes } - chunks[range].reduce(0) { $0 + $1.sizeBytes }
        let newStarts: [Int] = new.reductions(starts[range.lowerBound]) { $0 + $1.entries.count }
        let growth = newStarts[new.count] - starts[range.upperBound]
        for place in range.upperBound..<starts.count { starts[place] &+= growth }
        starts.replaceSubrange(range, with: newStarts.dropLast())
        chunks.replaceSubrange(range, with: new)
    }
}
