import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension KeysScreen {
    package func panels(in body: Rect) -> KeysLayout {
        let hasHistory = canFocus(.history) || panel == .history
        let hasFormer = state.value.formerDocument != nil && state.directory == nil
        return KeysLayout(
            body: body, hasHistory: hasHistory, hasFormer: hasFormer && state.comparison == nil,
            isComparing: state.comparison != nil, valueLines: editsInPlace ? 4 : state.value.shownLineCount,
            enlarged: enlargedPanel)
    }

    /// The editor has only the panel of the value. A longer text gets the whole body.
    var editsInPlace: Bool { state.editor.map { $0.isShort && $0.key == state.value.key } == true && enlargedPanel == nil }

    /// The panel of the value names the selected key, and the history does not.
    package func selectionPanel(of verb: Verb) -> Panel? {
        guard enlargedPanel == .history, case .own(let own) = verb, let verb = own.verb as? KeysVerb else { return nil }
        return verb.takesSelection || verb == .setValue ? .tree : nil
    }

    /// A directory has no history, and neither has a key of another directory.
    package func canFocus(_ panel: Panel) -> Bool {
        panel != .history || state.selectedKey != nil && state.directory == nil && state.comparison?.from.isDirectory != true
    }

    package func draw(_ canvas: inout Canvas, _ body: Rect) {
        guard let editor = state.editor else { return drawPanels(&canvas, body) }
        if editsInPlace {
            // The other panels have neither the focus nor buttons.
            var behind: KeysScreen = self
            behind.panel = .value
            let buttons: ButtonMap? = canvas.buttons
            canvas.within(body) { canvas in
                behind.drawPanels(&canvas, body)
                canvas.disableButtons()
            }
            canvas.buttons = buttons
        }
        EditorView(editor: editor, showsCursor: overlay == nil, isInPlace: editsInPlace)
            .draw(&canvas, editsInPlace ? panels(in: body).value : body)
    }

    private func drawPanels(_ canvas: inout Canvas, _ body: Rect) {
        let layout = panels(in: body)
        let cells = KeyCells(self)
        switch state.listing {
        case .search(let search):
            SearchView(screen: self, cells: cells, search: search).draw(&canvas, layout.tree)
        case .comparison(let comparison):
            ComparisonView(screen: self, comparison: comparison).draw(&canvas, layout.tree)
        case .tree:
            TreeView(screen: self, cells: cells, tree: state.tree, titleRows: state.list.titleRows)
                .draw(&canvas, layout.tree)
        }
        let value = ValueView(screen: self, cells: cells)
        if let directory = state.directory, !layout.value.isEmpty, state.editor == nil {
            DirectoryView(screen: self, cells: cells).draw(&canvas, layout.value, directory)
        } else if state.editor == nil {
            value.drawValue(&canvas, layout.value)
        }
        value.drawFormer(&canvas, layout.former)
        value.drawHistory(&canvas, layout.history)
    }

    /// The keys that the tree shows, if they are not all keys as they are now. A cluster that refuses writes is more important.
    package var sentence: Sentence {
        var sentence = dataSentence
        guard let (line, facts) = treeLine else { return sentence }
        if sentence.tone == .bad {
            sentence.next = line
            return sentence
        }
        let trouble = sentence.tone == .warning ? sentence.line : nil
        (sentence.line, sentence.facts, sentence.next) = (line, overlay is Review ? [] : facts, trouble)
        return sentence
    }

    private var treeLine: (line: Sentence.Line, facts: [[Span]])? {
        func line(_ tone: Sentence.Tone, _ texts: String..., key: String? = nil, does text: String = "") -> (Sentence.Line, [[Span]]) {
            (Sentence.Line(tone: tone, texts: texts), key.map { [[Span($0, .key, .bold), Span(" " + text, .dim)]] } ?? [])
        }
        if let comparison = state.comparison {
            let other = comparison.fullName(at: now), counts = comparison.counts, scope = scope(of: comparison)
            if let failure = comparison.failure { return line(.warning, "Not compared with \(other): \(failure)", "Not compared: \(failure)", key: "Esc", does: "back") }
            guard comparison.isFinished else { return line(.neutral, "Comparing \(scope) with \(other): \(Format.count(comparison.scanned)) keys so far.", "Comparing…", key: "Esc", does: "stops") }
            let (key, does): (String, String) = comparison.isPart ? ("=", "all keys") : ("Esc", "back")
            if counts.sum == 0 {
                let texts: [String] = ["No key differs from \(other) in \(scope).", "No difference in \(scope)."]
                return line(comparison.isPart ? .neutral : .good, texts[0], texts[1], key: key, does: does)
            }
            let words = comparison.tree.flatBelow == nil ? ["new", "changed", "gone"] : ["extra", "unequal", "missing"]
            let parts = zip([counts.added, counts.changed, counts.removed], words).filter { $0.0 > 0 }.map {
                "\(Format.count($0.0)) \($0.1)"
            }.joined(separator: ", ")
            if !comparison.tree.filter.terms.isEmpty {
                let part = "\(Format.count(comparison.tree.shown.count)) of \(Format.plural(counts.sum, "difference"))"
                return line(
                    .neutral, "The filter shows \(part) from \(other) in \(scope).", "\(part) in \(scope).",
                    key: "Esc", does: "all of them")
            }
            let head = counts.sum == 1 ? "1 key differs" : "\(Format.count(counts.sum)) keys differ"
            return line(
                .neutral, "\(head) from \(other) in \(scope): \(parts).", "\(head) from \(other) in \(scope).",
                "\(head) in \(scope).", key: key, does: does)
        }
        if let past = compactedPast, let kept = state.keptFrom {
            let head = "Revision \(Format.count(past.revision)) was compacted."
            return line(.warning, "\(head) The oldest one is now \(Format.count(kept)).", head, key: "Esc", does: "now")
        }
        if let past = state.past {
            let age = past.at.map { ", \(Format.age(now.since($0))) ago" } ?? "", revision = Format.count(past.revision)
            return line(
                .neutral, "These are the keys at revision \(revision)\(age). They cannot be changed. B restores them.",
                "These are the keys at revision \(revision)\(age). They cannot be changed.",
                "The keys at revision \(revision)\(age)", "Revision \(revision)", key: "Esc", does: "now")
        }
        if let progress = state.search?.deletions, state.search?.failure == nil {
            return (Sentence.Line(tone: .neutral, texts: texts(of: progress)), [])
        }
        if state.isOld { return line(.warning, "These keys are from one member, and may be old.", "May be old: from one member", key: "o", does: "ends that") }
        if case .stopped(let since, let reason, let nextTry)? = state.following {
            let head = "Changes have not been followed for \(Format.age(now.since(since)))", tail = nextTry.map { " Again in \(Format.age($0.since(now)))." } ?? ""
            return line(.warning, "\(head): \(reason).\(tail)", "\(head).\(tail)", "\(head).", key: "F5", does: "reads again")
        }
        if let failure = state.loader.failure, !state.loader.index.old(in: .everything).isEmpty {
            let head = "These keys may be old"
            return line(.warning, "\(head): \(failure)", head, key: "F5", does: "reads again")
        }
        if let narrowing = state.watch.narrowing {
            let part = narrowing.isOnlySelection || state.search != nil ? "the selected key is" : "the open keys are"
            return line(
                .warning, "Changes came faster than this console could receive them. Only \(part) live now.",
                "The watch fell behind: only \(part) live.", "Only \(part) live", key: "F5", does: "all")
        }
        if state.isPartlyWatched {
            let part = "\(IndexWatch.rangeLimit.all) of \(state.access.keys.intervals.count)"
            return line(.warning, "Only \(part) readable ranges are live.", key: "F5", does: "reads all")
        }
        if let search = state.search, search.cursor.isFiltering, let texts = search.summaries(separator: state.separator) {
            return (Sentence.Line(tone: .neutral, texts: texts), [])
        }
        if let sign = offeredSeparator.map({ Format.text([$0]) }) {
            return line(.neutral, "These keys use '\(sign)' in place of '/'.", key: ";", does: "shows them as a tree")
        }
        if let prefix = state.access.prefix.map({ Format.text($0) }), state.access.isUnrestricted {
            return line(.neutral, "This session is limited to the keys that begin with \(prefix)", "--prefix \(prefix)")
        }
        if !state.access.isAll, !state.access.keys.isEmpty {
            return line(.neutral, "You may read only \(state.access.text).", "You may read only some of the keys.", "Only what you may read")
        }
        return nil
    }
}
