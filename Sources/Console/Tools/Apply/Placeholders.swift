/// `{name}` and its like in texts of the file.
package enum Placeholders {
    /// Reads the text once, so that braces inside a value stay as they are.
    package static func fill(_ text: String, _ values: [String: String]) -> String {
        let parts = text.split(separator: "{", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(String(parts[0])) { result, part in
            guard let end = part.firstIndex(of: "}"), let value = values[String(part[..<end])] else { return result + "{" + part }
            return result + value + part[end...].dropFirst()
        }
    }

    /// The first that is none of these; nil: there is none. `${NAME}` and other braces are the shell's.
    package static func unknown(in text: String, known: Set<String>) -> String? {
        let parts = text.split(separator: "{", omittingEmptySubsequences: false)
        return zip(parts, parts.dropFirst()).lazy.compactMap { before, part -> String? in
            guard before.last != "$", let end = part.firstIndex(of: "}") else { return nil }
            let name = String(part[..<end])
            let isName = !name.isEmpty && name.allSatisfy { $0.isASCII && ($0.isLowercase || $0 == "-") }
            return isName && !known.contains(name) ? name : nil
        }.first
    }
}
