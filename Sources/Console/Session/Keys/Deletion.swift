import Base

struct Deletion: Hashable, Sendable {
    /// The memory of an entry in a log, besides its name.
    private static let overheadBytes = 96

    var key: Key
    var revision: Revision

    var sizeBytes: Int { key.bytes.count + Self.overheadBytes }
}
