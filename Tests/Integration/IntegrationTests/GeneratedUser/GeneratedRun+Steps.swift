import Base
import Client
import Foundation

@testable import QuarterdeckConnections
@testable import QuarterdeckScreenKit
@testable import QuarterdeckTestProgram
@testable import QuarterdeckWidgets

/// The events in the cluster. A step that is not possible now does nothing. Each leaves a cluster with a quorum.
extension GeneratedRun {
    private var client: EtcdClient { cluster.client }
    private var canLoseNode: Bool { cluster.nodeCount > 1 && absent?.isRemoved != true }

    func perform(_ kind: GeneratedStep.Kind) async throws {
        if [.write, .burst, .lease, .filter].contains(kind), warnings.active.contains(.quota) { try await heal() }
        switch kind {
        case .change: try await change()
        case .interruptedChange: try await change { try await self.replace() }
        case .browse: try await browse()
        case .filter: try await filter()
        case .watch: try await openWatch(random.pick(from: ["/", "/other/", "/u/d1/"]))
        case .manageLease: try await manageLease()
        case .compare: try await compare(bench)

        case .write: for _ in 0..<3 { try await user.rival.act(on: Rival.name(&random), &random) }
        case .burst: try await burst()
        case .lease: try await grantLease()
        case .compact: try await compact()
        case .quiet:
            // It exceeds the console's limit for a silent watch.
            try await pass(seconds: 9)

        case .kill, .pause, .isolate, .restart: try await impairNode(kind)
        case .moveLeader where canLoseNode:
            try await heal()
            warnings.note(.election)
            try await cluster.fault("lead follower")
            try await reconnect()
        case .outage where canLoseNode: try await loseQuorum()
        case .quota where absent == nil:
            warnings.active.insert(.quota)
            try await cluster.fault("fill quota")
        case .heal: try await heal()
        case .addLearner where canLoseNode: try await toggleLearner()
        case .removeVoter where canLoseNode: try await removeVoter()
        case .expireTokens where cluster.usesAuth && absent == nil: try await expireTokens()
        case .changeRole where cluster.usesAuth: try await changeRole()
        case .snapshot: try await saveSnapshot()
        case .restore: try await restore()
        case .replace: try await replace()
        case .moveLeader, .outage, .quota, .addLearner, .removeVoter, .expireTokens, .changeRole: break
        }
    }

    /// Opens a filter and an order in Keys and in Leases. Both must still be right after other clients have written.
    private func filter() async throws {
        try await compare(bench)
        let (text, order) = (random.pick(from: PlainRead.filters.keys.sorted()), random.pick(from: ["", "r", "s"]))
        let leaseKeys = random.pick(from: ["/\(PlainRead.leaseFilter)\n", "ss"])
        user.note("filters by \(text) \(order), and leases by \(leaseKeys)")
        for keys in ["7\(leaseKeys)", "2/\(text)\n\(order)"] {
            bench.type(keys)
            try await awaitKeyboard()
        }
        for kind in [GeneratedStep.Kind.write, .burst, .lease].shuffled(using: &random) { try await perform(kind) }
        try await compare(bench)
        if order == "s" { bench.type("s") }
        try await awaitKeyboard()
        bench.press(.init(.escape), .init("7"), leaseKeys == "ss" ? .init("s") : .init(.escape), .init("2"))
    }

    /// Moves wait for their rows. Without a quorum, or after dropped input, the user cancels.
    func awaitKeyboard() async throws {
        try await cluster.wait("the keyboard") {
            switch bench.model.console.typeAhead?.wait {
            case .escape: bench.press(.init(.escape))
            case .data where warnings.active.contains(.outage): bench.press(.init(.escape))
            default: break
            }
            return bench.model.console.typeAhead == nil
        }
    }

    /// Here time itself is the event.
    private func pass(seconds: Int) async throws {
        let end = Clock.uptime + .seconds(seconds)
        try await cluster.wait("\(seconds) s") { Clock.uptime >= end }
    }

    // MARK: Other clients

    private func burst() async throws {
        try await withThrowingDiscardingTaskGroup { [client] group in
            for number in 0..<random.pick(from: [10, 80]) {
                let value = user.rival.token()
                group.addTask { _ = try await client.put("/other/b\(number % 2)/k\(number % 12)", value) }
            }
        }
        if random.pick(from: [true, false]) { _ = try await client.delete(DeleteCommand(.prefix(Key("/other/b0/")))) }
    }

    /// Its client renews it, or it ends soon.
    private func grantLease() async throws {
        let isRenewed = random.pick(from: [true, true, false])
        let lease = try await client.grantLease(ttlSeconds: isRenewed ? 6 : 2).id
        if isRenewed { renewed[lease] = client.renewLease(lease) }
        do {
            try await client.put("/other/service\(random.next() % 4)", user.rival.token(), lease: lease)
        } catch let error as EtcdError where error.isService(.leaseNotFound) {
            // It has expired on a slow machine.
        }
    }

    private func compact() async throws {
        try await watches.read(client)
        do { _ = try await client.compact(watches.current.revision) } catch let error as EtcdError {
            guard error.isService(.compacted) else { throw error }
        }
    }

    /// Gives all other clients a connection to the nodes that work now.
    private func reconnect() async throws {
        try await cluster.connect(without: absent?.node)
        user.rival.client = client
        for lease in renewed.keys { renewed[lease] = client.renewLease(lease) }
    }

    // MARK: Nodes and members

    func heal() async throws {
        guard !warnings.active.isDisjoint(with: [.node, .outage, .quota]) else { return }
        try await fault("heal all")
        absent = nil
        try await reconnect()
        warnings.active.subtract([.node, .outage, .quota])
    }

    private func fault(_ phrase: String) async throws {
        user.note(phrase)
        try await cluster.fault(phrase)
    }

    private func impairNode(_ kind: GeneratedStep.Kind) async throws {
        guard canLoseNode else { return }
        try await heal()
        let node = random.pick(from: [1, 1, 2, 3])
        warnings.active.insert(.node)
        try await fault("\(kind == .restart ? "kill" : kind.rawValue) n\(node)")
        absent = (node, false)
        if kind == .restart { try await heal() } else { try await reconnect() }
    }

    private func loseQuorum() async throws {
        try await heal()
        warnings.active.insert(.outage)
        try await fault(random.pick(from: ["kill all", "kill majority with leader", "isolate all", "pause all"]))
        try await browse()
        // Long outages outlast the console's timeouts.
        try await pass(seconds: random.pick(from: [0, 2, 8]))
        try await heal()
    }

    private func toggleLearner() async throws {
        try await heal()
        if let learner = try await client.members().members.first(where: \.isLearner) {
            _ = try await client.removeMember(learner.id)
            warnings.active.remove(.learner)
        } else {
            warnings.active.insert(.learner)
            try await whenHealthy { _ = try await client.addMember(peerURLs: [cluster.unusedPeerURL], isLearner: true) }
        }
    }

    private func removeVoter() async throws {
        try await heal()
        let leader = try await client.status().leader
        let followers = try await client.members().members.filter { $0.id != leader && !$0.isLearner }
        let member = random.pick(from: followers.sorted { $0.name < $1.name })
        user.note("removes \(member.name)")
        absent = (Int(member.name.dropFirst())!, true)
        try await reconnect()
        warnings.active.insert(.endpoint)
        warnings.note(.node)
        try await whenHealthy { _ = try await client.removeMember(member.id) }
    }

    /// etcd refuses to change its members until all have been connected for 5 s.
    private func whenHealthy(_ change: () async throws -> Void) async throws {
        try await cluster.wait("a change of the members") {
            do { try await change() } catch let error as EtcdError where error.isService(.unhealthy) { return false }
            return true
        }
    }

    // MARK: Logins

    private func expireTokens() async throws {
        try await fault("expire tokens")
        try await reconnect()
    }

    /// Without the role `app`, the user may read only `/u/`.
    private func changeRole() async throws {
        if warnings.active.remove(.rights) != nil {
            _ = try await client.grantRole("app", to: GeneratedCluster.user)
        } else {
            warnings.active.insert(.rights)
            _ = try await client.revokeRole("app", from: GeneratedCluster.user)
        }
    }

    // MARK: Other histories

    private func saveSnapshot() async throws {
        guard absent?.isRemoved != true else { return }
        try await heal()
        try await watches.read(client)
        // Each member must have applied this revision.
        try await reconnect()
        let (history, path) = (watches.current, cluster.scratch.file("snapshot-\(snapshots.count)"))
        try await fault("save snapshot")
        _ = try await SnapshotSave.run(client, to: path, replaces: false, timeout: nil) { _, _ in }
        saved = history
        snapshots.append((path, history))
    }

    private func restore() async throws {
        guard absent?.isRemoved != true else { return }
        if saved == nil {
            try await saveSnapshot()
            try await perform(.write)
        }
        try await prepareEnd()
        try await fault("kill all")
        bench.pump()
        watches.replace(by: saved!)
        try await fault("restore snapshot")
        try await beginHistory()
    }

    /// Ends the cluster, and starts one at its addresses: on the same data, empty, or from a snapshot, and perhaps
    /// with other members or the other engine.
    private func replace() async throws {
        guard cluster.kind != .playground else { return try await restore() }
        try await prepareEnd()
        try await cluster.end(by: random.pick(from: [SIGKILL, SIGTERM]))
        saved = nil
        if random.next() % 5 == 0, absent == nil {
            user.note("starts again on the same data")
            try await cluster.launch()
            return try await reconnect()
        }
        let snapshot = random.pick(from: [true, false]) ? snapshots.randomElement(using: &random) : nil
        let nodeCount = random.pick(from: [3, 3, 3, 1, 5])
        let runsEtcd = (cluster.kind == .etcd) != (random.next() % 6 == 0)
        user.note("\(nodeCount) new nodes, etcd: \(runsEtcd), at rev \(snapshot?.history.revision ?? 1)")
        bench.pump()
        watches.replace(by: snapshot?.history ?? WatchOracle.History())
        if nodeCount < 3 { warnings.note(.endpoint) }
        try await cluster.launchSuccessor(nodeCount: nodeCount, runsEtcd: runsEtcd, snapshot: snapshot?.path)
        try await beginHistory()
    }

    private func prepareEnd() async throws {
        try await heal()
        try await watches.read(client)
        warnings.note(.outage)
    }

    private func beginHistory() async throws {
        absent = nil
        try await reconnect()
        warnings.active = cluster.nodeCount < 3 ? [.endpoint] : []
        if try await PlainRead(cluster).isLimited { warnings.active.insert(.rights) }
        if cluster.usesAuth { try await awaitLogin() }
        // A program refills the store at once, perhaps beyond the old revision.
        if random.next() % 3 == 0 { try await burst() }
    }
}
