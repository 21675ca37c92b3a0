import Client
import QuarterdeckConnections
import QuarterdeckModel
import Store
import Synchronization

/// Brings what the follower heard to the target, again and again until it is there. Nothing is taken out of the follower before what was taken is written.
actor DeltaWriter {
    /// So many files become one: a day of them would take long to list and to fetch.
    private static let mergeCount = 60
    private static let mergeBytes = 16 << 20
    /// Whoever restores may have planned with the parts.
    private static let graceSeconds = 600
    /// More leases than this are not asked for at once.
    private static let leaseLimit = 5_000

    private let follower: Follower
    private let link: ClusterLink
    private let target: any BackupTarget
    private let coding: FileCoding
    private let board: BackupBoard
    private let log: BackupLog
    private let bytes: Int
    private var pending: Delta?
    private var isWriting = false
    /// Files of the last minutes, with their content.
    private var parts: [(name: BackupName, content: [UInt8])] = []
    /// That are in a merged one, too, and since when.
    private var old: [(names: [String], at: ContinuousClock.Instant)] = []
    private var granted: [Int64: Int64] = [:]

    init(_ follower: Follower, _ link: ClusterLink, _ target: any BackupTarget, _ coding: FileCoding, bytes: Int, _ board: BackupBoard, log: BackupLog) {
        (self.follower, self.link, self.target, self.coding, self.bytes, self.board, self.log) = (follower, link, target, coding, bytes, board, log)
    }

    /// Until the task is cancelled.
    func run(every interval: Duration) async {
        var patience = Patience(), failingSince: Moment?
        while !Task.isCancelled {
            let due = ContinuousClock.now + interval
            while ContinuousClock.now < due, follower.confirmedBytes < bytes, !Task.isCancelled {
                try? await Task.sleep(for: min(interval, .milliseconds(250)))
            }
            while !Task.isCancelled {
                do {
                    try await flush()
                    if let since = failingSince { log.info("the target takes changes again after \(Format.age(Clock.now().since(since))); all that waited is there") }
                    failingSince = nil
                    patience.reset()
                    board.succeeded("changes")
                    break
                } catch {
                    guard !Task.isCancelled else { return }
                    let pause = patience.next()
                    if failingSince == nil { log.warning("changes cannot be written: \(error); they wait, and it is tried again") }
                    failingSince = failingSince ?? Clock.now()
                    board.failed("changes", "\(error)")
                    try? await Task.sleep(for: pause)
                }
            }
        }
    }

    /// Writes everything that there is now.
    func flush() async throws {
        // A flush at the end may meet one that is under way.
        while isWriting { try await Task.sleep(for: .milliseconds(20)) }
        isWriting = true
        defer { isWriting = false }
        await deleteOld()
        let goal = follower.reach.next, timeline = follower.timeline
        while true {
            if pending == nil {
                pending = follower.take(bytes: bytes)
                if let delta = pending { pending!.leases = await leases(of: delta) }
            }
            guard let delta = pending else { return }
            let name = BackupName(delta.timeline, .delta(from: delta.from, through: delta.through), at: delta.arrivals.last!.at, isSealed: coding.key != nil)
            let content = delta.encoded
            let stored = try await put(name, [content])
            pending = nil
            board.update { figures in
                figures.writtenBytes += stored.bytes
                guard figures.describes(delta.timeline) else { return }
                figures.state.changes = BackupState.Reach(revision: Revision(delta.through), at: max(delta.until, name.at))
            }
            if let last = parts.last?.name, last.timeline != name.timeline || last.through + 1 != delta.from { parts = [] }
            parts.append((name, content))
            if parts.count >= DeltaWriter.mergeCount || parts.reduce(0, { $0 + $1.content.count }) >= DeltaWriter.mergeBytes { await merge() }
            // What came meanwhile has its own time, unless it is much.
            if delta.timeline == timeline, delta.through >= goal - 1, follower.confirmedBytes < bytes { return }
        }
    }

    private func put(_ name: BackupName, _ contents: [[UInt8]]) async throws -> FileCoding.Stored {
        let (coding, target) = (coding, target)
        return try await BlockingWork.run { stop in try coding.put(name, on: target, stop) { sink in for content in contents { try sink.write(content) } } }
    }

    /// One file in the place of the last ones. If it fails they stay as they are.
    private func merge() async {
        defer { parts = [] }
        guard parts.count > 1, let first = parts.first?.name, let last = parts.last?.name else { return }
        let name = BackupName(last.timeline, .delta(from: first.revision, through: last.through), at: last.at, isSealed: last.isSealed)
        do {
            _ = try await put(name, parts.map(\.content))
            // The parts may go only if the target gives the merged file back whole.
            let (coding, target) = (coding, target)
            try await BlockingWork.run { stop in
                _ = try coding.get(name, from: target, stop, into: Delta.Reader(name) { _ in })
            }
            old.append((parts.map(\.name.description), .now))
        } catch { log.info("\(parts.count) deltas stay as they are instead of becoming one: \(error)") }
    }

    /// Those that stay for whatever reason are deleted by the next run.
    private func deleteOld() async {
        guard let first = old.first, ContinuousClock.now - first.at > .seconds(DeltaWriter.graceSeconds) else { return }
        old.removeFirst()
        let target = target
        try? await BlockingWork.run { stop in for name in first.names { try target.delete(name, stop) } }
    }

    /// A lease is not in the history. What is not asked for now will be gone with it.
    private func leases(of delta: Delta) async -> [LeaseRecord] {
        let wanted = Set(delta.arrivals.flatMap { $0.changes.map(\.lease) }).subtracting([0]).sorted()
        if granted.count > 20 * DeltaWriter.leaseLimit { granted = [:] }
        let unknown = wanted.filter { granted[$0] == nil }.prefix(DeltaWriter.leaseLimit), client = link.client
        await withTaskGroup(of: (Int64, Int64)?.self) { group in
            for (place, id) in unknown.enumerated() {
                // A few at a time.
                if place >= 16, let answer = await group.next(), let (id, seconds) = answer { granted[id] = seconds }
                group.addTask { (try? await client.lease(LeaseID(id))).flatMap { $0.grantedSeconds > 0 ? (id, $0.grantedSeconds) : nil } }
            }
            for await case let (id, seconds)? in group { granted[id] = seconds }
        }
        return wanted.compactMap { id in granted[id].map { LeaseRecord(id: LeaseID(id), grantedTTLSeconds: $0) } }
    }
}

extension BackupName {
    /// The last revision that it has.
    package var through: Int64 {
        switch content {
        case .full(let revision): revision
        case .delta(_, let through): through
        }
    }
}
