import Algorithms
import QuarterdeckModel
import QuarterdeckWidgets

/// Offset, bytes and their text. A row has sixteen bytes where there is room, else eight.
struct HexRows: Hashable, Sendable {
    let bytes: [UInt8]
    private let digits: Int
    private let perRow: Int

    init(_ bytes: [UInt8], columns: Int) {
        self.bytes = bytes
        digits = max(4, Format.hex(UInt64(max(0, bytes.count - 1))).utf8.count)
        perRow = columns > 0 && digits + 2 + Self.width(16) + 16 > columns ? 8 : 16
    }

    private static func width(_ count: Int) -> Int { count * 3 + (count == 16 ? 1 : 0) }

    var count: Int { (bytes.count + perRow - 1) / perRow }

    func row(ofOffset offset: Int) -> Int { offset / perRow }

    func spans(_ row: Int, isMatch: (Int) -> Bool) -> [Span] {
        let range = row * perRow..<min((row + 1) * perRow, bytes.count)
        let hex = range.map { Format.hexByte(bytes[$0]) + ($0 % 16 == 7 && perRow == 16 ? "  " : " ") }.joined()
        let offset = Format.hex(UInt64(range.lowerBound))
        let zeros = String(repeating: "0", count: digits - offset.utf8.count)
        let text = range.chunked(on: isMatch).map { isMatch, run in
            let visible = bytes[run].map { $0 >= 0x20 && $0 < 0x7f ? $0 : UInt8(ascii: ".") }
            return Span(String(decoding: visible, as: UTF8.self), isMatch ? .match : .dim, isMatch ? .bold : [])
        }
        return [Span(zeros + offset + "  ", .faint), Span(hex.padded(Self.width(perRow)), .text)] + text
    }
}
