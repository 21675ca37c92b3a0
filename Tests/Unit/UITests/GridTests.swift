import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite(.needs) struct GridTests {
    @Test(arguments: [("abc", 3), ("", 0), ("日本", 4), ("e\u{301}", 1), ("👍🏽", 2), ("👩‍👩‍👧", 2), ("♛●◌╌○‖≠✕▸Δ◷", 11), ("█▓▒░⣿▏", 6), ("☀️", 2), ("한글", 4)])
    func widthOfTextIsWhatTerminalsDraw(text: String, width: Int) {
        #expect(text.cellWidth == width)
    }

    /// Texts of simple signs skip the search for grapheme clusters, and rows are compared as memory first.
    @Test func theQuickWaysToDrawAndCompareAgreeWithTheSlowOnes() {
        for value in 0x80...0x3000 as ClosedRange<UInt32> {
            let sign = String(Unicode.Scalar(value)!), text = "a\(sign)\(sign)b"
            #expect(text.cellWidth == text.reduce(0) { $0 + CharacterWidth.of($1) }, "\(value)")
        }
        var random = Seeded(7), quick = Canvas(size: Size(columns: 13, rows: 2)), slow = quick
        for _ in 0..<3_000 {
            let before = quick.grid, text = ["ab", "─→…x", "日本", "a日b", "\u{7}é", "long text, cut at the edge"].randomElement(using: &random)!
            let row = Int.random(in: 0...1, using: &random), style = Style.ink(Bool.random(using: &random) ? .dim : .text)
            var column = Int.random(in: -4...13, using: &random)
            quick.text(text, column, row, style)
            for character in text { column += slow.text(String(character), column, row, style) }
            #expect(quick.grid.cells == slow.grid.cells)
            let runs = quick.grid.runs(changedFrom: before)
            for column in 0..<13 where quick.grid[column, row] != before[column, row] {
                #expect(runs.contains { $0.row == row && $0.column..<$0.column + $0.columns ~= column })
            }
        }
    }

    @Test func wideCharacterIsNeverCutInHalf() {
        var canvas = Canvas(size: Size(columns: 5, rows: 1))
        canvas.text("日本語", 0, 0)
        #expect(canvas.grid.text(row: 0) == "日本 ")
        canvas.text("x", 1, 0)
        #expect(canvas.grid.text(row: 0) == " x本 ")
        canvas.text("y", 2, 0)
        #expect(canvas.grid.text(row: 0) == " xy  ")
    }

    /// Signs that the kernel's font and those of console-setup have in common, beside letters.
    private static let consoleSigns = Set("─│┌┐└┘├┤┬┴┼║█▒░■•←↑→↓≤≥≈▲▶▼◀".unicodeScalars.map(\.value))

    @Test(arguments: Scene.allCases)
    func linuxConsoleGetsOnlySignsOfItsFonts(scene: Scene) {
        let size = scene == .mosaic ? Size(columns: 200, rows: 60) : Size(columns: 100, rows: 30)
        let screen = Scene.play(scene, size, glyphs: .console).screen
        let foreign = screen.unicodeScalars.filter { $0.value >= 0x100 && !Self.consoleSigns.contains($0.value) }
        #expect(foreign.isEmpty, "\(foreign)")
        #expect(screen.split(separator: "\n").count == Scene.play(scene, size).screen.split(separator: "\n").count, "one layout")
    }

    /// A lane tells what a node was, also where there is neither colour nor unicode.
    @Test(arguments: [GlyphSet.ascii, .console])
    func rolesDifferInEverySetOfSigns(glyphs: GlyphSet) {
        let signs: [Unicode.Scalar] = ["♛", "━", "─", "◌", "╌", "‖", "≠", "╎", "✕"]
        var canvas = Canvas(size: Size(columns: signs.count, rows: 1))
        for (column, sign) in signs.enumerated() { canvas.glyph(sign, column, 0, .plain) }
        let shown = canvas.grid.shown(in: glyphs).text(row: 0)
        #expect(Set(shown).count == signs.count, "\(shown)")
    }

    @Test func drawingOutsideIsIgnored() {
        var canvas = Canvas(size: Size(columns: 4, rows: 2))
        canvas.text("abcdef", -2, 0)
        canvas.text("zz", 0, 5)
        canvas.text("zz", 0, -1)
        _ = canvas.overlay(Rect(column: 4, row: -3, columns: 30, rows: 30), title: "t")
        canvas.panel(Rect(column: -3, row: -3, columns: 30, rows: 30), title: [Span("t")])
        #expect(canvas.grid.text(row: 0) == "cdef")
        #expect(canvas.grid.text(row: 1) == "    ")
    }

    @Test func longTitleLeavesNoRoomForFacts() {
        var canvas = Canvas(size: Size(columns: 12, rows: 3))
        canvas.panel(Rect(column: 0, row: 0, columns: 12, rows: 3), title: [Span("a long title")], right: [Span("3 keys")], keys: [Span("A add")])
        #expect(canvas.grid.text(row: 0).contains("a long"))
    }

    @Test func controlCharactersNeverReachTheTerminal() {
        var canvas = Canvas(size: Size(columns: 8, rows: 1))
        canvas.text("a\u{1b}[2J\u{7}b", 0, 0)
        #expect(canvas.grid.text(row: 0) == "a\u{fffd}[2J\u{fffd}b ")
        for byte in UInt8(0)...255 {
            let text = Format.text([byte, 0x41])
            #expect(!text.unicodeScalars.contains { $0.value < 0x20 || $0.value == 0x7f || (0x80..<0xa0).contains($0.value) }, "byte \(byte)")
        }
    }

    /// What a terminal would show after the runs is exactly the new grid.
    @Test(arguments: [1, 2, 3, 4, 5] as [UInt64])
    func runsTurnOneScreenIntoTheOther(seed: UInt64) {
        var random = Seeded(seed)
        let size = Size(columns: 23, rows: 5)
        let pieces = ["a", "bc", "日", "é", "👍", "█", " ", "e\u{301}x", "longer text here"]
        func paint(_ canvas: inout Canvas, _ count: Int) {
            for _ in 0..<count {
                canvas.text(pieces.randomElement(using: &random)!, Int.random(in: -3..<25, using: &random), Int.random(in: 0..<5, using: &random),
                            .ink([.text, .bad, .ok].randomElement(using: &random)!))
            }
        }
        var canvas = Canvas(size: size)
        paint(&canvas, 30)
        for round in 0..<40 {
            let before = canvas.grid
            paint(&canvas, Int.random(in: 0..<6, using: &random))
            let after = canvas.grid
            var screen = (0..<5).map { row in (0..<23).map { before.scalars($0, row) } }
            var styles = (0..<5).map { row in (0..<23).map { before[$0, row].style } }
            for run in after.runs(changedFrom: before) {
                var column = run.column
                for character in after.text(of: run) {
                    screen[run.row][column] = Array(character.unicodeScalars)
                    styles[run.row][column] = run.style
                    for extra in 1..<max(2, CharacterWidth.of(character)) where extra < CharacterWidth.of(character) {
                        screen[run.row][column + extra] = []
                        styles[run.row][column + extra] = run.style
                    }
                    column += CharacterWidth.of(character)
                }
                #expect(column == run.column + run.columns, "seed \(seed) round \(round): \(run)")
            }
            for row in 0..<5 {
                for column in 0..<23 {
                    if screen[row][column] != after.scalars(column, row) || styles[row][column] != after[column, row].style {
                        Issue.record("seed \(seed) round \(round) at \(column),\(row)")
                    }
                }
            }
        }
    }

    @Test func nothingChangedMeansNoRuns() {
        var canvas = Canvas(size: Size(columns: 20, rows: 3))
        canvas.text("日本 e\u{301} text", 0, 1)
        #expect(canvas.grid.runs(changedFrom: canvas.grid).isEmpty)
        #expect(canvas.grid.runs(changedFrom: nil).map(\.columns).reduce(0, +) == 60)
    }

    @Test func columnsDoNotTouchWhereThereIsRoom() {
        let columns: [Column<Int>] = [
            Column("KEYS", 4, .right, rank: 0) { _ in .text("25") },
            Column("RENEWED", 8, rank: 0, isFlexible: true) { _ in .text("25 s ago") },
            Column("LOST", 4, .right, rank: 0) { _ in .text("1") },
        ]
        var canvas = Canvas(size: Size(columns: 20, rows: 2))
        canvas.list(Table(0..<1, columns), ListCursor(isPage: true), Rect(column: 0, row: 1, columns: 20, rows: 1))
        #expect(canvas.grid.lines == ["KEYS  RENEWED   LOST", "  25  25 s ago     1"])
    }

    @Test func tableShedsItsLeastImportantColumnsAndFillsTheRest() {
        let columns: [Column<Int>] = [Column("A", 5, rank: 0) { _ in .empty }, Column("B", 5, rank: 2) { _ in .empty }, Column("C", 5, rank: 1, isFlexible: true) { _ in .empty }]
        #expect(Column.fit(columns, room: 17).map(\.title) == ["A", "B", "C"])
        #expect(Column.fit(columns, room: 16).map(\.title) == ["A", "C"])
        #expect(Column.fit(columns, room: 16).map(\.width) == [5, 9])
        #expect(Column.fit(columns, room: 3).map(\.title) == ["A"])
    }

    @Test func numbersReadAsPeopleWriteThem() {
        #expect(Format.count(Int64(48_213)) == "48,213")
        #expect(Format.count(Int64(-1_000)) == "-1,000")
        #expect(Format.bytes(22) == "22 B")
        #expect(Format.shortBytes(12_400_000) == "12.4M")
        #expect(Format.milliseconds(420) == "0.42")
        #expect(Format.milliseconds(1_940) == "1.9")
        #expect(Format.milliseconds(1_083_000) == "1,083")
        #expect(Format.span(milliseconds: 1_083) == "1,083 ms")
        #expect(Format.span(milliseconds: 7_860_000) == "2 h 11 min")
        #expect(Format.clock(Moment(milliseconds: 1_763_923_327_000), zone: 0) == "18:42:07")
        #expect(Format.stamp(Moment(milliseconds: 1_763_923_327_114), zone: 3_600) == "19:42:07.114")
        #expect(Format.text([0x61, 0xff, 0x0a, 0xc3, 0xa9, 0xe2, 0x80, 0xae]) == "a\\xff\\né\\u{202e}")
    }
}

@Suite struct ThemeTests {
    @Test func quantisingKeepsColoursOfThePalette() {
        #expect(RGB(255, 0, 0).nearestIndex == 196)
        #expect(RGB(0, 0, 0).nearestIndex == 16)
        #expect(RGB(255, 255, 255).nearestIndex == 231)
        // Every fixed colour of the 256 palette is its own nearest, or an equal twin.
        let levels: [UInt8] = [0, 95, 135, 175, 215, 255]
        for (r, red) in levels.enumerated() {
            for (g, green) in levels.enumerated() {
                for (b, blue) in levels.enumerated() {
                    #expect(Int(RGB(red, green, blue).nearestIndex) == 16 + 36 * r + 6 * g + b)
                }
            }
        }
    }

    @Test func oklabGoesThereAndBack() {
        for red in stride(from: 0, through: 255, by: 51) {
            for green in stride(from: 0, through: 255, by: 51) {
                for blue in stride(from: 0, through: 255, by: 51) {
                    let rgb = RGB(UInt8(red), UInt8(green), UInt8(blue))
                    #expect(Oklab(rgb).rgb == rgb)
                }
            }
        }
    }

    @Test func everyProblemOfAThemeFileIsNamed() {
        #expect(throws: Theme.Invalid(problems: [
            "palette.sea: \"blue\" is not a colour like #1a2b3c",
            "slots.acent: no such slot; known: \(Slot.allCases.map(\.name).joined(separator: " "))",
            "slots.text: \"snow\" is neither in the palette nor a colour like #1a2b3c",
            "gradients.load: needs at least two colours",
        ])) {
            try Theme(name: "bad", palette: ["sea": "blue", "sky": "#00f"], slots: ["acent": "sky", "text": "snow", "focus": "sea"], gradients: ["load": "sky"])
        }
    }

    @Test func aCopyOfAThemeOfTheLastReleaseLoads() throws {
        let slots = ["logApplied": "#111", "logCommitted": "#222", "logReceived": "#333", "logMissing": "#444"]
        let theme = try Theme(name: "copy", palette: [:], slots: slots.merging(["text": "#555"]) { old, _ in old })
        #expect(theme.resolve(.text) == RGB(0x55, 0x55, 0x55))
    }

    @Test func missingSlotsComeFromTheBase() throws {
        let theme = try Theme(name: "half", base: .light, palette: ["ink": "#123456"], slots: ["text": "ink", "background": "default"])
        #expect(theme.resolve(.text) == RGB(0x12, 0x34, 0x56))
        #expect(theme.resolve(.background) == nil)
        #expect(theme.resolve(.accent) == Theme.plainLight.resolve(.accent))
    }

    @Test(arguments: [ColorDepth.ansi8, .ansi16, .mono])
    func selectionIsSeenWithoutColours(depth: ColorDepth) {
        let plain = Theme.quarterdeckDark.concrete(Style(), depth: depth)
        let selected = Theme.quarterdeckDark.concrete(Style(background: .slot(.select)), depth: depth)
        #expect(plain != selected)
    }

    @Test func shippedThemesAreValidAndReadable() throws {
        for name in ["quarterdeck-dark", "fjord", "paper", "contrast", "terminal"] {
            let theme = try ThemeFile.read(name)
            guard let background = theme.resolve(.background) else { continue }
            for slot in Slot.allCases {
                // Text-like slots must stand off the page: a difference in Oklab lightness.
                switch slot {
                case .background, .overlay, .header, .headerAttached, .headerAsk, .headerReadOnly, .select, .mark, .border: continue
                default:
                    let difference = abs(Oklab(theme.resolve(slot)!).l - Oklab(background).l)
                    #expect(difference > 0.2, "\(name): \(slot.name) is too close to the background")
                }
            }
        }
    }

    static let themes = ["quarterdeck-dark", "fjord", "paper", "contrast", "terminal"]

    /// With few colours a theme must not make an alarm of what is unimportant, nor text vanish in its background.
    @Test(arguments: themes, [ColorDepth.ansi8, .ansi16])
    func fewColoursAreCalmAndReadable(name: String, depth: ColorDepth) throws {
        let theme = try ThemeFile.read(name)
        func ink(_ slot: Slot) -> TerminalColor { theme.concrete(.ink(slot), depth: depth).foreground }
        let quiet: [Slot] = [.text, .dim, .faint, .border, .title, .headerText, .jsonPunctuation,
                             .accent, .key, .focus, .series1]
        for quiet in quiet {
            for alarm in [Slot.bad, .warn, .down, .delete] { #expect(ink(quiet) != ink(alarm), "\(quiet.name) looks like \(alarm.name)") }
        }
        #expect(ink(.ok) != ink(.bad) && ink(.warn) != ink(.bad) && ink(.leader) != ink(.follower))
        for background in Slot.allCases {
            for text in Slot.allCases {
                let look = theme.concrete(.ink(text).on(background), depth: depth)
                #expect(look.foreground != look.background || look.foreground == .terminalDefault, "\(text.name) on \(background.name)")
                // Black and white are the terminal's own background somewhere.
                if look.background == .terminalDefault { #expect(![.indexed(0), .indexed(7), .indexed(15)].contains(look.foreground)) }
                // One bar, without patches.
                let isChart = [.series1, .series2].contains(text) || text.name.hasPrefix("log")
                if background == .select, !isChart { #expect(look.attributes == .reverse && look.foreground == look.background) }
            }
        }
        for step in [0, 30] { #expect(theme.concrete(Style(foreground: .gradient(.lag, step)), depth: depth).foreground == .terminalDefault) }
    }

    /// With all 256 of them the greys stay grey, or as near to it as the theme has them.
    @Test(arguments: themes)
    func manyColoursKeepTextApartFromItsBackground(name: String) throws {
        let theme = try ThemeFile.read(name)
        for background in [Slot.background, .select, .overlay, .header, .headerAttached, .headerAsk, .headerReadOnly, .mark] {
            for text in [Slot.text, .selectText, .headerText, .dim, .ok, .warn, .bad, .accent, .key] {
                let look = theme.concrete(.ink(text).on(background), depth: .indexed256)
                #expect(look.foreground != look.background || look.foreground == .terminalDefault, "\(text.name) on \(background.name)")
            }
        }
        let bad = theme.concrete(.ink(.bad), depth: .indexed256).foreground
        for quiet in [Slot.dim, .faint, .border] { #expect(theme.concrete(.ink(quiet), depth: .indexed256).foreground != bad) }
    }

    @Test func compiledInThemeIsTheFile() throws {
        #expect(try ThemeFile.read("quarterdeck-dark") == Theme.quarterdeckDark)
    }
}
