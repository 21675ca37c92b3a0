import Base

/// Commands for editing several keys as one text.
public struct KeyTextCommand: Hashable, Sendable {
    public enum Act: Hashable, Sendable {
        /// `folder`: all keys with this prefix. Answer: `.text`.
        case read(keys: [Key], folder: Key?)
        /// Compare an edited text with the keys as they were read. Answer: `.edits`.
        case compare(text: [UInt8], base: [KeyValue])
        /// Each transaction writes all of its keys or none. Answer: `.undo`. If a later transaction was refused, it has fewer keys and the reason.
        case write([KeyEdit])
    }

    public var request: RequestID
    public var act: Act

    public init(_ request: RequestID, _ act: Act) {
        self.request = request
        self.act = act
    }

    /// nil: the command changes nothing.
    var change: Change? {
        guard case .write(let edits) = act else { return nil }
        return Change(request: request, title: "edit \(edits.count) keys") { _ in EtcdctlText.edits(edits) }
    }
}

/// A change of one key.
public struct KeyEdit: Hashable, Sendable {
    public var key: Key
    /// nil: the key is deleted.
    public var value: [UInt8]?
    public var lease: LeaseID
    /// The key before the change. nil: it does not exist. The edit is written only if this still holds.
    public var old: KeyValue?
    /// Whether another client wrote the key after the text was made.
    public var isOvertaken: Bool

    public init(key: Key, value: [UInt8]?, lease: LeaseID = 0, old: KeyValue?, isOvertaken: Bool = false) {
        self.key = key
        self.value = value
        self.lease = lease
        self.old = old
        self.isOvertaken = isOvertaken
    }
}

public enum KeyTextAnswer: Hashable, Sendable {
    case text([UInt8], [KeyValue])
    /// `leftOut`: the number of keys that are missing in the text. They stay as they are.
    case edits([KeyEdit], leftOut: Int)
}

/// Commands for the bookmarks of a cluster.
public enum BookmarkCommand: Hashable, Sendable {
    case list
    case add(Key)
    case remove(Key)
}
