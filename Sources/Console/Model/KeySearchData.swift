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
    /// nil: the search is for existing keys.
    package var deletions: DeletionDepth?

    package init(prefix: Key, pattern: KeyPattern, limit: Int) {
        (self.prefix, self.pattern, self.limit) = (prefix, pattern, limit)
    }
}

/// How far back a search for deleted keys reads.
package enum DeletionDepth: Hashable, Sendable {
    /// The deletions that were read already, or else those that a cheap replay or a comparison of names finds.
    case usual
    /// The user has also asked for a replay of so many last revisions.
    case revisions(Int64)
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
    /// The newest revision at the start of the search.
    package var end: Revision
    /// The oldest revision that the cluster keeps.
    package var oldest: Revision
    /// The names were compared back to this revision. That finds all but short-lived keys.
    package var compared: Revision
    package var isComparing = true
    /// A watch reports all deletions after this revision. It is below `end` for a replay.
    package var after: Revision
    /// The position of that watch.
    package var reached: Revision
    /// Older releases of etcd do not report that a watch has caught up. There it has only been silent for long.
    package var isEndAssumed = false

    package init(after: Revision, of kept: ClosedRange<Revision>) {
        self.after = after
        reached = after
        end = kept.upperBound
        compared = kept.upperBound
        oldest = kept.lowerBound
    }

    /// A replay could find more.
    package var hasOlder: Bool { after > oldest }
    package var isReplaying: Bool { reached < end }
    package var isFinished: Bool { !isComparing && !isReplaying }

    package func compacted(at revision: Revision) -> DeletionProgress {
        var progress = self
        progress.after = max(after, revision)
        progress.compared = max(compared, revision)
        progress.oldest = max(oldest, revision)
        return progress
    }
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
