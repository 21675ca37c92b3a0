import Base
import LMDBBackend
import QuarterdeckBoltFile
import QuarterdeckPlatform
import QuarterdeckSystem
import Replica
import Store

/// The members that the database of a stopped node lists. Reading them changes no file.
struct StoredMembers {
    private(set) var members: [MemberID: Member] = [:]
    private(set) var removed: Set<MemberID> = []
    private(set) var isAuthEnabled = false

    private static let tables: [Table] = [.members, .membersRemoved, .auth]

    init() {}

    /// - Parameter directory: the data directory of one of our own nodes, or of etcd.
    init(node directory: String) throws {
        guard !Self.isOfEtcd(directory) else {
            try self.init(database: directory + "/member/snap/db")
            return
        }
        let folder = StoreDirectory.directory(in: directory)
        // An interrupted snapshot leaves a second store, which may be unreadable.
        let stores = try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".lmdb") }
        let results = stores.sorted().map { name in Result { try Self.read(store: folder.joined(path: name)) } }
        self.init()
        for case .success(let found) in results { add(found) }
        if members.isEmpty { _ = try results.first?.get() }
    }

    /// - Parameter database: etcd's file, or a snapshot.
    init(database: String) throws {
        let reader = try BoltReader(DatabaseFile(database))
        for bucket in try BoltWalk(reader).buckets {
            guard let table = Self.tables.first(where: { $0.name == bucket.text }) else { continue }
            try BoltLookup(reader, bucket).scan(from: []) { take($0, $1, of: table) }
        }
    }

    static func isOfEtcd(_ directory: String) -> Bool {
        ["/member/wal", "/member/snap/db"].contains { access(directory + $0, F_OK) == 0 }
    }

    /// Adds the knowledge of another node of the same cluster. A removal and a promotion are final, so it does not
    /// matter which node is ahead.
    mutating func add(_ other: StoredMembers) {
        removed.formUnion(other.removed)
        members.merge(other.members) { $0.isLearner || $0.clientURLs.isEmpty ? $1 : $0 }
        members = members.filter { !removed.contains($0.key) }
        isAuthEnabled = isAuthEnabled || other.isAuthEnabled
    }

    private static func read(store path: String) throws -> StoredMembers {
        let size = LMDBBackend.mapSizeBytes(quotaBytes: 2 << 30)
        let backend = try LMDBBackend(path: path, mapSizeBytes: size, isReadOnly: true)
        let reader = try backend.makeReader()
        defer { reader.release() }
        var found = StoredMembers()
        for table in tables { try reader.scan(table, from: []) { found.take($0, $1, of: table) } }
        return found
    }

    /// Returns true, so that a scan continues.
    private mutating func take(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, of table: Table) -> Bool
    {
        switch table {
        case .members:
            let list = try? Member.decodeList([UInt8(ascii: "[")] + Array(value) + [UInt8(ascii: "]")])
            for member in list ?? [] { members[member.id] = member }
        case .membersRemoved: if let id = Hexadecimal.number(key) { removed.insert(MemberID(id)) }
        default: if key.elementsEqual("authEnabled".utf8) { isAuthEnabled = value.first == 1 }
        }
        return true
    }
}

private final class DatabaseFile: BoltSource {
    let size: UInt64
    private let descriptor: Int32

    init(_ path: String) throws(FileFailure) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileFailure(path: path, number: errno) }
        self.descriptor = descriptor
        size = UInt64(max(0, lseek(descriptor, 0, SEEK_END)))
    }

    deinit { close(descriptor) }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) throws(BoltFault) {
        guard pread(descriptor, buffer.baseAddress, buffer.count, off_t(offset)) == buffer.count else {
            throw .io("the database cannot be read at offset \(offset)")
        }
    }
}
