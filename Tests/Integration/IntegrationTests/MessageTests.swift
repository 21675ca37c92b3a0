import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// The output of commands: for files and names with escape sequences, on a full disk, and after the reader has gone.
    @Suite(.serialized) struct MessageTests {}
}

extension Integration.MessageTests {
    private static let escape = "\u{1b}]0;title\u{7}\u{1b}[31m"

    /// A file with escape sequences, and the command that quotes it.
    private static let quoting: [(name: String, text: String, command: [String])] = [
        ("name\(escape).json", "{\"key\":\"/a\",\"value\":5}", ["load", "FILE"]),
        ("key.jsonl", "{\"key\":\"/a\\u001b[31m\",\"value\":\"1\"}\n{\"key\":\"/a\\u001b[31m\",\"value\":\"2\"}\n", ["load", "FILE"]),
        ("value.json", "{\"key\":\"/a\",\"value_base64\":\"\\u001b[31m\"}", ["load", "FILE"]), ("keys.yaml", "- ke\(escape): /a\n  value: x\n", ["load", "FILE"]),
        ("map.yaml", "/a: x\n/b\(escape): {}\n", ["load", "FILE", "--format", "map"]), ("pairs", "/b\(escape)\nx\n/a\ny\n", ["load", "FILE", "--format", "pairs"]),
        ("keys.sh", "etcdctl put \(escape) x\n", ["load", "FILE"]), ("tree/a%\(escape)", "x", ["load", "tree", "--below", "/a/"]),
        ("cluster.yaml", "name: dev\nmem\(escape)bers: 3\n", ["apply", "FILE", "--check"]), ("Procfile", "nothing \(escape)\nweb\(escape): x\n", ["run", "check", "FILE"]),
        ("variables", "A\(escape)=x\n", ["run", "--env", "FILE", "Procfile"]), ("serve.yaml", "name: s\npre-vote: \"\\e[31m\"\n", ["serve", "--config-file", "FILE"]),
        ("scenario.yaml", "title: \"\\e[31m\"\nsteps: [{\"\\e[31m\": 1}]\n", ["scenario", "FILE", "--check"]),
        ("pod.yaml", "kind: \"\\e[31m\"\n", ["clusters", "import", "FILE"]),
        ("snapshot\(escape).db", "x", ["snapshot", "status", "FILE"]), ("other", "", ["no\(escape)command"]), ("other", "", ["dump", "--no\(escape)flag"]),
        ("other", "", ["ctl", "no\(escape)command"]), ("other", "", ["ctl", "get", "/a", "--cacert", "no\(escape)file"]),
    ]

    @Test(arguments: quoting.indices)
    func quotedTextDoesNothingToTheTerminal(_ index: Int) async throws {
        let (name, text, command) = Self.quoting[index], scratch = try Scratch()
        try FileManager.default.createDirectory(atPath: scratch.file("tree"), withIntermediateDirectories: true)
        try Data(text.utf8).write(to: URL(fileURLWithPath: scratch.file(name)))
        let arguments = command.map { $0 == "FILE" ? name : $0 }
        let environment = ["XDG_CONFIG_HOME": scratch.file("config"), "XDG_STATE_HOME": scratch.file("state")]
        let process = try ChildProcess([quarterdeck] + arguments, environment: environment, directory: scratch.path, in: scratch)
        #expect(try await process.exit(seconds: 60) != 0, "\(process.output)")
        let said = process.output + process.errors
        #expect(!said.isEmpty && !said.unicodeScalars.contains { $0.value < 0x20 && $0 != "\n" && $0 != "\t" || (0x7f..<0xa0).contains($0.value) }, "\(said.debugDescription)")
    }

    /// A script must not take a part of an answer for all of it.
    @Test(arguments: [
        ["--help"], ["--version"], ["dump", "--help"], ["serve", "--help"], ["manual"], ["scenario", "--list"], ["scenario", "--list", "--json"],
        ["clusters", "add", "dev", "127.0.0.1:1"],
        ["run", "check", "Procfile"], ["apply", "dev.yaml", "--check"], ["ctl", "--help"], ["ctl", "version"],
    ])
    func fullDiskUnderTheOutputIsAFailure(_ arguments: [String]) async throws {
        let scratch = try Scratch()
        try Data("web: true\n".utf8).write(to: URL(fileURLWithPath: scratch.file("Procfile")))
        try Data("name: dev\nmembers: 1\n".utf8).write(to: URL(fileURLWithPath: scratch.file("dev.yaml")))
        let command = ["/bin/sh", "-c", "exec \"$0\" \"$@\" > /dev/full", quarterdeck] + arguments
        let process = try ChildProcess(command, environment: ["XDG_CONFIG_HOME": scratch.file("config")], directory: scratch.path, in: scratch)
        #expect(try await process.exit(seconds: 60) == 1 && process.errors.lowercased().contains("no space left"), "\(process.errors)")
    }

    /// Otherwise the next file that is opened gets the number of a standard stream, and messages are written into it.
    @Test func closedStandardStreamsStayReserved() async throws {
        let scratch = try Scratch()
        let ports = try TestPorts.free(2), urls = ports.map { "http://127.0.0.1:\($0)" }
        let line = "exec \"$0\" \"$@\" <&- >&- 2>&-"
        let process = try ChildProcess(
            [
                "/bin/sh", "-c", line, quarterdeck, "serve", "--data-dir", scratch.file("data"), "--listen-client-urls", urls[0], "--advertise-client-urls", urls[0],
                "--listen-peer-urls", urls[1], "--initial-advertise-peer-urls", urls[1], "--initial-cluster", "default=\(urls[1])",
            ], in: scratch)
        try await eventually("its data", seconds: 60) { FileManager.default.fileExists(atPath: scratch.file("data/member/log")) }
        for number in 0...2 { #expect(try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(process.pid)/fd/\(number)") == "/dev/null") }
        process.signal(SIGTERM)
        _ = try await process.exit(seconds: 60)
    }

    /// `| head`: the command ends like any other that the signal ends, without a word.
    @Test(arguments: [["apply", "dev.yaml", "--check"], ["run", "check", "Procfile"], ["scenario", "--list"], ["ctl", "--help"]])
    func closedPipeEndsQuietly(_ arguments: [String]) async throws {
        let scratch = try Scratch()
        try Data("web: true\n".utf8).write(to: URL(fileURLWithPath: scratch.file("Procfile")))
        try Data("name: dev\nmembers: 1\n".utf8).write(to: URL(fileURLWithPath: scratch.file("dev.yaml")))
        // The reader has gone before the command begins.
        let line = "exec 5> >(:); wait $!; exec \"$0\" \"$@\" >&5 5>&-"
        let process = try ChildProcess(["bash", "-c", line, quarterdeck] + arguments, directory: scratch.path, in: scratch)
        #expect(try await process.exit(seconds: 60) == 128 + SIGPIPE && process.errors.isEmpty, "\(process.errors)")
    }

    @Test(arguments: [("junk", "no snapshot"), ("PK\u{3}\u{4}junk", "zip")])
    func fileThatIsNoSnapshotIsNotOpened(_ text: String, _ reason: String) async throws {
        let scratch = try Scratch()
        try Data((text + String(repeating: "x", count: 20_000)).utf8).write(to: URL(fileURLWithPath: scratch.file("file")))
        let process = try ChildProcess([quarterdeck, "open", "file"], directory: scratch.path, in: scratch)
        #expect(try await process.exit(seconds: 60) == 1 && process.errors.contains(reason), "\(process.errors)")
    }

    /// Folders that cannot be made or written, for each place where the program keeps something.
    @Test(arguments: [
        ["clusters", "add", "dev", "127.0.0.1:1"], ["scenario", "rolling-restart"], ["apply", "dev.yaml", "--yes"], ["dump", "-o", "file/x.jsonl", "--endpoints", "127.0.0.1:1"],
    ])
    func placeThatCannotBeWrittenIsNamed(_ arguments: [String]) async throws {
        let scratch = try Scratch()
        try Data().write(to: URL(fileURLWithPath: scratch.file("file")))
        try Data("name: dev\nmembers: 1\ndirectory: file/dev\n".utf8).write(to: URL(fileURLWithPath: scratch.file("dev.yaml")))
        let place = scratch.file("file/home")
        let environment = ["HOME": scratch.path, "XDG_CONFIG_HOME": place, "XDG_STATE_HOME": place, "TMPDIR": place]
        let process = try ChildProcess([quarterdeck] + arguments, environment: environment, directory: scratch.path, in: scratch)
        #expect(try await process.exit(seconds: 60) != 0)
        #expect(process.errors.contains("file") && process.errors.lowercased().contains("not a directory") && !process.errors.contains("Domain"), "\(process.errors)")
    }

    /// One reader of endpoint lists, whichever command takes them. Nobody listens there.
    @Test(arguments: ["127.0.0.1:1,", "\"127.0.0.1:1\"", "'127.0.0.1:1','127.0.0.1:1'", " 127.0.0.1:1 , "])
    func endpointListsAreReadAlike(_ list: String) async throws {
        let scratch = try Scratch()
        for command in [["ctl", "get", "/a"], ["dump", "/a"]] {
            let process = try ChildProcess([quarterdeck] + command + ["--command-timeout", "300ms"], environment: ["ETCDCTL_ENDPOINTS": list], in: scratch)
            _ = try await process.exit(seconds: 60)
            #expect(!process.errors.isEmpty && !process.errors.contains("bad port") && !process.errors.contains("without a host"), "\(command): \(process.errors)")
        }
    }

    private static let canMount: Bool = {
        let words = ["unshare", "--user", "--map-root-user", "--mount", "mount", "-t", "tmpfs", "tmpfs", "/mnt"]
        guard let process = try? Process.run(URL(fileURLWithPath: "/usr/bin/env"), arguments: words) else { return false }
        process.waitUntilExit()
        return process.terminationStatus == 0
    }()

    /// LMDB reports a write that a full disk cuts short as a broken disk, and people replace it.
    @Test(.enabled(if: canMount, "needs a file system of its own")) func fullDiskUnderTheStoreIsNamed() async throws {
        let scratch = try Scratch(), data = scratch.file("data"), urls = try TestPorts.free(2).map { "http://127.0.0.1:\($0)" }
        try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
        // The log is on another disk, so that the store meets the limit.
        let line =
            "mount -t tmpfs -o size=8m tmpfs \"$1\" && exec \"$0\" serve --data-dir \"$1/member\" --listen-client-urls \"$2\" --advertise-client-urls \"$2\" "
            + "--listen-peer-urls \"$3\" --initial-advertise-peer-urls \"$3\" --initial-cluster \"default=$3\""
            + " --wal-dir \"$1-log\""
        let process = try ChildProcess(["unshare", "--user", "--map-root-user", "--mount", "/bin/sh", "-c", line, quarterdeck, data] + urls, in: scratch)
        let client = try EtcdClient(endpoints: [urls[0]])
        try await eventually("the server\n\(process.errors)", seconds: 60) { (try? await client.status()) != nil }
        let value = (0..<100_000).map { UInt8(truncatingIfNeeded: $0 &* 31 ^ $0 >> 7) }
        for index in 0..<200 { guard (try? await client.put(Array("/\(index)".utf8), value)) != nil else { break } }
        try await eventually("its reason", seconds: 60) { process.errors.contains("No space left on device") }
        #expect(!process.errors.contains("Input/output error"), "\(process.errors.suffix(2_000))")
        process.signal(SIGKILL)
        await client.close()
    }
}
