import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// Connects the index with the cluster: its pages, and the changes of its watch.
extension KeysScreen {
    // MARK: Pages

    /// Reads the names that Keys shows, and then the others.
    mutating func loadNames() {
        guard !state.loader.index.isComplete || state.loader.isOverLimit else { return }
        var demand = state.browser.demand
        demand.fills = state.fillsIndex
        if demand.urgent.isEmpty, let directory = possibleDirectory { demand.urgent = [KeyBounds(prefix: directory)] }
        if let pane = state.directory, pane.hasRested, state.search == nil {
            demand.sights.append(Sight(pane.children))
            if pane.awaitsNames { demand.ranges.append(KeyBounds(prefix: pane.prefix)) }
        }
        if let prefix = state.search?.awaitedPrefix, state.fillsIndex {
            demand.ranges.append(KeyBounds(prefix: prefix))
        }
        if case .directory(let prefix)? = state.pendingMarks { demand.ranges.append(KeyBounds(prefix: prefix)) }
        if state.watch.narrowing != nil, let key = state.selectedKey { demand.urgent.append(KeyBounds(key: key)) }
        load(demand)
    }

    /// For completion, and for other views.
    package mutating func load(_ sights: [Sight]) { load(IndexLoader.Demand(sights: sights)) }

    private mutating func load(_ demand: IndexLoader.Demand) {
        let (path, now) = (loaderPath, now)
        let storeBytes = cluster.storeBytes ?? 0
        state[keyPath: path].storeBytes = storeBytes
        if state[keyPath: path].isOverLimit {
            var kept = demand
            kept.sights.append(state.browser.sight)
            if case .completion(let prefix, _)? = console.typeAhead?.wait {
                kept.sights.append(completions(of: prefix))
            }
            state[keyPath: path].trim(to: kept)
        }
        for request in state[keyPath: path].plan(demand) {
            let id = newRequest()
            let command = state[keyPath: path].begin(id, request, at: now)
            ask(command)
        }
    }

    /// Only Keys shows the past.
    private var loaderPath: WritableKeyPath<KeysState, IndexLoader> { screen == .keys ? \.loader : \.present }
    package var names: IndexLoader { state[keyPath: loaderPath] }

    /// The keys and directories that begin with a text. More do not fit into the row of the last action.
    package func completions(of prefix: Key) -> Sight {
        Sight(KeyTree(names.index, root: prefix, separator: state.separator, limit: 40), showsCounts: false)
    }

    /// Called before names are shown anew. They are read again unless the watch has kept them current.
    package mutating func refreshNames(in bounds: KeyBounds) {
        let path = loaderPath
        state[keyPath: path].retry()
        if !state.isWhollyWatched, names.revision == 0 { state.present.invalidate(bounds) }
    }

    /// Called before the content of a directory is shown beside the tree. Only its first names are read again.
    mutating func refreshNames(of directory: KeyRow) {
        guard state.past == nil, state.isPartlyWatched, !directory.isOpen else { return }
        state.present.forget(directory.bounds)
    }

    mutating func receive(_ id: RequestID, _ response: NameResponse) {
        let now = now
        let isPresent = state.present.receive(id, response, at: now)
        guard isPresent || state.past != nil && state.loader.receive(id, response, at: now) else { return }
        guard case .page(let page) = response else { return state.retry.failed(at: now) }
        if state.present.failure == nil, state.loader.failure == nil { state.retry.shortenPause() }
        guard isPresent else { return }
        if state.watch.phase == .awaitingPage { beginWatch(after: page.revision) }
        guard state.point == .now, let shown = state.value.current, page.covered?.contains(shown.key) == true else {
            return
        }
        if state.present.index.keys[shown.path]?.modRevision != shown.modRevision { schedulePreview() }
    }

    // MARK: The watch

    /// Ends the watch, and reads its names again. The first page begins the next watch.
    mutating func restartWatch() {
        ask(.followKeys([], after: 0))
        state.watch.phase = .awaitingPage
        let ranges = state.watch.narrowing == nil ? [.everything] : state.watch.ranges(in: state.access)
        for range in ranges { state.present.invalidate(range) }
    }

    private mutating func beginWatch(after revision: Revision) {
        (state.watch.phase, state.watch.revision) = (.on(after: revision), revision)
        state.present.watchBegins(after: revision)
        ask(.followKeys(Array(state.watch.ranges(in: state.access).prefix(IndexWatch.rangeLimit.all)), after: revision))
    }

    /// - Returns: the changes that belong to the present watch.
    mutating func applyToIndex(_ all: [KeyChange]) -> [KeyChange] {
        guard case .on(let start) = state.watch.phase else { return [] }
        let changes = all.filter { $0.summary.modRevision > start }
        state.present.apply(changes)
        state.watch.revision = changes.reduce(state.watch.revision) { max($0, $1.summary.modRevision) }
        // The past hides the present as another view does.
        guard screen != .keys || state.past != nil else { return changes }
        state.watch.unseenBytes += changes.reduce(0) {
            $0 + $1.summary.key.bytes.count + ($1.summary.valueSizeBytes ?? 0) + KeyChange.overheadBytes
        }
        let limit = max(IndexWatch.unseenLimitBytes, state.present.index.keys.sizeBytes)
        if state.watch.unseenBytes > limit || state.present.isOverLimit { endWatch() }
        return changes
    }

    mutating func endWatch() {
        ask(.followKeys([], after: 0))
        (state.watch, state.following) = (IndexWatch(), nil)
    }

    mutating func watchIsBehind() {
        guard case .on = state.watch.phase else { return }
        guard screen == .keys, state.past == nil else { return endWatch() }
        let rate = world.rates.highest(from: now.earlier(by: .seconds(30)), to: now) ?? 0
        var narrowing = state.watch.narrowing ?? IndexWatch.Narrowing(since: now, rate: rate)
        if narrowing.ranges == openRanges { narrowing.tooBusy = narrowing.ranges }
        (narrowing.ranges, narrowing.due) = (nil, now)
        state.watch.narrowing = narrowing
    }

    /// Moves a narrowed watch with the cursor, and widens it when the writes have calmed down.
    mutating func settleWatch() {
        guard var narrowing = state.watch.narrowing, state.past == nil else { return }
        let (calm, anyway) = IndexWatch.widenMilliseconds
        let rate = world.rates.highest(from: now.earlier(by: .milliseconds(calm)), to: now)
        let isCalm = narrowing.hasLittleGrowth(in: cluster) || rate.map { 4 * $0 <= narrowing.rate } == true
        if now.since(narrowing.since).milliseconds >= (isCalm ? calm : anyway) { return reload() }
        var wanted = openRanges
        let isTooBusy = narrowing.tooBusy.map { $0.intervals.map(\.range).allSatisfy(wanted.covers) } ?? false
        if isTooBusy { wanted = KeyRangeSet(state.selectedKey.map { [.single($0)] } ?? []) }
        let isWatched = narrowing.ranges.map { wanted.intervals.map(\.range).allSatisfy($0.covers) } ?? false
        narrowing.due = isWatched ? nil : narrowing.due ?? now.later(by: .milliseconds(IndexWatch.restMilliseconds))
        let isDue = narrowing.due.map { $0 <= now } ?? false
        if isDue { (narrowing.ranges, narrowing.due, narrowing.isOnlySelection) = (wanted, nil, isTooBusy) }
        state.watch.narrowing = narrowing
        if isDue { restartWatch() }
    }

    /// The selected key, and the keys of the open directories in sight, the nearest first.
    private var openRanges: KeyRangeSet {
        var ranges = KeyRangeSet()
        let (tree, cursor) = (state.tree, state.cursor)
        let rows = tree.indices.dropFirst(cursor.first(of: cursor.visible)).prefix(cursor.visible)
        for row in rows.sorted(by: { abs($0 - cursor.selection) < abs($1 - cursor.selection) }) {
            guard ranges.intervals.count < IndexWatch.rangeLimit.narrowed, state.search == nil else { break }
            guard let key = tree[row].summary?.key, !ranges.contains(key.bytes) else { continue }
            ranges.insert(tree.openRange(around: row).range)
        }
        if let key = state.selectedKey { ranges.insert(.single(key)) }
        return ranges
    }
}
