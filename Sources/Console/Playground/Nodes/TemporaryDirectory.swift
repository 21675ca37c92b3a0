import QuarterdeckPlatform
import QuarterdeckProcesses

/// The temporary directory of a playground. Its owner holds a lock on a file in it. Another process may remove a directory whose file is not locked, since its
/// owner has ended.
package enum TemporaryDirectory {
    private static let prefix = "quarterdeck-"
    private static let lockName = "owner.lock"

    /// - Throws: `NodeHostError` with one line.
    package static func make() throws -> String {
        var template = Array(temporaryFolder().joined(path: prefix + "XXXXXX").utf8CString)
        guard mkdtemp(&template) != nil else {
            throw NodeHostError("cannot make a temporary directory in \(temporaryFolder()): \(String(cString: strerror(errno)))")
        }
        let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        // Lock the file before it gets its name, so that other consoles never see it unlocked. It stays open as long as this process runs.
        let new = path + "/" + lockName + ".new"
        let file = open(new, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        if file >= 0, flock(file, LOCK_EX | LOCK_NB) == 0 { rename(new, path + "/" + lockName) }
        // systemd-tmpfiles removes old files, except below a locked directory. This descriptor stays open, too.
        let folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if folder >= 0 { flock(folder, LOCK_SH | LOCK_NB) }
        return path
    }

    /// The same, and it is removed when this process has ended, also by SIGKILL.
    package static func makeUntilExit() throws -> String {
        let path = try make()
        LeftOvers.removeAtEnd(path)
        return path
    }

    /// Removes the directories of consoles that were killed together with their clean-up helper.
    package static func sweep(_ parent: String = temporaryFolder()) {
        for path in all(in: parent) {
            let file = open(path + "/" + lockName, O_WRONLY | O_CLOEXEC | O_NOFOLLOW)
            guard file >= 0 else { continue }
            if flock(file, LOCK_EX | LOCK_NB) == 0 { try? FileManager.default.removeItem(atPath: path) }
            close(file)
        }
    }

    /// The directories of this user whose owners run.
    static func inUse() -> [String] {
        all(in: temporaryFolder()).filter { path in
            var folder = stat()
            guard lstat(path, &folder) == 0, folder.st_uid == geteuid() else { return false }
            let file = open(path + "/" + lockName, O_RDONLY | O_CLOEXEC | O_NOFOLLOW)
            guard file >= 0 else { return false }
            defer { close(file) }
            return flock(file, LOCK_SH | LOCK_NB) != 0
        }
    }

    private static func all(in parent: String) -> [String] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? []
        return names.filter { $0.hasPrefix(prefix) && $0.utf8.count == prefix.utf8.count + 6 }.map(parent.joined)
    }
}
