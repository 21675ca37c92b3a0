/// Files of `/proc`. The kernel makes them while they are read, so they have no size.
package enum ProcFile {
    package static func text(_ path: String) -> String? {
        (try? FileReader.bytes(at: path)).map { String(decoding: $0, as: UTF8.self) }
    }

    /// The names in a directory. Empty if it cannot be read.
    package static func names(in path: String) -> [String] {
        guard let directory = opendir(path) else { return [] }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                String(cString: UnsafeRawPointer(pointer).assumingMemoryBound(to: CChar.self))
            }
            if !name.hasPrefix(".") { names.append(name) }
        }
        return names
    }
}
