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

extension ElectionHistory {
    /// Rare states. The legends name them only if a lane has them.
    package var rareStates: [(glyph: String, slot: Slot, text: String)] {
        func has(_ state: MemberCondition) -> Bool {
            lanes.contains { $0.roles.suffix(16).contains { $0.state == state } }
        }
        var found: [(glyph: String, slot: Slot, text: String)] = []
        if has(.noLeader) { found.append(("┄", .warn, "no leader")) }
        if has(.unknown) { found.append(("?", .faint, "unreached")) }
        return found
    }
}
