import Foundation
import QuarterdeckModel
import QuarterdeckSystem
import Testing

@testable import QuarterdeckProject
@testable import QuarterdeckServe

@Suite struct PlaygroundSettingsTests {
    /// The kinds of entries that copies of etcd's sample files have.
    private static let boilerplate: String = """
        name: 'shop'
        data-dir:
        snapshot-count: 7000
        listen-client-urls: http://0.0.0.0:2379
        max-wals: 5
        enable-v2: true
        enable-pprof: true
        proxy: 'off'
        proxy-read-timeout: 0
        client-transport-security: {cert-file: , client-cert-auth: false}
        peer-transport-security: {peer-client-cert-auth: true, auto-tls: true}
        debug: false
        logger: capnslog
        log-level: debug
        force-new-cluster: true
        cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]
        tls-max-version: 'TLS1.3'
        """

    private func read(
        _ line: String = "", file: String? = nil, _ environment: [String: String] = [:], etcd: String? = nil,
        usesTLS: Bool = false
    ) throws -> PlaygroundSettings {
        let path: String = NSTemporaryDirectory() + "/etcd-\(UUID()).conf"
        defer { unlink(path) }
        try file?.write(toFile: path, atomically: false, encoding: .utf8)
        let words: [String] =
            line.split(separator: " ").map(String.init) + (file == nil ? [] : ["--config-file", path])
        return try PlaygroundSettings(
            GivenSettings(words, environment: environment), release: etcd.map { Release($0) }, usesTLS: usesTLS,
            usesAuth: false)
    }

    private func refusal(_ line: String = "", file: String? = nil, _ environment: [String: String] = [:]) -> String {
        #expect(throws: CommandFailure.self) { _ = try read(line, file: file, environment).flags.resolve() }?
            .description ?? ""
    }

    @Test func everySpellingIsStoredInOneFormThatCanBeReadAgain() throws {
        let flags = try read("/bin/etcd -max-txn-ops 0x100 --max-learners=2 --unsafe-no-fsync --logger zap").flags
        #expect(flags.arguments == ["--experimental-max-learners=2", "--max-txn-ops=256", "--unsafe-no-fsync=true"])
        #expect(try read(flags.arguments.joined(separator: " ")).flags == flags)
    }

    @Test(arguments: [
        "export ETCD_NAME=a ETCD_ROOT_PASSWORD=pw", "ETCD_NAME='a' ETCD_ROOT_PASSWORD=pw",
        "ETCD_NAME=a;ETCD_ROOT_PASSWORD=pw", "ETCD_ROOT_PASSWORD=pw && ETCD_NAME=a", "TZ=UTC ETCD_ROOT_PASSWORD=pw",
    ])
    func aSecondVariableOnALineCounts(line: String) throws { #expect(try read(file: line).login?.password == "pw") }

    @Test(
        arguments: [
            ("cert-file: c.pem", nil), ("client-cert-auth: false", nil), ("auto-tls: true", nil),
            ("client-cert-auth: true", "client-cert-auth"), ("trusted-ca-file: ca.pem", "trusted-ca-file"),
        ] as [(String, String?)])
    func clientsNeedACertificateAsInEtcd(entry: String, cause: String?) throws {
        let settings = try read(file: "listen-client-urls: https://a:2379\nclient-transport-security: {\(entry)}")
        #expect(settings.tlsDemand != nil && settings.certificateDemand == cause)
    }

    @Test(arguments: ["ETCD_NAME=a,ETCD_ROOT_PASSWORD=pw", "ETCD_NAME=a etcd --client-cert-auth"])
    func aSettingInsideAValueIsRefused(line: String) { #expect(refusal(file: line).contains("a further setting")) }

    @Test func aFileWithOnlyOtherVariablesIsNamedAsSuch() {
        #expect(refusal(file: "ETCDCTL_API=3\n").contains("none of its variables"))
    }

    @Test func realEtcdKeepsItsVotesInTheLogAndGetsOnlyItsOwnFlags() throws {
        let file: String = "log-level: warn\nmax-snapshots: 3\nlisten-client-urls: http://a:12379"
        #expect(try read(file: file, etcd: "3.7.1").flags.arguments == ["--max-snapshots=3"])
        let settings = try read(file: file, etcd: "3.8.0")
        #expect(settings.flags.arguments == [] && settings.notes[0].contains("--base-port 12379"))
    }

    @Test func allOwnedFlagsAreLeftOutAndNamedAtOnce() throws {
        let names: [String] = ["--name", "--wal-dir", "--listen-metrics-urls", "--peer-cert-file", "--log-outputs"]
        let settings = try read(names.map { $0 + "=x" }.joined(separator: " "))
        #expect(settings.flags.arguments == [] && settings.notes.count == 1)
        #expect(names.filter { !settings.notes[0].contains($0) } == [])
    }

    @Test(arguments: [nil, "3.4.23", "3.5.1", "3.6.4", "3.7.1", "3.8.0-alpha.0"])
    func boilerplateWorksOnEveryEngine(etcd: String?) throws {
        let settings = try read(file: Self.boilerplate, etcd: etcd)
        let hasV2: Bool = etcd.map { $0 < "3.6" } ?? false
        let expected: [String] = (etcd == nil ? [] : ["--enable-pprof=true"]) + (hasV2 ? ["--enable-v2=true"] : [])
        #expect(settings.flags.arguments == expected + ["--snapshot-count=7000"])
        #expect(settings.tlsDemand == nil && settings.notes.count == 1)
        for name in ["name", "logger", "force-new-cluster", "cipher-suites", "peer-client-cert-auth"] {
            #expect(settings.notes[0].contains(name), "\(settings.notes)")
        }
        #expect(settings.notes[0].contains("enable-v2") != hasV2 && !settings.notes[0].contains("max-wals"))
    }

    @Test func aFlagComesBeforeTheFileAndThatBeforeAVariable() throws {
        let environment: [String: String] = [
            "ETCD_MAX_TXN_OPS": "1", "ETCD_SNAPSHOT_COUNT": "2", "ETCD_AUTH_TOKEN_TTL": "3", "ETCD_ENDPOINTS": "a:1",
        ]
        let settings = try read("--max-txn-ops 9", file: "max-txn-ops: 5\nsnapshot-count: 7\n", environment)
        #expect(settings.flags.arguments == ["--auth-token-ttl=3", "--max-txn-ops=9", "--snapshot-count=7"])
        #expect(settings.flags.lastingArguments == ["--max-txn-ops=9", "--snapshot-count=7"])
        #expect(settings.notes == ["the nodes use ETCD_AUTH_TOKEN_TTL"])
    }

    @Test(arguments: [
        "ETCD_MAX_TXN_OPS=9", "# ETCD_NAME=a\r\nexport ETCD_MAX_TXN_OPS=\"9\" # more\r\n",
        "\u{feff}[member]\n; old\nETCD_MAX_TXN_OPS='9'\n", "    - ETCD_MAX_TXN_OPS=9\n    - TZ=UTC\n",
        "environment:\n  - \"ETCD_MAX_TXN_OPS=9\"\n", "ETCD_MAX_TXN_OPS: \"9\"\nALLOW_NONE_AUTHENTICATION: yes\n",
        "ETCD_INITIAL_CLUSTER=a=http://a:1,\\\n  b=http://b:1\nETCD_MAX_TXN_OPS=9\n", "N=9\nETCD_MAX_TXN_OPS=${N}\n",
        "ETCD_NAME=${HOST}\nETCD_MAX_TXN_OPS=${OPS:-9}\n", "DAEMON_ARGS=\"--name a \\\n --max-txn-ops 9\"\n",
        "#!/bin/sh\nset -e\nETCD_MAX_TXN_OPS=8\nETCD_MAX_TXN_OPS=9\nETCD_CORS=\n", "ETCD_CFG_MAX_TXN_OPS=9\n",
    ])
    func variablesAreReadAsPeopleWriteThem(file: String) throws {
        #expect(try read(file: file).flags.arguments == ["--max-txn-ops=9"])
    }

    @Test(arguments: [
        ("\nETCD_MAX_TXN_OPS=many", "line 2: ETCD_MAX_TXN_OPS=many: expected a number"),
        ("name: a\npre-vote: perhaps", "line 2: pre-vote=perhaps: expected true or false"),
        ("ETCD_NAME=a\nENV ETCD_CLIENT_CERT_AUTH=true", "line 2: expected NAME=value"),
        ("ETCD_ROOT_PASSWORD=s3cret$UNSET", "line 1: ETCD_ROOT_PASSWORD refers to a variable that is not set"),
        ("ETCD_ROOT_PASSWORD='a's3cret", "line 1: text behind a quoted value"),
        ("ETCD_ROOT_PASSWORD_FILE=/no/file", "there is no file /no/file"),
        ("ALLOW_NONE_AUTHENTICATION=no", "asks for a login"), ("ETCD_CLIENT_CERT_AUTH_FILE=f", "may restrict access"),
        ("ETCD_CONFIG_FILE=/no/file", "there is no such file"),
        ("apiVersion: v1\nkind: Pod\n", "this is for Kubernetes"),
        ("enable-v2: maybe", "line 1: enable-v2=maybe: expected true or false"),
        ("ETCD_MAX_WALS=many", "line 1: ETCD_MAX_WALS=many: expected a number"),
        ("ETCD_NAME=a\nA=a\n" + String(repeating: "A=$A$A$A$A\n", count: 15), "line 13: the variables expand to"),
    ])
    func aMistakeOrALostGuardIsRefused(file: String, reason: String) {
        let text: String = refusal(file: file)
        #expect(text.contains(reason) && !text.contains("s3cret"), "\(text)")
    }

    @Test func aWrongValueIsRefusedAlsoForAFlagThatIsLeftOut() {
        #expect(refusal("--enable-v2=maybe") == "--enable-v2=maybe: expected true or false")
    }

    @Test func theClientURLsDecideAboutTLS() throws {
        let guarded: String = "client-transport-security: {cert-file: /c, client-cert-auth: true}\n"
        #expect(try read(file: guarded).tlsDemand == "client-cert-auth")
        #expect(try read(file: guarded + "listen-client-urls: http://a:1").tlsDemand == nil)
        let mixed = try read(file: guarded + "listen-client-urls: http://a:1,HTTPS://b:1\ntls-min-version: TLS1.3")
        #expect(mixed.tlsDemand == "listen-client-urls" && mixed.flags.arguments == ["--tls-min-version=TLS1.3"])
        #expect(try read("", ["ETCD_CERT_FILE": "/a/client's"]).tlsDemand == nil)
        #expect(try read("", ["ETCD_CLIENT_CERT_AUTH": "1"]).tlsDemand == "ETCD_CLIENT_CERT_AUTH")
    }

    /// The peer ports are on 127.0.0.1. The highest TLS version admits no further client.
    @Test func noGuardOfTheClientPortIsDropped() throws {
        let guards: [ServeFlag] = ServeFlags.all.filter { $0.isGuard && $0.source == .anywhere }
        for flag in guards where !flag.name.hasPrefix("peer-") && flag.name != "tls-max-version" {
            let usesTLS: Bool = SharedFlags.proxyNames.contains(flag.name)
            for settings in [
                try read("--\(flag.name)=true", usesTLS: usesTLS),
                try read(file: "\(flag.name): true", usesTLS: usesTLS),
            ] {
                #expect(settings.tlsDemand != nil || settings.flags.values[flag.name] != nil, "\(flag.name)")
            }
        }
    }

    @Test func rootsPasswordIsTakenAndNeverNamed() throws {
        for settings in [try read(file: "ETCD_ROOT_PASSWORD=s3cr$et"), try read("", ["ETCD_ROOT_PASSWORD": "s3cr$et"])]
        {
            #expect(settings.login?.password == "s3cr$et" && settings.flags.arguments == [])
            #expect(settings.notes == ["the login is on, with root's password from ETCD_ROOT_PASSWORD"])
        }
    }

    @Test func valuesThatOnlyEtcdTakesAreAdjusted() throws {
        let settings = try read("--max-request-bytes 4294967296 --log-level WARNING --host-whitelist etcd")
        let expected = ["--host-whitelist=etcd,127.0.0.1", "--log-level=warn", "--max-request-bytes=536870912"]
        #expect(settings.flags.arguments == expected && settings.notes.count == 2)
    }

    @Test(arguments: [nil, "3.6.4"]) func anApplicationsOwnVariablesDoNotStopTheStart(etcd: String?) throws {
        let environment: [String: String] = [
            "ETCD_LOG_LEVEL": "verbose", "ETCD_HEARTBEAT_INTERVAL": "10s", "ETCD_AUTH_TOKEN": "s3cret",
        ]
        let settings = try read("", environment, etcd: etcd)
        #expect(settings.flags.arguments == [] && environment.keys.allSatisfy(settings.notes.joined().contains))
        #expect(!settings.notes.joined().contains("s3cret"))
        _ = try read(file: "ETCD_METRICS=true", etcd: etcd)
    }

    @Test func cipherSuitesForRSAKeysGetTheirTwins() throws {
        let suite: String = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
        let settings = try read("--cipher-suites " + suite, usesTLS: true)
        #expect(settings.flags.values["cipher-suites"] == suite + ",TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")
    }

    @Test func flagsAreCheckedAgainstEachOther() {
        #expect(refusal("--heartbeat-interval 500").contains("--election-timeout"))
    }

    @Test func aReleaseOfEtcdGetsItsOwnNames() throws {
        func arguments(_ etcd: String) throws -> [String] {
            let line: String = "--watch-progress-notify-interval 5s --feature-gates SetMemberLocalAddr=true"
            return try read(line, etcd: etcd).flags.translated(for: Release(etcd)).arguments
        }
        let newest: [String] = ["--feature-gates=SetMemberLocalAddr=true", "--watch-progress-notify-interval=5s"]
        #expect(try arguments("3.7.1") == newest)
        #expect(try arguments("3.8.0-alpha.0") == newest && Release("3.8.0-alpha.0").text == "3.8.0")
        #expect(try arguments("3.5.1") == ["--experimental-watch-progress-notify-interval=5s"])
    }
}
