import QuarterdeckPlatform

/// Finds a text in bytes. Letters of all scripts match in either case, unless the text has a capital.
package struct TextSearch: Hashable, Sendable {
    private let needle: [UInt8]
    private let isExact: Bool

    package init(_ text: [UInt8]) {
        isExact = CaseFolding.isExact(text)
        needle = isExact ? text : CaseFolding.folded(text)
    }

    /// An empty text occurs everywhere.
    package func occurs(in bytes: [UInt8]) -> Bool {
        needle.isEmpty || (isExact ? bytes : CaseFolding.folded(bytes)).offset(of: needle) != nil
    }

    /// The places of the text, ascending.
    package func ranges(in bytes: [UInt8], limit: Int = .max) -> [Range<Int>] {
        guard !needle.isEmpty else { return [] }
        let folded = isExact ? bytes : CaseFolding.folded(bytes)
        var ranges: [Range<Int>] = []
        while ranges.count < limit, let start = folded.offset(of: needle, from: ranges.last?.upperBound ?? 0) {
            ranges.append(start..<start + needle.count)
        }
        guard !isExact, !ranges.isEmpty, bytes.contains(where: { $0 >= 0x80 }) else { return ranges }
        let origins = CaseFolding.origins(bytes)
        return ranges.map { origins[$0.lowerBound].lowerBound..<origins[$0.upperBound - 1].upperBound }
    }
}

extension [UInt8] {
    /// The first place of `needle`, which is not empty. It is many times faster than `firstRange`.
    func offset(of needle: [UInt8], from start: Int = 0) -> Int? {
        withUnsafeBytes { bytes in
            guard let base = bytes.baseAddress else { return nil }
            let (first, length) = (Int32(needle[0]), needle.count)
            let last = bytes.count - length
            var index = start
            while index <= last, let found = memchr(base + index, first, last - index + 1) {
                index = UnsafeRawPointer(found) - base
                if memcmp(found, needle, length) == 0 { return index }
                index += 1
            }
            return nil
        }
    }

    func has(_ text: String) -> Bool { offset(of: [UInt8](text.utf8)) != nil }
}
