import QuarterdeckModel

extension EditorState {
    var conflicts: [ConflictMarkers.Conflict] { markers?.conflicts(in: text.lines) ?? [] }

    /// Why the text of a merge cannot be saved yet. nil: no marker is left.
    var undecided: String? {
        guard let markers, let line = text.lines.firstIndex(where: markers.isMarker) else { return nil }
        let count = Int64(conflicts.count)
        guard count > 0 else { return "remove the conflict marker in line \(line + 1)" }
        return "\(QuarterdeckModel.Format.plural(count, "conflict")): ^Y keeps yours, ^T theirs"
    }

    /// The conflict at the cursor or below it, or else the first one.
    private var nextConflict: ConflictMarkers.Conflict? {
        let all = conflicts
        return all.first { $0.end >= text.cursor.line } ?? all.first
    }

    mutating func goToConflict() {
        if let conflict = nextConflict { text.place(at: TextEditor.Place(line: conflict.start, column: 0)) }
    }

    /// Keeps one side of the conflict at the cursor, and goes to the next. Outside of a conflict it only goes there.
    mutating func decide(for side: Merger.Side) {
        if let conflict = nextConflict, (conflict.start...conflict.end).contains(text.cursor.line) {
            text.replaceLines(conflict.start...conflict.end, with: Array(text.lines[conflict.lines(of: side)]))
        }
        goToConflict()
    }
}
