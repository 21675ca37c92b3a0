import Base

/// Where something is in a JSON text, as jq writes it: `.spec.containers[0].name`.
enum JSONPath {
    /// The path of the member or element that begins or ends in a line.
    /// - Parameters:
    ///   - line: from 1.
    ///   - text: as `JSON.formatted` writes it.
    static func of(line: Int, in text: String) -> String? {
        let bytes = Array(text.utf8)
        let lines = bytes.split(separator: 0x0a, omittingEmptySubsequences: false)
        guard let place = lines.dropFirst(line - 1).first?.firstIndex(where: { $0 != 0x20 }),
            let nodes = try? JSON.nodes(bytes)
        else { return nil }
        let path = nodes.dropFirst()
            .filter { ($0.name.isEmpty ? $0.value : $0.name).lowerBound <= place && place < $0.value.upperBound }
            .map { $0.name.isEmpty ? "[\($0.position)]" : step(to: String(decoding: bytes[$0.name], as: UTF8.self)) }
            .joined()
        return path.first == "." ? path : "." + path
    }

    private static func step(to quotedName: String) -> String {
        let name = quotedName.dropFirst().dropLast()
        let isWord = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
        return isWord && name.first?.isNumber == false ? ".\(name)" : "[\(quotedName)]"
    }
}
