import Base

/// Commands for the bookmarks of a cluster.
public enum BookmarkCommand: Hashable, Sendable {
    case list
    case add(Key)
    case remove(Key)
    /// Remembers the separator of the cluster's tree. `list` reports it with `DataEvent.separator`.
    case setSeparator(UInt8)
}
