import Base
import Foundation
import LMDBBackend
import Log
import PosixDisk
import QuarterdeckAuth
import QuarterdeckBoltFile
import QuarterdeckPlatform
import Raft
import Replica
import Store
import Testing

@testable import QuarterdeckRescue
@testable import Server

/// The directory that a member leaves when it is killed: the last entries are only in its log.
final class StoppedMember {
    let root = NSTemporaryDirectory() + "rescue-" + UUID().uuidString
    let engine: MemberDirectory.Engine
    /// The database after each of its commits. Those of etcd do not have loose pages.
    private(set) var commits: [[UInt8]] = []

    var directory: String { root + "/data" }
    var database: String { directory + (engine == .etcd ? "/member/snap/db" : "/member/store/0000000000000001.lmdb") }
    var segment: String {
        directory + (engine == .etcd ? "/member/wal/0-0.wal" : "/member/log/wal-0000000000000001.log")
    }

    /// - Parameters:
    ///   - logStart: the entries up to this one are no longer in the log.
    ///   - unapplied: the number of entries that the database lacks.
    ///   - replaced: follow the last entry of the database in term 1, and are then overwritten in term 2.
    init(
        _ engine: MemberDirectory.Engine, _ commands: [Command], logStart: Int = 0, unapplied: Int = 20,
        voters: UInt64 = 1, replaced: [Command] = []
    ) throws {
        self.engine = engine
        for path in [database, segment] {
            try FileManager.default.createDirectory(atPath: path.parentFolder, withIntermediateDirectories: true)
        }
        let members = (1...voters).map { Member(id: MemberID($0), name: "n\($0)", peerURLs: ["http://n\($0):2380"]) }
        let applied = commands.count - unapplied
        func entry(_ index: Int, _ command: Command, term: UInt64) -> Entry {
            Entry(
                index: LogIndex(UInt64(index)), term: Term(term), kind: .command, proposedAt: .unknown,
                payload: command.encoded())
        }
        let founding = Entry(
            index: LogIndex(1), term: Term(1), kind: .configuration, proposedAt: .unknown,
            payload: Configuration(voters: members.map(\.id)).bootstrapPayload(context: []))
        let entries = [founding] + commands.enumerated().map { entry($0 + 2, $1, term: $0 < applied ? 1 : 2) }
        let stale = replaced.enumerated().map { entry(applied + 2 + $0, $1, term: 1) }
        try writeDatabase(entries[...applied], members)
        let batches = [Array(entries[logStart...applied]) + stale, Array(entries[(applied + 1)...])]
        if engine == .etcd {
            try write(Self.etcdSegment(batches.flatMap(\.self), commit: UInt64(applied + 1)), to: segment)
        } else {
            let start = logStart == 0 ? .zero : LogPosition(index: LogIndex(UInt64(logStart)), term: Term(1))
            let log = try WriteAheadLog.create(
                directory: segment.parentFolder, disk: PosixDisk(),
                identity: LogIdentity(cluster: ClusterID(7), member: MemberID(1)),
                options: LogOptions(segmentSizeBytes: 512 << 10), hardState: HardState(term: Term(2)), start: start)
            defer { log.close() }
            for batch in batches where !batch.isEmpty {
                log.append(PersistBatch(ticket: PersistTicket(0), entries: batch))
                try log.sync()
            }
        }
    }

    deinit { try? FileManager.default.removeItem(atPath: root) }

    func read(_ path: String) throws -> [UInt8] { [UInt8](try Data(contentsOf: URL(fileURLWithPath: path))) }
    func write(_ bytes: [UInt8], to path: String) throws { try Data(bytes).write(to: URL(fileURLWithPath: path)) }

    func edit(_ path: String, _ change: (inout [UInt8]) throws -> Void) throws {
        var bytes = try read(path)
        try change(&bytes)
        try write(bytes, to: path)
    }

    /// Flips a bit in each occurrence of the text.
    func damage(_ text: String, in path: String) throws {
        try edit(path) { bytes in
            let data = Data(bytes)
            var from = 0
            while let place = data.range(of: Data(text.utf8), in: from..<data.count) {
                bytes[place.lowerBound + 1] ^= 1
                from = place.upperBound
            }
            try #require(from > 0, "\(text) is not in \(path)")
        }
    }

    /// Overwrites the pages of the database in which this value begins.
    func wipePages(with value: [UInt8]) throws {
        try edit(database) { bytes in
            while let place = Data(bytes).range(of: Data(value))?.lowerBound {
                let page = place / 4_096 * 4_096
                bytes.replaceSubrange(page..<page + 4_096, with: repeatElement(0, count: 4_096))
            }
        }
    }

    func wipeBranchPages() throws {
        // Both formats mark a branch page with the flags 1.
        let flagsOffset = engine == .etcd ? 8 : 10
        try edit(database) { bytes in
            for page in stride(from: 8_192, to: bytes.count, by: 4_096) where bytes[page + flagsOffset] == 1 {
                bytes.replaceSubrange(page..<page + 4_096, with: repeatElement(0, count: 4_096))
            }
        }
    }

    struct Result {
        var report: RescueReport
        /// As the saved snapshot has them.
        var keys: Workload.Keys
        var doubtful: Set<[UInt8]>
    }

    func rescue() throws -> Result {
        let rescue = try Rescue(MemberDirectory(directory), scratchFolder: root)
        let path = root + "/rescued.db"
        try write([], to: path)
        try rescue.save(into: path)
        _ = try SnapshotSummary.read(path, verifiesHash: true)
        let stored = try SnapshotKeys(path).range(RangeRequest(key: [0], rangeEnd: [0])).kvs.keyValues
        let pairs = stored.map {
            ($0.key, Workload.Stored(value: $0.value, revision: $0.modRevision.rawValue, lease: $0.lease.rawValue))
        }
        var doubtful: Set<[UInt8]> = []
        try rescue.forEachDoubtfulKey { doubtful.insert($0) }
        return Result(report: rescue.report, keys: Dictionary(uniqueKeysWithValues: pairs), doubtful: doubtful)
    }

    // MARK: The files

    /// Gathers the batches of a replica, so that they can be committed together with its index.
    private final class Gatherer: Backend, @unchecked Sendable {
        let memory = MemoryBackend()
        var pending = BackendBatch()
        var size: BackendSize { memory.size }
        func makeReader() throws(BackendError) -> any BackendReader { try memory.makeReader() }

        func commit(_ batch: BackendBatch) throws(BackendError) {
            pending.changes += batch.changes
            try memory.commit(batch)
        }
    }

    private func writeDatabase(_ entries: ArraySlice<Entry>, _ members: [Member]) throws {
        let gatherer = Gatherer()
        let replica = try Replica(replayingOn: gatherer)
        let store = engine == .etcd ? nil : try LMDBBackend(path: database, syncs: false)
        for entry in entries {
            _ = try replica.replay(entry)
            guard entry.index.rawValue % 25 == 0 || entry == entries.last else { continue }
            while !replica.replayedStore.compactStep() {}
            try replica.commitReplayed()
            try gatherer.commit(
                ReplicaState.bootstrap(members, applied: LogPosition(index: entry.index, term: entry.term)))
            if let store {
                try store.commit(exchange(&gatherer.pending, with: BackendBatch()))
            } else {
                try write([], to: database)
                let file = try PosixDisk().open(database, .existing)
                defer { file.close() }
                _ = try SnapshotExport.write(gatherer.makeReader(), to: DiskFileSink(file)) { false }
            }
            commits.append(try read(database))
        }
    }

    private static func etcdSegment(_ entries: [Entry], commit: UInt64) throws -> [UInt8] {
        var file = ByteWriter()
        var checksum: UInt32 = 0
        func add(_ kind: UInt64, _ encode: (inout ByteWriter) throws -> Void) rethrows {
            var (data, record) = (ByteWriter(), ByteWriter())
            try encode(&data)
            checksum = CRC32C.checksum(data.bytes, seed: checksum)
            record.writeField(1, kind)
            record.writeField(2, UInt64(checksum))
            record.writeField(3, data.bytes)
            let padding = (8 - record.bytes.count % 8) % 8
            file.write(UInt64(record.bytes.count) | (padding == 0 ? 0 : UInt64(0x80 | padding) << 56))
            file.write(record.bytes + [UInt8](repeating: 0, count: padding))
        }
        add(4) { _ in }
        for entry in entries {
            try add(2) { data in
                data.writeField(1, entry.kind == .configuration)
                data.writeField(2, entry.term.rawValue)
                data.writeField(3, entry.index.rawValue)
                try data.writeField(4, etcdRequest(entry))
            }
        }
        add(3) { $0.writeField(3, commit) }
        return file.bytes + [UInt8](repeating: 0, count: 8_192)
    }

    private static func etcdRequest(_ entry: Entry) throws -> [UInt8] {
        var request = ByteWriter()
        guard entry.kind == .command else {
            // One entry stands for the founding of all voters, so it adds only the first of them if that is alone.
            let voters = Configuration(voters: []).applying(entryPayload: entry.payload).voters
            request.writeField(2, UInt64(voters.count == 1 ? 0 : 3))
            request.writeField(3, UInt64(1))
            return request.bytes
        }
        let fields: [Command.Kind: UInt32] = [
            .put: 4, .deleteRange: 5, .txn: 6, .compaction: 7, .leaseGrant: 8, .leaseRevoke: 9, .alarm: 10,
            .authEnable: 1_000, .userAdd: 1_100, .userGrantRole: 1_104,
        ]
        let command = try Command.decode(entry.payload)
        request.writeMessage(try #require(fields[command.kind])) { $0.write(command.body) }
        request.writeMessage(100) { header in
            header.writeField(1, entry.index.rawValue)
            guard case .user(let caller) = command.origin else { return }
            header.writeField(2, caller.user.bytes)
            header.writeField(3, caller.revision)
        }
        return request.bytes
    }
}
