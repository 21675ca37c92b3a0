import Client
import Foundation
import QuarterdeckTestCertificates
import QuarterdeckTestSupport
import Testing
@testable import QuarterdeckBackup
@testable import QuarterdeckModel
@testable import QuarterdeckTestProgram

extension Integration {
    /// `quarterdeck exporter` in front of real clusters.
    @Suite(.serialized) struct ExporterTests {}
}

/// A page as Prometheus demands it, or why it is none: a family's lines together behind its one TYPE, and each series once.
private struct StrictPage {
    var series: [String: Double] = [:]
    var families: [String: String] = [:]

    init(_ text: String) throws {
        func wrong(_ line: Substring, _ why: String) -> Late { Late(description: "\(why): \(line)") }
        guard text.hasSuffix("\n") else { throw Late(description: "the last line does not end") }
        var current = (name: "", type: "")
        for line in text.split(separator: "\n") {
            if let help = line.wholeMatch(of: /# HELP ([a-zA-Z_:][a-zA-Z0-9_:]*) .*/) {
                guard families[String(help.1)] == nil else { throw wrong(line, "twice") }
            } else if let type = line.wholeMatch(of: /# TYPE ([a-zA-Z_:][a-zA-Z0-9_:]*) (counter|gauge|histogram|summary|untyped)/) {
                guard families.updateValue(String(type.2), forKey: String(type.1)) == nil else { throw wrong(line, "twice") }
                current = (String(type.1), String(type.2))
            } else if let sample = line.wholeMatch(of: /(([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(?:[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\]|\\[\\"n])*",?)*\})?) (\S+)/) {
                let endings = ["histogram": ["_bucket", "_sum", "_count"], "summary": ["", "_sum", "_count"]][current.type] ?? [""]
                guard endings.contains(where: { current.name + $0 == sample.2 }) else { throw wrong(line, "not of \(current)") }
                guard let value = Double(sample.3) else { throw wrong(line, "no number") }
                guard series.updateValue(value, forKey: String(sample.1)) == nil else { throw wrong(line, "twice") }
            } else {
                throw wrong(line, "not of the form")
            }
        }
    }

    /// The value of the series with this name that has all these labels.
    subscript(_ name: String, _ labels: String...) -> Double? {
        series.first { series, _ in series.prefix { $0 != "{" } == name && labels.allSatisfy { series.contains($0) } }?.value
    }
}

extension Integration.ExporterTests {
    @Test func aSignalEndsTheOnlyPageWithoutAnotherRequest() async throws {
        let scratch = try Scratch()
        let silent = try Listener()
        let command = [quarterdeck, "exporter", "--once", "--endpoints", "127.0.0.1:\(silent.port)"]
        let once = try ChildProcess(command, in: scratch)
        try await eventually("its first connection") { silent.hasCaller }
        once.signal(SIGTERM)
        #expect(try await once.exit() == 128 + SIGTERM)
        #expect(once.output.isEmpty && once.errors == "quarterdeck: stopped\n", "\(once.errors)")
        withExtendedLifetime(silent) {}
    }

    @Test func membersWithPagesAndWithout() async throws {
        try await withServers(3) { cluster in
            for number in 0..<20 { _ = try await cluster.client.put("app/\(number)", "value") }
            _ = try await cluster.client.grantLease(ttlSeconds: 600)
            let scratch = try Scratch()
            // One that was backed up from here: as `quarterdeck backup` notes it.
            let board = BackupBoard(
                cluster: try await cluster.client.members().header.clusterID.rawValue, target: "/backups", isRunning: true, folder: scratch.file("state/quarterdeck/backups"))
            board.update { figures in
                figures.state.full = BackupState.Full(at: Moment(milliseconds: 1_700_000_000_000), revision: 5, bytes: 100)
                figures.state.changes = BackupState.Reach(revision: 9, at: Moment(milliseconds: 1_700_000_005_000))
            }
            board.note()
            // Only two are named; the third is found.
            let exporter = try await ListeningCommand(
                ["exporter", "--endpoints", cluster.endpoints[..<2].joined(separator: ","), "--count", "app/", "--interval", "100ms"],
                environment: ["XDG_STATE_HOME": scratch.file("state")], in: scratch)
            func scrape() async throws -> StrictPage { try StrictPage(await exporter.ask("/metrics").body) }
            var page = try await scrape()
            for node in cluster.nodes {
                let labels = ["member=\"\(node.name)\"", "endpoint=\"\(node.endpointText)\""]
                #expect(page["quarterdeck_member_up", labels[0], labels[1]] == 1 && page["quarterdeck_member_metrics_page", labels[0]] == 1)
                #expect(page["etcd_server_has_leader", labels[0], labels[1]] == 1 && page["etcd_disk_wal_fsync_duration_seconds_bucket", labels[0], "le=\"+Inf\""] != nil)
                #expect(page["quarterdeck_alarm", labels[0], "alarm=\"nospace\""] == 0)
            }
            #expect(page.series.filter { $0.key.hasPrefix("etcd_server_is_leader{") }.values.reduce(0, +) == 1)
            #expect(page["quarterdeck_backup_last_success_timestamp_seconds"] == 1_700_000_005)
            try await eventually("the slower figures") {
                page = try await scrape()
                return page["quarterdeck_keys", "prefix=\"app/\""] == 20 && page["quarterdeck_leases"] == 1
            }
            #expect(page["quarterdeck_keys_size_bytes"] == Double((0..<20).reduce(0) { $0 + "app/\($1)value".utf8.count }))

            // An alarm of one member, which all of them list.
            let first = try #require(try await cluster.client.members().members.first { $0.name == "n1" })
            _ = try await cluster.client.raise(Alarm(member: first.id, kind: .noSpace))
            page = try await scrape()
            #expect(page["quarterdeck_alarm", "member=\"n1\"", "alarm=\"nospace\""] == 1 && page["quarterdeck_alarm", "member=\"n2\"", "alarm=\"nospace\""] == 0)

            // Many at once cost the members one look.
            let before = try #require(page["grpc_server_handled_total", "member=\"n1\"", "grpc_method=\"Status\"", "grpc_code=\"OK\""])
            let pages = try await withThrowingTaskGroup(of: Int.self) { group in
                for _ in 0..<20 { group.addTask { try await exporter.ask("/metrics").status } }
                return try await group.reduce(into: [Int]()) { $0.append($1) }
            }
            #expect(pages == Array(repeating: 200, count: 20))
            let after = try #require(try await scrape()["grpc_server_handled_total", "member=\"n1\"", "grpc_method=\"Status\"", "grpc_code=\"OK\""])
            #expect(after - before <= 21)

            // Who is gone leaves no old figures.
            try await cluster.nodes[2].kill()
            page = try await scrape()
            #expect(
                page["quarterdeck_member_up", "member=\"n3\""] == 0 && page["quarterdeck_member_unreachable", "member=\"n3\"", "refused"] == 1,
                "\(page.series.keys.filter { $0.contains("n3") })")
            #expect(!page.series.keys.contains { $0.hasPrefix("etcd_") && $0.contains("member=\"n3\"") })
            // One that is stopped holds nobody up for longer than Prometheus waits.
            cluster.nodes[1].process?.signal(SIGSTOP)
            let start = ContinuousClock.now
            let answer = try await exporter.ask("/metrics", "-H", "X-Prometheus-Scrape-Timeout-Seconds: 1").body
            // With the start of curl. An answer of the member would be waited for longer.
            #expect(ContinuousClock.now - start < .milliseconds(1_800))
            page = try StrictPage(answer)
            #expect(page["quarterdeck_member_up", "member=\"n2\""] == 0 && page["quarterdeck_member_up", "member=\"n1\""] == 1)
            cluster.nodes[1].process?.signal(SIGCONT)
            exporter.process.signal(SIGTERM)
            #expect(try await exporter.process.exit() == 0)
        }
    }

    /// As kubeadm sets etcd up: client certificates, and metrics at an address that only the member's own machine reaches.
    @Test(.enabled(if: EtcdTools.isWanted, EtcdTools.advice)) func namedAddressesOfMetricsAddToTheMembersOwn() async throws {
        let scratch = try Scratch()
        let authority = try TestAuthority(in: scratch.path)
        let server = try authority.issue("server"), person = try authority.issue("person")
        let metrics = "http://127.0.0.1:\(try TestPorts.free()[0])"
        let etcd = try SecureServer(
            [try EtcdTools.path("etcd")],
            ["--cert-file", server.certificate, "--key-file", server.key, "--client-cert-auth=true", "--trusted-ca-file", authority.file, "--listen-metrics-urls", metrics],
            in: scratch)
        let flags = ["exporter", "--endpoints", etcd.url, "--cacert", authority.file, "--cert", person.certificate, "--key", person.key]
        let ctl = etcd.ctl(scratch)
        try await eventually("etcd\n\(etcd.log.suffix(2_000))") {
            try await ctl.run(["--cacert", authority.file, "--cert", person.certificate, "--key", person.key, "put", "a", "b"]).status == 0
        }

        // Nobody listens at the named address. The metrics are at the client address, too.
        let exporter = try await ListeningCommand(
            flags + ["--metrics-endpoints", "127.0.0.1:\(try TestPorts.free()[0])", "--listen-cert", server.certificate, "--listen-key", server.key], in: scratch)
        #expect(exporter.url.hasPrefix("https://"))
        let page = try StrictPage(await exporter.ask("/metrics", "--cacert", authority.file).body)
        #expect(page["quarterdeck_member_up", "member=\"n1\""] == 1 && page["quarterdeck_member_metrics_page"] == 1 && page["etcd_server_is_leader"] == 1)
        #expect(page["etcd_mvcc_db_total_size_in_bytes"] ?? 0 > 0)
        #expect(page["etcd_server_version", "server_version=\"3."] == 1)
        try await eventually("the end of the certificates") {
            let page = try StrictPage(await exporter.ask("/metrics", "--cacert", authority.file).body)
            return (page["quarterdeck_certificate_expiry_timestamp_seconds", "n1's certificate"] ?? 0) > Date().timeIntervalSince1970
        }

        let once = try ChildProcess([quarterdeck] + flags + ["--metrics-endpoints", metrics, "--once"], in: scratch)
        #expect(try await once.exit() == 0, "\(once.errors)")
        let whole = try StrictPage(once.output)
        #expect(whole["quarterdeck_member_metrics_page"] == 1 && whole["etcd_debugging_mvcc_keys_total"] == 1 && whole["quarterdeck_leases"] == 0)
        await etcd.kill()
    }
}
