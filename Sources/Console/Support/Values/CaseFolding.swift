/// Unicode's full case folding for UTF-8: `Ü` becomes `ü`, and `ß` becomes `ss`. Other bytes stay as they are.
///
/// A search folds every value of a cluster, so the loops use pointers and take eight ASCII letters at a time.
package enum CaseFolding {
    /// No later character has a case.
    private static let tableEnd = 0x1e944
    /// `ΐ` has two bytes, and its folded form has six.
    private static let growthLimit = 3

    /// `places` has an index into `texts` for each character. 0: the character stays.
    private static let table: (places: [UInt16], texts: [[UInt8]]) = {
        var places = [UInt16](repeating: 0, count: tableEnd)
        var texts: [[UInt8]] = [[]]
        for code in 0x80..<tableEnd {
            guard let scalar = Unicode.Scalar(code), scalar.properties.changesWhenCaseMapped else { continue }
            // The way through the capital joins `ς` and `σ`. Turkish `İ` would keep its dot as a mark.
            let folded = scalar == "İ" ? "i" : String(scalar).lowercased().uppercased().lowercased()
            guard !folded.unicodeScalars.elementsEqual([scalar]) else { continue }
            places[code] = UInt16(texts.count)
            texts.append(Array(folded.utf8))
        }
        return (places, texts)
    }()

    /// Whether a search for this text compares bytes exactly: it has a capital letter, or is not UTF-8.
    package static func isExact(_ text: [UInt8]) -> Bool {
        guard let text = String(validating: text, as: UTF8.self) else { return true }
        return text.unicodeScalars.contains { $0.properties.changesWhenLowercased }
    }

    package static func folded(_ text: [UInt8]) -> [UInt8] {
        text.withUnsafeBufferPointer { input in
            guard let source = input.baseAddress else { return [] }
            let count = input.count
            return [UInt8](unsafeUninitializedCapacity: growthLimit * count) { output, filled in
                guard let target = output.baseAddress else { return }
                var index = 0
                while index < count {
                    if index + 8 <= count, foldASCII(source + index, to: target + filled) {
                        index += 8
                        filled += 8
                    } else {
                        let step = foldCharacter(source + index, left: count - index, to: target + filled)
                        index += step.read
                        filled += step.written
                    }
                }
            }
        }
    }

    /// For each byte of the folded text, the bytes of `text` that it comes from.
    package static func origins(_ text: [UInt8]) -> [Range<Int>] {
        text.withUnsafeBufferPointer { input in
            withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 4 * growthLimit) { scratch in
                guard let source = input.baseAddress, let target = scratch.baseAddress else { return [] }
                var origins: [Range<Int>] = []
                var index = 0
                while index < input.count {
                    let step = foldCharacter(source + index, left: input.count - index, to: target)
                    origins += repeatElement(index..<index + step.read, count: step.written)
                    index += step.read
                }
                return origins
            }
        }
    }

    /// Folds eight bytes. Returns false unless all of them are ASCII.
    private static func foldASCII(_ source: UnsafePointer<UInt8>, to target: UnsafeMutablePointer<UInt8>) -> Bool {
        let highBits: UInt64 = 0x8080_8080_8080_8080
        let word = UnsafeRawPointer(source).loadUnaligned(as: UInt64.self)
        guard word & highBits == 0 else { return false }
        // The first sum sets the high bit of a byte from `A` on, and the second one after `Z`.
        let capitals = (word &+ 0x3f3f_3f3f_3f3f_3f3f) & ~(word &+ 0x2525_2525_2525_2525) & highBits
        UnsafeMutableRawPointer(target).storeBytes(of: word | capitals &>> 2, as: UInt64.self)
        return true
    }

    private static func foldCharacter(
        _ source: UnsafePointer<UInt8>, left: Int, to target: UnsafeMutablePointer<UInt8>
    ) -> (read: Int, written: Int) {
        let lead = source.pointee
        target.pointee = lead &- 0x41 < 26 ? lead | 0x20 : lead
        let length = lead < 0xc2 || lead > 0xf4 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4
        guard length > 1, length <= left else { return (1, 1) }
        var code = Int(lead) & (0x7f >> length)
        var offset = 1
        while offset < length {
            guard source[offset] & 0xc0 == 0x80 else { return (1, 1) }
            code = code << 6 | Int(source[offset] & 0x3f)
            target[offset] = source[offset]
            offset += 1
        }
        guard code < tableEnd, table.places[code] > 0 else { return (length, length) }
        let folded = table.texts[Int(table.places[code])]
        target.update(from: folded, count: folded.count)
        return (length, folded.count)
    }
}
