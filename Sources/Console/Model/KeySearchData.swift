import Base

/// A search for the keys that match a pattern.
public struct SearchRequest: Hashable, Sendable {
    /// Only keys that begin with it are tested.
    package var prefix: Key
    package var pattern: KeyPattern
    package var limit: Int
    /// 0: now.
    package var revision = Revision.zero
    /// The names that need no request. nil: all keys are read from the cluster.
    package var index: KeyIndex?
    /// The names that the index lacks are left out, because they are on their way.
    package var skipsGaps = false
    /// The scan continues past the limit, to count the other matches.
    package var countsAll = false
    /// The search is for the keys that were deleted in so many last revisions. nil: it is for existing keys.
    package var deletionDepth: Int64?

    package init(prefix: Key, pattern: KeyPattern, limit: Int) {
        (self.prefix, self.pattern, self.limit) = (prefix, pattern, limit)
    }
}

/// A version of a key, as a search has judged it.
public struct RankedKey: Hashable, Sendable {
    package var summary: KeySummary
    /// nil: it does not match, or was deleted.
    package var rank: Int?

    package init(_ summary: KeySummary, rank: Int?) { (self.summary, self.rank) = (summary, rank) }
}

/// How far a search for deleted keys has come. The rank of such a key is the revision of its deletion.
public struct DeletionProgress: Hashable, Sendable {
    /// The deletions after this revision are read.
    package var after: Revision
    package var reached: Revision
    /// The newest revision at the start of the search.
    package var end: Revision
    /// The cluster keeps revisions before `after`.
    package var hasOlder: Bool
    /// Older releases of etcd do not report that a watch has caught up. There it has only been silent for long.
    package var isEndAssumed = false

    package init(after: Revision, end: Revision, hasOlder: Bool) {
        (self.after, reached, self.end, self.hasOlder) = (after, after, end, hasOlder)
    }

    package var isFinished: Bool { reached >= end }
}

public enum SearchNews: Hashable, Sendable {
    /// All matches so far.
    case found(KeyMatches, scanned: Int64, isFinished: Bool)
    case failed(String)
    /// The changes of keys since a search in values began. The screen does not get their values.
    case changed([RankedKey])
    /// Further deleted keys. They keep coming after the search has finished.
    case deleted([RankedKey], DeletionProgress)
}

public enum NameResponse: Hashable, Sendable {
    case page(NamePage)
    case failed(String)
}
