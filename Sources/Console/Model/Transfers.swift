import Base

/// Exports of keys, from the Keys screen.
public struct TransferCommand: Hashable, Sendable {
    public enum Act: Hashable, Sendable {
        /// Write keys to a new file, whose name determines the format. Revision 0 is now.
        case export(KeyChoice, at: Revision, path: String)
        /// Write only the value of one key to a new file, byte for byte.
        case saveValue(Key, at: Revision, path: String)
        case saveDiff(DiffRequest, path: String)
        /// Stop the running transfer.
        case stop
    }

    public var request: RequestID
    public var act: Act

    public init(_ request: RequestID, _ act: Act) {
        self.request = request
        self.act = act
    }
}

/// The differences of a comparison, to be saved as a unified diff.
public struct DiffRequest: Hashable, Sendable {
    /// The first line of the file. It names the two sides and the scope.
    package var title: String
    package var keys: [Key]
    package var other: KeyPoint
    package var otherRevision: Revision
    package var ownRevision: Revision
    package var showsSecrets: Bool

    package init(title: String, keys: [Key], other: KeyPoint, news: DifferenceNews, showsSecrets: Bool) {
        (self.title, self.keys, self.other, self.showsSecrets) = (title, keys, other, showsSecrets)
        (otherRevision, ownRevision) = (news.oldRevision, news.newRevision)
    }
}
