import Base

/// Transfers between keys and files, from the Keys screen.
public struct TransferCommand: Hashable, Sendable {
    public enum Act: Hashable, Sendable {
        /// Write keys to a new file, whose name determines the format. `folders` mean all keys with these prefixes. Without any keys and folders: all keys.
        case export(keys: [Key], folders: [Key], path: String)
        /// Check a file, and find out which keys a load would change.
        case compare(path: String)
        case load(path: String)
        /// Stop the running transfer.
        case stop
    }

    public var request: RequestID
    public var act: Act

    public init(_ request: RequestID, _ act: Act) {
        self.request = request
        self.act = act
    }

    /// nil: the command changes nothing.
    var change: Change? { if case .load = act { Change(request: request, title: "import keys") } else { nil } }
}

/// The changes that loading a file would make.
public struct TransferPreview: Hashable, Sendable {
    public var added = 0
    public var changed = 0
    /// Keys that already have that value.
    public var same = 0
    /// Some of the changed keys, or else of the added ones.
    public var examples: [Key] = []
    /// Keys that had a lease when they were dumped, and will not have one.
    public var unleased = 0
    /// Peculiarities of the file.
    public var notes: [String] = []

    public init() {}
    public var writes: Int { added + changed }
}
