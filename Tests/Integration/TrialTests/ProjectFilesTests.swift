import Foundation
import QuarterdeckTestCertificates
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// A playground with a project's compose file and certificates.
@Suite(.serialized) struct ProjectFilesTests {
    private let scratch: Scratch
    private let port: Int

    init() throws {
        scratch = try Scratch()
        port = try TestPorts.base(3)
    }

    /// Runs a script in which `playground` reads compose.yaml, and returns the lines of both outputs.
    private func lines(services: String, _ script: String) throws -> [String] {
        try ("services:\n" + services).write(toFile: scratch.file("compose.yaml"), atomically: false, encoding: .utf8)
        let head: String = """
            export PATH='\(try scratch.pathWithoutEtcd())' TMPDIR=$PWD HOME=$PWD PORT=\(port)
            playground() { "$0" playground --config-file compose.yaml "$@"; }

            """
        let (status, output) = try scratch.shell(head + script, Checkout.program)
        #expect(status == 0, "\(output)")
        return output.split(separator: "\n").map(String.init)
    }

    @Test func theNodesHaveAdjacentPublishedPortsAndATakenPortIsRefused() throws {
        let services: String = (0..<2).map { index in
            "  e\(index): {image: etcd, command: 'etcd --initial-cluster a=x,b=y', ports: ['\(port + index):2379']}\n"
        }.joined()
        let script: String = """
            playground --data-dir d -- sh -c 'etcdctl put a 1; echo $ETCDCTL_ENDPOINTS'
            "$0" playground --data-dir d -- sh -c '
                etcdctl get a
                "$0" playground --config-file compose.yaml -- true || :' "$0"
            """
        let output: [String] = try lines(services: services, script)
        #expect(output.contains("127.0.0.1:\(port),127.0.0.1:\(port + 1)") && output.contains("1"), "\(output)")
        #expect(output.last?.contains("publishes port \(port), which is not free") == true, "\(output)")
    }

    @Test func replicasAreNodesAndOneServesTheProxysPort() throws {
        let services: String = """
              etcd: {image: etcd, deploy: {replicas: 3}}
              proxy: {image: etcd, command: 'etcd grpc-proxy start --endpoints etcd:2379', ports: ['$PORT:23790']}

            """
        let script: String = "playground -- etcdctl --endpoints=127.0.0.1:$PORT member list"
        let output: [String] = try lines(services: services, script)
        #expect(output.count { $0.contains(", started, ") } == 3, "\(output)")
        #expect(output.contains { $0.contains("(etcd) in 3 containers, with the client port \(port)") }, "\(output)")
    }

    /// The other server has the port that the playground leaves out.
    @Test func noCommandStartsBesideAnotherServerOnAPublishedPort() throws {
        let service: String = "  etcd: {image: etcd, ports: ['\(port + 10):2379', '\(port):2379']}\n"
        let script: String = """
            "$0" playground --nodes 1 --base-port $PORT --data-dir own -- sh -c '
                "$0" playground --config-file compose.yaml -- etcdctl --endpoints=localhost:$PORT put a 1
                echo status $?
                etcdctl get a --count-only -w fields' "$0"
            """
        let output: [String] = try lines(services: service, script)
        #expect(output.contains("status 1") && output.last == "\"Count\" : 0", "\(output)")
        #expect(output.contains { $0.contains("port \(port) belongs to another server") }, "\(output)")
    }

    @Test(arguments: [("embedded", "localhost"), ("process", "127.0.0.1")])
    func theProjectsClientsLogInByTheirCertificates(engine: String, host: String) throws {
        let folder: String = scratch.file("tls")
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let authority = try TestAuthority(in: folder)
        _ = try authority.issue("server", hosts: [host])
        for name in ["root", "guest"] { _ = try authority.issue(name, commonName: name) }
        _ = try authority.revoke([authority.issue("revoked", commonName: "root")])
        _ = try TestAuthority(in: folder, name: "other").issue("foreign", commonName: "root")
        let service: String = """
              etcd:
                image: bitnami/etcd
                ports: ['$PORT:2379']
                volumes: ['./tls:/certs']
                environment:
                  ETCD_ROOT_PASSWORD: pw
                  ETCD_CERT_FILE: /certs/server.pem
                  ETCD_KEY_FILE: /certs/server-key.pem
                  ETCD_TRUSTED_CA_FILE: /certs/ca.pem
                  ETCD_CLIENT_CRL_FILE: /certs/crl.pem
                  ETCD_CLIENT_CERT_AUTH: true
            """
        let script: String = """
            ls -il --full-time tls >before
            playground --engine \(engine) -- sh -c '
                etcdctl put a 1
                unset ETCDCTL_USER ETCDCTL_PASSWORD
                etcdctl put a 2 2>&1 | grep -o "user name is empty" | uniq
                export ETCDCTL_CACERT=tls/ca.pem
                for name in root guest revoked foreign; do
                    export ETCDCTL_CERT=tls/$name.pem ETCDCTL_KEY=tls/$name-key.pem
                    etcdctl put a 3 2>/dev/null || echo no $name
                done'
            ls -il --full-time tls | cmp before -
            """
        let output: [String] = try lines(services: service, script)
        let expected: [String] = ["OK", "user name is empty", "OK", "no guest", "no revoked", "no foreign"]
        #expect(Array(output.suffix(6)) == expected, "\(output)")
    }
}
