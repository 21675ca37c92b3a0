import Base
import QuarterdeckPlatform
import QuarterdeckRescue

/// `etcdutl check v2store` of etcd 3.5.33: whether a data directory of etcd holds keys of etcd 2. With them, etcd 3.6 does not start.
///
/// Reads the newest snapshot of the v2 store and the log records behind it. (`etcdutl/check_command.go`, `membership.IsMetaStoreOnly`)
enum V2StoreCheck {
    static let command = Command(
        use: "check <subcommand>", short: "commands for checking properties",
        subcommands: [
            Command(
                use: "v2store", short: "Check custom content in v2store",
                flags: [
                    Flag("data-dir", .string, "Required. A data directory not in use by etcd."), Flag("wal-dir", .string, "Optional. A dedicated WAL directory."),
                ],
                run: { invocation in
                    guard invocation.flags.isSet("data-dir") else { throw Failure(.error, "required flag(s) \"data-dir\" not set") }
                    let directory = invocation.flags.text("data-dir"), log = invocation.flags.text("wal-dir")
                    let found: Found
                    do { found = try read(directory, logDirectory: log.isEmpty ? directory + "/member/wal" : log) } catch let failure as Failure { throw failure } catch {
                        throw Failure(.error, "\(error)")
                    }
                    if let text = found.text { throw Failure(.error, text, hint: "move these keys to etcd 3 before the upgrade to 3.6: etcd.io/docs/v3.4/op-guide/v2-migration") }
                    invocation.output.line("No custom content found in both v2store and WAL records.")
                })
        ], isAddition: true)

    struct Found: Hashable, Sendable {
        var inStore = false
        var inLog = false

        var text: String? {
            switch (inStore, inLog) {
            case (true, true): "detected custom v2 content in both v2store and WAL records"
            case (true, false): "detected custom content in v2store"
            case (false, true): "detected custom v2 content in WAL records"
            case (false, false): nil
            }
        }
    }

    static func read(_ directory: String, logDirectory: String) throws -> Found {
        let files = FileManager.default
        guard files.fileExists(atPath: logDirectory) else {
            throw Failure(.error, "\(logDirectory) does not exist", hint: "--data-dir is the directory that etcd was started with")
        }
        let log = try LogScan(logDirectory)
        var found = Found(), start: UInt64 = 0
        let folder = directory + "/member/snap"
        // Names are term and index, so the newest comes last. A snapshot that the log does not list was never finished.
        let snapshots = try files.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".snap") }.sorted().compactMap { name in
            name.dropLast(".snap".count).split(separator: "-").last.flatMap { UInt64($0, radix: 16) }.map { (index: $0, path: folder + "/" + name) }
        }
        if let newest = snapshots.last(where: { log.snapshots.contains($0.index) }) {
            do { found.inStore = try StoreSnapshot(Data(contentsOf: URL(fileURLWithPath: newest.path))).hasKeys() } catch {
                throw Failure(.error, "\(newest.path) cannot be read: \(error)", hint: "check as the user who runs etcd, or start etcd once and stop it")
            }
            start = newest.index
        } else if log.snapshots.contains(where: { $0 > 0 }) {
            throw Failure(.error, "\(folder) does not have the snapshot that the log continues", hint: "--data-dir is the directory that etcd was started with")
        }
        found.inLog = log.keyRequests.contains { $0 > start }
        return found
    }
}

/// The records of etcd's write-ahead log that matter here.
private struct LogScan {
    /// The indices of snapshots that were finished.
    private(set) var snapshots: Set<UInt64> = []
    /// The indices of entries that change keys of etcd 2.
    private(set) var keyRequests: [UInt64] = []

    init(_ directory: String) throws {
        let names = try FileManager.default.contentsOfDirectory(atPath: directory).filter { $0.hasSuffix(".wal") }.sorted()
        for name in names {
            let data = try Data(contentsOf: URL(fileURLWithPath: directory + "/" + name), options: .mappedIfSafe)
            do {
                try data.withUnsafeBytes { try read(ByteReader($0)) }
            } catch let fault as DecodingFault {
                // The last record may have been cut off when etcd was killed.
                guard name == names.last, case .truncated = fault else { throw Failure(.error, "\(directory)/\(name) is damaged: \(fault)") }
            }
        }
    }

    private mutating func read(_ file: ByteReader) throws(DecodingFault) {
        var file = file
        while let record = try EtcdLogRecord(from: &file) {
            switch record.kind {
            case .entry: take(entry: try EtcdFields(record.data))
            case .snapshot: snapshots.insert(try EtcdFields(record.data).snapshot.index)
            default: break
            }
        }
    }

    private mutating func take(entry fields: EtcdFields) {
        let (kind, _, index) = fields.entry
        let changesKeys = kind == 0 && !fields.payload.isEmpty && V2Request(fields.payload).changesKeys
        // A new leader may have replaced the entries from here on.
        while let last = keyRequests.last, last >= index { keyRequests.removeLast() }
        if changesKeys { keyRequests.append(index) }
    }
}

/// A request of etcd 2 in a log entry. Members still write one for their own addresses, and for the version of the cluster.
private struct V2Request {
    private(set) var changesKeys = false

    init(_ data: UnsafeRawBufferPointer) {
        // `InternalRaftRequest` has it in its field 2. Before etcd 3, it was the entry itself.
        do throws(DecodingFault) {
            if let inner = try V2Request.wrapped(data) { changesKeys = V2Request.isForKeys(inner) }
        } catch { changesKeys = V2Request.isForKeys(data) }
    }

    /// - Returns: nil: it is a request of etcd 3.
    /// - Throws: it is not an `InternalRaftRequest`.
    private static func wrapped(_ data: UnsafeRawBufferPointer) throws(DecodingFault) -> UnsafeRawBufferPointer? {
        var fields = ByteReader(data), inner: UnsafeRawBufferPointer?
        while let (field, type) = try fields.readTag() {
            guard field != 1 || type == .varint, field == 1 || type == .lengthDelimited else { throw .malformed("request") }
            if field == 2 { inner = try fields.readCountedSlice() } else { try fields.skip(type) }
        }
        // In a request of etcd 2, field 2 is the method.
        if let inner, V2Request.methods.contains(where: { $0.elementsEqual(inner) }) { throw .malformed("request") }
        return inner
    }

    private static let methods = ["PUT", "POST", "DELETE", "QGET", "SYNC", "GET"].map { Array($0.utf8) }

    private static func isForKeys(_ data: UnsafeRawBufferPointer) -> Bool {
        var fields = ByteReader(data), method = "", path = ""
        do throws(DecodingFault) {
            while let (field, type) = try fields.readTag() {
                switch (field, type) {
                case (2, .lengthDelimited): method = String(decoding: try fields.readCountedSlice(), as: UTF8.self)
                case (3, .lengthDelimited): path = String(decoding: try fields.readCountedSlice(), as: UTF8.self)
                default: try fields.skip(type)
                }
            }
        } catch { return true }
        if method == "PUT", path == "/0/version" { return false }
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        guard method == "PUT", parts.count == 5, parts[1] == "0", parts[2] == "members", parts[4] == "attributes" else { return true }
        return !(1...16).contains(parts[3].count) || !parts[3].allSatisfy(\.isHexDigit)
    }
}

/// A file `*.snap`: the v2 store as JSON. (`snappb/snap.proto`, `raft.proto`, `v2store/node.go`)
private struct StoreSnapshot {
    private let store: [UInt8]

    init(_ file: Data) throws { store = try file.withUnsafeBytes { try StoreSnapshot.decode($0) } }

    private static func decode(_ file: UnsafeRawBufferPointer) throws(DecodingFault) -> [UInt8] {
        var fields = ByteReader(file), store: [UInt8] = []
        while let (field, type) = try fields.readTag() {
            guard field == 2, type == .lengthDelimited else {
                try fields.skip(type)
                continue
            }
            var snapshot = try fields.readMessage()
            while let (field, type) = try snapshot.readTag() {
                if field == 1, type == .lengthDelimited { store = try snapshot.readCounted() } else { try snapshot.skip(type) }
            }
        }
        return store
    }

    private struct Store: Decodable {
        struct Node: Decodable {
            var Children: [String: Node]?
        }
        var Root: Node
    }

    /// Members are in `/0`. In `/2`, the folders of users and roles stay when the last of them is deleted.
    func hasKeys() throws -> Bool {
        let root = try JSONDecoder().decode(Store.self, from: Data(store)).Root
        return (root.Children ?? [:]).contains { name, node in
            let children = node.Children ?? [:]
            return name == "0" ? false : name == "2" ? children.values.contains { $0.Children?.isEmpty == false } : !children.isEmpty
        }
    }
}
