/// The screens that there are. A new one is its folder and a line here.
enum Screens {
    static let all: [any Screen.Type] = [
        OverviewScreen.self,
        KeysScreen.self,
        WatchScreen.self,
        ElectionsScreen.self,
        LatencyScreen.self,
        MembersScreen.self,
        LeasesScreen.self,
        AccessScreen.self,
        ChaosScreen.self,
        LogScreen.self,
        ClustersScreen.self,
        RegistryScreen.self,
        IncidentsScreen.self,
    ]

    private static let byID = Dictionary(uniqueKeysWithValues: all.map { ($0.id, $0) })

    static func screen(_ id: ViewID) -> (any Screen.Type)? { byID[id] }
}

/// The views of the console, in the order of their number keys. Those not in this version keep their place.
public enum ViewID: Int, CaseIterable, Hashable, Sendable {
    case overview = 1, keys, watch, elections, latency, members, leases, access, chaos, log, clusters, registry, incidents

    var isImplemented: Bool { Screens.screen(self) != nil }
    /// Its key: 1 to 9 and 0, and a sign for what is not about the cluster that is shown.
    var keyLabel: String {
        switch self {
        case .clusters: "@"
        case .registry: "%"
        case .incidents: "!"
        default: String(rawValue % 10)
        }
    }
    /// Always among the tabs. Others are there while they are shown, if there is room.
    var hasTab: Bool { rawValue <= 10 }

    var title: String {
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
        }
    }

    /// Fits 80 columns with all ten.
    var shortTitle: String {
        switch self {
        case .overview: "Overview"
        case .elections: "Elect"
        case .latency: "Lat"
        case .members: "Memb"
        case .leases: "Lease"
        default: title
        }
    }
}

/// A part of a screen that can have the keyboard. Each screen names its own.
struct Panel: Hashable, Sendable {
    let name: String
    init(_ name: String) { self.name = name }
}

/// Where a key means something: everywhere, in a screen, or in some of its panels.
struct Context: Hashable, Sendable {
    /// nil: in every screen.
    var screen: ViewID?
    /// Empty: in all of them.
    var panels: [Panel] = []
    /// While something has the keyboard for itself: the editor, the recording that is replayed.
    var mode: String?

    static let everywhere = Context()
    /// Before all others while a recording is replayed: its arrows and blank are the recording's.
    static let replay = Context(mode: "replay")
    /// While a recorder has the past of the cluster that is shown live.
    static let recorded = Context(mode: "recorded")
}
