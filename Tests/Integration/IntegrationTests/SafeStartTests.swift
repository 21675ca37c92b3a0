import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// A playground protects other servers and private data by default.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct SafeStartTests {}
}

extension Integration.SafeStartTests {
    /// Runs a script in a network of its own, where port 2379 is free. Its background processes end with it.
    private func inOwnNetwork(_ script: String) async throws -> String {
        let scratch = try Scratch()
        let head = """
            python3 -c 'import fcntl,socket,struct
            fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH22x", b"lo", 1))'
            listen() { python3 -c 'import socket,sys,time
            family = socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET
            s = socket.create_server((sys.argv[1], 2379), family=family)
            print(flush=True); time.sleep(600)' $1; }
            trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
            printf 'services: {etcd: {image: etcd, ports: ["2379:2379"]}}' >compose.yaml
            echo 'a: touch ran' >Procfile
            printf 'title: t\\nnodes: 1\\nsteps: [{run: touch ran}]' >s.yaml

            """
        let process = try ChildProcess(
            ["unshare", "--user", "--map-root-user", "--net", "bash", "-ec", head + script],
            environment: scratch.scriptEnvironment(), directory: scratch.path, in: scratch)
        #expect(try await process.exit(seconds: 240) == 0, "\(process.output)\(process.errors)")
        return process.output
    }

    @Test(arguments: [
        "listen 127.0.0.1", "listen 0.0.0.0", "listen 127.0.1.1", "listen ::1",
        "quarterdeck playground --nodes 1 --data-dir kept",
    ])
    func noProgramStartsBesideAnotherServerOnTheDefaultPort(server: String) async throws {
        let output = try await inOwnNetwork(
            """
            mkfifo up; \(server) >up & exec 3<up; read -r <&3
            while read -r line; do
                if quarterdeck $line 2>errors </dev/null || [ -e ran ]; then echo "ran: $line"; fi
                grep -q 'port 2379 belongs to another server' errors || cat errors
            done <<END
            playground --procfile Procfile
            playground --config-file compose.yaml -- touch ran
            test -- touch ran
            scenario s.yaml --allow-run
            playground --nodes 1 -- touch ran
            END
            eval "$(sed 's/.*type: //' errors)"; ls ran; pkill -P $! || true
            """)
        #expect(output == "ran\n")
    }

    @Test func temporaryPlaygroundsRunSideBySide() async throws {
        let inner = "quarterdeck playground --config-file compose.yaml -- printenv ETCDCTL_ENDPOINTS"
        #expect(try await inOwnNetwork("quarterdeck playground --nodes 1 -- \(inner)") == "127.0.0.1:2381\n")
    }

    @Test func aKeptPlaygroundThatHadToMoveGetsALineThatWorks() async throws {
        let output = try await inOwnNetwork(
            """
            quarterdeck playground --nodes 1 -- quarterdeck playground --data-dir d -- true
            mkfifo up; listen 127.0.0.1 >up & read -r <up
            if quarterdeck playground --data-dir d -- echo ran 2>errors; then exit 1; fi
            eval "$(sed 's/.*type: //' errors)"; pkill -P $!
            """)
        #expect(output == "ran\n")
    }

    /// A browser sends these without asking first.
    @Test(arguments: ["embedded", "process", "etcd"])
    func aWebPageNeedsItsOriginInCors(engine: String) async throws {
        let script = """
            url=http://$ETCDCTL_ENDPOINTS/v3
            ask() { curl -s -o /dev/null -w '%{http_code} ' "$@"; }
            put() { ask -H 'Content-Type: text/plain' -d '{"key":"YQ=="}' "$@" $url/kv/put; }
            put -H 'Origin: https://example.org'; put -H 'Origin: null'
            put -H 'Origin: http://rebound.test:2379' -H 'Host: rebound.test:2379'
            ask -H 'Origin: https://example.org' -H 'Connection: Upgrade' -H 'Upgrade: websocket' \
                -H 'Sec-WebSocket-Version: 13' -H 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==' -m 20 $url/watch
            # One connection, whose first request has no origin.
            ask http://$ETCDCTL_ENDPOINTS/version --next -s -o /dev/null -w '%{http_code} ' \
                -H 'Origin: https://example.org' -d '{"key":"YQ=="}' $url/kv/put
            etcdctl get a --keys-only
            put; put -H 'Origin: https://app.example:8443'; put -H "Origin: http://$ETCDCTL_ENDPOINTS"
            """
        let (status, process) = try await Scratch().runQuarterdeck(
            ["playground", "--nodes", "1", "--engine", engine, "--base-port", "\(try TestPorts.base(1))"]
                + ["--etcd-flags", "--cors=https://app.example:8443", "--", "sh", "-ec", script])
        #expect(status == 0 && process.output == "403 403 403 403 200 403 200 200 200 ", "\(process.errors)")
    }

    @Test func aPeerPortRefusesWebPages() async throws {
        try await withServers { cluster in
            for (headers, status) in [([], "200"), (["origin: https://example.org"], "403")] {
                let request = "GET /members HTTP/1.1\r\n" + (headers + ["Host: a", "", ""]).joined(separator: "\r\n")
                let answer = try await HTTPExchange.run(request, port: cluster.nodes[0].peerPort)
                #expect(answer.status.hasPrefix(status))
            }
        }
    }

    @Test func privateDataStayPrivateInTheirDirectory() async throws {
        let scratch = try Scratch()
        try "/a: secret".write(toFile: scratch.file("keys.yaml"), atomically: true, encoding: .utf8)
        chmod(scratch.file("keys.yaml"), 0o600)
        let start = ["playground", "--nodes", "1", "--base-port", "\(try TestPorts.base(1))", "--data-dir", "d"]
        let stranger = ["--", "sh", "-c", "curl -s --interface 127.0.0.2 http://$ETCDCTL_ENDPOINTS/version; true"]
        for flags in [["--from", "keys.yaml"], []] {
            let (status, process) = try await scratch.runQuarterdeck(start + flags + stranger)
            #expect(status == 0 && process.output == "" && process.errors.contains("only your own processes"))
        }
        let copy = "quarterdeck playground --nodes 1 --base-port \(try TestPorts.base(1)) --from $ETCDCTL_ENDPOINTS "
        let nested = try ChildProcess(
            [quarterdeck] + start + ["--", "sh", "-c", copy + "-- sh -c '\(stranger[3])'"],
            environment: scratch.scriptEnvironment(), directory: scratch.path, in: scratch)
        #expect(try await nested.exit(seconds: 120) == 0 && nested.output == "", "\(nested.errors)")
        let (status, open) = try await scratch.runQuarterdeck(start + ["--listen", "0.0.0.0"] + stranger)
        #expect(status == 64 && open.errors.contains("Add --auth or --tls"), "\(open.errors)")
        #expect(try await scratch.runQuarterdeck(start + ["--auth"] + stranger).1.output.contains("etcdserver"))
    }

    /// The new user makes each reset restart the nodes.
    @Test func aResetNeverUsesARevisionAgain() async throws {
        let script = """
            revision() { etcdctl put a b -w fields | sed -n 's/"Revision" : //p'; }
            for round in 1 2; do
                etcdctl user add u:p >&2; before=$(revision); quarterdeck fault reset data >&2
                test "$(revision)" -gt "$before"
                if timeout 60 etcdctl watch a --rev "$before" 2>errors; then exit 1; fi; grep -q compacted errors
            done
            """
        let (status, process) = try await Scratch().runQuarterdeck(
            ["playground", "--base-port", "\(try TestPorts.base(3))", "--", "sh", "-ec", script])
        #expect(status == 0, "\(process.errors)")
    }
}
