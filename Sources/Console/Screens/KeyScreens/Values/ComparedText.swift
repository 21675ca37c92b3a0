import Algorithms
import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// One version of a value, as the lines that a difference compares and draws.
struct ComparedText {
    private(set) var lines: [String] = []
    /// As many lines, with their secrets covered.
    private(set) var coveredLines: [String] = []
    private(set) var isCut = false

    /// - Parameters:
    ///   - bytes: nil if the key does not exist.
    ///   - isWide: hex digits have their characters beside them.
    init(_ bytes: [UInt8]?, of key: Key, limitBytes: Int, isWide: Bool = false) {
        guard let bytes else { return }
        let value = ShownValue(bytes)
        var mode = value.modes[0]
        if value.readable.kind == .binary, mode == .hex, String(validating: bytes, as: UTF8.self) != nil {
            mode = .text
        }
        if value.object != nil, bytes.first == UInt8(ascii: "{") { mode = .json }
        let text = value.text(in: mode, limitBytes: limitBytes)
        let covered = text.covered(of: key)
        isCut = text.isCut
        lines = Self.lines(text, isWide)
        coveredLines = covered == text ? lines : Self.lines(covered, isWide)
        if coveredLines.count != lines.count { coveredLines = lines.map { _ in Secrets.cover } }
    }

    /// Takes out the block in which an API server notes who has set each field, and returns it.
    mutating func removeManagedFields() -> [String] {
        guard lines.first?.hasPrefix("apiVersion: ") == true, let start = lines.firstIndex(of: "  managedFields:")
        else {
            return []
        }
        let end = lines[(start + 1)...].firstIndex { !$0.hasPrefix("   ") && !$0.hasPrefix("  - ") } ?? lines.count
        defer {
            lines.removeSubrange(start..<end)
            coveredLines.removeSubrange(start..<end)
        }
        return Array(lines[start..<end])
    }

    /// JSON by its members, bytes as digits.
    private static func lines(_ text: ShownValue.Text, _ isWide: Bool) -> [String] {
        switch text.mode {
        case .hex where isWide:
            text.bytes.chunks(ofCount: 16).map { row in
                row.map(Format.hexByte).joined(separator: " ").padded(49)
                    + String(decoding: row.map { (0x20..<0x7f).contains($0) ? $0 : 0x2e }, as: UTF8.self)
            }
        case .hex: HexText.dump(text.bytes).split(separator: "\n").map(String.init)
        case .json:
            LineDiff.rawLines((try? JSON.formatted(Escapes.reduced(text.bytes))).map { Array($0.utf8) } ?? text.bytes)
        default: LineDiff.rawLines(text.bytes)
        }
    }

    /// The part in which two lines differ is bold, for terminals without colours.
    static func spans(_ line: String?, _ slot: Slot, _ common: (head: Int, tail: Int)) -> [Span] {
        guard let line else { return [] }
        if slot == .text { return ValueText.spans(line.utf8) }
        func spans(_ part: Substring) -> [Span] { part.isEmpty ? [] : ValueText.spans(part.utf8, slot) }
        let rest = line.dropFirst(common.head)
        let middle = spans(rest.dropLast(common.tail)).map { Span($0.text, $0.style.with(.bold)) }
        return spans(line.prefix(common.head)) + middle + spans(rest.suffix(common.tail))
    }
}
