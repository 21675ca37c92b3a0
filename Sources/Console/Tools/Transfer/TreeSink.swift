import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// A dump as a folder with a file for each value. It has its name only when it is whole; until then it is called `NAME.part`.
package final class TreeSink: DumpSink {
    private let path: String
    private let part: String
    /// What all keys begin with, and no file says.
    private let base: [UInt8]
    private var folds = false
    /// The folders that exist on the way to the last key.
    private var folders: [String] = []
    private var head: DumpHead?
    private var isOver = false
    /// For each key with a lease, a JSON list of its name without `base` in base64, the lease's ID and its TTL.
    private var leases: [String] = []

    package let canStartOver = true

    /// - Parameter base: ends with a slash, or is empty.
    package init(_ path: String, base: [UInt8]) throws(CommandFailure) {
        var path = path
        while path.count > 1, path.hasSuffix("/") { path.removeLast() }
        self.path = path
        self.base = base
        part = path + ".part"
        let content = try? FileManager.default.contentsOfDirectory(atPath: path)
        guard content?.isEmpty ?? (access(path, F_OK) != 0) else {
            throw CommandFailure(
                description:
                    "\(Paths.abbreviated(path)) exists already, and is not an empty directory: choose another name")
        }
        guard mkdir(part, 0o700) == 0 else {
            isOver = true
            if errno == EEXIST { throw CommandFailure(description: "\(Paths.abbreviated(part)) is there: another dump is writing it, or was killed. Remove it if none is") }
            throw CommandFailure(description: "\(FileFailure(path: part, number: errno))")
        }
        do { folds = try foldsNames() } catch {
            abandon()
            throw error
        }
    }

    deinit { abandon() }

    /// macOS, Windows and some folders of Linux find a file under other names, too.
    private func foldsNames() throws(CommandFailure) -> Bool {
        let probe = part + "/%Probe\u{e9}"
        try write([], to: probe)
        defer { unlink(probe) }
        return access(part + "/%probe\u{e9}", F_OK) == 0 || access(part + "/%Probee\u{301}", F_OK) == 0
    }

    package func begin(_ head: DumpHead) throws(CommandFailure) { self.head = head }

    package func add(_ record: TransferRecord) throws(CommandFailure) {
        guard record.key.starts(with: base) else { throw CommandFailure(description: "\(KeyNotation.drawn(record.key)) is not below \(KeyNotation.drawn(base))") }
        let names = FileNames.path(record.key[base.count...], folds: folds)
        let way = Array(names.dropLast())
        if way != folders {
            let known = zip(way, folders).prefix { $0 == $1 }.count
            for count in known..<max(known, way.count) { try makeFolder(way[...count].joined(separator: "/"), for: record.key) }
            folders = way
        }
        try write(record.value, to: part + "/" + names.joined(separator: "/"), for: record.key)
        guard record.lease != .none else { return }
        let name: String = Data(record.key[base.count...]).base64EncodedString()
        let id = String(UInt64(bitPattern: record.lease.rawValue), radix: 16)
        leases.append("[\"\(name)\",\"\(id)\",\(record.leaseSeconds ?? 0)]")
    }

    private func makeFolder(_ name: String, for key: [UInt8]) throws(CommandFailure) {
        let folder = part + "/" + name
        if mkdir(folder, 0o700) == 0 { return }
        var found = stat()
        guard errno == EEXIST, lstat(folder, &found) == 0 else { throw failure(errno, key) }
        if found.st_mode & S_IFMT == S_IFDIR { return }
        // A key of that name came before those below it.
        guard rename(folder, folder + FileNames.besideFolder) == 0, mkdir(folder, 0o700) == 0 else { throw failure(errno, key) }
    }

    private func write(_ bytes: [UInt8], to file: String, for key: [UInt8] = []) throws(CommandFailure) {
        do { try PrivateFile.create(file, bytes) } catch { throw failure(error.number, key) }
    }

    private func failure(_ number: Int32, _ key: [UInt8]) -> CommandFailure {
        let reason = String(cString: strerror(number)).lowercased()
        let advice = number == ENAMETOOLONG ? ": no path may be that long. --format json takes such keys" : ""
        return CommandFailure(description: "\(key.isEmpty ? Paths.abbreviated(part) : "the file of " + KeyNotation.drawn(key)): \(reason)\(advice)")
    }

    package func startOver() throws(CommandFailure) {
        do {
            try FileManager.default.removeItem(atPath: part)
            try FileManager.default.createDirectory(atPath: part, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
        } catch { throw CommandFailure(description: "\(Paths.abbreviated(part)): \(error.fileReason)") }
        (folders, leases) = ([], [])
    }

    package func finish(_ end: DumpEnd) throws(CommandFailure) {
        // The same lines as around the keys of a JSON dump, and what the names leave out.
        var text: [UInt8] = Array("{".utf8)
        // Programs without filters read only this field, and refuse a name that does not begin with "below".
        JSONField.field(head?.version == .filtered ? "filtered_below" : "below", base, &text)
        if !leases.isEmpty { text += ",\"leases\":[\(leases.joined(separator: ","))]".utf8 }
        text += "}\n".utf8
        if let head { JSONLinesWriter().head(head, &text) }
        JSONLinesWriter().end(end, &text)
        try write(text, to: part + "/" + FileNames.note)
        let number = Descriptor.syncFileSystem(of: part)
        guard number == 0 else { throw failure(number, []) }
        // Onto nothing, or onto an empty folder.
        guard rename(part, path) == 0 else { throw CommandFailure(description: "\(FileFailure(path: path, number: errno))") }
        isOver = true
        do { try AtomicFile.syncDirectory(of: path) } catch { throw CommandFailure(error) }
    }

    package func abandon() {
        guard !isOver else { return }
        isOver = true
        try? FileManager.default.removeItem(atPath: part)
    }
}
