import Base
import Client
import Foundation
import QuarterdeckTestCertificates
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckScreenKit
@testable import QuarterdeckTestProgram
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

extension Integration {
    /// Opens every view, page and form of the console, and every question that can be cancelled, on each kind of cluster. What there is to open comes
    /// from the console's own table of actions, so a new page is opened too.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct TourTests {
        /// A playground acts at once where other clusters ask first. Only a small window asks there too, so the tour has one.
        @Test func ofAPlayground() async throws {
            let tour = try Tour()
            for size in [Visitor.large, Visitor.medium, Visitor.small] {
                let port = try TestPorts.base(3)
                let visitor = try tour.open(["playground", "--base-port", "\(port)"], size, asksFirst: size == Visitor.small)
                try tour.add("itself", "endpoints: localhost:\(port)\n")
                try visitor.waitForMembers(3)
                try await Tour.fill(ClientConfiguration("127.0.0.1:\(port)"))
            }
            try tour.run([Stop("another cluster", ":cluster itself\r", [])])
        }

        @Test func ofRealEtcdByItsName() async throws {
            try await withEtcd(3) { cluster in
                let tour = try Tour()
                let configuration = try ClientConfiguration(cluster.endpoints[0])
                try await Tour.fill(configuration)
                try tour.add("staging", "endpoints: \(cluster.clientPorts.map { "localhost:\($0)" }.joined(separator: ", "))\n")
                for size in [Visitor.large, Visitor.medium] { try tour.open(["attach", "staging"], size).waitForMembers(3) }
                let before = try await Tour.revision(configuration)
                try tour.run()
                #expect(try await Tour.revision(configuration) == before, "a question that was cancelled wrote something")
            }
        }

        @Test func ofRealEtcdWithTLSAndAPassword() async throws {
            let tour = try Tour()
            let authority = try TestAuthority(in: tour.scratch.path)
            let pair = try authority.issue("server")
            let ports = try TestPorts.free(6)
            let peers = (0..<3).map { "n\($0 + 1)=http://127.0.0.1:\(ports[$0 + 3])" }.joined(separator: ",")
            let members = try (0..<3).map {
                try SecureServer(
                    [EtcdTools.path("etcd")], name: "n\($0 + 1)",
                    ["--cert-file", pair.certificate, "--key-file", pair.key, "--log-level", "error", "--unsafe-no-fsync"], ports: (ports[$0], ports[$0 + 3]), cluster: peers,
                    in: tour.scratch)
            }
            var configuration = try ClientConfiguration(members[0].url)
            configuration.tls = .init(caFile: authority.file)
            try await Tour.fill(configuration)
            let client = try EtcdClient(configuration: configuration)
            for user in ["root", "web"] { try await client.addUser(user, password: "secret") }
            for role in ["root", "web"] {
                if role != "root" { try await client.addRole(role) }
                try await client.grantRole(role, to: role)
            }
            try await client.enableAuth()
            await client.close()
            (configuration.user, configuration.password) = ("root", "secret")

            let file = "endpoints: \(ports.prefix(3).map { "https://localhost:\($0)" }.joined(separator: ", "))\ncacert: \(authority.file)\nuser: root\n"
            try tour.add("secure", file + "password-command: echo secret\n")
            try tour.add("typed", file)
            for size in [Visitor.large, Visitor.medium] { try tour.open(["attach", "secure"], size).waitForMembers(3) }
            let before = try await Tour.revision(configuration)
            try tour.run([Stop("the password of a cluster", ":cluster typed\r", [])])
            #expect(try await Tour.revision(configuration) == before, "a question that was cancelled wrote something")
            for member in members { await member.kill() }
        }
    }
}

// MARK: - What there is

/// Something to open, with the keys that lead there from anywhere.
private struct Stop {
    var name: String
    /// Keys to type first, each with the text that must appear before the next one.
    var way: [(keys: String, awaited: String)] = []
    var keys: String
    var changes: Bool
    /// What is typed into it then, one page after the other.
    var answers: [String]
    /// It must have this text.
    var expected = ""
    /// It explains things, or shows logs or the calls of other programs. So it may have words such as "failed".
    var isProse = false

    init(_ name: String, _ keys: String, changes: Bool = false, _ answers: [String] = ["\r"]) {
        (self.name, self.keys, self.changes, self.answers) = (name, keys, changes, answers)
    }

    /// Where Enter alone does not lead on.
    private static let answers: [String: [String]] = [
        "add-key": ["tour\r", "text", "\u{13}"], "rename-key": ["-renamed\r"], "duplicate": ["-copy\r"], "import-keys": ["0-tour.jsonl\r"],
        "go-back": ["-1\r"], "compare-keys": ["-1\r"], "flat-list": ["s"], "add-user": ["tour\r", "word\r", "word\r"], "add-role": ["tour\r"], "grant-lease": ["60\r"],
        // Enter would add it: the form itself is the question.
        "add-member": ["tour"],
    ]

    /// What ends the console or leaves its screen has tests of its own. ^L stands behind each stop.
    private static let leftOut = ["quit", "quit-view", "suspend", "redraw", "edit-in-editor", "editor-external", "edit-together"]

    static let all: [Stop] = Screens.all.flatMap { stops(of: $0) }

    private static func stops(of screen: any Screen.Type) -> [Stop] {
        let view = screen.id
        // By way of another view, so that the first panel has the keyboard.
        let way = (view == .log ? ViewID.overview : .log).keyLabel + view.keyLabel
        let entries = Catalogue.entries.filter { !leftOut.contains($0.name) }
        let own = entries.filter { $0.context.screen == view && $0.context.mode == nil }
        let shared = entries.filter {
            if case .view = $0.verb { return false }
            return $0.context == .everywhere && !$0.isMove
                && ![.nextPanel, .previousPanel, .lastView, .back].contains($0.verb)
        }
        // First the view itself, until all of it has come.
        var stops = [Stop(view.title, way, [])]
        let isProse = view == .log || view == .clients
        stops[0].isProse = isProse
        func add(_ entry: CatalogueEntry, _ place: String, _ keys: String) {
            guard let key = entry.keys.first else { return }
            var stop = Stop("\(entry.name) in \(place)", way + keys + key.typed, changes: entry.changes, answers[entry.name] ?? ["\r"])
            stop.isProse = isProse
            // The later stops need the tree on `/` again.
            if entry.name == "next-separator" { stop.keys += ";;" }
            stops.append(stop)
        }
        // Whose rights are meant depends on the panel.
        for (index, panel) in screen.panels.enumerated() {
            let tabs = String(repeating: "\t", count: index)
            for entry in own where entry.context.panels.contains(panel) || entry.context.panels.isEmpty && (index == 0 || view == .access) {
                add(entry, "\(view.title), \(panel.name)", tabs)
            }
            if let enlarge = shared.first(where: { $0.verb == .enlarge }) { add(enlarge, "\(view.title), \(panel.name)", tabs) }
        }
        for entry in shared where entry.verb != .enlarge {
            add(entry, view.title, "")
            guard entry.verb == .help else { continue }
            (stops[stops.count - 1].expected, stops[stops.count - 1].isProse) = ("Menu · \(view.title)", true)
            stops[stops.count - 1].answers = ["\t", "\r"]
        }
        guard view == .keys else { return stops }
        // On a key whose value is there, then on a directory.
        let editor = entries.filter { $0.context == .editor }.flatMap { entry -> [Stop] in
            guard let key = entry.keys.first else { return [] }
            return ["", "x"].map { Stop("\(entry.name) after \"\($0)\"", way + "e" + $0 + key.typed, changes: entry.changes, []) }
        }
        func after(_ steps: [(keys: String, awaited: String)], _ keys: String, _ stop: Stop) -> Stop {
            var stop = stop
            (stop.way, stop.keys) = (steps, keys + stop.keys.dropFirst(way.count))
            return stop
        }
        let onKey = (stops + editor).map { after([(":go 0-tour\r", "0-tour"), ("\r", "version 2, ")], "h", $0) }
        return onKey + stops.filter { !$0.keys.hasPrefix(way + "\t") }.map { after([(":go zoo/\r", "zoo/")], "", $0) }
    }
}

extension KeyPress {
    /// What a terminal sends for it.
    fileprivate var typed: String {
        switch code {
        case .character("/") where modifiers.contains(.control): "\u{1f}"
        case .character(let character) where modifiers.contains(.control): String(UnicodeScalar((character.asciiValue ?? 0) & 0x1f))
        case .character(let character): String(character)
        case .enter: "\r"
        case .tab: "\t"
        case .backTab: "\u{1b}[Z"
        case .escape: Tour.escape
        case .function(8): "\u{1b}[19~"
        case .function(let number): ["\u{1b}OP", "\u{1b}OQ", "\u{1b}OR", "\u{1b}OS", "\u{1b}[15~"][number - 1]
        case .up: PseudoTerminal.Key.up.rawValue
        case .down: PseudoTerminal.Key.down.rawValue
        case .left: PseudoTerminal.Key.left.rawValue
        case .right: PseudoTerminal.Key.right.rawValue
        default: preconditionFailure("no bytes for \(self)")
        }
    }
}

// MARK: - Who goes there

/// A console in a terminal of some size.
private final class Visitor {
    static let large = (columns: 120, rows: 36), medium = (columns: 80, rows: 24), small = (columns: 79, rows: 23)

    let terminal: PseudoTerminal
    let name: String
    let asksFirst: Bool
    private let modes: String
    private var repaints = 0

    /// Words for what is still on its way.
    private static let placeholders = [
        "loading…", "asking…", "Reading the keys…", "connecting…", "reading…", "reading the configuration…",
        "reading its keys…", "comparing…", "searching…", "opening…",
        "waiting for the answer", "your typing is kept", "before the answer are dropped",
    ]

    init(_ terminal: PseudoTerminal, _ name: String, asksFirst: Bool) {
        (self.terminal, self.name, self.asksFirst) = (terminal, name, asksFirst)
        modes = terminal.lineModes
    }

    func waitForMembers(_ count: Int) throws { try terminal.wait("\(count) members and a leader", seconds: 30) { $0.leaderRow != nil && $0.text.contains("\(count)/\(count)") } }

    /// Types, and has the console paint its whole screen anew behind that.
    func type(_ keys: String) {
        repaints = terminal.screen.repaints
        terminal.send(keys + "\u{c}")
    }

    /// The screen after all that was typed, when what it shows has come.
    func look(at what: String, _ expected: String = "") throws -> String {
        try terminal.wait("\(what) at \(name)") { screen in
            guard screen.repaints > repaints else { return false }
            let text = screen.text
            return (expected.isEmpty || text.contains(expected)) && !Self.placeholders.contains { text.contains($0) }
        }
        return terminal.screen.text
    }

    func quit() throws {
        terminal.send(Tour.anywhere + ViewID.overview.keyLabel + "q")
        try terminal.wait(for: "Quit?")
        terminal.send("y")
        #expect(try terminal.waitForExit() == 0)
        #expect(terminal.whatIsNotRestored(since: modes) == nil)
    }
}

/// Consoles of several sizes that are led through the same stops side by side.
private final class Tour {
    /// The Escape key, which is told from a sequence by what follows: a report that the window has the focus.
    static let escape = "\u{1b}\u{1b}[I"
    /// Closes whatever is open. ^U takes back what was typed into an editor, which would ask otherwise.
    static let anywhere = undo + escape + undo + String(repeating: escape, count: 5)
    private static let undo = String(repeating: "\u{15}", count: 6)
    static let value = "the-first-value"

    let scratch: Scratch
    private var visitors: [Visitor] = []
    private var found: Set<String> = []

    init() throws {
        scratch = try Scratch()
        try FileManager.default.createDirectory(atPath: scratch.file("config/quarterdeck/clusters"), withIntermediateDirectories: true)
    }

    func add(_ cluster: String, _ text: String) throws {
        try text.write(toFile: scratch.file("config/quarterdeck/clusters/\(cluster).yaml"), atomically: true, encoding: .utf8)
    }

    @discardableResult
    func open(_ arguments: [String], _ size: (columns: Int, rows: Int), asksFirst: Bool = true) throws -> Visitor {
        let name = "\(size.columns)x\(size.rows)"
        let home = scratch.file(name)
        try FileManager.default.createDirectory(atPath: home, withIntermediateDirectories: true)
        let environment = ["HOME": home, "TMPDIR": home, "XDG_CONFIG_HOME": scratch.file("config"), "NO_COLOR": "1"]
        let terminal = try PseudoTerminal(
            [quarterdeck] + arguments, environment: environment, columns: size.columns, rows: size.rows,
            directory: home)
        visitors.append(Visitor(terminal, name, asksFirst: asksFirst))
        return visitors[visitors.count - 1]
    }

    /// Keys of several kinds. The first is a key, the last a directory.
    static func fill(_ configuration: ClientConfiguration) async throws {
        let client = try EtcdClient(configuration: configuration)
        let limit = CallOptions(timeout: .seconds(30))
        let lease = try await client.grantLease(ttlSeconds: 3_600, options: limit)
        try await client.put("0-tour", #"{"is":"older"}"#)
        try await client.put("0-tour", #"{"is":"\#(value)","list":[1,2]}"#)
        try await client.put("leased", "x", lease: lease.id)
        try await client.put([0x62, 0, 0xff], [0, 1, 0xfe])
        try await client.put("/registry/configmaps/default/settings", #"{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"settings"}}"#)
        for index in 0..<3 { try await client.put("zoo/\(index)", "y") }
        await client.close()
    }

    static func revision(_ configuration: ClientConfiguration) async throws -> Revision {
        let client = try EtcdClient(configuration: configuration)
        let revision = try await client.status().header.revision
        await client.close()
        return revision
    }

    // MARK: The way

    func run(_ more: [Stop] = []) throws {
        for stop in Stop.all + more {
            let bold = visitors.filter { !$0.asksFirst }
            guard stop.changes, !bold.isEmpty else {
                _ = try go(to: stop, visitors)
                continue
            }
            // What acts at once elsewhere is asked about in a small window, and nowhere else.
            let texts = try go(to: stop, visitors.filter(\.asksFirst))
            // There it may also wait for a selection that a large window has in sight.
            let acts = texts.contains { $0.contains("Asked since this window") || $0.contains("was not in sight") }
            if !acts { _ = try go(to: stop, bold) }
        }
        for visitor in visitors { try visitor.quit() }
    }

    /// - Returns: what the first of them saw.
    private func go(to stop: Stop, _ visitors: [Visitor]) throws -> [String] {
        var texts: [String] = []
        func look(_ what: String, _ expected: String = "", _ visitors: [Visitor]) throws {
            for (index, visitor) in visitors.enumerated() {
                let text = try visitor.look(at: what, expected)
                judge(text, stop, what, visitor)
                if index == 0 { texts.append(text) }
            }
        }
        // ^U is also a move, which may wait for data. An Esc during that wait would drop the keys after it.
        for keys in [Self.undo, Self.escape + Self.undo] {
            for visitor in visitors { visitor.type(keys) }
            for visitor in visitors { _ = try visitor.look(at: "the end of the stop before \(stop.name)") }
        }
        var before = String(repeating: Self.escape, count: 5)
        for step in stop.way where !before.isEmpty || !visitors.allSatisfy({ $0.terminal.screen.text.contains(step.awaited) }) {
            for visitor in visitors { visitor.type(before + step.keys) }
            before = ""
            try look("the place for \(stop.name)", step.awaited, visitors)
        }
        for visitor in visitors { visitor.type(before + stop.keys) }
        try look(stop.name, stop.expected, visitors)
        for answer in stop.answers {
            // A question is cancelled. Where nothing is asked, the form would act.
            let others = visitors.filter { $0.asksFirst && !$0.terminal.screen.text.contains("y yes") }
            if others.isEmpty { break }
            for visitor in others { visitor.type(answer) }
            try look("\(stop.name), then \(answer.debugDescription)", "", others)
        }
        return texts
    }

    private static let dumps = ["Error Domain", "Optional(", "NSError", "Swift."]
    private static let failures = [
        "✕ no answer", "failed:", "no answer", "connection refused", "refused:", "denied", "not permitted", "etcdserver:", "cannot be reached", "unreached", "not reached",
        "does not answer",
        "time limit", "timed out", "cannot count", "unknown:",
    ]

    /// Nothing is wrong with these clusters, so no page may say so.
    private func judge(_ text: String, _ stop: Stop, _ what: String, _ visitor: Visitor) {
        for sign in Self.dumps + (stop.isProse ? [] : Self.failures) {
            guard let line = text.split(separator: "\n").first(where: { $0.contains(sign) }), found.insert(sign + what).inserted else { continue }
            Issue.record("\(what) at \(visitor.name): \(line.trimmingCharacters(in: .whitespaces))\n\(found.count < 10 ? text : "")")
        }
    }
}
