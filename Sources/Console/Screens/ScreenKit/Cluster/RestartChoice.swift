import QuarterdeckModel
import QuarterdeckWidgets

/// `R` on a running node while another one is down. The user probably means the other one, and a restart of the
/// selected node may cost the quorum.
struct RestartChoice: Overlay {
    private let selected: MemberState
    private var confirmation: Confirmation

    init(down: MemberState, selected: MemberState) {
        self.selected = selected
        let lines = [
            [Span("\(down.name) is down. The selected node, \(selected.name), is running.", .text)],
            [Span("r", .key, .bold), Span(" restarts \(selected.name) instead.", .text)],
        ]
        confirmation = Confirmation("Start \(down.name)?", lines) { $0.restart(down) }
    }

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        guard key.code == .character("r") else { return confirmation.handle(key, in: &model) }
        model.restart(selected)
        return false
    }

    func draw(_ canvas: inout Canvas, _ model: Model) { confirmation.draw(&canvas, model) }
}
