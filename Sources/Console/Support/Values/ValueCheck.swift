import Base
import QuarterdeckCrypto
import QuarterdeckModel
import QuarterdeckYAML

/// Finds damage that an edit does to the format of a value. Every write of the console has the same checks.
package enum ValueCheck {
    private static let byteOrderMark: [UInt8] = [0xef, 0xbb, 0xbf]

    /// - Parameter old: nil for a new key.
    /// - Returns: a sentence for the review. nil: no damage was found.
    package static func problem(of new: [UInt8], replacing old: [UInt8]?) -> String? {
        guard new != old else { return nil }
        if let problem = json(new, replacing: old) {
            let news = old == nil ? "This looks like JSON but is not valid" : "It was JSON and is no longer valid"
            return "\(news): \(problem.message)\(new.contains(0x0a) ? ", line \(problem.line)" : "")."
        }
        if new.firstRange(of: Array("-----BEGIN CERTIFICATE".utf8))?.lowerBound == 0, !hasCertificates(new) {
            return "This begins like a certificate, but it cannot be read as one."
        }
        guard let old, Format.isText(old) else { return nil }
        if String(validating: new, as: UTF8.self) == nil { return "It was text, and the new value is not UTF-8." }
        if new.starts(with: byteOrderMark), !old.starts(with: byteOrderMark) {
            return "The new value begins with a byte order mark. Programs read it as a part of the value."
        }
        if !old.contains(0x0a), new.contains(0x0a), new.split(separator: 0x0a).count <= 1 {
            return "This one-line value gets a line end. Programs read it as a part of the value."
        }
        guard isYAML(old), let mistake = yamlMistake(in: new) else { return nil }
        return "It was YAML and is no longer valid: \(mistake.message), line \(mistake.line)."
    }

    /// Whether a text should be JSON: the old value was, or a new key's value begins like it.
    package static func expectsJSON(_ new: [UInt8], replacing old: [UInt8]?) -> Bool {
        old.map { LooseJSON.begins($0) && JSON.check($0) == nil } ?? (LooseJSON.begins(new) && !beginsWithSection(new))
    }

    /// The first line is the header of a section in TOML or ini, such as `[server]` or `[[hosts]]`.
    package static func beginsWithSection(_ value: [UInt8]) -> Bool {
        let line = value.drop { $0 <= 0x20 }.prefix(200).prefix { $0 != 0x0a && $0 != 0x0d }
        let name = line.drop { $0 == UInt8(ascii: "[") }.prefix { $0 != UInt8(ascii: "]") }
        guard name.startIndex > line.startIndex, name.endIndex < line.endIndex, let first = name.first else {
            return false
        }
        let isLiteral = ["true", "false", "null"].contains { name.starts(with: $0.utf8) }
        return (Character(Unicode.Scalar(first)).isLetter || first == UInt8(ascii: "_")) && !isLiteral
    }

    private static func json(_ new: [UInt8], replacing old: [UInt8]?) -> (message: String, line: Int)? {
        guard expectsJSON(new, replacing: old), let problem = JSON.check(new) else { return nil }
        return (problem.message, new.prefix(problem.offset).count { $0 == 0x0a } + 1)
    }

    package static func isYAML(_ value: [UInt8]) -> Bool {
        YAMLNode.structure(in: value) != nil && yamlMistake(in: value) == nil
    }

    private static func hasCertificates(_ value: [UInt8]) -> Bool {
        (try? PEMFile(value).certificates())?.isEmpty == false
    }

    /// The first mistake in any document of the text. Lines count from 1.
    package static func yamlMistake(in value: [UInt8]) -> (message: String, line: Int)? {
        let lines = value.split(separator: 0x0a, omittingEmptySubsequences: false)
        // A directive such as `%YAML 1.1` belongs to the document after it.
        let markers = lines.indices.filter { lines[$0].starts(with: "---".utf8) }
        let openings = markers.map { (lines[..<$0].lastIndex { line in line.first != UInt8(ascii: "%") } ?? -1) + 1 }
        let starts = [0] + openings.filter { $0 > 0 }
        for (start, end) in zip(starts, starts.dropFirst() + [lines.count]) {
            let text = String(decoding: Array(lines[start..<end].joined(separator: [0x0a])), as: UTF8.self)
            do {
                _ = try YAMLComposer.document(text)
            } catch {
                switch error {
                case .syntax(let message, let mark, let opening):
                    return (message, start + YAMLComposer.Failure.origin(of: message, at: mark, start: opening).line)
                case .character(let message, let offset, _):
                    return (message, start + text.utf8.prefix(offset).count { $0 == 0x0a } + 1)
                case .unknownAlias(let mark): return ("found undefined alias", start + mark.line)
                case .repeatedKey(let name, _, let mark): return ("\(name) occurs twice", start + mark.line)
                }
            }
        }
        return nil
    }
}

extension ChangeSet {
    /// Sets the `problem` and `hasSecret` of each edit.
    package mutating func checkValues() {
        for (index, edit) in edits.enumerated() {
            if let value = edit.value, value.count <= EtcdctlText.valueLimitBytes {
                edits[index].hasSecret = Secrets.covered(value, of: edit.key) != value
            }
            // A rename does not change its value.
            guard edit.partner == nil else { continue }
            edits[index].problem = edit.value.flatMap { ValueCheck.problem(of: $0, replacing: edit.seen?.value) }
        }
    }
}
