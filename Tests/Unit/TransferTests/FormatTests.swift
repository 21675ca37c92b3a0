import Base
import Foundation
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckTransfer

private let head = DumpHead(cluster: 0xcdf8_1819_4e3a_8c32, revision: 48_102, ranges: [KeyBounds(start: [], end: nil)])

private func dump(_ records: [TransferRecord], _ format: TransferFormat, to path: String, base: [UInt8] = [], end: DumpEnd? = nil) throws {
    let sink: any DumpSink = format == .files ? try TreeSink(path, base: base) : TextSink(format, try DumpOutput(path, replaces: false))
    try sink.begin(head)
    for record in records { try sink.add(record) }
    try sink.finish(end ?? DumpEnd(keys: records.count))
}

/// What a text editor or a tool of Windows makes of a file without anybody's wish.
private enum Saved: String, CaseIterable {
    case asIs, crlf, utf8WithMark, utf16, utf16BigEndian

    func bytes(_ text: [UInt8]) -> [UInt8] {
        let lines = self == .asIs ? text : text.flatMap { $0 == 10 ? [13, 10] : [$0] }
        func wide(isBig: Bool) -> [UInt8] {
            ([0xfeff] + Array(String(decoding: lines, as: UTF8.self).utf16)).flatMap {
                isBig ? [UInt8($0 >> 8), UInt8($0 & 0xff)] : [UInt8($0 & 0xff), UInt8($0 >> 8)]
            }
        }
        return switch self {
        case .asIs, .crlf: lines
        case .utf8WithMark: [0xef, 0xbb, 0xbf] + lines
        case .utf16: wide(isBig: false)
        case .utf16BigEndian: wide(isBig: true)
        }
    }
}

@Suite(.needs) struct FormatTests {
    /// Every byte, lease and revision comes back, also after the file was opened and saved.
    @Test(arguments: [TransferFormat.json, .yaml], Saved.allCases.map(\.rawValue))
    func textIsLossless(_ format: TransferFormat, _ saved: String) throws {
        let scratch = try Scratch(), path = scratch.file("dump.\(format.rawValue)")
        try dump(oddRecords, format, to: path)
        let text = try [UInt8](Data(contentsOf: URL(fileURLWithPath: path)))
        #expect(String(validating: text, as: UTF8.self) != nil)
        let other = try scratch.file("saved", try #require(Saved(rawValue: saved)).bytes(text))
        let found = try records(other)
        for (found, wanted) in zip(found.records, oddRecords) where found != wanted { Issue.record("\(found) instead of \(wanted)") }
        #expect(found.records.count == oddRecords.count)
        #expect(found.account == SourceAccount(head: head))
    }

    @Test func treeIsLossless() throws {
        for base in ["", "/n/"] {
            let scratch = try Scratch(), path = scratch.file("tree")
            let wanted = oddRecords.filter { $0.key.starts(with: base.utf8) }.map { TransferRecord($0.key, $0.value) }
            try dump(wanted, .files, to: path, base: Array(base.utf8))
            let found = try records(path)
            #expect(found.records == wanted)
            #expect(found.account.notes.isEmpty)
        }
    }

    /// Names that no file system takes, and that some take for each other.
    @Test func everyKeyHasAFile() throws {
        let keys = [
            ".", "..", "../x", "./x", "a", "a/", "a//", "a/b", "a//b", "a/b/c", "a-x", "/", "//", "/a", "/a/", "con", "CON", "com1.txt", "LPT9", "aux/x", ".git/config",
            ".DS_Store", "Thumbs.db", "x~", "~", "._x", ".x.swp",
            "#x#", "a%", "a%/b", "%_", "%+", "%dump.json", "%dump.json/x", "trailing.", "trailing ", " leading", "a:b", "a\\b", "a*b?", "ünï", String(repeating: "x", count: 300),
            String(repeating: "x", count: 300) + "/y",
            String(repeating: "é", count: 200) + "~", String(repeating: "\u{1}", count: 200), "App/x", "app/y", "APP",
        ]
        let wanted = keys.sorted { compareBytes(Array($0.utf8), Array($1.utf8)) < 0 }.map { record($0, "value of " + $0) }
        let scratch = try Scratch(), path = scratch.file("tree")
        try dump(wanted, .files, to: path)
        #expect(try records(path).records == wanted)
        // Where letter case does not count, no two names may differ in nothing else.
        for folds in [false, true] {
            let names = wanted.map { FileNames.path($0.key[...], folds: folds).joined(separator: "/") }
            #expect(Set(names.map { folds ? $0.lowercased() : $0 }).count == names.count)
            for name in names.flatMap({ $0.split(separator: "/") }) {
                #expect(!name.isEmpty && name != "." && name != ".." && name.utf8.count <= 255 && !FileNames.isForeign(name.utf8), "\(name)")
                #expect(!folds || name.utf8.allSatisfy { $0 < 0x80 })
            }
        }
    }

    /// What people add to a folder is a key; what programs leave there is not.
    @Test func treeOfAPersonIsRead() throws {
        let scratch = try Scratch()
        try FileManager.default.createDirectory(atPath: scratch.file("tree/web"), withIntermediateDirectories: true)
        for name in ["tree/web/port", "tree/web/port~", "tree/.DS_Store", "tree/name"] { _ = try scratch.file(name, Array(name.utf8)) }
        #expect(throws: RecordFault.self) { try records(scratch.file("tree")) }
        let found = try records(scratch.file("tree"), base: Array("/app/".utf8))
        #expect(found.records == [record("/app/name", "tree/name"), record("/app/web/port", "tree/web/port")])
        #expect(found.account.notes.count == 2)
        try FileManager.default.createSymbolicLink(atPath: scratch.file("tree/link"), withDestinationPath: "/etc/passwd")
        #expect(throws: RecordFault.self) { try records(scratch.file("tree"), base: Array("/app/".utf8)) }
    }

    /// A dump that was cut off anywhere says so, or cannot be read at all.
    @Test(arguments: [TransferFormat.json, .yaml])
    func cutDumpIsNoticed(_ format: TransferFormat) throws {
        let scratch = try Scratch(), path = scratch.file("dump")
        try dump([record("/a", "one"), record("/b", "two\nlines\n"), record("/c", "three")], format, to: path)
        let text = try [UInt8](Data(contentsOf: URL(fileURLWithPath: path)))
        // The last line's end alone may be missing; a YAML text that ends inside of its last number is another number, and is counted.
        for count in 1..<text.count - 2 {
            let cut = try scratch.file("cut", text[..<count])
            guard let found = try? records(cut) else { continue }
            #expect(!found.account.doubts.isEmpty || !found.account.notes.isEmpty, "\(format) of \(count) bytes passes for a whole one")
        }
        #expect(try records(path).account.doubts.isEmpty)
    }

    /// Two dumps in one file, and a selection of lines.
    @Test func linesMayBeSortedOut() throws {
        let scratch = try Scratch()
        try dump([record("/a", "1"), record("/b", "2")], .json, to: scratch.file("a"))
        try dump([record("/c", "3")], .json, to: scratch.file("b"))
        let texts = try ["a", "b"].map { try String(contentsOfFile: scratch.file($0), encoding: .utf8) }
        let both = try records(try scratch.file("both", texts.joined().utf8))
        #expect(both.records.map(\.value) == [[0x31], [0x32], [0x33]] && both.account.doubts.isEmpty && both.account.notes.isEmpty)
        let one = texts[0].split(separator: "\n").filter { $0.contains("\"/b\"") }.joined()
        #expect(try records(try scratch.file("one", one.utf8)).records == [record("/b", "2")])
        let fewer = texts[0].replacingOccurrences(of: "{\"key\":\"/a\",\"value\":\"1\"}\n", with: "")
        #expect(try records(try scratch.file("fewer", fewer.utf8)).account.doubts.map(\.kind) == [.fewerKeys])
    }

    // MARK: Other programs' files

    @Test func jsonOfOthersIsRead() throws {
        let scratch = try Scratch()
        let wanted = [record("/a", "one"), record("/b", "")]
        let texts = [
            // etcdctl get -w json, and etcd's gateway
            #"{"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":8,"raft_term":2},"kvs":[{"key":"L2E=","create_revision":5,"mod_revision":5,"version":1,"value":"b25l","lease":7587862094811701},{"key":"L2I=","create_revision":6,"mod_revision":6,"version":1}],"count":2}"#,
            #"{"header":{"cluster_id":"1","revision":"8"},"kvs":[{"key":"L2E=","create_revision":"5","mod_revision":"5","version":"1","value":"b25l"},{"key":"L2I=","create_revision":"6","mod_revision":"6","version":"1","value":""}],"count":"2"}"#,
            // jq -c '.kvs[]'
            "{\"key\":\"L2E=\",\"create_revision\":5,\"mod_revision\":5,\"version\":1,\"value\":\"b25l\"}\n{\"key\":\"L2I=\",\"create_revision\":6,\"mod_revision\":6,\"version\":1}\n",
            // etcd-dump and lists that people write
            #"[{"key":"/a","value":"one"},{"key":"/b","value":""}]"#,
            "[\n  {\n    \"value\": \"one\",\n    \"key\": \"\\u002fa\"\n  },\n  { \"key\" : \"/b\", \"value\" : \"\" }\n]\n",
            // The v2 API
            #"{"action":"get","node":{"key":"/","dir":true,"nodes":[{"key":"/a","value":"one","modifiedIndex":5,"createdIndex":5},{"key":"/x","dir":true,"nodes":[{"key":"/b","value":"","ttl":5}]}]}}"#,
        ]
        for text in texts {
            let found = try records(try scratch.file("other", text.utf8))
            #expect(found.records.map { TransferRecord($0.key, $0.value) } == wanted, "\(text)")
        }
        #expect(try records(try scratch.file("map", #"{"/a": "one", "/b": ""}"#.utf8), .map).records == wanted)
        #expect(try records(try scratch.file("map", "/a: one\n/b: \"\"\n".utf8), .map).records == wanted)
        #expect(try records(try scratch.file("empty", #"{"header":{"revision":1}}"#.utf8)).records.isEmpty)
    }

    @Test func yamlOfPeopleIsRead() throws {
        let scratch = try Scratch()
        let wanted = [record("/a", "1.10"), record("/b", "x\ny\n")]
        for text in [
            "- key: /a\n  value: 1.10\n- key: /b\n  value: |\n    x\n    y\n", "---\n# ours\n- value: \"1.10\"\n  key: '/a'\n\n- {key: /b, value: \"x\\ny\\n\"}\n",
            "keys:\n  - key: /a\n    value: 1.10\n  # and\n  - key: /b\n    value: |\n      x\n      y\n",
        ] { #expect(try records(try scratch.file("yaml", text.utf8), .yaml).records == wanted, "\(text)") }
    }

    @Test func pairsAreReadWhereTheyAreCertain() throws {
        let scratch = try Scratch()
        #expect(try records(try scratch.file("pairs", "/a\none\n/b\n\n".utf8), .pairs).records == [record("/a", "one"), record("/b", "")])
        #expect(try records(try scratch.file("pairs", "/a\r\none\r\n/b\r\n\r\n".utf8), .pairs).records == [record("/a", "one"), record("/b", "")])
        #expect(try refusal("/a\none\ntwo\n/b\nthree\n", .pairs).contains("more than one line"))
        #expect(try refusal("/a\none\n/b\n2\n3\n/c\n4\n", .pairs).contains("more than one line"))
        #expect(try refusal("/a\none\n\ntwo\n", .pairs).contains("more than one line"))
    }

    // MARK: Refusals

    @Test(arguments: [
        ("", "nothing is in it"), (" \r\n", "nothing is in it"), ("PK\u{3}\u{4}xxxxxxxx", "ZIP"), ("key,value\n/a,1\n", "commas"), ("Key;Value\r\n/a;1\r\n", "semicolons"),
        ("key\tvalue\n", "tabs"),
        ("#!/bin/sh\netcdctl put a b\n", "shell"), ("etcdctl put '/a' 'b'\n", "shell"), ("\"ClusterID\" : 5\n", "-w json"), ("/a\none\n", "--format pairs"),
        ("keys: one\n", "--format map"),
        ("```\n{}\n```\n", "Markdown"), ("# mine\n{\"key\":\"a\",\"value\":\"\"}", "no comments"), ("- key: a\r  value: b\r", "CR alone"),
        ("{\"key\":\"a\",\"value\":\"b\",}", "a comma before"),
        ("{\"/a\":null}", "is null"), ("{\"/a\":\"\",\"/b\":yes}", "between quotes"),
        ("[{\"key\":\"/a\"}]", "no value"), ("[{\"key\":\"/a\",\"value\":05}]", "between quotes"),
        ("{\"key\":\"\",\"value\":\"\"}", "empty key"),
        ("{\"type\":\"PUT\",\"key\":\"/a\",\"value\":\"1\"}", "watch events"), ("{\"key\":\"/a\",\"value\":\"", "not whole"), ("{\"key\":\"/a\",\"value\":\"x\"", "not whole"),
        ("[{\"key\":\"a\",\"value\":\"\\ud83d\"}]", "half a character"),
        ("{\"kvs\":[{\"key\":\"L2E=\",\"create_revision\":5},{\"key\":\"L2I=\",\"create_revision\":5}]}", "--keys-only"),
        ("[{\"key\":\"a\",\"value\":\"b\"} {\"key\":\"c\"}]", "no value"),
        ("- key: /a\n  value:\n", "missing"), ("- key: /a\n", "no value"), ("- key: /a\n  value: [1]\n", "not text"), ("- key: /a\n  valeu: 1\n", "valeu"),
        ("- key: /a\n\tvalue: 1\n", "tab"), ("// mine\n[{\"key\":\"a\",\"value\":\"\"}]", "no comments"),
        ("{\"key\":\"a\",\"value\":\"\",\"revision\":null}", "\"revision\": \"null\" is not a whole number"),
    ])
    func fileIsRefusedWithItsName(_ text: String, _ reason: String) throws {
        let said = try refusal(text)
        #expect(said.contains(reason), "\"\(said)\" for \(text)")
    }

    /// A form that the person has named changes nothing about that.
    @Test(arguments: [TransferFormat.map, .pairs, .yaml, .json])
    func namedFormIsCheckedToo(_ format: TransferFormat) throws {
        #expect(try refusal([0x1f, 0x8b, 8, 0], format).contains("gunzip"))
        #expect(try refusal("/a: one\r/b: two\r", format).contains("CR alone"))
        #expect(try refusal("```\n/a: one\n```\n", format).contains("Markdown"))
    }

    /// Tools that know no whole numbers write them so.
    @Test func decimalsOfWholeNumbersAreRead() throws {
        let scratch = try Scratch(), found = try records(try scratch.file("a", "{\"key\":\"/a\",\"value\":\"1.0\",\"revision\":5.0,\"lease_ttl\":60}".utf8)).records
        #expect(found.map(\.modRevision) == [5] && found[0].value == Array("1.0".utf8) && found[0].leaseSeconds == 60)
    }

    /// The composer searches the first names of a mapping, and hashes the others.
    @Test(arguments: 0..<12) func repeatedNameIsFoundAtEveryPlace(place: Int) throws {
        let names: String = (0..<12).map { "n\($0): first" }.joined(separator: ", ")
        let fault = #expect(throws: TextFile.Fault.self) { try YAMLFile.compose("{\(names), n\(place): second}") }
        #expect(fault?.reason == "\"n\(place)\" is there twice")
        for text in ["{<<: {\(names)}, n\(place): own}", "{n\(place): own, <<: {\(names)}}"] {
            let root = try #require(try YAMLFile.compose(text))
            #expect(root.mapping?.count == 12 && root["n\(place)"]?.string == "own")
        }
    }

    @Test func unknownFieldIsNamedWithItsOwnLine() throws {
        #expect(try refusal("- key: /a\n  value: b\n  colour: red\n").contains(":3: \"colour\" is unknown"))
    }

    @Test func utf16NeedsItsMark() throws {
        for saved in [Saved.utf16, .utf16BigEndian] {
            let bytes: [UInt8] = Array(saved.bytes(Array("/a: one\n".utf8)).dropFirst(2))
            #expect(try refusal(bytes).contains("UTF-16 without a byte order mark: save the file as UTF-8"))
        }
    }

    /// With one of the two keys, a piece of the file ends between the halves of a character.
    @Test(arguments: ["/a", "/ab"]) func longUTF16IsReadInPieces(key: String) throws {
        let scratch = try Scratch()
        let value = String(repeating: "😀", count: 100_000)
        let bytes: [UInt8] = Saved.utf16.bytes(Array("\(key): \(value)\n/c: d\n".utf8))
        #expect(try records(try scratch.file("a", bytes)).records == [record(key, value), record("/c", "d")])
        #expect(try refusal(bytes + [0, 0xdc]).contains("3: this is UTF-16, but damaged"))
    }

    @Test func binaryFilesAreNamed() throws {
        #expect(try refusal([0x1f, 0x8b, 8, 0]).contains("gunzip"))
        #expect(try refusal([UInt8](repeating: 0, count: 16) + [0xed, 0xda, 0x0c, 0xed] + [UInt8](repeating: 0, count: 100)).contains("snapshot"))
        #expect(try refusal([0xff, 0xfe, 0, 0, 0x7b, 0, 0, 0]).contains("UTF-32"))
        #expect(try refusal(Array("{\"key\":\"caf".utf8) + [0xe9] + Array("\",\"value\":\"\"}".utf8)).contains("not UTF-8"))
        #expect(try refusal(String(repeating: "[", count: 100_000)).contains("deep"))
    }

    // MARK: Files

    /// A name that says something else than the content would.
    @Test(arguments: ["x.json.gz", "x.yaml.zst", "x.ZIP"]) func dumpIsNotNamedAsCompressed(_ name: String) throws {
        let scratch = try Scratch()
        #expect(try #require(throws: CommandFailure.self) { try DumpOutput(scratch.file(name), replaces: false) }.description.contains("To compress it"))
        #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path).isEmpty)
    }

    @Test func fileHasItsNameOnlyWhenItIsWhole() throws {
        let scratch = try Scratch(), path = scratch.file("dump")
        do {
            let output = try DumpOutput(path, replaces: false)
            try output.write { $0 += Array("half".utf8) }
            #expect(throws: CommandFailure.self) { try DumpOutput(path, replaces: false) } // two at once
            output.abandon()
        }
        #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path).isEmpty)
        try dump([], .json, to: path)
        #expect(throws: CommandFailure.self) { try DumpOutput(path, replaces: false) }
        try DumpOutput(path, replaces: true).finish()
        #expect(try Data(contentsOf: URL(fileURLWithPath: path)).isEmpty)
        #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path) == ["dump"])
        let tree = try TreeSink(scratch.file("tree"), base: [])
        try tree.add(record("/a/b", ""))
        tree.abandon()
        #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path) == ["dump"])
    }
}
