/// Where backups lie. Every call blocks, until it is done or `stop` is set.
package protocol BackupTarget: Sendable {
    /// For messages.
    var title: String { get }
    /// Makes it ready for the first file.
    func prepare() throws
    /// The names of all files there, ours or not.
    func list(_ stop: StopSign) throws -> [String]
    /// Writes a file. It has its name only when `write` has returned, as far as the target can do that; when it throws, there is none.
    func put(_ name: String, _ stop: StopSign, _ write: (any ByteSink) throws -> Void) throws
    /// Passes on the bytes of a file, and does not tell the sink of its end.
    func get(_ name: String, _ stop: StopSign, into sink: any ByteSink) throws
    func delete(_ name: String, _ stop: StopSign) throws
}

extension BackupTarget {
    func put(_ name: String, _ bytes: [UInt8], _ stop: StopSign) throws { try put(name, stop) { try $0.write(bytes) } }

    func get(_ name: String, limit: Int, _ stop: StopSign) throws -> [UInt8] {
        let sink = MemorySink(limit: limit, name)
        try get(name, stop, into: sink)
        return sink.bytes
    }
}
