import QuarterdeckMemberLogs
import QuarterdeckPlatform

/// Finds the files that belong to one log: its rotated and packed parts, and those of each run of a container.
enum LogFiles {
    struct Family: Equatable {
        var name: String
        /// Oldest first.
        var paths: [String]

        /// The file that gets the new lines. nil: all are packed.
        var current: String? { paths.last { !packedEndings.contains(where: $0.hasSuffix) } }
    }

    static let fileLimit = 1_000
    private static let packedEndings = [".gz", ".xz", ".zst", ".bz2"]

    /// The logs in a folder and its subfolders, or the one to which a file belongs.
    /// - Returns: nil if there are more files than `fileLimit`.
    static func families(at path: String) -> [Family]? {
        guard isFolder(path) else {
            let folder = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
            let own = families(of: files(in: folder), in: folder).first { $0.paths.contains(path) }
            return [own ?? Family(name: stem(String(path.split(separator: "/").last ?? ""), among: []), paths: [path])]
        }
        var found: [Family] = []
        var folders = [path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path]
        var count = 0
        while let folder = folders.popLast() {
            let names = names(in: folder)
            count += names.count
            // The limit also ends a circle of links.
            guard count <= fileLimit else { return nil }
            found += families(of: files(in: folder), in: folder)
            folders += names.map { folder + "/" + $0 }.filter(isFolder)
        }
        // `cp1/etcd.log` and `cp2/etcd.log` differ by their folders.
        for twins in Dictionary(grouping: found.indices, by: { found[$0].name }).values where twins.count > 1 {
            let folders: [String] = twins.map { found[$0].paths[0].parentFolder.fileName }
            guard Set(folders).count == twins.count else { continue }
            for (place, folder) in zip(twins, folders) { found[place].name = folder }
        }
        return found.sorted { $0.paths[0] < $1.paths[0] }
    }

    static func isFolder(_ path: String) -> Bool { status(path).map { $0.st_mode & S_IFMT == S_IFDIR } ?? false }
    /// A pipe is not one.
    static func isFile(_ path: String) -> Bool { status(path).map { $0.st_mode & S_IFMT == S_IFREG } ?? false }

    static func firstBytes(of path: String) -> [UInt8]? { try? FileReader.bytes(at: path, limit: 256) }

    private static func status(_ path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }

    private static func names(in folder: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: folder + "/")) ?? []).filter { !$0.hasPrefix(".") }
    }

    private static func files(in folder: String) -> [String] { names(in: folder).filter { isFile(folder + "/" + $0) } }

    private static func families(of names: [String], in folder: String) -> [Family] {
        // kubelet numbers the runs of a container, in /var/log/pods/NAMESPACE_POD_UID/CONTAINER.
        let isContainer = names.contains { name in
            guard Int(name.prefix { $0 != "." }) != nil, let start = firstBytes(of: folder + "/" + name) else {
                return false
            }
            return start.prefix(50).has(" stderr ") || start.prefix(50).has(" stdout ")
        }
        let pod = folder.split(separator: "/").dropLast().last?.split(separator: "_") ?? []
        let container = String(pod.count == 3 ? pod[1] : pod.last ?? "log")
        let all = Set(names)
        let groups = Dictionary(grouping: names) { name in
            let stem = stem(name, among: all)
            return isContainer && Int(stem) != nil ? container : stem
        }
        func age(_ name: String) -> (Int, Int, Int) {
            let time = status(folder + "/" + name)?.st_mtim.tv_sec ?? 0
            // Copies have lost their times. The current file has the shortest name.
            return (isContainer ? Int(name.prefix { $0 != "." }) ?? 0 : 0, -name.count, time)
        }
        return groups.map { name, files in
            Family(name: name, paths: files.map { (age($0), $0) }.sorted { $0.0 < $1.0 }.map { folder + "/" + $0.1 })
        }
    }

    /// `etcd` for `etcd.log`, `etcd.log.2.gz`, `etcd.log-20270101` and `etcd-2027-01-01T03-00-00.000.log`.
    private static func stem(_ name: String, among names: Set<String>) -> String {
        // Docker names the file after the container's ID, which it shows with 12 digits.
        if name.dropFirst(64).hasPrefix("-json.log") { return String(name.prefix(12)) }
        let plain = packedEndings.first(where: name.hasSuffix).map { name.dropLast($0.count) } ?? name[...]
        func isRotation(_ text: Substring) -> Bool { text.allSatisfy { $0.isNumber || ".-_T".contains($0) } }
        if let ending = plain.firstRange(of: ".log"), isRotation(plain[ending.upperBound...]) {
            let base = plain[..<ending.lowerBound]
            let time = base.suffix(24)
            return String(time.count == 24 && time.hasPrefix("-20") && isRotation(time) ? base.dropLast(24) : base)
        }
        // Without ".log", a number may be a part of the name, as in 10.0.0.1.
        guard let mark = plain.lastIndex(where: { $0 == "." || $0 == "-" }), isRotation(plain[mark...]),
            names.contains(String(plain[..<mark]))
        else { return String(plain) }
        return String(plain[..<mark])
    }
}
