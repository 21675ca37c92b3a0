import Client
import Foundation
import QuarterdeckTestCertificates
import QuarterdeckTestSupport
import Testing
@testable import QuarterdeckBackup
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckTestProgram

extension Integration {
    /// The alert rules and the dashboard of `packaging/prometheus`, in a running Prometheus.
    @Suite(.serialized, .enabled(if: Prometheus.isWanted, Prometheus.advice)) struct PrometheusTests {}
}

/// Debian's Prometheus, on a port of its own.
private struct Prometheus {
    static let files = EtcdTools.root + "/packaging/prometheus/"
    private static let directory =
        ProcessInfo.processInfo.environment["QUARTERDECK_PROMETHEUS_DIR"].flatMap { $0.isEmpty ? nil : $0 } ?? EtcdTools.root + "/.tools/prometheus/usr/bin"
    private static let isThere = FileManager.default.isExecutableFile(atPath: directory + "/prometheus")
    /// Where the absence would hide a failure, the tests run, and fail.
    static let isWanted = isThere || ProcessInfo.processInfo.environment["CI"].map { !$0.isEmpty } ?? false
    static let advice: Comment = "no Prometheus found: Tests/run --all installs it, or set QUARTERDECK_PROMETHEUS_DIR"

    static func path(_ name: String) throws -> String {
        guard isThere else { throw Late(description: "\(advice)") }
        return directory + "/" + name
    }

    struct Series {
        var labels: [String: String]
        var value: Double
    }

    let process: ChildProcess
    private let url: String
    private let scratch: Scratch

    /// - Parameter configuration: YAML.
    init(_ configuration: String, in scratch: Scratch) throws {
        let port = try TestPorts.free()[0], file = scratch.file("prometheus.yaml")
        try configuration.write(toFile: file, atomically: true, encoding: .utf8)
        process = try ChildProcess(
            [Prometheus.path("prometheus"), "--config.file", file, "--storage.tsdb.path", scratch.file("series"), "--web.listen-address", "127.0.0.1:\(port)"], in: scratch)
        (url, self.scratch) = ("http://127.0.0.1:\(port)/api/v1/query", scratch)
    }

    /// nil: it does not answer yet.
    func ask(_ query: String) async throws -> [Series]? {
        let curl = try ChildProcess(["curl", "-sSG", "--max-time", "20", url, "--data-urlencode", "query=\(query)"], in: scratch)
        // It refuses with plain text while it starts.
        guard try await curl.exit() == 0, let answer = try? JSON(curl.output) else { return nil }
        guard answer["status"].text == "success" else { throw Late(description: "\(query): \(curl.output)") }
        let result = answer["data"]["result"]
        return (0..<result.count).map { index in
            let series = result[index]
            return Series(labels: series["metric"].value as? [String: String] ?? [:], value: series["value"][1].text.flatMap { Double($0) } ?? .nan)
        }
    }
}

extension Integration.PrometheusTests {
    @Test func rulesFireAsTheyShould() async throws {
        let scratch = try Scratch()
        for arguments in [["check", "rules", Prometheus.files + "rules.yaml"], ["test", "rules", EtcdTools.root + "/Tests/Fixtures/Prometheus/rules-test.yaml"]] {
            let promtool = try ChildProcess([Prometheus.path("promtool")] + arguments, in: scratch)
            #expect(try await promtool.exit() == 0, "\(promtool.output)\(promtool.errors)")
        }
    }

    /// The console and Prometheus know the same alerts, and wait equally long.
    @Test func everyAlertHasARule() throws {
        let text = try String(contentsOfFile: Prometheus.files + "rules.yaml", encoding: .utf8)
        let rules = text.split(separator: "- alert: ").dropFirst().map { part in
            (name: String(part.prefix { $0 != "\n" }), minutes: part.firstMatch(of: /\n +for: (\d+)m/).flatMap { Int64($0.1) } ?? 0)
        }
        #expect(Set(Alert.Rule.allCases.map(\.rawValue)).subtracting(rules.map(\.name)) == [])
        let kinds: [Problem.Kind] = [
            .noQuorum, .noLeader, .noSpace, .down(1), .unseen, .nearlyFull(1), .behind(1), .versions, .badRelease, .clocks, .neverCompacted, .notStarted(1),
        ]
        for kind in kinds {
            let minutes = rules.filter { $0.name == kind.rule?.rawValue }.map(\.minutes)
            #expect(minutes == [kind.alertDelay.milliseconds / 60_000], "\(kind)")
        }
    }

    /// Minutes become quarters of a second, and three seconds at least: an election is not an alert.
    private static func hastened(_ rules: String) -> String {
        let seconds = ["m": 60.0, "h": 3_600, "d": 86_400]
        return rules.replacing(/for: (\d+)([mhd])/) { "for: \(Int(max(3_000, Double($0.1)! * seconds[String($0.2)]! * 1_000 / 240)))ms" }
            .replacing(/\[(\d+)([mhd])\]/) { "[\(Int(Double($0.1)! * seconds[String($0.2)]! * 1_000 / 30))ms]" }
    }

    @Test func aMemberThatStopsRaisesOneAlert() async throws {
        try await withServers(3) { cluster in
            let scratch = try Scratch()
            let leader = try await cluster.waitForLeader()
            // The dashboard also shows backups, certificates, keys and leases.
            let board = BackupBoard(
                cluster: try await cluster.client.members().header.clusterID.rawValue, target: "/backups", isRunning: true, folder: scratch.file("state/quarterdeck/backups"))
            board.update { figures in figures.state.full = BackupState.Full(at: Clock.now(), revision: 1, bytes: 100) }
            board.note()
            let authority = try TestAuthority(in: scratch.path), person = try authority.issue("person")
            _ = try await cluster.client.grantLease(ttlSeconds: 600)
            let exporter = try await ListeningCommand(
                ["exporter", "--endpoints", cluster.endpoints.map { "http://\($0)" }.joined(separator: ","), "--count", "app/", "--interval", "1s"]
                    + ["--cacert", authority.file, "--cert", person.certificate, "--key", person.key],
                environment: ["XDG_STATE_HOME": scratch.file("state")], in: scratch)
            let address = String(exporter.url.dropFirst("http://".count))

            let rules = try String(contentsOfFile: Prometheus.files + "rules.yaml", encoding: .utf8)
            try Self.hastened(rules).write(toFile: scratch.file("rules.yaml"), atomically: true, encoding: .utf8)
            // Both, in one job: the exporter must not count as a member.
            let prometheus = try Prometheus(
                """
                global: { scrape_interval: 1s, evaluation_interval: 1s }
                rule_files: [rules.yaml]
                scrape_configs:
                  - { job_name: etcd, static_configs: [{ targets: \(cluster.endpoints + [address]) }] }
                """, in: scratch)
            let writer = Task { [client = cluster.client] in
                for number in 0... {
                    _ = try? await client.put("app/\(number % 50)", "value")
                    try await Task.sleep(for: .milliseconds(20))
                }
            }
            defer { writer.cancel() }
            try await eventually("the first figures\n\(prometheus.process.errors)") { try await prometheus.ask("quarterdeck:exported_target")?.count == 3 }

            let victim = try #require(cluster.nodes.first { $0 !== leader })
            try await victim.kill()
            // The machine of the tests may be slow.
            let firingAlerts = #"ALERTS{alertstate="firing",alertname!~"etcdHigh(Fsync|Commit)Durations|.*Slow.*"}"#
            var firing: [Prometheus.Series] = []
            try await eventually("an alert\n\(prometheus.process.errors)", seconds: 60) {
                firing = try await prometheus.ask(firingAlerts) ?? []
                return !firing.isEmpty
            }
            #expect(firing.map { $0.labels["alertname"] } == ["etcdMembersDown"] && firing.first?.labels["subject"] == victim.name, "\(firing)")

            let dashboard = try JSON(String(contentsOfFile: Prometheus.files + "dashboard.json", encoding: .utf8))
            let panels = dashboard["panels"]
            #expect(panels.count > 10)
            for panel in 0..<panels.count {
                for target in 0..<panels[panel]["targets"].count {
                    let query = try #require(panels[panel]["targets"][target]["expr"].text)
                    let actual = query.replacing("$exporter", with: address).replacing("$__rate_interval", with: "15s")
                    try await eventually("data for \(panels[panel]["title"].text ?? "?"): \(actual)") { try await prometheus.ask(actual)?.isEmpty == false }
                    guard panels[panel]["title"].text == "Share of the quota" else { continue }
                    let belowFile = "\(actual) < max(etcd_mvcc_db_total_size_in_bytes{member!=\"\"} / etcd_server_quota_backend_bytes)"
                    try await eventually("free pages do not count: \(belowFile)") { try await prometheus.ask(belowFile)?.isEmpty == false }
                }
            }
        }
    }
}
