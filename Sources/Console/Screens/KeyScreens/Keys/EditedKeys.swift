import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Several keys as one text. It is changed in $EDITOR, reviewed, and then written.
struct EditedKeys: Hashable, Sendable {
    var content: KeyText
    /// Set while $EDITOR has the text.
    var request: RequestID?
    /// The text was saved in $EDITOR at least once.
    var isSaved = false
}

private struct ReadKeyText: Request {
    var choice: KeyChoice

    let verb = "edit"
    func command(_ id: RequestID) -> Command { .cluster(.keys(.readText(id, choice))) }

    func done(_ answer: Answer, in model: inout Model) {
        guard let text = answer.result.keyText else { return }
        KeysScreen.act(in: &model) { screen in
            screen.state.edited = EditedKeys(content: text)
            screen.editTextAgain()
        }
    }
}

extension KeysScreen {
    /// Opens the chosen keys as one text. A text that was not written comes first.
    mutating func editTogether() {
        if let edited = state.edited {
            if edited.request == nil { review(edited) }
        } else if let choice = state.selected?.keys {
            send(ReadKeyText(choice: choice))
        }
    }

    /// The read before $EDITOR opens. It has the keyboard, because the user may already type for $EDITOR.
    var textRequest: RequestID? { console.pending.first { $0.request is ReadKeyText }?.id }

    mutating func cancelText(_ request: RequestID) {
        console.pending.removeAll { $0.id == request }
        ask(.keys(.stop(request)))
        say("cancelled: nothing was written", .dim)
    }

    mutating func editTextAgain() {
        guard let edited = state.edited else { return }
        let request = newRequest()
        state.edited?.request = request
        ask(.openEditor(request, content: edited.content.text, fileExtension: "yaml"))
    }

    /// Returns false if this was not the editor of several keys.
    mutating func receiveEditedKeys(_ request: RequestID, _ content: [UInt8]?, _ message: String?) -> Bool {
        guard var edited = state.edited, edited.request == request else { return false }
        edited.request = nil
        if let content {
            edited.content.text = content
            edited.isSaved = true
        } else {
            say(message ?? "the editor was left without saving", .dim)
        }
        state.edited = edited.isSaved ? edited : nil
        if edited.isSaved { review(edited) }
        return true
    }

    private mutating func review(_ edited: EditedKeys) {
        ask(toWrite: KeyWrite(.text(edited.content.text, base: edited.content.base), from: .text))
    }
}
