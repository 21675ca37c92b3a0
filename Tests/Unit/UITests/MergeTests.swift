import Base
import Foundation
import QuarterdeckTestNeeds
import QuarterdeckYAML
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite(.needs) struct MergeTests {
    /// Merges in an editor, and decides every conflict for one side.
    private static func merged(_ base: String, _ mine: String, _ theirs: String, _ side: Merger.Side) throws -> String {
        let (base, mine, theirs) = (Array(base.utf8), Array(mine.utf8), Array(theirs.utf8))
        let merge = try #require(ValueMerge(base: base, mine: mine, theirs: theirs))
        var editor = EditorState(key: Key("k"), base: KeyValue(value: base), value: mine)
        editor.take(merge, over: KeyValue(value: theirs))
        for _ in 0..<merge.conflicts {
            #expect(editor.bytes == nil)
            editor.decide(for: side)
        }
        return String(decoding: try #require(editor.bytes), as: UTF8.self)
    }

    private static func read(json: String) throws -> MergeDocument {
        func values(_ node: Any, _ path: [String]) -> [([String], Int)] {
            guard let object = node as? [String: Any] else { return [(path, node as? Int ?? -1)] }
            return object.flatMap { values($1, path + [$0]) }
        }
        let root = try JSONSerialization.jsonObject(with: Data(json.utf8))
        return MergeDocument(values: Dictionary(uniqueKeysWithValues: values(root, [])))
    }

    private static func read(yaml: String) throws -> MergeDocument {
        func values(_ node: YAMLNode, _ path: [String]) -> [([String], Int)] {
            guard let mapping = node.mapping else { return [(path, node.string.flatMap { Int($0) } ?? -1)] }
            return mapping.flatMap { values($0.value, path + [$0.key.string ?? ""]) }
        }
        let root = try #require(try YAMLComposer.document(yaml))
        return MergeDocument(values: Dictionary(uniqueKeysWithValues: values(root, [])))
    }

    @Test func jsonMergesAsItsFieldsDo() throws {
        for seed in Seeds.range(200) {
            var random = SeededGenerator(seed: seed)
            let base = MergeDocument(&random)
            let (mine, theirs) = (base.edited(&random), base.edited(&random))
            let blank = Bool.random(using: &random) ? " " : ""
            let texts = [base, mine, theirs].map { $0.json(blank: blank) }
            for (side, winner, other) in [(Merger.Side.mine, mine, theirs), (.theirs, theirs, mine)] {
                let result = try Self.merged(texts[0], texts[1], texts[2], side)
                #expect(try Self.read(json: result) == base.merged(winner: winner, other: other), "seed \(seed)")
                #expect(
                    result.filter { $0 != " " }.replacing(":", with: ":" + blank).replacing(",", with: "," + blank)
                        == result, "seed \(seed)")
            }
        }
    }

    @Test func yamlMergesAsItsFieldsDoAndKeepsItsLines() throws {
        for seed in Seeds.range(200) {
            var random = SeededGenerator(seed: seed)
            let base = MergeDocument(&random)
            let (mine, theirs) = (base.edited(&random), base.edited(&random))
            let indent = Int.random(in: 1...4, using: &random)
            let end = Bool.random(using: &random) ? "\n" : "\r\n"
            let last = Bool.random(using: &random) ? end : ""
            let texts = [base, mine, theirs].map { $0.yaml(indent: indent).joined(separator: end) + last }
            for (side, winner, other) in [(Merger.Side.mine, mine, theirs), (.theirs, theirs, mine)] {
                let result = try Self.merged(texts[0], texts[1], texts[2], side)
                let expected = base.merged(winner: winner, other: other)
                #expect(try Self.read(yaml: result) == expected, "seed \(seed)")
                let lines = expected.yaml(indent: indent) + (last.isEmpty ? [] : [""])
                #expect(result.components(separatedBy: end).sorted() == lines.sorted(), "seed \(seed)")
            }
        }
    }

    /// Each line is changed by one side at most, and no side adds or removes a line beside its own changed lines.
    @Test func changesOfDifferentLinesBothStay() throws {
        for seed in Seeds.range(300) {
            var random = SeededGenerator(seed: seed)
            var texts: [[String]] = [[], [], []]
            var expected: [String] = []
            for index in 0..<Int.random(in: 2...12, using: &random) {
                let old = "line \(index)"
                let new = [["new \(index)"], [], ["new \(index)", "more \(index)"]][
                    Int.random(in: 0..<3, using: &random)]
                let writer = Int.random(in: 0..<3, using: &random)
                for side in 0..<3 { texts[side] += side > 0 && side == writer ? new : [old] }
                expected += writer > 0 ? new : [old]
            }
            let values = texts.map { $0.map { $0 + "\n" }.joined() }
            for side in [Merger.Side.mine, .theirs] {
                let result = try Self.merged(values[0], values[1], values[2], side)
                #expect(result == expected.map { $0 + "\n" }.joined(), "seed \(seed)")
            }
        }
    }

    /// Texts of a few repeated lines have many alignments. Whichever is chosen, a new line is never lost.
    @Test func noNewLineOfAnyTextIsLost() throws {
        let words = ["a", "a: 1", "  b: 2", "- c", "  - d", "", "# e", "=======", "{", "f: |", "g:"]
        for seed in Seeds.range(1_000) {
            var random = SeededGenerator(seed: seed)
            let base = (0..<Int.random(in: 0...5, using: &random)).compactMap { _ in words.randomElement(using: &random)
            }
            let sides = ["mine", "theirs"].map { name in
                var lines = base.filter { _ in Int.random(in: 0..<5, using: &random) > 0 }
                let new = ["\(name): 1", "  \(name): 1", "- \(name)"][Int.random(in: 0..<3, using: &random)]
                lines.insert(new, at: Int.random(in: 0...lines.count, using: &random))
                return lines
            }
            let values = ([base] + sides).map { Array($0.joined(separator: "\n").utf8) }
            let merge = try #require(ValueMerge(base: values[0], mine: values[1], theirs: values[2]))
            #expect(
                merge.text.contains("mine") && merge.text.replacing(merge.markers.end, with: "").contains("theirs"),
                "seed \(seed)")
        }
    }

    @Test(arguments: [
        ["cpu: 1\nmemory: 1", "cpu: 2\nmemory: 1", "cpu: 1\nmemory: 2", "cpu: 2\nmemory: 2"],
        [#"[{"id":1,"a":1}]"#, #"[{"id":1,"a":2}]"#, #"[{"id":1,"a":1,"b":2}]"#, #"[{"id":1,"a":2,"b":2}]"#],
        ["l:\n- a: 1\n  id: 1\n", "l:\n- a: 2\n  id: 1\n", "l:\n- id: 1\n  a: 1\n", "l:\n- id: 1\n  a: 2\n"],
        [#"{"a&b":1,"c":1}"#, #"{"c":1}"#, #"{"a\u0026b":1,"c":2}"#, #"{"c":2}"#],
        [#"{"c":1}"#, #"{"c":1,"/a":1}"#, #"{"c":1,"\/a":1}"#, #"{"c":1,"\/a":1}"#],
        ["s: |\n  x\n  # y\n", "s: |\n  X\n  # y\n", "s: |\n  x\n  # Y\n", "s: |\n  X\n  # Y\n"],
        ["z: 0\n# a\na: 1\n", "z: 0\n# A\na: 1\n", "z: 0\n# a\na: 2\n", "z: 0\n# A\na: 2\n"],
        ["", "a: 1\n", "b: 1\n", "a: 1\nb: 1\n"],
        ["\u{e9}\nb", "\u{e9}\nB", "e\u{301}\nb", "e\u{301}\nB"],
    ])
    func mergesWithoutAConflict(_ texts: [String]) throws {
        for side in [Merger.Side.mine, .theirs] {
            #expect(Array(try Self.merged(texts[0], texts[1], texts[2], side).utf8) == Array(texts[3].utf8))
        }
    }

    @Test(arguments: [
        ["- a: 1\n- a: 2\n", "- a: 1\n", "- a: 1\n- a: 2\n  b: 3\n"],
        [#"{"a":[1,2]}"#, #"{"a":[0,2]}"#, #"{"a":[1,2,3]}"#],
        [#"[{"a":1,"b":1}]"#, #"[{"a":2,"b":1}]"#, #"[{"a":1,"b":2}]"#],
        [#"[{"id":1,"name":"bob","r":0}]"#, #"[{"id":1,"name":"bob","r":1}]"#, #"[{"id":1,"name":"eve","r":0}]"#],
        ["a: 1\nb: 1\n", "b: 1\n", "'a': 2\nb: 1\n"],
        ["l: [\n  {n: bob,\n   r: 0}]\n", "l: [\n  {n: bob,\n   r: 1}]\n", "l: [\n  {n: eve,\n   r: 0}]\n"],
        ["n = bob\nr = 0\nn = al\nr = 0", "n = bob\nr = 1\nn = al\nr = 0", "n = eve\nr = 0\nn = al\nr = 0"],
        ["g:\n  a: 1\n", "g:\n    a: 1\n", "g:\n  a: 1\n  b: 2\n"],
        ["a: &x 1\nb: 2\n", "a: 1\nb: 2\n", "a: &x 1\nb: *x\n"],
        ["a:\n", "a: 1\n", "a:\n  - x\n"],
        ["Title\n=======\nx", "Title\n=======\ny", "Title\n=======\nz"],
        [#"{"a":{"b":1},"c":1}"#, #"{"c":1}"#, #"{"a":{"b":2},"c":1}"#],
    ])
    func changesThatDoNotFitTogetherAreAConflict(_ texts: [String]) throws {
        #expect(try Self.merged(texts[0], texts[1], texts[2], .mine) == texts[1])
        #expect(try Self.merged(texts[0], texts[1], texts[2], .theirs) == texts[2])
    }

    /// The user appends to the first line, and another client writes the key before `^S`.
    private static func conflicting(_ base: [UInt8], typing text: String, theirs: [UInt8]) -> Session {
        var session = SessionTests.at("/app/web/cfg/motd")
        session.meanwhile { $0.put(Key("/app/web/cfg/motd"), base) }
        session.wait()
        session.press(KeyPress("e"), KeyPress(.end))
        session.type(text)
        session.meanwhile { $0.put(Key("/app/web/cfg/motd"), theirs) }
        session.press(.control("s"), KeyPress("m"))
        return session
    }

    @Test func aConflictCannotBeSavedUntilItsLastMarkerIsGone() {
        var session = Self.conflicting(Array("a\nb".utf8), typing: "1", theirs: Array("a2\nb".utf8))
        #expect(session.screen.contains("<<<<<<< yours") && session.screen.contains("1 conflict: ^Y keeps yours"))
        session.press(.control("k"), .control("k"), .control("s"))
        #expect(session.screen.contains("not written: remove the conflict marker in line 2"))
        #expect(SessionTests.value(session, "/app/web/cfg/motd") == "a2\nb")
        session.press(.control("u"), .control("u"), .control("y"), .control("s"))
        #expect(SessionTests.value(session, "/app/web/cfg/motd") == "a1\nb")
    }

    @Test func undoingAMergeDoesNotOverwriteTheirChange() {
        var session = Self.conflicting(Array("a\nb".utf8), typing: "1", theirs: Array("a\nb2".utf8))
        session.press(.control("u"), .control("s"))
        #expect(session.model.overlay is Review)
        #expect(SessionTests.value(session, "/app/web/cfg/motd") == "a\nb2")
    }

    @Test func binaryValuesAreNotMerged() {
        var session = Self.conflicting([0xff, 1], typing: " 02", theirs: [0xff, 3])
        #expect(session.screen.contains("cannot be merged"))
        session.press(.control("s"))
        #expect(session.cluster.entry(Key("/app/web/cfg/motd"))?.value == [0xff, 3])
    }
}
