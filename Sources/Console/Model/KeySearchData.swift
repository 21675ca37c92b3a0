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

public enum SearchNews: Hashable, Sendable {
    /// All matches so far.
    case found(KeyMatches, scanned: Int64, isFinished: Bool)
    case failed(String)
    /// The changes of keys since a search in values began. The screen does not get their values.
    case changed([RankedKey])
}

public enum NameResponse: Hashable, Sendable {
    case page(NamePage)
    case failed(String)
}
