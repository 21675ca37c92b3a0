import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// `record`, `report` and the consoles that read a recorder's directory.
    /// `Tests/Campaigns/trouble --nights` plays more faults.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct RecorderTests {}
}

/// A running recorder, with a home of its own.
private struct Recorder {
    let scratch: Scratch
    let process: ChildProcess

    var folder: String { scratch.file("recording") }
    var environment: [String: String] { ["HOME": scratch.path, "XDG_STATE_HOME": scratch.file("state"), "XDG_CONFIG_HOME": scratch.file("config")] }

    init(_ endpoints: [String], _ more: [String] = [], in scratch: Scratch) throws {
        self.scratch = scratch
        let command = [quarterdeck, "record", "--endpoints", endpoints.joined(separator: ","), "--to", scratch.file("recording")] + more
        process = try ChildProcess(command, environment: ["HOME": scratch.path, "XDG_STATE_HOME": scratch.file("state")], in: scratch)
    }

    /// The lines of the files that are not compressed yet.
    var lines: String {
        let names = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).filter { $0.hasSuffix(".jsonl") }
        return names.compactMap { try? String(contentsOfFile: folder + "/" + $0, encoding: .utf8) }.joined()
    }

    func wait(for text: String) async throws { try await eventually("\(text) in the recording; \(process.errors)", seconds: 60) { lines.contains(text) } }

    func report(_ arguments: String...) async throws -> String {
        let child = try ChildProcess([quarterdeck, "report", folder] + arguments, in: scratch)
        #expect(try await child.exit() == 0, "\(child.errors)")
        return child.output
    }
}

extension Integration.RecorderTests {
    @Test func aKilledLeaderIsReportedAndReplayedFromAnAttachedConsole() async throws {
        try await withServers(3) { cluster in
            let recorder = try Recorder(cluster.endpoints, in: try Scratch()), leader = try await cluster.waitForLeader()
            try await recorder.wait(for: #""metrics":"#)
            try await leader.kill()
            try await recorder.wait(for: #""previous":"\#(leader.name)""#)
            try await recorder.wait(for: #""down":"#)
            let report = try await recorder.report()
            #expect(report.contains("The process of \(leader.name) ended, so ") && report.contains("## What to do"), "\(report)")
            try leader.start()

            // The console finds the directory by itself.
            let terminal = try PseudoTerminal([quarterdeck, "attach", cluster.endpoints.joined(separator: ","), "--mode", "read-write"], environment: recorder.environment)
            try terminal.wait("the election from before the console's start", seconds: 30) {
                $0.text.contains(#/↑ no (writes|leader)/#) && $0.text.contains("3/3")
            }
            // Its last row is the oldest incident.
            terminal.send("!")
            // The wording depends on whether the peers' metrics had reported the loss.
            let titles = ["has been down", "has not answered"].map { "\(leader.name) \($0)" }
            try terminal.wait("the incident") { screen in titles.contains { screen.text.contains($0) } }
            terminal.send("G")
            // The opening may wrap anywhere in "The process of n1 ended."
            try terminal.wait(for: " ended.")
            terminal.send(.enter)
            try terminal.wait("the member that was down", seconds: 30) { $0.text.contains("REPLAY") && $0.text.contains("2/3") }
            terminal.send("$")
            try terminal.wait("the present") { $0.text.contains("◷ live") && $0.text.contains("3/3") }
            terminal.send(":put /who\rhidden-value\u{13}")
            try await recorder.wait(for: ": put /who: rev ")
            #expect(!recorder.lines.contains("hidden-value"))

            // A recorder that was killed loses nothing, and the next one compresses its file.
            try await recorder.process.killNow()
            let next = try Recorder(cluster.endpoints, in: recorder.scratch)
            try await eventually("a new file") { !next.lines.isEmpty && !next.lines.contains("/who") }
            next.process.signal(SIGTERM)
            #expect(try await next.process.exit() == 0 && next.lines.isEmpty)
            let list = try await next.report("--list")
            #expect(titles.contains { list.contains($0) }, "\(list)")
            let replay = try PseudoTerminal([quarterdeck, "replay", next.folder])
            try replay.wait("the end of the recording") { $0.text.contains("‖ replay") && $0.text.contains("3/3") }
        }
    }

    @Test func aReaderRecordsTheWritesThatItMaySeeAndNamesTheRest() async throws {
        try await withRealEtcd { endpoint, scratch in
            let client = try EtcdClient(endpoints: [endpoint])
            for user in ["root", "reader"] { try await client.addUser(user, password: "secret") }
            try await client.addRole("reader")
            try await client.grantPermission(Permission(.read, .prefix(Key("/app/"))), to: "reader")
            for user in ["root", "reader"] { try await client.grantRole(user, to: user) }
            try await client.enableAuth()
            client.logIn(as: "root", password: "secret")
            let recorder = try Recorder([endpoint], ["--user", "reader:secret"], in: scratch)
            try await recorder.wait(for: #""writes":"#)
            for key in ["/app/status/a", "/app/status/a", "/app/status/b", "/private/c"] { try await client.put(key, "hidden-value") }
            try await recorder.wait(for: "/app/status/*")
            await client.close()
            let report = try await recorder.report("--space")
            #expect(report.contains(#"/app/status/\*: 3 puts with 75 B"#) && report.contains("this user may read only /app/"), "\(report)")
            for unwanted in ["hidden-value", "/private", "secret", "stalledReads"] { #expect(!recorder.lines.contains(unwanted), "\(unwanted)") }
            #expect(recorder.process.errors.contains("not seen: Some or all writes: this user may read only /app/*"))
        }
    }

    @Test func aChangedPasswordOfTheRecorderIsNotHarmToClients() async throws {
        try await withRealEtcd { endpoint, scratch in
            let client = try EtcdClient(endpoints: [endpoint])
            for user in ["root", "recorder"] {
                try await client.addUser(user, password: "secret")
                try await client.grantRole("root", to: user)
            }
            try await client.enableAuth()
            client.logIn(as: "root", password: "secret")
            let log = ["--logs", "gone=\(scratch.file("gone.log"))"]
            let recorder = try Recorder([endpoint], ["--user", "recorder:secret"] + log, in: scratch)
            try await recorder.wait(for: #""pastSeconds":"#)
            try await client.changePassword(of: "recorder", to: "another")
            await client.close()
            try await recorder.wait(for: #""refused":"#)
            try await recorder.wait(for: "a change of users or roles")
            try await recorder.wait(for: #""unreadLogs":"#)
            let report = try await recorder.report()
            #expect(report.contains("refused the recorder's login") && !report.contains("failed for"), "\(report)")
            #expect(report.contains("users or roles") && report.contains("log of gone cannot be read"), "\(report)")
        }
    }

    @Test func limitsWithoutAUnitAndTheDirectoryOfAnotherClusterAreRefused() async throws {
        let scratch = try Scratch(), ports = try TestPorts.free(2), first = try Recorder(["127.0.0.1:\(ports[0])"], in: scratch)
        try await first.wait(for: #""lost":"#)
        for (port, more, mention) in [
            (0, ["--keep", "30"], "with its unit"), (0, ["--max-size", "5000000"], "with its unit"), (0, [], "another recorder"), (1, [], "has the recording of"),
        ] {
            let other = try Recorder(["127.0.0.1:\(ports[port])"], more, in: scratch).process
            #expect(try await other.exit() != 0 && other.errors.contains(mention), "\(other.errors)")
        }
    }
}
