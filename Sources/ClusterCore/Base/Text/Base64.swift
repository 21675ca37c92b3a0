/// Standard base64 with padding. (RFC 4648 §4)
package enum Base64 {
    package struct Fault: Error {
        package let offset: Int
    }

    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    private static let values: [UInt8] = {
        var values = [UInt8](repeating: 0xff, count: 256)
        for (value, letter) in alphabet.enumerated() { values[Int(letter)] = UInt8(value) }
        return values
    }()

    package static func append(_ bytes: UnsafeRawBufferPointer, to text: inout [UInt8]) {
        text.reserveCapacity(text.count + (bytes.count + 2) / 3 * 4)
        alphabet.withUnsafeBufferPointer { alphabet in
            var at = 0
            while at + 3 <= bytes.count {
                let group = UInt32(bytes[at]) << 16 | UInt32(bytes[at + 1]) << 8 | UInt32(bytes[at + 2])
                for shift: UInt32 in [18, 12, 6, 0] { text.append(alphabet[Int(group >> shift & 63)]) }
                at += 3
            }
            guard at < bytes.count else { return }
            let group = UInt32(bytes[at]) << 16 | (at + 1 < bytes.count ? UInt32(bytes[at + 1]) << 8 : 0)
            text.append(alphabet[Int(group >> 18)])
            text.append(alphabet[Int(group >> 12 & 63)])
            text.append(at + 1 < bytes.count ? alphabet[Int(group >> 6 & 63)] : UInt8(ascii: "="))
            text.append(UInt8(ascii: "="))
        }
    }

    package static func text(_ bytes: some Collection<UInt8>) -> String {
        var text: [UInt8] = []
        Array(bytes).withUnsafeBytes { append($0, to: &text) }
        return String(decoding: text, as: UTF8.self)
    }

    /// Reads what a person has pasted, without its blanks and line ends. nil: it is not base64, or has spare bits set.
    package static func pasted(_ text: String) -> [UInt8]? {
        let letters = text.utf8.filter { $0 != 0x0a && $0 != 0x0d && $0 != 0x20 }
        guard let bytes = try? decode(letters), Self.text(bytes).utf8.elementsEqual(letters) else { return nil }
        return bytes
    }

    /// Line ends are skipped, padding is wanted, and a fault is where Go finds it.
    package static func decode(_ text: [UInt8]) throws(Fault) -> [UInt8] {
        func isLineEnd(_ at: Int) -> Bool { text[at] == 0x0a || text[at] == 0x0d }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count / 4 * 3)
        var group: UInt32 = 0
        var filled = 0
        var at = 0
        while at < text.count {
            let value = values[Int(text[at])]
            if value != 0xff {
                group = group << 6 | UInt32(value)
                filled += 1
                if filled == 4 {
                    bytes.append(UInt8(truncatingIfNeeded: group >> 16))
                    bytes.append(UInt8(truncatingIfNeeded: group >> 8))
                    bytes.append(UInt8(truncatingIfNeeded: group))
                    (group, filled) = (0, 0)
                }
                at += 1
                continue
            }
            if isLineEnd(at) {
                at += 1
                continue
            }
            guard text[at] == UInt8(ascii: "="), filled >= 2 else { throw Fault(offset: at) }
            at += 1
            if filled == 2 {
                while at < text.count, isLineEnd(at) { at += 1 }
                guard at < text.count else { throw Fault(offset: text.count) }
                guard text[at] == UInt8(ascii: "=") else { throw Fault(offset: at - 1) }
                at += 1
            }
            while at < text.count, isLineEnd(at) { at += 1 }
            guard at == text.count else { throw Fault(offset: at) }
            if filled == 2 {
                bytes.append(UInt8(truncatingIfNeeded: group >> 4))
            } else {
                bytes.append(UInt8(truncatingIfNeeded: group >> 10))
                bytes.append(UInt8(truncatingIfNeeded: group >> 2))
            }
            return bytes
        }
        guard filled == 0 else { throw Fault(offset: text.count - filled) }
        return bytes
    }
}
