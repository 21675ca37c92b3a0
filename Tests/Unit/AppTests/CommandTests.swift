import ArgumentParser
import Base
import Foundation
import Server
import Testing
@testable import QuarterdeckApp
@testable import QuarterdeckCommandKit
@testable import QuarterdeckConnections
@testable import QuarterdeckConsoleCommands
@testable import QuarterdeckModel
@testable import QuarterdeckServe
@testable import QuarterdeckSession
@testable import QuarterdeckSystem
@testable import QuarterdeckTerminal
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct ServeOptionsTests {
    private func options(_ arguments: [String], _ environment: [String: String] = [:]) throws -> ServeOptions {
        let command = try #require(ServeCommand.command(of: ["serve"] + arguments))
        return try #require(try command.options(environment: environment))
    }

    @Test func defaultsAreThoseOfEtcd() throws {
        let options = try options([])
        #expect(options.node.name == "default")
        #expect(options.node.dataDirectory == "default.etcd")
        #expect(options.node.listenClientURLs.map(\.description) == ["http://localhost:2379"])
        #expect(options.node.initialCluster.map { "\($0.name)=\($0.url)" } == ["default=http://localhost:2380"])
        #expect(options.node.options.raft.heartbeatInterval == .milliseconds(100) && options.node.options.raft.electionTimeout == .milliseconds(1_000))
        #expect(options.node.options.maxRequestBytes == 1_572_864 && options.node.options.maxTxnOps == 128)
        #expect(options.node.authToken == "simple" && options.node.options.authTokenTimeToLive == .seconds(300) && options.node.bcryptCost == 10)
        #expect(!options.node.isExistingCluster && options.node.initialClusterToken == "etcd-cluster")
    }

    @Test func optionsAndEnvironmentWinOverDefaults() throws {
        let environment = ["ETCD_HEARTBEAT_INTERVAL": "50", "ETCD_LOG_LEVEL": "", "ETCD_NAME": "", "ETCD_BCRYPT_COST": "5", "ETCD_AUTH_TOKEN": "jwt,sign-method=HS256"]
        let options = try options(["--name", "flag", "--max-txn-ops=9"], environment)
        #expect(options.node.name == "flag")
        #expect(options.node.options.raft.heartbeatInterval == .milliseconds(50))
        #expect(options.node.options.maxTxnOps == 9)
        #expect(options.log.level == .info)
        #expect(options.node.bcryptCost == 5 && options.node.authToken == "jwt,sign-method=HS256")
        #expect(options.warnings.isEmpty)
    }

    @Test func whatIsSaidTwiceIsAConflictAndWhatNobodyKnowsAWarning() throws {
        for arguments in [["--name", "flag"], ["--name=flag"]] {
            let failure = try #require(throws: CommandFailure.self) { try options(arguments, ["ETCD_NAME": "env"]) }
            #expect(failure.description.contains("conflicting environment variable ETCD_NAME is shadowed by corresponding command-line flag"))
        }
        let odd = try options([], ["ETCD_VERSION": "3.5", "ETCD_NOBODY_KNOWS": "x", "ETCDCTL_API": "3", "ETCD_NAME": "n", "ETCD_SUPERVISED": "1"])
        #expect(odd.warnings == ["unrecognized environment variable ETCD_NOBODY_KNOWS", "unrecognized environment variable ETCD_SUPERVISED",
                                 "cannot set special environment variable ETCD_VERSION"] && odd.node.name == "n" && odd.console == nil)
    }

    @Test func aFileLeavesNoSayToTheOthers() throws {
        let path = NSTemporaryDirectory() + "qd-config-\(UUID().uuidString).yaml"
        try Data("""
            # as etcd's sample
            name: 'from-file'
            data-dir: /tmp/x
            heartbeat-interval: 50
            listen-client-urls: http://127.0.0.1:4001,http://127.0.0.1:4002
            strict-reconfig-check: false
            auto-compaction-mode: periodic
            auto-compaction-retention: "1"
            log-level:
            quota-backend-bytes: 1000
            frobnicate: yes
            client-transport-security:
              cert-file:
            """.utf8).write(to: URL(fileURLWithPath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        for (arguments, environment) in [(["--config-file", path, "--name", "flag", "--max-txn-ops", "9"], ["ETCD_NAME": "env"]),
                                         ([], ["ETCD_CONFIG_FILE": path, "ETCD_MAX_TXN_OPS": "8"])] {
            let options = try options(arguments, environment)
            #expect(options.node.name == "from-file" && options.node.dataDirectory == "/tmp/x" && options.node.options.raft.heartbeatInterval == .milliseconds(50))
            #expect(options.node.listenClientURLs.map(\.port) == [4_001, 4_002] && options.node.advertiseClientURLs.map(\.description) == ["http://localhost:2379"])
            #expect(!options.node.options.strictReconfigurationCheck && options.node.options.maxTxnOps == 128 && options.log.level == .info && options.node.options.quotaBytes == 1_000)
            #expect(options.node.autoCompaction == .periodic(.seconds(3_600)))
            let ignored = options.warnings[0].split(separator: "ignored: ").last?.split(separator: ", ").sorted()
            #expect(ignored == (arguments.isEmpty ? ["ETCD_MAX_TXN_OPS"] : ["--max-txn-ops", "--name", "ETCD_NAME"]))
            #expect(options.warnings.filter { $0.contains("frobnicate") }.count == 1, "\(options.warnings)")
        }
    }

    @Test func httpIsForWhomTheFlagsSay() throws {
        let standard = try options([])
        #expect(standard.node.http == HTTPAccess() && standard.node.http.origins == [])
        #expect(standard.node.http.hosts == ["*"] && standard.node.http.servesGateway)
        #expect(standard.node.listenClientHTTPURLs == [])
        let flags = try options(["--cors", "http://a.example, https://b:8080", "--host-whitelist=a,,b", "--enable-grpc-gateway=false",
                                 "--listen-client-http-urls", "http://127.0.0.1:1,https://127.0.0.1:2"])
        #expect(flags.node.http.origins == ["http://a.example", "https://b:8080"] && flags.node.http.hosts == ["a", "", "b"] && !flags.node.http.servesGateway)
        #expect(flags.node.listenClientHTTPURLs.map(\.description) == ["http://127.0.0.1:1", "https://127.0.0.1:2"])
        let variables = try options([], ["ETCD_CORS": "http://c", "ETCD_HOST_WHITELIST": "c", "ETCD_ENABLE_GRPC_GATEWAY": "0", "ETCD_LISTEN_CLIENT_HTTP_URLS": "http://c:1"])
        #expect(variables.node.http.origins == ["http://c"] && variables.node.http.hosts == ["c"] && !variables.node.http.servesGateway && variables.node.listenClientHTTPURLs.count == 1)
        #expect(variables.warnings == [])
        let path = NSTemporaryDirectory() + "qd-config-\(UUID().uuidString).yaml"
        try Data("cors: http://d\nhost-whitelist: d\nenable-grpc-gateway: false\nlisten-client-http-urls: http://d:1\n".utf8).write(to: URL(fileURLWithPath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        let file = try options(["--config-file", path])
        #expect(file.node.http.origins == ["http://d"] && file.node.http.hosts == ["d"])
        #expect(!file.node.http.servesGateway && file.node.listenClientHTTPURLs.count == 1)
        #expect(file.warnings.isEmpty)
        #expect(try options(["--enable-grpc-gateway", "--name", "x"]).node.http.servesGateway)
        for (arguments, words) in [(["--cors", "a.example"], "--cors: \"a.example\" is no origin"), (["--cors", "http://a/b"], "is no origin"), (["--cors", "http://a,*"], "\"*\" is no origin"),
                                   (["--cors", "http://a,"], "\"\" is no origin"), (["--enable-grpc-gateway=maybe"], "expected true or false"),
                                   (["--listen-client-http-urls", "d:1"], "--listen-client-http-urls: URL \"d:1\"")] {
            #expect(try #require(throws: CommandFailure.self) { try options(arguments) }.description.contains(words), "\(arguments)")
        }
    }

    /// YAML's own values, as etcd takes them from this file.
    @Test func truthAndNumbersOfYAMLAreRead() throws {
        let values = try ServeConfigFile(yaml: "pre-vote: no\nstrict-reconfig-check: on\nquota-backend-bytes: 2e9\nclient-transport-security:\n  client-cert-auth: yes\n", path: "c").values
        #expect(values == ["pre-vote": "false", "strict-reconfig-check": "true", "quota-backend-bytes": "2000000000", "client-cert-auth": "true"])
        let failure = try #require(throws: CommandFailure.self) { try ServeConfigFile(yaml: "name: a\npre-vote: perhaps\n", path: "etcd.yaml").values }
        #expect(failure.description == "--config-file etcd.yaml: line 2: --pre-vote perhaps: expected true or false")
    }

    @Test(arguments: [("name: [", "not valid YAML"), ("- a", "name: value"), ("name: {a: b}", "name: expected a value"), ("heartbeat-interval: soon", "--heartbeat-interval soon")])
    func wrongFilesAreNamed(_ text: String, _ mention: String) throws {
        let path = NSTemporaryDirectory() + "qd-config-\(UUID().uuidString).yaml"
        try Data(text.utf8).write(to: URL(fileURLWithPath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        let failure = try #require(throws: CommandFailure.self) { try options(["--config-file", path]) }
        #expect(failure.description.contains(mention) && !failure.description.contains("\n"), "\(failure.description)")
        let missing = try #require(throws: CommandFailure.self) { try options(["--config-file", path + ".none"]) }
        #expect(missing.description.contains(path))
    }

    @Test func discoveryStandsForTheInitialCluster() throws {
        let options = try options(["--name", "a", "--discovery-token", "T", "--discovery-endpoints", "h:1,http://h:2", "--discovery-user", "u:p"])
        #expect(options.discovery?.token == "T" && options.discovery?.connection.endpoints == ["h:1", "http://h:2"])
        #expect(options.discovery?.connection.user == "u" && options.discovery?.connection.password == "p")
        #expect(options.node.initialClusterToken == "T" && options.node.initialCluster.map(\.name) == ["a"])
        for (arguments, mention) in [(["--discovery-token", "T"], "both --discovery-token and --discovery-endpoints"), (["--discovery-token", "T", "--discovery-endpoints", "h:1,"], "empty endpoints"),
                                     (["--discovery-token", "T", "--discovery-endpoints", "h:1", "--initial-cluster", "default=http://localhost:2380"], "multiple discovery or bootstrap flags")] {
            let failure = try #require(throws: CommandFailure.self) { try self.options(arguments) }
            #expect(failure.description.contains(mention))
        }
    }

    @Test func recordsOfTheDNSBecomeMembers() throws {
        let addresses = ["a.test": Set(["10.0.0.1"]), "b.test": ["10.0.0.2"], "mine.test": ["10.0.0.3", "fd00::3"], "10.0.0.3": ["10.0.0.3"]]
        func members(_ records: [(String, Int)], _ scheme: String) -> ([String], String?) {
            let found = RecordDiscovery.members(of: records.map { .init(host: $0.0, port: $0.1) }, scheme: scheme, service: "etcd-server", name: "me",
                                                own: [NodeURL(host: "10.0.0.3", port: 2380)], addresses: { addresses[$0] ?? [] })
            return (found.members.map { "\($0.name)=\($0.url)" }, found.problem)
        }
        let all = [("a.test", 2380), ("mine.test", 2380), ("b.test", 2380), ("mine.test", 9999)]
        #expect(members(all, "http") == (["0=http://a.test:2380", "me=http://mine.test:2380", "1=http://b.test:2380", "2=http://mine.test:9999"], nil))
        let wrong = members(all + [("nowhere.test", 1)], "https")
        #expect(wrong.0 == ["0=https://a.test:2380", "1=https://b.test:2380", "2=https://mine.test:9999"] && wrong.1?.contains("no address") == true)
        #expect(members([("mine.test", 2380)], "https").1?.contains("scheme mismatch with expected peer http://10.0.0.3:2380") == true)
        #expect(try options(["--discovery-srv", "d", "--discovery-srv-name", "x", "--discovery-srv-resolver", "127.0.0.1:53"]).records
            == RecordDiscovery(domain: "d", serviceName: "x", server: .init(host: "127.0.0.1", port: 53)))
        #expect(throws: CommandFailure.self) { try options(["--discovery-srv", "d", "--initial-cluster", "default=http://localhost:2380"]) }
    }

    @Test func retentionIsReadAsEtcdReadsIt() throws {
        #expect(try options([]).node.autoCompaction == .off)
        for (mode, retention, expected) in [("periodic", "1h", AutoCompaction.periodic(.seconds(3_600))), ("periodic", "5m", .periodic(.seconds(300))),
                                            ("periodic", "2", .periodic(.seconds(7_200))), ("revision", "1000", .revisions(1_000)), ("periodic", "0", .off),
                                            ("revision", "0", .off), ("periodic", "1.5s", .periodic(.milliseconds(1_500)))] {
            #expect(try options(["--auto-compaction-mode", mode, "--auto-compaction-retention", retention]).node.autoCompaction == expected)
        }
        for (mode, retention, mention) in [("periodic", "soon", "CompactionRetention"), ("revision", "1h", "number of revisions"), ("sometimes", "1", "auto-compaction-mode")] {
            let failure = try #require(throws: CommandFailure.self) { try options(["--auto-compaction-mode", mode, "--auto-compaction-retention", retention]) }
            #expect(failure.description.contains(mention))
        }
    }

    @Test func initialClusterIsReadInItsOrder() throws {
        let options = try options(["--name", "b", "--initial-advertise-peer-urls", "http://10.0.0.2:2380",
                                   "--initial-cluster", "c=http://10.0.0.3:2380,b=http://10.0.0.2:2380,a=http://[::1]:2380"])
        #expect(options.node.initialCluster.map(\.name) == ["c", "b", "a"])
        #expect(options.node.initialCluster[2].url.host == "::1")
        #expect(options.node.initialCluster[2].url.description == "http://[::1]:2380")
    }

    @Test(arguments: [
        (["--heartbeat-interval", "0"], "--heartbeat-interval"), (["--heartbeat-interval", "300"], "5 times"), (["--snapshot-count=-1"], "--snapshot-count"),
        (["--listen-peer-urls", "localhost:2380"], "http://host:port"), (["--listen-peer-urls", "http://localhost"], "port"),
        (["--listen-peer-urls", "http://h:1/path"], "path"), (["--initial-cluster", "nonsense"], "name=url"),
        (["--initial-cluster", "x=http://h:1"], "couldn't find local name"),
        (["--initial-cluster", "default=http://other:2380"], "--initial-advertise-peer-urls"),
        (["--initial-cluster-state", "old"], "new or existing"),
    ])
    func wrongOptionsNameTheOption(_ arguments: [String], _ mention: String) throws {
        let failure = try #require(throws: CommandFailure.self) { try options(arguments) }
        #expect(failure.description.contains(mention))
        #expect(!failure.description.contains("\n"))
        #expect(failure.status == 64)
    }

    @Test func badVariableIsNamedLikeItsOption() throws {
        let failure = try #require(throws: CommandFailure.self) { try options([], ["ETCD_ELECTION_TIMEOUT": "soon"]) }
        #expect(failure.description.contains("--election-timeout soon"))
    }
}

@Suite struct AttachOptionsTests {
    private func options(_ arguments: [String], _ environment: [String: String] = [:]) throws -> ConnectionOptions {
        let command = try #require(try Quarterdeck.parseAsRoot(["attach"] + arguments) as? AttachCommand)
        return try command.connectionOptions(environment: environment)
    }

    @Test func endpointsComeFromArgumentsThenFlagThenEnvironmentThenDefault() throws {
        #expect(try options(["a:1", "b:2,c:3"], ["ETCDCTL_ENDPOINTS": "x:9"]).endpoints == ["a:1", "b:2", "c:3"])
        #expect(try options(["--endpoints", "a:1,b:2"], ["ETCDCTL_ENDPOINTS": "x:9"]).endpoints == ["a:1", "b:2"])
        #expect(try options([], ["ETCDCTL_ENDPOINTS": "http://x:9, y:8"]).endpoints == ["http://x:9", "y:8"])
        #expect(try options([]).endpoints == ["127.0.0.1:2379"])
    }

    @Test func endpointsAreTakenAsPeopleWriteThem() throws {
        #expect(try options([" HTTP://a:1/ ", ":2379", "a", "unix:/run/etcd.sock"]).endpoints == ["HTTP://a:1/", ":2379", "a", "unix:/run/etcd.sock"])
        #expect(ConnectionFlags.clusterName(["https://a:1/"]) == "a:1")
        for (text, cause) in [("a:b", "bad port"), ("ftp://a:1", "unknown scheme"), ("::1:2379", "write [::1]:2379")] {
            let refusal = #expect(throws: (any Error).self) { try options([text]) }
            #expect(refusal.map { "\($0)" }?.contains(cause) == true, "\(text)")
        }
    }

    @Test func userAndPasswordAreReadAsEtcdctlDoes() throws {
        let joined = try options(["--user", "root:se:cret"])
        #expect(joined.user == "root" && joined.password == "se:cret")
        let split = try options(["--user", "root:x", "--password", "y"])
        #expect(split.user == "root:x" && split.password == "y")
        let variables = try options([], ["ETCDCTL_USER": "u:p"])
        #expect(variables.user == "u" && variables.password == "p")
    }

    @Test func timesAreReadAsGoWritesThem() throws {
        let options = try options(["--dial-timeout", "1m30s"], ["ETCDCTL_COMMAND_TIMEOUT": "250ms"])
        #expect(options.dialTimeoutNanoseconds == 90_000_000_000)
        #expect(options.commandTimeoutNanoseconds == 250_000_000)
    }

    @Test func tlsIsUsedWhereACertificateOrAuthorityIsGiven() throws {
        #expect(try !options([]).usesTLS)
        #expect(try options(["--insecure-skip-tls-verify"]).usesTLS)
        #expect(try options([], ["ETCDCTL_INSECURE_SKIP_TLS_VERIFY": "true"]).skipsVerification)
    }

    @Test func metricsHaveAddressesOfTheirOwn() throws {
        #expect(try options(["https://a:2379"]).metricsEndpoints.isEmpty)
        let given = try options(["https://a:2379", "--metrics-endpoints", "127.0.0.1:2381, https://b:2381/metrics,http://c:2381/"]).metricsEndpoints
        #expect(given.map(\.text) == ["http://127.0.0.1:2381", "https://b:2381", "http://c:2381"])
        #expect(given.map(\.isTLS) == [false, true, false])
        for wrong in ["", ",", "a:x", "ftp://a:1", "http://a:1/other"] {
            #expect(throws: (any Error).self, "\(wrong)") { try options(["--metrics-endpoints", wrong]) }
        }
    }

    @Test(arguments: [("300ms", 300_000_000), ("1.5s", 1_500_000_000), ("2h", 7_200_000_000_000), ("0", 0), ("1h0m5us", 3_600_000_005_000)] as [(String, Int64)])
    func durationsOfGo(_ text: String, _ nanoseconds: Int64) { #expect(GoDuration(argument: text)?.nanoseconds == nanoseconds) }

    @Test(arguments: ["", "5", "s", "1x", "-1s", "1s2"])
    func whatIsNoDuration(_ text: String) { #expect(GoDuration(argument: text) == nil) }
}

@Suite struct ThemeLibraryTests {
    @Test func filesAreFoundByNameAndTheFirstPlaceWins() throws {
        let root = NSTemporaryDirectory() + "qd-themes-\(UUID().uuidString)"
        for place in ["a", "b"] {
            try FileManager.default.createDirectory(atPath: "\(root)/\(place)", withIntermediateDirectories: true)
            try Data("base: dark\npalette:\n  x: \"#00000\(place == "a" ? 1 : 2)\"\nslots:\n  text: x\n".utf8).write(to: URL(fileURLWithPath: "\(root)/\(place)/mine.yaml"))
        }
        defer { try? FileManager.default.removeItem(atPath: root) }
        let library = ThemeLibrary(directories: ["\(root)/a", "\(root)/b", "\(root)/missing"])
        #expect(library.names() == ["quarterdeck-dark", "mine"])
        #expect(try library.theme(named: "mine").get().resolve(.text) == RGB(0, 0, 1))
        #expect(try library.theme(named: "quarterdeck-dark").get() == .quarterdeckDark)
        #expect(throws: ThemeFailure.self) { try library.theme(named: "../a/mine").get() }
    }

    @Test(arguments: [
        ("just text", "not a mapping"), ("a: [", "YAML"), ("base: sepia", "base"), ("colours: {}", "colours"), ("slots: [a]", "slots"),
        ("slots:\n  nothing: \"#000000\"", "nothing"), ("slots:\n  text: missing", "missing"), ("gradients:\n  load: [\"#000000\"]", "two colours"),
        ("palette: &a\n  x: \"#000000\"\nslots: *b", "no anchor above"), ("slots:\n  text: {a: b}", "slots.text"),
    ])
    func wrongFilesSayWhatIsWrongInOneLine(_ text: String, _ mention: String) throws {
        let failure = try #require(throws: ThemeFailure.self) { try ThemeLibrary.parse(text, name: "x") }
        #expect(failure.description.contains(mention))
        #expect(!failure.description.contains("\n"))
    }

    @Test func gradientsMayBeLists() throws {
        let theme = try ThemeLibrary.parse("gradients:\n  load: [\"#000000\", \"#ffffff\"]\n", name: "x")
        #expect(theme.resolve(Color.gradient(.load, 100)) == RGB(255, 255, 255))
    }
}

@Suite struct FileTests {
    @Test func editorComesFromVisualThenEditorThenVi() {
        #expect(ExternalEditor.command(["VISUAL": "a -w", "EDITOR": "b"]) == "a -w")
        #expect(ExternalEditor.command(["VISUAL": " ", "EDITOR": "b"]) == "b")
        #expect(ExternalEditor.command([:]) == "vi")
        let directory = try? ExternalEditor.makeDirectory(["XDG_RUNTIME_DIR": "/run/user/gone"])
        #expect(directory.map { rmdir($0) } == 0)
        #expect(["/usr/bin/vim -n", "code --wait"].map { ExternalEditor.lineArgument(7, for: $0) } == [" +7", ""])
    }

    @Test func clipboardRefusesWhatTerminalsDrop() {
        #expect(Clipboard.sequence(for: "hi") == "\u{1b}]52;c;aGk=\u{7}")
        #expect(Clipboard.sequence(for: String(repeating: "x", count: Clipboard.limitBytes)) != nil)
        #expect(Clipboard.sequence(for: String(repeating: "x", count: Clipboard.limitBytes + 1)) == nil)
    }

    @Test func watchEventsBecomeOneJSONLineEach() throws {
        let key = Array("a\"\\\n\u{1}ü".utf8)
        let kv = KeyValue(key: key, value: [0xff, 0xfe], modRevision: 7, version: 3, lease: 0x7a31)
        let change = WatchEvent(kind: .put, kv: kv, previous: KeyValue(value: Array("old".utf8)))
        let put = ReceivedEvent(change, at: Moment(milliseconds: 1_700_000_000_123))
        let deletion = WatchEvent(kind: .delete, kv: KeyValue(key: Array("k".utf8), modRevision: 8))
        let delete = ReceivedEvent(deletion, at: Moment(milliseconds: 0))
        var text: [UInt8] = []
        EventLines.append(put, to: &text)
        EventLines.append(delete, to: &text)
        let lines = String(decoding: text, as: UTF8.self).split(separator: "\n")
        #expect(lines.count == 2)
        let first = try #require(try JSONSerialization.jsonObject(with: Data(lines[0].utf8)) as? [String: Any])
        #expect(first["key"] as? String == "a\"\\\n\u{1}ü")
        #expect(first["value_base64"] as? String == "//4=")
        #expect(first["prev_value"] as? String == "old")
        #expect(first["time"] as? String == "2023-11-14T22:13:20.123Z")
        #expect(first["lease"] as? String == "7a31")
        let second = try #require(try JSONSerialization.jsonObject(with: Data(lines[1].utf8)) as? [String: Any])
        #expect(second["type"] as? String == "DELETE" && second["value"] == nil && second["time"] as? String == "1970-01-01T00:00:00.000Z")
    }

    /// Whatever a key and a value hold, a saved event has all of it.
    @Test func savedEventsKeepEveryByte() throws {
        var random = SystemRandomNumberGenerator()
        var every: [[UInt8]] = ["", "\u{feff}x", "\u{2028}", "e\u{301}", "\\u0041", " a "].map { Array($0.utf8) }
        for byte in UInt8.min...UInt8.max { every += [[byte], [0x61, byte, 0x62], Array(String(Unicode.Scalar(byte)).utf8)] }
        for _ in 0..<500 { every.append((0..<Int.random(in: 0...9, using: &random)).map { _ in UInt8.random(in: 0...255, using: &random) }) }
        var text: [UInt8] = []
        for bytes in every {
            let kv = KeyValue(key: bytes, value: bytes, modRevision: 1, version: 1)
            let event = ReceivedEvent(WatchEvent(kind: .put, kv: kv, previous: kv), at: Moment(milliseconds: 0))
            EventLines.append(event, to: &text)
        }
        let lines = text.split(separator: 0x0a)
        #expect(lines.count == every.count)
        for (line, bytes) in zip(lines, every) {
            let event = try #require(try JSONSerialization.jsonObject(with: Data(line)) as? [String: Any])
            for name in ["key", "value", "prev_value"] {
                let text = (event[name] as? String).map { Array($0.utf8) }
                let binary = (event["\(name)_base64"] as? String).flatMap { Data(base64Encoded: $0) }.map { Array($0) }
                #expect(text ?? binary == bytes, "\(name) \(bytes)")
            }
        }
    }

    @Test func privateFilesAreNeverOverwritten() throws {
        let path = NSTemporaryDirectory() + "qd-private-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: path) }
        try PrivateFile.create(path, [1, 2, 3])
        let failure = #expect(throws: FileFailure.self) { try PrivateFile.create(path, [4]) }
        #expect(failure?.number == EEXIST)
        #expect(FileManager.default.contents(atPath: path) == Data([1, 2, 3]))
        let mode = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
        #expect(mode == 0o600)
    }
}

@Suite struct MailboxTests {
    @Test func oldStatesAreReplacedAndTheRestKeepsItsOrder() {
        let mailbox = Mailbox()
        func state(_ name: String) -> DataEvent { .cluster(ClusterState(name: name, kind: .attached)) }
        mailbox.post(.notice("one", isBad: false))
        mailbox.post(state("old"))
        mailbox.post(.notice("two", isBad: false))
        mailbox.post(state("new"))
        let found = mailbox.take().map { event -> String in
            switch event {
            case .notice(let text, _): text
            case .cluster(let cluster): cluster.name
            default: "?"
            }
        }
        #expect(found == ["one", "new", "two"])
        #expect(mailbox.take().isEmpty)
    }

    @Test func descriptorIsReadableExactlyWhileSomethingWaits() {
        let mailbox = Mailbox()
        func isReadable() -> Bool {
            var polled = pollfd(fd: mailbox.descriptor, events: Int16(POLLIN), revents: 0)
            return poll(&polled, 1, 0) == 1
        }
        #expect(!isReadable())
        for _ in 0..<100 { mailbox.post(.notice("x", isBad: false)) }
        #expect(isReadable())
        #expect(mailbox.take().count == 100)
        #expect(!isReadable())
        mailbox.post(.notice("y", isBad: false))
        #expect(isReadable())
    }
}
