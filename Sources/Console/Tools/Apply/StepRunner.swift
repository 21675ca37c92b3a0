import Client
import QuarterdeckBackup
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckSystem

/// Does one step, and waits until what it is for is so. Each can be done again when it was cut off in the middle.
struct StepRunner: Sendable {
    let blueprint: Blueprint
    let record: ApplyRecord
    let link: ClusterLink
    let patience: Patience
    /// Runs a line of the file that prints a password.
    let password: @Sendable (String) async throws -> String

    /// A member that was told to end gets this long to do so by itself. What it has acknowledged is on its disk either way.
    private static let stopLimit = Duration.seconds(30)

    /// - Parameter cluster: as it was seen just before; nil: nobody answered.
    /// - Returns: what there is to say about it.
    func perform(_ planned: PlannedStep, _ cluster: Findings.Cluster?) async throws -> String? {
        let newest = cluster?.members.compactMap { $0.answer.flatMap { Release(reported: $0.version) } }.max()
        /// With the release that the plan has for it.
        func member(_ name: String) throws -> Blueprint.Member { try self.member(name).running(planned.versions[name], beside: newest) }
        var notes: Set<String> = []
        switch planned.step {
        case .restore, .found, .start, .add, .join, .restart:
            // This comes first, so that a refusal does not leave a member stopped.
            for name in planned.step.members { notes.formUnion(try await host(member(name)).prepareUnit(founders)) }
        default: break
        }
        let fact = try await carryOut(planned, cluster, member: member)
        return notes.isEmpty ? fact : ([fact].compactMap(\.self) + notes.sorted()).joined(separator: "; ")
    }

    private func carryOut(
        _ planned: PlannedStep, _ cluster: Findings.Cluster?, member: (String) throws -> Blueprint.Member
    ) async throws -> String? {
        switch planned.step {
        case .restore(let name):
            let member = try member(name)
            guard let snapshot = blueprint.snapshot else { return nil }
            patience.say("copying \(Paths.abbreviated(snapshot))")
            defer { patience.say(nil) }
            try await host(member).restore(snapshot, founders, bump: blueprint.bumpRevision)
            return nil
        case .found(let names): return try await start(names.map(member), founders)
        case .start(let names): return try await start(names.map(member), cluster.map { birth(of: nil, $0) } ?? founders)
        case .add(let name):
            let member = try member(name)
            return try await whilePassing { try await link.add(member) }
        case .join(let name):
            let member = try member(name)
            return try await start([member], birth(of: member, try present(cluster)))
        case .promote(let name): return try await promote(try member(name))
        case .move(let name):
            let member = try member(name)
            guard let listed = cluster?.members.first(where: { $0.name == name }) else { return "it is no member any more" }
            return try await whilePassing { try await link.move(listed.id, to: member.peerURLs) }
        case .setAside(let name):
            let member = try member(name)
            try await stop(member)
            return try await host(member).setAside().map { "they are in \(Paths.abbreviated($0)) now" }
        case .remove(let id, let name): return try await remove(id, name, try present(cluster))
        case .handOver(let name): return try await handOver(to: try member(name))
        case .restart(let name): return try await restart(try member(name), try present(cluster), planned)
        case .save(let release): return try await save(before: release)
        case .goBack(let release): return try await goBack(to: release)
        case .stay:
            try await link.cancelDowngrade()
            return nil
        case .stop(let name):
            guard let member = record.members.first(where: { $0.name == name }) else { return nil }
            let fact = try await stop(member)
            _ = try await host(member).clean(withData: false)
            return fact
        case .access(let change):
            var secret: String?
            if case .addUser(let name) = change, let command = blueprint.access.users.first(where: { $0.name == name })?.passwordCommand { secret = try await password(command) }
            try await link.perform(change, password: secret)
            return nil
        }
    }

    private func member(_ name: String) throws -> Blueprint.Member {
        guard let member = blueprint.member(name) else { throw StepFailure(description: "the file has no member \(name)") }
        return member
    }

    private func present(_ cluster: Findings.Cluster?) throws -> Findings.Cluster {
        guard let cluster else { throw StepFailure(description: "no member answers any more") }
        return cluster
    }

    private func host(_ member: Blueprint.Member) -> MemberHost {
        MemberHost(member, cluster: blueprint.name, unitUser: record.unitUser)
    }

    // MARK: Births

    private var founders: Blueprint.Member.Birth { Blueprint.Member.Birth(members: blueprint.members.map { ($0.name, $0.peerURLs) }, joins: false, token: blueprint.token) }

    /// All that the cluster lists. Only the new member's own name has to be right, and no other may be called so.
    private func birth(of new: Blueprint.Member?, _ cluster: Findings.Cluster) -> Blueprint.Member.Birth {
        let members = cluster.members.map { listed -> (name: String, peerURLs: [String]) in
            if let new, Set(listed.peerURLs) == Set(new.peerURLs) { return (new.name, listed.peerURLs) }
            return (listed.name.isEmpty || listed.name == new?.name ? "m" + Format.hex(listed.id) : listed.name, listed.peerURLs)
        }
        return Blueprint.Member.Birth(members: members, joins: true, token: blueprint.token)
    }

    // MARK: Starting

    /// Starts those that do not run, all at once, and waits until each hears from a leader.
    private func start(_ members: [Blueprint.Member], _ birth: Blueprint.Member.Birth) async throws -> String? {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for member in members {
                group.addTask {
                    let host = host(member)
                    if try await !host.runs() { try await host.start(birth) }
                }
            }
            try await group.waitForAll()
        }
        let newest = try await newest()
        for member in members { try await health(of: member, upTo: newest) }
        try await introduction(of: members)
        return nil
    }

    /// Until the cluster knows what they are called and where clients find them: they tell it once they hear from a leader, and until then they count as never started.
    private func introduction(of members: [Blueprint.Member]) async throws {
        try await patience.wait { () -> Patience.Look<Void> in
            guard let cluster = try await link.look() else { return .missing("the member list cannot be read") }
            let stranger = members.first { cluster.member(at: $0.peerURLs)?.hasStarted == false }
            return stranger.map { .missing("\($0.name) has not told the others its addresses yet") } ?? .done(())
        }
    }

    /// The last entry that anybody knows to be committed.
    private func newest() async throws -> UInt64 {
        var newest: UInt64 = 0
        for member in blueprint.members {
            newest = max(newest, try await link.status(of: member)?.value?.raftIndex.rawValue ?? 0)
        }
        return newest
    }

    /// Until the member answers, hears from a leader, and has what was committed when the step began. A process that has ended is not waited for.
    private func health(of member: Blueprint.Member, upTo index: UInt64) async throws {
        let host = host(member)
        var looks = 0
        try await patience.wait { () -> Patience.Look<Void> in
            looks += 1
            let outcome = try await link.status(of: member)
            if let reason = outcome?.refusal?.reason {
                return .missing("\(member.name) answers, and refuses root its status: \(reason)")
            }
            guard let status = outcome?.value else {
                // (A look at the process costs more than a question to it.)
                if looks % 16 == 0, try await !host.runs() {
                    let words = await host.lastWords()
                    throw StepFailure(description: "\(member.name) has ended" + (words.isEmpty ? "" : ": \(words)"))
                }
                return .missing("\(member.name) does not answer yet")
            }
            if status.leader == .none { return .missing("\(member.name) hears from no leader yet") }
            // A learner gets its data before it is promoted, in a step that says how far it is.
            if !status.isLearner, status.raftAppliedIndex.rawValue < index { return .missing("\(member.name) catches up: \(share(status.raftAppliedIndex.rawValue, of: index))") }
            return .done(())
        }
    }

    private func share(_ applied: UInt64, of newest: UInt64) -> String { newest == 0 ? "" : "\(min(99, applied * 100 / newest))%" }

    // MARK: Stopping

    @discardableResult
    func stop(_ member: Blueprint.Member) async throws -> String? {
        let host = host(member)
        if try await !host.runs() {
            try await host.cancelRestart()
            guard try await host.runs() else { return nil }
        }
        try await host.stop()
        let start = ContinuousClock.now
        var isForced = false
        try await patience.wait { () -> Patience.Look<Void> in
            if try await !host.runs() { return .done(()) }
            if !isForced, ContinuousClock.now - start > StepRunner.stopLimit {
                isForced = true
                try await host.stop(isForced: true)
            }
            return .missing(isForced ? "\(member.name) was killed, and is still there" : "\(member.name) has not ended yet")
        }
        return isForced ? "it did not end by itself, and was killed" : nil
    }

    /// A member that does not start with its new program or flags runs with the old ones again afterwards.
    private func restart(_ member: Blueprint.Member, _ cluster: Findings.Cluster, _ planned: PlannedStep) async throws -> String? {
        let host = host(member), before = try await host.runningCommand()
        var fact = try await stop(member)
        let running = cluster.member(at: member.peerURLs)?.answer.flatMap { Release(reported: $0.version) }
        do {
            if let before, let running, let next = planned.versions[member.name].flatMap({ Release(reported: $0) }), running.minor < next.minor, next.minor == Release("3.6") {
                let hadV2 = before.contains { $0.hasPrefix("--enable-v2") && !$0.hasSuffix("=false") }
                switch try await host.v2Store(beside: before[0]) {
                case .none: fact = fact ?? "its v2 store has no keys"
                case .found(let reason):
                    throw StepFailure(
                        description: "it has keys of etcd 2, with which 3.6 does not start (\(reason)). Move them first: etcd.io/docs/v3.4/op-guide/v2-migration")
                case .failed(let reason): throw StepFailure(description: "the check for keys of etcd 2 failed: \(reason). Run etcdutl check v2store on its data first")
                case .unknown where hadV2:
                    throw StepFailure(
                        description: "it may have keys of etcd 2, with which 3.6 does not start: put the etcdutl of \(running.text) beside \(before[0]) for the check")
                // etcd 3.6 looks itself before it starts.
                case .unknown: break
                }
            }
            try await host.start(birth(of: member, cluster))
            try await health(of: member, upTo: await newest())
            return fact
        } catch is CancellationError { throw CancellationError() } catch {
            // It works, and is only slow: its old program would not be faster.
            let outcome = try await link.status(of: member)
            if let status = outcome?.value, status.leader != .none { throw error }
            // A member that refuses the login runs, and may have changed its data already.
            if outcome?.refusal != nil { throw error }
            guard let before else { throw StepFailure(description: "\(error). Its old flags are not known, so it stays as it is") }
            throw StepFailure(description: try await reinstate(member, before, because: error))
        }
    }

    /// - Returns: a sentence about the state of the member afterwards.
    private func reinstate(_ member: Blueprint.Member, _ command: [String], because failure: any Error) async throws -> String {
        let reason = "\(member.name) did not start as the file says: \(failure)"
        do {
            try await stop(member)
            try await host(member).start(command)
            try await health(of: member, upTo: 0)
            return reason + ". It runs again with its old program and flags, and no other member was changed"
        } catch is CancellationError { throw CancellationError() } catch {
            return reason + ". With its old program and flags it does not start either: \(error)"
        }
    }

    // MARK: Releases of etcd

    /// The file lies beside the data of the cluster, on this machine.
    private func save(before release: String) async throws -> String? {
        let time = Clock.now().milliseconds / 1_000
        let path = "\(blueprint.directory)/before-\(release)-\(time).db"
        defer { patience.say(nil) }
        let saved = try await ProvenSnapshot.save(link.client, name: blueprint.name, to: path) { patience.say($0) }
        return "\(Paths.abbreviated(path)), revision \(saved.revision), proven"
    }

    /// Until every member has brought its data into the older form. (Step 4 of etcd's guides for downgrades)
    private func goBack(to release: String) async throws -> String? {
        var isAsked = false
        return try await patience.wait { () -> Patience.Look<String?> in
            guard let cluster = try await link.look(), cluster.leader != nil else { return .missing("no member leads") }
            let target = Release(release)
            if let other = cluster.downgradeTarget, other != target { return .missing("the downgrade to \(other.text) has not ended yet") }
            if cluster.downgradeTarget == nil {
                if isAsked { return .missing("the members do not report the downgrade yet") }
                try await link.startDowngrade(to: release)
                isAsked = true
                return .missing("the members prepare their data")
            }
            if let late = cluster.members.first(where: { !$0.isStored(for: target) }) {
                return .missing("\(late.name) still has its data in the form of etcd \(late.answer?.storage ?? "")")
            }
            return .done(nil)
        }
    }

    // MARK: Members

    /// Tries again while the refusal is one that ends by itself.
    private func whilePassing(_ act: () async throws -> Void) async throws -> String? {
        try await patience.wait {
            do {
                try await act()
                return .done(nil)
            } catch let error as EtcdError {
                // It was done before, and the answer was lost.
                if error.isService(.peerURLExist) { return .done(nil) }
                guard MembershipRefusal.isPassing(error.description) else { throw error }
                return .missing("the members are not connected for long enough yet")
            }
        }
    }

    private func promote(_ member: Blueprint.Member) async throws -> String? {
        try await patience.wait { () -> Patience.Look<String?> in
            guard let cluster = try await link.look(), let listed = cluster.member(at: member.peerURLs) else {
                return .missing("the progress of \(member.name) cannot be read")
            }
            if !listed.isLearner { return .done(nil) }
            guard let answer = listed.answer else { return .missing("\(member.name) does not answer yet") }
            let newest = cluster.members.compactMap(\.answer?.newest).max() ?? 0
            guard newest > 0, Promotion.isReady(applied: answer.applied, newest: newest) else { return .missing("\(member.name) catches up: \(share(answer.applied, of: newest))") }
            do { try await link.promote(listed.id, cluster) } catch let error as EtcdError {
                guard Promotion.isPassing(error.description) || MembershipRefusal.isPassing(error.description) else { throw error }
                return .missing("the leader does not take \(member.name) for ready yet")
            }
            return .done(nil)
        }
    }

    private func remove(_ id: MemberID, _ name: String, _ cluster: Findings.Cluster) async throws -> String? {
        _ = try await whilePassing {
            do { try await link.remove(id, cluster) } catch let error as EtcdError where error.isService(.memberNotFound) {}
        }
        // A member that is out ends by itself, and would be in the way of the next one in its place.
        guard let member = record.members.first(where: { $0.name == name }) ?? blueprint.member(name) else { return nil }
        let host = host(member)
        // Its machine may be gone for good.
        guard let runs = try? await host.runs() else { return "whether its process has ended cannot be told from here" }
        var fact: String?
        if runs {
            let start = ContinuousClock.now
            let hasEnded = try await patience.wait { () -> Patience.Look<Bool> in
                if try await !host.runs() { return .done(true) }
                return ContinuousClock.now - start > StepRunner.farewell ? .done(false) : .missing("\(name) has not ended yet")
            }
            if !hasEnded { fact = try await stop(member) }
        }
        try await host.cancelRestart()
        _ = try await host.clean(withData: false)
        return fact
    }

    /// A removed member hears of it from the others, and tells its clients.
    private static let farewell = Duration.seconds(5)

    private func handOver(to heir: Blueprint.Member) async throws -> String? {
        try await patience.wait { () -> Patience.Look<String?> in
            guard let cluster = try await link.look(), let leader = cluster.leader, let next = cluster.member(at: heir.peerURLs) else { return .missing("nobody leads") }
            if leader.id == next.id { return .done(nil) }
            // Refused while an election is on, or when the heir lags: the next look tells.
            do { try await link.handOver(from: leader, to: next.id) } catch is EtcdError {}
            return .missing("\(heir.name) does not lead yet")
        }
    }
}
