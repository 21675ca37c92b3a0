import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// The messages of the first minutes, on a machine where something is missing or in the way.
    @Suite(.serialized) struct FirstUseTests {}
}

extension Integration.FirstUseTests {
    /// Runs a command that must fail at once: with one line that has the text, and without the words of a library.
    private func expectRefusal(
        _ arguments: [String], _ text: String, environment: [String: String?] = [:], in scratch: Scratch, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let process = try ChildProcess([quarterdeck] + arguments, environment: environment, directory: scratch.path, in: scratch)
        let status = try await process.exit()
        #expect(
            status != 0 && process.errors.contains(text) && process.errors.split(separator: "\n").count == 1, "status \(status): \(process.errors)", sourceLocation: sourceLocation)
    }

    /// (A file in its place stops root, too.)
    @Test func aHomeThatCannotBeWrittenIsNamed() async throws {
        let scratch = try Scratch(), home = scratch.file("home")
        try Data().write(to: URL(fileURLWithPath: home))
        try Data("web: echo hello\n".utf8).write(to: URL(fileURLWithPath: scratch.file("Procfile")))
        let environment: [String: String?] = ["HOME": home, "XDG_CONFIG_HOME": nil, "XDG_STATE_HOME": nil]
        try await expectRefusal(["clusters", "add", "main", "127.0.0.1:2379"], "not a directory", environment: environment, in: scratch)
        // Its services do not need one.
        let run = try ChildProcess([quarterdeck, "run"], environment: environment, directory: scratch.path, in: scratch)
        #expect(try await run.exit() == 0 && run.output.contains("web | hello"))
        #expect(
            run.errors.contains("other terminals cannot control these services: ")
                && run.errors.contains("not a directory") && !run.errors.contains("Domain"), "\(run.errors)")
        // Nor does a playground.
        let arguments = ["playground", "--nodes", "1", "--plain", "--base-port", "\(try TestPorts.base(1))"]
        let playground = try ChildProcess([quarterdeck] + arguments, environment: environment, in: scratch)
        try await eventually("a leader\n\(playground.output)\(playground.errors)") { playground.output.contains("leader n1") }
        playground.signal(SIGINT)
        #expect(try await playground.exit() == 130 && playground.errors.isEmpty, "\(playground.errors)")
    }

    /// Not the console with nodes that are always starting.
    @Test func aPlaygroundThatCannotStartSaysSoBeforeItOpens() async throws {
        let scratch = try Scratch()
        try Data().write(to: URL(fileURLWithPath: scratch.file("file")))
        try await expectRefusal(["playground", "--data-dir", "file"], "--data-dir: file: not a directory", in: scratch)
        try await expectRefusal(["playground", "--data-dir", "file/data"], "--data-dir: file: not a directory", in: scratch)
        try await expectRefusal(
            ["playground", "--engine", "etcd"], "there is no etcd in PATH; install it", environment: ["PATH": scratch.path, "QUARTERDECK_ETCD_DIR": nil], in: scratch)
        try await withServers { cluster in
            let port = try #require(cluster.endpoints[0].split(separator: ":").last)
            try await expectRefusal(["playground", "--base-port", "\(port)"], "127.0.0.1:\(port) is already in use: choose another --base-port", in: scratch)
        }
    }

    @Test func aSecondPlaygroundOnTheSameDataIsRefused() async throws {
        let scratch = try Scratch()
        let flags = ["playground", "--nodes", "1", "--plain", "--data-dir", "data"]
        let first = try ChildProcess(
            [quarterdeck] + flags + ["--base-port", "\(try TestPorts.base(1))"], directory: scratch.path, in: scratch)
        try await eventually("a leader\n\(first.output)\(first.errors)") { first.output.contains("leader n1") }
        try await expectRefusal(flags, "another playground runs on data", in: scratch)
        first.signal(SIGINT)
        #expect(try await first.exit() == 130)
    }

    /// From a clone, `quarterdeck` is not there to type.
    @Test func hintsNameTheCommandThatWasTyped() async throws {
        let scratch = try Scratch(), run = EtcdTools.root + "/run"
        for (word, hint) in [("atach", "Did you mean attach?  (\(run) --help lists the commands)"), ("replay", "(\(run) replay --help shows the usage)")] {
            let process = try ChildProcess([run, word], environment: ["QUARTERDECK_BINARY": quarterdeck], in: scratch)
            #expect(try await process.exit() == 64 && process.errors.contains(hint), "\(process.errors)")
        }
    }
}
