import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Chaos view's panels, in two columns. An empty rectangle is a panel that has no place.
///
/// Tab goes through them in reading order, so the scenarios follow the matrix.
struct ChaosLayout: Hashable {
    var newFault = Rect.empty
    var links = Rect.empty
    var scenarios = Rect.empty
    var active = Rect.empty
    var happened = Rect.empty
    var load = Rect.empty
    /// Roles, writes and latencies over time, where the effect of a fault shows. Only on large screens.
    var course = Rect.empty
    /// In a low window the last three panels share one place.
    var tabs: PanelTabs?

    var panels: [(panel: Panel, rect: Rect)] {
        let all: [(panel: Panel, rect: Rect)] = [
            (.newFault, newFault), (.links, links), (.scenarios, scenarios), (.activeFaults, active),
            (.happened, happened), (.load, load),
        ]
        return all.filter { !$0.rect.isEmpty }
    }

    /// - Parameters:
    ///   - faults: the number of active ones.
    ///   - scenarios: the rows that their panel can fill.
    init(body: Rect, members: Int, faults: Int = 4, scenarios count: Int = 4, focus: Panel, enlarged: Panel? = nil) {
        switch enlarged {
        case .newFault: newFault = body
        case .activeFaults: active = body
        case .scenarios: scenarios = body
        case .load: load = body
        case .happened: happened = body
        case .some: links = body
        case nil:
            var rest = body
            let isWide = body.columns >= 110
            let wanted = max(max(1, members) + 8, FaultAct.allCases.count + (isWide ? 5 : 2))
            links = rest.takeTop(min(wanted + (body.rows > 40 ? 2 : 0), body.rows - 7))
            newFault = links.takeLeft(isWide ? body.columns * 43 / 100 : 28)
            if SizeClass(body) == .large { course = rest.takeBottom(rest.rows / 2) }
            var left = rest.takeLeft(newFault.columns)
            guard rest.rows >= 15 else {
                let shared: [PanelTabs.Tab] = [
                    .init(.activeFaults, "Active faults"), .init(.happened, "Events"), .init(.load, "Workload"),
                ]
                let tabs = PanelTabs(shared, in: rest, focus: focus)
                (active, happened) = (tabs.place(of: .activeFaults), tabs.place(of: .happened))
                (scenarios, load, self.tabs) = (left, tabs.place(of: .load), tabs)
                return
            }
            // Each list has the rows that it can fill, and the panel below it has the others.
            scenarios = left.takeTop(min(max(4, count + 2), rest.rows * 2 / 3))
            active = rest.takeTop(min(max(4, faults + 3), max(7, rest.rows * 44 / 100)))
            (happened, load) = (left, rest)
        }
    }
}
