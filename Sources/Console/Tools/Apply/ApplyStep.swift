import QuarterdeckModel

/// One step on the way from what is to what the file says. Each can be done again when it was cut off in the middle.
package enum ApplyStep: Hashable, Sendable {
    /// Builds a new member's data directory from the snapshot.
    case restore(String)
    /// Starts the members of a new cluster.
    case found([String])
    /// Starts those of them that do not run, and waits for all.
    case start([String])
    /// The cluster hears of a new member, as a learner.
    case add(String)
    /// Starts a member that was added.
    case join(String)
    case promote(String)
    /// Its peers reach it somewhere else.
    case move(String)
    /// Stops a member if it runs, and puts its data aside.
    case setAside(String)
    /// By its ID: it may have no name yet.
    case remove(MemberID, name: String)
    case handOver(to: String)
    case restart(String)
    /// Saves a snapshot before the first member runs this minor release, and proves it.
    case save(before: String)
    /// The cluster prepares its data for this older minor release. (`etcdctl downgrade enable`)
    case goBack(to: String)
    /// The cluster stays with its release after all. (`etcdctl downgrade cancel`)
    case stay
    /// One that is no member any more.
    case stop(String)
    case access(AccessChange)
}

/// With why it is done, and what those who use the cluster notice.
package struct PlannedStep: Hashable, Sendable {
    package var step: ApplyStep
    package var reason: String?
    package var cost: String?
    /// The releases of etcd that members are started with, by their names.
    package var versions: [String: String]

    package init(_ step: ApplyStep, because reason: String? = nil, cost: String? = nil, versions: [String: String] = [:]) {
        self.step = step
        self.reason = reason
        self.cost = cost
        self.versions = versions
    }

    /// The same act with the same programs.
    func isSame(as other: PlannedStep) -> Bool { step == other.step && versions == other.versions }
}

package struct ApplyPlan: Hashable, Sendable {
    package var steps: [PlannedStep] = []
    /// Why nothing is done; nil: the steps lead to what the file says.
    package var obstacle: String?
}

extension ApplyStep {
    package var text: String {
        switch self {
        case .restore(let name): "build the data of \(name) from the snapshot"
        case .found(let names): names.count == 1 ? "start \(names[0]), a new cluster" : "start \(spoken(names)), a new cluster"
        case .start(let names): "start \(spoken(names))"
        case .add(let name): "add \(name) as a learner"
        case .join(let name): "start \(name)"
        case .promote(let name): "make a voter of \(name)"
        case .move(let name): "tell the others where \(name) is now"
        case .setAside(let name): "put the data of \(name) aside"
        case .remove(_, let name): "remove \(name) from the cluster"
        case .handOver(let name): "hand leadership to \(name)"
        case .restart(let name): "restart \(name)"
        case .save(let release): "save a snapshot before etcd \(release), and prove it"
        case .goBack(let release): "prepare the cluster for etcd \(release)"
        case .stay: "cancel the downgrade that was begun"
        case .stop(let name): "stop \(name)"
        case .access(let change): change.text
        }
    }

    /// For scripts.
    package var action: String {
        switch self {
        case .restore: "restore"
        case .found: "found"
        case .start: "start"
        case .add: "add"
        case .join: "join"
        case .promote: "promote"
        case .move: "move"
        case .setAside: "set-aside"
        case .remove: "remove"
        case .handOver: "hand-over"
        case .restart: "restart"
        case .save: "snapshot"
        case .goBack: "downgrade"
        case .stay: "cancel-downgrade"
        case .stop: "stop"
        case .access: "access"
        }
    }

    package var members: [String] {
        switch self {
        case .restore(let name), .add(let name), .join(let name), .promote(let name), .move(let name), .setAside(let name), .remove(_, let name), .handOver(let name),
            .restart(let name),
            .stop(let name):
            [name]
        case .found(let names), .start(let names): names
        case .access, .save, .goBack, .stay: []
        }
    }

    /// It mends or waits, and takes nothing from anybody: done also where nobody was asked about it.
    package var isHarmless: Bool {
        switch self {
        case .start, .join, .promote, .handOver, .save: true
        case .restore, .found, .add, .move, .setAside, .remove, .restart, .goBack, .stay, .stop, .access: false
        }
    }
}

/// `n1, n2 and n3`.
package func spoken(_ names: [String]) -> String {
    names.isEmpty ? "nobody" : Format.list(names)
}
