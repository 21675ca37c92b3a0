import Foundation

/// Writes values as other programs do. It shares no code with the readers that it tests.
enum ValueWriters {
    /// gzip with stored blocks. (RFC 1951, RFC 1952)
    static func gzip(_ bytes: [UInt8]) -> [UInt8] {
        func little(_ number: Int, _ count: Int) -> [UInt8] {
            (0..<count).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
        }
        var result: [UInt8] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3]
        for start in stride(from: 0, to: bytes.count, by: 60_000) {
            let block = bytes[start...].prefix(60_000)
            result += [0] + little(block.count, 2) + little(~block.count, 2)
            result += block
        }
        var crc: UInt32 = 0xffff_ffff
        for byte in bytes {
            crc ^= UInt32(byte)
            for _ in 0..<8 { crc = crc >> 1 ^ (crc & 1 == 1 ? 0xedb8_8320 : 0) }
        }
        return result + [1, 0, 0, 0xff, 0xff] + little(Int(~crc), 4) + little(bytes.count, 4)
    }

    /// A JSON string in which any character may have an escape.
    static func quoted(_ text: String, using random: inout Seeded) -> String {
        let short: [Unicode.Scalar: String] = ["\"": "\\\"", "\\": "\\\\", "/": "\\/", "\n": "\\n"]
        let parts = text.unicodeScalars.map { scalar -> String in
            guard Int.random(in: 0..<3, using: &random) == 0 else { return short[scalar] ?? String(scalar) }
            let format = Bool.random(using: &random) ? "\\u%04x" : "\\u%04X"
            return String(scalar).utf16.map { String(format: format, Int($0)) }.joined()
        }
        return "\"" + parts.joined() + "\""
    }

    static func varint(_ number: Int) -> [UInt8] {
        number < 128 ? [UInt8(number)] : [UInt8(number & 127) | 128] + varint(number >> 7)
    }

    static func field(_ number: Int, _ value: Int) -> [UInt8] { varint(number << 3) + varint(value) }

    static func field(_ number: Int, _ content: some Collection<UInt8>) -> [UInt8] {
        varint(number << 3 | 2) + varint(content.count) + content
    }
}
