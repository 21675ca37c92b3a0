import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

package struct Quit: Question {
    /// False: the text serves another question, which does not have the key.
    private let offersKeeping: Bool

    package init(offersKeeping: Bool = true) { self.offersKeeping = offersKeeping }

    package func text(_ model: Model) -> QuestionText {
        let count = model.cluster.members.count
        let stop = count == 1 ? "The node of this playground stops" : "The \(count) nodes of this playground stop"
        let effect =
            model.replay != nil
            ? "The recording stays as it is."
            : model.cluster.file != nil
                ? "The file stays as it is."
                : model.cluster.kind == .playground && model.cluster.isGuest != true
                    ? playgroundEnd(model, with: stop + " with it.")
                    : "The cluster continues. This console forgets the history that it has seen."
        var lines = [[Span(effect, .text)]]
        if model.replay == nil, let directory = model.cluster.keptDirectory {
            lines += [[Span("To open them again:", .dim)], [Span(Quit.lineThatOpens(directory), .text)]]
        }
        if model.world.lesson?.isLesson == true {
            lines.append([Span("quarterdeck learn continues with this step of the lesson.", .dim)])
        }
        lines += model.renewingLines
        if let path = model.recordingPath { lines.append([Span("The recording ends too: \(path)", .dim)]) }
        if model.screens[KeysScreen.self].editor?.isModified == true || model.screens[KeysScreen.self].edited != nil {
            lines.append([Span("An edit is not written: it will be lost.", .warn)])
        }
        if !model.console.pending.isEmpty {
            lines.append([Span("\(Format.plural(Int64(model.console.pending.count), "write")) still under way.", .warn)]
            )
        }
        return QuestionText("Quit?", lines)
    }

    /// - Parameter directory: a path, which may begin with `~/`.
    package static func lineThatOpens(_ directory: String, program: String = "quarterdeck") -> String {
        let isInHome = directory.hasPrefix("~/")
        let word = isInHome ? "~/" + ShellText.word(String(directory.dropFirst(2))) : ShellText.word(directory)
        return "\(program) playground --data-dir \(word)"
    }

    package func alternative(_ model: Model) -> Alternative? {
        let cluster = model.cluster
        guard offersKeeping, cluster.kind == .playground, cluster.isGuest != true, cluster.keptDirectory == nil,
            model.replay == nil
        else { return nil }
        return Alternative("k", "keep data") { model in
            model.keepsData = true
            model.quit()
        }
    }

    private func playgroundEnd(_ model: Model, with start: String) -> String {
        guard alternative(model) != nil else { return Quit.playgroundEnd(model.cluster, with: start) }
        return start + " The data are deleted. k keeps them, and prints the command to reopen them."
    }

    package static func playgroundEnd(_ cluster: ClusterState, with start: String) -> String {
        start + " "
            + (cluster.keptDirectory.map { "The directory stays: \($0)." }
                ?? "The data are deleted; a playground with --data-dir keeps them.")
    }

    package func isYes(_ code: KeyPress.Code) -> Bool { code == .enter }
    package func confirmed(in model: inout Model) { model.quit() }
}
