import Base
import Foundation
import Server
import Testing
@testable import QuarterdeckServe
@testable import QuarterdeckSystem

/// Every flag of etcd 3.4.23, 3.5.1, 3.5.33, 3.6.14 and 3.7.1, with values that it takes there.
@Suite struct ReleaseFlagTests {
    /// A flag, its values with `|` between, and what else it wants.
    struct Row: Sendable, CustomTestStringConvertible {
        var name: String
        var values: [String]
        var company: [String]
        init(_ name: String, _ values: String, with company: String...) {
            (self.name, self.values, self.company) = (name, values.split(separator: "|", omittingEmptySubsequences: false).map(String.init), company)
        }
        var testDescription: String { "--\(name)" }
    }

    private static let always: [Row] = [
        Row("config-file", ""), Row("data-dir", "/tmp/none/data"), Row("wal-dir", "|/tmp/none/wal"), Row("max-snapshots", "5|0"),
        Row("max-wals", "5|0"), Row("name", "infra1"), Row("snapshot-count", "100000|0|1"), Row("heartbeat-interval", "100|10"),
        Row("election-timeout", "1000|50000"), Row("initial-election-tick-advance", "true|false"),
        Row("quota-backend-bytes", "0|-1|8589934592|0x200000000"), Row("backend-batch-interval", "0s|100ms|-1s"),
        Row("backend-batch-limit", "0|10000|-1"), Row("max-txn-ops", "128|10000"), Row("max-request-bytes", "1572864|33554432"),
        Row("grpc-keepalive-min-time", "5s|0|-1s"), Row("grpc-keepalive-interval", "2h|0s|-1s"), Row("grpc-keepalive-timeout", "20s|0|1m30s"),
        Row("max-concurrent-streams", "4294967295|0|100"), Row("initial-cluster", "default=http://localhost:2380"),
        Row("initial-cluster-token", "etcd-cluster-1"), Row("initial-cluster-state", "new|existing"), Row("strict-reconfig-check", "true|0|F"),
        Row("pre-vote", "t|FALSE"), Row("cert-file", "/tmp/none/c.pem"), Row("key-file", "/tmp/none/k.pem"), Row("client-cert-auth", "false|true"),
        Row("client-crl-file", "/tmp/none/crl"), Row("client-cert-allowed-hostname", "a.example"), Row("trusted-ca-file", "/tmp/none/ca.pem"),
        Row("auto-tls", "true"), Row("peer-cert-file", "/tmp/none/c.pem"), Row("peer-key-file", "/tmp/none/k.pem"),
        Row("peer-client-cert-auth", "true"), Row("peer-trusted-ca-file", "/tmp/none/ca.pem"), Row("peer-auto-tls", "true"),
        Row("peer-crl-file", "/tmp/none/crl"), Row("peer-cert-allowed-cn", "etcd"), Row("peer-cert-allowed-hostname", "b.example"),
        Row("logger", "zap"), Row("log-outputs", "default|stdout|stderr|systemd/journal|/tmp/none/log,stderr"),
        Row("log-level", "debug|info|warn|error|panic|fatal|dpanic"), Row("auto-compaction-retention", "0|1|5m|1h30m"),
        Row("auto-compaction-mode", "periodic|revision"), Row("enable-pprof", "true"), Row("metrics", "basic|extensive"),
        Row("auth-token", "simple||jwt,pub-key=/tmp/none/p,priv-key=/tmp/none/k,sign-method=RS256,ttl=10m"), Row("bcrypt-cost", "10|0|99"),
        Row("auth-token-ttl", "300|0"), Row("enable-grpc-gateway", "true|false"), Row("unsafe-no-fsync", "true"),
        Row("force-new-cluster", "false|true"),
        Row(
            "listen-peer-urls",
            "http://localhost:2380|http://127.0.0.1:0|http://[::]:2380|HTTP://127.0.0.1:2380"
                + "| http://127.0.0.1:1 , http://127.0.0.1:2|http://127.0.0.1:|unix:///tmp/none/p"),
        Row(
            "listen-client-urls", "http://0.0.0.0:2379|http://127.0.0.1:0|unix://127.0.0.1:2379|unixs:///tmp/none/c",
            with: "--advertise-client-urls=http://localhost:2379"),
        Row("listen-metrics-urls", "|http://127.0.0.1:2381,http://127.0.0.1:2382"),
        Row("initial-advertise-peer-urls", "http://10.0.0.1:2380|http://127.0.0.1:0"),
        Row("advertise-client-urls", "http://example.org:2379, https://10.0.0.1:2379|http://127.0.0.1:0"),
        Row("cipher-suites", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"), Row("cors", "*|http://a.example:80"), Row("host-whitelist", "*|a,b|"),
        Row("discovery-srv", "example.org"), Row("discovery-srv-name", "x"), Row("discovery-fallback", "exit"),
    ]

    private static let until36: [Row] = [
        Row("discovery-proxy", "http://p:1"), Row("next-cluster-version-compatible", "true"), Row("enable-v2", "false"), Row("proxy", "off"), Row("proxy-failure-wait", "5000"),
        Row("proxy-refresh-interval", "30000"), Row("proxy-dial-timeout", "1000"), Row("proxy-write-timeout", "5000"), Row("proxy-read-timeout", "0"),
        Row("experimental-peer-skip-client-san-verification", "true"), Row("log-output", "stderr"), Row("debug", "true"),
        Row("log-package-levels", "etcdmain=CRITICAL,etcdserver=DEBUG"), Row("experimental-backend-bbolt-freelist-type", "array"),
        Row("experimental-initial-corrupt-check", "true"), Row("experimental-corrupt-check-time", "0s|4h|-1s"),
        Row("experimental-enable-lease-checkpoint", "true"), Row("experimental-enable-lease-checkpoint-persist", "true"),
        Row("experimental-compaction-batch-limit", "1000|0|-1"), Row("experimental-watch-progress-notify-interval", "0s|10m|-1s"),
        Row("experimental-warning-apply-duration", "100ms|0"), Row("experimental-enable-distributed-tracing", "true"),
        Row("experimental-distributed-tracing-address", "localhost:4317"), Row("experimental-distributed-tracing-service-name", "etcd"),
        Row("experimental-distributed-tracing-instance-id", "a"), Row("experimental-distributed-tracing-sampling-rate", "10"),
        Row("experimental-downgrade-check-time", "5s"), Row("experimental-memory-mlock", "true"),
        Row("experimental-txn-mode-write-with-shared-buffer", "false"), Row("experimental-bootstrap-defrag-threshold-megabytes", "100"),
        Row("experimental-compact-hash-check-enabled", "true"), Row("experimental-compact-hash-check-time", "1m"),
        Row("experimental-compaction-sleep-interval", "10ms"), Row("experimental-stop-grpc-service-on-defrag", "true"),
        Row("experimental-snapshot-catchup-entries", "5000|0"), Row("experimental-warning-unary-request-duration", "300ms"),
        Row("experimental-max-learners", "1|0|3"), Row("experimental-enable-v2v3", ""), Row("discovery", ""),
    ]

    private static let since35: [Row] = [
        Row("backend-bbolt-freelist-type", "map|array"), Row("socket-reuse-port", "true"), Row("socket-reuse-address", "true"),
        Row("raft-read-timeout", "5s"), Row("raft-write-timeout", "1s"),
        Row("v2-deprecation", "write-only|write-only-skip-check|write-only-drop-data|gone|not-yet|write-only,gone"),
        Row("client-cert-file", "/tmp/none/c"), Row("client-key-file", "/tmp/none/k"), Row("peer-client-cert-file", "/tmp/none/c"),
        Row("peer-client-key-file", "/tmp/none/k"), Row("self-signed-cert-validity", "1|10"),
        Row("enable-log-rotation", "true", with: "--log-outputs=/tmp/none/log"),
        Row("log-rotation-config-json", "{\"maxsize\": 100, \"maxage\": 0, \"maxbackups\": 0, \"localtime\": false, \"compress\": false}"),
        Row("tls-min-version", "TLS1.2|TLS1.3"), Row("tls-max-version", "|TLS1.2|TLS1.3"), Row("listen-client-http-urls", "http://127.0.0.1:2382"),
    ]

    private static let since36: [Row] = {
        let registry = ["--discovery-token=T", "--discovery-endpoints=h:1"]
        return [
            Row("discovery-token", "T", with: registry[1]), Row("discovery-endpoints", "a:1,b:2", with: registry[0]),
            Row("discovery-dial-timeout", "2s|0", with: registry[0], registry[1]),
            Row("discovery-request-timeout", "5s|0", with: registry[0], registry[1]),
            Row("discovery-keepalive-time", "2s|0", with: registry[0], registry[1]),
            Row("discovery-keepalive-timeout", "6s", with: registry[0], registry[1]),
            Row("discovery-insecure-transport", "true|false", with: registry[0], registry[1]),
            Row("discovery-insecure-skip-tls-verify", "true", with: registry[0], registry[1]),
            Row("discovery-cert", "/c", with: "--discovery-key=/k"), Row("discovery-key", "/k", with: "--discovery-cert=/c"),
            Row("discovery-cacert", "/ca"), Row("discovery-user", "root:pw", with: registry[0], registry[1]), Row("discovery-password", "pw"),
            Row("peer-skip-client-san-verification", "true"), Row("log-format", "json|console"), Row("enable-distributed-tracing", "true"),
            Row("distributed-tracing-address", "localhost:4317"), Row("distributed-tracing-service-name", "etcd"),
            Row("distributed-tracing-instance-id", "a"), Row("distributed-tracing-sampling-rate", "0|1000000"), Row("corrupt-check-time", "0s|1m"),
            Row("compact-hash-check-time", "1m0s"), Row("compaction-batch-limit", "1000"), Row("compaction-sleep-interval", "10ms"),
            Row("watch-progress-notify-interval", "10m0s|0"), Row("downgrade-check-time", "5s"), Row("warning-apply-duration", "100ms"),
            Row("warning-unary-request-duration", "300ms"), Row("memory-mlock", "true"), Row("bootstrap-defrag-threshold-megabytes", "0"),
            Row("max-learners", "1"), Row("snapshot-catchup-entries", "5000"),
            Row(
                "feature-gates",
                "StopGRPCServiceOnDefrag=true,InitialCorruptCheck=true,CompactHashCheck=true,TxnModeWriteWithSharedBuffer=false,"
                    + "LeaseCheckpoint=true,LeaseCheckpointPersist=true,"
                    + "SetMemberLocalAddr=true,FastLeaseKeepAlive=false,PriorityRequest=true,AllAlpha=true,AllBeta=false|"),
        ]
    }()

    /// etcd takes them, says that they are gone, and does nothing.
    private static let ignored = [
        "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force", "max-result-buffer", "max-retry-attempts",
        "peer-heartbeat-interval", "peer-election-timeout", "retry-interval", "snapshot", "v", "vv", "test.coverprofile", "test.outputdir",
    ]

    private func options(_ arguments: [String]) throws -> ServeOptions {
        try #require(try ServeCommand.command(of: ["serve"] + arguments)!.options(environment: [:]))
    }

    @Test(arguments: always + until36 + since35 + since36) func whatEtcdTakesIsTaken(_ row: Row) throws {
        for value in row.values {
            do {
                let options = try options(["--\(row.name)=\(value)"] + row.company)
                guard case .idle = ServeFlags.flag(row.name).standing, !value.isEmpty, value != "false" else { continue }
                // Nobody should wonder why nothing happens.
                #expect(
                    options.warnings.contains { $0.hasPrefix("--\(ServeFlags.flag(row.name).name) has no effect: ") },
                    "--\(row.name)=\(value): \(options.warnings)")
            } catch { Issue.record("--\(row.name)=\(value): \(error)") }
        }
    }

    @Test func whatEtcdIgnoresIsIgnored() throws {
        for name in Self.ignored {
            for arguments in [["--\(name)"], ["--\(name)=x"], ["-\(name)", "--name", "n"]] {
                #expect(try options(arguments).warnings.filter { $0.contains("--\(name) has no effect") }.count == 1, "\(arguments)")
            }
        }
    }

    /// No flag is in the table of `serve` and in none of etcd's releases, but for our own.
    @Test func theTableHasNoFlagThatEtcdHasNot() {
        let known = Set((Self.always + Self.until36 + Self.since35 + Self.since36).map(\.name) + Self.ignored)
        let own = [
            "discovery-srv-resolver", "experimental-snapshot-catch-up-entries",
            "experimental-wait-cluster-ready-timeout", "fail-like-etcd", "log-writes", "max-log-retention-bytes",
            "memory-budget-bytes", "supervised",
        ]
        let flags = ServeFlags.byName.filter { $0.value.source == .anywhere }.keys
        #expect(Set(flags).subtracting(known).sorted() == own)
    }

    /// What etcd takes and means, and nothing here can do: the line says what to do instead.
    @Test(arguments: [
        (["--discovery=https://discovery.etcd.io/x"], "use --discovery-token"), (["--enable-v2"], "move its clients to v3"),
        (["--proxy=on"], "put a TCP proxy"),
        (["--experimental-enable-v2v3=/v2"], "move its clients to v3"), (["--logger=capnslog"], "expected zap"),
        (["--max-txn-ops=0"], "expected a number from 1"),
        (["--max-request-bytes=0"], "expected a number from 1"),
        (["--enable-log-rotation", "--log-outputs=/l", "--log-rotation-config-json={\"compress\": true}"], "leave compress out"),
    ])
    func whatIsRefusedSaysWhatToDo(_ arguments: [String], _ advice: String) throws {
        let failure = try #require(throws: CommandFailure.self) { try options(arguments) }
        #expect(failure.description.hasPrefix("--") && failure.description.contains(advice), "\(failure.description)")
    }

    /// What etcd makes of 0, and of less.
    @Test func zeroIsWhatItIsInEtcd() throws {
        for zero in ["0", "0s", "-5s"] {
            let options = try options(
                [
                    "experimental-watch-progress-notify-interval", "experimental-corrupt-check-time", "grpc-keepalive-min-time",
                    "grpc-keepalive-interval", "grpc-keepalive-timeout", "experimental-warning-apply-duration",
                ].map { "--\($0)=\(zero)" })
            #expect(options.node.options.watchProgressInterval == .seconds(600) && options.node.options.stateCheckInterval == .seconds(1) && options.node.slowApply == .zero)
            let keepAlive = options.node.clientBounds.keepAlive
            #expect(keepAlive.minPingInterval == .zero && keepAlive.interval == .zero && keepAlive.timeout == .zero && options.warnings.isEmpty)
        }
        let counts = ["snapshot-count", "experimental-snapshot-catchup-entries", "experimental-max-learners", "max-concurrent-streams"]
        let numbers = try options(counts.map { "--\($0)=0" })
        #expect(numbers.node.options.snapshotCount == 1_000 && numbers.node.options.raft.keptEntries == 5_000)
        #expect(numbers.node.options.maxLearners == 0 && numbers.node.clientBounds.maxConcurrentStreams == 16_384)
        for (text, number) in [("0x10", 16), ("010", 8), ("-0b11", -3), ("0", 0), ("1_000", 1_000)] {
            #expect(ServeFlag.number(text) == number, "\(text)")
        }
        for text in ["0x", "", "_1", "1_", "1__0", "0x-1", "09"] { #expect(ServeFlag.number(text) == nil, "\(text)") }
    }

    @Test func discoveryIsAskedAsItsFlagsSay() throws {
        let standard = try #require(try options(["--discovery-token=T", "--discovery-endpoints=h:1"]).discovery)
        #expect(standard.connection.dialTimeoutNanoseconds == 2_000_000_000 && standard.connection.commandTimeoutNanoseconds == 5_000_000_000)
        #expect(!standard.connection.usesTLS)
        #expect(standard.keepAliveInterval == .seconds(10) && standard.keepAliveTimeout == .seconds(6))
        let other = try #require(
            try options([
                "--discovery-token=T", "--discovery-endpoints=h:1", "--discovery-insecure-transport=false", "--discovery-dial-timeout=7s",
                "--discovery-request-timeout=8s", "--discovery-keepalive-time=30s", "--discovery-keepalive-timeout=9s",
            ]).discovery)
        #expect(other.connection.usesTLS && !other.connection.skipsVerification && other.connection.dialTimeoutNanoseconds == 7_000_000_000)
        #expect(other.connection.commandTimeoutNanoseconds == 8_000_000_000)
        #expect(other.keepAliveInterval == .seconds(30) && other.keepAliveTimeout == .seconds(9))
        let trusting = try options(["--discovery-token=T", "--discovery-endpoints=h:1", "--discovery-insecure-skip-tls-verify"])
        #expect(trusting.discovery?.connection.skipsVerification == true)
    }
}

@Suite struct NodeURLTests {
    @Test(arguments: [
        ("http://127.0.0.1:2379/", "http://127.0.0.1:2379"), (" https://[::1]:2379 ", "https://[::1]:2379"),
        ("HTTP://localhost:0", "http://localhost:0"), ("http://10.0.0.1:", "http://10.0.0.1:0"),
        ("unix:///run/etcd.sock", "unix:///run/etcd.sock"), ("unixs://localhost:2379", "unixs://localhost:2379"),
    ])
    func urlsAreReadAsPeopleWriteThem(_ text: String, _ meaning: String) throws {
        #expect(try NodeURL(parsing: text).description == meaning)
    }

    /// With etcd's reasons.
    @Test(arguments: [
        (":2379", "missing protocol scheme"), ("http://:2379", "unexpected empty host"), ("http://h:1/path", "URL must not contain a path"),
        ("http://h", "does not have the form \"host:port\""),
        ("http://h:99999", "host:port"), ("http://h:http", "host:port"), ("ftp://h:1", "URL scheme must be http, https, unix, or unixs"),
        ("unix://", "expected the path of a socket"),
    ])
    func whatIsNoneIsRefused(_ text: String, _ reason: String) throws {
        #expect(try #require(throws: NodeError.self) { try NodeURL(parsing: text) }.description.contains(reason))
    }
}
