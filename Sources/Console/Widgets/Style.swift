import Base
import QuarterdeckModel

public struct RGB: Hashable, Sendable {
    public var red: UInt8
    public var green: UInt8
    public var blue: UInt8

    public init(_ red: UInt8, _ green: UInt8, _ blue: UInt8) {
        self.red = red
        self.green = green
        self.blue = blue
    }

    /// Reads `#rrggbb` or `#rgb`; nil for anything else.
    public init?(hex: String) {
        guard hex.first == "#" else { return nil }
        let digits = hex.dropFirst().compactMap(\.hexDigitValue)
        guard digits.count == hex.utf8.count - 1 else { return nil }
        switch digits.count {
        case 3: self.init(UInt8(digits[0] * 17), UInt8(digits[1] * 17), UInt8(digits[2] * 17))
        case 6: self.init(UInt8(digits[0] * 16 + digits[1]), UInt8(digits[2] * 16 + digits[3]), UInt8(digits[4] * 16 + digits[5]))
        default: return nil
        }
    }
}

/// The meaning of a colour. Views name only slots and gradients, and the theme has their colours.
public enum Slot: UInt8, CaseIterable, Hashable, Sendable {
    /// Page background; text; quiet text, of two kinds.
    case background, text, dim, faint
    /// The one accent, and the three states.
    case accent, ok, warn, bad
    /// Panel borders, the focused one, panel titles, key caps in hints.
    case border, focus, title, key
    /// The selected row (background, text), marked rows, matched text of a filter, the overlay's background.
    case select, selectText, mark, match, overlay
    case leader, follower, candidate, learner, down
    case add, delete, change
    /// Header bar background per mode, and its text.
    case header, headerAttached, headerAsk, headerReadOnly, headerText
    case jsonKey, jsonString, jsonNumber, jsonLiteral, jsonPunctuation
    /// Measured curves, and a second one beside them.
    case series1, series2

    /// The name used in theme files: the case's name.
    public var name: String { String(describing: self) }
}

/// A run of colours from calm (0) to alarming (100).
public enum Gradient: UInt8, CaseIterable, Hashable, Sendable {
    case load, latency, lag, heat, age

    public var name: String { String(describing: self) }
}

/// A colour as views use it: a meaning, not a value. Resolved by `Theme`.
public struct Color: Hashable, Sendable {
    /// Tag in the top byte (1 slot, 2 gradient), payload below.
    public var raw: UInt32

    @inlinable init(raw: UInt32) { self.raw = raw }

    public static func slot(_ slot: Slot) -> Color { Color(raw: 1 << 24 | UInt32(slot.rawValue)) }

    /// A step of a gradient, 0...100; values outside are clamped.
    public static func gradient(_ gradient: Gradient, _ step: Int) -> Color {
        Color(raw: 2 << 24 | UInt32(gradient.rawValue) << 8 | UInt32(min(100, max(0, step))))
    }

    public enum Kind: Hashable, Sendable {
        case slot(Slot)
        case gradient(Gradient, step: Int)
    }

    public var kind: Kind {
        switch raw >> 24 {
        case 1: .slot(Slot(rawValue: UInt8(raw & 0xff))!)
        default: .gradient(Gradient(rawValue: UInt8(raw >> 8 & 0xff))!, step: Int(raw & 0xff))
        }
    }
}

public struct Attributes: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8

    public init(rawValue: UInt8) { self.rawValue = rawValue }

    public static let bold = Attributes(rawValue: 1)
    public static let dim = Attributes(rawValue: 2)
    public static let underline = Attributes(rawValue: 8)
    public static let reverse = Attributes(rawValue: 16)
}

public struct Style: Hashable, Sendable {
    public var foreground: Color
    public var background: Color
    public var attributes: Attributes

    public init(foreground: Color = .slot(.text), background: Color = .slot(.background), attributes: Attributes = []) {
        self.foreground = foreground
        self.background = background
        self.attributes = attributes
    }

    package static let plain = Style()

    package static func ink(_ slot: Slot, _ attributes: Attributes = []) -> Style {
        Style(foreground: .slot(slot), attributes: attributes)
    }

    package func on(_ slot: Slot) -> Style {
        var copy = self
        copy.background = .slot(slot)
        return copy
    }

    package func with(_ attributes: Attributes) -> Style {
        var copy = self
        copy.attributes.formUnion(attributes)
        return copy
    }
}

extension JSON.Kind {
    package var slot: Slot {
        switch self {
        case .punctuation: .jsonPunctuation
        case .key: .jsonKey
        case .string: .jsonString
        case .number: .jsonNumber
        case .literal: .jsonLiteral
        }
    }
}
