import Base

/// A key without its value, as lists show it.
public struct KeySummary: Hashable, Sendable {
    public var key: Key
    public var createRevision: Revision
    public var modRevision: Revision
    public var version: Int64
    /// 0: no lease.
    public var lease: LeaseID
    /// nil when listed keys-only.
    public var valueSizeBytes: Int?

    public init(
        key: Key, createRevision: Revision, modRevision: Revision, version: Int64, lease: LeaseID = .none,
        valueSizeBytes: Int? = nil
    ) {
        self.key = key
        self.createRevision = createRevision
        self.modRevision = modRevision
        self.version = version
        self.lease = lease
        self.valueSizeBytes = valueSizeBytes
    }
}

/// A change of a key, from a watch.
public struct KeyChange: Hashable, Sendable {
    /// The approximate size of an event on the link, without its key and value.
    package static let overheadBytes = 64

    public var summary: KeySummary
    public var isDelete: Bool

    public init(summary: KeySummary, isDelete: Bool) {
        self.summary = summary
        self.isDelete = isDelete
    }
}
