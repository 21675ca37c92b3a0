import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// The three main uses, with the real program in a terminal. They need no peer, and hold on a busy machine.
@Suite(.serialized) struct MainUseTests {
    /// Only a hang takes this long.
    private static let patienceSeconds = 120.0

    private func wait(_ console: PlaygroundConsole, _ what: String, until holds: (VirtualScreen) -> Bool) throws {
        try console.terminal.wait(what, seconds: Self.patienceSeconds, until: holds)
    }

    private func press(_ keys: String, _ console: PlaygroundConsole, shows text: String) throws {
        console.terminal.send(keys)
        try console.terminal.wait(for: text, seconds: Self.patienceSeconds)
    }

    /// Opens a playground, and quits it after the body. The client stands for the user's program.
    private func withPlayground(nodes: Int, _ body: (PlaygroundConsole, EtcdClient) async throws -> Void) async throws {
        let console = try PlaygroundConsole(nodes: nodes)
        try wait(console, "a leader") { $0.leaderRow != nil && $0.text.contains("\(nodes)/\(nodes)") }
        var configuration = ClientConfiguration(endpoints: try console.endpoints.map { try Endpoint($0) })
        configuration.requestTimeout = .seconds(Int64(Self.patienceSeconds))
        let client = try EtcdClient(configuration: configuration)
        do {
            try await body(console, client)
        } catch {
            await client.close()
            throw error
        }
        await client.close()
        try press(PseudoTerminal.Key.controlC.rawValue, console, shows: "Quit?")
        console.terminal.send("y")
        _ = try console.terminal.waitForExit(seconds: Self.patienceSeconds)
        try console.expectEnd(status: 0)
    }

    @Test func puttysF1OpensTheMenu() async throws {
        try await withPlayground(nodes: 1) { console, _ in
            try press("\u{1b}[11~", console, shows: "Tab glossary")
            try press("?", console, shows: "? menu")
        }
    }

    /// A terminal without mode 1006 sends a column as one byte: 43 is `K`, 95 is DEL, and later ones are not UTF-8.
    @Test func theClickOfAnOldTerminalIsNotAKey() async throws {
        try await withPlayground(nodes: 1) { console, _ in
            for column: UInt8 in [43, 95, 163, 200] {
                for button: UInt8 in [1, 3] { console.terminal.send([27, 91, 77, 32 + button, 32 + column, 75]) }
            }
            try press("0", console, shows: "[0 Log]")
            try press("1", console, shows: "[1 Overview]")
            #expect(!console.terminal.screen.text.contains("killed"), "\(console.terminal.screen.text)")
        }
    }

    @Test func aPlaygroundShowsAProgramsWriteAndLeavesNothingBehind() async throws {
        try await withPlayground(nodes: 3) { console, client in
            #expect(console.dataDirectories.count == 1)
            try press("2", console, shows: "[2 Keys]")
            try await client.put("greeting", "hello")
            try wait(console, "the program's key") { $0.line(with: "greeting") != nil }
        }
    }

    @Test func aConsoleThatWasStoppedSaysThatItCatchesUp() async throws {
        try await withPlayground(nodes: 1) { console, _ in
            console.terminal.signal(SIGSTOP)
            // The length of the pause is the input: the console reports one of 3 s or more.
            try await Task.sleep(for: .milliseconds(3_200))
            console.terminal.signal(SIGCONT)
            try wait(console, "the notice") { $0.text.contains("catching up") }
        }
    }

    @Test func anEditedKeyReachesTheCluster() async throws {
        try await withPlayground(nodes: 1) { console, client in
            try await client.put("greeting", "hello")
            try press("2", console, shows: "[2 Keys]")
            try wait(console, "the key") { $0.line(with: "greeting") != nil }
            console.terminal.send("g")
            try wait(console, "its value") { $0.isSelected("greeting") && $0.text.contains("hello") }
            try press("e", console, shows: "Edit greeting")
            try press(PseudoTerminal.Key.end.rawValue + ", world", console, shows: "hello, world")
            console.terminal.send(.controlS)
            try wait(console, "the end of the editor") { !$0.text.contains("Edit greeting") }
            #expect(try await client.get("greeting")?.value == Array("hello, world".utf8))
        }
    }

    @Test func aKilledLeaderIsReplacedAndNoWriteIsLost() async throws {
        try await withPlayground(nodes: 3) { console, client in
            try await client.put("before", "the failover")
            // In Elections, K kills the node that leads at that moment.
            try press("4", console, shows: "[4 Elections]")
            try press("K", console, shows: "2/3")
            try press("1", console, shows: "[1 Overview]")
            try wait(console, "the loss of the leader") { $0.text.contains("You killed n") }
            let killed = try #require(console.terminal.screen.text.firstMatch(of: #/You killed (n\d)/#)?.1)
            try wait(console, "the election of another node") { screen in
                screen.leaderRow.map { $0 != killed && screen.text.contains("\($0) leads term") } ?? false
            }
            #expect(try await client.get("before")?.value == Array("the failover".utf8))
            try await client.put("after", "the failover")
        }
    }
}
