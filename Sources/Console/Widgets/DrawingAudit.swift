/// Notices text that a later drawing spoils, and records the places of panels for the tests' `RoomAudit`. Tests give
/// one to the canvas; the program does not.
package final class DrawingAudit {
    package private(set) var faults: [String] = []

    /// The screen before anything was drawn over its panels. Panels and lists that come later are not recorded.
    fileprivate(set) var body: CellGrid?
    fileprivate(set) var hasFrames = true
    fileprivate(set) var panels: [Rect] = []
    /// The places of the lists that have more rows than they show.
    fileprivate(set) var shortLists: [Rect] = []
    fileprivate(set) var omissions: [(text: String, row: Rect, grid: CellGrid)] = []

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

extension Canvas {
    /// Call it once, before anything is drawn over the panels.
    package func auditRoom() {
        audit?.body = grid
        audit?.hasFrames = hasFrames
    }

    func auditPanel(_ rect: Rect) { if audit?.body == nil { audit?.panels.append(rect.intersection(clip)) } }

    package func auditShortList(in area: Rect) { if audit?.body == nil { audit?.shortLists.append(area) } }

    /// Call it when the row is complete.
    package func auditOmitted(_ text: @autoclosure () -> [String], from row: Rect) {
        audit?.omissions += text().map { ($0, row, grid) }
    }
}
