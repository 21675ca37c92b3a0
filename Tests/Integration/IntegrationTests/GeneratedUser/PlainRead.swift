import Base
import Client

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit

/// The state of a cluster as a plain client reads it, and its comparison with a console.
struct PlainRead {
    /// Those that the console's user may read.
    let keys: [KeyValue]
    let isLimited: Bool
    let leases: Set<LeaseID>
    let members: [Member]
    let status: MemberStatus

    init(_ cluster: GeneratedCluster) async throws {
        let client = cluster.client
        isLimited = cluster.usesAuth ? try await !client.roles(of: GeneratedCluster.user).contains("app") : false
        keys = try await client.range(RangeQuery(.prefix(Key(isLimited ? "/u/" : "/")))).kvs
        leases = Set(try await client.leases())
        members = try await client.members().members
        status = try await client.status()
    }

    func compareCluster(_ model: Model) throws {
        let shown = model.cluster
        let (ids, learners) = (members.map(\.id).sorted(), members.filter(\.isLearner).map(\.id))
        try equal("members", shown.members.map(\.id).sorted(), ids)
        try equal("members", shown.members.filter { $0.role == .learner }.map(\.id), learners)
        try equal("leader", shown.leader?.id, status.leader)
        try equal("term", shown.leader?.term, status.raftTerm)
        try equal("elections", model.elections.terms.last?.term, status.raftTerm)
        try Violation.unless(model.elections.pending == nil, "elections", "one is shown as under way")
        try equal("revision", shown.revision, status.header.revision)
    }

    /// Does not open or reload anything, since that would repair a stale tree.
    func compareKeys(_ model: Model) throws {
        let state = model.screens[KeysScreen.self]
        try equal("live keys", state.following, .live)
        var missing = keys.map(\.path)
        let visible = state.cursor.top..<state.cursor.top + state.cursor.visible
        for (index, row) in state.tree.rows.enumerated() {
            let name = Format.text(row.path)
            switch row.kind {
            case .gap(let gap):
                try Violation.unless(!visible.contains(index), "keys", "\(name) is not loaded: \(gap)")
                missing.removeAll { $0.hasPrefix(gap.prefix) }
            case .directory(let isExpanded, let count):
                if let count { try equal("keys", Int(count), keys.count { $0.path.hasPrefix(row.path) }, of: name) }
                if !isExpanded { missing.removeAll { $0.hasPrefix(row.path) } }
            case .key(let summary):
                let plain = keys.first { $0.path == row.path }
                try equal("keys", summary.modRevision, plain?.modRevision, of: name)
                missing.removeAll { $0 == row.path }
                guard let plain, visible.contains(index) else { continue }
                let preview = state.listed[row.path]
                try equal("values", preview?.value.sizeBytes, plain.value.count, of: name)
                try equal("leases", preview?.key.lease, plain.lease, of: name)
                if preview?.value.kind == .text { try equal("values", preview?.value.text, plain.value, of: name) }
            }
        }
        try Violation.unless(missing.isEmpty, "keys", "the tree lacks \(missing.map { Format.text($0) })")
        try equal("values", state.value.current, keys.first { $0.path == state.selectedKey })
    }

    func compareLeases(_ model: Model) throws {
        let state = model.screens[LeasesScreen.self]
        try Violation.unless(state.list != nil && state.list?.failure == nil, "leases", "\(state.list as Any)")
        // Newer servers refuse the list to a user who may not read all keys.
        let own = Set(keys.map(\.lease)).subtracting([.none])
        if !isLimited || Set(state.rows) != own { try equal("leases", state.rows.sorted(), leases.sorted()) }
        try Violation.unless(state.rows.allSatisfy { state.facts[$0]?.isGone != true }, "leases", "one is called ended")
    }

    private func equal<Value: Equatable>(_ rule: String, _ shown: Value?, _ plain: Value?, of name: String = "") throws
    {
        try Violation.unless(shown == plain, rule, "\(name) shows \(shown as Any), a plain read \(plain as Any)")
    }
}
