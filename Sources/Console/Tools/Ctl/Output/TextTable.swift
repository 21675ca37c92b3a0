/// A table in a frame, as etcdctl draws it (olekukonko/tablewriter): heads centred and in capitals, cells on the right, wrapped at blanks beyond 30 columns.
enum TextTable {
    private static let wrapWidth = 30

    static func lines(heads: [String], rows: [[String]]) -> [String] {
        let cells: [[[String]]] = ([heads.map(title)] + rows).map { $0.map(wrapped) }
        let widths: [Int] = heads.indices.map { column in cells.flatMap { $0[column] }.map(\.count).max() ?? 0 }
        let rule = "+" + widths.map { String(repeating: "-", count: $0 + 2) }.joined(separator: "+") + "+"
        func draw(_ row: [[String]], _ pad: (String, Int) -> String) -> [String] {
            let height = row.map(\.count).max() ?? 0
            return (0..<height).map { line -> String in
                let parts: [String] = zip(row, widths).map { cell, width in pad(line < cell.count ? cell[line] : "", width) }
                return "| " + parts.joined(separator: " | ") + " |"
            }
        }
        return [rule] + draw(cells[0], centred) + [rule] + cells.dropFirst().flatMap { draw($0, right) } + [rule]
    }

    private static func title(_ text: String) -> String { text.replacing("_", with: " ").uppercased() }
    private static func blanks(_ count: Int) -> String { String(repeating: " ", count: max(0, count)) }
    private static func right(_ text: String, _ width: Int) -> String { blanks(width - text.count) + text }

    private static func centred(_ text: String, _ width: Int) -> String {
        let left = (width - text.count) / 2
        return blanks(left) + text + blanks(width - text.count - left)
    }

    /// Lines of words whose ends are as even as they can be: the sum of the squares of what is left free is the least.
    private static func wrapped(_ text: String) -> [String] {
        let words = text.split(separator: " ")
        let limit = max(min(text.count, wrapWidth), words.map(\.count).max() ?? 0)
        guard text.count > limit else { return [text] }
        var costs = [Int](repeating: 0, count: words.count + 1), ends = [Int](repeating: words.count, count: words.count + 1)
        for start in words.indices.reversed() {
            guard words[start...].reduce(-1, { $0 + 1 + $1.count }) > limit else { continue }
            var width = -1
            costs[start] = .max
            for end in start + 1..<words.count {
                width += 1 + words[end - 1].count
                guard width <= limit else { break }
                let cost = (limit - width) * (limit - width) + costs[end]
                if cost < costs[start] { (costs[start], ends[start]) = (cost, end) }
            }
        }
        var lines: [String] = [], start = 0
        while start < words.count {
            lines.append(words[start..<ends[start]].joined(separator: " "))
            start = ends[start]
        }
        return lines
    }
}

/// Columns without a frame, for a terminal.
enum Columns {
    static func lines(heads: [String], rows: [[String]], hasColours: Bool) -> [String] {
        let all = [heads.map { $0.uppercased() }] + rows
        let widths = heads.indices.map { column in all.map { $0[column].count }.max()! }
        return all.enumerated().map { number, row in
            var line = zip(row, widths).map { $0 + String(repeating: " ", count: $1 - $0.count) }.joined(separator: "  ")
            while line.last == " " { line.removeLast() }
            return number == 0 && hasColours ? "\u{1b}[1m\(line)\u{1b}[0m" : line
        }
    }
}
