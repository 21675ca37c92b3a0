import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The bookmarked keys of each cluster, by its name. One small file contains those of all clusters.
package struct Bookmarks: Sendable {
    package static let limit = 200
    /// Keeps the commands in order.
    private static let queue = DispatchQueue(label: "bookmarks")

    let cluster: String
    let path: String

    package init(cluster: String, path: String = Paths.state() + "/bookmarks.json") {
        self.cluster = cluster
        self.path = path
    }

    /// A file of the same form has the separator of each cluster's tree.
    private var separators: Bookmarks { Bookmarks(cluster: cluster, path: path.parentFolder + "/separators.json") }

    package func separator() throws(CommandFailure) -> UInt8? { try separators.apply(.list).first?.bytes.first }

    /// Carries out a command and returns the resulting bookmarks, in key order.
    package func perform(_ command: BookmarkCommand) throws(CommandFailure) -> [Key] {
        guard case .setSeparator = command else { return try apply(command) }
        _ = try separators.apply(command)
        return try apply(.list)
    }

    private func apply(_ command: BookmarkCommand) throws(CommandFailure) -> [Key] {
        if command == .list { return keys(in: try read()) }
        do { try Paths.makePrivateDirectory(path.parentFolder) } catch { throw CommandFailure(description: "bookmarks: \(error.fileReason)") }
        // Another console may change the file at the same time.
        let lock = open(path + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0, flock(lock, LOCK_EX) == 0 else { throw CommandFailure(description: "\(FileFailure(path: path, number: errno))") }
        defer { close(lock) }
        var all = try read()
        var keys = Set(keys(in: all))
        switch command {
        case .list: break
        case .add(let key):
            keys.insert(key)
            if keys.count > Bookmarks.limit { throw CommandFailure(description: "\(Bookmarks.limit) bookmarks are all that a cluster can have") }
        case .remove(let key): keys.remove(key)
        case .setSeparator(let byte): keys = [Key([byte])]
        }
        all[cluster] = keys.isEmpty ? nil : keys.sorted().map { KeyNotation.write($0.bytes) }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        do { try AtomicFile.write(encoder.encode(all), to: path) } catch {
            throw CommandFailure(description: "bookmarks: \(error.fileReason)")
        }
        return keys.sorted()
    }

    /// Runs in the background, since the disk may be slow.
    func perform(_ command: BookmarkCommand, telling mailbox: Mailbox) {
        Self.queue.async {
            do throws(CommandFailure) {
                if command == .list, let byte = try separator() { mailbox.post(.separator(byte)) }
                mailbox.post(.bookmarks(try perform(command)))
            } catch {
                mailbox.post(.notice(error.description, isBad: true))
            }
        }
    }

    private func read() throws(CommandFailure) -> [String: [String]] {
        let text: String?
        do throws(TextFile.Fault) { text = try TextFile.read(path) } catch { throw CommandFailure(description: "\(Paths.abbreviated(path)): \(error.reason)") }
        guard let text else { return [:] }
        guard let all = try? JSONDecoder().decode([String: [String]].self, from: Data(text.utf8)) else {
            throw CommandFailure(description: "\(Paths.abbreviated(path)) has no bookmarks that can be read: mend it, or delete it")
        }
        return all
    }

    private func keys(in all: [String: [String]]) -> [Key] { (all[cluster] ?? []).compactMap { try? Key(typed: $0) }.sorted() }
}
