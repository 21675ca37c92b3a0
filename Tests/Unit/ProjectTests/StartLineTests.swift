import Base
import QuarterdeckSystem
import Testing

@testable import QuarterdeckProject
@testable import QuarterdeckTunnels

/// A compose file, a pod and a unit agree about the line that starts etcd.
@Suite struct StartLineTests {
    /// The value of `--max-txn-ops` in a compose file, a pod and a unit. nil: the words do not start etcd.
    private func limits(_ words: [String]) throws -> [String?] {
        // Compose and the kubelet both read $$ as one dollar sign.
        let items: [String] = words.map { word in
            "\"" + word.replacing("$", with: "$$").replacing("\"", with: "\\\"").replacing("\n", with: "\\n") + "\""
        }
        let container: String = "{image: tools, command: [\(items.joined(separator: ", "))]}"
        let folder = try ProjectFolder(["compose.yaml": "services: {store: \(container)}"])
        let pod = try #require(try YAMLFile.compose("spec: {containers: [\(container)]}"))
        let unit = EtcdUnit("ExecStart=" + ShellText.line(words).replacing("\n", with: "; "))
        return [
            (try? folder.settings())?.flags.values["max-txn-ops"],
            EtcdPod(pod, source: "pod")?.settings.flags["max-txn-ops"],
            unit.settings(variables: [:])?.flags["max-txn-ops"],
        ]
    }

    @Test(arguments: [
        "exec", "gosu etcd", "nice", "ionice -c2 -n0", "nohup", "su-exec etcd:etcd", "nice -n -19 ionice -c 2",
        "/sbin/tini -g --", "dumb-init --", "env -u A B=1", "taskset -c 0-3", "chrt -f 10", "exec sudo -u etcd",
        "/docker-entrypoint.sh", "sudo --user etcd", "numactl --cpunodebind 0 --interleave all", "env --chdir /data",
    ])
    func etcdIsFoundBehindAWrapper(wrapper: String) throws {
        let line: String = wrapper + " etcd --max-txn-ops 9"
        for words in [line.split(separator: " ").map(String.init), ["sh", "-c", line]] {
            #expect(try limits(words) == ["9", "9", "9"], "\(words)")
        }
    }

    @Test(arguments: [
        "if [ -d /data ]; then exec etcd --max-txn-ops 1; fi\nexec etcd --max-txn-ops 9",
        "if [ -d /data ]; then exec etcd --max-txn-ops 9; else exec etcd --max-txn-ops 1; fi",
        "[ -d /data ] && exec etcd --max-txn-ops 1; mkdir /data && exec etcd --max-txn-ops 9",
        "etcd --max-txn-ops 1 & etcdctl user add a; kill $!; exec etcd --max-txn-ops 9",
        "etcd --max-txn-ops 9 || etcd --max-txn-ops 1",
        "join() {\n etcd --max-txn-ops 1\n}\nexec etcd --max-txn-ops 9",
        "function join { if true; then :; fi; etcd --max-txn-ops 1; }; exec etcd --max-txn-ops 9",
        "main() { export ETCD_MAX_TXN_OPS=9; exec etcd; }; main",
        "etcd --version; etcd grpc-proxy start & etcd --max-txn-ops 9 &",
        "case $1 in\netcd) exec etcd --max-txn-ops 9;; esac", "set -a; ETCD_MAX_TXN_OPS=9; exec $NUMA etcd",
        "cd /data && export ETCD_MAX_TXN_OPS=9 && exec $BIN/etcd", "exec bash -euo pipefail -c \"etcd -max-txn-ops 9\"",
    ])
    func theOrdinaryStartOfAScriptCounts(script: String) throws {
        #expect(try limits(["sh", "-c", script]) == ["9", "9", "9"])
    }

    @Test(arguments: ["exec chown etcd", "nice etcdctl get etcd", "gosu etcd sleep", "echo etcd", "etcd gateway start"])
    func anArgumentOrAProxyIsNotAMember(line: String) throws {
        #expect(try limits(["sh", "-c", line + " --max-txn-ops 9"]) == [nil, nil, nil])
    }
}
