import Base

/// Commands for the bookmarks of a cluster.
public enum BookmarkCommand: Hashable, Sendable {
    case list
    case add(Key)
    case remove(Key)
}
