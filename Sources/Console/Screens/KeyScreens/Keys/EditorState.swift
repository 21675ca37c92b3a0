import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets
import QuarterdeckYAML

/// The inline editor, and the write that it prepares.
///
/// A key press costs only what it changes and what is in sight. Checks of the whole text wait for a pause of typing if the text is large.
package struct EditorState: Hashable, Sendable {
    package enum Format: Hashable, Sendable {
        case text, hex
        case object(StoredObject)
    }

    package struct Verdict: Hashable, Sendable {
        package enum Kind: Hashable, Sendable {
            case text
            case json
            /// It was JSON, or begins like it.
            case brokenJSON(String, line: Int)
            case yaml(YAMLVerdict)
            case hex
            case incompleteHex
            case object(StoredObject)
            case brokenObject(String)
            case undecided(String)
        }

        /// The state of the text that was checked.
        package var state: Int
        package var kind: Kind
        /// The size of the write in bytes. nil: too much work for a large text with restored blanks.
        package var size: Int?
    }

    package var key: Key
    /// The value that was edited. nil: the key is new.
    var base: KeyValue? { bases[text.form] }
    /// By the `form` of the text. After the undo of a merge, the text is based on the old value again.
    private var bases: [KeyValue?]
    /// The markers of the last merge, if it had conflicts.
    private(set) var markers: ConflictMarkers?
    package var lease: LeaseID
    private(set) var format: Format
    package var text: TextEditor
    /// A place in the first row in sight.
    package var scroll = TextEditor.Place(line: 0, column: 0)
    var search: EditorSearch?
    /// The text of the last search.
    var searched = ""
    /// The state of the text and the line of the cursor after the last `clearValue`.
    var cleared: [Int] = []
    var savingRequest: RequestID?
    /// The text was sent, and it is not known whether it was written.
    var mayBeWritten = false
    /// YAML allows no tab characters in its indentation.
    let isYAML: Bool
    /// The blanks of one-line JSON, which is edited with a line for each member. By the `form` of the text, so that undo restores them, too.
    private var spacings: [JSONSpacing?] = [nil]
    package private(set) var verdict: Verdict?
    /// When a large text is checked, unless another key comes first.
    private(set) var judgeAt: Moment?
    private var awaitedState: Int?
    /// The state of the text that is the value itself. nil: the editor has never had it.
    private var cleanState: Int?
    /// The newest change of the key since `base` was read.
    package private(set) var change: KeyChange?

    /// Whole values from $EDITOR, a merge or the store whose blanks are kept.
    private static let formLimit = 16

    /// The limit of the text in the editor. The server has its own limit.
    static let sizeLimit = 8 * 1_024 * 1_024
    /// Larger values open in $EDITOR, since this one costs time for each byte. etcd takes 1.5 MiB by default.
    static let inlineLimit = 2 * 1_024 * 1_024
    /// Larger texts show no size, because their blanks would have to be restored first.
    private static let countedLimit = 32 * 1_024
    /// Texts up to this size are checked after every key.
    static let judgeAtOnceLimit = 4 * 1_024
    private static let judgeRest: TimeSpan = .milliseconds(150)

    package init(key: Key, base: KeyValue?, value: [UInt8]? = nil) {
        self.key = key
        bases = [base]
        lease = base?.lease ?? 0
        isYAML = base.map { YAMLNode.structure(in: $0.value) != nil } ?? false
        format = .text
        text = TextEditor("")
        cleanState = text.state
        guard let value = value ?? base?.value else { return }
        let (shown, spacing, format) = EditorState.layout(value)
        text = TextEditor(shown)
        (spacings, self.format) = ([spacing], format)
        cleanState = value == base?.value ? text.state : nil
    }

    /// JSON on one line gets a line for each member. Bytes that are not text are shown as digits.
    private static func layout(_ value: [UInt8]) -> (String, JSONSpacing?, Format) {
        if let object = StoredObject(value), object.editObstacle == nil { return (object.yaml.text, nil, .object(object)) }
        guard let text = String(validating: value, as: UTF8.self) else { return (HexText.dump(value), nil, .hex) }
        if let spacing = JSONSpacing(ofOneLine: value), spacing.laidOut.contains("\n") { return (spacing.laidOut, spacing, .text) }
        return (text, nil, .text)
    }

    /// It fits in the panel of the value.
    var isShort: Bool { format == .text && text.lines.count <= 4 && text.byteCount <= 120 }

    /// The value is shown with other blanks than it has.
    var spacing: JSONSpacing? { spacings[text.form] }

    /// - Parameter request: the write under way. nil: it has ended.
    mutating func sent(_ request: RequestID?, mayBeWritten: Bool = false) {
        savingRequest = request
        self.mayBeWritten = mayBeWritten
    }

    package mutating func handle(_ key: KeyPress, pageRows: Int, columns: Int = TextEditor.unwrapped) -> Bool {
        // A tab character, or blanks where they are only layout.
        text.tab = format == .hex ? " " : format == .text && spacing == nil && !isYAML ? "\t" : "  "
        return text.handle(key, pageRows: pageRows, columns: columns)
    }

    private mutating func replace(_ shown: String, _ spacing: JSONSpacing?) {
        if spacings.count > EditorState.formLimit { spacings[spacings.count - EditorState.formLimit] = nil }
        spacings.append(spacing)
        bases.append(base)
        text.replaceAll(shown, form: spacings.count - 1)
    }

    /// Replaces the value, as one step of undo. Returns false if this editor cannot show it in the same way.
    package mutating func load(_ value: [UInt8]) -> Bool {
        if case .object = format {
            replace(String(decoding: value, as: UTF8.self), nil)
            return true
        }
        // $EDITOR got the text without the blanks of the value. A result of one line is taken as it is.
        if undecided != nil || spacing != nil && value.dropLast().contains(0x0a), let shown = String(validating: value, as: UTF8.self) {
            replace(shown, spacing)
            return true
        }
        let (shown, spacing, format) = EditorState.layout(value)
        guard format == self.format else { return false }
        replace(shown, spacing)
        if value == base?.value { cleanState = text.state }
        return true
    }

    /// Takes the merge with a change of another client, to be written over that change.
    mutating func take(_ merge: ValueMerge, over theirs: KeyValue) {
        lease = theirs.lease
        change = nil
        format = StoredObject.editable(theirs.value).map(Format.object) ?? .text
        replace(merge.text, merge.isLaidOut ? JSONSpacing(of: theirs.value) : nil)
        bases[text.form] = theirs
        markers = merge.conflicts > 0 ? merge.markers : markers
        cleanState = nil
        goToConflict()
    }

    /// The bytes to write; nil while `fault` says why there are none.
    package var bytes: [UInt8]? {
        guard undecided == nil else { return nil }
        if case .object(let object) = format { return try? object.encoded(text.text) }
        guard format == .text else { return HexText.parse(text.text) }
        return spacing?.restored(text.utf8) ?? text.utf8
    }

    /// Something was typed and not undone. `bytes` may still be those of the old text.
    var isModified: Bool { text.state != cleanState }

    /// The text would change the value. Text that was typed and removed again does not count.
    var hasEdit: Bool { isModified && bytes != base?.value ?? [] }

    package mutating func heard(_ changes: [KeyChange]) {
        for change in changes where change.summary.key == key && change.summary.modRevision > base?.modRevision ?? 0 {
            if (self.change?.summary.modRevision ?? 0) <= change.summary.modRevision { self.change = change }
        }
    }

    mutating func judge(at now: Moment) {
        if verdict?.state == text.state {
            judgeAt = nil
            return
        }
        if text.byteCount > EditorState.judgeAtOnceLimit {
            if awaitedState != text.state || judgeAt == nil {
                awaitedState = text.state
                judgeAt = now.later(by: EditorState.judgeRest)
            }
            if let due = judgeAt, now < due { return }
        }
        judgeAt = nil
        if let undecided {
            verdict = Verdict(state: text.state, kind: .undecided(undecided))
            return
        }
        if case .object(let object) = format {
            verdict = judged(object)
            return
        }
        guard format == .text else {
            let size = HexText.parse(text.text)?.count
            verdict = Verdict(state: text.state, kind: size == nil ? .incompleteHex : .hex, size: size ?? 0)
            return
        }
        let shown = text.utf8
        var kind: Verdict.Kind = LooseJSON.begins(shown) ? .json : .text
        if let problem = JSON.check(shown) {
            let isExpected = spacing != nil || ValueCheck.expectsJSON(shown, replacing: base?.value)
            kind = isExpected ? .brokenJSON(problem.message, line: text.place(ofOffset: problem.offset).line + 1) : .text
        }
        if kind == .text, let yaml = YAMLVerdict(shown, of: key, replacing: base?.value) { kind = .yaml(yaml) }
        verdict = Verdict(state: text.state, kind: kind, size: spacing == nil ? shown.count : shown.count > EditorState.countedLimit ? nil : spacing?.restored(shown).count)
    }
}

/// The result of an external editor such as vi.
enum EditedFile {
    /// Editors end the last line. The value does not get that line end if it had none before.
    static func value(before: [UInt8], after: [UInt8]) -> [UInt8] {
        guard after.last == 0x0a, before.last != 0x0a else { return after }
        let hasCR = LineEnd(of: before) == .crlf && after.dropLast().last == 0x0d
        return Array(after.dropLast(hasCR ? 2 : 1))
    }
}
