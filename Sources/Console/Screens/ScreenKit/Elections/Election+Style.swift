import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension EventTone {
    package var slot: Slot {
        switch self {
        case .ok: .ok
        case .warn: .warn
        case .bad: .bad
        case .dim: .dim
        case .accent: .accent
        case .leader: .leader
        case .follower: .follower
        case .candidate: .candidate
        case .down: .down
        }
    }
}

extension Election.Step {
    package var slot: Slot { tone.slot }
}

extension EventText {
    /// The most that fits `width`, behind the sign.
    func spans(width: Int) -> [Span] {
        let text = [long, brief].first { $0.cellWidth + 3 <= width } ?? short
        return [Span("\(glyph)  ", tone.slot), Span(text, tone == .dim ? .dim : .text)]
    }
}
