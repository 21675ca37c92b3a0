import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckValues

/// Reads keys for the console. All requests are bounded: 1,000 values or 10,000 names at most.
final class KeyReader: Sendable {
    static let pageLimit: Int64 = 1_000

    let source: any KeySource
    let mailbox: Mailbox
    /// The readable part of the key space. nil: all of it.
    private let scope: KeyScope?
    let places: KeyPlaces
    /// The time at which a revision was created, if known.
    let time: @Sendable (Revision) -> Moment?

    init(
        _ source: any KeySource, scope: KeyScope?, mailbox: Mailbox, in tasks: TaskTree,
        time: @escaping @Sendable (Revision) -> Moment? = { _ in nil }
    ) {
        places = KeyPlaces(in: tasks)
        self.source = source
        self.scope = scope
        self.mailbox = mailbox
        self.time = time
    }

    var access: KeyAccess { scope?.access ?? .all }

    func within<Result: Sendable>(_ read: @Sendable (KeyAccess) async throws -> Result) async throws -> Result {
        guard let scope else { return try await read(.all) }
        return try await scope.within(read)
    }

    // MARK: Directory

    func loadDirectory(_ request: DirectoryRequest) async {
        if let page = await page(request) { mailbox.post(.directory(page)) }
    }

    /// nil: the read was cancelled.
    func page(_ request: DirectoryRequest) async -> DirectoryPage? {
        var page = DirectoryPage(request: request, entries: [], isComplete: false, revision: request.revision)
        do {
            page = try await within { access in
                var page =
                    switch request.direction {
                    case .forward: try await self.forward(request, access)
                    case .backward: try await self.backward(request, access)
                    }
                page.entries = try await self.counted(page.entries, page.revision, access)
                return page
            }
        } catch is CancellationError {
            return nil
        } catch {
            page.failure = errorText(error)
        }
        return page
    }

    /// The directory below `prefix` that contains `key`, with its separator. nil: the key is a direct child.
    private func directory(of key: [UInt8], _ request: DirectoryRequest) -> [UInt8]? {
        guard let separator = request.separator, let place = key.dropFirst(request.prefix.bytes.count).firstIndex(of: separator) else { return nil }
        return Array(key[...place])
    }

    /// The lower bound of the entries after `child`: if it is a directory, after everything below it.
    private func start(after child: Key, _ request: DirectoryRequest) -> [UInt8]? {
        let isDirectory = request.separator != nil && child.bytes.last == request.separator && child.bytes.count > request.prefix.bytes.count
        return isDirectory ? child.prefixEnd?.bytes : child.bytes + [0]
    }

    /// The directories that contain the readable keys, as the top of the tree.
    private func tops(_ request: DirectoryRequest, _ access: KeyAccess) async throws -> DirectoryPage? {
        guard request.prefix.bytes.isEmpty else { return nil }
        let tops = access.tops(separator: request.separator).filter { top in
            (request.after.map { $0 < top } ?? true) && (request.before.map { top < $0 } ?? true)
        }
        guard !access.tops(separator: request.separator).isEmpty else { return nil }
        let first = access.keys.intervals[0].range
        let newest = try await source.range(RangeQuery(first, limit: 1, isSerializable: request.mayBeOld, keysOnly: true)).header.revision
        let revision = request.revision > 0 ? request.revision : newest
        return DirectoryPage(request: request, entries: tops.map { .directory(prefix: $0, keyCount: nil) }, isComplete: true, revision: revision)
    }

    /// Skip-scan: reads a few keys, and continues after each directory that it finds.
    private func forward(_ request: DirectoryRequest, _ access: KeyAccess) async throws -> DirectoryPage {
        if let tops = try await tops(request, access) { return tops }
        var page = DirectoryPage(request: request, entries: [], isComplete: false, revision: request.revision)
        let end = request.before ?? request.prefix.prefixEnd
        var next: Key? = request.prefix
        if let after = request.after { next = start(after: after, request).map { Key($0) } }
        // Begin with a small batch, also after each directory, since its other keys are skipped. Long runs of plain keys get larger batches.
        var batch: Int64 = request.separator == nil ? Self.pageLimit : 32
        while page.entries.count < request.limit {
            guard let part = next.flatMap({ access.parts(from: $0, to: end).first }) else {
                page.isComplete = true
                break
            }
            let limit = request.separator == nil ? min(batch, Int64(request.limit - page.entries.count)) : batch
            // The whole page has one revision.
            let result = try await source.range(RangeQuery(part.range, limit: limit, revision: page.revision, isSerializable: request.mayBeOld, keysOnly: true))
            if page.revision == 0 { page.revision = result.header.revision }
            var lastDirectory: [UInt8]?
            for kv in result.kvs where page.entries.count < request.limit {
                if let directory = directory(of: kv.key, request) {
                    if directory == lastDirectory { continue }
                    lastDirectory = directory
                    page.entries.append(.directory(prefix: Key(directory), keyCount: nil))
                    next = Key(directory).prefixEnd
                } else {
                    page.entries.append(.key(KeySummary(kv, valueSize: nil)))
                    next = Key(kv.key + [0])
                }
            }
            // (Stop if a server claims that there are more keys, but returns none.)
            if !result.more || result.kvs.isEmpty, page.entries.count < request.limit {
                // Continue with the next readable part, if there is one.
                next = part.end.flatMap { end in next.map { max($0, Key(end)) } }
                batch = 32
                continue
            }
            batch = lastDirectory == nil ? min(Self.pageLimit, batch * 4) : 32
        }
        if !page.isComplete { page.isComplete = next.map { access.parts(from: $0, to: end).isEmpty } ?? true }
        return page
    }

    /// The last `limit` entries before an end. etcd sorts the whole range for such a request, so the range is narrowed first.
    private func backward(_ request: DirectoryRequest, _ access: KeyAccess) async throws -> DirectoryPage {
        if let tops = try await tops(request, access) { return tops }
        var page = DirectoryPage(request: request, entries: [], isComplete: false, revision: request.revision)
        var low = request.prefix
        if let after = request.after {
            guard let start = start(after: after, request) else {
                page.isComplete = true
                return page
            }
            low = Key(start)
        }
        var end = request.before ?? request.prefix.prefixEnd
        while page.entries.count < request.limit {
            guard let part = access.parts(from: low, to: end).last else {
                page.isComplete = true
                break
            }
            let wanted = Int64(max(32, request.limit - page.entries.count))
            let narrow = try await narrowed(from: part.start, to: part.end, wanted: wanted, revision: &page.revision, isOld: request.mayBeOld)
            var query = RangeQuery(
                KeyBounds(start: narrow, end: part.end).range, limit: min(Self.pageLimit, wanted), revision: page.revision,
                isSerializable: request.mayBeOld, keysOnly: true)
            query.order = .descending
            let result = try await source.range(query)
            if page.revision == 0 { page.revision = result.header.revision }
            let before = page.entries.count
            var skipped = false
            for kv in result.kvs where page.entries.count < request.limit {
                if let end, !(Key(kv.key) < end) { continue }
                if let directory = directory(of: kv.key, request) {
                    page.entries.append(.directory(prefix: Key(directory), keyCount: nil))
                    end = Key(directory) // everything else in it is below this entry
                    skipped = true
                } else {
                    page.entries.append(.key(KeySummary(kv, valueSize: nil)))
                    end = Key(kv.key)
                }
            }
            if page.entries.count >= request.limit { break }
            // Nothing is left in this range. Continue before it.
            if !result.more && !skipped || page.entries.count == before || result.kvs.isEmpty { end = Key(narrow) }
        }
        page.entries.reverse()
        return page
    }

    /// A lower bound above `low` that leaves at least `wanted` keys, but not many more, before `end`. Found by bisection with count-only requests. Returns
    /// `low` itself if the range is small enough or no better bound is found.
    private func narrowed(from low: [UInt8], to end: [UInt8]?, wanted: Int64, revision: inout Revision, isOld: Bool) async throws -> [UInt8] {
        let acceptable = max(5_000, wanted * 4)
        let all = try await source.range(RangeQuery(KeyBounds(start: low, end: end).range, revision: revision, isSerializable: isOld, countOnly: true))
        if revision == 0 { revision = all.header.revision }
        guard all.count > acceptable else { return low }
        var below = low, above = end ?? [UInt8](repeating: 0xff, count: low.count + 2)
        for _ in 0..<48 {
            guard let middle = Self.midpoint(below, above) else { return below }
            let count = try await source.range(RangeQuery(KeyBounds(start: middle, end: end).range, revision: revision, isSerializable: isOld, countOnly: true)).count
            if count > acceptable { below = middle } else if count < wanted { above = middle } else { return middle }
        }
        return below
    }

    /// A byte string about half way between two others. nil: there is no useful one.
    static func midpoint(_ low: [UInt8], _ high: [UInt8]) -> [UInt8]? {
        var shared = 0
        while shared < low.count, shared < high.count, low[shared] == high[shared] { shared += 1 }
        func fraction(_ key: [UInt8]) -> UInt64 {
            var value: UInt64 = 0
            for offset in 0..<7 { value = value << 8 | (shared + offset < key.count ? UInt64(key[shared + offset]) : 0) }
            return value
        }
        let a = fraction(low), b = fraction(high)
        guard b > a, b - a > 1 else { return nil }
        var middle = Array(low[..<min(shared, low.count)])
        let value = a + (b - a) / 2
        for offset in (0..<7).reversed() { middle.append(UInt8(truncatingIfNeeded: value >> (8 * UInt64(offset)))) }
        while middle.count > shared + 1, middle.last == 0 { middle.removeLast() }
        return middle
    }

    /// Adds to each directory the number of keys below it, with a few count-only requests at a time.
    private func counted(_ entries: [DirectoryEntry], _ revision: Revision, _ access: KeyAccess) async throws -> [DirectoryEntry] {
        var entries = entries
        let directories = entries.indices.compactMap { index -> (Int, Key)? in
            if case .directory(let prefix, nil) = entries[index] { (index, prefix) } else { nil }
        }
        let source = source
        try await withThrowingTaskGroup(of: (Int, Key, Int64?).self) { group in
            var waiting = directories[...]
            func add() {
                guard let (index, prefix) = waiting.popFirst() else { return }
                group.addTask {
                    // The count is optional. If it is refused (compacted, or no permission), the entry has none.
                    var sum: Int64 = 0
                    for part in access.parts(from: prefix, to: prefix.prefixEnd) {
                        let query = RangeQuery(part.range, revision: revision, isSerializable: true, countOnly: true)
                        guard let count = try? await source.range(query).count else { return (index, prefix, nil) }
                        sum += count
                    }
                    return (index, prefix, sum)
                }
            }
            for _ in 0..<16 { add() }
            while let (index, prefix, count) = try await group.next() {
                entries[index] = .directory(prefix: prefix, keyCount: count)
                add()
            }
        }
        return entries
    }

    // MARK: One key

    func loadValue(_ id: RequestID, _ key: Key, _ point: KeyPoint, isOld: Bool = false) async {
        do {
            let (source, revision) = try await places.source(of: point, own: source)
            let found = try await source.range(RangeQuery(.single(key), revision: revision, isSerializable: isOld)).kvs.first
            try Task.checkCancellation()
            let value = found
            mailbox.post(.value(id, key: key, value: value, failure: nil))
            if let value { await decode(value) }
        } catch is CancellationError {
            return
        } catch {
            mailbox.post(.value(id, key: key, value: nil, failure: errorText(error)))
        }
    }

    // MARK: Many keys

    /// The limit for the values in a page.
    private static let pageBytes = 1 << 20

    /// etcd counts the rest of the range for each page, so small pages make a scan quadratic.
    private static let namesPageLimit: Int64 = 10_000

    func search(_ id: RequestID, _ prefix: Key, _ pattern: KeyPattern, _ limit: Int, revision: Revision, isOld: Bool = false) async {
        do {
            try await within { access in
                let filter: Filter
                do { filter = try Filter(pattern) } catch { throw CommandFailure(description: "\(error)") }
                var scanned: Int64 = 0
                var found = 0
                var best = BestMatches(pattern, limit: limit)
                // etcd sorts the whole range for each descending page, so a reversed search keeps the end of a scan.
                var last: [KeySummary]? = pattern.isReversed && best == nil ? [] : nil
                for part in access.parts(from: prefix, to: prefix.prefixEnd) {
                    let query = RangeQuery(part.range, revision: revision, isSerializable: isOld, keysOnly: !pattern.isInValues)
                    var pages = SourcePages(self.source, query, pageSize: pattern.isInValues ? 10 : Self.pageLimit)
                    while let page = try await pages.next() {
                        try Task.checkCancellation()
                        scanned += Int64(page.count)
                        var matches: [KeySummary] = []
                        for kv in page where found < limit {
                            try Task.checkCancellation()
                            guard filter.passes(FilterRow(keys: [kv.key], value: kv.value)), best?.admits(kv) ?? true
                            else { continue }
                            matches.append(KeySummary(kv, valueSize: pattern.isInValues ? kv.value.count : nil))
                            // A later key may match better, so a search that ranks does not end early.
                            if best == nil, last == nil { found += 1 }
                        }
                        if let kept = last { (last, matches) = (Array((kept + matches).suffix(limit)), []) }
                        self.mailbox.post(.searchResults(id, keys: matches, scanned: scanned, isFinished: found >= limit, failure: nil))
                        if found >= limit { return }
                        guard pattern.isInValues else {
                            pages.size = min(4 * pages.size, Self.namesPageLimit)
                            continue
                        }
                        // Read large values in small pages. A few small values say little about the next ones.
                        let bytes = page.reduce(0) { $0 + $1.value.count }
                        let fitting = Int64(Self.pageBytes / max(1, bytes / page.count))
                        pages.size = min(fitting, 4 * pages.size).clamped(to: 10...Self.pageLimit)
                    }
                }
                let keys = Array((last ?? []).reversed())
                self.mailbox.post(.searchResults(id, keys: keys, scanned: scanned, isFinished: true, failure: nil))
            }
        } catch is CancellationError {
            return
        } catch {
            mailbox.post(.searchResults(id, keys: [], scanned: 0, isFinished: true, failure: errorText(error)))
        }
    }
}
