import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

package struct KeysState: Hashable, Sendable {
    struct OwnWrite: Hashable, Sendable {
        var revision: Revision
        var until: Moment
    }

    /// The names of the keys as they are now. Every list reads them.
    @Boxed var present = IndexLoader(.all)
    var listing = ListMode.tree(formerSearch: nil)
    var time = KeysTime.now
    /// The listing stays as it is behind both editors. $EDITOR may be opened from the inline one.
    @Boxed package var editor: EditorState?
    @Boxed var external: ExternalEdit?
    @Boxed var watch = IndexWatch()
    var changes = RecentChanges()
    @Boxed var browser: TreeBrowser
    /// While the Overview shows the tree.
    @Boxed var preview: TreePreview?
    var wasPreviewed = false
    /// The user has opened Keys, so the Overview may show the keys of an attached cluster.
    package var wasOpened = false
    /// The separator that the person chose. `tree.separator` is nil in flat mode.
    package var separator: UInt8?
    /// The user has chosen the separator, so no other one is offered.
    var isSeparatorChosen = false
    var isFlat = false
    /// A new filter shows its matches as a tree.
    var filtersTree = false
    /// The keys are read from one member, and may be old.
    package var isOld = false
    /// The rows in sight are known to be out of date.
    var isRereading = false
    /// The selected key has changed by this console's write, and its value has not been read since.
    var isValueOutdated = false
    /// The watch has yet to report this write of the console.
    var ownWrite: OwnWrite?
    /// Since when an unfinished search or comparison has shown rows.
    var growingSince: Moment?
    package var following: FollowState?
    var access = KeyAccess.all
    /// A key to show when it turns out that this user may read it.
    var wanted: Key?
    /// The awaited key was typed, so it may mean a directory.
    var typedPath: Key?
    var typedPrefix: TypedPrefix?
    var retry = RetryPlan()
    /// Another client has just taken the selected key out of the list.
    var lostAt: Moment?
    /// The oldest revision that can be read, once that was asked.
    var keptFrom: Revision?
    @Boxed package var value = ValuePane()
    var listed = ListedValues()
    @Boxed var directory: DirectoryPane?
    @Boxed var history = HistoryPane()
    /// A text of several keys. It is kept in every mode until it is written.
    var edited: EditedKeys?
    /// Sorted.
    package var marks: [Key] = [] { didSet { if marks.isEmpty { unmarkedCount = 0 } } }
    /// The matches that "mark all" has left out, because they are past the limit.
    var unmarkedCount = 0
    var pendingMarks: PendingMarks?
    /// The revisions at which keys were marked. Entries of keys without a mark have no meaning.
    var markedRevisions: [Key: Revision] = [:]
    var bookmarks: [Key] = []
    /// Looks for the former versions of a key that was not found.
    var deletedRequest: RequestID?
    var deletedInputCount = 0
    /// The value of the selected row is asked for when the selection has rested.
    var previewDue: Moment?
    /// The last request for a lease.
    var leaseAskedAt: [LeaseID: Moment] = [:]

    static let restMilliseconds: Int64 = 40

    package init(separator: UInt8?) {
        self.separator = separator
        browser = TreeBrowser(tree: KeyTree(IndexLoader(.all).index, separator: separator))
    }

    /// The index is reading all names, or has them.
    var fillsIndex: Bool { past == nil && watch.narrowing == nil && present.fitsAll && present.failure == nil }

    /// The watch covers only a part of the readable keys.
    package var isPartlyWatched: Bool {
        watch.narrowing != nil || access.keys.intervals.count > IndexWatch.rangeLimit.all
    }

    /// Each change of a readable key reaches the index.
    var isWhollyWatched: Bool { watch.phase != .off && !isPartlyWatched && following ?? .live == .live }

    var showsTree: Bool { if case .tree = listing { true } else { false } }

    var isListGrowing: Bool {
        switch listing {
        case .tree: false
        case .search(let search): !search.isFinished || search.askAt != nil
        case .comparison(let comparison): !comparison.isFinished
        }
    }

    func hasKey(_ key: Key) -> Bool { loader.index.keys[key] != nil }
    func hasKeys(below prefix: Key) -> Bool { !loader.index.keys.positions(in: KeyBounds(prefix: prefix)).isEmpty }

    package var tree: KeyTree { browser.tree }
    package var cursor: ListCursor {
        get { browser.cursor }
        _modify { yield &browser.cursor }
    }
    var reveal: Key? {
        get { browser.reveal }
        _modify { yield &browser.reveal }
    }

    package var point: KeyPoint {
        if listsDeleted, let key = selectedKey, let deletion = search?.deletion(of: key) {
            return .revision(deletion - 1)
        }
        return comparison?.point ?? .revision(past?.revision ?? 0)
    }

    var listsDeleted: Bool { search?.listsDeleted == true }

    var isListFlat: Bool {
        switch listing {
        case .tree: isFlat
        case .search(let search): search.tree == nil
        case .comparison(let comparison): comparison.tree.isFlat
        }
    }

    package var selection: Int { cursor.selection }
    /// The cursor of the list in the tree's panel: the differences, the results of a search, or all keys.
    package var list: ListCursor {
        get {
            switch listing {
            case .tree: cursor
            case .search(let search): search.cursor
            case .comparison(let comparison): comparison.cursor
            }
        }
        set {
            comparison?.cursor = newValue
            search?.cursor = newValue
            if showsTree { cursor = newValue }
        }
    }

    /// The table of the selected directory, while it has the keyboard.
    var focusedTable: DirectoryTable? { directory?.hasKeyboard == true ? directory?.table : nil }

    /// The cursor of the panel beside the list: in the rows of a directory, or in the lines of a value.
    var page: ListCursor {
        get { directory?.cursor ?? value.page }
        set { if directory != nil { directory?.cursor = newValue } else { value.page = newValue } }
    }

    /// The row that the keys act on: in the content of a directory while that has the keyboard, else in the list.
    var selectedRow: KeyRow? {
        guard let directory, directory.hasKeyboard else { return listedRow }
        return directory.selectedRow
    }

    /// The selected row of the list.
    var listedRow: KeyRow? {
        switch listing {
        case .tree: return selection < tree.count ? tree[selection] : nil
        case .search(let search): return search.selectedRow
        case .comparison(let comparison):
            return comparison.selectedRow.map { row in
                switch row.kind {
                case .directory(let isExpanded, let counts): KeyRow(path: row.path, depth: row.depth, kind: .directory(isExpanded: isExpanded, keyCount: counts.sum))
                case .key(let difference): KeyRow(path: row.path, depth: row.depth, kind: .key((difference.old ?? difference.new)!))
                }
            }
        }
    }

    var selectedKey: Key? {
        guard let row = selectedRow, case .key = row.kind else { return nil }
        return row.path
    }

    /// The single directories at the top open by themselves.
    enum OpenDirectories { case onlyTop, some, all }

    var openDirectories: OpenDirectories {
        var directories: [(depth: Int, isOpen: Bool)] = []
        if let comparison {
            for row in comparison.tree.rows {
                if case .directory(let isOpen, _) = row.kind { directories.append((row.depth, isOpen)) }
            }
        } else {
            directories = (search?.tree ?? tree).filter(\.isDirectory).map { ($0.depth, $0.isOpen) }
        }
        if directories.allSatisfy(\.isOpen) { return .all }
        let levels = Dictionary(grouping: directories, by: \.depth).values
        return levels.allSatisfy { $0.count == 1 || !$0.contains(where: \.isOpen) } ? .onlyTop : .some
    }

    var historyVersion: KeyVersion? { history.versions.first { $0.revision == history.list.selected } }

    var editObstacle: Obstacle? {
        guard let key = selectedKey else { return "select a key (A adds one)" }
        guard value.key == key, let current = value.current, current.path == key else {
            return "the value is still loading"
        }
        return nil
    }

    /// The directory that new keys go to: the selected one, or the one around the selected key.
    var currentDirectory: Key {
        guard let row = selectedRow ?? listedRow else { return tree.root }
        if case .directory = row.kind { return row.path }
        if case .gap(_, let directory) = row.kind { return directory }
        guard let separator, let cut = row.path.bytes.lastIndex(of: separator) else { return Key([]) }
        return Key(Array(row.path.bytes[...cut]))
    }
}
