import Base

/// Directories at one depth that have mostly the same names in them, such as one directory for each service.
package struct AlikeDirectories: Hashable, Sendable {
    /// A larger directory is not read for a table.
    package static let keyLimit = 5_000
    private static let depthLimit = 3

    /// The directories, with their whole paths, ascending.
    package let rows: [Key]
    /// The paths below them, ascending. Names that few directories have are included.
    package let names: [[UInt8]]

    /// Takes the deepest level whose directories are alike: `dev/auth/` and `prod/auth/`, not `dev/` and `prod/`.
    /// - Parameter keys: all keys below `prefix`.
    package init?(_ keys: [Key], below prefix: Key, separator: UInt8) {
        for depth in (1...Self.depthLimit).reversed() {
            var directories: [Key: [[UInt8]]] = [:]
            for key in keys {
                let cuts = key.bytes.indices.dropFirst(prefix.bytes.count).lazy.filter { key.bytes[$0] == separator }
                guard let cut = cuts.dropFirst(depth - 1).first else { continue }
                directories[Key(Array(key.bytes[...cut])), default: []].append(Array(key.bytes[(cut + 1)...]))
            }
            var counts: [[UInt8]: Int] = [:]
            for name in directories.values.joined() { counts[name, default: 0] += 1 }
            // More than half of all keys must have a name that more than half of the directories have.
            let shared = counts.values.filter { $0 >= 2 && $0 * 2 > directories.count }.reduce(0, +)
            guard shared * 2 > keys.count else { continue }
            rows = directories.keys.sorted()
            names = counts.keys.sorted { $0.lexicographicallyPrecedes($1) }
            return
        }
        return nil
    }
}
