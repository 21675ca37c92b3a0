import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Raft
import Replica
import Server
import Store

/// The keys, leases and users in the files of a member that may be damaged. It only reads those files. See DESIGN.md.
///
/// Confined to one thread.
package final class Rescue {
    package private(set) var report: RescueReport
    private let tables: RescuedTables
    private let snapshot: StoreSnapshot

    /// Takes about as long as reading the files three times.
    /// - Parameter scratchFolder: takes a file without a name if the log adds more than some megabytes.
    /// - Throws: a file cannot be opened, or nothing is left in the files.
    package init(
        _ directory: MemberDirectory, scratchFolder: String, progress: @escaping (SnapshotProgress) -> Void = { _ in }
    ) throws {
        let plan = try Self.plan(directory, scratchFolder: scratchFolder, Meter(progress))
        let trial = try Trial.best(of: plan)
        let replay = trial.replay
        tables = replay.tables
        report = try RescueReport(directory, plan, trial)
        if report.authentication == .lost {
            let password: String = Hexadecimal.text((0..<16).map { _ in UInt8.random(in: 0...255) })
            try replay.replaceRoot(password: password)
            report.rootPassword = password
        }
        try replay.compact()
        var store = replay.store
        if trial.endsBeforeRecords {
            for id in trial.later
            where id == trial.later.lowerBound || plan.scan[id - 1].position != plan.scan[id].position {
                tables.append(id)
            }
            try report.noteLaterRecords(after: store.revision, in: tables, plan.newest)
            store = try KeyValueStore.load(from: tables)
        }
        guard !tables.ids.isEmpty || report.notice.isComplete else {
            throw SnapshotError("no key is left in these files. \(report.notice.problems.joined(separator: " "))")
        }
        snapshot = store.snapshot()
        report.count(in: store)
        var doubtful = 0
        report.absentDoubtfulKeys = try forEachDoubtfulKey { _ in doubtful += 1 }
        report.notice.doubtfulKeyCount = doubtful
    }

    /// A follower may have a database from its leader beside its own. The one that reaches furthest counts.
    private static func plan(_ directory: MemberDirectory, scratchFolder: String, _ meter: Meter) throws -> RescuePlan {
        let log = try SalvagedLog.read(directory, meter)
        func plan(_ scan: DatabaseScan) -> RescuePlan {
            RescuePlan(scan, log, directory.engine, scratchFolder: scratchFolder, meter)
        }
        func rank(_ plan: RescuePlan) -> (Int, Revision, LogIndex) {
            let isUsable = plan.isNewestSound && log.last > .zero && log.continues(plan.newest.applied.index)
            return (isUsable ? 1 : 0, plan.scan.records.last?.position.revision ?? .zero, plan.newest.applied.index)
        }
        var best: RescuePlan?
        for path in directory.databases {
            let file = try SourceFile(path)
            let pages: any PageFormat = directory.engine == .etcd ? BoltPages(file) : LMDBPages(file)
            let next = plan(DatabaseScan(pages, meter))
            if best.map({ rank(next) > rank($0) }) ?? true { best = next }
        }
        return best ?? plan(DatabaseScan())
    }

    /// Writes a snapshot that etcdutl restores into an empty file.
    package func save(into path: String, progress: (SnapshotProgress) -> Void = { _ in }) throws {
        // A restore replaces the members and the position, but etcd 3.6 wants to find a term.
        try tables.commit(ReplicaState.bootstrap([], applied: LogPosition(index: LogIndex(1), term: Term(1))))
        tables.step = "writing"
        try SnapshotExport.save(tables, into: path, progress: progress)
    }

    /// For the console. The rescue must not be used afterwards.
    package func takeKeys() -> SnapshotKeys {
        tables.step = nil
        return SnapshotKeys(snapshot, tables: tables, sizeBytes: tables.scan.pages?.file.size ?? 0)
    }

    /// First those that the result has, in order. Then those that it lacks, in order.
    /// - Returns: the number of the latter.
    @discardableResult
    package func forEachDoubtfulKey(_ body: ([UInt8]) throws -> Void) throws -> Int {
        let doubts = report.notice.doubts
        guard !doubts.isEmpty else { return 0 }
        var absent = doubts.keys
        var request = RangeRequest(key: [0], rangeEnd: [0], limit: 10_000, keysOnly: true)
        while case let page = try snapshot.range(request, reader: tables).kvs.keyValues, let last = page.last {
            for stored in page where doubts.contains(stored.key, changedAt: stored.modRevision) {
                absent.remove(stored.key)
                try body(stored.key)
            }
            request.key = last.key + [0]
        }
        for key in absent.sorted(by: { compareBytes($0, $1) < 0 }) { try body(key) }
        return absent.count
    }

    /// The reason not to restore a member's database by itself: its log has later changes of keys.
    package static func objection(toRestoring path: String) -> String? {
        guard !SnapshotStatus.hasHash(path), let directory = try? MemberDirectory(path), directory.logDirectory != nil,
            let own = try? SnapshotSummary.read(path).revision,
            let whole = try? Rescue(directory, scratchFolder: temporaryFolder()).report.notice.revision, whole > own
        else { return nil }
        return "\(path) is behind the member's log: it ends at revision \(own), and the log at \(whole). "
            + "`quarterdeck snapshot rescue \(ShellText.word(path)) FILE` saves both as a snapshot: restore that. "
            + "To restore the database without these writes, copy it out of the directory first"
    }
}
