import Base
import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Keys that have been drawn, typed or copied wrongly somewhere, as bytes.
enum NastyKeys {
    static let texts = [
        #"out\x64/release"#, #"C:\Users\me"#, #"C:\xampp\htdocs"#, #"C:\xcache"#, #"\\server\share"#, #"\\x41"#, #"\\\x41"#, #"ends\"#,
        #"\"#, #"\\"#, #"\x"#, #"\x4"#,
        "tab\there", "line\nend\n", "\r\n", "\0", "esc\u{1b}[2J",
        "it's", #"say "hi""#, "$HOME `id` $(id) !! !1", "-x", "--prefix", "-", "# no comment", "a;b|c&d>e<f",
        " leading", "trailing ", "  both  ", " ", "   ", "a  b", "dir /x", "/dir/ x",
        "worker@2", "worker @2", "worker @48,213", "@2", "@1password/token", "user @home", "@", "a @", "x@1,000", " @2", "a @9 b",
        "café", "cafe\u{301}", "\u{301}e", "/\u{301}x", "e\u{301}\u{301}\u{301}\u{301}\u{301}\u{301}\u{301}", "x\u{304}", "\\x\u{304}",
        "क्षत्रिय", "한글", "\u{1112}\u{1161}\u{11ab}", "\u{1161}",
        "zero\u{200b}width", "ab\u{202e}cd", "soft\u{ad}hyphen", "nb\u{a0}space", "wide\u{3000}blank", "\u{2003}", "bom\u{feff}",
        "\u{2800}", "\u{e000}", "\u{3164}", "a\u{34f}b",
        "日本/語", "❤️", "❤", "👍🏽", "👩‍💻", "👩\u{fe0f}", "1\u{fe0f}", "🇩🇪", "…", "\u{fffd}", "ﷺ", "שלום",
    ]
    static let bytes: [[UInt8]] =
        texts.map { Array($0.utf8) } + [
            [0xff], [0x62, 0x69, 0x6e, 0x00, 0xff], [0xc3], [0xc3, 0x28], [0xe2, 0x82], [0xf0, 0x9f, 0x92], [0xed, 0xa0, 0x80], [0xc0, 0xaf],
            [0x5c, 0xff], [0x5c, 0x5c, 0x00], [0x80, 0x81, 0x78], [0x65, 0xff, 0xcc, 0x81],
            Array(repeating: 0x61, count: 5_000), Array(repeating: 0x80, count: 3_000), Array("日".utf8) + Array(repeating: 0x5c, count: 2_000),
        ]

    /// Pieces that mean something to the notation, in any order.
    static func random(_ random: inout Seeded) -> [UInt8] {
        (0..<Int.random(in: 1...12, using: &random)).flatMap { _ -> [UInt8] in
            switch Int.random(in: 0..<8, using: &random) {
            case 0: [UInt8.random(in: 0...255, using: &random)]
            case 1: [0x5c]
            case 2: Array([" ", "@", "x", "x41", "@2", "\u{301}", "\u{fe0f}", "\u{200d}", "\n", "'", "-"].randomElement(using: &random)!.utf8)
            case 3: Array(String(Unicode.Scalar(UInt32.random(in: 0x80...0xffff, using: &random)) ?? "x").utf8)
            case 4: Array(String(Unicode.Scalar(UInt32.random(in: 0x10000...0x10ffff, using: &random)) ?? "x").utf8)
            case 5: texts.randomElement(using: &random).map { Array($0.utf8) }!
            default: [UInt8.random(in: 0x20...0x7e, using: &random)]
            }
        }
    }
}

@Suite(.needs) struct KeyNotationTests {
    /// What must hold for every key.
    static func check(_ key: [UInt8], _ location: SourceLocation = #_sourceLocation) throws {
        let text = KeyNotation.write(key)
        #expect(try KeyNotation.read(text) == key, "\(text)", sourceLocation: location)
        #expect(try KeyNotation.read(text, isPart: true) == key, sourceLocation: location)
        // A key to watch is not taken for one with a revision, and one can follow it.
        #expect(KeyNotation.splitPast(text) == (text, nil), sourceLocation: location)
        #expect(KeyNotation.splitPast(text + " @1,234") == (text, "1,234"), sourceLocation: location)
        // A field neither changes nor hides anything of it.
        #expect(TextField(text, holdsKey: true).text.utf8.elementsEqual(text.utf8), sourceLocation: location)
        #expect(KeyNotation.entered(text).utf8.elementsEqual(text.utf8), sourceLocation: location)
        for scalar in text.unicodeScalars where scalar.value != 0x20 {
            let properties = scalar.properties
            let isIgnorable = properties.isDefaultIgnorableCodePoint && scalar != "\u{fe0f}"
            let hides = isIgnorable || properties.isWhitespace || properties.generalCategory == .control
            #expect(!hides, "\(scalar.value) hides in \(text)", sourceLocation: location)
        }
        #expect(text.first != " " && text.last != " ", sourceLocation: location)
        // Every character fits a cell of the screen.
        #expect(text.allSatisfy { $0.unicodeScalars.count <= CharacterWidth.longestCluster }, sourceLocation: location)
    }

    @Test func everyNastyKeyReadsBackAsItself() throws {
        for key in NastyKeys.bytes { try Self.check(key) }
        for byte in UInt8(0)...255 {
            try Self.check([byte])
            try Self.check([0x61, byte, 0x62])
        }
    }

    @Test(arguments: [81, 82, 83, 84] as [UInt64])
    func everyRandomKeyReadsBackAsItself(seed: UInt64) throws {
        var random = Seeded(seed)
        for _ in 0..<3_000 {
            try Self.check((0..<Int.random(in: 1...24, using: &random)).map { _ in UInt8.random(in: 0...255, using: &random) })
            try Self.check(NastyKeys.random(&random))
        }
    }

    /// What is typed behind a key that the console wrote is added to it, whatever either ends and begins with.
    @Test(arguments: [85, 86] as [UInt64])
    func textsJoinAsBytesDo(seed: UInt64) throws {
        var random = Seeded(seed)
        for _ in 0..<3_000 {
            let head = NastyKeys.random(&random), tail = NastyKeys.random(&random)
            #expect(try KeyNotation.read(KeyNotation.write(head) + KeyNotation.write(tail)) == head + tail)
            let typed = ["x41", "41", "xcache", "new", #"\x41"#, "日"].randomElement(using: &random)!
            #expect(try KeyNotation.read(KeyNotation.write(head) + typed) == head + KeyNotation.read(typed))
        }
    }

    @Test func ordinaryNamesLookAsTheyAre() throws {
        for name in [
            "/app/web/cfg/flags", "a.b-c_d:e", "10.0.0.7:8080", "worker@2", "@1password/token", "user@home", "two words",
            #"C:\Users\me"#, #"\\server\share"#, "café", "cafe\u{301}", "日本/語", "한글", "क्षत्रिय", "שלום", "Ελλάδα", "❤️", "👍🏽", "🇩🇪",
            #"{"a":[1]}"#, "50%", "a=b&c",
        ] {
            #expect(KeyNotation.write(name.utf8).utf8.elementsEqual(name.utf8), "\(KeyNotation.write(name.utf8))")
            #expect(try KeyNotation.read(name) == Array(name.utf8))
        }
    }

    @Test func whatCannotBeSeenIsAnEscape() {
        let expected = [
            "trailing ": #"trailing\x20"#, "  a": #"\x20 a"#, "a\tb\n": #"a\x09b\x0a"#, #"out\x64"#: #"out\x5cx64"#, #"dir\"#: #"dir\x5c"#,
            "nb\u{a0}sp": #"nb\xc2\xa0sp"#, "a\u{202e}b": #"a\xe2\x80\xaeb"#,
            "user @home": #"user \x40home"#,
            "worker @2": #"worker \x402"#, "@2": #"\x402"#, "/\u{301}": #"/\xcc\x81"#, "\\\0": #"\x5c\x00"#,
        ]
        for (key, text) in expected { #expect(KeyNotation.write(key.utf8) == text) }
        #expect(KeyNotation.write([0xff, 0x61, 0xc3]) == #"\xffa\xc3"#)
    }

    @Test func whatIsNoKeyIsRefusedWithPlaceAndReason() {
        let refused = [(#"a\x4g"#, 2, 1), (#"日\x"#, 2, 3), (#"C:\xampp"#, 3, 2), (#"a\\x41"#, 2, 1), (" a", 1, 0), ("日 ", 2, 3), (" ", 1, 0)]
        for (text, character, offset) in refused {
            let problem = #expect(throws: KeyNotation.Problem.self) { try KeyNotation.read(text) }
            #expect(problem?.character == character && problem?.offset == offset, "\(text): \(String(describing: problem))")
            #expect(problem.map { $0.description.count < 64 } == true)
        }
        #expect((try? KeyNotation.read(" a ", isPart: true)) == Array(" a ".utf8))
    }

    @Test func anAtThatStandsApartBeginsThePast() {
        let cases: [(String, String, String?)] = [
            ("/app/   @48,213", "/app/", "48,213"), ("@7", "", "7"), ("worker@2", "worker@2", nil), ("", "", nil),
            ("user @home", "user", "home"), ("a @", "a", ""), ("@scope/", "@scope/", nil), ("@a @1", "@a", "1"),
            ("@yesterday 14:05", "", "yesterday 14:05"),
        ]
        for (text, keys, past) in cases { #expect(KeyNotation.splitPast(text) == (keys, past)) }
    }

    @Test func aLongKeyIsCutForTheEyeOnly() throws {
        let key = Array("/日/".utf8) + Array(repeating: UInt8(ascii: "k"), count: 1_000_000) + Array("日/end ".utf8)
        let drawn = KeyNotation.drawn(key)
        #expect(drawn.hasPrefix("/日/k") && drawn.hasSuffix(#"日/end\x20"#) && drawn.contains("…") && drawn.count < 2_000)
        #expect(KeyNotation.drawn(Array(repeating: 0x80, count: 100_000)).count < 6_000)
        #expect(try KeyNotation.read(KeyNotation.write(key)) == key)
    }

    @Test func aFieldShowsWhatATextBrings() throws {
        var field = TextField("/a/", holdsKey: true)
        field.insert("zero\u{200b}width\tx\n")
        #expect(field.text == #"/a/zero\xe2\x80\x8bwidth\x09x"#)
        #expect(try KeyNotation.read(field.text) == Array("/a/zero\u{200b}width\tx".utf8))
        var proposed = TextField("/old", holdsKey: true, isProposed: true)
        #expect(proposed.handle(KeyPress("n")) && proposed.text == "n")
        proposed = TextField("/old", holdsKey: true, isProposed: true)
        #expect(proposed.handle(KeyPress(.end)) && proposed.handle(KeyPress("n")) && proposed.text == "/oldn")
        proposed = TextField("/old", holdsKey: true, isProposed: true)
        #expect(proposed.handle(KeyPress(.backspace)) && proposed.isEmpty)
    }
}
