/// Terminals with eight or sixteen colours, such as that of `kubectl exec -it`, Linux's own console, and PuTTY with its first settings. The nearest
/// colour to a bluish grey is a blue or a red there, so that everything unimportant would look like an alarm. So a colour is chosen by its meaning,
/// and a theme says only whether the terminal is dark or light.
extension Theme {
    /// The usual numbers; 7 and 0 are never used as ink on the terminal's own background, which may be the same.
    private enum Ansi {
        static let black: UInt8 = 0, red: UInt8 = 1, green: UInt8 = 2, yellow: UInt8 = 3
        static let blue: UInt8 = 4, magenta: UInt8 = 5, cyan: UInt8 = 6, white: UInt8 = 7
    }

    /// Text that means nothing by its colour has the terminal's own, which can be read on its background whatever that is.
    func concreteWithFewColors(_ style: Style, depth: ColorDepth) -> ConcreteStyle {
        var result = ConcreteStyle(foreground: .terminalDefault, background: .terminalDefault, attributes: style.attributes)
        if case .slot(let slot) = style.background.kind {
            switch slot {
            case .select where Self.isChart(style.foreground): break
            case .select, .header:
                // One bar, whatever is written on it: ink of its own would be a patch in reverse video.
                result.attributes.formUnion(.reverse)
                return result
            case .headerAttached: return bar(Ansi.cyan, Ansi.black, style)
            case .headerAsk: return bar(Ansi.yellow, Ansi.black, style)
            case .headerReadOnly: return bar(Ansi.blue, Ansi.white, style)
            default: break
            }
        }
        switch style.foreground.kind {
        case .terminalDefault: break
        case .slot(let slot):
            if let ink = ink(slot) { result.foreground = .indexed(ink) }
            if [.faint, .border, .logMissing].contains(slot) { result.attributes.formUnion(.dim) }
        case .gradient(let gradient, let step):
            switch gradient {
            case .latency: result.foreground = .indexed(step < 34 ? Ansi.green : step < 67 ? caution : Ansi.red)
            case .lag: if step >= 34 { result.foreground = .indexed(step < 67 ? caution : Ansi.red) }
            case .load, .heat: result.foreground = .indexed(calm)
            case .age: if step >= 50 { result.attributes.formUnion(.dim) }
            }
        case .rgb(let rgb):
            let index = rgb.quantised(to: depth)!
            if !rgb.isGrey { result.foreground = .indexed(index) }
        }
        return result
    }

    private func bar(_ background: UInt8, _ ink: UInt8, _ style: Style) -> ConcreteStyle {
        ConcreteStyle(foreground: .indexed(ink), background: .indexed(background), attributes: style.attributes)
    }

    /// Blue is too dark for a dark terminal, cyan and yellow are too bright for a light one.
    private var calm: UInt8 { base == .dark ? Ansi.cyan : Ansi.blue }
    private var caution: UInt8 { base == .dark ? Ansi.yellow : Ansi.magenta }

    /// nil: the terminal's own colour.
    private func ink(_ slot: Slot) -> UInt8? {
        switch slot {
        case .accent, .focus, .key, .match, .learner, .jsonKey, .series1, .logApplied, .logCommitted: calm
        case .ok, .follower, .add, .jsonString: Ansi.green
        case .warn, .leader, .change, .jsonNumber: caution
        case .bad, .down, .delete: Ansi.red
        case .candidate, .jsonLiteral: Ansi.magenta
        case .background, .text, .dim, .faint, .border, .title, .select, .selectText, .mark, .overlay, .header, .headerAttached, .headerAsk,
            .headerReadOnly, .headerText, .jsonPunctuation, .series2, .logReceived, .logMissing:
            nil
        }
    }

    /// In reverse video a full bar would be a hole: what charts are drawn with keeps its colour on the selected row.
    private static func isChart(_ color: Color) -> Bool {
        switch color.kind {
        case .gradient: true
        case .slot(let slot): [.series1, .series2, .logApplied, .logCommitted, .logReceived, .logMissing].contains(slot)
        case .terminalDefault, .rgb: false
        }
    }
}

extension RGB {
    /// Whether no hue is seen in it.
    fileprivate var isGrey: Bool {
        let colour = Oklab(self)
        return colour.a * colour.a + colour.b * colour.b < 0.05 * 0.05
    }
}
