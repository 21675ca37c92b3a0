@_exported import struct Client.KeyValue
@_exported import struct Client.WatchEvent
@_exported import QuarterdeckKeyIndex

import Base

// The console uses the client library's types for keys and their changes.
extension KeyValue {
    /// The key, as the tree and the lists hold it.
    package var path: Key { Key(key) }

    package var summary: KeySummary { KeySummary(self, valueSize: value.count) }
}

extension KeySummary {
    /// `valueSize` is nil if the key was read without its value.
    package init(_ kv: KeyValue, valueSize: Int?) {
        self.init(
            key: kv.path, createRevision: kv.createRevision, modRevision: kv.modRevision, version: kv.version,
            lease: kv.lease, valueSizeBytes: valueSize)
    }
}

/// A watch event with the time at which the console received it. etcd does not record timestamps.
public struct ReceivedEvent: Hashable, Sendable {
    package struct Word: Hashable, Sendable {
        /// Empty for the whole value.
        package var field: String
        package var letters: String

        package init(field: String, letters: String) { (self.field, self.letters) = (field, letters) }
    }

    public var at: Moment
    public var change: WatchEvent
    /// The ways in which it differs from the previous version, such as the names of fields. nil: it was not compared.
    package var traits: [String]?
    /// The short texts that fields have taken by this event.
    package var words: [Word] = []
    /// For the deletion of a key with a lease: the lease was gone just afterwards. nil: it is not known.
    package var hasLeaseEnded: Bool?
    /// For an event that was queued or replayed: the latest time at which it can have been written.
    package var writtenBy: Moment?

    public init(_ change: WatchEvent, at: Moment) {
        self.change = change
        self.at = at
    }

    public var kv: KeyValue { change.kv }
    public var revision: Revision { change.kv.modRevision }
    public var key: Key { change.kv.path }
    public var isDelete: Bool { change.kind == .delete }
    /// nil if the event created the key, or if the earlier version is compacted.
    public var previousValue: [UInt8]? { change.previous?.value }
    /// About the memory that it takes.
    package var weightBytes: Int {
        400 + 32 * words.count + 2 * kv.key.count + kv.value.count + (previousValue?.count ?? 0)
    }
}

extension Key {
    /// The canary and the workload write below it.
    package static let consolePrefix = "/quarterdeck/"
    package static let canaryPrefix = consolePrefix + "canary/"
}
