import Testing

@testable import QuarterdeckScreenKit
@testable import QuarterdeckWidgets

@Suite struct RoomTests {
    private static func faults(_ draw: (inout Canvas) -> Void) -> [String] {
        let audit = DrawingAudit()
        var canvas = Canvas(size: Size(columns: 40, rows: 12), audit: audit)
        draw(&canvas)
        canvas.auditRoom()
        return audit.room.faults
    }

    @Test func theAuditFindsACutBesideFreeColumns() {
        func faults(width: Int) -> [String] {
            Self.faults { canvas in
                let inside = canvas.panel(Rect(column: 0, row: 0, columns: 40, rows: 3), title: [])
                canvas.text(String(repeating: "x", count: 60), inside.column, inside.row, width: width)
            }
        }
        #expect(faults(width: 20).count == 1 && faults(width: 36).isEmpty)
    }

    @Test func theAuditFindsBlankRowsBesideAShortList() {
        func faults(upperRows: Int) -> [String] {
            Self.faults { canvas in
                var rest = Rect(column: 0, row: 0, columns: 40, rows: 12)
                canvas.panel(rest.takeTop(upperRows), title: [])
                let inside = canvas.panel(rest, title: [])
                let table = Table(0..<30, [Column("", 4, rank: 0) { .text("\($0)") }])
                canvas.list(table, ListCursor(isPage: true), inside)
            }
        }
        #expect(faults(upperRows: 8).count == 1 && faults(upperRows: 3).isEmpty)
    }

    /// Whatever widths the columns declare, texts that fit together are whole.
    @Test(arguments: 0..<60 as Range<UInt64>) func columnsFollowTheirContent(seed: UInt64) {
        var random = Seeded(seed)
        let lengths = (0..<4).map { _ in Int.random(in: 1...20, using: &random) }
        let room = lengths.reduce(0, +) + 2 * lengths.count + Int.random(in: 0...10, using: &random)
        let texts = zip(lengths, "abcd").map { String(repeating: $1, count: $0) }
        let columns = texts.enumerated().map { index, text in
            let width = Int.random(in: 1...max(1, room / 4 - 1), using: &random)
            return Column<Int>("", width, rank: 0, isFlexible: index == Int(seed % 4)) { _ in .text(text) }
        }
        var canvas = Canvas(size: Size(columns: room, rows: 2))
        canvas.list(Table(0..<1, columns), ListCursor(isPage: true), Rect(column: 0, row: 1, columns: room, rows: 1))
        #expect(canvas.grid.lines[1].split(separator: " ").map(String.init) == texts)
    }
}
