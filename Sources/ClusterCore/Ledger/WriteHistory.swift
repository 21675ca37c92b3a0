import Base
import DequeModule

/// A program and its user at the time of a write. Many writes share one.
final class Author {
    let program: ProgramIdentity
    let user: String

    init(_ program: ProgramIdentity, user: String) {
        self.program = program
        self.user = user
    }
}

/// The authors of the newest revisions, and the keys of the very newest.
struct WriteHistory {
    /// 24 bytes each.
    static let authorLimit = 65_536
    /// An author takes up to 500 bytes. Clients that make a new one for each write must not fill the memory.
    private static let differentAuthorLimit = 8_192
    private static let keyLimit = 256

    private struct Entry {
        var revision: Revision
        var at: Int64
        var author: Author
    }

    struct KeyedWrite {
        var revision: Revision
        var at: Int64
        var key: Key
    }

    /// In the order of the answers, which is almost that of the revisions.
    private var entries = Deque<Entry>()
    /// The number of entries that were the first with their author, and their positions.
    private var firstUses = Deque<Int>()
    private var added = 0
    private(set) var keyed = Deque<KeyedWrite>()

    /// - Parameter key: nil if the call does not show for certain which key has changed.
    mutating func add(_ revision: Revision, key: [UInt8]?, by author: Author, isNewAuthor: Bool, at now: Int64) {
        if entries.count == Self.authorLimit { entries.removeFirst() }
        entries.append(Entry(revision: revision, at: now, author: author))
        added += 1
        if isNewAuthor { firstUses.append(added) }
        if firstUses.count > Self.differentAuthorLimit {
            entries.removeFirst(max(0, entries.count - (added - firstUses.removeFirst())))
        }
        guard let key else { return }
        // The key is a copy, so that the call can use its memory again.
        let oldKey = keyed.count == Self.keyLimit ? keyed.removeFirst().key : Key([])
        var write = KeyedWrite(revision: revision, at: now, key: consume oldKey)
        key.withUnsafeBytes { write.key.bytes.overwrite(with: $0) }
        keyed.append(write)
    }

    /// Takes one pass, which ends when all are found.
    func authors(of revisions: [Revision]) -> [WriteAuthor] {
        guard let lowest = revisions.min(), let highest = revisions.max() else { return [] }
        var missing = Set(revisions)
        var found: [WriteAuthor] = []
        for entry in entries.reversed() where entry.revision >= lowest && entry.revision <= highest {
            guard missing.remove(entry.revision) != nil else { continue }
            let author = entry.author
            found.append(
                WriteAuthor(revision: entry.revision, at: entry.at, program: author.program, user: author.user))
            if missing.isEmpty { break }
        }
        return found
    }
}

/// A write for the log of writes. It has no value.
public struct LoggedWrite: Hashable, Sendable {
    public struct Change: Hashable, Sendable {
        public var isDelete: Bool
        public var range: KeyRange
    }

    public var operation: String
    public var changes: [Change]
    public var lease: LeaseID
    /// 0: not known.
    public var revision: Revision
    /// Not nil: the call failed, and may have been carried out.
    public var failure: String?
    public var program: ProgramIdentity
    public var user: String
}
