/// The three lines that enclose a conflict in the editor, as git writes them.
struct ConflictMarkers: Hashable, Sendable {
    /// The places of one conflict's markers among the lines.
    struct Conflict: Hashable, Sendable {
        var start: Int
        var middle: Int
        var end: Int

        func lines(of side: Merger.Side) -> Range<Int> { side == .mine ? start + 1..<middle : middle + 1..<end }
    }

    private var length = 7

    var start: String { String(repeating: "<", count: length) + " yours" }
    var middle: String { String(repeating: "=", count: length) }
    var end: String { String(repeating: ">", count: length) + " theirs" }

    /// The markers are made longer if the values have such lines themselves.
    init(avoiding lines: Set<[UInt8]>) {
        while [start, middle, end].contains(where: { lines.contains(Array($0.utf8)) }) { length += 1 }
    }

    func isMarker(_ line: [Character]) -> Bool {
        guard let first = line.first, "<=>".contains(first) else { return false }
        return [start, middle, end].contains { line.elementsEqual($0) }
    }

    /// The conflicts that still have all three markers.
    func conflicts(in lines: [[Character]]) -> [Conflict] {
        let places = lines.indices.filter { isMarker(lines[$0]) }
        return zip(places, zip(places.dropFirst(), places.dropFirst(2))).compactMap { first, next in
            let isComplete = [first, next.0, next.1].map { String(lines[$0]) } == [start, middle, end]
            return isComplete ? Conflict(start: first, middle: next.0, end: next.1) : nil
        }
    }
}
