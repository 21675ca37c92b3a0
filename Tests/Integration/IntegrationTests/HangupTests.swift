import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// The user's work survives the terminal.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct HangupTests {}
}

extension Integration.HangupTests {
    private func attach(_ cluster: EtcdCluster, editor: String = "false") throws -> PseudoTerminal {
        let environment = ["HOME": cluster.scratch.path, "VISUAL": editor]
        return try PseudoTerminal([quarterdeck, "attach", cluster.endpoints[0]], environment: environment)
    }

    private func end(_ terminal: PseudoTerminal, by signal: Int32) throws {
        terminal.signal(signal)
        #expect(try terminal.waitForExit(seconds: 90) == 128 + signal)
    }

    @Test(arguments: [("e", SIGTERM), ("v", SIGHUP)]) func theNextStartOffersTheEdit(key: String, signal: Int32)
        async throws
    {
        try await withEtcd { cluster in
            try await cluster.etcdctl("put", "a", "old-value")
            let script = cluster.scratch.file("editor")
            try "echo new-value > \"$1\"; echo saved-it; exec cat\n".write(
                toFile: script, atomically: true, encoding: .utf8)
            let first = try attach(cluster, editor: "sh \(script)")
            first.send("2")
            try first.wait(for: "no lease", seconds: 60)
            first.send(key == "e" ? "e\u{18}new-value" : "v")
            try first.wait(for: key == "e" ? "new-value" : "saved-it", seconds: 60)
            try end(first, by: signal)

            let second = try attach(cluster)
            try second.wait(for: "Continue this edit?", seconds: 60)
            second.send("y\u{13}")
            try second.wait(for: "y write 1 key", seconds: 60)
            second.send("y")
            try second.wait(for: "put ok", seconds: 60)
            try end(second, by: SIGTERM)
            #expect(second.screen.text.contains("was at revision 2 before"), "\(second.screen.text)")
            #expect(try await cluster.etcdctl("get", "a", "--print-value-only") == "new-value\n")
            let folder = cluster.scratch.path + "/.local/state/quarterdeck/unfinished"
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder).isEmpty)
        }
    }

    @Test func aConfirmedWriteIsFinished() async throws {
        try await withEtcd(extra: ["--max-txn-ops", "4"]) { cluster in
            let client = try EtcdClient(endpoints: cluster.endpoints)
            for number in 0..<400 { try await client.put("/from/\(number)", "x") }
            let terminal = try attach(cluster)
            terminal.send("2:go /from/\rC")
            try terminal.wait(for: "shows the changes", seconds: 60)
            terminal.send("\u{15}/to/\r")
            try terminal.wait(for: "y write 400 keys", seconds: 60)
            terminal.send("y")
            try terminal.wait("the write", seconds: 60) { !$0.text.contains("y write 400 keys") }
            try end(terminal, by: SIGHUP)
            #expect(try await client.range(RangeQuery(.prefix(Key("/to/")), countOnly: true)).count == 400)
            await client.close()
        }
    }
}
