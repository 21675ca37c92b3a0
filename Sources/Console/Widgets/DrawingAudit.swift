/// Notices text that a later drawing spoils, and content that lacks room beside free room. Tests give one to the
/// canvas; the program does not.
package final class DrawingAudit {
    package private(set) var faults: [String] = []

    package var room = RoomAudit()

    package init() {}

    /// Call it before the cells are written. Blanks that clear an area are not reported here.
    func willWrite(_ text: String, _ columns: Range<Int>, _ row: Int, in grid: CellGrid) {
        let covered = columns.contains { column in
            Unicode.Scalar(grid[column, row].scalar).map { Character($0) }.map { $0.isLetter || $0.isNumber } ?? false
        }
        if covered { faults.append("\"\(text)\" is drawn over text at \(columns), row \(row): \(grid.text(row: row))") }
    }

    /// - Parameter shown: the columns of the text that are in sight, counted from its start.
    func clipped(_ text: String, to shown: Range<Int>, _ row: Int) {
        var column = 0
        var characters: [(column: Int, character: Character)] = []
        for character in text {
            characters.append((column, character))
            column += String(character).cellWidth
        }
        func isInNumber(_ edge: Int) -> Bool {
            guard let index = characters.firstIndex(where: { $0.column == edge }), index > 0 else { return false }
            func reachesDigit(_ side: some Sequence<(column: Int, character: Character)>) -> Bool {
                side.prefix(2).first { !",.".contains($0.character) }?.character.isNumber ?? false
            }
            return reachesDigit(characters[..<index].reversed()) && reachesDigit(characters[index...])
        }
        if isInNumber(shown.lowerBound) || isInNumber(shown.upperBound) {
            faults.append("a number is cut in \"\(text)\", row \(row)")
        }
    }
}
