import CQuarterdeckNcurses
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckTerminal
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

private final class CellRecorder: CellSink {
    var cells: [Int: qd_cell] = [:]

    func put(column: Int, row: Int, cells: UnsafeBufferPointer<qd_cell>) { self.cells[row] = cells[0] }
    func setCursor(_ position: Position?) {}
    func repaint() {}
    func flush() {}
}

/// Judges the cells that the renderer sends, as real terminals draw them.
@Suite struct ContrastTests {
    private static let library = ThemeLibrary(directories: [Checkout.root + "/themes"])
    /// Themes of users, with poor colours, and with the terminal's colours in odd places.
    private static let ownThemes = [
        "slots: {faint: \"#525c6b\", dim: \"#3a4452\", text: default}",
        "base: light\nslots: {background: default, title: \"#ffffff\", select: \"#777777\", selectText: default}",
    ]
    private static let pages: [Slot] = [
        .background, .overlay, .select, .mark, .header, .headerAttached, .headerAsk, .headerReadOnly,
    ]
    /// All but lines and the cells of heat maps, which are not text.
    private static let inks: [Color] = {
        let slots = Slot.allCases.filter { !(pages + [.border]).contains($0) }
        var inks: [Color] = slots.map(Color.slot)
        for gradient in [Gradient.latency, .lag, .age] { inks += [0, 25, 50, 75, 100].map { .gradient(gradient, $0) } }
        return inks
    }()

    private static func isQuiet(_ ink: Color) -> Bool {
        if case .gradient(.age, let step) = ink.kind { step >= 50 } else { ink == .slot(.faint) }
    }

    /// Draws a frame before the terminal's colours are known and one after, as the console does.
    private func cells(_ styles: [Style], _ theme: Theme, _ depth: ColorDepth, _ known: TerminalColors) -> [qd_cell] {
        var grid = CellGrid(size: Size(columns: 1, rows: styles.count))
        let recorder = CellRecorder()
        var renderer = Renderer(depth: depth)
        grid.set(0, 0, character: "x", width: 1, style: styles[0])
        renderer.show(grid, theme: theme, on: recorder)
        renderer.follow(known)
        for (row, style) in styles.enumerated() { grid.set(0, row, character: "x", width: 1, style: style) }
        renderer.show(grid, theme: theme, on: recorder)
        return styles.indices.map { recorder.cells[$0]! }
    }

    @Test(arguments: ColorDepth.allCases) func everyStyleOfEveryThemeCanBeRead(depth: ColorDepth) throws {
        var themes = try Self.library.names().map { try Self.library.theme(named: $0).get() }
        themes += try Self.ownThemes.map { try ThemeLibrary.parse($0, name: $0) }
        let hasManyColors = depth == .trueColor || depth == .indexed256
        var styles: [Style] = []
        let weights: [Attributes] = hasManyColors ? [Attributes()] : [Attributes(), .bold]
        for attributes in weights {
            for page in Self.pages {
                styles += Self.inks.map { Style(foreground: $0, background: .slot(page), attributes: attributes) }
            }
        }
        for theme in themes {
            // A white and a black terminal are enough for a theme that paints its own background.
            for terminal in SampleTerminal.all.prefix(theme.resolve(Slot.background) == nil ? .max : 2) {
                // With few colours nothing is better than the terminal's own text.
                let best = hasManyColors ? 21 : terminal.ownContrast
                let faults = zip(styles, cells(styles, theme, depth, terminal.known)).filter { style, cell in
                    let least: Double = min(best, Self.isQuiet(style.foreground) ? 3 : 4.5)
                    if terminal.contrast(of: cell, depth: depth, brightensBold: true) < least { return true }
                    guard depth == .ansi8 || depth == .ansi16, terminal.environment?["TERM"] == nil else {
                        return false
                    }
                    // Eight colours have their bright twins only as bold text, for which WCAG asks 3.
                    let isTwin = depth == .ansi8 && Int(cell.attributes) & QD_BOLD != 0
                    return terminal.contrast(of: cell, depth: depth, brightensBold: false) < (isTwin ? 3 : least)
                }
                let names = faults.prefix(5).map { "\($0.0.foreground.kind) on \($0.0.background.kind)" }
                #expect(names == [], "\(theme.name) in \(terminal)")
            }
        }
    }

    @Test(arguments: SampleTerminal.all) func theTerminalThemeMatchesTheBackground(terminal: SampleTerminal) throws {
        let theme = try Self.library.theme(named: "terminal").get()
        let drawn = cells(
            [.plain, Style.plain.on(.select), Style.plain.on(.header)], theme, .trueColor, terminal.known)
        #expect(drawn[0].background == -1)
        for var bar in drawn.dropFirst() {
            bar.foreground = Int32(terminal.page)
            let contrast = terminal.contrast(of: bar, depth: .trueColor, brightensBold: false)
            #expect(contrast > 1 && contrast < 2)
        }
    }

    @Test func aSelectedRowCanBeReadOnAnUnknownWhiteTerminal() throws {
        let theme = try Self.library.theme(named: "terminal").get()
        for cell in cells([.plain, .ink(.title), Style.plain.on(.select)], theme, .trueColor, TerminalColors()) {
            #expect(SampleTerminal.all[0].contrast(of: cell, depth: .trueColor, brightensBold: false) >= 4.5)
        }
    }

    @Test func aThemeKeepsTheColoursThatItNames() throws {
        let theme = try ThemeLibrary.parse("slots: {background: default, accent: \"#800080\"}", name: "own")
        #expect(cells([.ink(.accent)], theme, .trueColor, SampleTerminal.all[0].known)[0].foreground == 0x800080)
    }
}
