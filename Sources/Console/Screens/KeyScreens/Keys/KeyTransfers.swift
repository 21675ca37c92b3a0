import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension KeysScreen {
    /// Only one file is written at a time.
    var isExporting: Bool { console.pending.contains { $0.request.verb == "export" } }

    /// Why the selected keys cannot be exported. While an export runs, its key stops it.
    var exportObstacle: Obstacle? {
        if isExporting { return nil }
        if cluster.file != nil { return "a snapshot is not exported: attach to a cluster, and = compares with it" }
        guard let comparison = state.comparison, comparison.failure == nil, state.marks.isEmpty else {
            return state.selectionObstacle
        }
        if !comparison.isFinished { return "the comparison still runs" }
        if comparison.counts.sum > comparison.tree.listed { return "too many differences: compare one directory" }
        return comparison.tree.shown.isEmpty ? "there is no difference to save" : nil
    }

    mutating func askExport() {
        guard !isExporting else {
            send(Errand("stop", receipt: "stopping", .warn) { .transfer(TransferCommand($0, .stop)) })
            return
        }
        if let comparison = state.comparison { return askToSaveDiff(of: comparison) }
        guard let selected = state.selected, case .point(.revision(let revision)) = selected.source else { return }
        let time = revision == .zero ? "" : " at rev \(Format.count(revision))"
        let last = selected.row.map { Self.lastPart($0.path, state.separator) } ?? ""
        let word = last.filter { $0.isLetter || $0.isNumber || "-_.".contains($0) }
        let name = word.isEmpty || word.hasPrefix(".") ? "keys" : String(word.prefix(40))
        let leftOut = selected.leftOutCount == 0 ? "" : " (\(Format.count(selected.leftOutCount)) left out)"
        let title = "Export \(selected.title)\(time)\(leftOut)"
        overlay = Form(ExportForm(selected, at: revision, title: title, name: name))
    }

    /// The diff has the marked keys, or else all that the list shows.
    private mutating func askToSaveDiff(of comparison: KeyComparison) {
        let keys: [Key] = state.marks.isEmpty ? comparison.tree.shown.map(\.key) : state.marks
        let part: String = keys.count < comparison.counts.sum ? "\(Format.count(keys.count)) of " : ""
        let count: String = part + Format.plural(comparison.counts.sum, "difference")
        let own: String = "rev \(Format.count(comparison.newRevision))"
        let other: String = comparison.fullName(at: now)
        let sides: String = comparison.from.isDirectory ? "at \(own), to \(other)" : "from \(other) to \(own)"
        let request: DiffRequest = DiffRequest(
            title: "\(count) in \(scope(of: comparison)), \(sides)", keys: keys, other: comparison.from,
            news: comparison.news, showsSecrets: console.showsSecrets)
        let secrets: String = console.showsSecrets ? "with all secrets in plain text" : "with secrets hidden"
        let hint: String = "A new file with a unified diff of \(request.title), \(secrets)."
        overlay = Form(file: "keys-\(clockDigits).diff", title: "Save \(count)", hint: hint) { model, path in
            model.send(Errand("export", receipt: "saved") { .transfer(TransferCommand($0, .saveDiff(request, path: path))) })
        }
    }
}
