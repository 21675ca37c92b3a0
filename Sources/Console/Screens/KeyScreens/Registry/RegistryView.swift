import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension RegistryScreen {
    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        if let enlargedPanel { return [(enlargedPanel, body)] }
        var rest = body
        let first = body.columns >= 110 ? rest.takeLeft(body.columns / 2) : rest.takeTop(body.rows * 3 / 5)
        return [(.kinds, first), (.largest, rest)]
    }

    func draw(_ canvas: inout Canvas, _ body: Rect) {
        for place in places(body) { if place.panel == .largest { drawLargest(&canvas, place.rect) } else { drawKinds(&canvas, place.rect) } }
    }

    // MARK: Kinds

    private func drawKinds(_ canvas: inout Canvas, _ rect: Rect) {
        let order =
            switch state.order {
            case .bytes: "by size"
            case .growth: "by recent growth"
            case .objects: "by number"
            }
        let title = " · " + order + (state.isReversed ? ", reversed" : "")
        let sum = max(1, state.count?.kinds.reduce(0) { $0 + $1.bytes } ?? 0)
        let columns: [Column<Row>] = [
            Column("KIND", 18, rank: 0, isFlexible: true) { .text(name($0), $0.namespace != nil || Self.isPassing($0.kind.resource) ? .dim : .text) },
            Column("OBJECTS", 9, .right, rank: 2) { .text(Format.count($0.namespace?.objects ?? $0.kind.objects)) },
            Column("SIZE", 6, .right, rank: 1) { .text(Format.shortBytes($0.bytes)) },
            Column("SHARE", 5, .right, rank: 4) { .text("\($0.bytes * 100 / sum)%", .dim) },
            Column("RECENT", 7, .right, rank: 3) { row in
                row.namespace != nil ? .empty : .text(row.kind.freshObjects == 0 ? nil : "+" + Format.shortBytes(row.kind.freshBytes), .change)
            },
        ]
        drawList(
            &canvas, rect, .kinds, title: [Span("Kinds", .title, .bold), Span(title, .dim)], right: progress,
            keys: [Span("c", .key, .bold), Span(state.isCounting ? " stop" : " count", .faint)], Table(state.failure == nil ? rows : [], columns, empty: emptyLines))
    }

    private func name(_ row: Row) -> String {
        if let namespace = row.namespace { return "    " + namespace.name }
        return (row.kind.namespaces.isEmpty ? "  " : state.open.contains(row.kind.resource) ? "▾ " : "▸ ") + row.kind.resource
    }

    /// How far the count is, or what it found and how old that is.
    private var progress: [Span] {
        guard let count = state.count else { return state.isCounting ? [Span("counting…", .warn)] : [] }
        let found = Format.plural(count.counted, "object")
        let share = "\((count.counted * 100 + count.total / 2) / max(1, count.total))%"
        if state.isCounting { return [Span("\(share) · \(found)…", .warn)] }
        let age = state.countedAt.map { " · \(Format.age(now.since($0))) ago" } ?? ""
        if !count.isFinished { return [Span("stopped at \(share)", .warn), Span(age, .dim)] }
        return [Span(found + " · " + Format.bytes(Int(count.kinds.reduce(0) { $0 + $1.bytes })) + age, .dim)]
    }

    private var emptyLines: [[Span]] {
        if let failure = state.failure { return [[Span("not counted: \(failure)", .bad)]] }
        if state.count != nil {
            let text = "no keys below \(Format.text(state.prefix)): p counts below another prefix"
            return [.text(text, .dim, keys: ["p"])]
        }
        if state.isCounting { return [[Span("counting…", .dim)]] }
        return [
            [Span("The size of the Kubernetes objects, by kind.", .text)], [],
            [Span("c", .key, .bold), Span("  counts them: reads all values below \(Format.text(state.prefix)) once", .dim)],
            [Span("p", .key, .bold), Span("  below another prefix", .dim)],
        ]
    }

    // MARK: The largest

    private func drawLargest(_ canvas: inout Canvas, _ rect: Rect) {
        let columns: [Column<RegistryCount.Object>] = [
            Column("SIZE", 6, .right, rank: 0) { .text(Format.shortBytes(Int64($0.bytes)), $0.bytes > 1 << 20 ? .warn : .text) },
            Column("KEY", 20, rank: 1, isFlexible: true) { .tail(Format.text($0.key), .ink(.text)) },
        ]
        drawList(
            &canvas, rect, .largest, title: [Span("Largest objects", .title, .bold)], keys: [Span("↵", .key, .bold), Span(" show", .faint)],
            Table(state.count?.largest ?? [], columns))
    }
}
