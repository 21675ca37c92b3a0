import Log
import PosixDisk
import QuarterdeckPlatform
import Replica
import Server

/// The files of a member of etcd or of Quarterdeck.
package struct MemberDirectory: Sendable {
    package enum Engine: Sendable { case etcd, quarterdeck }

    package let engine: Engine
    /// The database in use, and those that a leader has sent.
    let databases: [String]
    let logDirectory: String?
    /// The log's segments in order.
    let segments: [String]
    /// The copies that etcd keeps of segments whose end it has cut off.
    let brokenSegments: [String]
    /// nil: only a database was given.
    private let dataDirectory: String?

    /// - Parameter path: a data directory, its folder `member`, a folder in that, or a database.
    package init(_ path: String, logDirectory given: String? = nil) throws(SnapshotError) {
        let resolved = try Self.resolved(path)
        let member = Self.memberFolder(of: resolved)
        let dataDirectory = member.map { $0.fileName == "member" ? $0.parentFolder : $0 }
        func files(in folder: String) throws(SnapshotError) -> [String] {
            guard let member else { return [] }
            return try Self.paths(in: member + "/" + folder)
        }
        let isFile = !Self.isDirectory(resolved)
        let stored = isFile && member == nil ? [resolved] : try files(in: "store") + files(in: "snap")
        let noted = dataDirectory.flatMap { try? MemberFiles.notedLogDirectory(in: $0, disk: PosixDisk()) }
        let logged =
            if let folder = given ?? noted { try Self.paths(in: folder) } else {
                try files(in: "log") + files(in: "wal")
            }
        let stores = stored.filter { $0.hasSuffix(".lmdb") }
        let ownSegments = logged.filter { SegmentSalvage.isSegment($0.fileName) }
        if stores.isEmpty, ownSegments.isEmpty {
            engine = .etcd
            databases = stored.filter { $0 == resolved || $0.fileName == "db" || $0.hasSuffix(".snap.db") }
            segments = logged.filter { $0.hasSuffix(".wal") }
        } else {
            (engine, databases, segments) = (.quarterdeck, stores, ownSegments)
        }
        brokenSegments = logged.filter { $0.hasSuffix(".wal.broken") }
        logDirectory = (segments + brokenSegments).first?.parentFolder
        self.dataDirectory = dataDirectory
        if let given, logDirectory == nil {
            throw SnapshotError("--wal-dir \(given) does not have a log: check the path")
        }
        guard !databases.isEmpty || logDirectory != nil else {
            throw SnapshotError(
                "\(path) has neither a database nor a log: give the --data-dir of an etcd or a Quarterdeck node")
        }
    }

    package static func isDirectory(_ path: String) -> Bool {
        var info = stat()
        return stat(path, &info) == 0 && info.st_mode & S_IFMT == S_IFDIR
    }

    /// Whether a log was found, or at least the folders of a member.
    package var isMoreThanDatabase: Bool { dataDirectory != nil || logDirectory != nil }

    /// Whether a server holds its lock. The probe ends at once, so it does not keep a server from starting.
    package var isInUse: Bool {
        let locked =
            engine == .etcd ? databases : [dataDirectory, logDirectory].compactMap { $0?.joined(path: "LOCK") }
        return locked.contains { path in
            let file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
            guard file >= 0 else { return false }
            defer { close(file) }
            return flock(file, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK
        }
    }

    /// Whether a new file of this path would be in the data directory or the log's.
    package func contains(_ path: String) -> Bool {
        guard let folder = try? Self.resolved(path.parentFolder.isEmpty ? "." : path.parentFolder) else { return false }
        let sources = [dataDirectory, logDirectory].compactMap { $0.flatMap { try? Self.resolved($0) } }
        return sources.contains { (folder + "/").hasPrefix($0 + "/") }
    }

    private static func memberFolder(of path: String) -> String? {
        let folders = ["snap", "wal", "store", "log"]
        guard isDirectory(path) else {
            let isOwn = path.fileName == "db" || path.hasSuffix(".snap.db") || path.hasSuffix(".lmdb")
            return isOwn && folders.contains(path.parentFolder.fileName) ? path.parentFolder.parentFolder : nil
        }
        if isDirectory(path + "/member") { return path + "/member" }
        let hasFolders = folders.contains { isDirectory(path + "/" + $0) }
        return !hasFolders && folders.contains(path.fileName) ? path.parentFolder : path
    }

    /// The absolute path. A link to a file keeps its name, since a member may have its database on another disk.
    private static func resolved(_ path: String) throws(SnapshotError) -> String {
        guard access(path, isDirectory(path) ? X_OK : F_OK) == 0 else { throw .cannotRead(path, errno) }
        let folder = isDirectory(path) ? path : path.parentFolder.isEmpty ? "." : path.parentFolder
        guard let real = realpath(folder, nil) else { throw .cannotRead(path, errno) }
        defer { free(real) }
        return folder == path ? String(cString: real) : String(cString: real).joined(path: path.fileName)
    }

    /// Sorted. A folder that cannot be read is an error, because it is not an empty one.
    private static func paths(in folder: String) throws(SnapshotError) -> [String] {
        do {
            return try PosixDisk().list(folder).map { folder.joined(path: $0) }
        } catch {
            guard error.code == ENOENT || error.code == ENOTDIR else { throw .cannotRead(folder, error.code) }
            return []
        }
    }
}
