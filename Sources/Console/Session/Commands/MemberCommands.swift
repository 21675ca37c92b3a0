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
            try await changes(for: id).moveLeader(to: member)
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
        case .add(let new) where new.isOwnNode:
            return try await changes(for: id).addLearner(named: new.name).clientEndpoint
        case .add(let new): return try await changes(for: id).add(new).map(Format.hex)
        case .remove(let member): try await changes(for: id).remove(member)
        case .promote(let member): try await changes(for: id).promote(member)
        case .changePeerURLs(let member, let urls): try await changes(for: id).setPeerURLs(urls, of: member)
        case .compact(let revision):
            do { try await compact(id, revision) } catch let error as EtcdError where error.isService(.compacted) {
                return "it was compacted that far before"
            }
            await monitor.lookNow()
        case .defragment(let member, _): return try await defragment(member, id)
        case .disarm(let kind):
            // The client may still be connected to a member that was just removed for its data.
            let options = CallOptions(endpoint: monitor.endpoint(besides: .none))
            let alarms = try await client.alarms(options: options).filter { $0.kind.name == kind }
            for alarm in alarms {
                try await commands.write(id, { _ = try await client.disarm(alarm, options: options) }) {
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

    private func changes(for id: RequestID) -> MemberChanges {
        MemberChanges(context: context, growth: faults.growth, board: faults.board, request: id)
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
            try? await client.status(of: endpoint).dbSizeBytes
        }
        let before = await size()
        monitor.excuse(member, seconds: Self.longLimit.nanoseconds / 1_000_000_000)
        defer { monitor.excuse(member, seconds: 5) }
        try await commands.write(
            id, { try await client.defragment(endpoint, options: CallOptions(timeout: Self.longLimit)) }
        ) {
            let size = try await client.status(of: endpoint).dbSizeBytes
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
        let timeout: TimeSpan = client.configuration.timeout(usually: Self.checksumLimit)
        let found = try await MemberHashes.fetch(from: voters, client, timeout: timeout)
        monitor.observer.send(.hashes(found.hashes, found.revision))
        let checksums = found.hashes.sorted { $0.key < $1.key }.map { member, hash in
            HistoryComparison.Checksum(member: member, hash: hash.hash, compactRevision: hash.compactRevision)
        }
        return HistoryComparison(revision: found.revision, checksums: checksums)
    }
}
