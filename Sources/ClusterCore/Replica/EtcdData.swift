import Log

/// Finds the files of a real etcd member. A member that started beside them would look like that cluster, emptied.
package enum EtcdData {
    /// etcd's own folders. They are also looked for without `member`, in case that folder was named as the directory.
    private static let folders: Set = ["member", "snap", "wal", "wal.tmp"]
    /// ENOENT and ENOTDIR. In our own directories, `member/snap` is a plain file.
    private static let absenceCodes: Set<Int32> = [2, 20]

    /// - Parameter logDirectory: nil: below the data directory.
    /// - Throws: `unusable` if one of the directories has a file of etcd, or `other` if it cannot be read.
    package static func refuse(in dataDirectory: String, logDirectory: String?, disk: any Disk) throws(MemberFiles
        .Fault)
    {
        for (flag, directory) in [("--data-dir", dataDirectory), ("--wal-dir", logDirectory)] {
            guard let directory else { continue }
            let found: [String]
            do {
                found = try files(in: directory, disk: disk, depth: 0)
            } catch {
                throw .other("\(directory) cannot be read: \(error)")
            }
            guard let first = found.first else { continue }
            let database = found.first { $0.hasSuffix("/db") }
            throw .unusable(
                "\(directory) holds the data of a real etcd member (\(database ?? first)), which Quarterdeck cannot "
                    + "use: keep it, and choose another \(flag). To move the data, restore a snapshot of that cluster; "
                    + "if that etcd does not start, `quarterdeck snapshot rescue DATA-DIR FILE` saves its keys as one, "
                    + "and `quarterdeck open DATA-DIR` shows them")
        }
    }

    private static func files(in directory: String, disk: any Disk, depth: Int) throws(DiskError) -> [String] {
        let names: [String]
        do {
            names = try disk.list(directory)
        } catch {
            guard absenceCodes.contains(error.code) else { throw error }
            return []
        }
        var found: [String] = []
        for name in names {
            let path = directory + "/" + name
            if isNumbered(name) || (directory.hasSuffix("/snap") && isDatabase(name)) {
                found.append(path)
            } else if depth < 2, folders.contains(name) {
                found += try files(in: path, disk: disk, depth: depth + 1)
            }
        }
        return found
    }

    /// The database, or its copy during a defragmentation.
    private static func isDatabase(_ name: String) -> Bool { name == "db" || name.hasPrefix("db.tmp") }

    /// `SEQUENCE-INDEX.wal`, `TERM-INDEX.snap` or `INDEX.snap.db`. etcd appends `.broken` to a file that it gives up.
    private static func isNumbered(_ name: String) -> Bool {
        let parts = name.split(separator: ".")
        guard parts.count > 1, parts[1] == "wal" || parts[1] == "snap" else { return false }
        let numbers = parts[0].split(separator: "-", omittingEmptySubsequences: false)
        return numbers.allSatisfy { $0.count == 16 && $0.allSatisfy(\.isHexDigit) }
    }
}
