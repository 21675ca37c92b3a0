import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// The etcdctl that a playground puts first in a script's PATH. A stand-in for the user's etcdctl prints the variables
/// that it gets. `ScriptedPlaygroundTests` has the real one.
@Suite(.serialized) struct PlaygroundCtlTests {
    private static let standIn: String = """
        #!/bin/sh
        echo $(env | sed -n 's/^ETCDCTL_\\([A-Z]*\\)=.*/\\1/p' | sort)

        """

    /// Runs each line under one playground with TLS and a login, and returns the last line of each output.
    private func results(of lines: [String], installed: String? = standIn) throws -> [String] {
        let scratch = try Scratch()
        try installed?.write(toFile: scratch.file("etcdctl"), atomically: false, encoding: .utf8)
        chmod(scratch.file("etcdctl"), 0o755)
        let head: String = """
            own=$ETCDCTL_ENDPOINTS port=${ETCDCTL_ENDPOINTS##*:} quarterdeck=$1

            """
        let script: String = head + lines.map { "(\($0)) 2>&1 | tail -1 >>results\n" }.joined()
        try script.write(toFile: scratch.file("script"), atomically: false, encoding: .utf8)
        let start: String = """
            export PATH=$PWD:'\(try scratch.pathWithoutEtcd())' TMPDIR=$PWD HOME=$PWD
            "$0" playground --nodes 1 --base-port \(try TestPorts.base(1)) --tls --auth -- sh script "$0"
            """
        let (status, output) = try scratch.shell(start, Checkout.program)
        try #require(status == 0, "\(output)")
        let text = try String(contentsOfFile: scratch.file("results"), encoding: .utf8)
        return text.split(separator: "\n", omittingEmptySubsequences: false).dropLast().map(String.init)
    }

    private func expect(_ cases: [(line: String, result: String)], installed: String? = standIn) throws {
        let results: [String] = try results(of: cases.map(\.line), installed: installed)
        try #require(results.count == cases.count, "\(results)")
        for ((line, wanted), found) in zip(cases, results) {
            #expect(found == wanted, "\(line): \(found)")
        }
    }

    @Test func aVariableYieldsToItsFlagAndOtherAddressesGetNoCredentials() throws {
        try expect([
            ("etcdctl put a 1", "CACERT CERT ENDPOINTS KEY PASSWORD USER"),
            ("etcdctl --endpoints $own put a 1", "CACERT CERT KEY PASSWORD USER"),
            ("etcdctl get a --endpoints=https://localhost:$port --cacert x", "CERT KEY PASSWORD USER"),
            ("etcdctl --endpoints=:$port --user app:pw get a", "CACERT CERT KEY"),
            ("etcdctl --user app --password=pw --newer-flag=1 --cert=c --key k get a", "CACERT ENDPOINTS"),
            ("ETCDCTL_USER=app:pw etcdctl get a", "CACERT CERT ENDPOINTS KEY USER"),
            ("etcdctl put a -- --endpoints=db:1", "CACERT CERT ENDPOINTS KEY PASSWORD USER"),
            ("etcdctl --endpoints=db:1 put a 1", ""),
            ("etcdctl --endpoints=$own,db:1 put a 1", ""),
            ("etcdctl --endpoints=127.0.0.2:$port put a 1", ""),
            ("ETCDCTL_ENDPOINTS=db:1 etcdctl put a 1", "ENDPOINTS"),
            ("ETCDCTL_ENDPOINTS=db:1 ETCDCTL_PASSWORD=its etcdctl put a 1", "ENDPOINTS PASSWORD USER"),
            ("ETCDCTL_CACERT=its etcdctl --endpoints=db:1 put a 1", "CACERT"),
            ("etcdctl -d example.test get a", "ENDPOINTS"),
        ])
    }

    @Test func aWrapperThatSearchesPathAgainDoesNotFindTheLink() throws {
        try expect(
            [("etcdctl version | grep -c quarterdeck-.*/bin/", "0")], installed: "#!/bin/sh\ncommand -v etcdctl\n")
    }

    @Test func ourCtlRunsWhereNoEtcdctlIsInstalled() throws {
        try expect(
            [
                ("etcdctl --endpoints=localhost:$port put a 1", "OK"),
                ("etcdctl --endpoints=$own lock l -- etcdctl get a --print-value-only", "1"),
            ], installed: nil)
    }
}
