import Base
import QuarterdeckKubernetes
import QuarterdeckValues
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

// What a person types in the palette and in forms, and the values that the console shows them.

extension FuzzTargets {
    static let terminal: [FuzzTarget] = [
        FuzzTarget(name: "fault-phrases", seeds: OrderImages.phraseSeeds, words: ["-9223372036854775808", "ppm", "drift clock n1 ", "jump clock n1 ", "partition n1 | ", " for 30s", "9999999999h", "nan", "all"], maxBytes: 256, run: OrderImages.type),
        FuzzTarget(name: "value-view", seeds: ValueImages.seeds, words: ["{\"a\":", "[", "\\u00", "\\\"", "1e", "true", "\t", "\u{e9}\u{301}", "e\u{301}\u{200d}", "k8s\0", "k8s:enc:"], run: ValueImages.show),
    ]
}

private enum ValueImages {
    static func seeds() -> [[UInt8]] {
        [#"{"a":[1,-2.5e+3,true,null,{"b":"\u00e9\n"}],"c":{}}"#, "[[[[[[]]]]]]", "plain text\twith\u{1b}[31m controls\u{e9}", "", "0a 1B ff", "line\r\nline\n\n"].map { Array($0.utf8) } + [[0xff, 0xfe, 0, 10, 13, 0xc3]] + objects
    }

    /// As API servers of Kubernetes store them: a built-in kind, a custom resource as JSON and as CBOR, and an encrypted value.
    private static let objects: [[UInt8]] =
        [
            "k8s\0\n\u{f}\n\u{2}v1\u{12}\u{9}ConfigMap\u{12}\u{e}\n\u{4}\n\u{2}hi\u{12}\u{6}\n\u{1}a\u{12}\u{1}b\u{1a}\0\"\0", #"{"apiVersion":"a/v1","kind":"K","metadata":{"name":"n"},"spec":[1.5,null]}"#,
            "k8s:enc:kms:v2:vault:\n\u{2}ab\u{12}\u{4}id-7",
        ].map { Array($0.utf8) } + [HexText.parse("d9d9f7a3446b696e64414b4a61706956657273696f6e427631486d65746164617461a1416e8201f93e00")!]

    static func show(_ raw: UnsafeRawBufferPointer) {
        let bytes = [UInt8](raw), text = String(decoding: raw, as: UTF8.self)
        for mode in [ValueMode.json, .text, .hex] { _ = ValueDocument(bytes, mode: mode, columns: 44) }
        precondition(EditorState(key: Key([]), base: nil, value: bytes).bytes == bytes)
        _ = ValueDocument.isJSON(bytes, limit: 64 << 10)
        let shown = ShownValue(bytes)
        for mode in shown.modes { _ = shown.text(in: mode).covered(of: Key([])).document(columns: 44) }
        let filter = Filter(String(text.suffix(12)).replacing("~", with: ""), for: .events)
        _ = filter.passes(FilterRow(keys: [bytes], value: bytes))
        if let object = StoredObject(bytes) {
            if object.editObstacle == nil { precondition(try! object.encoded(object.yaml.text) == bytes, "an object does not survive its YAML") }
        }
        if let tokens = try? JSON.tokens(bytes) {
            // Laying out and joining again changes nothing but blanks.
            let formatted = try! JSON.formatted(bytes)
            precondition(try! JSON.tokens(Array(formatted.utf8)).count == tokens.count || String(validating: bytes, as: UTF8.self) == nil)
        }
        if let parsed = HexText.parse(text) { precondition(HexText.parse(HexText.dump(parsed)) == parsed) }
        precondition(HexText.parse(HexText.dump(bytes)) == bytes)
        var editor = TextEditor(text)
        precondition(editor.text.utf8.elementsEqual(text.utf8), "a text does not survive the editor")
        for key in [KeyPress(.down), KeyPress(.end), KeyPress(.character("x")), KeyPress(.backspace), KeyPress(.up), KeyPress(.home), KeyPress(.delete)] { _ = editor.handle(key, pageRows: 10) }
        var field = TextField(text)
        for key in [KeyPress(.left), KeyPress(.character("x")), KeyPress(.home), KeyPress(.delete)] { _ = field.handle(key) }
    }
}


private enum OrderImages {
    static func phraseSeeds() -> [[UInt8]] {
        ["kill leader", "cut n1 n2 for 30s", "partition n1 n2 | n3 for 1m30s", "delay all n1 40ms", "lose n1 all 5%", "slow disk n2 20ms for 30s", "jump clock n1 -5s", "drift clock n1 -500ppm",
         "drift clock n1 -9223372036854775808ppm", "heal #1", "scenario x",
         "cut nodes 1 and 2 off from the rest for ten seconds", "set the leader's clock back 5 s"].map { Array($0.utf8) }
    }

    static func type(_ raw: UnsafeRawBufferPointer) {
        let text = String(decoding: raw, as: UTF8.self)
        // Any key can be typed, and what is typed is refused or a key that is written as it would be read.
        precondition(try! KeyNotation.read(KeyNotation.write(raw)).elementsEqual(raw))
        if let key = try? KeyNotation.read(text) { precondition(try! KeyNotation.read(KeyNotation.write(key)) == key) }
        precondition(KeyNotation.splitPast(KeyNotation.write(raw)).past == nil)
        _ = KeyNotation.drawn(raw)
        let screen = Screen()
        _ = try? WatchSpec(text, in: screen.model)
        for item in screen.model.phraseItems(text) + screen.model.translatedItems(text) { _ = item.obstacle }
        // The same figures in the forms.
        for act in [FaultAct.flaky, .groups, .disk, .clock] {
            var form = FaultForm(act, screen.model.cluster.members, node: 0, peer: 1, support: FaultSupport())
            for field in form.fields {
                form[keyPath: field].clear()
                _ = form[keyPath: field].insert(text)
            }
            _ = try? form.faults(in: screen.model)
            _ = form.clock.handle(KeyPress(.right))
            _ = try? form.faults(in: screen.model)
        }
    }
}

/// A console without a terminal: hears, and draws every view.
struct Screen {
    private(set) var model: Model
    private(set) var now = Moment(milliseconds: 1_763_923_327_000)

    init(_ kind: ClusterState.Kind = .playground) {
        var state = ClusterState(name: "fuzz", kind: kind, connection: .connected, members: ([1, 2, 3] as [MemberID]).map { id in
            var member = MemberState(id: id, name: "n\(id)", endpoint: "127.0.0.1:\(id)2379", role: id == 1 ? .leader : .follower, presence: .answers)
            member.term = 3
            return member
        })
        state.revision = 9
        model = Model(size: Size(columns: 100, rows: 30), now: now, cluster: state, glyphs: .unicode, isReadOnly: false)
        tell(.cluster(state))
    }

    mutating func tell(_ event: DataEvent) { _ = update(&model, .data(event), at: now) }
    mutating func press(_ key: KeyPress) { perform(.key(key)) }
    mutating func perform(_ action: Action) { _ = update(&model, action, at: now) }

    static let viewKeys: [Character] = ["1", "2", "3", "4", "5", "7", "9", "0"]

    /// Two views, and the time goes on.
    /// - Parameter choice: which.
    mutating func look(_ choice: Int) {
        for place in [choice, choice / Screen.viewKeys.count] {
            press(KeyPress(.character(Screen.viewKeys[place % Screen.viewKeys.count])))
            _ = view(model)
        }
        now = max(now, model.now).later(by: .seconds(1))
        _ = update(&model, .tick, at: now)
        _ = view(model)
    }
}

