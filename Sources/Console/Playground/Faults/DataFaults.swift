import Base
import Client
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSystem
import Server

/// Carries out the `DataFault`s of a `FaultBoard`, and keeps the snapshots and leases that they need later.
package actor DataFaults {
    /// Runs a return to earlier data, and passes its result on.
    package typealias Wrapper = @Sendable (@Sendable () async throws -> String) async throws -> String

    private static let author = "restore"
    private static let rivalValue = "quarterdeck-rival"

    nonisolated let data: PlaygroundData
    nonisolated var survey: PlaygroundNodes { data.survey }
    /// For snapshots. It is removed when the process ends.
    private var folder: String?
    /// The path of the snapshot to which `reset data` returns. nil: the playground began without data.
    private var start: Result<String?, NodeHostError> = .failure(
        NodeHostError("only `quarterdeck playground` keeps the data of its start, once it is ready"))
    /// nil: writes cannot bring them back.
    private var startingData: StartingData?
    private var savedSnapshot: String?
    /// By how much the last reset has raised the revision of its snapshot. The next one must get above that.
    private var resetBump: UInt64 = 0
    /// The member that has the alarm of `fill quota`. It may have been removed since.
    private var quotaMember: MemberID?
    private var rivals: [String: LeaseID] = [:]
    private var wrapper: Wrapper = { try await $0() }

    package init(_ data: PlaygroundData) { self.data = data }

    /// Lets a program of the playground stop before `reset data` and `restore snapshot`, and start after them.
    package func wrapReturns(in wrapper: @escaping Wrapper) { self.wrapper = wrapper }

    /// Ends the faults that a killed playground has left in a kept directory.
    package func endLeftovers() async throws {
        let left = LastingFaults.read(in: data.host.dataDirectory)
        guard left != LastingFaults() else { return }
        try await explaining {
            try await data.awaitLeader()
            if left.isQuotaFull { try await data.setQuota(isFull: false, of: left.quotaMember.map { MemberID($0) }) }
            try await data.expire(left.rivals.map { LeaseID($0) })
        }
        try note { $0 = LastingFaults() }
    }

    private func note(_ change: (inout LastingFaults) -> Void) throws {
        guard !data.host.isTemporary else { return }
        var faults = LastingFaults.read(in: data.host.dataDirectory)
        change(&faults)
        try faults.write(in: data.host.dataDirectory)
    }

    /// Keeps the present data for `reset data`. A failure is reported by that phrase.
    /// - Parameter snapshot: the file from which the nodes were restored. It is used if they refuse to send one.
    package func keepStart(snapshot: String?) async {
        do {
            try await data.survey.awaitAllFollowing()
            startingData = try? await StartingData(of: data)
            // The usual start does not wait for a snapshot.
            let isNew = data.host.isTemporary && snapshot == nil && startingData?.isEmpty == true
            let path = isNew ? nil : try place(of: "start.db")
            if let path { try await data.saveSnapshot(to: path) }
            start = .success(path)
        } catch {
            let hasOwnLogin = await lacksLogin()
            let reason =
                hasOwnLogin
                ? "\(PlaygroundData.unknownLogin). Run `\(CtlProgram.command) auth disable` as root, "
                    + "and start the playground again"
                : "\(error)"
            let failure = NodeHostError("the data are unchanged. No copy of them could be made at the start: \(reason)")
            start = snapshot.map { .success($0) } ?? .failure(failure)
        }
    }

    /// The errors of a snapshot have only a text, so another call that needs root finds the cause.
    private func lacksLogin() async -> Bool {
        do {
            _ = try await data.client.users(options: data.options(timeout: .seconds(1)))
            return false
        } catch {
            return (error as? EtcdError)?.lacksLogin == true
        }
    }

    private func place(of name: String) throws -> String {
        let host = data.host
        let known =
            try folder
            ?? (host.isTemporary ? host.dataDirectory.joined(path: "snapshots") : TemporaryDirectory.makeUntilExit())
        try Paths.makePrivateDirectory(known)
        folder = known
        return known.joined(path: name)
    }

    package func removeSnapshots() {
        if let folder = folder.take() { try? FileManager.default.removeItem(atPath: folder) }
    }

    // MARK: Faults

    /// Returns details for the person, or nil.
    func begin(_ fault: DataFault, on board: FaultBoard) async throws -> String? {
        try await explaining {
            switch fault {
            case .reset:
                let snapshot = try start.get()
                return try await wrapper { try await self.reset(to: snapshot, board) }
            case .restore:
                let snapshot = try savedSnapshot ?? start.get()
                return try await wrapper { try await self.restore(snapshot, board) }
            case .compaction:
                let data = try await calls(beside: board)
                let revision = try await data.advanceRevision(by: 3, on: Key(PlaygroundData.scratchKey))
                try await data.compact(revision)
                return "up to revision \(revision)"
            case .leaseExpiry(let word): return try await expireLeases(of: word, calls(beside: board))
            case .tokenExpiry: try await expireTokens(calls(beside: board))
            case .fullQuota: try await fillQuota(calls(beside: board))
            case .stolenLock(let name): try await steal(name, calls(beside: board))
            case .snapshot:
                try await refuseDataFaults(of: board)
                let path = try place(of: "saved.db")
                try await calls(beside: board).saveSnapshot(to: path)
                savedSnapshot = path
            case .resetPoint:
                try await refuseDataFaults(of: board)
                return try await setResetPoint(calls(beside: board))
            }
            return nil
        }
    }

    private func refuseDataFaults(of board: FaultBoard) async throws {
        guard await !board.active.contains(where: { $0.fault.kind == .data }) else {
            throw NodeHostError("the snapshot would keep a full quota or a stolen lock: heal that first")
        }
    }

    func end(_ fault: DataFault, on board: FaultBoard) async throws {
        try await explaining {
            let data = try await calls(beside: board)
            if fault == .fullQuota {
                try await data.setQuota(isFull: false, of: quotaMember)
                try note {
                    $0.isQuotaFull = false
                    $0.quotaMember = nil
                }
            }
            guard case .stolenLock(let name) = fault, let lease = rivals[name] else { return }
            try await data.expire([lease])
            rivals[name] = nil
            try note { $0.rivals.removeAll { $0 == lease.rawValue } }
        }
    }

    private func fillQuota(_ data: PlaygroundData) async throws {
        let alarm = data.quotaAlarm(of: nil)
        quotaMember = alarm.member
        // An alarm that is on already is not ours.
        if try await !data.alarms().contains(alarm) {
            try note {
                $0.isQuotaFull = true
                $0.quotaMember = alarm.member.rawValue
            }
        }
        try await data.setQuota(isFull: true, of: alarm.member)
    }

    /// Waits for a leader.
    private func calls(beside board: FaultBoard) async throws -> PlaygroundData {
        var data = data
        data.disturbed = Set(await board.active.flatMap(\.fault.nodes))
        try await data.awaitLeader(within: data.host.leaderTimeout)
        return data
    }

    private func explaining<Value>(_ work: () async throws -> Value) async throws -> Value {
        do {
            return try await work()
        } catch let error as EtcdError where error.lacksLogin {
            throw NodeHostError("\(PlaygroundData.unknownLogin): \(error)")
        }
    }

    // MARK: Leases, locks and tokens

    private func expireLeases(of word: String, _ data: PlaygroundData) async throws -> String {
        var leases = Set(try await data.leases()).subtracting(rivals.values)
        if word != ClientFault.everyProgram {
            let all = data.host.programs
            let owners = all.filter(ClientFault(rule: word, .reset).covers)
            guard !owners.isEmpty else { throw NodeHostError(ClientText.noMatch(for: word, among: all)) }
            guard !owners.contains(where: \.hasMoreLeases) else {
                throw NodeHostError("\(ClientText.safe(word)) has more leases than are listed: use expire leases")
            }
            leases.formIntersection(owners.flatMap(\.leases).map(\.id))
        }
        guard !leases.isEmpty else { throw NodeHostError(Self.noLease(of: word)) }
        try await data.expire(Array(leases))
        return Format.plural(Int64(leases.count), "lease")
    }

    private static func noLease(of word: String) -> String {
        guard word != ClientFault.everyProgram else { return "there is no lease now" }
        return "\(FaultText.programs(namedBy: word)) has no lease in its latest run: expire leases ends all of them"
    }

    /// The rival comes first, and the holder loses its lease last, so that no other candidate gets the lock.
    private func steal(_ name: String, _ data: PlaygroundData) async throws {
        func leased(_ range: KeyRange) async throws -> [KeyValue] {
            let found = try await data.acrossElections { try await data.client.range(RangeQuery(range), options: $0) }
            return found.kvs.filter { $0.lease != .none }.sorted { $0.createRevision > $1.createRevision }
        }
        let single = try await leased(.single(Key(name)))
        let candidates = KeyRange.prefix(Key(name + "/"))
        guard try await leased(candidates).count + single.count > 0 else {
            let text = ClientText.safe(name)
            throw NodeHostError("no program holds this lock: neither \(text) nor a key below \(text)/ has a lease")
        }
        let rival = try await data.addRival(at: Key(name), isQueue: single.isEmpty, value: Self.rivalValue)
        rivals[name] = rival.lease
        try note { $0.rivals.append(rival.lease.rawValue) }
        let queue = single.isEmpty ? try await leased(candidates) : single
        for pair in queue where pair.createRevision < rival.revision { try await data.revoke(pair.lease) }
        try await data.awaitApplied()
    }

    /// This counts as a change of the users, which `reset data` need not undo.
    private func expireTokens(_ data: PlaygroundData) async throws {
        let before = try? await StartingData.Frame(of: data)
        try await data.expireTokens()
        guard before != nil, before == startingData?.frame else { return }
        let after = try await StartingData.Frame(of: data)
        startingData?.frame = after
    }

    // MARK: Returning to earlier data

    /// After an error, `reset data` returns to the same data as before.
    private func setResetPoint(_ data: PlaygroundData) async throws -> String {
        let keys = try await StartingData(of: data)
        let path = try place(of: "start.db")
        try await data.saveSnapshot(to: path)
        start = .success(path)
        startingData = keys
        guard let keys else { return "they have leases or are large, so each reset restarts the nodes" }
        return Format.plural(Int64(keys.keyCount), "key")
    }

    private func reset(to snapshot: String?, _ board: FaultBoard) async throws -> String {
        // Requests that a fault has held back must not reach the next test.
        for case let fault? in await board.active.map(\.fault.clientFault) where fault.effect != .loseAnswer {
            await data.host.clients?.reset(coveredBy: fault)
        }
        await forgetFaults(of: board)
        do {
            try await board.healAll()
            try await data.survey.awaitAllFollowing()
            if let startingData, try await StartingData.Frame(of: data) == startingData.frame {
                try await startingData.writeBack(data)
                try note { $0 = LastingFaults() }
                return Format.plural(Int64(startingData.keyCount), "key")
            }
        } catch {
            // A new login, a removed member or a damaged node. New files undo all of these.
        }
        var snapshot: String? = snapshot
        if data.host.canBumpRevision {
            resetBump += RevisionBump.standard
            snapshot = try snapshot ?? emptySnapshot()
        }
        let detail = try await restore(snapshot, bump: resetBump, board)
        try await data.survey.awaitAllFollowing()
        do {
            try await data.endAlarms()
            // Clients may have written between the copy of the keys and the snapshot.
            try await startingData?.writeBack(data)
            try await data.awaitApplied()
            // The next reset need not restart the nodes again.
            let frame = try await StartingData.Frame(of: data)
            startingData?.frame = frame
        } catch let error as EtcdError where error.lacksLogin {
            // Only root can end the alarms of a snapshot that has its own users.
        }
        return detail
    }

    private func emptySnapshot() throws -> String {
        let path: String = try place(of: "empty.db")
        try SnapshotExport.saveEmpty(to: path)
        return path
    }

    private func restore(_ snapshot: String?, bump: UInt64 = 0, _ board: FaultBoard) async throws -> String {
        try await killAll(board)
        do {
            try await data.restore(from: snapshot, bump: bump) { @Sendable in
                guard let failure = await self.startAll(board) else { return }
                try await self.killAll(board)
                throw failure
            }
        } catch {
            _ = await startAll(board)
            throw error
        }
        try note { $0 = LastingFaults() }
        await forgetFaults(of: board)
        try await data.awaitLeader()
        return "the nodes have restarted, and the " + (bump > 0 ? "history is compacted" : "revision has gone back")
    }

    private func killAll(_ board: FaultBoard) async throws {
        for node in data.host.nodes.map(\.id) { try await board.keepDown(node, by: Self.author) }
    }

    /// Tries every node, and returns the first error.
    private func startAll(_ board: FaultBoard) async -> (any Error)? {
        do {
            try await data.forEach(data.host.nodes.map(\.id)) { try await board.restart($0) }
            return nil
        } catch {
            return error
        }
    }

    private func forgetFaults(of board: FaultBoard) async {
        rivals = [:]
        await board.forgetDataFaults()
        await board.nodesHaveChanged()
    }
}
