/// Terminals with eight or sixteen colours, such as that of `kubectl exec -it`, Linux's own console, and PuTTY with its first settings. The nearest
/// colour to a bluish grey is a blue or a red there, so that everything unimportant would look like an alarm. So a colour is chosen by its meaning,
/// among those that can be read on the terminal's background. A theme only says whether an unknown background is dark.
extension Theme {
    /// The usual numbers; 7 and 0 are never used as ink on the terminal's own background, which may be the same.
    private enum Ansi {
        static let black: UInt8 = 0, red: UInt8 = 1, green: UInt8 = 2, yellow: UInt8 = 3
        static let blue: UInt8 = 4, magenta: UInt8 = 5, cyan: UInt8 = 6, white: UInt8 = 7
    }

    /// The colours for each meaning, the best first.
    private enum Inks {
        static let good = [Ansi.green]
        static let caution = [Ansi.yellow, Ansi.magenta]
        static let alarm = [Ansi.red, Ansi.magenta]
        static let calm = [Ansi.cyan, Ansi.blue]
    }

    /// Text that means nothing by its colour has the terminal's own, which can be read on its background whatever that is.
    func concreteWithFewColors(_ style: Style, depth: ColorDepth, on terminal: TerminalColors) -> ConcreteStyle {
        var plain = ConcreteStyle(
            foreground: .terminalDefault, background: .terminalDefault, attributes: style.attributes)
        var reversed = plain
        reversed.attributes.formUnion(.reverse)
        func bar(_ color: UInt8) -> ConcreteStyle {
            plain.background = .indexed(color)
            let inks = [Ansi.black, Ansi.white]
            return terminal.inked(plain, withOneOf: inks, on: terminal.color(color), depth: depth) ?? reversed
        }
        if case .slot(let slot) = style.background.kind {
            switch slot {
            case .select where Self.isChart(style.foreground): break
            // One bar, whatever is written on it: ink of its own would be a patch in reverse video.
            case .select, .header: return reversed
            case .headerAttached: return bar(Ansi.cyan)
            case .headerAsk: return bar(Ansi.yellow)
            case .headerReadOnly: return bar(Ansi.blue)
            default: break
            }
        }
        let inks = Self.inks(style.foreground)
        if let inked = terminal.inked(plain, withOneOf: inks, on: terminal.page(for: self), depth: depth) {
            return inked
        }
        if inks == Inks.alarm || inks == Inks.caution { plain.attributes.formUnion(.bold) }
        if Self.isFaint(style.foreground) { plain.attributes.formUnion(.dim) }
        return plain
    }

    private static func isFaint(_ color: Color) -> Bool {
        switch color.kind {
        case .slot(let slot): [.faint, .border].contains(slot)
        case .gradient(let gradient, let step): gradient == .age && step >= 50
        }
    }

    /// Empty: the terminal's own colour.
    private static func inks(_ color: Color) -> [UInt8] {
        switch color.kind {
        case .slot(let slot): inks(of: slot)
        case .gradient(.latency, let step): step < 34 ? Inks.good : step < 67 ? Inks.caution : Inks.alarm
        case .gradient(.lag, let step): step < 34 ? [] : step < 67 ? Inks.caution : Inks.alarm
        case .gradient(.load, _), .gradient(.heat, _): Inks.calm
        case .gradient(.age, _): []
        }
    }

    private static func inks(of slot: Slot) -> [UInt8] {
        switch slot {
        case .accent, .focus, .key, .match, .learner, .jsonKey, .series1: Inks.calm
        case .ok, .follower, .add, .jsonString: Inks.good
        case .warn, .leader, .change, .jsonNumber: Inks.caution
        case .bad, .down, .delete: Inks.alarm
        case .candidate, .jsonLiteral: [Ansi.magenta]
        case .background, .text, .dim, .faint, .border, .title, .select, .selectText, .mark, .overlay, .header, .headerAttached, .headerAsk,
            .headerReadOnly, .headerText, .jsonPunctuation, .series2:
            []
        }
    }

    /// In reverse video a full bar would be a hole: what charts are drawn with keeps its colour on the selected row.
    private static func isChart(_ color: Color) -> Bool {
        switch color.kind {
        case .gradient: true
        case .slot(let slot): [.series1, .series2].contains(slot)
        }
    }
}

extension TerminalColors {
    /// The style with the first of the colours (0...7) that can be read on the page, or with its bright twin.
    fileprivate func inked(
        _ style: ConcreteStyle, withOneOf inks: [UInt8], on page: RGB, depth: ColorDepth
    ) -> ConcreteStyle? {
        var style = style
        for ink in inks {
            let normal = color(ink).contrast(with: page)
            let isBrightReadable = color(ink + 8).contrast(with: page) >= RGB.textContrast
            style.foreground = .indexed(ink)
            if normal >= RGB.textContrast {
                // Many terminals draw bold text in the bright twin.
                if !isBrightReadable { style.attributes.subtract(.bold) }
                return style
            }
            guard isBrightReadable else { continue }
            if depth == .ansi16 {
                style.foreground = .indexed(ink + 8)
                return style
            }
            // With eight colours only bold selects the twin. Where it may not, bold text needs WCAG's lower contrast.
            if brightensBold || normal >= RGB.quietContrast {
                style.attributes.formUnion(.bold)
                return style
            }
        }
        return nil
    }
}
