import Base

/// The place or the time at which keys are read.
public enum KeyPoint: Hashable, Sendable {
    /// A revision of the cluster or file on the screen. 0: now.
    case revision(Revision)
    /// A snapshot file, or a cluster by its name or endpoints, as the person typed it.
    case place(String)
    /// The present keys of another directory, under the names that they would have below `asIfAt`.
    case directory(Key, asIfAt: Key)

    public static let now = KeyPoint.revision(0)

    package var isDirectory: Bool { if case .directory = self { true } else { false } }
}

/// A key that has another value at two points, or exists at only one.
public struct KeyDifference: Hashable, Sendable {
    public enum Kind: Hashable, Sendable { case added, changed, removed }

    /// nil: it did not exist.
    public var old: KeySummary?
    public var new: KeySummary?
    /// It does not pass the filter of the comparison.
    public var isFilteredOut = false

    /// - Precondition: at least one of the two exists.
    public init(old: KeySummary?, new: KeySummary?) {
        precondition(old != nil || new != nil, "a difference without a key")
        self.old = old
        self.new = new
    }

    public var key: Key { (new ?? old)!.key }
    public var kind: Kind { old == nil ? .added : new == nil ? .removed : .changed }
}

public struct DifferenceCounts: Hashable, Sendable {
    public var added: Int64 = 0
    public var changed: Int64 = 0
    public var removed: Int64 = 0
    public init() {}

    public var sum: Int64 { added + changed + removed }

    public mutating func count(_ kind: KeyDifference.Kind) {
        switch kind {
        case .added: added += 1
        case .changed: changed += 1
        case .removed: removed += 1
        }
    }

    public static func - (a: DifferenceCounts, b: DifferenceCounts) -> DifferenceCounts {
        var result = a
        result.added -= b.added
        result.changed -= b.changed
        result.removed -= b.removed
        return result
    }
}

/// The snapshot file on the other side of a comparison.
package struct SnapshotFacts: Hashable, Sendable {
    package var revision: Revision
    /// The file's last change.
    package var savedAt: Moment?

    package init(revision: Revision, savedAt: Moment?) {
        self.revision = revision
        self.savedAt = savedAt
    }
}

/// A part of a comparison's answer.
public struct DifferenceNews: Hashable, Sendable {
    /// By key, after those of the parts before.
    public var found: [KeyDifference]
    /// The counts so far, including keys that are not listed because there are too many.
    public var counts: DifferenceCounts
    public var scanned: Int64
    public var isFinished: Bool
    public var failure: String?
    /// The current step before the comparison begins.
    public var preparation: String?
    /// Only the first part has it.
    package var snapshot: SnapshotFacts?
    /// The revisions at which the two sides are read.
    package var oldRevision: Revision = .zero, newRevision: Revision = .zero

    public init(found: [KeyDifference], counts: DifferenceCounts, scanned: Int64, isFinished: Bool, failure: String? = nil, preparation: String? = nil) {
        self.preparation = preparation
        self.found = found
        self.counts = counts
        self.scanned = scanned
        self.isFinished = isFinished
        self.failure = failure
    }
}

/// Commands about the past, and about keys elsewhere.
public enum PastCommand: Hashable, Sendable {
    /// Find the newest revision at a time, and the oldest one that is kept. Answers: `.past`, and `.finished` with the revision.
    case find(RequestID, at: Moment)
    /// Find out which revisions are kept. Answer: `.past`.
    case survey
    /// All keys below `prefix` that differ between the two points, `limit` of them by name. Answers: `.differences`. A new comparison cancels the running one.
    /// With a `filter`, the values are read, and each difference says whether it passes.
    case compare(RequestID, prefix: Key, from: KeyPoint, to: KeyPoint, limit: Int, filter: String = "")
    case endComparison
}

/// The keys that a command applies to.
public enum KeyChoice: Hashable, Sendable {
    /// All keys with this prefix.
    case folder(Key)
    case keys([Key])
}

public enum PastNews: Hashable, Sendable {
    /// The oldest revision that can be read.
    case kept(from: Revision)
}
