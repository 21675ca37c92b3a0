/// Terminals with 24-bit or 256 colours. They get the theme's colours, adjusted until text can be read.
extension Theme {
    /// The least contrasts with the terminal's own background at which a selected row and a line are visible.
    private static let rowContrast = 1.15, lineContrast = 1.4

    func concreteWithManyColors(_ style: Style, depth: ColorDepth, on terminal: TerminalColors) -> ConcreteStyle {
        func concrete(_ rgb: RGB?) -> TerminalColor {
            guard let rgb else { return .terminalDefault }
            return depth == .trueColor ? .rgb(rgb) : .indexed(rgb.nearestIndex)
        }
        let background = resolve(style.background, depth: depth, on: terminal)
        let page = background?.shown(in: depth) ?? terminal.page(for: self)
        var ink = resolve(style.foreground, depth: depth, on: terminal)
        if ink == nil {
            ink = replacementOfOwnText(terminal.foreground, on: page, isPainted: background != nil)
        }
        if Self.isText(style.foreground) { ink = ink?.legible(on: page, depth: depth) }
        return ConcreteStyle(foreground: concrete(ink), background: concrete(background), attributes: style.attributes)
    }

    /// A theme that keeps the terminal's background follows it: the colours of its base become those of the
    /// terminal's shade. The colours that the theme has changed stay.
    private func resolve(_ color: Color, depth: ColorDepth, on terminal: TerminalColors) -> RGB? {
        let own = resolve(color)
        guard resolve(Slot.background) == nil, let shade = terminal.shade else { return own }
        let rgb = own == Theme.standard(base).resolve(color) ? Theme.standard(shade).resolve(color) : own
        let page = terminal.page(for: self)
        return switch color.kind {
        case .slot(.select), .slot(.mark): rgb?.legible(on: page, depth: depth, contrast: Self.rowContrast)
        case .slot(.border): rgb?.legible(on: page, depth: depth, contrast: Self.lineContrast)
        default: rgb
        }
    }

    /// nil if the terminal's own text colour can stay. An unknown one is trusted only on the terminal's background.
    private func replacementOfOwnText(_ own: RGB?, on page: RGB, isPainted: Bool) -> RGB? {
        guard let own else { return isPainted ? Theme.standard(page.shade).resolve(Slot.text) : nil }
        return own.contrast(with: page) >= RGB.textContrast ? nil : own
    }

    /// Lines, and the cells of heat maps, may be closer to their background than text.
    private static func isText(_ color: Color) -> Bool {
        switch color.kind {
        case .slot(let slot): slot != .border
        case .gradient(let gradient, _): gradient != .load && gradient != .heat
        }
    }
}
