import Base
import Client
import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// A copy is as true and as closed as its source, or the command fails. `COPY_SEEDS=1-20` runs more sources.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct CopyTableTests {}
}

/// One way to copy a cluster, without any flag for safety.
private struct Copier {
    enum Kind {
        /// The script writes keys into the running cluster at `$TO`.
        case keys
        /// The script ends by running a playground with keys, or with a snapshot's history and users.
        case playground, playgroundWithHistory
        /// The script ends by running a member with the source's users. Its revision is raised, or stays.
        case member, memberWithHistory
    }

    var kind: Kind
    var script: String
    /// False: the file does not have the leases' TTLs.
    var knowsTTLs = true

    static let all: [Copier] = [
        Copier(kind: .keys, script: "quarterdeck copy $FROM $TO --from-user root:pw --yes"),
        Copier(kind: .keys, script: "quarterdeck dump $SOURCE | quarterdeck load --endpoints $TO --yes"),
        Copier(kind: .keys, script: dump("f.jsonl") + "quarterdeck load f.jsonl --endpoints $TO --yes"),
        Copier(kind: .keys, script: dump("f.yaml") + "quarterdeck load f.yaml --endpoints $TO --yes"),
        Copier(kind: .keys, script: dump("f/") + "quarterdeck load f --endpoints $TO --yes"),
        Copier(
            kind: .keys,
            script: "quarterdeck dump $SOURCE --filter '!/pad/' -o f.sh; ETCDCTL_ENDPOINTS=$TO sh -e f.sh"),
        Copier(
            kind: .keys,
            script: "etcdctl $SOURCE get / --prefix -w json | quarterdeck load --endpoints $TO --yes",
            knowsTTLs: false),
        Copier(kind: .playground, script: playground + "$FROM --from-user root:pw"),
        Copier(kind: .playground, script: dump("f.jsonl") + playground + "f.jsonl"),
        Copier(kind: .playgroundWithHistory, script: save + playground + "f.db"),
        Copier(kind: .playgroundWithHistory, script: backup + "--output f.db; " + playground + "f.db"),
        Copier(kind: .member, script: save + "quarterdeck snapshot restore f.db --data-dir d; " + serve),
        Copier(kind: .member, script: backup + "--data-dir d; " + serve),
        Copier(
            kind: .member,
            script: "quarterdeck backup now $SOURCE --to b; quarterdeck backup restore --from b --data-dir d; "
                + serve),
        Copier(
            kind: .member,
            script: save + """
                printf 'name: a\\nmembers: 1\\nbase-port: %s\\nsnapshot: f.db\\n' $PORT >a.yaml
                echo 'users: {root: {password-command: echo pw}}' >>a.yaml
                quarterdeck apply a.yaml --yes
                trap 'quarterdeck apply a.yaml --delete --yes; exit' TERM
                echo ready; sleep 600 & wait
                """),
        Copier(kind: .memberWithHistory, script: save + "quarterdeck utl snapshot restore f.db --data-dir d; " + serve),
        Copier(
            kind: .memberWithHistory,
            script: save + "quarterdeck snapshot restore f.db --data-dir d --bump-revision 0; " + serve),
    ]

    private static func dump(_ file: String) -> String { "quarterdeck dump $SOURCE -o \(file); " }
    private static let save = "quarterdeck snapshot save f.db $SOURCE; "
    private static let backup = "quarterdeck backup restore --from ../running "
    private static let playground = "exec quarterdeck playground --nodes 1 --base-port $PORT --from "
    private static let serve = """
        echo ready; exec quarterdeck serve --data-dir d --listen-peer-urls http://127.0.0.1:$((PORT + 1)) \
        --listen-client-urls http://127.0.0.1:$PORT --advertise-client-urls http://127.0.0.1:$PORT
        """
}

/// A generated cluster with users, and the truth about it.
private final class Source: Sendable {
    let endpoint: String
    let scratch: Scratch
    let client: EtcdClient

    init(_ endpoint: String, _ scratch: Scratch) async throws {
        (self.endpoint, self.scratch) = (endpoint, scratch)
        client = try Self.client(endpoint, user: "root")
        for user in ["root", "former"] { try await addUser(user) }
    }

    static func client(_ endpoint: String, user: String?) throws -> EtcdClient {
        var configuration = ClientConfiguration(endpoints: [try Endpoint(endpoint)])
        (configuration.user, configuration.password) = (user, user.map { _ in "pw" })
        configuration.requestTimeout = .seconds(60)
        return try EtcdClient(configuration: configuration)
    }

    func addUser(_ name: String) async throws {
        try await client.addUser(name, password: "pw")
        try await client.grantRole("root", to: name)
    }

    /// The two balances are on the first and on the last page of a dump.
    func fill(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        try await move(Int.random(in: 0...100, using: &random))
        for start in stride(from: 0, to: 1_500, by: 100) {
            let puts = (start..<start + 100).map { Transaction.Operation.put(PutCommand("/pad/\($0)", "x")) }
            _ = try await client.txn(Transaction(then: puts))
        }
        var leases: [LeaseID] = [.none]
        for _ in 0..<3 {
            leases.append(try await client.grantLease(ttlSeconds: .random(in: 3_000...9_000, using: &random)).id)
        }
        for number in 0..<12 {
            let name = ["/app/", "/locks/job/", "/-", "/\u{1}'"].randomElement(using: &random)! + "\(number)"
            let value = ["", "-v", "two\nlines", "it's"].randomElement(using: &random)! + "\(random.next())"
            try await client.put(name, value, lease: leases[number % leases.count])
        }
    }

    func move(_ amount: Int) async throws {
        _ = try await client.txn(
            Transaction(then: [.put(PutCommand("/a", "\(amount)")), .put(PutCommand("/z", "\(100 - amount)"))]))
    }

    /// Runs the script in a folder of its own, until it ends or says that its cluster is there.
    func start(_ script: String, to target: String = "", port: Int = 0) async throws -> (ChildProcess, folder: String) {
        let folder = scratch.file(UUID().uuidString)
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        var environment = try scratch.scriptEnvironment()
        environment["SOURCE"] = "--endpoints \(endpoint) --user root:pw --command-timeout 60s --dial-timeout 60s"
        (environment["FROM"], environment["TO"], environment["PORT"]) = (endpoint, target, "\(port)")
        let process = try ChildProcess(
            ["bash", "-eo", "pipefail", "-c", "umask 022; " + script], environment: environment, directory: folder,
            in: scratch)
        try await eventually("\(script): \(process.errors)", seconds: 240) {
            process.status != nil || process.output.contains(#/(?m)^(ready|\{"endpoints.*)\n/#)
        }
        return (process, folder)
    }
}

/// Each key's value, and the TTL of its lease. 0: it is permanent.
private func content(_ client: EtcdClient, knowsTTLs: Bool = true) async throws -> [String: String] {
    var found: [String: String] = [:]
    for pair in try await client.range(RangeQuery(.prefix(Key("/")))).kvs {
        let seconds = pair.lease == .none ? 0 : knowsTTLs ? try await client.lease(pair.lease).grantedSeconds : 60
        found[pair.keyText] = "\(pair.valueText), \(seconds) s"
    }
    return found
}

extension Integration.CopyTableTests {
    private static var sources: [(engine: String, seed: UInt64)] {
        let bounds = (ProcessInfo.processInfo.environment["COPY_SEEDS"] ?? "1-3").split(separator: "-")
        let seeds = Cases.all(UInt64(bounds[0])!...UInt64(bounds.last!)!, inCI: 1...1)
        return seeds.map { (["own", "etcd", "etcd 3.4"][Int($0 % 3)], $0) }
    }

    private func withSource(_ engine: String, _ body: (Source) async throws -> Void) async throws {
        func run(_ endpoint: String, _ scratch: Scratch) async throws {
            let source = try await Source(endpoint, scratch)
            try await body(source)
            await source.client.close()
        }
        let cheap = ["--bcrypt-cost", "4"]
        if engine == "own" { return try await withServers(extra: cheap) { try await run($0.endpoints[0], $0.scratch) } }
        try await withRealEtcd(engine == "etcd" ? .v3_5 : .v3_4, extra: cheap, run)
    }

    /// - Parameter check: gets the copy's endpoint. It is not called if the command fails.
    /// - Returns: the errors of a command that has failed.
    private func copy(
        _ source: Source, by copier: Copier, into target: ServeCluster,
        _ check: (_ endpoint: String, _ errors: String, _ folder: String) async throws -> Void
    ) async throws -> String? {
        let port = try TestPorts.base(1)
        try await target.client.delete(DeleteCommand(.prefix(Key("/"))))
        for lease in try await target.client.leases() { _ = try? await target.client.revokeLease(lease) }
        let (process, folder) = try await source.start(copier.script, to: target.endpoints[0], port: port)
        guard process.status == (copier.kind == .keys ? 0 : nil) else { return process.errors }
        let endpoint = copier.kind == .keys ? target.endpoints[0] : "127.0.0.1:\(port)"
        defer { process.signal(SIGTERM) }
        try await check(endpoint, process.errors, folder)
        process.signal(SIGTERM)
        _ = try await process.exit(seconds: 120)
        return nil
    }

    @Test(arguments: sources) func everyCopyIsAsTrueAndAsClosedAsItsSource(engine: String, seed: UInt64) async throws {
        try await withSource(engine) { source in
            // The accounts change after the first full backup, and the keys after the accounts.
            let backup = try source.scratch.startQuarterdeck(
                ["backup", "run", "--to", "running", "--delta-every", "1s", "--endpoints", source.endpoint]
                    + ["--user", "root:pw", "--command-timeout", "60s"])
            defer { backup.signal(SIGTERM) }
            try await eventually("a full backup: \(backup.errors)", seconds: 120) { backup.errors.contains(": proven") }
            try await source.client.enableAuth()
            try await source.client.deleteUser("former")
            try await source.addUser("newcomer")
            try await source.fill(seed: seed)
            let revision = try await source.client.put("/last", "secret").header.revision
            try await eventually("the backup of the last revision: \(backup.errors)", seconds: 120) {
                let restore = ["backup", "restore", "--from", "running", "--replace", "--output", "probe.db"]
                return try await source.scratch.runQuarterdeck(restore).1.output.contains("revision \(revision) ")
            }
            try await withServers { target in
                for copier in Copier.all {
                    let failure = try await copy(source, by: copier, into: target) { endpoint, errors, folder in
                        try await expectTrue(endpoint, copier, source, at: revision, errors: errors)
                        try await expectClosed(endpoint, copier, source, folder: folder)
                    }
                    #expect(failure == nil, "\(copier.script)")
                }
            }
        }
    }

    private func expectTrue(
        _ endpoint: String, _ copier: Copier, _ source: Source, at revision: Revision, errors: String
    ) async throws {
        let note = Comment(rawValue: copier.script)
        let hasUsers = ![.keys, .playground].contains(copier.kind)
        let client = try Source.client(endpoint, user: hasUsers ? "newcomer" : nil)
        let wanted = try await content(source.client, knowsTTLs: copier.knowsTTLs)
            .filter { !copier.script.contains("--filter") || !$0.key.hasPrefix("/pad/") }
        let found = try await content(client)
        #expect(found.filter { wanted[$0.key] != $0.value } == [:] && found.count == wanted.count, note)
        if !hasUsers, !copier.script.contains("f.sh") { #expect(errors.contains("9 keys with a lease will"), note) }
        if hasUsers {
            let now = try await client.range(RangeQuery(.single(Key("/a")))).header.revision
            let past = try? await client.range(RangeQuery(.single(Key("/last")), revision: Revision(2)))
            let isRaised = copier.kind == .member
            #expect(isRaised ? now.rawValue >= revision.rawValue + 1_000_000_000 : now == revision, note)
            #expect((past == nil) == isRaised, note)
        }
        await client.close()
    }

    private func expectClosed(_ endpoint: String, _ copier: Copier, _ source: Source, folder: String) async throws {
        let note = Comment(rawValue: copier.script)
        for name in try FileManager.default.contentsOfDirectory(atPath: folder) where name != "a.yaml" {
            let mode = try FileManager.default.attributesOfItem(atPath: folder + "/" + name)[.posixPermissions] as? Int
            #expect((mode ?? 0o777) & 0o077 == 0, "\(name) of \(copier.script)")
        }
        guard copier.kind != .keys else { return }
        // A connection from another address stands for another user: the playground can vouch for neither.
        func answer(_ flags: String...) async throws -> String {
            let curl = try ChildProcess(["curl", "-s", "http://\(endpoint)/version"] + flags, in: source.scratch)
            _ = try await curl.exit()
            return curl.output
        }
        #expect(try await answer().contains("etcdserver"), note)
        #expect(try await !answer("-H", "Origin: https://example.org").contains("etcdserver"), note)
        if [.playground, .playgroundWithHistory].contains(copier.kind) {
            #expect(try await answer("--interface", "127.0.0.2") == "", note)
        }
        guard copier.kind != .playground else { return }
        for user in [nil, "former"] {
            let client = try Source.client(endpoint, user: user)
            let refusal = await #expect(throws: EtcdError.self, note) { try await client.get("/last") }
            #expect(refusal?.isService(user == nil ? .userEmpty : .authFailed) == true, note)
            await client.close()
        }
    }

    @Test(arguments: sources) func aCopyHasOneRevisionOrFails(engine: String, seed: UInt64) async throws {
        try await withSource(engine) { source in
            try await source.client.enableAuth()
            try await source.fill(seed: seed)
            let churn = Task {
                for amount in 1... {
                    try await source.move(amount)
                    try await source.client.compact(source.client.put("/now", "x").header.revision)
                }
            }
            defer { churn.cancel() }
            try await withServers { target in
                for copier in Copier.all where [.keys, .playground].contains(copier.kind) {
                    let failure = try await copy(source, by: copier, into: target) { endpoint, _, _ in
                        let client = try Source.client(endpoint, user: nil)
                        let balances = [try await client.get("/a"), try await client.get("/z")]
                        #expect(
                            balances.compactMap { Int($0?.valueText ?? "") }.reduce(0, +) == 100, "\(copier.script)")
                        await client.close()
                    }
                    guard let failure else { continue }
                    #expect(failure.contains("compacted revision"), "\(copier.script): \(failure)")
                    #expect(try await content(target.client).isEmpty, "\(copier.script)")
                }
            }
        }
    }

    @Test func aLiveKeyKeepsItsLeaseUnlessTheDumpHasItPermanent() async throws {
        try await withServers { cluster in
            let live = try await cluster.client.grantLease(ttlSeconds: 600).id
            let dump = #"{"key":"/k","value":"old","revision":2"#
            let files: [(text: String, flags: [String], lease: LeaseID)] = [
                ("/k: old", [], live), (dump + #","lease":"7b","lease_ttl":5}"#, [], live), (dump + "}", [], .none),
                (dump + #","lease":"7b"}"#, ["--no-leases"], .none),
            ]
            for (text, flags, lease) in files {
                try await cluster.client.put("/k", "new", lease: live)
                let (_, load) = try await cluster.scratch.runQuarterdeck(
                    ["load", "--yes", "--json", "--endpoints", cluster.endpoints[0]] + flags, input: text)
                let key = try await cluster.client.get("/k")
                #expect(key?.valueText == "old" && key?.lease == lease, "\(text): \(load.errors)")
                #expect(try JSON(load.output)[lease == .none ? "madePermanent" : "expiring"].number == 1)
            }
        }
    }

    @Test func aLeaseThatExpiresDuringALoadIsGrantedAgain() async throws {
        try await withServers { cluster in
            let lines = (0..<129).map { #"{"key":"/k\#($0)","value":"v","lease":"7b","lease_ttl":600}"# }
            // The second transaction follows after five seconds.
            let load = try cluster.scratch.startQuarterdeck(
                ["load", "--yes", "--rate", "25", "--endpoints", cluster.endpoints[0]],
                input: lines.joined(separator: "\n"))
            try await eventually("the first keys: \(load.errors)") { try await cluster.client.get("/k0") != nil }
            try await cluster.client.revokeLease(LeaseID(0x7b))
            #expect(try await load.exit(seconds: 120) == 0, "\(load.errors)")
        }
    }

    @Test func aMemberThatIsCutOffGivesNoSnapshot() async throws {
        try await withServers(3) { cluster in
            for node in cluster.nodes.dropFirst() { try await node.kill() }
            let save = ["snapshot", "save", "f.db", "--endpoints", cluster.endpoints[0], "--command-timeout", "1s"]
            let (status, process) = try await cluster.scratch.runQuarterdeck(save)
            #expect(status == 1 && process.errors.contains("snapshot rescue"), "\(process.errors)")
            #expect(access(cluster.scratch.file("f.db"), F_OK) != 0)
        }
    }
}
