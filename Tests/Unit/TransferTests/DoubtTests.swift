import Base
import Foundation
import QuarterdeckModel
import QuarterdeckSystem
import Testing
@testable import QuarterdeckTransfer

/// What a file is read as, with what is doubtful about it.
private func reading(
    _ text: String, _ words: [String] = [], _ format: TransferFormat? = nil, map rules: [String] = [], encoding: TextEncoding? = nil
) throws -> TransferFile.Reading {
    let scratch = try Scratch()
    let file = try TransferFile(try scratch.file("file", Array(text.utf8)), format: format, base: nil, encoding: encoding)
    return try file.reading(try words.map { try KeyWord($0) }, KeyMapping(try rules.map { try KeyMapping.Rule($0) }))
}

private func values(_ text: String, _ format: TransferFormat? = nil, encoding: TextEncoding? = nil) throws -> [String] {
    let scratch = try Scratch()
    let source = try TransferFile(try scratch.file("file", Array(text.utf8)), format: format, base: nil, encoding: encoding).records()
    var found: [String] = []
    while let record = try source.next() { found.append(String(decoding: record.key, as: UTF8.self) + "=" + String(decoding: record.value, as: UTF8.self)) }
    return found
}

extension TransferFile.Reading {
    fileprivate var kinds: [Doubt.Kind] { doubts.map(\.kind) }

    /// Whether a plan may begin without any flag.
    fileprivate func allows(added: Int = 0, overwritten: Int = 0, removed: Int = 0) -> Bool {
        Safeguard().refusal(of: WriteEffect(added: added, overwritten: overwritten, removed: removed), doubts) == nil
    }
}

@Suite struct DoubtTests {
    private static let lines = "{\"key\":\"/app/a\",\"value\":\"one\"}\n{\"key\":\"/app/b\",\"value\":\"two\"}\n"

    @Test func aDumpOfSeveralRevisionsOpensButIsNotWrittenUnasked() throws {
        let head = #"{"quarterdeck_dump":1,"cluster":"1","revision":5,"ranges":[{"start":"/app/","end":"/app0"}]}"#
        let end = #"{"end_of_dump":true,"keys":2,"other_revisions":[{"from_key":"/app/b","revision":9}]}"#
        let text = head + "\n" + Self.lines + end + "\n"
        #expect(try values(text) == ["/app/a=one", "/app/b=two"])
        #expect(try reading(text).kinds == [.mixed] && !reading(text).allows(added: 2))
    }

    @Test func doubtStopsItsReach() {
        let added = WriteEffect(added: 1), overwritten = WriteEffect(added: 5, overwritten: 1), removed = WriteEffect(removed: 1)
        for (reach, stopped) in [(Doubt.Reach.removals, [removed]), (.losses, [overwritten, removed]), (.writes, [added, overwritten, removed])] {
            let doubt = Doubt(.joinedNames, stops: reach, "odd")
            for effect in [added, overwritten, removed] {
                #expect(Safeguard().objections(to: effect, [doubt]).isEmpty == !stopped.contains(effect), "\(reach) \(effect)")
                #expect(Safeguard(accepted: [.joinedNames]).objections(to: effect, [doubt]).isEmpty)
                #expect(!Safeguard(accepted: [.lines]).objections(to: effect, [doubt]).isEmpty == stopped.contains(effect))
            }
            #expect(Safeguard().objections(to: WriteEffect(), [doubt]).isEmpty)
        }
        let said = Safeguard().refusal(of: overwritten, [Doubt(.joinedNames, stops: .losses, "odd")])
        #expect(said == "odd; 1 key would be overwritten. Nothing was written; --accept joined-names writes all the same")
    }

    /// What a file lacks is not known to be gone.
    @Test func incompleteFileNeverRemoves() {
        for kind in [Doubt.Kind.incomplete, .fewerKeys] {
            let doubt = Doubt(kind, stops: .removals, "cut")
            #expect(Safeguard(accepted: Set(Doubt.Kind.allCases)).refusal(of: WriteEffect(removed: 1), [doubt]) != nil)
            #expect(Safeguard.refusalToRemove([doubt]) != nil)
        }
        #expect(Safeguard.refusalToRemove([Doubt(.joinedNames, stops: .losses, "odd")]) == nil)
    }

    // MARK: Values that are missing

    /// `etcdctl get --keys-only` prints an empty line behind each key.
    @Test func listOfKeysIsNotWritten() throws {
        let pairs = try reading("/app/a\n\n/app/b\n\n", [], .pairs)
        #expect(pairs.kinds == [.noValues] && !pairs.allows(added: 1))
        // A single empty key is possible: it may be added, and empties no value.
        let one = try reading("/app/a\n\n", [], .pairs)
        #expect(one.kinds == [.noValues] && one.allows(added: 1) && !one.allows(overwritten: 1))
        #expect(try reading("/app/a\n\n/app/b\none\n", [], .pairs).kinds.isEmpty)
        let json = #"{"kvs":[{"key":"L2E=","create_revision":5,"mod_revision":5},{"key":"L2I=","create_revision":5,"mod_revision":5}],"count":2}"#
        #expect(try reading(json).kinds == [.noValues])
        // A dump says that its values are empty.
        #expect(try reading("{\"key\":\"/a\",\"value\":\"\"}\n{\"key\":\"/b\",\"value\":\"\"}\n").kinds.isEmpty)
    }

    // MARK: Input that was cut off

    @Test(arguments: [
        #"{"kvs":[{"key":"L2E=","create_revision":5,"mod_revision":5,"value":"b25l"}],"more":true,"count":3}"#,
        #"{"kvs":[{"key":"L2E=","create_revision":5,"mod_revision":5,"value":"b25l"}],"count":3}"#,
        #"{"count":3}"#,
    ])
    func limitedOutputChangesNothing(_ text: String) throws {
        let found = try reading(text)
        #expect(found.kinds == [.incomplete] && found.allows(added: 1) && !found.allows(overwritten: 1) && !found.allows(removed: 1))
    }

    @Test func dumpWithoutSomeLinesRemovesNothing() throws {
        let head = "{\"quarterdeck_dump\":1,\"cluster\":\"1\",\"revision\":5,\"ranges\":[{\"start\":\"/app/\",\"end\":\"/app0\"}]}\n"
        let whole = try reading(head + Self.lines + "{\"end_of_dump\":true,\"keys\":2}\n"), fewer = try reading(head + Self.lines + "{\"end_of_dump\":true,\"keys\":3}\n")
        #expect(whole.kinds.isEmpty && whole.allows(removed: 1))
        #expect(fewer.kinds == [.fewerKeys] && fewer.allows(overwritten: 1) && !fewer.allows(removed: 1))
        let cut = try reading(head + Self.lines)
        #expect(cut.kinds == [.incomplete] && !cut.allows(added: 1))
    }

    // MARK: Rules for names

    @Test func ruleThatMatchesNothingStopsEverything() throws {
        let found = try reading(Self.lines, map: ["app/=/test/"])
        #expect(found.kinds == [.unusedRule] && !found.allows(added: 1))
        #expect(found.doubts[0].text.contains("app/=/test/") && found.doubts[0].text.contains("/app/a"))
        #expect(try reading(Self.lines, map: ["/app/=/test/"]).kinds.isEmpty)
        #expect(try reading(Self.lines, map: ["/app/=/test/", "/db/=/x/"]).kinds == [.unusedRule])
        #expect(try reading(Self.lines, ["/app/a"], map: ["/app/b=/app/c"]).kinds == [.unusedRule])
    }

    @Test(arguments: [
        ("/app/=/test", true), ("/app=/test/", true), ("=/old/", true), ("=old", false), ("/app/=/test-", false), ("/app=/test", false), ("/app/=/test/", false), ("/app/=", false),
        ("/ap=/op", false), ("/app/a=/x", false),
    ])
    func joinedNamesAreNoticed(_ rule: String, _ isOdd: Bool) throws {
        let found = try reading(rule == "/app/a=/x" ? "{\"key\":\"/app/a\",\"value\":\"\"}" : Self.lines, map: [rule])
        #expect(found.kinds == (isOdd ? [.joinedNames] : []), "\(rule)")
        #expect(found.allows(added: 1) && found.allows(overwritten: 1) == !isOdd)
    }

    @Test func slashAtTheEndIsMissed() throws {
        let text = "{\"key\":\"/app/a\",\"value\":\"one\"}\n{\"key\":\"/db\",\"value\":\"two\"}\n"
        for (word, kinds) in [("/app", [Doubt.Kind.slash]), ("/app/", []), ("/db/", [.slash]), ("/db", []), ("/ap*", []), ("/other", [])] {
            #expect(try reading(text, [word]).kinds == kinds, "\(word)")
        }
        let scratch = try Scratch()
        try FileManager.default.createDirectory(atPath: scratch.file("tree"), withIntermediateDirectories: true)
        _ = try scratch.file("tree/port", Array("80".utf8))
        for (base, kinds) in [("/app", [Doubt.Kind.slash]), ("/app/", []), ("app.", []), ("", [])] {
            #expect(try TransferFile(scratch.file("tree"), format: nil, base: Array(base.utf8)).reading().kinds == kinds, "\(base)")
        }
    }

    // MARK: Keys that arrive twice

    @Test func keyWithTwoValuesIsRefused() throws {
        for (text, format) in [
            ("{\"key\":\"/a\",\"value\":\"1\"}\n{\"key\":\"/b\",\"value\":\"1\"}\n{\"key\":\"/a\",\"value\":\"2\"}\n", TransferFormat.json),
            ("- key: /a\n  value: one\n- key: /b\n  value: one\n- key: /a\n  value: two\n", .yaml), (#"{"/a":"1","/b":"1","/a":"2"}"#, .map), ("/a: one\n/b: one\n/a: two\n", .map),
        ] {
            let said = try refusal(text, format)
            #expect(said.contains("/a is there twice"), "\(said)")
        }
        #expect(try refusal("{\"key\":\"/a\",\"value\":\"1\"}\n{\"key\":\"/a\",\"value\":\"2\"}\n").contains("file:2: /a is there twice with different values, first in line 1"))
        // Two dumps of folders that overlap.
        #expect(try refusal("{\"key\":\"/b\",\"value\":\"1\"}\n{\"key\":\"/a\",\"value\":\"1\"}\n{\"key\":\"/b\",\"value\":\"1\"}\n").isEmpty)
        #expect(throws: CommandFailure.self) { try reading("{\"key\":\"/a/x\",\"value\":\"1\"}\n{\"key\":\"/b/x\",\"value\":\"2\"}\n", map: ["/a/=/b/"]) }
        #expect(try refusal("{\"key\":\"/a\",\"key\":\"/b\",\"value\":\"1\"}").contains("two keys"))
        #expect(try refusal("{\"key\":\"/a\",\"value\":\"\",\"value_base64\":\"AA==\"}").contains("two values"))
    }

    // MARK: Values of several lines

    @Test(arguments: ["/app/a\none\n/app/b\n1\n2\n3\n", "/app/a\none\n/app/b\nhello\nmy dear\nworld\n", "a\none\nb\nx\ny z\n1\n"])
    func linesOfAValueAreNoKeys(_ text: String) throws {
        let found = try reading(text, [], .pairs)
        #expect(found.kinds == [.lines] && !found.allows(added: 1), "\(found.doubts)")
    }

    @Test func pairsWithoutASlashOnlyAdd() throws {
        let found = try reading("a\none\nb\ntwo\n", [], .pairs)
        #expect(found.kinds == [.lines] && found.allows(added: 1) && !found.allows(overwritten: 1))
    }

    // MARK: Encoded values

    @Test func formThatDefinesBase64IsDecoded() throws {
        #expect(try values(#"[{"key":"app/a","flags":0,"value":"b25l"},{"key":"app/b","flags":0,"value":""}]"#) == ["app/a=one", "app/b="])
        let answer = #"[{"LockIndex":0,"Key":"app/a","Flags":0,"Value":"b25l","CreateIndex":7,"ModifyIndex":7},{"Key":"app/","Flags":0,"Value":null}]"#
        #expect(try values(answer) == ["app/a=one", "app/="])
    }

    /// `etcdctl get -w json | jq '.kvs[] | {key, value}'`, and the like.
    @Test func encodedValuesAreAskedFor() throws {
        let both = "{\"key\":\"L2FwcC9h\",\"value\":\"b25l\"}\n{\"key\":\"L2FwcC9i\",\"value\":\"dHdv\"}\n"
        #expect(try reading(both).kinds == [.encoded])
        #expect(try reading(both).doubts[0].text.contains("--encoding base64 "))
        #expect(try values(both, encoding: .base64) == ["/app/a=one", "/app/b=two"])
        #expect(try values(both, encoding: .text) == ["L2FwcC9h=b25l", "L2FwcC9i=dHdv"])
        let some = "{\"key\":\"/app/a\",\"value\":\"b25l\"}\n{\"key\":\"/app/b\",\"value\":\"dHdv\"}\n"
        #expect(try reading(some).doubts[0].text.contains("--encoding base64-values "))
        #expect(try values(some, encoding: .base64Values) == ["/app/a=one", "/app/b=two"])
        #expect(try reading(some, encoding: .text).kinds.isEmpty)
        // etcdctl get --prefix --hex
        let hex = "\\x2f\\x61\n\\x31\n\\x2f\\x62\n\\x32\n"
        #expect(try reading(hex, [], .pairs).kinds.contains(.encoded))
        #expect(try values(hex, .pairs, encoding: .hex) == ["/a=1", "/b=2"])
        // jq has decoded etcd's own entries.
        let decoded = #"{"key":"/app/x","create_revision":5,"mod_revision":5,"version":1,"value":"one"}"#
        #expect(try refusal(decoded).contains("--encoding text"))
        #expect(try values(decoded, encoding: .text) == ["/app/x=one"])
    }

    /// Words and numbers that are valid base64 by chance.
    @Test func ordinaryValuesAreText() throws {
        for value in ["true", "8080", "info", "none", "prod", "abcd1234", "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"] {
            #expect(try reading("{\"key\":\"/a\",\"value\":\"\(value)\"}").kinds.isEmpty, "\(value)")
        }
        // These even give text.
        for value in ["3600", "city", "fish"] { #expect(try refusal("/app/ttl: \(value)\n").isEmpty, "\(value)") }
        #expect(try reading("/a: 3600\n/b: b25l\n", [], .map).kinds == [.encoded])
        // A dump stores what it says.
        #expect(try reading("{\"key\":\"/a\",\"value\":\"b25l\",\"revision\":5}").kinds.isEmpty)
        #expect(try reading("- key: /a\n  value: b25l\n  revision: 5\n").kinds.isEmpty)
    }

    // MARK: Dumps

    @Test(arguments: [TransferFormat.json, .yaml, .etcdctl])
    func emptyDumpReplacesNoKeys(_ format: TransferFormat) throws {
        let scratch = try Scratch(), path = scratch.file("dump")
        func dump(_ records: [TransferRecord]) throws {
            let sink = TextSink(format, try DumpOutput(path, replaces: true))
            try sink.begin(DumpHead(cluster: 1, revision: 5, ranges: [.everything]))
            for record in records { try sink.add(record) }
            try sink.finish(DumpEnd(keys: records.count))
        }
        // A folder may be empty for years.
        for _ in 0..<2 { try dump([]) }
        try dump([record("/a", "1")])
        let text = try Data(contentsOf: URL(fileURLWithPath: path))
        #expect(throws: CommandFailure.self) { try dump([]) }
        #expect(try Data(contentsOf: URL(fileURLWithPath: path)) == text)
        #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path) == ["dump"])
    }
}
