import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The incidents of a recording, and the report on the selected one. The first row is about space.
struct IncidentsScreen: Screen {
    var state: IncidentsState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.incidents
    static let panels: [Panel] = [.incidents, .report]
    static let initial = IncidentsState()
    static let lists: [Panel: PanelList<IncidentsScreen>] = [.incidents: PanelList(\.state.list.cursor, head: 0, order: .reversible), .report: PanelList(\.state.page, head: 0)]

    static func hears(_ event: DataEvent) -> Bool { if case .report = event { true } else { false } }

    mutating func hear(_ event: DataEvent) { if case .report(let topic, let report) = event { if topic == state.asked { state.answer = (topic, report) } } }

    struct Row {
        var topic: Report.Topic
        /// nil: the row for space.
        var incident: RecordedPast.Incident?
    }

    /// The newest incident first.
    var rows: [Row] {
        let incidents = (recorded?.incidents ?? []).reversed().map { Row(topic: .moment($0.at), incident: $0) }
        return (recorded == nil ? [] : [Row(topic: .space)]) + incidents
    }

    /// nil: it has not arrived yet.
    var report: Report? { state.answer.flatMap { $0.topic == state.list.selected ? $0.report : nil } }

    /// A report on a recording that grows may have changed.
    mutating func enter() {
        (state.asked, state.isPlaced) = (nil, false)
        if replay == nil { ask(.refresh) }
    }

    mutating func settle() {
        let rows = rows
        state.list.show(rows.map(\.topic))
        if !state.isPlaced, !rows.isEmpty {
            // The incident that is on the screen, or the one before it.
            let last = rows.first { $0.incident.map { $0.at.since(now) <= .seconds(5) } ?? false } ?? rows[rows.count - 1]
            state.list.select(last.topic)
            state.isPlaced = true
        }
        if let topic = state.list.selected, topic != state.asked {
            (state.asked, state.page) = (topic, ListCursor(isPage: true))
            ask(.report(topic))
        }
        state.page.resize(to: lines.count)
    }

    mutating func perform(_ verb: Verb) {
        switch verb {
        case .refresh: state.asked = nil
        case .open:
            guard case .moment(let moment)? = state.list.selected else { return }
            afterwards { model in
                model.enter(.overview)
                model.show(mark: moment)
            }
        case .savePage: openPageForm(state.list.selected)
        case .own: if let text = report?.markdown { send(.copy(text, named: "the report")) }
        default: break
        }
    }
}

struct IncidentsState: Sendable {
    var list = ListPanel<Report.Topic>()
    var page = ListCursor(isPage: true)
    /// Whether a row was selected since the screen was entered.
    var isPlaced = false
    var asked: Report.Topic?
    var answer: (topic: Report.Topic, report: Report)?
}

enum IncidentsVerb: ScreenVerb { case copy }

extension Panel {
    package static let incidents = Panel("incidents")
    static let report = Panel("report")
}

extension Context {
    package static let incidents = Context(screen: .incidents)
}
