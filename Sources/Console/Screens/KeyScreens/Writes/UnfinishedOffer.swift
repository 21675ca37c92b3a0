import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Shows one piece of work that an earlier console left behind. "No" keeps it for the next start.
struct UnfinishedOffer: Question {
    let work: UnfinishedWork
    /// The question about the next piece.
    let next: (any Overlay)?

    func text(_ model: Model) -> QuestionText {
        switch work.content {
        case .edit(let edit): text(of: edit, model)
        case .write(let progress): text(of: progress, model)
        }
    }

    /// ` 3 d ago`, or nothing.
    private func age(_ model: Model) -> String {
        work.savedAt.map { " \(Format.age(model.now.since($0))) ago" } ?? ""
    }

    private func text(of edit: UnsavedEdit, _ model: Model) -> QuestionText {
        let subject = edit.key.map { Format.text($0) } ?? Format.plural(Int64(edit.base.count), "key")
        var lines = [
            [Span(subject, .text, .bold)],
            [Span("An earlier console saved this edit\(age(model)), and did not write it.", .text)],
            [Span("You see the changes before they are written. n keeps the edit for later.", .dim)],
        ]
        if work.hasEditorFiles {
            lines.append([Span("$EDITOR left a file to recover your last typing. It stays in:", .warn)])
        }
        return QuestionText("Continue this edit?", lines + [[Span(work.folder, .dim)]])
    }

    private func text(of progress: WriteProgress, _ model: Model) -> QuestionText {
        let total = Format.plural(Int64(progress.keyCount), "key")
        var extent = "\(Format.count(progress.writtenCount)) of \(total) were written."
        if progress.unansweredCount > 0 { extent += " \(Format.count(progress.unansweredCount)) more may be written." }
        var lines = [
            [Span(progress.title, .text, .bold)],
            [Span("An earlier console ended during this write\(age(model)).", .text)],
            [Span(extent, .warn)],
        ]
        if let revision = progress.revisionBefore.map({ Revision($0) }) {
            lines.append([Span("The revision before it is \(Format.count(revision)). \(revision.wayBack)", .text)])
        }
        return QuestionText("A write was interrupted. Dismiss this note?", lines)
    }

    func alternative(_ model: Model) -> Alternative? {
        guard case .edit = work.content else { return nil }
        return Alternative("D", "discard") { model in
            model.ask(.forgetUnfinished(folder: work.folder))
            model.overlay = next
        }
    }

    func confirmed(in model: inout Model) {
        guard case .edit(let edit) = work.content else {
            model.ask(.forgetUnfinished(folder: work.folder))
            model.overlay = next
            return
        }
        if model.mode == .readOnly { return model.say("read-only: the edit is kept for a later start", .warn) }
        guard model.enter(.keys) else { return }
        model.ask(.forgetUnfinished(folder: work.folder))
        KeysScreen.act(in: &model) { $0.resume(edit) }
    }
}

extension KeysScreen {
    fileprivate mutating func resume(_ edit: UnsavedEdit) {
        // The cluster may have been restored since, so revisions prove nothing.
        console.hasOldDraft = true
        if let key = edit.key {
            openEditor(EditorState(key: key, base: edit.base.first, externalContent: edit.text))
        } else {
            state.edited = EditedKeys(content: KeyText(edit.text, base: edit.base), isSaved: true)
            editTogether()
        }
    }
}

extension Model {
    /// Asks about interrupted writes first, since an edit takes the screen.
    package mutating func offer(_ pieces: [UnfinishedWork]) {
        let writes = pieces.filter { if case .write = $0.content { true } else { false } }
        var next: (any Overlay)?
        for work in (writes + pieces.filter { !writes.contains($0) }).reversed() {
            next = Confirmation(UnfinishedOffer(work: work, next: next), form: next)
        }
        if let next { overlay = next }
    }

    /// The texts that would be lost if the console ended now. The one that $EDITOR has is not among them.
    package var unsavedEdits: [UnsavedEdit] {
        let state = screens[KeysScreen.self]
        var edits: [UnsavedEdit] = []
        if state.external == nil, let editor = state.editor, editor.hasEdit {
            let base = editor.base.map { [$0] } ?? []
            let text = editor.externalContent ?? editor.text.utf8
            edits.append(UnsavedEdit(key: editor.key, base: base, text: text, fileExtension: editor.fileExtension))
        }
        if let edited = state.edited, edited.isSaved, edited.request == nil { edits.append(edited.unsaved) }
        return edits
    }

    /// The edit that $EDITOR has.
    /// - Parameter saved: the content of its file.
    /// - Returns: `isChanged` is false if the text is still that of the stored values.
    package func externalEdit(saved: [UInt8]) -> (edit: UnsavedEdit, isChanged: Bool)? {
        let state = screens[KeysScreen.self]
        if let external = state.external {
            let text = EditedFile.value(before: external.content, after: saved)
            let base = external.base.map { [$0] } ?? []
            let edit = UnsavedEdit(key: external.key, base: base, text: text, fileExtension: external.fileExtension)
            return (edit, text != external.content || state.editor?.hasEdit == true)
        }
        guard let edited = state.edited, edited.request != nil else { return nil }
        var edit = edited.unsaved
        edit.text = saved
        return (edit, edited.isSaved || saved != edited.content.text)
    }

    /// Printed after the console has ended: how to take its writes back.
    package var wayBack: [String] {
        guard let revision = console.undo.revisionBefore, !cluster.isTemporary || keepsData else { return [] }
        return ["\(cluster.name) was at revision \(revision.rawValue) before this session's writes.", revision.wayBack]
    }
}

extension EditedKeys {
    fileprivate var unsaved: UnsavedEdit {
        UnsavedEdit(key: nil, base: content.base, text: content.text, fileExtension: "yaml")
    }
}
