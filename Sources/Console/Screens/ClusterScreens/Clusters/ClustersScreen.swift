import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// All clusters that have a name, with the state of each, and the way to them.
package struct ClustersScreen: Screen {
    package var state: ClustersState
    package let world: World
    package let others: ScreenStates
    package var console: Console

    package init(state: ClustersState, world: World, others: ScreenStates, console: Console) {
        self.state = state
        self.world = world
        self.others = others
        self.console = console
    }

    package static let id = ViewID.clusters
    package static let panels: [Panel] = [.clusters]
    package static let initial = ClustersState()

    // Also while another screen is shown: the palette offers them.
    package static func hears(_ event: DataEvent) -> Bool { if case .clusters = event { true } else { false } }

    package mutating func hear(_ event: DataEvent) {
        guard case .clusters(let news) = event else { return }
        switch news {
        case .list(let clusters): (state.clusters, state.failure) = (clusters, nil)
        case .unreadable(let reason): state.failure = reason
        }
    }

    package mutating func enter() { ask(.watchClusters(true)) }
    package mutating func leave() { ask(.watchClusters(false)) }

    package mutating func settle() {
        let rows = rows, isNew = state.list.rows.isEmpty
        state.list.show(rows.map(\.name))
        if isNew, let here = rows.first(where: isShown) { state.list.select(here.name) }
    }

    // MARK: The list

    package static let lists: [Panel: PanelList<ClustersScreen>] = [.clusters: PanelList(\.state.list.cursor, hasFilter: true, order: .reversible)]

    /// Those that pass the filter.
    package var rows: [NamedCluster] {
        (state.clusters ?? []).filter { state.list.cursor.passes([$0.name] + $0.endpoints) }
    }

    var selectedCluster: NamedCluster? { state.clusters?.first { $0.name == state.list.selected } }

    /// The console is connected to this cluster.
    func isShown(_ cluster: NamedCluster) -> Bool { self.cluster.kind == .attached && self.cluster.name == cluster.name && replay == nil }

    // MARK: Acting

    package mutating func perform(_ verb: Verb) {
        switch verb {
        case .refresh: ask(.watchClusters(true))
        case .open: if let selectedCluster { afterwards { $0.go(to: selectedCluster) } }
        default: break
        }
    }
}

package struct ClustersState: Hashable, Sendable {
    /// nil until the files were read.
    package var clusters: [NamedCluster]?
    /// Why the files cannot be read.
    var failure: String?
    /// By name.
    package var list = ListPanel<String>()
}

extension Panel {
    package static let clusters = Panel("clusters")
}

extension Context {
    package static let clusters = Context(screen: .clusters)
}
