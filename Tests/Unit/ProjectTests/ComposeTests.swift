import Foundation
import QuarterdeckPlatform
import QuarterdeckTestCertificates
import Testing

@testable import QuarterdeckProject

/// `Tests/Campaigns/compose` compares the reading of generated files with that of Compose itself.
@Suite struct ComposeTests {
    private static let image: String = "image: quay.io/coreos/etcd:v3.5.9"

    /// - Parameter entries: of the service etcd, in YAML's flow style.
    private func project(_ entries: String, _ files: [String: String] = [:]) throws -> ProjectFolder {
        try ProjectFolder(files.merging(["compose.yaml": "services:\n  etcd: {\(entries)}\n"]) { $1 })
    }

    @Test(arguments: [
        "\(image), command: etcd --max-txn-ops 9", "\(image), command: [/usr/local/bin/etcd, -max-txn-ops, 9]",
        "\(image), entrypoint: /usr/local/bin/etcd, command: ['--max-txn-ops=9']",
        "image: 'registry.k8s.io/etcd:3.5.9-0', command: '--max-txn-ops=${OPS:-${NONE:-9}}'",
        "image: 'localhost:5000/rancher/mirrored-coreos-etcd@sha256:ab', environment: [ETCD_MAX_TXN_OPS=$NINE]",
        "image: bitnami/etcd, environment: {ETCD_MAX_TXN_OPS: 011, ALLOW_NONE_AUTHENTICATION: yes}",
        "build: ., env_file: [etcd.env, {path: none.env, required: false}]",
        #"image: patroni, command: "etcd --max-txn-ops 9\n  > log""#,
        "extends: {file: base/base.yml, service: base}",
        #"\#(image), command: 'sh -c "rm -rf /data && exec etcd --name $$(hostname) --max-txn-ops 9 2>&1"'"#,
        #"\#(image), environment: [F=--max-txn-ops 9], entrypoint: [bash, -ec, 'etcd $$F & wait']"#,
        #"\#(image), command: [sh, -c, "cat <<END\netcd --x\nEND\nexport ETCD_MAX_TXN_OPS=9\netcd \\\n --name a"]"#,
        "\(image), entrypoint: /start.sh, volumes: ['./start.sh:/start.sh:ro']",
        "\(image), command: etcd --config-file /c/etcd.yml --snapshot-count 5, volumes: ['.:/c']",
        "image: bitnami/etcd, volumes: ['./etcd.yml:/opt/bitnami/etcd/conf/etcd.yaml']",
    ])
    func aSettingIsFoundWhereverProjectsPutIt(entries: String) throws {
        let folder = try project(
            entries,
            [
                ".env": "NINE=9 # a comment\n", "etcd.env": "\u{feff}ETCD_MAX_TXN_OPS=\"${NINE}\"\r\n",
                "etcd.yml": "max-txn-ops: 9\n", "start.sh": "#!/bin/sh\nN=9\nexec etcd --max-txn-ops=$N \"$@\"\n",
                "base/base.yml": "services: {base: {image: etcd, env_file: ../etcd.env}}",
            ])
        #expect(try folder.settings().flags.arguments == ["--max-txn-ops=9"])
    }

    private static let cluster: String = """
        x-etcd: &etcd
          image: gcr.io/etcd-development/etcd:v3.5.21
          environment: {ETCD_INITIAL_CLUSTER: 'a=http://a:2380,b=http://b:2380,c=http://c:2380'}
        services:
          alone: {image: bitnami/etcd, ports: ['3379:2379'], environment: [ETCD_MAX_TXN_OPS=9]}
          a: {<<: *etcd, ports: ['2380:2380', '127.0.0.1:2379:2379/tcp'], healthcheck: {test: [CMD, 'true']}}
          b: {<<: *etcd, command: 'etcd --listen-client-urls http://0.0.0.0:4001', ports: ['5000-5001:4000-4001']}
          c: {<<: *etcd, ports: [2379, {target: 2379, published: 7, protocol: udp}]}
          debug: {image: etcd, profiles: [debug], network_mode: host}
          etcd-init: {<<: *etcd, entrypoint: [sh, -c, 'etcdctl --endpoints a:2379 put etcd 1']}
          etcd-setup: {<<: *etcd, entrypoint: /setup.sh}
          etcd-proxy: {<<: *etcd, command: etcd grpc-proxy start}
          etcdkeeper: {image: evildecay/etcdkeeper, env_file: none.env}
          app: {image: '${APP:?}', command: --etcd a:2379, environment: [ETCD_ROOT_PASSWORD=pw]}
        """

    @Test func theClusterOnTheDefaultPortIsChosenAndAllElseIsNamed() throws {
        let folder = try ProjectFolder(["compose.yaml": Self.cluster])
        let cluster = try #require(try folder.given().compose)
        #expect(cluster.names == ["a", "b", "c"] && cluster.ports == [2_379, 5_001, nil])
        let settings = try folder.settings()
        #expect(settings.flags.arguments == [] && settings.login == nil)
        for name in ["#alone", "debug", "etcd-init", "etcd-setup", "etcd-proxy", "etcdkeeper", "app", "healthcheck"] {
            #expect(settings.notes.joined().contains(name), "\(settings.notes)")
        }
    }

    @Test func aServiceAfterTheFileChoosesItsCluster() throws {
        let folder = try ProjectFolder(["compose.yaml": Self.cluster])
        #expect(try folder.given("compose.yaml#alone").compose?.ports == [3_379])
        #expect(try folder.given("compose.yaml#debug").compose?.ports == [2_379])
        #expect(try folder.given("compose.yaml#c").compose?.names == ["a", "b", "c"])
        #expect(folder.refusal("compose.yaml#etcd-init").contains("no service etcd-init that starts an etcd server"))
    }

    @Test(
        arguments: [
            ("deploy: {replicas: 3}", [nil, nil, nil]), ("scale: '${N:-2}', ports: ['2379:2379']", [2_379, nil]),
            ("deploy: {replicas: 2}, ports: ['3000-3005:2379']", [3_000, 3_001]), ("deploy: {replicas: 0}", [nil]),
        ] as [(String, [Int?])])
    func eachReplicaIsANode(entries: String, ports: [Int?]) throws {
        let folder = try project("\(Self.image), \(entries)")
        let cluster = try #require(try folder.given().compose)
        #expect(cluster.names == ["etcd"] && cluster.ports == ports)
        #expect(!cluster.omissions.contains { ["deploy", "scale"].contains($0.label) })
    }

    @Test func aServiceWithoutReplicasDoesNotStart() throws {
        let folder = try ProjectFolder([
            "compose.yaml": "services: {etcd: {image: etcd, scale: 0}, b: {image: etcd, deploy: {mode: global}}}"
        ])
        #expect(try folder.given().compose?.names == ["b"])
        #expect(try folder.settings().notes.joined().contains("deploy"))
    }

    @Test(
        arguments: [
            (
                "grpc-proxy start --endpoints=b:2379 --listen-addr=0.0.0.0:2379", [3_379, 4_000],
                "a node serves port 4000"
            ),
            ("gateway start --endpoints http://store:2379,x:1", [3_379, 5_000], "port 5001 of proxy (a node has one"),
            ("grpc-proxy start --endpoints=other:2379", [3_379, nil], "of proxy (its --endpoints do not name"),
            ("grpc-proxy start --endpoints=a:2379 --namespace=/x", [3_379, nil], "a proxy with --namespace"),
            ("grpc-proxy start --endpoints=a:2379 --trusted-ca-file=/ca", [3_379, nil], "with --trusted-ca-file"),
        ] as [(String, [Int?], String)])
    func theProxysPortIsServedOrNamed(command: String, ports: [Int?], note: String) throws {
        let text: String = """
            services:
              proxy: {image: etcd, command: 'etcd \(command)', ports: ['4000:2379', '5000:23790', '5001:23790']}
              a: {image: etcd, command: 'etcd --initial-cluster a=x,b=y', ports: ['3379:2379']}
              b: {image: etcd, command: 'etcd --initial-cluster a=x,b=y', container_name: store}
            """
        let folder = try ProjectFolder(["compose.yaml": text])
        let cluster = try #require(try folder.given().compose)
        #expect(cluster.names == ["a", "b"] && cluster.ports == ports)
        #expect(ports.compactMap(\.self).allSatisfy(cluster.allPorts.contains))
        let notes: String = try folder.settings().notes.joined()
        #expect(notes.contains(note), "\(notes)")
    }

    @Test func onlyBitnamisScriptsTakeRootsPassword() throws {
        let variables: String = "environment: ['ETCD_ROOT_PASSWORD=s3cr$$e$tail']"
        let settings = try project("image: bitnami/etcd, " + variables).settings()
        #expect(settings.login?.password == "s3cr$e" && !settings.notes.joined().contains("tail"))
        for entries in [Self.image, "image: bitnami/etcd, command: etcd"] {
            let other = try project("\(entries), \(variables)").settings()
            #expect(other.login == nil && other.notes.joined().contains("ETCD_ROOT_PASSWORD"))
        }
    }

    @Test func onlyMountedCertificatesAreRead() throws {
        let folder = try ProjectFolder()
        let pair = try TestAuthority(in: folder.path).issue("server")
        func settings(_ mount: String, _ place: String) throws -> PlaygroundSettings {
            let flags = "--cert-file \(place)/\(pair.certificate.fileName) --key-file \(place)/\(pair.key.fileName)"
            try folder.write("services: {etcd: {\(Self.image), command: '\(flags)', \(mount)}}", to: "compose.yaml")
            return try folder.settings()
        }
        #expect(try settings("volumes: ['.:/tls:ro']", "/tls").certificates?.paths == [pair.certificate, pair.key])
        for (mount, place) in [("volumes: ['tls:/tls']", "/tls"), ("volumes: ['.:/tls']", folder.path)] {
            let unread = try settings(mount, place)
            #expect(unread.tlsDemand != nil && unread.certificates == nil)
            #expect(unread.notes.joined().contains("not mounted"))
        }
    }

    @Test(arguments: [
        ("image: redis", "none of its services is an etcd server"),
        ("\(image), command: etcd --enable-v2=maybe", "line 2: --enable-v2=maybe: expected true or false"),
        ("\(image), command: etcd --max-txn-opps 1", "line 2: unknown flag --max-txn-opps"),
        ("\(image), command: 'etcd \"a'", "line 2: a quote"), ("\(image), env_file: none", "there is no env_file"),
        ("\(image), environment: ['A=${PORT:?}']", "PORT needs a value"), ("\(image), ports: ['x:2379']", "65535"),
        ("\(image), command: [sh, -c, 'etcd --client-cert-auth=$$(cat f)']", "may restrict access"),
        ("image: bitnami/etcd, environment: [ALLOW_NONE_AUTHENTICATION=no]", "asks for a login"),
        ("image: bitnami/etcd, environment: [ETCD_ROOT_PASSWORD_FILE=/etc/hostname]", "not mounted"),
        ("\(image), deploy: {replicas: many}", "line 2: expected a number of replicas"),
        ("extends: etcd", "extend each other"), ("\(image), env_file: bomb", "bomb: line 12: the variables expand"),
        ("\(image), command: [sh, -c, 'A=a;\(String(repeating: "A=$$A$$A$$A$$A;", count: 30)) etcd']", "expand to"),
        ("\(image), command: '\(String(repeating: "${A:-", count: 99) + String(repeating: "}", count: 99))'", "nested"),
    ])
    func aMistakeALostGuardOrABombIsRefused(entries: String, reason: String) throws {
        let bomb: String = "A=a\n" + String(repeating: "A=$A$A$A$A\n", count: 30)
        let folder = try project(entries, ["bomb": bomb])
        let text: String = folder.refusal()
        #expect(text.hasPrefix("--config-file \(folder.path)/compose.yaml: ") && text.contains(reason), "\(text)")
    }

    @Test(arguments: [
        ("ports: ['192.0.2.1:12379:2379']", "the address 192.0.2.1 (the nodes listen on 127.0.0.1)"),
        ("ports: [{host_ip: '::1', published: 12379, target: 2379}]", "the address ::1 ("),
        ("network_mode: 'service:vpn'", "the ports of service:vpn (publish them in etcd)"),
        ("configs: [{source: own, target: /opt/bitnami/etcd/conf/etcd.yaml}]", "configs.own (not a file"),
        ("secrets: [own]", "secrets.own (not a file"),
        ("environment: ['ETCD_NAME=a$COMPOSE_PROJECT_NAME']", "COMPOSE_PROJECT_NAME is not set"),
    ])
    func anEntryThatIsNotFollowedIsNamed(entries: String, note: String) throws {
        let text: String = """
            services: {etcd: {image: bitnami/etcd, \(entries)}, vpn: {image: vpn, ports: ['12379:2379']}}
            configs: {own: {content: 'max-txn-ops: 9'}}
            secrets: {own: {environment: OWN}}
            """
        let notes: [String] = try ProjectFolder(["compose.yaml": text]).settings().notes
        #expect(notes.joined().contains(note), "\(notes)")
    }

    @Test(arguments: [
        ("", "the file is empty"), (" \n", "the file is empty"),
        ("services: {etcd: {image: etcd}}\n---\nservices: {etcd: {ports: ['12379:2379']}}", "another document"),
    ])
    func aFileWithoutExactlyOneDocumentIsRefused(text: String, reason: String) throws {
        #expect(try ProjectFolder(["compose.yaml": text]).refusal().contains(reason))
    }

    @Test func anIncludedFileHasItsOwnFolderAndVariables() throws {
        let folder = try ProjectFolder([
            "compose.yaml": "include: [infra/etcd.yml]", "infra/.env": "PORT=12379", "loop.yml": "include: [loop.yml]",
            "infra/etcd.yml": "services: {etcd: {image: etcd, ports: ['$PORT:2379']}}",
        ])
        #expect(try folder.given().compose?.ports == [12_379])
        #expect(try folder.given("compose.yaml", ["PORT": "2000"]).compose?.ports == [2_000])
        #expect(folder.refusal("loop.yml").contains("include each other"))
    }
}
