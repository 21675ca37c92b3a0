import Base

/// The change of one key, from the version that the user saw to its new value and lease.
public struct KeyEdit: Hashable, Sendable {
    /// Another client has changed the key since the user saw it. The user must decide before anything is written.
    package enum Conflict: Hashable, Sendable {
        /// With the version that the user saw before. nil: the key did not exist.
        case changed(since: KeyValue?)
        /// A list showed another revision of the key, or of the key that is copied to it. Its value is not known.
        case changedSinceListed(isSource: Bool)
    }

    package var key: Key
    /// The version that the review shows. nil: the key does not exist. The edit is written only while this holds.
    package var seen: KeyValue?
    /// nil: the key is deleted.
    package var value: [UInt8]?
    package var lease: LeaseID
    /// If the key exists, it keeps its present lease. `lease` then follows `seen`.
    package var keepsLease = false
    /// The other key of a rename. Both edits are adjacent, and one transaction writes them.
    package var partner: Key?
    package var conflict: Conflict?
    /// Why programs may not be able to read the new value, such as broken JSON.
    package var problem: String?
    /// The new value has a password, which the `etcdctl` line must not show.
    package var hasSecret = false
    /// For a copy: the revision of the key that is copied.
    var sourceRevision: Revision?

    package init(_ key: Key, seen: KeyValue?, value: [UInt8]?, lease: LeaseID, partner: Key? = nil) {
        self.key = key
        self.seen = seen
        self.value = value
        self.lease = lease
        self.partner = partner
    }

    /// Changes only the value.
    /// - Parameter lease: for a key that does not exist.
    package static func put(_ key: Key, _ value: [UInt8], over seen: KeyValue?, lease: LeaseID = 0) -> KeyEdit {
        var edit = KeyEdit(key, seen: seen, value: value, lease: seen?.lease ?? lease)
        edit.keepsLease = true
        return edit
    }

    package static func delete(_ seen: KeyValue) -> KeyEdit { KeyEdit(seen.path, seen: seen, value: nil, lease: 0) }

    /// Whether the key is already as it shall be. Half of a rename never is.
    var isNeedless: Bool { partner == nil && value == seen?.value && (value == nil || lease == seen?.lease) }

    /// Whether a value is deleted or overwritten. A rename keeps it under the other name.
    package var losesValue: Bool { seen != nil && value != seen?.value && (value != nil || partner == nil) }

    /// Whether a key that would end with its lease becomes permanent.
    package var losesLease: Bool { value != nil && lease == 0 && seen?.lease ?? 0 != 0 }

    /// The edit that takes this one back, once it is written at `revision`.
    func reversed(at revision: Revision) -> KeyEdit {
        let written = value.map { KeyValue(key: key.bytes, value: $0, modRevision: revision, lease: lease) }
        var edit = KeyEdit(key, seen: written, value: seen?.value, lease: seen?.lease ?? 0, partner: partner)
        edit.keepsLease = written != nil && seen?.lease == lease
        return edit
    }
}

extension KeyValue? {
    /// A write of the same value with the same lease changes only the revision. It is not a conflict.
    package func hasSameContent(as other: KeyValue?) -> Bool {
        self?.value == other?.value && self?.lease == other?.lease
    }
}

extension [Key] {
    /// The only key, or the directory that holds all of them. nil: only the root does.
    package var sharedPath: Key? {
        guard count > 1, let low = self.min(), let high = self.max() else { return first }
        let shared = zip(low.bytes, high.bytes).prefix { $0 == $1 }.map(\.0)
        guard let end = shared.lastIndex(of: UInt8(ascii: "/")), end > 0 else { return nil }
        return Key([UInt8](shared[...end]))
    }
}
