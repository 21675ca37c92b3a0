/// A colour scheme: the colours of each slot and gradient. The app reads it from `themes/*.yaml`.
public struct Theme: Hashable, Sendable {
    public enum Base: String, Hashable, Sendable { case dark, light }

    /// All mistakes of a theme file, one line each.
    public struct Invalid: Error, Hashable, Sendable {
        public var problems: [String]
    }

    public var name: String
    public var base: Base
    /// By `Slot.rawValue`; nil: the terminal's own colour.
    private var slots: [RGB?]
    /// By `Gradient.rawValue`, 101 steps each.
    private var gradients: [[RGB]]
}

extension Theme {
    /// A theme from the parts of its file.
    /// - palette: names to `#rrggbb`.
    /// - slots: slot name → palette name, `#rrggbb` or `default` (the terminal's own). Missing slots take the base's colour.
    /// - gradients: gradient name → two or more palette names or colours, separated by blanks or commas, from calm to alarming.
    /// - Throws: `Invalid` with every problem found.
    public init(name: String, base: Base = .dark, palette: [String: String], slots: [String: String], gradients: [String: String] = [:]) throws(Invalid) {
        var problems: [String] = []
        var colours: [String: RGB] = [:]
        // Sorted, so that the same file always gives the same messages.
        for (name, value) in palette.sorted(by: { $0.key < $1.key }) {
            if let rgb = RGB(hex: value) { colours[name] = rgb } else { problems.append("palette.\(name): \"\(value)\" is not a colour like #1a2b3c") }
        }
        func colour(_ text: String, _ place: String) -> RGB? {
            if let rgb = colours[text] ?? RGB(hex: text) { return rgb }
            if palette[text] == nil { problems.append("\(place): \"\(text)\" is neither in the palette nor a colour like #1a2b3c") }
            return nil
        }
        let fallback = Theme.standard(base)
        var table = fallback.slots
        // The themes of 1.1.0, which users copy, have these slots. Nothing is drawn with them.
        let ignored: Set<String> = ["logApplied", "logCommitted", "logReceived", "logMissing"]
        for (key, value) in slots.sorted(by: { $0.key < $1.key }) where !ignored.contains(key) {
            guard let slot = Slot.allCases.first(where: { $0.name == key }) else {
                problems.append("slots.\(key): no such slot; known: \(Slot.allCases.map(\.name).joined(separator: " "))")
                continue
            }
            if value == "default" { table[Int(slot.rawValue)] = nil } else if let rgb = colour(value, "slots.\(key)") { table[Int(slot.rawValue)] = rgb }
        }
        var runs = fallback.gradients
        for (key, value) in gradients.sorted(by: { $0.key < $1.key }) {
            guard let gradient = Gradient.allCases.first(where: { $0.name == key }) else {
                problems.append("gradients.\(key): no such gradient; known: \(Gradient.allCases.map(\.name).joined(separator: " "))")
                continue
            }
            let names = value.split(whereSeparator: { $0 == " " || $0 == "," })
            let stops = names.compactMap { colour(String($0), "gradients.\(key)") }
            if names.count < 2 { problems.append("gradients.\(key): needs at least two colours") } else if stops.count == names.count { runs[Int(gradient.rawValue)] = Theme.steps(stops) }
        }
        guard problems.isEmpty else { throw Invalid(problems: problems) }
        self.init(name: name, base: base, slots: table, gradients: runs)
    }

    /// The colour of a slot; nil: the terminal's own.
    public func resolve(_ slot: Slot) -> RGB? { slots[Int(slot.rawValue)] }

    public func resolve(_ color: Color) -> RGB? {
        switch color.kind {
        case .slot(let slot): resolve(slot)
        case .gradient(let gradient, let step): gradients[Int(gradient.rawValue)][step]
        }
    }

    /// A style for a terminal of this depth that has these colours of its own. It costs a search in the palette, so the
    /// backend keeps the result.
    package func concrete(_ style: Style, depth: ColorDepth, on terminal: TerminalColors = .init()) -> ConcreteStyle {
        var result: ConcreteStyle
        switch depth {
        case .trueColor, .indexed256: return concreteWithManyColors(style, depth: depth, on: terminal)
        case .ansi16, .ansi8: result = concreteWithFewColors(style, depth: depth, on: terminal)
        case .mono:
            let attributes = style.attributes.union(Theme.monoAttributes(style))
            result = ConcreteStyle(foreground: .terminalDefault, background: .terminalDefault, attributes: attributes)
        }
        if style.foreground != .slot(.border), !terminal.canDimText { result.attributes.subtract(.dim) }
        return result
    }

    /// Backgrounds with a meaning, which has to be visible without colours.
    private static func isRaised(_ color: Color) -> Bool {
        guard case .slot(let slot) = color.kind else { return false }
        return switch slot {
        case .select, .header, .headerAttached, .headerAsk, .headerReadOnly, .mark: true
        default: false
        }
    }

    /// The attributes that replace colours on a monochrome terminal.
    private static func monoAttributes(_ style: Style) -> Attributes {
        var attributes: Attributes = isRaised(style.background) ? .reverse : []
        if case .slot(let slot) = style.foreground.kind {
            switch slot {
            case .accent, .bad, .leader, .down, .title, .key, .focus, .change, .match, .warn: attributes.formUnion(.bold)
            case .faint: attributes.formUnion(.dim)
            default: break
            }
        }
        return attributes
    }

    private static func steps(_ stops: [RGB]) -> [RGB] {
        let points = stops.map { Oklab($0) }
        return (0...100).map { step in
            let place = Double(step) / 100 * Double(points.count - 1)
            let index = min(points.count - 2, Int(place))
            return points[index].mixed(with: points[index + 1], place - Double(index)).rgb
        }
    }

    /// The default theme, also in `themes/quarterdeck-dark.yaml`. It is compiled in, so that the first frame waits for no file.
    public static let quarterdeckDark = builtIn("quarterdeck-dark", .dark)

    /// Has the colours that light themes do not name.
    static let plainLight = builtIn("plain-light", .light)

    /// The theme that has the colours of a base.
    static func standard(_ base: Base) -> Theme { base == .dark ? quarterdeckDark : plainLight }

    private static func builtIn(_ name: String, _ base: Base) -> Theme {
        func rgb(_ colour: (dark: UInt32, light: UInt32)) -> RGB {
            let value = base == .dark ? colour.dark : colour.light
            return RGB(UInt8(value >> 16 & 0xff), UInt8(value >> 8 & 0xff), UInt8(value & 0xff))
        }
        return Theme(name: name, base: base, slots: Slot.allCases.map { rgb(colour(of: $0)) }, gradients: Gradient.allCases.map { steps(colours(of: $0).map(rgb)) })
    }

    private static func colour(of slot: Slot) -> (dark: UInt32, light: UInt32) {
        switch slot {
        case .background: (0x11151b, 0xfbfaf7)
        case .text, .headerText: (0xd5dae2, 0x2b3138)
        case .dim: (0xa2abb9, 0x545d68)
        case .faint: (0x767f8e, 0x6b747e)
        case .accent, .focus, .key, .match: (0x5fb3e4, 0x1f6fb2)
        case .ok, .follower, .add: (0x83c092, 0x2f8f4e)
        case .warn, .change, .jsonNumber: (0xe3b65f, 0xa86a00)
        case .bad, .down, .delete: (0xec6a66, 0xc8322f)
        case .border: (0x3a4452, 0xc4c9cf)
        case .title, .selectText: (0xf0f4f9, 0x101418)
        case .select: (0x22303f, 0xdbe9f5)
        case .mark: (0x33304a, 0xe9e1f5)
        case .overlay: (0x171d25, 0xf3f1ec)
        case .leader: (0xf2cf63, 0xa86a00)
        case .candidate, .jsonLiteral: (0xc79bf0, 0x7c46b4)
        case .learner: (0x6fc3c9, 0x1b7f86)
        case .header: (0x1b2430, 0xe6eaee)
        case .headerAttached: (0x14322f, 0xd6ebe6)
        case .headerAsk: (0x3a2f17, 0xf4e6c4)
        case .headerReadOnly: (0x2b2738, 0xe6e0ee)
        case .jsonKey: (0x7fb7e0, 0x1f6fb2)
        case .jsonString: (0x9ccb97, 0x2f7f43)
        case .jsonPunctuation: (0x8a94a3, 0x6b747e)
        case .series1: (0x4f9fd0, 0x3d86c2)
        case .series2: (0x7d93ab, 0x6c7f93)
        }
    }

    private static func colours(of gradient: Gradient) -> [(dark: UInt32, light: UInt32)] {
        switch gradient {
        case .load: [(0x2f6f99, 0x9cc6e8), (0x5fb3e4, 0x3d86c2), (0xbfe3f7, 0x124a7c)]
        case .latency: [(0x83c092, 0x2f8f4e), (0xe3b65f, 0xa86a00), (0xec6a66, 0xc8322f)]
        case .lag: [(0xa2abb9, 0x545d68), (0xe3b65f, 0xa86a00), (0xec6a66, 0xc8322f)]
        case .heat: [(0x1b2a3a, 0xe6eef6), (0x2f6f99, 0x3d86c2), (0xbfe3f7, 0x124a7c)]
        case .age: [(0xd5dae2, 0x2b3138), (0x767f8e, 0x6b747e)]
        }
    }
}
