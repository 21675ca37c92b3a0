import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The keys in a tree of files, as `TreeSink` writes it or a person makes it. Never follows a link. Holds the names of one folder a level.
final class TreeRecords: RecordSource {
    private struct Entry {
        var name: String
        /// Its part of the key; of a folder with the slash.
        var key: [UInt8]
        var isFolder: Bool
    }

    private struct Folder {
        var path: String
        /// What all keys in it begin with.
        var key: [UInt8]
        /// What is left of it, the next one last.
        var entries: [Entry] = []
    }

    private var folders: [Folder] = []
    private(set) var account = SourceAccount()
    let line = 0
    private var intake = RecordIntake(nil)
    private var left = 0
    /// By the key without the prefix of all keys.
    private var leases: [[UInt8]: (id: LeaseID, seconds: Int64)] = [:]
    private var baseCount = 0

    /// - Parameter base: what all keys begin with; nil: as the tree says.
    init(_ path: String, base: [UInt8]?) throws(RecordFault) {
        let note = path + "/" + FileNames.note
        var found: [UInt8]?
        if access(note, F_OK) == 0 {
            let descriptor = open(note, O_RDONLY | O_CLOEXEC | O_NOFOLLOW)
            guard descriptor >= 0 else { throw RecordFault("\(FileNames.note) cannot be read: \(String(cString: strerror(errno)).lowercased())") }
            defer { close(descriptor) }
            found = try readNote(JSONScanner(input: try ByteInput(descriptor)))
        }
        if let base, let last = base.last, !KeyMapping.Rule.isSeparator(last) {
            let name = KeyNotation.drawn(base)
            account.doubts.append(Doubt(.slash, stops: .writes, "--below \(name) has no slash at its end, so its keys would begin like \(name)name: write \(name)/"))
        }
        guard let base = base ?? found else { throw RecordFault("nothing says what its keys begin with: give it with --below, such as --below /app/") }
        baseCount = base.count
        try enter(Folder(path: path, key: base))
    }

    /// - Returns: the prefix of all keys.
    private func readNote(_ scanner: JSONScanner) throws(RecordFault) -> [UInt8] {
        try scanner.expect(UInt8(ascii: "{"))
        let name = String(decoding: try scanner.text(), as: UTF8.self)
        try scanner.expect(UInt8(ascii: ":"))
        let text = try scanner.text()
        if name.hasPrefix("filtered_below") {
            account.markFiltered()
        } else if !name.hasPrefix("below") {
            throw RecordFault("\(FileNames.note): \"below\" is missing")
        }
        try readLeases(scanner)
        guard name.hasSuffix("_base64") else { return text }
        do throws(RecordFault) { return try RecordIntake.decoded(text, nil) } catch { throw RecordFault("\(FileNames.note): \(error)") }
    }

    private func readLeases(_ scanner: JSONScanner) throws(RecordFault) {
        let comma = UInt8(ascii: ",")
        guard try scanner.take(comma), try scanner.text() == Array("leases".utf8) else { return }
        for sign in ":[".utf8 { try scanner.expect(sign) }
        repeat {
            try scanner.expect(UInt8(ascii: "["))
            let name: [UInt8] = try RecordIntake.decoded(scanner.text(), nil)
            try scanner.expect(comma)
            guard let id: UInt64 = Hexadecimal.number(try scanner.text()) else {
                throw RecordFault("\(FileNames.note): the ID of a lease is not hexadecimal")
            }
            try scanner.expect(comma)
            leases[name] = (LeaseID(Int64(bitPattern: id)), try scanner.integer("a lease's TTL"))
            try scanner.expect(UInt8(ascii: "]"))
        } while try scanner.take(comma)
    }

    private func enter(_ folder: Folder) throws(RecordFault) {
        guard let listing = opendir(folder.path) else { throw TreeRecords.fault(folder.path, "cannot be read: \(String(cString: strerror(errno)).lowercased())") }
        defer { closedir(listing) }
        var folder = folder
        while let found = readdir(listing) {
            let text = withUnsafePointer(to: &found.pointee.d_name) { $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(validatingCString: $0) } }
            guard let name = text else { throw TreeRecords.fault(folder.path, "has a file whose name is not UTF-8: rename it") }
            if name == "." || name == ".." || folders.isEmpty && name == FileNames.note { continue }
            let path = folder.path + "/" + name
            if FileNames.isForeign(name.utf8) {
                leaveOut(path)
                continue
            }
            let type = try TreeRecords.isFolder(path, Int32(found.pointee.d_type))
            guard let isFolder = type else {
                throw TreeRecords.fault(path, "a link or a device; keys are files and directories")
            }
            guard let part = FileNames.part(Array(name.utf8), isFile: !isFolder) else { throw TreeRecords.fault(path, "no name that a dump has: a % itself is %25") }
            let key = part.bytes + (isFolder && !part.goesOn ? [UInt8(ascii: "/")] : [])
            folder.entries.append(Entry(name: name, key: key, isFolder: isFolder))
        }
        // As etcd sorts keys.
        folder.entries.sort { compareBytes($0.key, $1.key) > 0 }
        folders.append(folder)
    }

    /// nil: neither a file nor a folder.
    private static func isFolder(_ path: String, _ type: Int32) throws(RecordFault) -> Bool? {
        if type == Int32(DT_REG) { return false }
        if type == Int32(DT_DIR) { return true }
        // Some file systems do not report the type with the name.
        var found = stat()
        guard lstat(path, &found) == 0 else { throw fault(path, String(cString: strerror(errno)).lowercased()) }
        let kind = found.st_mode & S_IFMT
        return kind == S_IFDIR ? true : kind == S_IFREG ? false : nil
    }

    func next() throws(RecordFault) -> TransferRecord? {
        while !folders.isEmpty {
            // In place: a copy of the folder would copy all entries that are left, for each of them.
            let last = folders.count - 1
            guard let entry = folders[last].entries.popLast() else {
                folders.removeLast()
                continue
            }
            let path = folders[last].path + "/" + entry.name, key = folders[last].key + entry.key
            if entry.isFolder {
                try enter(Folder(path: path, key: key))
                continue
            }
            let value = try TreeRecords.value(path)
            var record: TransferRecord
            do throws(RecordFault) { record = try intake.record(.bytes(key), .bytes(value), line: nil) } catch {
                throw TreeRecords.fault(path, error.reason)
            }
            if !leases.isEmpty, let (id, seconds) = leases[Array(key[baseCount...])] {
                (record.lease, record.leaseSeconds) = (id, seconds > 0 ? seconds : nil)
            }
            return record
        }
        return nil
    }

    private static func fault(_ path: String, _ reason: String) -> RecordFault { RecordFault("\(Paths.abbreviated(path)): \(reason)") }

    private static func value(_ path: String) throws(RecordFault) -> [UInt8] {
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        guard file >= 0 else { throw fault(path, String(cString: strerror(errno)).lowercased()) }
        defer { close(file) }
        var found = stat()
        guard fstat(file, &found) == 0 else { throw fault(path, String(cString: strerror(errno)).lowercased()) }
        let size = Int(found.st_size)
        guard size <= RecordIntake.valueLimitBytes else { throw fault(path, RecordIntake.tooLong(nil).reason) }
        let value: [UInt8]
        do { value = try FileReader.bytes(of: file, limit: size) } catch {
            throw fault(path, "cannot be read: \(error)")
        }
        guard value.count == size else { throw fault(path, "was cut off while it was read: another program writes to it") }
        return value
    }

    /// What editors and file managers make is no key. The first of them are named.
    private func leaveOut(_ path: String) {
        left += 1
        if left <= 3 {
            account.notes.append("\(Paths.abbreviated(path)) was left out: programs leave such files behind")
        } else if left == 4 {
            account.notes.append("and others like them")
        }
    }
}
