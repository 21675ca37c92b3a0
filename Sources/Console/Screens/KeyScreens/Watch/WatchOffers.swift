import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// The prefixes that the view offers while no watch is open.
struct WatchOffers: Sendable {
    private static let pageLimit = 60
    private static let depthLimit = 3

    var list = ListPanel<WatchTarget>()
    private(set) var keyCounts: [WatchTarget: Int64] = [:]
    private(set) var request: DirectoryRequest?
    private(set) var failure: String?
    /// The directories have more entries than were read.
    private(set) var hasMore = false
    /// The user may also read ranges of keys, which a watch of this view cannot name.
    private(set) var hasRanges = false
    private var found: [WatchTarget] = []
    private var depth = 0

    /// - Returns: the read that lists the directories at the top.
    mutating func start(separator: UInt8?) -> DirectoryRequest {
        let top = DirectoryRequest(prefix: Key([]), separator: separator ?? 0x2f, limit: Self.pageLimit)
        (found, keyCounts, depth, failure, hasMore, request) = ([], [:], 0, nil, false, top)
        return top
    }

    /// - Returns: the next read, if the page has only one directory.
    mutating func receive(_ page: DirectoryPage) -> DirectoryRequest? {
        guard page.request == request else { return nil }
        (request, failure, hasMore) = (nil, page.failure, !page.isComplete)
        var directories: [Key] = []
        for case .directory(let prefix, let count) in page.entries {
            directories.append(prefix)
            keyCounts[.prefix(prefix)] = count
            // A separator alone says no more than "all keys".
            if prefix.bytes.count > 1 { found.append(.prefix(prefix)) }
        }
        depth += 1
        guard depth < Self.depthLimit, let first = directories.first, directories.count == 1 || first.bytes.count == 1
        else { return nil }
        request = DirectoryRequest(prefix: first, separator: page.request.separator, limit: Self.pageLimit)
        return request
    }

    /// A watch on a directory fails if the user may read only a part of it, so such a user gets the permissions.
    mutating func show(_ access: KeyAccess) {
        guard !access.isAll else { return list.show([.prefix(Key([]))] + found) }
        let ranges = access.keys.intervals.filter { $0.isOneKey || $0.isPrefix }
        hasRanges = ranges.count < access.keys.intervals.count
        list.show(ranges.map { $0.isOneKey ? .key(Key($0.start)) : .prefix(Key($0.start)) })
    }
}
