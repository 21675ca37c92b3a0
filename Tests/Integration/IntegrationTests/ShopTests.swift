import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// The sample shop, judged by its keys and by the output of `quarterdeck clients`.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct ShopTests {}
}

private let services = ["catalog", "checkout", "mailer", "scheduler-1", "scheduler-2"]
private let rateKey = "/shop/config/prod/checkout/rate"

/// A playground without a terminal.
private struct Playground {
    struct Program: Decodable {
        var name: String
        var process: Int32?
        var present: Bool
        var troubles: [Trouble]
    }

    struct Trouble: Decodable { var kind: String }
    private struct Ready: Decodable { var environment: [String: String] }
    private struct Listing: Decodable { var programs: [Program] }

    let scratch: Scratch
    let process: ChildProcess
    let client: EtcdClient
    private let variables: [String: String]

    init(_ flags: [String], port: Int? = nil, in scratch: Scratch) async throws {
        let port = try port ?? TestPorts.base(3)
        let process = try scratch.startQuarterdeck(["playground", "--base-port", "\(port)"] + flags)
        try await eventually("the first line: \(process.errors)", seconds: 90) { process.output.contains("\n") }
        variables = try JSONDecoder().decode(Ready.self, from: Data(process.output.prefix { $0 != "\n" }.utf8))
            .environment
        var configuration = try ClientConfiguration(variables["ETCDCTL_ENDPOINTS"] ?? "")
        (configuration.user, configuration.password) = (variables["ETCDCTL_USER"], variables["ETCDCTL_PASSWORD"])
        if let authority = variables["ETCDCTL_CACERT"] {
            configuration.tls = .init(
                caFile: authority, certificateFile: variables["ETCDCTL_CERT"], keyFile: variables["ETCDCTL_KEY"])
        }
        configuration.requestTimeout = .seconds(30)
        client = try EtcdClient(configuration: configuration)
        (self.scratch, self.process) = (scratch, process)
    }

    @discardableResult
    func run(_ arguments: String...) async throws -> String {
        let environment = try scratch.scriptEnvironment().merging(variables) { $1 }
        let command = try ChildProcess([quarterdeck] + arguments, environment: environment, in: scratch)
        #expect(try await command.exit(seconds: 90) == 0, "\(arguments): \(command.errors)")
        return command.output
    }

    func programs() async throws -> [Program] {
        let listing = try JSONDecoder().decode(Listing.self, from: Data(try await run("clients", "--json").utf8))
        return listing.programs.filter { services.contains($0.name) }
    }

    func keys(_ prefix: String) async throws -> [KeyValue] {
        try await client.range(RangeQuery(.prefix(Key(prefix)))).kvs
    }

    func registered() async throws -> [String] {
        try await keys("/shop/services/").map { String($0.keyText.split(separator: "/")[2]) }
    }

    /// The number of the newest order.
    func lastOrder() async throws -> Int {
        try await keys("/shop/orders/").compactMap { Int($0.keyText.suffix(8)) }.max() ?? 0
    }

    func awaitOrders(_ count: Int) async throws {
        let before = try await lastOrder()
        try await eventually("\(count) more orders", seconds: 60) { try await lastOrder() >= before + count }
    }

    /// Returns the scheduler that has written the next report.
    @discardableResult
    func awaitReport() async throws -> String {
        let before = try await client.range(RangeQuery(.single(Key(rateKey)))).header.revision
        var report: KeyValue?
        try await eventually("a report", seconds: 60) {
            report = try await keys("/shop/report/").first { $0.modRevision > before }
            return report != nil
        }
        return try #require(services.first { report?.valueText.contains($0) == true })
    }

    func end() async throws {
        await client.close()
        process.signal(SIGTERM)
        _ = try await process.exit()
    }
}

private func hasEnded(_ process: Int32) -> Bool {
    (try? String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8))?.contains(") Z") ?? true
}

extension Integration.ShopTests {
    @Test(arguments: ["embedded", "process", "etcd"], [[], ["--tls", "--auth"]])
    func theShopRunsAndOutlivesItsNodes(engine: String, guards: [String]) async throws {
        let shop = try await Playground(["--sample", "--engine", engine] + guards, in: Scratch())
        #expect(try await shop.registered() == services)
        let folders = try await shop.keys("/shop/config/").map { $0.keyText.split(separator: "/")[2...3] }
        #expect(Set(folders).count == 2 * 12)
        for fault in ["kill leader", "kill all"] {
            try await shop.run("fault", fault)
            if fault == "kill leader" { try await shop.awaitOrders(5) }
            try await shop.run("fault", "heal all")
            try await shop.awaitOrders(5)
            try await shop.awaitReport()
        }
        // The mailer's entry may be lost by its bug.
        try await eventually("the entries") {
            try await Set(shop.registered() + ["mailer"]).sorted() == services
        }
        for name in services { try await shop.run("fault", "delay client \(name) 1ms") }
        try await shop.end()
    }

    @Test func onlyTheMailerDoesNotRecoverFromACut() async throws {
        let shop = try await Playground(["--sample"], in: Scratch())
        let leader = try await shop.awaitReport()
        try await shop.run("fault", "cut client \(leader)")
        try await eventually("the other scheduler", seconds: 60) { try await shop.awaitReport() != leader }
        for name in services where name != leader { try await shop.run("fault", "cut client \(name)") }
        try await eventually("the end of all entries", seconds: 60) { try await shop.registered().isEmpty }
        try await shop.run("fault", "heal all")
        try await shop.awaitOrders(5)
        try await shop.awaitReport()
        var troubles: [String] = []
        try await eventually("the mailer's trouble alone, but \(troubles)", seconds: 60) {
            troubles = try await shop.programs().flatMap { program in
                program.troubles.map { "\(program.name) \($0.kind)" }
            }
            return try await shop.registered() == services.filter { $0 != "mailer" }
                && troubles == ["mailer lost-lease"]
        }
        try await shop.end()
    }

    @Test func theRateFollowsItsKeyWithinLimits() async throws {
        let shop = try await Playground(["--sample"], in: Scratch())
        func expectSilence(after rates: [String]) async throws {
            for rate in rates { try await shop.client.put(rateKey, rate) }
            try await shop.awaitReport()
            try await shop.awaitReport()
            let before = try await shop.lastOrder()
            try await shop.awaitReport()
            #expect(try await shop.lastOrder() == before, "\(rates)")
        }
        try await expectSilence(after: ["0\n"])
        try await expectSilence(after: ["fast", "", "-5", "nan", "1 2", "\u{0}", "1e-300"])
        for huge in ["inf", "99999999999999999999999"] {
            let start = ContinuousClock.now
            let before = try await shop.lastOrder()
            try await shop.client.put(rateKey, huge)
            try await shop.awaitOrders(400)
            let count = try await shop.lastOrder() - before
            #expect(Double(count) <= 200 * ((ContinuousClock.now - start) / .seconds(1)) + 60)
        }
        try await expectSilence(after: ["0"])
        _ = try await shop.client.delete(rateKey)
        try await shop.awaitOrders(5)
        try await shop.end()
    }

    @Test func ordersLeasesAndHistoryAreBounded() async throws {
        let shop = try await Playground(["--sample"], in: Scratch())
        let mine = try await shop.client.put("/shop/orders/mine", "kept").header.revision
        try await shop.client.put("/shop/config/prod/scheduler/keep_revisions", "100")
        try await shop.client.put(rateKey, "100")
        try await shop.awaitOrders(300)
        try await eventually("a compaction") {
            do { _ = try await shop.client.range(RangeQuery(.single(Key(rateKey)), revision: mine)) } catch {
                return (error as? EtcdError)?.isService(.compacted) == true
            }
            return false
        }
        try await shop.client.put(rateKey, "0")
        try await eventually("the end of all orders and their leases", seconds: 90) {
            try await Task.sleep(for: .milliseconds(200))
            let leases = try await shop.client.leases().count
            return try await shop.keys("/shop/orders/").map(\.valueText) == ["kept"] && leases <= services.count + 2
        }
        try await shop.end()
    }

    @Test func theKeysAndEditsOfAKeptDirectoryStay() async throws {
        let (scratch, port) = (try Scratch(), try TestPorts.base(3))
        let flags = ["--data-dir", scratch.file("kept")]
        let empty = try await Playground(flags, port: port, in: scratch)
        #expect(try await empty.keys("/").isEmpty)
        for key in ["config/prod/cart/replicas", "orders/1", "services/checkout", "election/1", "report"] {
            try await empty.client.put("/shop/" + key, "mine")
        }
        let mine = try await empty.keys("/")
        try await empty.end()

        let first = try await Playground(flags + ["--sample"], port: port, in: scratch)
        try await first.client.put(rateKey, "25")
        _ = try await first.client.delete(DeleteCommand(.prefix(Key("/shop/config/staging/"))))
        let lasting = try await first.keys("/").filter { $0.lease == .none }
        #expect(Set(lasting).isSuperset(of: mine))
        try await first.end()

        let second = try await Playground(flags + ["--sample"], port: port, in: scratch)
        try await second.awaitReport()
        #expect(try await second.keys("/").filter { $0.lease == .none } == lasting)
        try await second.end()
    }

    @Test func theShopBeginsAnewOnEarlierData() async throws {
        let shop = try await Playground(["--sample"], in: Scratch())
        for phrase in ["reset data", "restore snapshot"] {
            try await shop.client.put(rateKey, "0")
            try await shop.run("fault", phrase)
            try await eventually("all entries after \(phrase)", seconds: 60) {
                (try? await shop.registered()) == services
            }
            try await shop.awaitOrders(5)
        }
        try await shop.end()
    }

    @Test func aCleanStopLeavesNoLease() async throws {
        let (scratch, port) = (try Scratch(), try TestPorts.base(3))
        let flags = ["--data-dir", scratch.file("kept")]
        let shop = try await Playground(flags + ["--sample"], port: port, in: scratch)
        try await shop.awaitOrders(5)
        // No grant may be in flight at the stop.
        try await shop.client.put(rateKey, "0")
        try await shop.awaitReport()
        try await shop.end()
        let later = try await Playground(flags, port: port, in: scratch)
        #expect(try await later.client.leases().isEmpty)
        try await later.end()
    }

    @Test func aCommandFindsTheShopRunning() async throws {
        let script =
            "etcdctl get /shop/services/ --prefix --keys-only | grep -c /; quarterdeck fault reset client mailer"
        let flags = ["playground", "--sample", "--base-port", "\(try TestPorts.base(3))"]
        let (status, process) = try await Scratch().runQuarterdeck(flags + ["--", "sh", "-ec", script])
        #expect(status == 0 && process.output.hasPrefix("5\n") && process.errors.isEmpty, "\(process.errors)")
    }

    @Test func theServicesEndWithAKilledPlayground() async throws {
        let shop = try await Playground(["--sample"], in: Scratch())
        let processes = try await shop.programs().compactMap(\.process)
        #expect(Set(processes).count == services.count && !processes.contains(where: hasEnded))
        await shop.client.close()
        try await shop.process.killNow()
        try await eventually("the end of the services") { processes.allSatisfy(hasEnded) }
    }

    @Test func aNewcomerFollowsTheScreenToTheBug() async throws {
        let console = try PlaygroundConsole(nodes: 3)
        let terminal = console.terminal
        try terminal.wait(for: "start a sample shop")
        terminal.send("Z")
        try terminal.wait(for: "the shop runs", seconds: 60)
        terminal.send("2")
        try terminal.wait("the rate, selected") { $0.isSelected("rate") }
        terminal.send("#")
        try terminal.wait(for: "5 programs make", seconds: 60)
        // Only a lease that was renewed counts as lost. The mailer is selected, so these are its calls.
        try terminal.wait(for: "keep-alive", seconds: 60)
        let tip = try #require(terminal.screen.line(with: "To reveal it")?.firstMatch(of: #/ (:.*\S)/#)?.1)
        terminal.send(tip + "\r")
        try terminal.wait(for: "mailer lost its lease (TTL 5 s) and did not get a new one", seconds: 60)
        terminal.send("Z")
        try terminal.wait(for: "No program talks to the cluster now", seconds: 60)
        terminal.send("Z")
        try terminal.wait(for: "5 programs make", seconds: 60)
        terminal.signal(SIGTERM)
        try console.expectEnd(status: 143)
    }

    @Test func aBareStartKeepsTheShopOutOfTheUsersDirectory() async throws {
        let scratch = try Scratch()
        let variables = ["QUARTERDECK_DATA_DIR": scratch.file("kept")]
        let console = try PlaygroundConsole(nodes: 1, environment: variables, isBare: true)
        try console.terminal.wait("a healthy node without keys", seconds: 60) {
            $0.text.contains("Healthy") && $0.text.contains("No keys yet.")
        }
        #expect(console.terminal.screen.text.contains("Z start a sample shop"))
        console.terminal.signal(SIGTERM)
        try console.expectEnd(status: 143)
    }

    @Test func theShopLivesThroughASlowElection() async throws {
        let console: PlaygroundConsole = try PlaygroundConsole(nodes: 3, isBare: true)
        let terminal: PseudoTerminal = console.terminal
        let client: EtcdClient = try EtcdClient(
            configuration: ClientConfiguration(console.endpoints.joined(separator: ",")))
        // A linearizable read would wait for the slow nodes.
        func keys(_ prefix: String) async throws -> [KeyValue] {
            try await client.range(RangeQuery(.prefix(Key(prefix)), isSerializable: true)).kvs
        }
        func awaitOrders(_ count: Int) async throws {
            let known: Set<String> = Set(try await keys("/shop/orders/").map(\.keyText))
            try await eventually("\(count) more orders", seconds: 180, every: .milliseconds(100)) {
                // The console must not block on its output.
                terminal.waitForSilence(milliseconds: 0)
                return try await keys("/shop/orders/").count { !known.contains($0.keyText) } >= count
            }
        }
        /// The entries of the services, and the key of the leading scheduler.
        func claims() async throws -> [KeyValue] {
            let leader: KeyValue? = try await keys("/shop/election/").min { $0.createRevision < $1.createRevision }
            return try await keys("/shop/services/") + [leader].compactMap(\.self)
        }
        // After a second election at the start, its steps take the place of the events.
        try terminal.wait("the shop", seconds: 60) { $0.text.contains(#/the sample shop runs|Z stop the sample shop/#) }
        try await eventually("five entries and a leader") { try await claims().count == services.count + 1 }
        try await awaitOrders(6)
        let before: [KeyValue] = try await claims()
        terminal.send("S")
        try terminal.wait(for: "SLOW", seconds: 60)
        try await awaitOrders(2)
        terminal.send("K")
        try terminal.wait(for: "1 fault", seconds: 60)
        // These take longer than a lease of 5 s in real time.
        try await awaitOrders(4)
        terminal.send("H")
        try terminal.wait("normal speed", seconds: 60) { !$0.text.contains("SLOW") }
        try await awaitOrders(12)
        #expect(try await claims() == before)
        terminal.send("#")
        var rows: [Substring] = []
        let names = ["mailer", "checkout", "catalog", "scheduler-1", "scheduler-2"]
        // The titles of the columns may arrive before the rows.
        try terminal.wait("a row for each service", seconds: 60) { screen in
            let lines: [Substring] = screen.text.split(separator: "\n")
            rows = names.compactMap { name in
                lines.first { $0.dropFirst(2).hasPrefix(name + " ") && $0.contains("   n") }
            }
            return screen.text.contains("CALLS/S") && rows.count == names.count
        }
        // A program with a trouble has a mark behind its name. This test's own client may have one.
        #expect(!rows.contains { $0.contains("!") }, "\(terminal.screen.text)")
        await client.close()
        terminal.signal(SIGTERM)
        try console.expectEnd(status: 143)
    }

    @Test func theShopEndsForTheCourse() async throws {
        let console = try PlaygroundConsole(nodes: 3, isBare: true)
        let terminal = console.terminal
        // After a second election at the start, its steps take the place of the events.
        try terminal.wait("the shop", seconds: 60) { $0.text.contains(#/the sample shop runs|Z stop the sample shop/#) }
        terminal.send("\u{e}y")
        // The page chooses its view before it offers the next one.
        try terminal.wait("the first lesson", seconds: 60) {
            $0.text.contains(#/━ 1/\d+/#) && $0.text.contains("^n next")
        }
        terminal.send("#")
        try terminal.wait(for: "No program talks to the cluster now", seconds: 60)
        terminal.signal(SIGTERM)
        try console.expectEnd(status: 143)
    }
}
