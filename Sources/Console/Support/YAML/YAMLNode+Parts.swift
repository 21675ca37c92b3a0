extension YAMLNode {
    /// Each entry of a mapping or a sequence as a collection of its own, as if its first line were that of a text.
    package var parts: [(node: YAMLNode, line: Int)] {
        let entries: [YAMLNode] =
            mapping?.entries.map { .mapping(Mapping(entries: [$0], mark: $0.key.mark)) }
            ?? items.map { .sequence(Sequence(items: [$0], mark: $0.mark)) }
        return entries.map { entry in
            let line: Int = entry.mark.line
            return (node: entry.moved { Mark(line: $0.line - line + 1, column: $0.column) }, line: line)
        }
    }

    func moved(_ move: (Mark) -> Mark) -> YAMLNode {
        switch self {
        case .scalar(var scalar):
            scalar.mark = move(mark)
            return .scalar(scalar)
        case .sequence(let items):
            return .sequence(Sequence(items: items.map { $0.moved(move) }, mark: move(mark)))
        case .mapping(let fields):
            let entries = fields.map { Mapping.Entry(key: $0.key.moved(move), value: $0.value.moved(move)) }
            return .mapping(Mapping(entries: entries, mark: move(mark)))
        }
    }
}
