import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

package struct Quit: Question {

    package init() {}

    package func text(_ model: Model) -> QuestionText {
        let nodes = Format.plural(Int64(model.cluster.members.count), "node")
        let effect =
            model.replay != nil
            ? "The recording stays as it is."
            : model.cluster.file != nil
                ? "The file stays as it is."
                : model.cluster.kind == .playground && model.cluster.isGuest != true
                    ? Quit.playgroundEnd(model.cluster, with: "The \(nodes) of this playground stop with it.")
                    : "The cluster continues. This console forgets the history that it has seen."
        var lines = [[Span(effect, .text)]]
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

    package static func playgroundEnd(_ cluster: ClusterState, with start: String) -> String {
        start + " "
            + (cluster.keptDirectory.map { "The data are kept in \($0)." }
                ?? "The data are deleted; a playground with --data-dir keeps them.")
    }

    package func isYes(_ code: KeyPress.Code) -> Bool { code == .enter }
    package func confirmed(in model: inout Model) { model.quit() }
}
