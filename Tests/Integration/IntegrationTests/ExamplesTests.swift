import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// The folder of the built examples. They are a package of their own, which `.ci/release` builds.
private let examples = ProcessInfo.processInfo.environment["QUARTERDECK_EXAMPLES_DIR"]

extension Integration {
    /// Every program in `Examples`, as its first comment says to call it.
    @Suite(.serialized, .enabled(if: examples != nil, "QUARTERDECK_EXAMPLES_DIR is not set")) struct ExamplesTests {
        private func example(_ name: String, _ cluster: ServeCluster, _ arguments: String..., environment: [String: String?] = [:]) throws -> ChildProcess {
            // Lines as they are written, and not when a buffer is full.
            try ChildProcess(
                ["stdbuf", "-oL", "\(examples ?? "")/QuarterdeckExample\(name)", "http://" + cluster.endpoints[0]] + arguments, environment: environment, in: cluster.scratch)
        }

        /// What an example has written at its end.
        private func output(_ process: ChildProcess, _ location: SourceLocation = #_sourceLocation) async throws -> String {
            #expect(try await process.exit() == 0, "\(process.errors)", sourceLocation: location)
            return process.output
        }

        private func wait(for text: String, of process: ChildProcess) async throws {
            try await eventually("\"\(text)\" of the example; it wrote:\n\(process.output)\(process.errors)") { process.output.contains(text) }
        }

        @Test func everyExampleRuns() async throws {
            let names = try FileManager.default.contentsOfDirectory(atPath: EtcdTools.root + "/Examples")
                .filter { $0.hasSuffix(".swift") && $0 != "Package.swift" }
            let own = try String(contentsOfFile: #filePath, encoding: .utf8)
            for name in names { #expect(own.contains("example(\"\(name.dropLast(6))\""), "\(name) is not run here") }
        }

        @Test func keysAndValues() async throws {
            try await withServers { cluster in
                let client = cluster.client
                let counters = try (0..<5).map { _ in try example("Counter", cluster) }
                var counts: [String] = []
                for counter in counters { counts.append(try await output(counter)) }
                #expect(counts.sorted() == ["1\n", "2\n", "3\n", "4\n", "5\n"])
                #expect(try await client.get("visits")?.valueText == "5")

                _ = try await output(example("Queue", cluster, "one", "two", "three"))
                #expect(try await output(example("Queue", cluster)) == "one\ntwo\nthree\n")
                #expect(try await client.range(RangeQuery(.prefix(Key("queue/")), countOnly: true)).count == 0)

                _ = try await client.delete(DeleteCommand(.prefix(Key("receipts/"))))
                for number in 0..<1_200 { try await client.put("many/\(1_000 + number)", "x") }
                let keys = try await output(example("AllKeys", cluster)).split(separator: "\n")
                #expect(keys.count == 1_201 && keys.first == "many/1000" && keys.last == "visits")

                let file = cluster.scratch.file("backup.db")
                _ = try await output(example("Backup", cluster, file))
                let status = try ChildProcess([quarterdeck, "snapshot", "status", file], in: cluster.scratch)
                let revision = try await client.range(RangeQuery(.single(Key("visits")))).header.revision.rawValue
                #expect(try await output(status).contains(", \(revision), "))
            }
        }

        @Test func watches() async throws {
            try await withServers { cluster in
                let client = cluster.client
                try await client.put("config/colour", "green")
                let live = try example("LiveConfiguration", cluster)
                try await wait(for: "config/colour is green\n", of: live)
                try await client.put("config/colour", "blue")
                try await client.delete("config/colour")
                try await wait(for: "config/colour is blue\nconfig/colour is gone\n", of: live)
                try await live.killNow()

                let place = cluster.scratch.file("place")
                var seen = ""
                for order in ["1", "2", "3"] {
                    try await client.put("orders/\(order)", "new")
                    let watch = try example("ResumedWatch", cluster, place)
                    try await wait(for: "put orders/\(order) new\n", of: watch)
                    let next = try await client.get("orders/\(order)")!.modRevision.next.rawValue
                    try await eventually("the place is kept") { (try? String(contentsOfFile: place, encoding: .utf8)) == "\(next)" }
                    try await watch.killNow()
                    seen += watch.output
                }
                let keys = seen.split(separator: "\n").map { (line: Substring) -> Substring in line.split(separator: " ")[2] }
                #expect(keys == ["orders/1", "orders/2", "orders/3"], "each once")
            }
        }

        @Test func leases() async throws {
            try await withServers { cluster in
                let client = cluster.client
                let first = try example("ServiceRegistration", cluster, "a", "10.0.0.7"), second = try example("ServiceRegistration", cluster, "b", "10.0.0.8")
                try await wait(for: "services/web/a is at 10.0.0.7\n", of: first)
                try await wait(for: "services/web/b is at 10.0.0.8\n", of: second)
                try await second.killNow()
                try await wait(for: "services/web/b is gone\n", of: first)
                #expect(try await client.get("services/web/a")?.valueText == "10.0.0.7")
                try await first.killNow()

                let writers = try ["x", "y", "z"].map { try example("LockWithFence", cluster, $0) }
                for writer in writers { #expect(try await output(writer).hasPrefix("written under lock ")) }
                #expect(try await client.get("journal")?.valueText.split(separator: "\n").sorted() == ["x", "y", "z"])

                let leaders = try ["p", "q"].map { try example("LeaderElection", cluster, $0) }
                var reports = ""
                for leader in leaders { reports += try await output(leader) }
                #expect(reports.contains("leads and goes on after 0\n") && reports.contains("leads and goes on after 10\n"), "\(reports)")
                #expect(try await client.get("counted")?.valueText == "20")

                let service = try example("LifecycleService", cluster, "10.0.0.9")
                try await wait(for: "listed\n", of: service)
                #expect(try await client.get("services/api/10.0.0.9")?.valueText == "ready")
                service.signal(SIGTERM)
                #expect(try await output(service) == "listed\nnot listed any more\n")
                // At once, not when its lease would have run out.
                #expect(try await client.get("services/api/10.0.0.9") == nil)
            }
        }

        /// The server stops and comes back, and says that the leases are gone.
        @Test func servicesAndSettingsOutliveAnOutage() async throws {
            try await withServers { cluster in
                let client = cluster.client, node = cluster.nodes[0]
                try await client.put("config/colour", "green")
                let live = try example("LiveConfiguration", cluster), service = try example("ServiceRegistration", cluster, "a", "10.0.0.7")
                try await wait(for: "config/colour is green\n", of: live)
                try await wait(for: "services/web/a is at 10.0.0.7\n", of: service)
                let listed = try #require(try await client.get("services/web/a"))

                let process = try #require(node.process)
                process.signal(SIGTERM)
                _ = try await process.exit()
                try await wait(for: "the settings may be out of date\n", of: live)
                try node.start()
                try await cluster.waitForLeader()
                try await client.revokeLease(listed.lease, options: CallOptions(timeout: .seconds(30)))
                try await eventually("the service is listed again") { try await client.get("services/web/a").map { $0.lease != listed.lease } ?? false }
                try await client.put("config/colour", "blue")
                try await wait(for: "config/colour is blue\n", of: live)
                try await live.killNow()
                try await service.killNow()
            }
        }

        @Test func login() async throws {
            try await withServers { cluster in
                let client = cluster.client
                try await client.put("public/a", "yes")
                try await client.addUser("root", password: "pw")
                try await client.grantRole("root", to: "root")
                try await client.addRole("reader")
                try await client.grantPermission(Permission(.read, .prefix(Key("public/"))), to: "reader")
                try await client.addUser("alice", password: "wonder")
                try await client.grantRole("reader", to: "alice")
                try await client.enableAuth()
                #expect(try await output(example("Login", cluster, "alice", "public/a", environment: ["ETCD_PASSWORD": "wonder"])) == "yes\n")
                #expect(try await output(example("Login", cluster, "alice", "secret", environment: ["ETCD_PASSWORD": "wonder"])) == "alice may not read that\n")
            }
        }
    }
}
