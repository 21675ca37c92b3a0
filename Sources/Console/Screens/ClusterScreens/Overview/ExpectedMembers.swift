import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Overview of a cluster that has never responded: the members that its nodes name, and the next step.
extension OverviewScreen {
    var showsExpectedMembers: Bool {
        guard cluster.members.isEmpty, case .lost = cluster.connection else { return false }
        return !verdict.expected.isEmpty || cluster.survey?.localCommand != nil
    }

    func expectedLines(width: Int) -> [[Span]] {
        func wrapped(_ text: String, _ slot: Slot, indent: String = "") -> [[Span]] {
            Format.wrapped(text, max(1, width - indent.count)).map { [Span(indent + $0, slot)] }
        }
        let nameWidth: Int = verdict.expected.map(\.name.cellWidth).max() ?? 0
        var lines: [[Span]] = []
        for (member, expected) in zip(verdict.expected, cluster.survey?.members ?? []) {
            let role = RoleLanes.text(member.state)
            lines.append([
                Span(member.name.padded(nameWidth + 2), .text, .bold), Span("\(role.glyph) \(role.label)  ", role.slot),
                Span(expected.endpoint, .dim),
            ])
            let log: String = expected.hasNode ? "View 0 has its log." : "Its log is not read."
            let reason: String? = member.reason.map { $0.prefix(1).uppercased() + $0.dropFirst() + "." }
            let fact: String? = member.state == .noLeader ? "It has started, and waits for a quorum." : reason
            let quote: String? = member.quote ?? Advice(cluster, verdict).peerQuote(of: [member])
            let facts: String = [fact, log].compactMap(\.self).joined(separator: " ")
            lines += wrapped(quote ?? facts, quote == nil ? .dim : .bad, indent: "  ")
        }
        if !lines.isEmpty { lines.append([]) }
        guard let command = cluster.survey?.localCommand else {
            return lines + wrapped(problems.first?.remedy ?? "", .text)
        }
        return lines + wrapped("Quit, and run:", .text) + wrapped(command, .key, indent: "  ")
    }

    func drawExpectedMembers(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let title: String = verdict.expected.isEmpty ? "etcd on this machine" : "Expected members"
        let hasSettings: Bool = cluster.survey?.members.contains(where: \.hasNode) == true
        let source: [Span] = hasSettings ? [Span("by the nodes' settings", .dim)] : []
        let inside = canvas.panel(rect, title: [Span(title, .title, .bold)], right: source)
        let lines = expectedLines(width: inside.columns)
        let shown = lines.count > inside.rows ? lines.prefix(max(0, inside.rows - 1)) : lines[...]
        let more: [[Span]] = shown.count < lines.count ? [[Span("↵", .key, .bold), Span(" shows the rest", .dim)]] : []
        for (index, line) in (shown + more).prefix(inside.rows).enumerated() {
            canvas.spans(line, inside.column, inside.row + index, width: inside.columns)
        }
    }
}
