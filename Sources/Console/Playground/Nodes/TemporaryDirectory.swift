import QuarterdeckPlatform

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
        return path
    }

    /// Removes the directories of consoles that were killed together with their clean-up helper.
    package static func sweep(_ parent: String = temporaryFolder()) {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [] where name.hasPrefix(prefix) && name.utf8.count == prefix.utf8.count + 6 {
            let path = parent.joined(path: name)
            let file = open(path + "/" + lockName, O_WRONLY | O_CLOEXEC | O_NOFOLLOW)
            guard file >= 0 else { continue }
            if flock(file, LOCK_EX | LOCK_NB) == 0 { try? FileManager.default.removeItem(atPath: path) }
            close(file)
        }
    }
}
