import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// `dump`, `load` and `copy` as processes, on our nodes and on real etcd.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct TransferTests {}
}

private struct Run {
    var status: Int32
    var output: String
    var errors: String
}

/// A cluster and the commands on it.
private struct Place {
    var endpoint: String
    var client: EtcdClient
    var scratch: Scratch

    init(_ endpoint: String, _ scratch: Scratch) throws {
        self.endpoint = endpoint
        self.scratch = scratch
        client = try EtcdClient(endpoints: [endpoint])
    }

    func run(_ arguments: String..., input: String = "") async throws -> Run { try await run(arguments, input: input) }

    private func run(_ arguments: [String], input: String = "") async throws -> Run {
        // Nobody's clusters. There is no terminal to ask, either.
        let environment = ["ETCDCTL_ENDPOINTS": endpoint, "XDG_CONFIG_HOME": scratch.file("config"), "TMPDIR": scratch.path]
        let process = try ChildProcess([quarterdeck] + arguments, environment: environment, input: input, in: scratch)
        let status = try await process.exit(seconds: 120)
        return Run(status: status, output: process.output, errors: process.errors)
    }

    /// Its output; a failure is one of the test.
    @discardableResult
    func callAsFunction(_ arguments: String..., input: String = "") async throws -> String {
        let run = try await run(arguments, input: input)
        guard run.status == 0 else { throw Late(description: "\(arguments): status \(run.status)\n\(run.output)\(run.errors)") }
        return run.output
    }

    func json(_ arguments: String...) async throws -> JSON {
        let run = try await run(arguments)
        guard run.status == 0 else { throw Late(description: "\(arguments): status \(run.status)\n\(run.output)\(run.errors)") }
        return try JSON(run.output)
    }

    func content(_ prefix: String = "") async throws -> [[UInt8]: [UInt8]] {
        var found: [[UInt8]: [UInt8]] = [:]
        for try await page in client.pages(RangeQuery(.prefix(Key(prefix)))) { for pair in page.kvs { found[pair.key] = pair.value } }
        return found
    }

    func empty() async throws { try await client.delete(DeleteCommand(.prefix(Key([])))) }
}

/// Keys and values that break quoting, lines and limits.
private func fill(_ client: EtcdClient) async throws {
    let texts = [
        "plain", "it's", "two\nlines\n", "ends with\r\n", "-x", "--", "", "$(id)", "a\u{0}b", "%s%%\\n\\x41", "\\", "\"", "é日本", "\u{1b}[2J",
        String(repeating: "long ' ", count: 30_000),
    ]
    for (index, text) in texts.enumerated() {
        try await client.put("/odd/\(index)", text)
        if !text.isEmpty, text.utf8.count < 1_000 { try await client.put("/odd/key/" + text, text) }
    }
    try await client.put(Array("/odd/bytes".utf8), Array(0...255))
    try await client.put([0xff, 0x00, 0x0a], [0xfe])
    try await client.put("-flag", "-value")
}

/// More than a transaction takes, and than a first page has.
private func fillMore(_ client: EtcdClient) async throws {
    for start in stride(from: 0, to: 3_000, by: 100) {
        try await client.txn(Transaction(then: (start..<start + 100).map { .put(PutCommand("/many/\($0)", "value \($0)")) }))
    }
}

enum TransferEngine: CaseIterable {
    case ours, etcd

    fileprivate func with(_ body: (Place) async throws -> Void) async throws {
        switch self {
        case .ours:
            try await withServers { cluster in
                let place = try Place(cluster.endpoints[0], cluster.scratch)
                try await body(place)
                await place.client.close()
            }
        case .etcd:
            try await withRealEtcd { endpoint, scratch in
                let place = try Place(endpoint, scratch)
                try await body(place)
                await place.client.close()
            }
        }
    }
}

extension Integration.TransferTests {
    /// Out in every form, into an emptied cluster, and all is as it was.
    @Test(arguments: TransferEngine.allCases)
    func everythingComesBack(_ engine: TransferEngine) async throws {
        try await engine.with { place in
            try await fill(place.client)
            var wanted = try await place.content()
            let etcdctl = try EtcdTools.path("etcdctl")
            for name in ["all.sh", "all.jsonl", "all.yaml", "all/"] {
                // A process for each key takes its time.
                if name == "all.jsonl" {
                    try await fillMore(place.client)
                    wanted = try await place.content()
                }
                let path = place.scratch.file(name)
                let summary = try await place.json("dump", "--output", path, "--json")
                #expect(summary["keys"].number == Int64(wanted.count) && summary["consistent"].value as? Bool == true)
                try await place.empty()
                if name == "all.sh" {
                    let script = "etcdctl() { '\(etcdctl)' \"$@\" > /dev/null; }\n. '\(path)'\n"
                    let shell = try ChildProcess(["/bin/sh", "-e", "-c", script], environment: ["ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": place.endpoint], in: place.scratch)
                    #expect(try await shell.exit(seconds: 300) == 0, "\(shell.errors)")
                } else {
                    let loaded = try await place.json("load", path, "--yes", "--json", "--full-speed")
                    #expect(loaded["added"].number == Int64(wanted.count))
                }
                let found = try await place.content()
                #expect(
                    found == wanted,
                    "\(name): \(Set(wanted.keys).symmetricDifference(found.keys).prefix(3)) \(wanted.filter { found[$0.key] != $0.value }.keys.prefix(3).map { String(decoding: $0, as: UTF8.self) })"
                )
                // Once more, and nothing is written.
                if name != "all.sh" { #expect(try await place.json("load", path, "--yes", "--json")["unchanged"].number == Int64(wanted.count)) }
            }
        }
    }

    @Test func outputOfEtcdctlIsLoaded() async throws {
        try await TransferEngine.etcd.with { place in
            try await place.client.put("/a/1", "one")
            try await place.client.put("/a/2", "")
            try await place.client.put([0x2f, 0x61, 0xff], [0xff])
            let wanted = try await place.content()
            let etcdctl = Etcdctl([place.endpoint], place.scratch)
            let text = try await etcdctl("get", "--prefix", "/a", "-w", "json")
            try await place.empty()
            try await place("load", "--yes", input: text)
            #expect(try await place.content() == wanted)
            try await place.client.delete(DeleteCommand(.single(Key([0x2f, 0x61, 0xff]))))
            let pairs = try await etcdctl("get", "--prefix", "/a")
            let refused = try await place.run("load", "-", "--yes", input: pairs)
            #expect(refused.status == 1 && refused.errors.contains("--format pairs"))
            try await place("load", "-", "--yes", "--format", "pairs", "--map", "/a/=/b/", input: pairs)
            #expect(try await place.content("/b/").count == 2)
        }
    }

    /// What a load would do is said before, and only that is done.
    @Test func loadSaysWhatItChanges() async throws {
        try await TransferEngine.ours.with { place in
            for (key, value) in [("/app/a", "1"), ("/app/b", "2"), ("/app/c", "3")] { try await place.client.put(key, value) }
            let path = place.scratch.file("app.jsonl")
            try await place("dump", "/app/", "-o", path)
            try await place.client.put("/app/b", "other")
            try await place.client.delete("/app/c")
            try await place.client.put("/app/d", "new")
            let before = try await place.client.get("/app/a")!.modRevision

            let listed = try await place("load", path, "--dry-run", "--list", "--delete")
            for line in ["~ /app/b", "+ /app/c", "- /app/d"] { #expect(listed.contains(line + "\n"), "\(listed)") }
            #expect(try await place.content().count == 3)
            // Without a terminal nobody can agree.
            let asked = try await place.run("load", path)
            #expect(asked.status == 64 && asked.errors.contains("--yes"), "\(asked.errors)")
            #expect(try await place.client.get("/app/b")?.valueText == "other")

            let kept = try await place.json("load", path, "--yes", "--keep-existing", "--json")
            #expect(kept["added"].number == 1 && kept["kept"].number == 1 && kept["unchanged"].number == 1)
            #expect(try await place.client.get("/app/b")?.valueText == "other")
            let done = try await place.json("load", path, "--yes", "--delete", "--json")
            #expect(done["changed"].number == 1 && done["removed"].number == 1 && done["unchanged"].number == 2)
            #expect(try await place.content() == ["/app/a": "1", "/app/b": "2", "/app/c": "3"].reduce(into: [:]) { $0[Array($1.key.utf8)] = Array($1.value.utf8) })
            #expect(try await place.client.get("/app/a")!.modRevision == before)

            // A file with a mistake at its end changes nothing, and neither does half a dump.
            let text = try String(contentsOfFile: path, encoding: .utf8)
            try await place.empty()
            for wrong in [text + "{\"key\":", text.split(separator: "\n").dropLast().joined(separator: "\n")] {
                let refused = try await place.run("load", "-", "--yes", input: wrong)
                #expect(refused.status == 1 && refused.errors.contains("whole"), "\(refused.errors)")
            }
            #expect(try await place.content().isEmpty)
        }
    }

    /// Whatever is doubtful about a file or a flag, live values stay as they are.
    @Test func doubtsChangeNothing() async throws {
        try await TransferEngine.etcd.with { place in
            for (key, value) in [("/app/a", "1"), ("/app/b", "2"), ("/app/c", "3")] { try await place.client.put(key, value) }
            let before = try await place.content(), etcdctl = Etcdctl([place.endpoint], place.scratch)
            func refuses(_ reason: String, _ run: Run) async throws {
                #expect(run.status == 1 && run.errors.contains(reason), "\(run.status) \(run.output)\(run.errors)")
                #expect(try await place.content() == before, "\(reason)")
            }
            // A list of keys would empty them.
            let names = try await etcdctl("get", "/app/", "--prefix", "--keys-only")
            try await refuses("no key has a value", place.run("load", "-", "--format", "pairs", "--yes", input: names))
            // A rule that matches nothing would write into the live folder.
            let path = place.scratch.file("app.jsonl"), other = place.scratch.file("other.jsonl")
            try await place("dump", "/app/", "-o", path)
            let changed = try String(contentsOfFile: path, encoding: .utf8).replacing("\"value\":\"1\"", with: "\"value\":\"9\"")
            try Data(changed.utf8).write(to: URL(fileURLWithPath: other))
            try await refuses("matches no key", place.run("load", other, "--map", "app/=/test/", "--yes"))
            // What --limit left out is not gone.
            let some = try await etcdctl("get", "/app/", "--prefix", "--limit", "2", "-w", "json")
            try await refuses("--limit", place.run("load", "-", "/app/", "--delete", "--yes", input: some))
            try await refuses("--limit", place.run("load", "-", "/app/", "--delete", "--yes", "--incomplete", input: some))
            // A missing slash means another key.
            let text = try String(contentsOfFile: path, encoding: .utf8)
            try await refuses("/app/", place.run("dump", "/app", "-o", path, "--replace"))
            try await refuses("stays as it is", place.run("dump", "/none/", "-o", path, "--replace"))
            #expect(try String(contentsOfFile: path, encoding: .utf8) == text)
            try await refuses("/app/", place.run("copy", place.endpoint, place.endpoint, "/app", "--map", "/app=/new", "--yes"))
            try await refuses("matches no key", place.run("copy", place.endpoint, place.endpoint, "/app/", "--map", "/ap/=/new/", "--yes"))

            // A doubt about joined names stops only what would be lost, until it is accepted.
            try await place.client.put("/newa", "live")
            let joined = try await place.run("copy", place.endpoint, place.endpoint, "/app/", "--map", "/app/=/new", "--yes")
            #expect(joined.status == 1 && joined.errors.contains("--accept joined-names"), "\(joined.errors)")
            #expect(try await place.content().count == 4)
            #expect(try await place.client.get("/newa")?.valueText == "live")
            try await place("copy", place.endpoint, place.endpoint, "/app/", "--map", "/app/=/new", "--yes", "--accept", "joined-names")
            #expect(try await place.client.get("/newa")?.valueText == "1")
        }
    }

    /// The leases come back with their IDs, unless a flag makes the keys permanent.
    @Test func leasesComeAlongWhereWanted() async throws {
        try await TransferEngine.etcd.with { place in
            let lease = try await place.client.grantLease(ttlSeconds: 500)
            try await place.client.put("/l/1", "x", lease: lease.id)
            try await place.client.put("/l/2", "x")
            let path = place.scratch.file("l.jsonl")
            try await place("dump", "/l/", "-o", path)
            try await place.client.revokeLease(lease.id)
            let run = try await place.run("load", path, "--yes", "--no-leases")
            #expect(run.status == 0 && run.errors.contains("will be permanent"), "\(run.errors)")
            #expect(try await place.client.get("/l/1")?.lease == LeaseID.none)
            try await place("load", path, "--yes")
            #expect(try await place.client.get("/l/1")?.lease == lease.id)
            #expect(try await place.client.lease(lease.id).grantedSeconds == 500)
            #expect(try await place.client.get("/l/2")?.lease == LeaseID.none)
        }
    }

    /// Small limits of the cluster make smaller transactions.
    @Test func limitsAreRespected() async throws {
        try await withRealEtcd(extra: ["--max-txn-ops", "10", "--max-request-bytes", "100000"]) { endpoint, scratch in
            let place = try Place(endpoint, scratch)
            let lines = (100..<400).map { "{\"key\":\"/k/\($0)\",\"value\":\"\(String(repeating: "x", count: $0 * 20))\"}\n" }.joined()
            try await place("load", "-", "--yes", "--full-speed", input: lines)
            #expect(try await place.content().count == 300)
            let large = try await place.run("load", "-", "--yes", input: "{\"key\":\"/large\",\"value\":\"\(String(repeating: "x", count: 200_000))\"}")
            #expect(large.status == 1 && large.errors.contains("/large has 200.0 kB"), "\(large.errors)")
            await place.client.close()
        }
    }

    @Test func keysAreCopiedBetweenClusters() async throws {
        try await TransferEngine.etcd.with { source in
            try await TransferEngine.ours.with { place in
                try await fill(source.client)
                try await fillMore(source.client)
                try await place.client.put("/there", "stays")
                let tried = try await place.json("copy", source.endpoint, place.endpoint, "/many/", "--map", "/many/=/few/", "--dry-run", "--json")
                #expect(tried["added"].number == 3_000 && tried["dryRun"].value as? Bool == true)
                #expect(try await place.content().count == 1)
                try await place("copy", source.endpoint, place.endpoint, "/many/", "--map", "/many/=/few/", "--yes", "--full-speed")
                #expect(try await place.content("/few/").count == 3_000)
                try await place.client.put("/few/x", "more")
                try await source.client.put("/many/1", "newer")
                let again = try await place.json("copy", source.endpoint, place.endpoint, "/many/", "--map", "/many/=/few/", "--yes", "--delete", "--json")
                #expect(again["changed"].number == 1 && again["removed"].number == 1 && again["unchanged"].number == 2_999)
                #expect(try await place.client.get("/few/1")?.valueText == "newer")
                #expect(try await place.client.get("/there")?.valueText == "stays")

                let all = try await place.json("copy", source.endpoint, place.endpoint, "--yes", "--json", "--full-speed")
                let wanted = try await source.content()
                #expect(all["added"].number == Int64(wanted.count))
                #expect(try await place.content().filter { wanted[$0.key] != nil } == wanted)
                let same = try await place.run("copy", place.endpoint, place.endpoint, "/many/", "--yes")
                #expect(same.status == 64 && same.errors.contains("--map"))
                let inside = try await place.run("copy", place.endpoint, place.endpoint, "/many/", "--map", "/many/=/many/old/", "--delete", "--yes")
                #expect(inside.status == 64 && inside.errors.contains("overlaps"))
            }
        }
    }

    /// ^C leaves no file that could be taken for a dump.
    @Test func interruptedDumpLeavesNothing() async throws {
        try await TransferEngine.ours.with { place in
            for index in 0..<40 { try await place.client.put("/big/\(index)", String(repeating: "x", count: 1_000_000)) }
            let path = place.scratch.file("big.jsonl")
            let process = try ChildProcess([quarterdeck, "dump", "-o", path], environment: ["ETCDCTL_ENDPOINTS": place.endpoint], in: place.scratch)
            try await eventually("a beginning") { FileManager.default.fileExists(atPath: path + ".part") || process.status != nil }
            process.signal(SIGINT)
            let status = try await process.exit()
            // It may have been quicker than the signal.
            #expect(status == 130 || status == 0)
            #expect(FileManager.default.fileExists(atPath: path) == (status == 0) && !FileManager.default.fileExists(atPath: path + ".part"))
        }
    }

    @Test func productionHasToBeSaid() async throws {
        try await TransferEngine.ours.with { place in
            let folder = place.scratch.file("config/quarterdeck/clusters")
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            try Data("endpoints: \(place.endpoint)\n".utf8).write(to: URL(fileURLWithPath: folder + "/prod-eu.yaml"))
            let text = "{\"key\":\"/a\",\"value\":\"1\"}"
            let refused = try await place.run("load", "-", "--cluster", "prod-eu", "--yes", input: text)
            #expect(refused.status == 64 && refused.errors.contains("--production"), "\(refused.errors)")
            #expect(try await place.content().isEmpty)
            try await place("load", "-", "--cluster", "prod-eu", "--yes", "--production", input: text)
            #expect(try await place("dump", "--cluster", "prod-eu", "/a").contains("\"value\":\"1\""))
        }
    }
}
