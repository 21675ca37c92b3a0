import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

struct DiscardEdit: Question {
    func text(_ model: Model) -> QuestionText {
        let editor = model.screens[KeysScreen.self].editor
        if editor?.mayBeWritten == true {
            return QuestionText("Close the editor?", [[Span("Your text was sent, and no answer came.", .warn)], [Span("It may be written, now or later.", .text)]])
        }
        if editor?.savingRequest != nil { return QuestionText("Close the editor?", [[Span("Your text is being written: this does not stop it.", .warn)]]) }
        return QuestionText("Drop this edit?", [[Span("The text you typed has not been written.", .text)]])
    }

    func confirmed(in model: inout Model) {
        KeysScreen.act(in: &model) {
            let wasSent = $0.state.editor.map { $0.mayBeWritten || $0.savingRequest != nil } ?? false
            $0.state.editor = nil
            $0.say(wasSent ? "editor closed: your text may still be written" : "edit dropped, nothing written", wasSent ? .warn : .dim)
        }
    }
}

struct WriteEdit: Question {
    func text(_ model: Model) -> QuestionText {
        guard let editor = model.screens[KeysScreen.self].editor else { return QuestionText("Write?", []) }
        var lines = QuestionText.keys([editor.key]) + [[]]
        if let problem = editor.question?.problem {
            let news = editor.base == nil ? "This looks like JSON but is not valid:" : "It was JSON and is no longer valid:"
            lines += [[Span(news, .bad, .bold)], [Span(problem, .bad)], []]
        }
        if editor.question?.addsLineEnd == true {
            lines += [
                [Span("Enter added a line end to this one-line value.", .warn)],
                [Span("Programs read it as a part of the value.", .warn)], [],
            ]
        }
        if let object = editor.question?.object { lines += object.warning }
        for change in (editor.question?.changes ?? []).prefix(max(4, model.size.rows - 16)) {
            switch change {
            case .removed(""): lines.append([Span("- ", .delete), Span("(empty line)", .dim)])
            case .added(""): lines.append([Span("+ ", .add), Span("(empty line)", .dim)])
            case .removed(let line): lines.append([Span("- " + ValueText.plain(line.utf8), .delete)])
            case .added(let line): lines.append([Span("+ " + ValueText.plain(line.utf8), .add)])
            case .same: break
            }
        }
        return QuestionText("Write this change?", note: model.mode == .ask ? [Span("ASK mode", .warn)] : [], lines)
    }

    func isYes(_ code: KeyPress.Code) -> Bool { code == .character("s") }
    func confirmed(in model: inout Model) { KeysScreen.act(in: &model) { $0.write() } }
}
