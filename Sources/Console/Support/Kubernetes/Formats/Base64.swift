enum Base64 {
    private static let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    private static let values: [UInt8?] = {
        var values = [UInt8?](repeating: nil, count: 256)
        for (value, digit) in digits.enumerated() { values[Int(digit)] = UInt8(value) }
        return values
    }()

    static func write(_ bytes: some Collection<UInt8>) -> String {
        var result: [UInt8] = []
        result.reserveCapacity((bytes.count + 2) / 3 * 4)
        var rest: UInt32 = 0, count = 0
        for byte in bytes {
            rest = rest << 8 | UInt32(byte)
            count += 1
            guard count == 3 else { continue }
            for shift in [18, 12, 6, 0] as [UInt32] { result.append(digits[Int(rest >> shift & 63)]) }
            (rest, count) = (0, 0)
        }
        if count > 0 {
            rest <<= UInt32(8 * (3 - count))
            for place in 0..<4 { result.append(place <= count ? digits[Int(rest >> UInt32(18 - 6 * place) & 63)] : UInt8(ascii: "=")) }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// nil: no base64. Line ends and blanks within are skipped, as people paste them.
    static func read(_ text: String) -> [UInt8]? {
        var result: [UInt8] = []
        var rest: UInt32 = 0, count = 0, padding = 0
        for byte in text.utf8 {
            if byte == 0x0a || byte == 0x0d || byte == 0x20 { continue }
            if byte == UInt8(ascii: "=") {
                padding += 1
                continue
            }
            guard padding == 0, let value = values[Int(byte)] else { return nil }
            rest = rest << 6 | UInt32(value)
            count += 1
            guard count == 4 else { continue }
            for shift in [16, 8, 0] as [UInt32] { result.append(UInt8(truncatingIfNeeded: rest >> shift)) }
            (rest, count) = (0, 0)
        }
        switch (count, padding) {
        case (0, 0): break
        // Bits that no byte has are zero: else two texts would mean the same.
        case (2, 2) where rest & 15 == 0: result.append(UInt8(truncatingIfNeeded: rest >> 4))
        case (3, 1) where rest & 3 == 0: result += [UInt8(truncatingIfNeeded: rest >> 10), UInt8(truncatingIfNeeded: rest >> 2)]
        default: return nil
        }
        return result
    }
}
