import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite(.needs) struct GoldenTests {
    static let sizes = [Size(columns: 80, rows: 24), Size(columns: 120, rows: 36), Size(columns: 200, rows: 60)]

    // Each size is a test of its own, so that they run side by side.
    @Test(arguments: Scene.allCases) func screenIsAsRecordedAt80(scene: Scene) { compare(scene, Self.sizes[0]) }
    @Test(arguments: Scene.allCases) func screenIsAsRecordedAt120(scene: Scene) { compare(scene, Self.sizes[1]) }
    @Test(arguments: Scene.allCases) func screenIsAsRecordedAt200(scene: Scene) { compare(scene, Self.sizes[2]) }

    private func compare(_ scene: Scene, _ size: Size) {
        let session = Scene.play(scene, size)
        expectGolden(session, "\(scene.rawValue)-\(size.columns)x\(size.rows)")
    }

    @Test(arguments: [Scene.overview, .keys, .watch, .conflict, .chaos, .log, .electionsSteps])
    func coloursAreAsRecorded(scene: Scene) {
        expectGolden(Scene.play(scene, Size(columns: 80, rows: 24)).grid.styleMap, "\(scene.rawValue)-80x24-styles")
    }

    @Test(arguments: [Scene.overview, .keys, .watch, .help, .chaos, .chaosForm, .log, .elections, .electionsSplit])
    func asciiScreenIsAsRecorded(scene: Scene) {
        let session = Scene.play(scene, Size(columns: 80, rows: 24), glyphs: .ascii)
        expectGolden(session, "\(scene.rawValue)-80x24-ascii")
    }

    @Test(arguments: [Scene.mosaic, .chaos])
    func largeAsciiScreenIsAsRecorded(scene: Scene) {
        expectGolden(Scene.play(scene, Size(columns: 200, rows: 60), glyphs: .ascii), "\(scene.rawValue)-200x60-ascii")
    }

    @Test(arguments: Scene.allCases)
    func asciiScreenIsASCIIOnly(scene: Scene) {
        let foreign = Scene.play(scene, scene == .mosaic ? Size(columns: 200, rows: 60) : Size(columns: 100, rows: 30), glyphs: .ascii).screen.unicodeScalars.filter { $0.value != 0x0a && !(0x20..<0x7f).contains($0.value) }
        #expect(foreign.isEmpty, "\(foreign)")
    }

    /// What a monochrome terminal shows besides text: `r` reverse, `b` bold, `d` dim.
    @Test(arguments: [Scene.overview, .keys, .chaos, .log, .electionsSteps])
    func monochromeAttributesAreAsRecorded(scene: Scene) {
        let grid = Scene.play(scene, Size(columns: 80, rows: 24)).grid
        let lines = (0..<24).map { row in
            var line = String((0..<80).map { column -> Character in
                let attributes = Theme.quarterdeckDark.concrete(grid[column, row].style, depth: .mono).attributes
                return attributes.contains(.reverse) ? "r" : attributes.contains(.bold) ? "b" : attributes.contains(.dim) ? "d" : "."
            })
            while line.last == "." { line.removeLast() }
            return line
        }
        expectGolden(lines.joined(separator: "\n"), "\(scene.rawValue)-80x24-mono")
    }

    @Test func tooSmallSaysHowLargeItMustBe() {
        let session = Session(Size(columns: 39, rows: 9))
        #expect(session.screen.contains("This terminal is 39×9."))
        #expect(session.screen.contains("Quarterdeck needs 40×10."))
    }

    @Test func theFirstFrameNeedsNoData() {
        let screen = Scene.play(.first, Size(columns: 80, rows: 24)).screen
        #expect(screen.contains("Starting nodes…"))
        #expect(screen.contains("? menu"))
    }
}

@Suite struct LayoutTests {
    /// Panels as letters.
    static func drawing(_ size: Size, _ panels: [(Character, Rect)]) -> String {
        var rows = Array(repeating: Array(repeating: Character("·"), count: size.columns / 4), count: size.rows / 2)
        for (letter, rect) in panels {
            for row in rows.indices {
                for column in rows[row].indices where rect.contains(Position(column: column * 4, row: row * 2)) { rows[row][column] = letter }
            }
        }
        return rows.map { String($0) }.joined(separator: "\n")
    }

    static func overview(_ size: Size, _ content: OverviewLayout.Content) -> [(Character, Rect)] {
        let layout = OverviewLayout(body: ScreenLayout(size).body, content)
        return [
            ("P", layout.diagram), ("N", layout.table), ("L", layout.limits), ("C", layout.course),
            ("E", layout.events), ("W", layout.stream), ("K", layout.tree), ("V", layout.election),
        ]
    }

    @Test func smallOverview() {
        let size = Size(columns: 80, rows: 24)
        #expect(
            Self.drawing(size, Self.overview(size, .init(members: 3))) == """
                ····················
                ····················
                PPPPPPPPPPPPPPPPPPPP
                PPPPPPPPPPPPPPPPPPPP
                PPPPPPPPPPPPPPPPPPPP
                PPPPPPPPPPPPPPPPPPPP
                CCCCCCCCCCCCCCCCCCCC
                CCCCCCCCCCCCCCCCCCCC
                CCCCCCCCCCCCCCCCCCCC
                KKKKKKKWWWWWWWWWWWWW
                KKKKKKKWWWWWWWWWWWWW
                KKKKKKKWWWWWWWWWWWWW
                """)
    }

    @Test func largeOverview() {
        let size = Size(columns: 200, rows: 60)
        let content = OverviewLayout.Content(members: 5, steps: 7)
        #expect(Set(Self.drawing(size, Self.overview(size, content)).filter(\.isLetter)) == Set("PCEWKV"))
    }

    /// Panels lie inside the body, do not overlap, and leave no hole, at every size and number of members.
    @Test func panelsTileTheBody() {
        for columns in stride(from: 80, through: 300, by: 9) {
            for rows in stride(from: 24, through: 100, by: 4) {
                let body = ScreenLayout(Size(columns: columns, rows: rows)).body
                for members in [0, 1, 3, 5, 7] {
                    for (limits, steps, prefersTable) in [(0, 0, false), (4, 30, true), (7, 5, false), (0, 11, false)] {
                        let content = OverviewLayout.Content(
                            members: members, prefersTable: prefersTable, limits: limits, steps: steps)
                        check(Self.overview(Size(columns: columns, rows: rows), content).map(\.1), body, "overview \(columns)x\(rows), \(content)")
                    }
                }
                let keys = KeysLayout(body: body)
                check([keys.tree, keys.value, keys.history], body, "keys \(columns)x\(rows)")
                for members in [0, 1, 3, 5, 7] {
                    for focus in [Panel.links, .newFault, .activeFaults, .scenarios, .load, .happened] {
                        let chaos = ChaosLayout(body: body, members: members, focus: focus)
                        check(chaos.panels.map(\.rect) + [chaos.course], body, "chaos \(columns)x\(rows), \(members) members, \(focus)")
                    }
                }
                for count in [0, 1, 5, 40] {
                    for focus in WatchScreen.panels {
                        let watch = WatchLayout(
                            body: body, watches: count, families: 3 * (count / 2), pins: count % 4,
                            title: "Changes", focus: focus, isEnlarged: false)
                        let panels = [watch.list, watch.busy, watch.stream, watch.change, watch.pins]
                        check(panels, body, "watch \(columns)x\(rows), \(count) watches, \(focus)")
                    }
                }
            }
        }
    }

    private func check(_ panels: [Rect], _ body: Rect, _ note: String) {
        let shown = panels.filter { !$0.isEmpty }
        if shown.reduce(0, { $0 + $1.columns * $1.rows }) != body.columns * body.rows { Issue.record("\(note): holes or overlaps") }
        for (index, panel) in shown.enumerated() {
            if panel.intersection(body) != panel { Issue.record("\(note): outside") }
            if panel.rows < 3 || panel.columns < 20 { Issue.record("\(note): too small to read: \(panel)") }
            for other in shown[(index + 1)...] where !panel.intersection(other).isEmpty { Issue.record("\(note): overlap") }
        }
    }
}
