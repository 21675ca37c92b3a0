import QuarterdeckWidgets

/// The views of the console, in the order of their number keys.
public enum ViewID: Int, CaseIterable, Hashable, Sendable {
    case overview = 1, keys, watch, elections, latency, members, leases, access, chaos, log, clusters, registry, incidents
    case clients

    /// Its key: 1 to 9 and 0, and a sign for what is not about the cluster that is shown.
    package var keyLabel: String {
        switch self {
        case .clusters: "@"
        case .registry: "%"
        case .incidents: "!"
        case .clients: "#"
        default: String(rawValue % 10)
        }
    }

    /// The title of a panel that shows a part of this view in the Overview.
    package var panelTitle: [Span] { [Span(keyLabel + " ", .key, .bold), Span(title, .title, .bold)] }

    package var title: String {
        switch self {
        case .overview: "Overview"
        case .keys: "Keys"
        case .watch: "Watch"
        case .elections: "Elections"
        case .latency: "Latency"
        case .members: "Members"
        case .leases: "Leases"
        case .access: "Access"
        case .chaos: "Chaos"
        case .log: "Log"
        case .clusters: "Clusters"
        case .registry: "Kubernetes"
        case .incidents: "Incidents"
        case .clients: "Clients"
        }
    }
}

/// A part of a screen that can have the keyboard. Each screen names its own.
package struct Panel: Hashable, Sendable {
    package let name: String
    package init(_ name: String) { self.name = name }

    /// The list of the members, where the console begins.
    package static let nodes = Panel("nodes")
}

/// Where a key means something: everywhere, in a screen, or in some of its panels.
package struct Context: Hashable, Sendable {
    /// nil: in every screen.
    package var screen: ViewID?
    /// Empty: in all of them.
    package var panels: [Panel] = []
    /// While something has the keyboard for itself: the editor, the recording that is replayed.
    package var mode: String?

    package init(screen: ViewID? = nil, panels: [Panel] = [], mode: String? = nil) {
        self.screen = screen
        self.panels = panels
        self.mode = mode
    }

    package static let everywhere = Context()
    /// Before all others while a recording is replayed: its arrows and blank are the recording's.
    package static let replay = Context(mode: "replay")
    /// While a recorder has the past of the cluster that is shown live.
    package static let recorded = Context(mode: "recorded")
}
