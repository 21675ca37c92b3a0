import Algorithms
import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit

/// The ways to show a value, by their names on the screen.
package enum ValueMode: String, Hashable, Sendable {
    case decoded = "decoder", yaml, json, text, hex
}

package struct ValuePane: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        case nothing
        case loading(RequestID, since: Moment)
        case loaded
        case missing
        case failed(String)
    }

    package var key: Key?
    package var content: Content = .nothing
    /// The value as last read; stays while a newer one loads.
    package var current: KeyValue? {
        didSet { if current?.value != oldValue?.value, version == nil { show() } }
    }
    package var version: KeyVersion? {
        didSet { if version != oldValue { show() } }
    }
    package var mode: ValueMode = .text
    /// The mode that the person chose for this key. nil: the content decides.
    private(set) var chosenMode: ValueMode?
    /// Made once per value, mode and width, so that drawing costs only what is visible.
    private(set) var document = ValueDocument.empty
    /// The value as a Kubernetes object. nil: it is something else.
    package private(set) var object: StoredObject?
    /// The output of the user's own decoder for the current value.
    var decoded: DecodedValue? {
        didSet { if decoded != oldValue { show() } }
    }
    /// The version before the shown one. nil: there is none, or it is not known.
    var former: KeyVersion? {
        didSet { if former != oldValue { compare() } }
    }
    /// The former version in the same mode, where it can be compared by its lines.
    private(set) var formerDocument: ValueDocument?
    /// The numbers of the lines that the shown version changed, in its own document and in the former one.
    private(set) var newLines: Set<Int> = [], oldLines: Set<Int> = []
    /// The width of the panel's content. 0: not known yet.
    private var columns = 0
    package var page = ListCursor(isPage: true)

    /// Values over this many bytes are shown in part.
    static let previewLimit = 64 * 1024

    init(key: Key? = nil) { self.key = key }

    private mutating func show() {
        let bytes = shownBytes ?? []
        object = StoredObject(bytes)
        let modes = modes
        mode = chosenMode.flatMap { modes.contains($0) ? $0 : nil } ?? modes[0]
        layOut()
    }

    private mutating func layOut() {
        guard columns > 0 else { return }
        document = switch mode {
        case .decoded: ValueDocument(decodedText ?? [], mode: .text, limit: ValuePane.previewLimit, columns: columns)
        case .yaml: object.map { ValueDocument($0, columns: columns) } ?? .empty
        case .json, .text, .hex: ValueDocument(shownBytes ?? [], mode: mode, limit: ValuePane.previewLimit, columns: columns)
        }
        compare()
    }

    private mutating func compare() {
        (formerDocument, newLines, oldLines) = (nil, [], [])
        guard columns > 0, let former, max(former.value.count, shownBytes?.count ?? 0) <= ValueChange.limitBytes else { return }
        switch mode {
        case .decoded, .hex: return
        case .yaml: formerDocument = StoredObject(former.value).map { ValueDocument($0, columns: columns) }
        case .json, .text: if Format.isText(former.value) { formerDocument = ValueDocument(former.value, mode: mode, limit: ValuePane.previewLimit, columns: columns) }
        }
        if let formerDocument { (newLines, oldLines) = document.differences(from: formerDocument) }
    }

    mutating func fit(columns: Int) {
        if columns > 0, columns != self.columns {
            self.columns = columns
            if shownBytes != nil { layOut() }
        }
        // The last line can be the first in sight, too: `c` copies its path.
        page.resize(to: document.rows.count + page.visible - 1)
    }

    /// The next way to show it; after the last one the content decides again.
    mutating func changeMode() {
        let modes = modes
        let next = modes[((modes.firstIndex(of: mode) ?? 0) + 1) % modes.count]
        chosenMode = next == modes[0] ? nil : next
        mode = next
        layOut()
    }

    private var decodedText: [UInt8]? { version == nil && decoded?.modRevision == current?.modRevision ? decoded?.text : nil }

    private var modes: [ValueMode] { (decodedText == nil ? [] : [.decoded]) + (object == nil ? [] : [.yaml]) + ValuePane.modes(of: shownBytes ?? []) }

    /// How a value can be shown, the way that fits it first.
    static func modes(of value: [UInt8]) -> [ValueMode] {
        if ValueDocument.isJSON(value) { return [.json, .text, .hex] }
        return Format.isText(value) ? [.text, .hex] : [.hex, .text]
    }

    var shownBytes: [UInt8]? { version?.value ?? current?.value }
}

/// A search over the key space, typed after `/`.
package struct KeySearch: Hashable, Sendable {
    package var cursor = ListCursor(holdsKey: true)
    /// The text that the results are for, or will be.
    package var text = ""
    /// Waits for a pause in typing before it asks.
    var askAt: Moment?
    package var request: RequestID?
    var results: [KeySummary] = []
    var scanned: Int64 = 0
    var isFinished = true
    package var failure: String?

    package static let limit = 1_000

    init() { cursor.startFilter() }

    /// - Parameter request: nil: there is nothing to search for.
    package mutating func begin(_ request: RequestID?) {
        self.request = request
        askAt = nil
        results = []
        scanned = 0
        isFinished = request == nil
    }

    /// `text` is in the key, `=text` in the value; `~` before the text makes it a regular expression: `~^/a/[0-9]+$`, `=~err(or)?`.
    var pattern: KeyPattern {
        get throws(KeyNotation.Problem) {
            var text = text[...]
            let isInValues = text.hasPrefix("=")
            if isInValues { text = text.dropFirst() }
            guard text.hasPrefix("~") else { return KeyPattern(try KeyNotation.read(String(text), isPart: true), isInValues: isInValues) }
            return KeyPattern(Array(text.dropFirst().utf8), kind: .expression, isInValues: isInValues)
        }
    }
}

struct HistoryPane: Hashable, Sendable {
    var key: Key?
    var request: RequestID?
    var versions: [KeyVersion] = []
    var isComplete = false
    var compactRevision: Revision?
    var failure: String?
    var list = ListPanel<Revision>()
    /// The changes of each version, in the order of `versions`. nil: it cannot be compared with the version before.
    private(set) var changes: [[ValueChange]?] = []

    static let limit = 20

    /// Called once for each list of versions, since values cost time to compare.
    mutating func compare() {
        changes = versions.indices.map { index in
            guard index + 1 < versions.count, versions[index].version > 1 else { return nil }
            return ValueChange.between(versions[index + 1].value, versions[index].value)
        }
    }

    /// The version before a revision. nil: the key was created there, or the versions are not known.
    func version(before revision: Revision) -> KeyVersion? {
        guard let index = versions.firstIndex(where: { $0.revision == revision }), index + 1 < versions.count else { return nil }
        return versions[index + 1].version == 0 ? nil : versions[index + 1]
    }
}

package struct KeysState: Hashable, Sendable {
    package var tree: KeyTree
    package var cursor = ListCursor()
    /// The separator that the person chose. `tree.separator` is nil in flat mode.
    package var separator: UInt8?
    var isFlat = false
    /// Changes were subscribed to. `following` has the state of that subscription.
    var isFollowing = false
    package var following: FollowState?
    var access = KeyAccess.all
    /// A key to show when it turns out that this user may read it.
    var wanted: Key?
    var retry = RetryPlan()
    package var search: KeySearch?
    var past: Past?
    /// The oldest revision that can be read, once that was asked.
    var keptFrom: Revision?
    package var comparison: KeyComparison?
    package var value = ValuePane()
    var history = HistoryPane()
    package var editor: EditorState?
    var external: ExternalEdit?
    var edited: EditedKeys?
    /// Sorted.
    package var marks: [Key] = []
    var bookmarks: [Key] = []
    /// A key that is being opened directory by directory.
    var reveal: Key? {
        didSet { if reveal != oldValue { missingSince = nil } }
    }
    /// The key was not found at its place since then. A write of our own can be acknowledged before the watch reports it.
    var missingSince: Moment?
    /// Looks for the former versions of a key that was not found.
    var deletedRequest: RequestID?
    /// The value of the selected row is asked for when the selection has rested.
    var previewDue: Moment?

    static let restMilliseconds: Int64 = 40

    package init(separator: UInt8?) {
        self.separator = separator
        tree = KeyTree(root: Key([]), separator: separator)
    }

    package var point: KeyPoint { comparison?.point ?? .revision(past?.revision ?? 0) }

    package var selection: Int { cursor.selection }
    /// The cursor of the list in the tree's panel: the differences, the results of a search, or all keys.
    package var list: ListCursor {
        get { comparison?.cursor ?? search?.cursor ?? cursor }
        set { if comparison != nil { comparison!.cursor = newValue } else if search != nil { search!.cursor = newValue } else { cursor = newValue } }
    }

    /// Selects a row of the tree, which may have grown.
    package mutating func select(_ row: Int) {
        cursor.resize(to: tree.rows.count)
        cursor.reveal(row)
    }

    var selectedRow: KeyRow? {
        if let comparison {
            return comparison.selectedRow.map { row in
                switch row.kind {
                case .directory(let isExpanded, let counts): KeyRow(path: row.path, depth: row.depth, kind: .directory(isExpanded: isExpanded, keyCount: counts.sum))
                case .key(let difference): KeyRow(path: row.path, depth: row.depth, kind: .key((difference.old ?? difference.new)!))
                }
            }
        }
        if let search {
            guard search.results.indices.contains(search.cursor.selection) else { return nil }
            let summary = search.results[search.cursor.selection]
            return KeyRow(path: summary.key, depth: 0, kind: .key(summary))
        }
        return tree.rows.indices.contains(selection) ? tree.rows[selection] : nil
    }

    var selectedKey: Key? {
        guard let row = selectedRow, case .key = row.kind else { return nil }
        return row.path
    }

    var historyVersion: KeyVersion? { history.versions.first { $0.revision == history.list.selected } }

    var editObstacle: String? {
        guard let key = selectedKey else { return "select a key (A adds one)" }
        guard value.key == key, let current = value.current, current.path == key else { return "the value is still on its way" }
        return nil
    }

    /// The directory that new keys go to: the selected one, or the one around the selected key.
    var currentDirectory: Key {
        guard let row = selectedRow else { return tree.root }
        if case .directory = row.kind { return row.path }
        if case .gap(let gap) = row.kind { return gap.prefix }
        guard let separator, let cut = row.path.bytes.lastIndex(of: separator) else { return Key([]) }
        return Key(Array(row.path.bytes[...cut]))
    }

    func isMarked(_ key: Key) -> Bool { marks.dropFirst(marks.partitioningIndex { $0 >= key }).first == key }

    mutating func toggleMark(_ key: Key) {
        let index = marks.partitioningIndex { $0 >= key }
        if marks.dropFirst(index).first == key { marks.remove(at: index) } else { marks.insert(key, at: index) }
    }
}
