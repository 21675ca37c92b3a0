import Base
import QuarterdeckModel

/// Owns a `KeyIndex`, and chooses the pages that fill it: first what is in sight, then the rest if it fits.
///
/// For each page, etcd walks over the whole rest of its range to count it. So pages are as large as the link allows.
package struct IndexLoader: Hashable, Sendable {
    /// The names that the screens need now.
    struct Demand {
        /// The user waits for the first names of these ranges. They are read beside any page under way.
        var urgent: [KeyBounds] = []
        var sights: [Sight] = []
        /// Ranges of which all names are needed.
        var ranges: [KeyBounds] = []
        /// The other names may be read too.
        var fills = false
    }

    private struct Read: Hashable, Sendable {
        var request: NameRequest
        var sentAt: Moment
        /// The changes in its range since then, which the page may lack.
        var missed: [KeyChange] = []
        /// The watch has begun at this revision since. An older page would lack the changes in between.
        var leastRevision = Revision.zero
    }

    private enum Limit {
        static let pages = 4
        static let counts = 32
        /// The names of a page that the user waits for, or that only has to find the next large directory.
        static let smallPage = 250
        static let firstPage = 2_000
        /// For rows in sight while the index does not fill, and while it does; and for the rest.
        static let page = (partial: 5_000, visible: 20_000, rest: 50_000)
        static let pageBytes = 4 << 20
        static let pageMilliseconds: Int64 = 1_000
        /// The user does not wait for the rest, so its pages may take so many times longer. On a link with loss, most
        /// of a small page's time is its round trip and the repair of its last packets.
        static let restFactor = 8
        /// etcd before 3.7 loads the value of each name. These bound that for a page, and for a whole index.
        static let valueBytes: (page: Int64, all: Int64) = (64 << 20, 1 << 30)
        static let missedChanges = 100_000
        /// A gap is read from its end if it has more pages and more rows than these. Finding the end takes about six
        /// round trips.
        static let forward: (pages: Int, rows: Int64) = (6, 60)
    }

    /// About 550,000 keys with names of 50 bytes.
    static let defaultLimitBytes = 48 << 20

    package private(set) var index: KeyIndex
    /// 0: the present keys.
    let revision: Revision
    let limitBytes: Int
    /// The reason why the last read has failed. It stays until one succeeds.
    package private(set) var failure: String?
    /// The number of pages so far.
    private(set) var pageCount = 0
    /// The size of the cluster's database. 0: not known.
    var storeBytes: Int64 = 0
    private let isWholeStore: Bool
    private var reads: [RequestID: Read] = [:]
    /// No read begins after a failure, until `retry`.
    package private(set) var isPaused = false
    private var pageSize = Limit.firstPage
    /// A lower bound for the number of all keys.
    private(set) var keyCount: Int64 = 0
    private var hasDroppedNames = false

    init(_ access: KeyAccess, at revision: Revision = 0, limitBytes: Int = defaultLimitBytes) {
        index = KeyIndex(readable: access.keys)
        (self.revision, self.limitBytes, isWholeStore) = (revision, limitBytes, access.isAll)
    }

    /// All names fit into the memory, and reading them is cheap enough for the cluster.
    var fitsAll: Bool {
        !hasDroppedNames && keyCount <= limitBytes / bytesPerKey
            && (!isWholeStore || storeBytes <= Limit.valueBytes.all)
    }

    private var bytesPerKey: Int { max(1, index.keys.sizeBytes / max(1, index.keys.count)) }

    // MARK: Requests

    /// - Returns: the reads to start. The caller must call `begin` for each.
    func plan(_ demand: Demand) -> [NameRequest] {
        guard !isPaused, !index.isComplete else { return [] }
        let open = reads.values.map(\.request)
        let openPages = open.filter { $0.limit > 0 }
        let fills = demand.fills && fitsAll
        var pages = demand.urgent.compactMap { index.missing(in: $0).first }
            .filter { bounds in !openPages.contains { $0.bounds.start == bounds.start && !$0.isFromEnd } }
            .map { NameRequest($0, limit: Limit.smallPage) }
        var taken = (openPages + pages).map(\.bounds)
        var wanted = visiblePages(demand, size: size(atMost: fills ? Limit.page.visible : Limit.page.partial))
        if wanted.isEmpty, fills, taken.isEmpty { wanted = remainingPages() }
        for var request in wanted {
            for part in request.bounds.subtracting(taken) {
                request.bounds = part
                taken.append(part)
                if openPages.count + pages.count < Limit.pages { pages.append(request) }
            }
        }
        // A small index is full as soon as the counts would be there.
        guard !fills || keyCount > Limit.page.rest else { return pages }
        let openCounts = open.filter { $0.limit == 0 }.map(\.bounds)
        return pages + counts(demand, besides: taken + openCounts, atMost: Limit.counts - openCounts.count)
    }

    private func visiblePages(_ demand: Demand, size: Int) -> [NameRequest] {
        var pages: [NameRequest] = []
        for sight in demand.sights {
            for row in sight.gapRows {
                let (bounds, keysPerRow) = (sight.tree[row].bounds, sight.keysPerRow(before: row))
                let longest = max(Int64(Limit.forward.pages * size), Limit.forward.rows * keysPerRow)
                let isFromEnd = row < sight.focus && index.unreadCount(around: bounds) > longest
                // A large page would end in the next large directory, like a small one.
                let limit = keysPerRow > size && !isFromEnd ? Limit.smallPage : size
                pages += index.missing(in: bounds).map { NameRequest($0, limit: limit, isFromEnd: isFromEnd) }
            }
            pages += index.old(in: sight.bounds).map { NameRequest($0, limit: size) }
        }
        return pages + demand.ranges.flatMap(index.missing).map { NameRequest($0, limit: size) }
    }

    private func remainingPages() -> [NameRequest] {
        let gaps = index.missing(in: .everything).prefix(Limit.pages)
        let size = size(atMost: Limit.page.rest, factor: Limit.restFactor)
        // Most gaps are the small ends of directories, so all of them together bring at most two pages.
        return gaps.map { NameRequest($0, limit: size / (gaps.count > 2 ? 2 : 1)) }
    }

    private func counts(_ demand: Demand, besides taken: [KeyBounds], atMost limit: Int) -> [NameRequest] {
        var parts: [KeyBounds] = []
        for bounds in demand.sights.flatMap(\.counted) {
            for gap in index.uncounted(in: bounds) where parts.count < limit { parts += gap.subtracting(taken + parts) }
        }
        return parts.prefix(max(0, limit)).map { NameRequest($0, limit: 0) }
    }

    private func size(atMost limit: Int, factor: Int = 1) -> Int {
        // The first page has to assume that few keys fill the store.
        let valueBytes = max(1, storeBytes / max(keyCount, Int64(Limit.firstPage)))
        let fitting = min(Limit.pageBytes / bytesPerKey, Int(Limit.valueBytes.page / valueBytes))
        return max(Limit.smallPage, min(factor * pageSize, limit, fitting))
    }

    mutating func begin(_ id: RequestID, _ request: NameRequest, at now: Moment) -> ClusterCommand {
        var request = request
        request.revision = revision
        reads[id] = Read(request: request, sentAt: now)
        return .loadNames(id, request)
    }

    mutating func retry() { isPaused = false }

    // MARK: Responses and changes

    /// Returns false if the response was not used.
    mutating func receive(_ id: RequestID, _ response: NameResponse, at now: Moment) -> Bool {
        guard let read = reads.removeValue(forKey: id) else { return false }
        switch response {
        case .failed(let reason): (failure, isPaused, pageSize) = (reason, true, Limit.firstPage)
        case .page(let page):
            guard page.revision >= read.leastRevision else { return false }
            index.insert(page, missed: read.missed)
            pageCount += 1
            if !isPaused { failure = nil }
            keyCount = max(keyCount, Int64(index.keys.count) + index.unreadCount(around: .everything))
            guard page.keys.count >= Limit.firstPage else { break }
            let took = max(now.since(read.sentAt).milliseconds, Limit.pageMilliseconds / 16)
            pageSize = max(Limit.firstPage, page.keys.count * Int(Limit.pageMilliseconds) / Int(took))
        }
        return true
    }

    mutating func watchBegins(after revision: Revision) {
        for id in reads.keys { reads[id]?.leastRevision = revision }
    }

    mutating func apply(_ changes: [KeyChange]) {
        index.apply(changes)
        for (id, bounds) in reads.mapValues(\.request.bounds) {
            reads[id]?.missed += changes.filter { bounds.contains($0.summary.key.bytes) }
            if reads[id]?.missed.count ?? 0 > Limit.missedChanges { reads[id] = nil }
        }
    }

    /// The names in `bounds` may be out of date, and so may the pages that are under way.
    mutating func invalidate(_ bounds: KeyBounds) {
        index.invalidate(bounds)
        reads = reads.filter { !$0.value.request.bounds.overlaps(bounds) }
        isPaused = false
        if bounds == .everything { (keyCount, hasDroppedNames) = (Int64(index.keys.count), false) }
    }

    /// Like `invalidate`, but the names are read again only where they are needed.
    mutating func forget(_ bounds: KeyBounds) {
        invalidate(bounds)
        index.forget(bounds)
    }

    var isOverLimit: Bool { index.keys.sizeBytes > limitBytes }

    /// Drops the names that nothing needs.
    mutating func trim(to demand: Demand) {
        let firstNames = demand.urgent.compactMap { index.keys.positions(in: $0).first }.map { index.keys[$0].key }
        let kept = demand.sights.flatMap(\.needed) + demand.ranges + firstNames.map(KeyBounds.init(key:))
        index.keep(only: KeyRangeSet(bounds: kept))
        hasDroppedNames = true
    }
}
