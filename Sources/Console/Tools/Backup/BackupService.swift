import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server
import Synchronization

/// What a person chose.
package struct BackupOptions: Sendable {
    package var fullEveryMilliseconds: Int64 = 86_400_000
    package var deltaEveryMilliseconds: Int64 = 10_000
    /// Write changes earlier when there are so many.
    package var deltaBytes = 4 << 20
    package var proveEveryMilliseconds: Int64? = 6 * 3_600_000
    package var retention = Retention()
    /// Where snapshots lie on their way; nil: see `WorkFolder`.
    package var workFolder: String?
    /// Where the console looks for how it goes.
    package var stateFolder = BackupState.standardFolder

    package init() {}
}

/// Backs a cluster up: once, or for as long as somebody wants it.
package final class BackupService: Sendable {
    private let link: ClusterLink
    private let target: OwnBackups
    private let coding: FileCoding
    private let options: BackupOptions
    private let log: BackupLog

    package init(_ link: ClusterLink, to target: any BackupTarget, coding: FileCoding, options: BackupOptions, log: BackupLog) {
        (self.link, self.coding, self.options, self.log) = (link, coding, options, log)
        self.target = OwnBackups(on: target, log: log)
    }

    package struct Result: Sendable {
        package var name: BackupName
        package var note: BackupNote
        package var deleted: Int
    }

    private func findStart(repairs: Bool) async throws -> Resumption {
        try await BlockingWork.run { [target] _ in try target.prepare() }
        let location: ClusterFingerprint = try await link.client.location()
        let source = BackupSource(name: link.name, addresses: location.addresses, machine: link.machine)
        target.setCluster(location.cluster, source)
        if coding.key == nil { try await BlockingWork.run { [target] in try target.refuseSealedPredecessor($0) } }
        var start = try await Resumption.find(link, target, coding, repairs: repairs, log: log)
        while target.isForeign(start.timeline) { start.timeline.start = start.timeline.start.later(by: .seconds(1)) }
        return start
    }

    private func makeBoard(from start: Resumption, isRunning: Bool) -> BackupBoard {
        let board = BackupBoard(
            cluster: start.timeline.cluster, addresses: target.addresses, target: target.title,
            isRunning: isRunning, folder: options.stateFolder)
        if start.full == nil { board.begin(start.timeline) }
        return board
    }

    // MARK: Once

    package func once(progress: @escaping @Sendable (String) -> Void) async throws -> Result {
        let start = try await findStart(repairs: false)
        let board = makeBoard(from: start, isRunning: false)
        let full = FullBackup(link: link, target: target, coding: coding, work: try WorkFolder(in: options.workFolder))
        do {
            let made = try await full.make(start.timeline, atLeast: start.next - 1, progress: progress)
            BackupService.tell(board, made, nil)
            progress("proving")
            var result = Result(name: made.name, note: made.note, deleted: 0)
            let proof = try await full.prove(made)
            result.note.proof = proof
            BackupService.tell(board, made, proof)
            board.note()
            result.deleted = try await prune(start.timeline.cluster)
            return result
        } catch {
            if !(error is CancellationError) {
                board.failed("full", "\(error)")
                board.note()
            }
            throw error
        }
    }

    private static func tell(_ board: BackupBoard, _ made: FullBackup.Made, _ proof: BackupNote.Proof?) {
        board.update { figures in
            if proof == nil { figures.writtenBytes += made.note.storedBytes }
            guard figures.describes(made.name.timeline) else { return }
            figures.state.source = made.source
            figures.state.full = BackupState.Full(
                at: Moment(milliseconds: Int64(made.note.takenAt.timeIntervalSince1970 * 1_000)), revision: Revision(made.note.revision), bytes: made.note.storedBytes,
                proof: proof?.result,
                reason: proof?.reason)
        }
    }

    private func prune(_ cluster: UInt64) async throws -> Int {
        guard options.retention.isOn else { return 0 }
        let (target, retention) = (target, options.retention)
        return try await BlockingWork.run { stop in
            let names = try retention.excess(on: target, cluster: cluster, at: Clock.now(), stop)
            for name in names { try target.delete(name, stop) }
            return names.count
        }
    }

    // MARK: For ever

    /// Until the task is cancelled. Then what was heard is still written, if the target takes it soon.
    /// - Parameter serve: is given the board, and runs beside: for metrics.
    package func run(serve: @escaping @Sendable (BackupBoard) async throws -> Void = { _ in }) async throws {
        var patience = Patience(), start: Resumption?
        // At the boot of a machine neither the cluster nor the target need be there.
        while start == nil {
            do {
                start = try await findStart(repairs: true)
            } catch let failure as BrokenFile { throw failure } catch {
                try Task.checkCancellation()
                let pause = patience.next()
                log.warning("the backup cannot begin: \(error); next try in \(pause.components.seconds) s")
                try await Task.sleep(for: pause)
            }
        }
        let begin = start!, now = Clock.now()
        if begin.full != nil {
            log.info(
                "goes on behind revision \(begin.next - 1) of \(Format.age(now.since(begin.quietAt))) ago: what happened since is fetched from the history of the cluster")
        } else {
            log.info("begins with a full backup, timeline \(begin.timeline)")
        }

        let board = makeBoard(from: begin, isRunning: true)
        board.update { $0.state.fullEveryMilliseconds = options.fullEveryMilliseconds }
        let shared = SharedSchedule(try await schedule(after: begin, at: now))
        let draft = DeltaDraft(begin.timeline, from: begin.next, quietAt: begin.quietAt)
        let follower = Follower(link, draft, floor: begin.next - 1, log: log) { timeline in
            if let timeline { board.begin(timeline) }
            shared.update { $0.needsFull() }
        }
        let writer = DeltaWriter(follower, link, target, coding, bytes: options.deltaBytes, board, log: log)
        let work = try WorkFolder(in: options.workFolder)
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { await follower.run() }
                group.addTask { await writer.run(every: .milliseconds(self.options.deltaEveryMilliseconds)) }
                group.addTask { await self.work(shared, follower, board, work) }
                group.addTask { await self.report(follower, board) }
                group.addTask { try await serve(board) }
                // Only an error ends this, or the end of the task.
                try await group.waitForAll()
            }
        } catch {
            await end(follower, writer, board)
            if !Task.isCancelled { throw error }
            return
        }
        await end(follower, writer, board)
    }

    /// Extra backups do not put off the regular one. A note that cannot be read only causes a further backup.
    private func schedule(after start: Resumption, at now: Moment) async throws -> BackupSchedule {
        let (regular, accounts): (Moment?, AccountsVersion?) = try await BlockingWork.run { [target] stop in
            guard let full = start.full else { return (nil, nil) }
            func note(_ name: BackupName) -> BackupNote? { try? BackupNote.read(name, from: target, stop) }
            let line = Catalogue(names: (try? target.list(stop)) ?? []).lines.first { $0.timeline == full.timeline }
            return ((line?.fulls.last { note($0)?.isExtra != true } ?? full).at, note(full)?.accounts)
        }
        return BackupSchedule(
            fullEveryMilliseconds: options.fullEveryMilliseconds,
            proveEveryMilliseconds: options.proveEveryMilliseconds, lastFull: regular, savedAccounts: accounts,
            now: max(now, start.full?.at.later(by: .milliseconds(1)) ?? now))
    }

    /// Nothing that was heard is lost even without this: the next run fetches it again.
    private func end(_ follower: Follower, _ writer: DeltaWriter, _ board: BackupBoard) async {
        await ignoringCancellation { [log] in
            await race {
                await follower.confirm()
            } against: {
                try? await Task.sleep(for: .seconds(1))
            }
            await race {
                do {
                    try await writer.flush()
                } catch {
                    log.warning("the last changes were not written: the next run fetches them")
                }
            } against: {
                try? await Task.sleep(for: .seconds(5))
            }
        }
        board.update { $0.state.isRunning = false }
        board.note()
    }

    private func work(_ schedule: SharedSchedule, _ follower: Follower, _ board: BackupBoard, _ folder: WorkFolder) async {
        let full = FullBackup(link: link, target: target, coding: coding, work: folder)
        while !Task.isCancelled {
            let (now, accounts) = (Clock.now(), try? follower.accounts?.get())
            if let task = schedule.update({ $0.due(at: now, accounts: accounts) }) {
                do {
                    switch task {
                    case .full: try await makeFull(task, full, follower, schedule, board)
                    case .fullForAccounts:
                        guard try await follower.hasSameHistory() else { break }
                        log.info("users or roles have changed: a full backup saves them")
                        try await makeFull(task, full, follower, schedule, board)
                    case .proveDeltas: try await proveDeltas(full, follower, board)
                    }
                    if task == .proveDeltas { schedule.update { $0.done(task, at: Clock.now()) } }
                    board.succeeded("full")
                } catch {
                    guard !Task.isCancelled else { return }
                    let pause = schedule.update { $0.failed(at: Clock.now()) }
                    let name: String = task == .proveDeltas ? "the proof" : "the full backup"
                    let wait: String = Format.age(milliseconds: pause)
                    log.error("\(name) failed: \(error); next try in \(wait)")
                    board.failed("full", "\(error)")
                }
                board.note()
            }
            try? await Task.sleep(for: .milliseconds(500))
        }
    }

    private func makeFull(
        _ task: BackupSchedule.Work, _ full: FullBackup, _ follower: Follower, _ schedule: SharedSchedule,
        _ board: BackupBoard
    ) async throws {
        let began: Moment = Clock.now()
        let isExtra: Bool = task == .fullForAccounts
        let made = try await full.make(follower.timeline, atLeast: follower.floor, isExtra: isExtra) { _ in }
        // A gap that came meanwhile needs another one.
        if follower.timeline == made.name.timeline, follower.floor <= made.name.revision {
            schedule.update {
                $0.done(task, at: Clock.now())
                $0.saved(made.note.accounts, by: task, began: began, at: Clock.now())
            }
        }
        BackupService.tell(board, made, nil)
        board.note()
        let proof = try await full.prove(made)
        BackupService.tell(board, made, proof)
        let size = Format.bytes(Int(made.note.storedBytes))
        switch proof.result {
        case .proven: log.info("full backup at revision \(made.name.revision), \(size): proven")
        case .notCompared: log.warning("full backup at revision \(made.name.revision), \(size): restored, but not compared: \(proof.reason ?? "")")
        case .failed: log.error("full backup at revision \(made.name.revision), \(size): FAILED its proof: \(proof.reason ?? "")")
        }
        guard proof.result != .failed else { return }
        let deleted = try await prune(made.name.timeline.cluster)
        if deleted > 0 { log.info("\(Format.plural(Int64(deleted), "old file")) deleted") }
    }

    private func proveDeltas(_ full: FullBackup, _ follower: Follower, _ board: BackupBoard) async throws {
        guard let proof = try await full.proveDeltas(follower.timeline.cluster) else { return }
        board.update { ($0.state.deltasProof, $0.state.deltasProvenAt) = (proof.result, Clock.now()) }
        switch proof.result {
        case .proven: log.info("the deltas are proven")
        case .notCompared: log.warning("the deltas were restored, but not compared: \(proof.reason ?? "")")
        case .failed: log.error("the deltas FAILED their proof: \(proof.reason ?? "")")
        }
    }

    private func report(_ follower: Follower, _ board: BackupBoard) async {
        while !Task.isCancelled {
            if let silence = follower.silence { if board.now.failing["cluster"] == nil { board.failed("cluster", silence) } } else { board.succeeded("cluster") }
            if case .failure(let refusal)? = follower.accounts {
                let reason: String = "users and roles cannot be read: \(refusal.reason)"
                if board.now.failing["accounts"] == nil {
                    log.error("\(reason). A restore refuses the changes from now on, unless it has --old-accounts")
                    board.failed("accounts", reason)
                }
            } else {
                board.succeeded("accounts")
            }
            board.update { figures in
                figures.waitingBytes = follower.bytes
                let reach = follower.reach
                // All that was heard of is there: quiet times are backed up, too.
                if follower.isEmpty, let changes = figures.state.changes ?? figures.state.full.map({ BackupState.Reach(revision: $0.revision, at: $0.at) }),
                    changes.revision.rawValue >= reach.next - 1
                {
                    figures.state.changes = BackupState.Reach(revision: changes.revision, at: max(changes.at, reach.at))
                }
            }
            board.note()
            try? await Task.sleep(for: .seconds(5))
        }
    }
}

/// The schedule of several tasks.
private final class SharedSchedule: Sendable {
    private let schedule: Mutex<BackupSchedule>
    init(_ schedule: BackupSchedule) { self.schedule = Mutex(schedule) }
    func update<Value: Sendable>(_ change: @Sendable (inout BackupSchedule) -> Value) -> Value {
        schedule.withLock { change(&$0) }
    }
}
