import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem

/// The commands of the Members screen: changes of the membership, compaction, and the members' files.
struct MemberCommands: SessionPart {
    let context: SessionContext
    let faults: FaultCommands

    /// Compacting a long history and rewriting a large file take long. After this limit, the servers continue without
    /// the console.
    private static let longLimit = TimeSpan.seconds(3_600)
    private static let checksumLimit = TimeSpan.seconds(120)
    private static let progressNanoseconds: Int64 = 200_000_000

    func perform(_ command: MemberCommand) {
        switch command.act {
        case .saveSnapshot(let member, _, let path): saveSnapshot(command.request, of: member, to: path)
        case .stopSnapshot:
            commands.cancel(.snapshot)
            commands.runNow(command.request) { .succeeded() }
        // These lose data. The others are repairs, which must not wait for a read.
        case .remove, .compact: change(command.request) { $0.outcome = try await carryOut(command) }
        default: commands.run(command.request) { try await carryOut(command) }
        }
    }

    func moveLeader(_ id: RequestID, to member: MemberID) {
        commands.run(id) {
            defer { monitor.refresh() }
            mailbox.publish(.event(.transferRequested(from: monitor.leaderName(), to: monitor.name(of: member))))
            guard let endpoint = monitor.leaderEndpoint() else { return .failed("no leader is known to ask") }
            try await commands.write(id) {
                try await client.moveLeader(to: member, options: CallOptions(endpoint: endpoint))
            } found: {
                try await client.status().leader == member ? .done(()) : .unchanged
            }
            await monitor.lookNow()
            return .succeeded("\(monitor.name(of: member)) leads")
        }
    }

    private func carryOut(_ command: MemberCommand) async throws -> CommandOutcome {
        do {
            let detail = try await result(of: command.act, command.request)
            return .succeeded(detail)
        } catch {
            monitor.refresh()
            throw error
        }
    }

    /// Carries out the command, and sends the changed state to the screen before the answer.
    private func result(of act: MemberAct, _ id: RequestID) async throws -> String? {
        switch act {
        case .add(let new) where new.isOwnNode: return try await addNode(named: new.name, id)
        case .add(let new):
            func isNew(_ member: Member) -> Bool { Set(member.peerURLs) == Set(new.peerURLs) }
            let list = try await changeMembers(id) {
                try await client.addMember(peerURLs: new.peerURLs, isLearner: new.isLearner).1
            } isDone: {
                $0.contains(where: isNew)
            }
            let added = list.members.first(where: isNew)?.id
            // It has to be started, and to get all the data.
            if let added { monitor.excuse(added, seconds: 600) }
            return added.map(Format.hex)
        case .remove(let member):
            // Its endpoint stays among those that were given.
            monitor.excuse(member, seconds: 365 * 86_400)
            // A member that removes itself may end before its answer is sent.
            let options = CallOptions(endpoint: monitor.endpoint(besides: member))
            do {
                try await changeMembers(id) {
                    try await client.removeMember(member, options: options)
                } isDone: {
                    !$0.contains { $0.id == member }
                }
            } catch {
                monitor.excuse(member, seconds: 0)
                throw error
            }
            try await faults.growth?.remove(member)
            await faults.board?.nodesHaveChanged()
        case .promote(let member):
            // A follower of etcd forwards the request without its user, so it fails with authentication on.
            let leader: MemberState? = monitor.cluster.leader.flatMap { $0.isUp ? $0 : nil }
            let options = CallOptions(endpoint: leader.flatMap { monitor.endpoint(of: $0.id) })
            try await changeMembers(id) {
                try await client.promoteMember(member, options: options)
            } isDone: {
                $0.contains { $0.id == member && !$0.isLearner }
            }
        case .changePeerURLs(let member, let urls):
            try await changeMembers(id) {
                try await client.updateMember(member, peerURLs: urls)
            } isDone: {
                $0.contains { $0.id == member && Set($0.peerURLs) == Set(urls) }
            }
        case .compact(let revision):
            do { try await compact(id, revision) } catch let error as EtcdError where error.isService(.compacted) {
                return "it was compacted that far before"
            }
            await monitor.lookNow()
        case .defragment(let member, _): return try await defragment(member, id)
        case .disarm(let kind):
            let alarms = try await client.alarms().filter { $0.kind.name == kind }
            for alarm in alarms {
                try await commands.write(id, { _ = try await client.disarm(alarm) }) {
                    try await client.alarms().contains(alarm) ? .unchanged : .done(())
                }
            }
            await monitor.lookNow()
            if alarms.isEmpty { return "the alarm had ended already" }
        case .compareHistories: mailbox.post(.members(.histories(try await compareHistories())))
        case .saveSnapshot, .stopSnapshot: preconditionFailure("\(act) has a task of its own")
        }
        return nil
    }

    /// Changes the list of members, and shows the new one on the screen.
    @discardableResult
    private func changeMembers(_ id: RequestID, _ change: () async throws -> MemberList, isDone: ([Member]) -> Bool)
        async throws -> MemberList
    {
        let list = try await commands.write(id, change) {
            let list = try await client.members()
            return isDone(list.members) ? .done(list) : .unchanged
        }
        monitor.observer.send(.members(list))
        return list
    }

    /// Adds a learner to the playground, and starts it.
    private func addNode(named name: String, _ id: RequestID) async throws -> String {
        guard let growth = faults.growth, let board = faults.board else {
            throw NodeHostError("only the console that started a playground can start its nodes")
        }
        var node = try await growth.reserve(name)
        let urls = [node.peerURL]
        let list = try await commands.write(id) {
            try await client.addMember(peerURLs: urls, isLearner: true).1
        } found: {
            let list = try await client.members()
            return list.members.contains { $0.peerURLs == urls } ? .done(list) : .unchanged
        }
        guard let added = list.members.first(where: { $0.peerURLs == urls }) else {
            throw NodeHostError("the cluster does not list \(name)")
        }
        node.id = added.id
        monitor.excuse(node.id, seconds: 600)
        // The observer must know the node's name before it lists the member.
        try await growth.adopt(node, members: list.members.map { ($0.id, $0.peerURLs) })
        monitor.observer.send(.members(list))
        await board.nodesHaveChanged()
        try await board.start(node.id)
        return node.clientEndpoint
    }

    private func compact(_ id: RequestID, _ revision: Revision) async throws {
        try await commands.write(
            id,
            { _ = try await client.compact(revision, isPhysical: true, options: CallOptions(timeout: Self.longLimit)) }
        ) {
            // A compaction keeps its own revision, but not the one before.
            let before = RangeQuery(.single(scope.prefix ?? Key([0])), revision: revision - 1)
            do { _ = try await client.range(before) } catch let error as EtcdError where error.isService(.compacted) {
                return .done(())
            }
            return .unchanged
        }
    }

    // MARK: Files

    private func defragment(_ member: MemberID, _ id: RequestID) async throws -> String? {
        guard let endpoint = monitor.endpoint(of: member) else {
            throw NodeHostError("there is no way to \(monitor.name(of: member)) from here")
        }
        func size() async -> Int64? {
            try? await client.status(of: endpoint, options: CallOptions(timeout: .seconds(5))).dbSizeBytes
        }
        let before = await size()
        monitor.excuse(member, seconds: Self.longLimit.nanoseconds / 1_000_000_000)
        defer { monitor.excuse(member, seconds: 5) }
        try await commands.write(
            id, { try await client.defragment(endpoint, options: CallOptions(timeout: Self.longLimit)) }
        ) {
            let size = try await client.status(of: endpoint, options: CallOptions(timeout: .seconds(5))).dbSizeBytes
            if let before, size < before { return .done(()) }
            return .hidden("its file has \(Format.bytes(Int(size))), as before")
        }
        let after = await size()
        await monitor.lookNow()
        guard let before, let after else { return nil }
        return "\(Format.bytes(Int(before))) → \(Format.bytes(Int(after)))"
    }

    private func saveSnapshot(_ id: RequestID, of member: MemberID, to path: String) {
        commands.run(id, in: .snapshot) {
            do {
                let detail = try await receiveSnapshot(id, of: member, to: Paths.expanded(path))
                return .succeeded(detail)
            } catch is CancellationError {
                return .failed("stopped: nothing was kept")
            }
        }
    }

    private func receiveSnapshot(_ id: RequestID, of member: MemberID, to path: String) async throws -> String {
        guard let endpoint = monitor.endpoint(of: member) else {
            throw NodeHostError("there is no way to \(monitor.name(of: member)) from here")
        }
        var reportedAt: Int64 = 0
        let size = try await SnapshotSave.run(client, of: endpoint, to: path, replaces: false, timeout: nil) {
            done, total in
            let now = Clock.monotonicNanoseconds()
            guard now - reportedAt >= Self.progressNanoseconds else { return }
            reportedAt = now
            self.mailbox.post(
                .members(.snapshot(id, doneBytes: Int64(clamping: done), totalBytes: Int64(clamping: total))))
        }
        return "saved \(Paths.abbreviated(path)), \(Format.bytes(Int(clamping: size))), checksum right"
    }

    // MARK: Contents

    private func compareHistories() async throws -> HistoryComparison {
        // A learner refuses the call.
        let learners = monitor.cluster.members.filter { $0.role == .learner }.map(\.id)
        let voters = monitor.reachable().filter { !learners.contains($0.key) }
        guard voters.count > 1 else { throw NodeHostError("fewer than two voters can be asked from here") }
        let found = try await MemberHashes.fetch(from: voters, client, timeout: Self.checksumLimit)
        monitor.observer.send(.hashes(found.hashes, found.revision))
        let checksums = found.hashes.sorted { $0.key < $1.key }.map { member, hash in
            HistoryComparison.Checksum(member: member, hash: hash.hash, compactRevision: hash.compactRevision)
        }
        return HistoryComparison(revision: found.revision, checksums: checksums)
    }
}
