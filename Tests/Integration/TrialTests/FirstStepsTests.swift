import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// The tour of docs/guide/start.md, as `docs/tour` types it.
@Suite(.needs) struct FirstStepsTests {
    @Test func theManualHasTheKeysOfTheScript() throws {
        let script = try TourScript().steps.map { $0.filter(\.isInput).map(\.text) }
        let manual = try TourScript.inputsOfManual()
        #expect(manual.count == script.count)
        for (index, (written, typed)) in zip(manual, script).enumerated() {
            #expect(written == typed, "step \(index + 1) of docs/guide/start.md differs from docs/tour")
        }
    }

    @Test func onlyAFaultOrTheMachineExplainsAWarning() throws {
        func screen(_ headline: String, term: Int = 1, footer: String = "◷ live") -> [String] {
            ["♛ n1  term \(term)", "", headline, "", "", "! a row of a list", "", "? menu  \(footer)"]
        }
        var warnings = TourWarnings()
        try warnings.expect("n2 is down")
        warnings.observe(screen("! n2 is down."), hasStalled: false)
        warnings.observe(screen("✕ No quorum", term: 2), hasStalled: false)
        warnings.expectNone()
        warnings.observe(screen("! n2 is down.", term: 2, footer: "▲ keys have stopped"), hasStalled: false)
        warnings.observe(screen("✕ No leader", term: 3), hasStalled: false)
        #expect(Set(warnings.unexplained.keys) == ["✕ No quorum", "! nN is down.", "▲ keys have stopped"])
    }

    @Test func tourAt80By24OnThreeNodes() throws { try Tourist(columns: 80, rows: 24, nodes: 3).walk() }
    @Test func tourAt80By24OnFiveNodes() throws { try Tourist(columns: 80, rows: 24, nodes: 5).walk() }
    @Test func tourAt120By36OnThreeNodes() throws { try Tourist(columns: 120, rows: 36, nodes: 3).walk() }
    @Test func tourAt120By36OnFiveNodes() throws { try Tourist(columns: 120, rows: 36, nodes: 5).walk() }
    @Test func tourAt80By24ByMouse() throws { try Tourist(columns: 80, rows: 24, nodes: 3, usesMouse: true).walk() }
}

/// Plays the script on one playground, and looks at every frame.
private final class Tourist {
    /// Only a hang takes this long.
    private static let timeoutSeconds = 120.0

    private let console: PlaygroundConsole
    private let stalls: StallDetector
    private var warnings = TourWarnings()
    /// It presses no key, and types only text.
    private let usesMouse: Bool
    private var lastClick: (column: Int, row: Int)?

    init(columns: Int, rows: Int, nodes: Int, usesMouse: Bool = false) throws {
        self.usesMouse = usesMouse
        console = try PlaygroundConsole(nodes: nodes, columns: columns, rows: rows, isBare: true)
        stalls = StallDetector(syncing: console.scratch.file("stalls"))
    }

    func walk() throws {
        defer {
            stalls.stop()
            for (warning, screen) in warnings.unexplained { Issue.record("without a cause: \(warning)\n\(screen)") }
            if let disturbance = warnings.disturbance { print("later warnings were not judged: \(disturbance)") }
        }
        for line in try TourScript().steps.joined() { try play(line) }
        console.terminal.signal(SIGTERM)
        _ = try console.terminal.waitForExit(seconds: Self.timeoutSeconds)
    }

    private func play(_ line: TourScript.Line) throws {
        switch line.verb {
        case .start: try #require(line.text == "./run", "the tour begins with a playground")
        case .press where usesMouse: try click(line)
        case .press: console.terminal.send(try TourScript.bytes(ofKey: line.text))
        case .type: console.terminal.send(line.text)
        case .run: try run(line.text)
        case .shows:
            let pattern = try NSRegularExpression(pattern: line.text, options: .anchorsMatchLines)
            try wait(for: line) { pattern.isFound(in: $0.joined(separator: "\n")) }
        case .warns: try warnings.expect(line.text)
        case .calm:
            try wait(for: line) { TourWarnings.warnings(in: $0).isEmpty || warnings.disturbance != nil }
            warnings.expectNone()
        }
    }

    /// Clicks the key in the last row or among the tabs, and otherwise in the menu.
    private func click(_ line: TourScript.Line) throws {
        let terminal = console.terminal
        guard line.text != "End" else {
            return terminal.click(column: terminal.screen.cursor.column + 10, row: terminal.screen.cursor.row)
        }
        func place(of label: String, in rows: [Int]) -> (column: Int, row: Int)? {
            let pattern = "(?<=[ ▸])" + NSRegularExpression.escapedPattern(for: label) + " +[A-Za-z]"
            for row in rows {
                let text = terminal.screen.lines[row]
                guard let range = text.range(of: pattern, options: .regularExpression) else { continue }
                return (text[..<range.lowerBound].count, row)
            }
            return nil
        }
        let label = line.text == "Enter" ? "↵" : line.text.first == "^" ? line.text.lowercased() : line.text
        let last = terminal.screen.rows - 1
        if line.text == "Enter" { try wait(for: line) { $0[last].contains("↵ run") } }
        var found = place(of: label, in: label == "Esc" ? [2] : [last, 1])
        if found == nil {
            // At 80x24, the menu of Keys has no room for the other views. That of the Overview has.
            if label == "#" {
                clickButton(at: try #require(place(of: "1", in: [1])))
                try wait(for: line) { $0[1].contains("[1 Overview]") }
            }
            let menu = try #require(place(of: "?", in: [last]))
            clickButton(at: menu)
            try wait(for: line) { $0[last].contains("↵ run") }
            found = place(of: label, in: Array(2..<last))
        }
        let target = try #require(found, "no button for \(line.text):\n\(terminal.screen.text)")
        clickButton(at: target)
    }

    /// The script is faster than a hand, so two clicks at one place would be a double click.
    private func clickButton(at start: (column: Int, row: Int)) {
        let isNear = lastClick.map { abs($0.column - start.column) <= 1 && abs($0.row - start.row) <= 1 } ?? false
        let column = start.column + (isNear ? 3 : 0)
        console.terminal.click(column: column, row: start.row)
        lastClick = (column, start.row)
    }

    private func wait(for line: TourScript.Line, until holds: ([String]) -> Bool) throws {
        let what = "\"\(line.verb) \(line.text)\" (docs/tour:\(line.number))"
        var seenBytes = -1
        try console.terminal.wait(what, seconds: Self.timeoutSeconds) { screen in
            guard seenBytes != console.terminal.bytesReceived else { return false }
            seenBytes = console.terminal.bytesReceived
            let lines = screen.lines
            warnings.observe(lines, hasStalled: stalls.hasStalled)
            return holds(lines)
        }
    }

    /// Runs `./run …` in another terminal.
    private func run(_ command: String) throws {
        let words = command.split(separator: " ").map(String.init)
        try #require(words.first == "./run")
        let variables = [
            "HOME": console.scratch.path, "ETCDCTL_ENDPOINTS": console.endpoints.joined(separator: ","),
            "ETCDCTL_DIAL_TIMEOUT": "60s", "ETCDCTL_COMMAND_TIMEOUT": "60s",
        ]
        let other = try PseudoTerminal([Checkout.program] + words.dropFirst(), environment: variables)
        try #require(try other.waitForExit(seconds: Self.timeoutSeconds) == 0, "\(other.screen.text)")
    }
}
