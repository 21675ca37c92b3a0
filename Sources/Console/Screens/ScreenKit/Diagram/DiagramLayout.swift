import QuarterdeckWidgets

/// The places of a diagram's boxes, links and programs. They depend only on the room, the number of nodes and the
/// length of their names, so only a partition moves a node.
///
/// Three nodes form a triangle, four a square, and five two rows. Every pair of nodes has a path.
package struct DiagramLayout {
    /// Each further row of a box has one of the node's figures.
    package enum BoxHeight: Int {
        case low = 3
        case full = 4
        case tall = 6
        case tallest = 8
    }

    struct Path {
        /// The indexes of its two nodes.
        var from: Int
        var to: Int
        /// From a cell of one border to a cell of the other, with each corner.
        var points: [Position]
        /// The cells for its label or sign: a part of one row that no other path crosses.
        var mark: Rect
        /// The cells for the name of a message. They are beside the path where there is room.
        var label: Rect

        var isVertical: Bool { points[0].column == points[points.count - 1].column }

        /// The cells between the two borders, from the first node to the second.
        var cells: [Position] {
            let all = zip(points, points.dropFirst()).flatMap { a, b in
                let columns = b.column - a.column
                let rows = b.row - a.row
                return (0..<abs(columns + rows)).map {
                    Position(column: a.column + $0 * columns.signum(), row: a.row + $0 * rows.signum())
                }
            }
            return Array(all.dropFirst())
        }
    }

    /// One row for the names of programs.
    struct ProgramRow {
        enum Side { case left, right, below }

        var side: Side
        var place: Rect
    }

    package static let nodeLimit = 5
    /// Five boxes need this width.
    package static let leastColumns = 75
    /// It holds `no leader term 12`, and an endpoint on loopback.
    private static let leastBoxColumns = 21
    /// It holds `no leader`, and a short name.
    private static let leastSideBoxColumns = 15
    /// It holds `★ scheduler-1 ▸`.
    private static let nameColumns = 15
    /// The rows between two rows of boxes, in which links cross.
    private static let channelRows = 2

    package private(set) var boxes: [Rect] = []
    private(set) var paths: [Path] = []
    /// For each node.
    private(set) var programRows: [[ProgramRow]] = []
    /// The frames of a partition's sides, which replace the panel's own.
    package private(set) var sides: [Rect] = []
    private let area: Rect

    package static func rows(nodes: Int, _ height: BoxHeight) -> Int {
        switch nodes {
        case ...2: height.rawValue
        // One row for the programs of the lower nodes.
        case 3: 2 * height.rawValue + (height == .low ? 0 : 1)
        case 4: 2 * height.rawValue + channelRows
        // One row for the programs of the lower nodes, and one for the link around them.
        default: 2 * height.rawValue + channelRows + 2
        }
    }

    /// Without rows for programs. Of three boxes, the upper one then reaches between the others.
    package static func leastRows(nodes: Int, _ height: BoxHeight) -> Int {
        nodes == 3 && height == .full ? 6 : rows(nodes: nodes, height) - (nodes == 5 ? 1 : 0)
    }

    /// The width of a panel in which programs have their whole names.
    package static func panelColumns(nodes: Int, _ height: BoxHeight) -> Int {
        [0, 3].contains(nodes) && height != .low ? 70 : 80
    }

    /// - Parameters:
    ///   - nodes: 1 to `nodeLimit`.
    ///   - textColumns: the longest name or endpoint, with its signs.
    package init(in area: Rect, nodes: Int, _ height: BoxHeight, textColumns: Int) {
        self.area = area
        let widest: Int = nodes == 5 ? (area.columns - 12) / 3 : (area.columns - 20) / 2
        // An odd width has a middle column.
        let least: Int = height.rawValue > BoxHeight.full.rawValue && nodes < 5 ? 23 : Self.leastBoxColumns
        let width: Int = (max(least, min(textColumns + 6, widest)) - 1) | 1
        let size = Size(columns: width, rows: height.rawValue)
        let gap: Int = ((area.columns - 2 * width) / 8 * 2).clamped(to: 10...26)
        switch nodes {
        case ...1: placePair(count: 1, size, gap: 0, row: area.row)
        case 2: placePair(count: 2, size, gap: gap, row: area.row)
        case 3 where area.rows < 2 * size.rows: placeFlatTriangle(Size(columns: min(width, 23), rows: size.rows))
        case 3: placeTriangle(size, gap: gap)
        case 4: placeSquare(size, gap: gap)
        default: placeFive(size)
        }
    }

    /// Each side has a frame with its nodes in one or two rows. Nodes that do not run are in the last frame.
    /// - Returns: nil if the sides do not fit.
    package init?(in panel: Rect, sides groups: [[Int]], _ height: BoxHeight) {
        area = panel.content
        let count: Int = groups.joined().count
        func columns(rows: Int) -> [Int] { groups.map { ($0.count + rows - 1) / rows } }
        // A frame takes two columns on each side, and the sign between two frames one.
        func boxColumns(rows: Int) -> Int {
            (panel.columns - 5 * groups.count + 1) / max(1, columns(rows: rows).reduce(0, +))
        }
        let rows: Int = boxColumns(rows: 1) >= Self.leastBoxColumns || area.rows < 2 * height.rawValue ? 1 : 2
        let cell: Int = boxColumns(rows: rows)
        guard cell >= Self.leastSideBoxColumns, area.rows >= height.rawValue else { return nil }
        boxes = Array(repeating: .empty, count: count)
        programRows = Array(repeating: [], count: count)
        var rest = panel
        for (group, perRow) in zip(groups, columns(rows: rows)) {
            let frame: Rect = group == groups.last ? rest : rest.takeLeft(perRow * cell + 4)
            _ = rest.takeLeft(1)
            sides.append(frame)
            let step: Int = area.rows / ((group.count + perRow - 1) / perRow)
            let width: Int = min(25, cell - (perRow > 1 ? 1 : 0))
            let left: Int = frame.column + (frame.columns - perRow * cell + cell - width) / 2
            for (place, node) in group.enumerated() {
                let row: Int = area.row + place / perRow * step
                let box = Rect(column: left + place % perRow * cell, row: row, columns: width, rows: height.rawValue)
                boxes[node] = box
                programRows[node] = (box.endRow..<max(box.endRow, row + step)).map {
                    ProgramRow(side: .below, place: Rect(column: box.column, row: $0, columns: width, rows: 1))
                }
            }
        }
    }

    /// The nearest node to the left (-1) or to the right (1) of another one. One of the same row is preferred.
    func neighbour(of node: Int, _ direction: Int) -> Int? {
        let own: Rect = boxes[node]
        func distance(_ index: Int) -> (Int, Int) {
            (abs(boxes[index].row - own.row), abs(boxes[index].column - own.column))
        }
        return boxes.indices.filter { (boxes[$0].column - own.column) * direction > 0 }
            .min { distance($0) < distance($1) }
    }

    // MARK: Shapes

    /// Adds a centred row of boxes, with links between neighbours.
    private mutating func addRow(count: Int, _ size: Size, gap: Int, row: Int) {
        let left: Int = area.column + (area.columns - count * (size.columns + gap) + gap) / 2
        for place in 0..<count {
            let column: Int = left + place * (size.columns + gap)
            boxes.append(Rect(column: column, row: row, columns: size.columns, rows: size.rows))
            programRows.append([])
            guard place > 0 else { continue }
            let mark = Rect(column: column - gap, row: row + 1, columns: gap, rows: 1)
            connect(boxes.count - 2, boxes.count - 1, [(column - gap - 1, row + 1), (column, row + 1)], mark: mark)
            paths[paths.count - 1].label.row = row
        }
    }

    /// Adds one or two boxes, with their programs on the outer sides.
    private mutating func placePair(count: Int, _ size: Size, gap: Int, row: Int) {
        addRow(count: count, size, gap: gap, row: row)
        // The rows of the borders are used last.
        let lines: [Int] = Array(1..<size.rows) + [0]
        for line in lines { addPrograms(of: boxes.count - count, .left, line: line) }
        for line in lines { addPrograms(of: boxes.count - 1, .right, line: line) }
    }

    private mutating func placeTriangle(_ size: Size, gap: Int) {
        addRow(count: 1, size, gap: 0, row: area.row)
        placePair(count: 2, size, gap: gap, row: area.row + size.rows)
        connectTop(row: boxes[0].endRow - 2, labelRow: boxes[0].endRow - 1)
        if boxes[1].endRow < area.endRow { addProgramsBelow(gap: gap) }
        for side in [ProgramRow.Side.right, .left] {
            for line in (0..<size.rows - 2).reversed() { addPrograms(of: 0, side, line: line) }
        }
    }

    private mutating func placeFlatTriangle(_ size: Size) {
        let gap: Int = size.columns + 3
        let column: Int = area.column + (area.columns - 2 * size.columns - gap) / 2
        for (offset, row) in [(size.columns + 1, 0), (0, 2), (size.columns + gap, 2)] {
            boxes.append(Rect(column: column + offset, row: area.row + row, columns: size.columns, rows: size.rows))
            programRows.append([])
        }
        let (left, right) = (boxes[1], boxes[2])
        let mark = Rect(column: left.endColumn, row: left.row + 2, columns: gap, rows: 1)
        connect(1, 2, [(left.endColumn - 1, mark.row), (right.column, mark.row)], mark: mark)
        paths[0].label.row += 1
        connectTop(row: area.row + 1, labelRow: area.row)
    }

    /// The links of a triangle's upper box.
    private mutating func connectTop(row: Int, labelRow: Int) {
        let (top, left, right) = (boxes[0], boxes[1], boxes[2])
        let (start, end) = (left.column + 3, right.endColumn - 4)
        let leftMark = Rect(column: start + 1, row: row, columns: top.column - start - 1, rows: 1)
        let rightMark = Rect(column: top.endColumn, row: row, columns: end - top.endColumn, rows: 1)
        connect(0, 1, [(top.column, row), (start, row), (start, left.row)], mark: leftMark)
        connect(0, 2, [(top.endColumn - 1, row), (end, row), (end, right.row)], mark: rightMark)
        for index in paths.indices.suffix(2) { paths[index].label.row = labelRow }
    }

    /// For the lower boxes of the triangle. The room beside them is used only if it holds a usual name.
    private mutating func addProgramsBelow(gap: Int) {
        let margin: Int = min(gap / 2, boxes[1].column - area.column)
        for node in 1...2 {
            let box: Rect = boxes[node]
            let place = Rect(column: box.column - margin, row: box.endRow, columns: box.columns + 2 * margin, rows: 1)
            programRows[node].removeAll { $0.place.columns < Self.nameColumns }
            programRows[node].append(ProgramRow(side: .below, place: place))
        }
    }

    private mutating func placeSquare(_ size: Size, gap: Int) {
        placePair(count: 2, size, gap: gap, row: area.row)
        placePair(count: 2, size, gap: gap, row: area.row + size.rows + Self.channelRows)
        let (left, right) = (boxes[0], boxes[1])
        connect(0, 3, from: left.endColumn - 3, to: right.column + 2, lane: 0, mark: left.endColumn..<right.column)
        let (start, end) = (left.endColumn - 6, right.column + 5)
        connect(1, 2, from: end, to: start, lane: 1, mark: left.endColumn..<right.column)
        connect(0, 2, at: left.column + 2)
        connect(1, 3, at: right.endColumn - 3)
    }

    private mutating func placeFive(_ size: Size) {
        let gap: Int = ((area.columns - 3 * size.columns) / 6 * 2).clamped(to: 6...10)
        placePair(count: 2, size, gap: gap, row: area.row)
        addRow(count: 3, size, gap: gap, row: area.row + size.rows + Self.channelRows)
        let (left, right, first, last) = (boxes[0], boxes[1], boxes[2], boxes[4])
        let (start, end) = (first.endColumn - 2, last.column + 1)
        // The long paths come first, so that the short ones are drawn over them.
        connect(0, 4, from: left.endColumn - 2, to: end, lane: 0, mark: right.column + 4..<end)
        connect(1, 2, from: right.column + 1, to: start, lane: 1, mark: start + 1..<left.endColumn - 4)
        connect(0, 2, at: left.column + 1)
        connect(0, 3, at: left.endColumn - 4)
        connect(1, 3, at: right.column + 3, lane: 1)
        connect(1, 4, at: right.endColumn - 2)
        let (border, row) = (first.endRow - 1, min(first.endRow + 1, area.endRow - 1))
        let mark = Rect(column: start + 1, row: row, columns: end - start - 1, rows: 1)
        connect(2, 4, [(start, border), (start, row), (end, row), (end, border)], mark: mark)
        for node in 2...4 where row > border + 1 {
            let column: Int = boxes[node].column + (node == 4 ? 3 : 0)
            let place = Rect(column: column, row: border + 1, columns: size.columns - (node == 3 ? 0 : 3), rows: 1)
            programRows[node].append(ProgramRow(side: .below, place: place))
        }
    }

    // MARK: Parts

    private mutating func connect(_ from: Int, _ to: Int, _ points: [(column: Int, row: Int)], mark: Rect) {
        let points: [Position] = points.map { Position(column: $0, row: $1) }
        paths.append(Path(from: from, to: to, points: points, mark: mark, label: mark))
    }

    /// Straight down through the channel, with its mark in one of the channel's rows.
    private mutating func connect(_ upper: Int, _ lower: Int, at column: Int, lane: Int = 0) {
        let (top, bottom) = (boxes[upper].endRow - 1, boxes[lower].row)
        let mark = Rect(column: column, row: top + 1 + lane, columns: 1, rows: 1)
        connect(upper, lower, [(column, top), (column, bottom)], mark: mark)
    }

    /// Along one row of the channel.
    private mutating func connect(_ upper: Int, _ lower: Int, from start: Int, to end: Int, lane: Int, mark: Range<Int>)
    {
        let (top, bottom) = (boxes[upper].endRow - 1, boxes[lower].row)
        let row: Int = top + 1 + lane
        let place = Rect(column: mark.lowerBound, row: row, columns: mark.count, rows: 1)
        connect(upper, lower, [(start, top), (start, row), (end, row), (end, bottom)], mark: place)
    }

    private mutating func addPrograms(of node: Int, _ side: ProgramRow.Side, line: Int) {
        let box: Rect = boxes[node]
        // A long name may use the blank inside the panel's frame.
        let (start, end) = side == .left ? (area.column - 1, box.column) : (box.endColumn, area.endColumn + 1)
        let place = Rect(column: start, row: box.row + line, columns: end - start, rows: 1)
        programRows[node].append(ProgramRow(side: side, place: place))
    }
}

extension ConsoleUser {
    /// ↑ and ↓ follow the order of the members. ← and → follow the picture.
    package mutating func selectNeighbour(_ direction: Int, in places: DiagramLayout?) {
        guard let places, places.boxes.indices.contains(console.member),
            let next = places.neighbour(of: console.member, direction)
        else { return }
        console.member = next
    }
}
