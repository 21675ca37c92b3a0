/// How the content of a backup's file becomes what lies on the target, and back: compressed, then encrypted if there is a key.
package struct FileCoding: Sendable {
    package var key: BackupKey?

    package init(key: BackupKey? = nil) { self.key = key }

    /// What it has on the target.
    struct Stored {
        var bytes: Int64
        var sha256: String
    }

    /// - Parameter content: writes it; the end is told here.
    func put(_ name: BackupName, on target: any BackupTarget, _ stop: StopSign, _ content: (any ByteSink) throws -> Void) throws -> Stored {
        precondition(name.isSealed == (key != nil), "\(name) and its key do not fit")
        var stored = Stored(bytes: 0, sha256: "")
        try target.put(name.description, stop) { out in
            let sum = ChecksumSink(out)
            let gzip = GzipWriter(key.map { SealWriter(sum, $0, name: name.description) } ?? sum)
            try content(gzip)
            try gzip.finish()
            stored = Stored(bytes: sum.count, sha256: sum.sha256)
        }
        return stored
    }

    /// Reads all of it.
    @discardableResult
    func get(_ name: BackupName, from target: any BackupTarget, _ stop: StopSign, into sink: any ByteSink) throws -> Stored {
        let gzip = GzipReader(sink, name.description)
        let sum = ChecksumSink(name.isSealed ? SealReader(gzip, key, name: name.description) : gzip)
        try target.get(name.description, stop, into: sum)
        try sum.finish()
        return Stored(bytes: sum.count, sha256: sum.sha256)
    }
}
