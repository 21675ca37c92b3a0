import QuarterdeckModel

/// All clusters that have a name, with the state of each, and the way to them.
struct ClustersScreen: Screen {
    var state: ClustersState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.clusters
    static let panels: [Panel] = [.clusters]
    static let contexts: [Context] = [.clusters]
    static let initial = ClustersState()

    static let entries: [CatalogueEntry] = [
        CatalogueEntry(.open, "open-cluster", .clusters, KeyPress(.enter), "open", "go to this cluster", rank: 10)
    ]

    // Also while another screen is shown: the palette offers them.
    static func hears(_ event: DataEvent) -> Bool { if case .clusters = event { true } else { false } }

    mutating func hear(_ event: DataEvent) {
        guard case .clusters(let news) = event else { return }
        switch news {
        case .list(let clusters): (state.clusters, state.failure) = (clusters, nil)
        case .unreadable(let reason): state.failure = reason
        }
    }

    mutating func enter() { ask(.watchClusters(true)) }
    mutating func leave() { ask(.watchClusters(false)) }

    mutating func settle() {
        let rows = rows, isNew = state.list.rows.isEmpty
        state.list.show(rows.map(\.name))
        if isNew, let here = rows.first(where: isShown) { state.list.select(here.name) }
    }

    // MARK: The list

    static let lists: [Panel: PanelList<ClustersScreen>] = [.clusters: PanelList(\.state.list.cursor, hasFilter: true)]

    /// Those that pass the filter.
    var rows: [NamedCluster] {
        let wanted = state.list.filter.text.lowercased()
        let all = state.clusters ?? []
        return wanted.isEmpty ? all : all.filter { cluster in cluster.name.lowercased().contains(wanted) || cluster.endpoints.contains { $0.lowercased().contains(wanted) } }
    }

    var selectedCluster: NamedCluster? { state.clusters?.first { $0.name == state.selected } }

    /// The console is connected to this cluster.
    func isShown(_ cluster: NamedCluster) -> Bool { self.cluster.kind == .attached && self.cluster.name == cluster.name && replay == nil }

    // MARK: Acting

    func obstacle(to verb: Verb) -> String? {
        switch verb {
        case .open: selectedCluster == nil ? "no cluster is selected" : nil
        case .filter: state.clusters?.isEmpty ?? true ? "nothing to filter here" : nil
        default: nil
        }
    }

    mutating func perform(_ verb: Verb) {
        switch verb {
        case .refresh: ask(.watchClusters(true))
        case .open: if let selectedCluster { afterwards { $0.go(to: selectedCluster) } }
        default: break
        }
    }
}

struct ClustersState: Hashable, Sendable {
    /// nil until the files were read.
    var clusters: [NamedCluster]?
    /// Why the files cannot be read.
    var failure: String?
    /// By name.
    var list = ListPanel<String>()
    var selected: String? { list.selected }
}

extension Panel {
    static let clusters = Panel("clusters")
}

extension Context {
    static let clusters = Context(screen: .clusters)
}
