public enum GlyphSet: Hashable, Sendable {
    case unicode
    case ascii
    /// The characters that all fonts of Linux's own console have.
    case console
}

/// Replacements for the other sets. Views always draw the unicode set. `CellGrid.shown(in:)` translates the finished screen, so that the layout is the same.
enum Glyphs {
    /// Each sign of a row becomes the one behind it.
    private static func table(_ rows: [(signs: String, shown: Unicode.Scalar)]) -> [UInt32: UInt32] {
        Dictionary(uniqueKeysWithValues: rows.flatMap { row in row.signs.unicodeScalars.map { ($0.value, row.shown.value) } })
    }

    private static let asciiSigns = table([
        ("─−▒▃▄·—–", "-"), ("━╸▓▅▆", "="), ("│┃▎", "|"), ("•♛", "*"), ("┄…≈↵", "~"), ("╌", "c"), ("╎", ":"), ("█▇◆◊▣★■", "#"), ("░□", "."), ("▁▂", "_"),
        ("●", "o"), ("◌", "?"), ("○", "l"), ("‖", "\""), ("≠", "/"), ("✕×", "x"), ("✓±", "+"), ("▸▶›→≥", ">"), ("◂◃←≤", "<"), ("▾▼▽↓", "v"), ("▴▲↑Δ", "^"), ("◷◔", "@"), ("✎", "w"),
    ])

    static func ascii(for scalar: UInt32) -> UInt32 {
        if let sign = asciiSigns[scalar] { return sign }
        let isCorner = (0x250c...0x254b).contains(scalar) || (0x256d...0x2570).contains(scalar)
        return UInt32(UInt8(ascii: isCorner ? "+" : "?"))
    }

    /// The signs that fonts of 256 or 512 characters have in common: the kernel's own font, and those of console-setup. None has eighths of a block.
    /// There is one shade less than in unicode.
    private static let consoleSigns = table([
        ("╭┍", "┌"), ("╮┑", "┐"), ("╰", "└"), ("╯", "┘"), ("┃", "║"), ("●•", "•"), ("○", "o"), ("▸", "▶"), ("▾▽", "▼"), ("▴", "▲"), ("◂◃", "◀"), ("▎", "│"), ("▁", "_"),
        ("┏", "┌"), ("┓", "┐"), ("┗", "└"), ("┛", "┘"), ("┠", "├"), ("┨", "┤"), ("┯", "┬"), ("┷", "┴"),
        ("▓▄▅", "▒"), ("▒▂▃", "░"), ("░", "·"), ("▆▇", "█"),
    ])
    private static let keptSigns = Set("─│┌┐└┘├┤┬┴┼←↑→↓≤≥≈▲▶▼◀█".unicodeScalars.map(\.value))

    static func console(for scalar: UInt32) -> UInt32 {
        if let sign = consoleSigns[scalar] { return sign }
        // Letters stay: the owner of the font chose its alphabets.
        let isLetter = scalar < 0x2000 && scalar != 0x394
        return isLetter || keptSigns.contains(scalar) ? scalar : ascii(for: scalar)
    }
}
