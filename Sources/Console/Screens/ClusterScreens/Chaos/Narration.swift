import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The progress of a scenario in words.
extension ClusterReader {
    package static func mark(of state: ScenarioProgress.State) -> (String, Slot) {
        switch state {
        case .running: ("▸", .accent)
        case .passed: ("✓", .ok)
        case .failed: ("✕", .bad)
        case .stopped: ("·", .dim)
        }
    }

    static func endText(of state: ScenarioProgress.State) -> String {
        switch state {
        case .running: "goes on"
        case .passed: "all expectations held"
        case .failed(let why): why
        case .stopped: "stopped; its faults are healed"
        }
    }

    /// The current step of a running scenario, or the result of the last one for some seconds. Every view shows it.
    package var narration: [Span]? {
        // With a page, the scenario has a panel or a line of its own.
        guard let scenario, world.lesson == nil else { return nil }
        let (mark, slot) = Self.mark(of: scenario.state)
        guard scenario.state == .running else {
            guard let heard = scenarioHeardAt, now.since(heard) < .seconds(15) else { return nil }
            return [Span("\(mark) ", slot, .bold), Span(scenario.title, .text), Span(" · ", .faint), Span(Self.endText(of: scenario.state), slot)]
        }
        return [Span("\(mark) \(scenario.step)/\(scenario.steps) ", slot, .bold), Span(scenario.caption, .text)] + (scenario.waitingFor.map { [Span(" · \($0)", .dim)] } ?? [])
    }
}
