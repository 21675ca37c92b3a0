import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// The page about a fault, from the key that saves it to the command at its end.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct TicketPageTests {}
}

extension Integration.TicketPageTests {
    @Test func aKeptPlaygroundHasThePageTomorrowAndItsCommandRuns() async throws {
        let scratch = try Scratch()
        let flags = ["--data-dir", scratch.file("kept")]
        let console = try PlaygroundConsole(nodes: 3, more: flags)
        let terminal = console.terminal
        try terminal.wait(for: "Healthy", seconds: 60)
        let endpoints = "--endpoints=" + console.endpoints.joined(separator: ",")
        let etcdctl = [try EtcdTools.path("etcdctl"), endpoints, "--dial-timeout=60s", "--command-timeout=60s"]
        terminal.send(":disk all slow 1200ms\r")
        try terminal.wait(for: "3 faults", seconds: 60)
        let put = try ChildProcess(etcdctl + ["put", "/orders/1", "a-secret-value"], in: scratch)
        try await eventually("the end of the put", seconds: 90) {
            terminal.pump(milliseconds: 20)
            return !put.output.isEmpty || put.errors.contains("Error")
        }
        terminal.send("H#")
        try terminal.wait(for: "etcdctl waited up to", seconds: 60)
        terminal.send("o\u{15}\(scratch.file("page.md"))\r")
        try await eventually("the page", seconds: 60) {
            terminal.pump(milliseconds: 20)
            return FileManager.default.fileExists(atPath: scratch.file("page.md"))
        }
        terminal.signal(SIGTERM)
        #expect(try terminal.waitForExit(seconds: 60) == 143)
        let page = try String(contentsOfFile: scratch.file("page.md"), encoding: .utf8)
        #expect(page.contains("etcdctl waited up to") && !page.contains("a-secret-value"), "\(page)")

        let (status, report) = try await scratch.runQuarterdeck(["report", "kept"])
        func part(_ title: String, of text: String) -> Substring? {
            text.split(separator: "\n## ").first { $0.hasPrefix(title) }
        }
        #expect(status == 0 && report.output.contains("etcdctl waited up to"), "\(report.output)\(report.errors)")
        #expect(part("What was done", of: report.output)?.contains("n1 disk: fsync +1") == true)

        let command = try #require(page.firstMatch(of: #/(?s)```sh\n(.*)```/#)?.1)
        let program = "--base-port \(try TestPorts.base(3)) -- sh -c 'while :; do etcdctl put /orders/1 a; done' <<"
        let script = String(command.replacing(#/-- \S+ <</#, with: program))
        let repeated = try ChildProcess(
            ["/bin/sh", "-c", script], environment: scratch.scriptEnvironment(), in: scratch)
        #expect(try await repeated.exit(seconds: 240) == 0, "\(repeated.output)\(repeated.errors)")
        #expect(repeated.output.contains("etcdctl waited up to"), "\(repeated.output)")
    }
}
