import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// One panel has the open entry, or else the votes by term.
extension ElectionsScreen {
    func drawDetail(_ canvas: inout Canvas, _ rect: Rect) {
        if let entry = state.entry { drawEntry(entry, &canvas, rect) } else { drawVotes(&canvas, rect) }
    }

    // MARK: An entry

    private func drawEntry(_ id: EntryID, _ canvas: inout Canvas, _ rect: Rect) {
        let label = "Entry \(Format.count(id.index)) of term \(id.term)"
        let isTab: Bool = layout.tabs.contains(.votes)
        let title = tabbed([Span(isTab ? "Entry" : label, .title, .bold)], of: .votes)
        let keys = Self.marked(replay == nil ? "`←→` others  `Esc` close" : "`h` `l` others  `Esc` close")
        let right: [Span] = isTab ? [Span("\(Format.count(id.index)) of term \(id.term)", .text)] : []
        let hasRoom = !isSmall || (title + keys).cellWidth + 10 <= rect.columns
        let inside = canvas.panel(
            rect, isFocused: panel == .votes, title: title, right: right, keys: hasRoom ? keys : [])
        let detail = elections.detail(of: id, in: picture)
        let lines = [(content(of: detail), Slot.text), (copies(of: detail), .dim), fate(of: detail)]
        for (row, (texts, slot)) in zip(inside.row..<inside.endRow, lines) {
            let text = texts.first { $0.cellWidth <= inside.columns } ?? texts.last ?? ""
            canvas.text(text, inside.column, row, width: inside.columns, .ink(slot))
        }
    }

    private func content(of detail: EntryDetail) -> [String] {
        guard let entry = detail.entry else {
            return ["The nodes describe only their newest entries.", "Its content is not reported."]
        }
        let call = PictureText.call(of: entry)
        guard entry.proposer != .none else { return ["\(call), written by the cluster itself", call] }
        let node = name(of: entry.proposer)
        guard let waiter = detail.waiter else { return ["\(call), sent to \(node). No caller waits for it.", call] }
        let caller = waiter.isEmpty ? "its caller" : ClientText.safe(waiter)
        return ["\(call), sent to \(node): \(caller) still waits.", "\(call): \(caller) waits.", call]
    }

    private func copies(of detail: EntryDetail) -> [String] {
        func names(_ nodes: [MemberID]) -> String { Format.list(nodes.map(name(of:))) }
        let writing = detail.writing.isEmpty ? "" : " \(names(detail.writing)): not on disk yet."
        guard !detail.stored.isEmpty else { return ["No node has it on disk." + writing, "No node has it on disk."] }
        let share = "\(detail.stored.count) of \(picture.nodes.count) nodes"
        let whole = "Stored on \(names(detail.stored)): \(share)."
        return [whole + writing, whole, "Stored on \(share)."]
    }

    private func fate(of detail: EntryDetail) -> ([String], Slot) {
        switch detail.fate {
        case .committed: return (["Committed: every later leader has it.", "Committed."], .ok)
        case .open:
            let need = "Not committed yet: the leader needs it on \(picture.quorum) nodes."
            return ([need, "Not committed yet."], .warn)
        case .overruled(let node):
            let other = name(of: node)
            return (
                ["\(other) has committed other entries, so this one will be replaced.", "It will be replaced."], .warn
            )
        case .gone:
            guard let leader = detail.loss?.leader else { return (["Gone. It was never committed."], .bad) }
            let whole = "Replaced by the log of \(name(of: leader)). It was never committed."
            return ([whole, "Replaced. It was never committed."], .bad)
        }
    }

    // MARK: Votes

    private func drawVotes(_ canvas: inout Canvas, _ rect: Rect) {
        let ballots = state.scene.ballots
        let shownTerms = max(1, rect.content.rows - 1)
        let earlier = ballots.count - shownTerms
        let right = earlier > 0 ? Format.plural(Int64(earlier), "earlier term") : "\(picture.quorum) votes win"
        var inside = canvas.panel(
            rect, isFocused: panel == .votes,
            title: tabbed([Span(layout.tabs.contains(.votes) ? "Votes" : "Votes by term", .title, .bold)], of: .votes),
            right: [Span(right, .dim)])
        guard !ballots.isEmpty else {
            canvas.text(
                "The votes of an election appear here.", inside.column, inside.row, width: inside.columns, .ink(.dim))
            return
        }
        let voters = picture.nodes.filter(\.isVoter)
        let width = min(10, voters.map(\.name.cellWidth).max() ?? 2) + 1
        var columns = [Column<Ballot>("TERM", 5, rank: 0) { .text("\($0.term)") }]
        columns += voters.map { voter in
            Column(Format.fitted(voter.name, width), width, rank: 1) { ballot in
                guard let choice = ballot.votes[voter.id] else { return .text("·", .faint) }
                return .tail(name(of: choice), .ink(choice == voter.id ? .candidate : .text))
            }
        }
        columns.append(
            Column("", 10, rank: 0, isFlexible: true) { ballot in
                switch ballot.outcome {
                case .open: .text("open", .dim)
                case .won(let leader): .text("\(name(of: leader)) won", .ok)
                case .split: .text("split vote", .warn, .bold)
                case .failed: .text("no winner", .warn)
                }
            })
        _ = inside.takeTop(1)
        canvas.list(Table(ballots.suffix(shownTerms), columns), ListCursor(isPage: true), inside)
    }
}
