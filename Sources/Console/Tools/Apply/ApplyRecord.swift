import QuarterdeckPlatform
import QuarterdeckSystem

/// What `apply` has to remember since nothing else tells it: whether the cluster was ever founded, and where members run that the file names no more.
package struct ApplyRecord: Hashable, Codable, Sendable {
    package enum Phase: String, Codable, Sendable {
        /// Nothing was done yet.
        case new
        /// Members without data belong to a cluster that is only being made. Later they have lost them.
        case founding
        case founded
    }

    package var phase = Phase.new
    /// In hexadecimal, as etcd prints it.
    package var cluster: String?
    package var members: [Blueprint.Member] = []
    /// The release of etcd that each member ran last. (Records of earlier versions do not have it.)
    package var versions: [String: String]?
    /// The user of system units. nil: an earlier version has created the cluster, and its units run as root.
    package var unitUser: String?
    /// nil: the file has never named a user or a role.
    package var accounts: Accounts?

    /// The users and roles that the file names, or has named while they still exist. `apply` deletes the latter.
    package struct Accounts: Hashable, Codable, Sendable {
        var users: [String]
        var roles: [String]

        /// nil: there are none.
        /// - Parameter found: nil: the cluster was not asked, so all earlier ones may exist.
        init?(_ wanted: AccessSettings, after earlier: Accounts?, found: AccessFindings?) {
            let formerUsers: [String] = earlier?.users.filter { found == nil || found?.users[$0] != nil } ?? []
            let formerRoles: [String] = earlier?.roles.filter { found == nil || found?.roles[$0] != nil } ?? []
            // The cluster needs root while authentication is on.
            users = Set(wanted.users.map(\.name) + formerUsers).subtracting(["root"]).sorted()
            roles = Set(wanted.roles.map(\.name) + formerRoles).sorted()
            if users.isEmpty, roles.isEmpty { return nil }
        }
    }

    package init() {}

    // MARK: On disk

    static func path(in directory: String) -> String { directory + "/apply.json" }

    package static func read(in directory: String) throws(CommandFailure) -> ApplyRecord {
        let path = path(in: directory)
        guard FileManager.default.fileExists(atPath: path) else { return ApplyRecord() }
        do { return try JSONDecoder().decode(ApplyRecord.self, from: Data(contentsOf: URL(fileURLWithPath: path))) } catch {
            throw CommandFailure(description: "\(Paths.abbreviated(path)) cannot be read: apply wrote it, and needs it to tell a new cluster from one that has lost its data")
        }
    }

    func write(in directory: String) throws(CommandFailure) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        guard let data = try? encoder.encode(self) else { preconditionFailure("a record is text and numbers: \(self)") }
        do { try AtomicFile.write(data, to: ApplyRecord.path(in: directory)) } catch { throw CommandFailure(error) }
    }
}

/// Held by the one `apply` that works on a cluster. The system lets go of it when that ends, however it ends.
package final class ApplyLock: Sendable {
    private let descriptor: Int32

    static func path(in directory: String) -> String { directory + "/apply.lock" }

    /// - Throws: who works on it already.
    package init(directory: String, name: String) throws(CommandFailure) {
        do { try Paths.makePrivateDirectory(directory) } catch {
            throw CommandFailure(description: "\(Paths.abbreviated(directory)) cannot be made: \(error.fileReason)")
        }
        let path = ApplyLock.path(in: directory)
        let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw CommandFailure(description: "\(FileFailure(path: path, number: errno))") }
        guard flock(file, LOCK_EX | LOCK_NB) == 0 else {
            let bytes: [UInt8] = (try? FileReader.bytes(of: file, limit: 32)) ?? []
            close(file)
            let process = String(decoding: bytes, as: UTF8.self).trimmed
            throw CommandFailure(description: "another quarterdeck apply works on \(name)" + (process.isEmpty ? "" : " (process \(process))") + ": wait for its end")
        }
        let text = Array("\(getpid())\n".utf8)
        _ = ftruncate(file, 0)
        _ = pwrite(file, text, text.count, 0)
        descriptor = file
    }

    deinit { close(descriptor) }
}
