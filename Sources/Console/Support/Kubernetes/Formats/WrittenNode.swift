/// A piece of YAML that a person wrote, with the line it stands on. What a text without quotes means is for the reader to say who knows its type.
struct WrittenNode: Sendable {
    indirect enum Content: Sendable {
        case plain(String)
        case quoted(String)
        case list([WrittenNode])
        case object([Entry])
    }

    struct Entry: Sendable {
        var name: String
        var line: Int
        var value: WrittenNode
    }

    var line: Int
    var content: Content

    var isNull: Bool { if case .plain(let text) = content { PlainScalar(text) == .null } else { false } }

    /// What it means where no type is known.
    func tree() throws(WritingFault) -> Tree {
        switch content {
        case .quoted(let text): return .text(text)
        case .plain(let text):
            switch PlainScalar(text) {
            case .null: return .null
            case .boolean(let value): return .boolean(value)
            case .number(let number?): return .number(number)
            case .number(nil): throw WritingFault(line, "\(text) is no number that JSON knows: put it in quotes if it is a text")
            case .text: return .text(text)
            }
        case .list(let nodes):
            var values: [Tree] = []
            values.reserveCapacity(nodes.count)
            for node in nodes { values.append(try node.tree()) }
            return .list(values)
        case .object(let entries):
            var members: [Tree.Member] = []
            members.reserveCapacity(entries.count)
            for entry in entries { members.append(Tree.Member(entry.name, try entry.value.tree())) }
            return .object(members)
        }
    }
}

/// Why a text is not written to the store, for the person who typed it.
package struct WritingFault: Error, Hashable, Sendable {
    /// From 1; 0: the whole text.
    package var line: Int
    package var reason: String

    init(_ line: Int, _ reason: String) {
        self.line = line
        self.reason = reason
    }

    package var text: String { line > 0 ? "line \(line): \(reason)" : reason }
}
