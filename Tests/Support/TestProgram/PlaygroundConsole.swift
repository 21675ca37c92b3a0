import Foundation
import QuarterdeckProcesses
import QuarterdeckTestSupport
import Testing

/// The console on a cluster that it starts itself, with a temporary directory of the test's own to look into.
struct PlaygroundConsole {
    let terminal: PseudoTerminal
    let modesBefore: String
    let basePort: Int
    let nodeCount: Int
    let temporary: String
    let scratch: Scratch

    /// - Parameter isBare: the program gets no argument. Variables choose its nodes and ports.
    init(
        nodes: Int, basePort givenPort: Int? = nil, more: [String] = [], environment: [String: String] = [:],
        columns: Int = 120, rows: Int = 36, isBare: Bool = false
    ) throws {
        scratch = try Scratch()
        temporary = scratch.file("tmp")
        try FileManager.default.createDirectory(atPath: temporary, withIntermediateDirectories: true)
        basePort = try givenPort ?? TestPorts.base(nodes)
        nodeCount = nodes
        var variables = ["TMPDIR": temporary, "HOME": scratch.path]
        if isBare { variables.merge(["QUARTERDECK_NODES": "\(nodes)", "QUARTERDECK_BASE_PORT": "\(basePort)"]) { $1 } }
        let arguments = isBare ? [] : ["playground", "--nodes", "\(nodes)", "--base-port", "\(basePort)"] + more
        terminal = try PseudoTerminal(
            [Checkout.program] + arguments, environment: variables.merging(environment) { $1 }, columns: columns,
            rows: rows)
        modesBefore = terminal.lineModes
    }

    var endpoints: [String] { (0..<nodeCount).map { "127.0.0.1:\(basePort + 10 * $0)" } }
    var dataDirectories: [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: temporary)) ?? []).filter {
            $0.hasPrefix("quarterdeck-")
        }
    }
    var freePorts: [Int] {
        let clientPorts: [Int] = (0..<nodeCount).map { basePort + 10 * $0 }
        return clientPorts.flatMap { [$0, $0 + 1] }.filter { LoopbackPort.isFree($0) }
    }

    /// Waits until the console has ended, and looks at what it left.
    func expectEnd(status: Int32, _ location: SourceLocation = #_sourceLocation) throws {
        #expect(try terminal.waitForExit(seconds: 20) == status, sourceLocation: location)
        #expect(terminal.whatIsNotRestored(since: modesBefore) == nil, sourceLocation: location)
        #expect(dataDirectories == [], "the nodes' data are left behind", sourceLocation: location)
        #expect(freePorts.count == 2 * nodeCount, "ports are still taken", sourceLocation: location)
    }
}

extension VirtualScreen: CustomTestStringConvertible {
    var testDescription: String { text }
    func line(with text: String) -> String? { lines.first { $0.contains(text) } }
    /// Whether the cursor of a list stands on a row with this text.
    func isSelected(_ text: String) -> Bool { lines.contains { $0.contains("▸") && $0.contains(text) } }
    /// The name of the node that leads, in the Overview's diagram or in its table.
    var leaderRow: String? {
        boxes.first { $0.text.contains("LEADER") }?.name
            ?? line(with: "♛ LEADER")?.split(whereSeparator: { " ┃│▸".contains($0) }).first.map(String.init)
    }
    /// The text of a node's box in the diagram.
    func box(of node: String) -> String? { boxes.first { $0.name == node }?.text }
    /// The node that is selected in the diagram.
    var selectedNode: String? { boxes.first { $0.text.contains("▸") }?.name }

    /// Each box's upper border, and the two rows below it.
    private var boxes: [(name: String, text: String)] {
        let rows: [String] = lines
        return rows.enumerated().flatMap { row, line in
            line.matches(of: #/[╭┏][─━┄┴┷]*[ ▸]\S (n\d+) [^╭┏╮┓]*[╮┓]/#).map { top in
                let column: Int = line.distance(from: line.startIndex, to: top.range.lowerBound)
                let parts: [Substring] = rows[row...].prefix(3).map { $0.dropFirst(column).prefix(top.0.count) }
                return (String(top.1), parts.joined(separator: "\n"))
            }
        }
    }
}
