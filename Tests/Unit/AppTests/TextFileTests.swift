import Foundation
import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckPlayground
@testable import QuarterdeckServe
@testable import QuarterdeckSession
@testable import QuarterdeckSystem
@testable import QuarterdeckTerminal
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Files as editors and Windows save them, read by what reads them in the program.
@Suite(.needs) struct TextFileTests {
    /// The same text, saved in other ways that lose nothing.
    private static let savings: [(name: String, bytes: @Sendable (String) -> [UInt8])] = [
        ("byte order mark", { [0xef, 0xbb, 0xbf] + Array($0.utf8) }),
        ("CR LF", { Array($0.replacing("\n", with: "\r\n").utf8) }),
        ("mark and CR LF", { [0xef, 0xbb, 0xbf] + Array($0.replacing("\n", with: "\r\n").utf8) }),
        ("CR", { Array($0.replacing("\n", with: "\r").utf8) }),
        ("UTF-16 LE", { [0xff, 0xfe] + $0.replacing("\n", with: "\r\n").utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] } }),
        ("UTF-16 BE", { [0xfe, 0xff] + $0.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xff)] } }),
    ]

    private func file(_ name: String, _ bytes: [UInt8]) throws -> String {
        let directory = NSTemporaryDirectory() + "qd-text-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let path = directory + "/" + name
        try Data(bytes).write(to: URL(fileURLWithPath: path))
        return path
    }

    private func remove(_ path: String) { try? FileManager.default.removeItem(atPath: (path as NSString).deletingLastPathComponent) }

    private static let scenario = "title: Übung für n1\nnodes: 3\nsteps:\n  - say: \"Grüße 日本\"\n  - fault: kill leader\n"
    private static let theme = "# Grün\nbase: light\npalette:\n  sea: \"#123456\"\nslots:\n  text: sea\n"
    private static let config = "# für n1\nname: Jürgen\nheartbeat-interval: 50\nclient-transport-security:\n  cert-file: \"\"\n"

    @Test(arguments: 0..<savings.count)
    func aFileMeansTheSameHoweverItWasSaved(saving: Int) throws {
        let (name, save) = Self.savings[saving]
        let scenario = try file("drill.yaml", save(Self.scenario)), theme = try file("mine.yaml", save(Self.theme))
        let config = try file("etcd.yaml", save(Self.config))
        defer { [scenario, theme, config].forEach(remove) }
        let plain = try ScenarioParser.parse(Self.scenario, file: scenario)
        #expect(try ScenarioLibrary(directories: []).scenario(scenario) == plain, "\(name)")
        #expect(plain.title == "Übung für n1")
        let themes = ThemeLibrary(directories: [(theme as NSString).deletingLastPathComponent])
        #expect(try themes.theme(named: "mine").get().resolve(.text) == RGB(0x12, 0x34, 0x56), "\(name)")
        let values = try ServeConfigFile(config).values
        #expect(values["name"] == "Jürgen" && values["heartbeat-interval"] == "50", "\(name)")
    }

    /// What cannot be read says where, what and what to do.
    @Test(
        arguments: [
            (
                Array("title: t\nnodes: 3\nsteps:\n  - say: Gr".utf8) + [0xfc, 0xdf] + Array("e\n".utf8),
                ":4:12: this is not UTF-8: save the file as UTF-8"
            ),
            (Array("title: t\nnodes: 3\nsteps:\n\t- say: x\n".utf8), ":4:1: a tab in the indentation: YAML takes blanks only"),
            (Array("title: t\nnodes: 3\nsteps:\n  - repeat:\n      times: 3\n\t  steps: []\n".utf8), ":6:1: a tab in the indentation"),
            (Array("title: t\n\u{a0}\u{a0}nodes: 3\nsteps: []\n".utf8), ":2:1: a no-break space (U+00A0) where a blank belongs"),
            (Array("title: t\nnodes:\u{a0}3\nsteps: []\n".utf8), ":2:7: a no-break space (U+00A0) after the colon: put a blank there"),
            (Array("title:\u{a0}t\n\nnodes: 3\nsteps: []\n".utf8), ":1:7: a no-break space (U+00A0) after the colon: put a blank there"),
            (Array("title: t\nnodes: \u{a0}3\nsteps: []\n".utf8), ":2:8: a no-break space (U+00A0) where a blank belongs"),
            (Array("title: t\nnodes: 3\nsteps:\n  - say:\u{a0}hello\n".utf8), ":4:9: a no-break space (U+00A0) after \"say:\": put a blank there"),
            (Array("```yaml\ntitle: t\nsteps: []\n```\n".utf8), ":1:1: ``` is Markdown, not YAML: take the line out"),
            ([0xff, 0xfe, 0x61], ":1:1: this is UTF-16, but damaged: save the file as UTF-8"),
            ([0xfe, 0xff, 0, 0x61, 0, 13, 0, 10, 0xdc, 0, 0, 0x61], ":2:1: this is UTF-16, but damaged"),
            ([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0], ":1: it has zero bytes, like UTF-32"),
            ([0x61, 0, 0x3a, 0], ":1: it has zero bytes, like UTF-32 or UTF-16 without a byte order mark: save"),
            ([0, 0x61, 0, 0x3a], ":1: it has zero bytes, like UTF-32 or UTF-16 without a byte order mark: save"),
            (Array(repeating: 0x23, count: TextFile.maxBytes + 1), ": longer than 256 KB"),
        ] as [([UInt8], String)])
    func whatCannotBeReadIsNamedWithItsPlace(bytes: [UInt8], message: String) throws {
        let path = try file("bad.yaml", bytes)
        defer { remove(path) }
        let failure = #expect(throws: ScenarioFailure.self) { try ScenarioLibrary(directories: []).scenario(path) }
        #expect(failure?.description.hasPrefix(path + message) == true, "\(failure?.description ?? "")")
        // The same words for the others.
        let words = message.drop { $0 == ":" || $0.isNumber || $0 == " " }
        let config = #expect(throws: CommandFailure.self) { try ServeConfigFile(path).values }
        #expect(config?.description.contains(words) == true, "\(config?.description ?? "")")
        let themes = ThemeLibrary(directories: [(path as NSString).deletingLastPathComponent])
        guard case .failure(let theme) = themes.theme(named: "bad") else { Issue.record("a theme"); return }
        #expect(theme.description.contains(words), "\(theme)")
    }

    /// Such blanks and tabs are text where text is.
    @Test func oddBlanksInTextAreText() throws {
        let steps = ["  - say: \"\u{a0}« n1 »\"", "  - say: |", "      a\tb", "      Note:\u{a0}c", "  - say: he said\u{a0}this"]
        let scenario = try ScenarioParser.parse("title: t\nnodes: 3\nsteps:\n" + steps.joined(separator: "\n"), file: "t.yaml")
        #expect(scenario.steps.count == 3)
        let json = "{\n\t\"name\": \"n1\",\n\t\"max-txn-ops\": 9\n}\n"
        #expect(try ServeConfigFile(yaml: json, path: "c").values["name"] == "n1", "JSON indented with tabs")
        #expect(try ServeConfigFile(yaml: "name: &a n1\ninitial-cluster-token: *a\n", path: "c").values["initial-cluster-token"] == "n1")
    }

    @Test func whatIsNoFileIsNotReadForEver() throws {
        let failure = #expect(throws: ScenarioFailure.self) { try ScenarioLibrary(directories: []).scenario("/dev/zero") }
        #expect(failure?.description == "/dev/zero: longer than 256 KB")
        let folder = #expect(throws: ScenarioFailure.self) { try ScenarioLibrary(directories: []).scenario("/tmp/") }
        #expect(folder?.description == "/tmp/: cannot be read: is a directory")
    }

    /// (Nothing of today ends lines with CR alone.)
    @Test(arguments: savings.indices.filter { savings[$0].name != "CR" })
    func aRecordingIsReadHoweverItWasSaved(saving: Int) throws {
        let start = Moment(milliseconds: 1_700_000_000_000)
        let header = RecordingHeader(program: "test", start: start, cluster: ClusterState(name: "Übung", kind: .playground))
        let event = RecordedEvent(at: start.later(by: .seconds(1)), event: .isCanaryOn(true))
        let encoder = JSONEncoder()
        let text = try [encoder.encode(header), encoder.encode(event)].map { String(decoding: $0, as: UTF8.self) + "\n" }.joined()
        let (name, save) = Self.savings[saving]
        let recording = try Recording(Data(save(text)), path: "r")
        #expect(recording.header == header && recording.lines.count == 1 && recording.end == event.at, "\(name)")
        #expect(try recording.decode(0, JSONDecoder()).at == event.at, "\(name)")
    }
}
