import Base
import Foundation
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckTransfer

/// Random keys and values through every pair of writer and reader. They are made of pieces that mean something to one of the forms.
private struct Fragments {
    var random: SeededGenerator

    private static let pieces: [[UInt8]] =
        [
            "a", "key", "/", "/app/", "\n", "\n\n", "\r\n", "\r", "\t", " ", "  ", "- ", "-", "--", "- key: x", "  value: y", ": ", ":", " #", "#", "\"", "'", "\\", "\\n", "\\x41",
            "\\055", "$HOME", "`id`",
            "%s", "%", "%25", "|", "|-", ">", "{", "}", "[", "]", ",", "&a ", "*a", "!!str ", "!", "?", "? ", "@", "=", "<<", "~", "null", "true", "no", "1.10", "0x1F", "007",
            "---", "---\n", "...\n", ".",
            "..", "con", "\u{0}", "\u{1b}[2J", "\u{7f}", "\u{85}", "\u{a0}", "\u{2028}", "\u{feff}", "\u{202e}", "é", "e\u{301}", "日本", "👩‍👩‍👧", "\u{10ffff}", "EOF\n",
            "-----BEGIN X-----\r\n", "b25l", "end_of_dump: 1\n",
        ].map { Array($0.utf8) } + [[0xff], [0xc3], [0xed, 0xa0, 0x80], [0xff, 0xfe]]

    mutating func text(upTo limit: Int, but excluded: (UInt8) -> Bool = { _ in false }) -> [UInt8] {
        var text: [UInt8] = []
        for _ in 0..<Int.random(in: 0...limit, using: &random) {
            let piece = Fragments.pieces[Int.random(in: 0..<Fragments.pieces.count, using: &random)]
            if !piece.contains(where: excluded) { text += piece }
        }
        return text
    }

    /// In the order of their keys, each once.
    mutating func records(_ count: Int, below prefix: String = "", but excluded: (UInt8) -> Bool = { _ in false }) -> [TransferRecord] {
        var found: [Key: TransferRecord] = [:]
        for _ in 0..<count {
            let key = Array(prefix.utf8) + text(upTo: 4, but: excluded)
            if !key.isEmpty { found[Key(key)] = TransferRecord(key, text(upTo: 8, but: excluded)) }
        }
        return found.values.sorted { compareBytes($0.key, $1.key) < 0 }
    }
}

private func dump(_ records: [TransferRecord], _ format: TransferFormat, to path: String) throws {
    let sink: any DumpSink = format == .files ? try TreeSink(path, base: []) : TextSink(format, try DumpOutput(path, replaces: false))
    try sink.begin(DumpHead(cluster: 1, revision: 5, ranges: [.everything]))
    for record in records { try sink.add(record) }
    try sink.finish(DumpEnd(keys: records.count))
}

private func expect(_ found: [TransferRecord], _ wanted: [TransferRecord], _ seed: UInt64) {
    for (found, wanted) in zip(found, wanted) where found != wanted { Issue.record("seed \(seed): \(found) instead of \(wanted)") }
    #expect(found.count == wanted.count, "seed \(seed)")
}

@Suite(.needs) struct RoundTripTests {
    @Test(arguments: [TransferFormat.json, .yaml, .files])
    func dumpsComeBack(_ format: TransferFormat) throws {
        for seed in 0..<UInt64(format == .files ? 20 : 150) {
            var fragments = Fragments(random: SeededGenerator(seed: seed))
            let wanted = fragments.records(40), scratch = try Scratch()
            try dump(wanted, format, to: scratch.file("dump"))
            let found = try records(scratch.file("dump"))
            expect(found.records, wanted, seed)
            #expect(found.account.doubts.isEmpty && found.account.notes.isEmpty, "seed \(seed)")
        }
    }

    /// The text that `E` opens, also when each line of it is saved by Windows.
    @Test func editedTextComesBack() throws {
        for seed in 0..<UInt64(200) {
            var fragments = Fragments(random: SeededGenerator(seed: seed))
            let wanted = fragments.records(20)
            let text = EditableText.write(wanted, heading: ["Save and leave."])
            expect(try EditableText.read(text), wanted, seed)
            expect(try EditableText.read(Array(String(decoding: text, as: UTF8.self).replacing("\n", with: "\r\n").utf8)), wanted, seed)
        }
    }

    @Test func listInAValueStaysText() throws {
        let wanted = [record("/a", "- one\n- two\n"), record("/b", "x:\n  - one\n"), record("/c", "- key: /d\n  value: 1\n")]
        #expect(try EditableText.read(EditableText.write(wanted, heading: [])) == wanted)
        #expect(try EditableText.read(Array("/a: |\n  - one\n  - two\n/b: |-\n - x\n".utf8)) == [record("/a", "- one\n- two\n"), record("/b", "- x")])
    }

    /// What `etcdctl get --prefix` prints is read as it was, or not at all.
    @Test func pairsAreReadRightOrRefused() throws {
        var read = 0
        for seed in 0..<UInt64(400) {
            var fragments = Fragments(random: SeededGenerator(seed: seed))
            let isPlain = seed % 2 == 0
            let wanted = fragments.records(5, below: "/app/") { $0 == 13 || isPlain && $0 == 10 }.filter { !$0.key.contains(10) && !$0.value.contains(UInt8(ascii: "/")) }
            if wanted.isEmpty { continue }
            let lines: [[UInt8]] = wanted.flatMap { record -> [[UInt8]] in [record.key, [10], record.value, [10]] }
            let scratch = try Scratch(), path = try scratch.file("pairs", [UInt8](lines.joined()))
            guard let found = try? records(path, .pairs), !found.account.doubts.contains(where: { $0.reach == .writes }) else { continue }
            expect(found.records, wanted, seed)
            read += 1
        }
        #expect(read > 50)
    }

    // MARK: Shells

    /// Takes the lines of a dump in the place of etcdctl, and notes its words and its input as hexadecimal digits. A word that begins like a flag is refused.
    private static let recorder = """
        etcdctl() {
            verb=$1; shift
            if [ "$1" = -- ]; then shift; else for word; do case $word in -*) echo "a flag: $word" >&2; return 9 ;; esac; done; fi
            {
                printf '%s' "$verb"
                for word; do printf ' '; printf %s "$word" | od -An -v -tx1 | tr -d ' \\n'; done
                if [ $# -lt 2 ]; then printf ' '; od -An -v -tx1 | tr -d ' \\n'; fi
                echo
            } >> "$RECORD"
        }

        """

    @Test(arguments: ["dash", "bash"])
    func linesForShellsSayTheSame(_ shell: String) throws {
        for seed in 0..<UInt64(4) {
            var fragments = Fragments(random: SeededGenerator(seed: seed))
            var wanted = fragments.records(60)
            if seed == 0 {
                wanted = (wanted + [record("-k", "-v"), record("-x\u{1}", "-1"), record("pem", "-----BEGIN\r\n"), record("x\u{1}", "-1")]).sorted {
                    compareBytes($0.key, $1.key) < 0
                }
            }
            let scratch = try Scratch(), path = scratch.file("dump.sh")
            try dump(wanted, .etcdctl, to: path)
            let process = Process(), errors = Pipe()
            process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
            process.arguments = [shell, "-e", "-c", RoundTripTests.recorder + ". '\(path)'"]
            process.environment = ["PATH": "/usr/bin:/bin", "RECORD": scratch.file("record"), "LC_ALL": "C.UTF-8"]
            process.standardError = errors
            try process.run()
            let said = String(decoding: errors.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
            process.waitUntilExit()
            #expect(process.terminationStatus == 0 && said.isEmpty, "seed \(seed): \(said)")
            let lines = try String(contentsOfFile: scratch.file("record"), encoding: .utf8).split(separator: "\n")
            expect(try lines.map { try RoundTripTests.parsed($0.split(separator: " ", omittingEmptySubsequences: false)) }, wanted, seed)
        }
    }

    private static func parsed(_ words: [Substring]) throws -> TransferRecord {
        let arguments = words.dropFirst().map { word in stride(from: 0, to: word.utf8.count, by: 2).map { UInt8(word.dropFirst($0).prefix(2), radix: 16)! } }
        if words[0] == "put" { return TransferRecord(try #require(arguments.first), arguments.count > 1 ? arguments[1] : []) }
        // A transaction: no comparisons, one call.
        let lines = String(decoding: try #require(arguments.last), as: UTF8.self).split(separator: "\n", omittingEmptySubsequences: false)
        let call = try #require(lines.count > 1 && lines[0].isEmpty ? lines[1] : nil)
        let parts = call.split(separator: "\"", omittingEmptySubsequences: false)
        #expect(parts.count == 5 && (parts[0] == "put -- " || parts[0] == "put " && parts[1].first != "-" && parts[3].first != "-"), "\(call)")
        func bytes(_ text: Substring) -> [UInt8] {
            var text = Array(text.utf8)[...], bytes: [UInt8] = []
            while let byte = text.popFirst() {
                guard byte == UInt8(ascii: "\\") else {
                    bytes.append(byte)
                    continue
                }
                bytes.append(UInt8(String(decoding: text.prefix(3).dropFirst(), as: UTF8.self), radix: 16)!)
                text = text.dropFirst(3)
            }
            return bytes
        }
        return TransferRecord(bytes(parts[1]), bytes(parts[3]))
    }
}
