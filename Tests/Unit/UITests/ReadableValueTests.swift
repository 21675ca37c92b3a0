import Base
import Foundation
import QuarterdeckValues
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckWidgets

@Suite struct ReadableValueTests {
    private static let certificate = """
        -----BEGIN CERTIFICATE-----
        MIIBLDCB36ADAgECAhRZKi4Rv+5n6jz0jPbxqld4DAaJATAFBgMrZXAwDDEKMAgG
        A1UEAwwBdDAeFw0yNjEyMjkxMzQwNDVaFw0zNjEyMjYxMzQwNDVaMAwxCjAIBgNV
        BAMMAXQwKjAFBgMrZXADIQD3DSCVbHtAU+Og6aO/8benlLm3NRq85Mtgl75TAiId
        UaNTMFEwHQYDVR0OBBYEFFbX9OLKhp55DH8UHiDDSDmvjuzTMB8GA1UdIwQYMBaA
        FFbX9OLKhp55DH8UHiDDSDmvjuzTMA8GA1UdEwEB/wQFMAMBAf8wBQYDK2VwA0EA
        FW8VTItgmxQOouC2xJ36fiwZA31mFp6mTmYZoaCkXGdrxrzHraAOEQBAnU195sKB
        dyokAqJs7zNHSEntWa8GAA==
        -----END CERTIFICATE-----
        """
    private static let letters = Array("abcXYZüÜéÉßжЖяЯσΣςǆǄ𐐀𐐨北京😀/&=<\"\\ \n".unicodeScalars)

    private static func word(_ lengths: ClosedRange<Int>, using random: inout Seeded) -> String {
        let count = Int.random(in: lengths, using: &random)
        return String(String.UnicodeScalarView((0..<count).map { _ in letters.randomElement(using: &random)! }))
    }

    private static func finds(_ text: String, in value: [UInt8]) -> Bool {
        SearchedForms(for: Array(text.utf8)).any(of: value, passes: TextSearch(Array(text.utf8)).occurs)
    }

    private static func listed(_ value: some Sequence<UInt8>) -> String {
        let summary = ValueSummary(Array(value), of: Key("/k"))
        return summary.spans(width: 200, now: Moment(milliseconds: 0), .text).map(\.text).joined()
    }

    private static func panel(_ value: [UInt8]) -> String {
        let shown = ShownValue(value)
        let rows = shown.text(in: shown.modes[0]).document(columns: 1_000).rows
        return rows.map { $0.spans.map(\.text).joined() }.joined(separator: "\n")
    }

    @Test(arguments: Seeds.range(5)) func caseIsFoldedAsFoundationFoldsIt(seed: UInt64) {
        var random = Seeded(seed)
        func folded(_ text: String) -> [UInt8] { Array(text.folding(options: .caseInsensitive, locale: nil).utf8) }
        var found = 0
        for _ in 0..<500 {
            let text = Self.word(0...40, using: &random) + "Plain ASCII@[`{"
            let needle = Self.word(1...2, using: &random)
            let isExact = needle != needle.lowercased()
            let expected =
                isExact ? Array(text.utf8).contains(Array(needle.utf8)) : folded(text).contains(folded(needle))
            let search = TextSearch(Array(needle.utf8))
            #expect(search.occurs(in: Array(text.utf8)) == expected, "\(needle) in \(text)")
            let ranges = search.ranges(in: Array(text.utf8))
            #expect(ranges.isEmpty != expected)
            for range in ranges {
                #expect(folded(String(decoding: Array(text.utf8)[range], as: UTF8.self)).contains(folded(needle)))
            }
            found += ranges.count
        }
        #expect(found > 100)
    }

    @Test func wordsMatchKeysInAnyScript() throws {
        var search = KeySearch()
        search.text = "über strasse"
        let words = WordSearch(try search.pattern)
        let key = Array("/İ/Straße/ÜBER".utf8)
        #expect(words.rank(key) != nil)
        #expect(String(decoding: words.offsets(in: key).sorted().map { key[$0] }, as: UTF8.self) == "StraßeÜBER")
        search.text = "Über"
        #expect(WordSearch(try search.pattern).rank(Array("/über".utf8)) == nil)
    }

    @Test(arguments: Seeds.range(5)) func jsonMeansTheSameInAnySpellingAndIsFoundAsItIsShown(seed: UInt64) throws {
        var random = Seeded(seed)
        for _ in 0..<60 {
            let (name, text) = ("n" + Self.word(1...4, using: &random), Self.word(1...12, using: &random))
            let blank = ["", " ", "\n  "].randomElement(using: &random)!
            let pieces = [
                "{", ValueWriters.quoted(name, using: &random), ":", "[", ValueWriters.quoted(text, using: &random),
                "]", ",", "\"status\"", ":", "0", "}",
            ]
            let json = Array(pieces.joined(separator: blank).utf8)
            let value = Bool.random(using: &random) ? json : ValueWriters.gzip(json)
            let line = String(Self.listed(value).trimmingPrefix("gzip "))
            for shown in [line, Self.panel(value)] {
                let object = try #require(try JSONSerialization.jsonObject(with: Data(shown.utf8)) as? [String: Any])
                #expect(object[name] as? [String] == [text], "\(shown)")
                let rest = shown.replacing("\\\\", with: "")
                #expect(!rest.contains("\\u") && !rest.contains("\\/"), "\(shown)")
            }
            for needle in [text, text.lowercased(), name, line, "\"status\": 0", "\"status\":0"] {
                #expect(Self.finds(needle, in: value), "\(needle) in \(String(decoding: json, as: UTF8.self))")
            }
            #expect(!Self.finds(text + "q", in: value) && !Self.finds("\"status\": 1", in: value))
        }
    }

    @Test func halfASurrogatePairKeepsItsEscape() {
        #expect(Self.listed(#"["\ud83d","\ud83d\u0041"]"#.utf8) == #"["\ud83d", "\ud83dA"]"#)
    }

    @Test func gzipThatIsDamagedOrTooLargeStaysBinary() {
        let packed = ValueWriters.gzip(Array(repeating: 0x61, count: 1_000))
        #expect(ReadableValue(packed, limitBytes: 1_000).kind == .text)
        #expect(ReadableValue(packed, limitBytes: 999).content == packed)
        #expect(Self.listed(packed.dropLast()).hasPrefix("binary"))
    }

    @Test(arguments: Seeds.range(5)) func protobufIsShownByFieldNumbers(seed: UInt64) {
        var random = Seeded(seed)
        func message(_ indent: String) -> (bytes: [UInt8], lines: [String]) {
            var (bytes, lines, number) = ([UInt8](), [String](), 0)
            for index in 0..<Int.random(in: 2...5, using: &random) {
                number += Int.random(in: 1...2, using: &random)
                let value = Int.random(in: 0...1 << 40, using: &random)
                switch index == 0 ? 0 : Int.random(in: 0..<(indent.count < 4 ? 3 : 2), using: &random) {
                case 0:
                    bytes += ValueWriters.field(number, value)
                    lines.append("\(indent)\(number): \(value)")
                case 1:
                    bytes += ValueWriters.field(number, "höst-\(value)".utf8)
                    lines.append("\(indent)\(number): \"höst-\(value)\"")
                default:
                    let inner = message(indent + "  ")
                    bytes += ValueWriters.field(number, inner.bytes)
                    lines += ["\(indent)\(number) {"] + inner.lines + ["\(indent)}"]
                }
            }
            return (bytes, lines)
        }
        for _ in 0..<40 {
            let (bytes, lines) = message("")
            #expect(Self.panel(bytes) == lines.joined(separator: "\n"))
            #expect(Self.listed(bytes).hasPrefix(lines[0]) && Self.finds(lines[0], in: bytes))
        }
    }

    @Test(arguments: [4, 8, 16, 32, 100]) func randomBytesAreRarelyTakenForProtobuf(count: Int) {
        var random = Seeded(UInt64(count))
        let mistakes = (0..<10_000).count { _ in
            ReadableValue((0..<count).map { _ in UInt8.random(in: 0...255, using: &random) }).kind == .protobuf
        }
        #expect(mistakes <= 20)
    }

    @Test func onlyPEMAloneIsListedAsACertificate() {
        let pem = Self.certificate
        for text in [pem, "# issued today\n\(pem)\n", "subject=CN = t\n\(pem)\n\(pem)"] {
            #expect(Self.listed(text.utf8).hasPrefix("certificate"))
        }
        #expect(Self.listed("port: 1\nca: |\n  \(pem.replacing("\n", with: "\n  "))\n".utf8).hasPrefix("port: 1, ca: "))
        #expect(Self.listed("remote vpn\n<ca>\n\(pem)\n</ca>\n".utf8).hasPrefix("remote vpn↵"))
    }

    @Test(arguments: ["!Winter26", "&Winter26", "#Winter26", "!vault db", "\"\""])
    func aYAMLSummaryLosesNoValue(value: String) {
        #expect(Self.listed("ü: \(value)\nport: 1\n".utf8) == "ü: \(value), port: 1")
    }

    @Test func aBlankAtEitherEndIsVisible() {
        #expect(
            ["info ", " info", " ", "a b"].map { Self.listed($0.utf8) } == [
                #"info\x20"#, #"\x20info"#, #"\x20"#, "a b",
            ])
    }
}
