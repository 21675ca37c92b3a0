import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The steps of the election that is shown.
extension ElectionsScreen {
    func steps(of election: Election) -> [Election.Step] {
        world.elections.summary(of: election) + [state.effects.writeSteps[election.number]].compactMap(\.self)
    }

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

    /// Takes the last rows of a panel for the newest steps up to the picture's moment. They end with the win, and the
    /// write that waited for it.
    /// - Parameter leaving: the rows that the panel needs for itself.
    func drawLastSteps(_ canvas: inout Canvas, from inside: inout Rect, leaving: Int) {
        guard let election = state.selection != nil ? shown : state.scene.election, election.cause != .firstLeader,
            inside.rows > leaving
        else { return }
        let all: [Election.Step] = steps(of: election)
        let last: Int = state.step ?? all.lastIndex { $0.glyph == "♛" } ?? all.count - 1
        let place: Rect = inside.takeBottom(inside.rows - leaving)
        var shown: [Election.Step] = Array(all.prefix(last + 1))
        let write: Election.Step? = state.step == nil ? state.effects.writeSteps[election.number] : nil
        if let write, shown.last != write { shown.append(write) }
        // The pre-votes that led to a vote go first, and then the oldest steps. The cause yields only to a write.
        while shown.count > place.rows {
            let preVote: Int? = shown.dropLast().firstIndex { $0.glyph == "◌" }
            shown.remove(at: preVote ?? (place.rows > (write == nil ? 2 : 4) ? 1 : 0))
        }
        canvas.list(stepTable(shown, of: election), ListCursor(isPage: true), place)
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
