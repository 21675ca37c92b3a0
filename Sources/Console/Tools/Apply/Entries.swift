import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckYAML

/// The entries of one mapping of the file, each with a name that is known there.
struct Entries {
    let node: YAMLNode
    private var values: [String: YAMLNode] = [:]
    private var names: [String: YAMLNode] = [:]

    /// - Parameter known: as they are written; people also write them in other letters, and with `_`.
    /// - Throws: where an entry is not known, with the word that was probably meant.
    init(_ node: YAMLNode, of owner: String, known: [String]) throws(TextFile.Fault) {
        self.node = node
        guard case .mapping(let mapping) = node else { throw Entries.fault(node, "\(owner): expected lines of the form name: value") }
        for (name, value) in mapping {
            let word = name.scalar?.string ?? ""
            guard let entry = known.first(where: { Spelling.folded($0) == Spelling.folded(word) }) else {
                let meant = Spelling.nearest(to: word, in: known).map { ": \($0)?" } ?? "; known: \(known.joined(separator: ", "))"
                throw Entries.fault(name, "unknown entry \"\(word)\" of \(owner)\(meant)")
            }
            guard names.updateValue(name, forKey: entry) == nil else { throw Entries.fault(name, "\(entry) is there twice") }
            // A name without a value is as if it were not there.
            if !value.isNull { values[entry] = value }
        }
    }

    subscript(_ name: String) -> YAMLNode? { values[name] }

    /// At an entry's name, for what is wrong with it among the others.
    func fault(at name: String, _ reason: String) -> TextFile.Fault { Entries.fault(names[name] ?? node, reason) }

    static func fault(_ node: YAMLNode, _ reason: String) -> TextFile.Fault { TextFile.Fault(reason, line: node.mark.line, column: node.mark.column) }

    // MARK: Values

    func text(_ name: String) throws(TextFile.Fault) -> String? {
        guard let node = values[name] else { return nil }
        return try Entries.text(node, name)
    }

    static func text(_ node: YAMLNode, _ name: String) throws(TextFile.Fault) -> String {
        guard let text = node.scalar?.string.trimmed, !text.isEmpty else { throw fault(node, "\(name): expected one value") }
        guard !text.unicodeScalars.contains(where: { $0.value < 0x20 || $0.value == 0x7f }) else {
            throw fault(node, "\(name): there is a line end or another control character in it")
        }
        return text
    }

    func truth(_ name: String) throws(TextFile.Fault) -> Bool? {
        guard let node = values[name] else { return nil }
        let text = try Entries.text(node, name)
        guard let truth = Written.truth(text) else { throw Entries.fault(node, "\(name): \"\(text)\" is neither true nor false") }
        return truth
    }

    func number(_ name: String, in range: ClosedRange<Int>) throws(TextFile.Fault) -> Int? {
        guard let node = values[name] else { return nil }
        let text = try Entries.text(node, name)
        guard let number = Int(text), range.contains(number) else {
            throw Entries.fault(node, "\(name): \"\(text)\" is no number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    /// A list, or one line with commas.
    func list(_ name: String) throws(TextFile.Fault) -> [String]? {
        guard let node = values[name] else { return nil }
        return try Entries.list(node, name)
    }

    static func list(_ node: YAMLNode, _ name: String) throws(TextFile.Fault) -> [String] {
        guard let sequence = node.sequence else { return ListText.words(try text(node, name)) }
        return try sequence.map { (part) throws(TextFile.Fault) in try text(part, name) }
    }

    /// A mapping of names to mappings or nothing, in the order of the file.
    func sections(_ name: String) throws(TextFile.Fault) -> [(name: String, key: YAMLNode, value: YAMLNode)] {
        guard let node = values[name] else { return [] }
        guard case .mapping(let mapping) = node else { throw Entries.fault(node, "\(name): expected a name on each line, with a colon behind it") }
        return try mapping.map { (key, value) throws(TextFile.Fault) in (try Entries.text(key, name), key, value) }
    }
}
