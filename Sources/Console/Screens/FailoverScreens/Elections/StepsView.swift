import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The steps of the election that is shown.
extension ElectionsScreen {
    func steps(of election: Election) -> [Election.Step] { world.elections.summary(of: election) }

    func drawSteps(_ canvas: inout Canvas, _ rect: Rect) {
        let election = shown
        let steps = election.map(self.steps(of:)) ?? []
        let gap = election.flatMap(gap(in:))
        let hasRoom = steps.count + 3 <= rect.rows && !steps.isEmpty
        let note =
            election?.cause == .firstLeader
            ? "first election"
            : rect.columns < 70 ? nil : election?.isSlowed == true ? "nodes' clocks" : hasRoom ? nil : gap?.last
        let keys =
            (panel == .steps || panel == .timeline ? ["`↑↓` step"] : [])
            + (election?.isOutline == true ? [] : ["`p` play"])
        let empty = election == nil ? "Each election appears here, step by step." : "No node has reported yet."
        var table = stepTable(steps, of: election)
        let width = rect.columns - 2 * Rect.marginColumns
        table.empty = ([empty] + (election == nil ? coverage : [])).flatMap { [Span($0, .dim)].wrapped(width) }
        drawList(
            &canvas, rect, .steps, title: [Span("Steps", .title, .bold)], right: note.map { [Span($0, .dim)] } ?? [],
            keys: steps.isEmpty || keys.isEmpty ? [] : Self.marked(keys.joined(separator: "  ")),
            table)
        guard hasRoom, let text = gap?.first(where: { $0.cellWidth <= width }) else { return }
        canvas.text(text, rect.column + Rect.marginColumns, rect.row + steps.count + 1, width: width, .ink(.dim))
    }

    /// Says how much of the logs was read, so that an unread one does not look like a quiet night.
    private var coverage: [String] {
        guard !elections.logs.coverage.isEmpty, cluster.kind == .attached else { return [] }
        let terms = elections.missingTermsText.map { ["The logs have no election of \($0)."] } ?? []
        return terms + elections.logs.coverage.map { $0.text(zone: timeZone) + "." }
    }

    /// Says which steps are missing, from the longest form to the shortest.
    private func gap(in election: Election) -> [String]? {
        guard !cluster.isPushed else { return nil }
        if election.isOutline, elections.logs.isEmpty {
            return [
                "For each vote, add etcd's logs: --logs NAME=FILE, or a in 0 Log.",
                "For each vote, attach with --logs.",
                "votes need --logs",
            ]
        }
        let names = election.missingLogs.map { name($0) }
        if !names.isEmpty {
            let logs = names.count == 1 ? "log of \(names[0]) is" : "logs of \(Format.list(names)) are"
            let short = Format.fittedMiddle("no log of \(names.joined(separator: " "))", 18)
            return ["The \(logs) missing for this time.", short]
        }
        if election.isOutline {
            return ["The logs have no votes. etcd logs them at the level info.", "no votes logged"]
        }
        let isQuoted = election.record.quote.map { $0.kind != .restart } ?? (election.record.isHandOver == true)
        if cluster.kind == .attached, !isQuoted, let text = elections.testimony(about: election, zone: timeZone) {
            return [text, "no reason logged"]
        }
        guard election.hasWholeSeconds else { return nil }
        return ["These logs have whole seconds. etcd's --logger zap has finer times.", "whole seconds"]
    }
}
