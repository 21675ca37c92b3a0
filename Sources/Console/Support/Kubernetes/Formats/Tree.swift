/// A document as JSON and YAML have it. Numbers stay as they were written, members keep their order.
package indirect enum Tree: Hashable, Sendable {
    case null
    case boolean(Bool)
    case number(String)
    case text(String)
    case list([Tree])
    case object([Member])

    package struct Member: Hashable, Sendable {
        package var name: String
        package var value: Tree

        package init(_ name: String, _ value: Tree) {
            self.name = name
            self.value = value
        }
    }

    package subscript(_ name: String) -> Tree? {
        guard case .object(let members) = self else { return nil }
        return members.first { $0.name == name }?.value
    }

    package var string: String? { if case .text(let text) = self { text } else { nil } }

    /// Deeper values are refused rather than trusted to the stack.
    static let depthLimit = 200
}
