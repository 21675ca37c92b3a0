/// Where something is in a JSON text, as jq writes it: `.spec.containers[0].name`.
enum JSONPath {
    private struct Level {
        /// nil: an object.
        var index: Int?
        /// The member that was begun last, as it is written.
        var name: ArraySlice<UInt8>?
    }

    /// - Parameter line: from 1.
    static func of(line: Int, in text: String) -> String? {
        let bytes = Array(text.utf8)
        var start = 0
        for _ in 1..<max(1, line) {
            guard let end = bytes[start...].firstIndex(of: 0x0a) else { return nil }
            start = end + 1
        }
        return of(offset: start, in: bytes)
    }

    /// Of the member, element or bracket at a byte, or behind the blanks there. What closes something is that thing's. A text that is not finished will do.
    static func of(offset: Int, in text: [UInt8]) -> String? {
        guard let place = text[min(offset, text.count)...].firstIndex(where: { !isBlank($0) }) ?? text.lastIndex(where: { !isBlank($0) }) else { return nil }
        var levels: [Level] = []
        var isNameNext = false
        var index = 0
        while index <= place {
            let byte = text[index]
            switch byte {
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                if index == place { return path(levels) }
                isNameNext = byte == UInt8(ascii: "{")
                levels.append(Level(index: isNameNext ? nil : 0))
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                _ = levels.popLast()
                isNameNext = false
            case UInt8(ascii: ","):
                if index == place { return path(levels) }
                guard !levels.isEmpty else { return nil }
                if let element = levels[levels.count - 1].index { levels[levels.count - 1].index = element + 1 } else { isNameNext = true }
            case UInt8(ascii: "\""):
                let end = end(ofString: index, in: text)
                if isNameNext, !levels.isEmpty {
                    levels[levels.count - 1].name = text[index..<end]
                    isNameNext = false
                }
                index = end
                continue
            default: break
            }
            index += 1
        }
        return path(levels)
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09 }

    private static func end(ofString start: Int, in text: [UInt8]) -> Int {
        var index = start + 1
        while index < text.count {
            if text[index] == UInt8(ascii: "\"") { return index + 1 }
            index += text[index] == UInt8(ascii: "\\") ? 2 : 1
        }
        return text.count
    }

    private static func path(_ levels: [Level]) -> String {
        var path = ""
        for level in levels {
            if let index = level.index {
                path += (path.isEmpty ? "." : "") + "[\(index)]"
            } else if let name = level.name {
                let text = String(decoding: name, as: UTF8.self), plain = text.dropFirst().dropLast()
                let isPlain = plain.first.map { $0.isASCII && ($0.isLetter || $0 == "_") } ?? false
                path += isPlain && plain.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") } ? ".\(plain)" : (path.isEmpty ? "." : "") + "[\(text)]"
            }
        }
        return path.isEmpty ? "." : path
    }
}
