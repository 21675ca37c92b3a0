import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// `playground -- COMMAND`, as the command and its caller see it.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct TransparencyTests {}
}

extension Integration.TransparencyTests {
    private func playground(_ flags: [String] = []) throws -> [String] {
        ["playground", "--nodes", "1", "--base-port", "\(try TestPorts.base(1))"] + flags + ["--"]
    }

    @Test func aCommandRunsAsUnderEnv() async throws {
        let scratch = try Scratch()
        let command = [Checkout.root + "/Tests/Campaigns/transparency", quarterdeck, "\(try TestPorts.base(1))"]
        let campaign = try ChildProcess(command, environment: scratch.scriptEnvironment(), in: scratch)
        #expect(try await campaign.exit(seconds: 900) == 0, "\(campaign.output)\(campaign.errors)")
    }

    @Test(arguments: [("#!/bin/sh\r\n", "CR LF"), ("#!/no/shell -e\n", "its interpreter /no/shell does not exist")])
    func aScriptThatCannotStartHasItsReason(line: String, reason: String) async throws {
        let scratch = try Scratch()
        try line.write(toFile: scratch.file("script"), atomically: false, encoding: .utf8)
        chmod(scratch.file("script"), 0o755)
        let (status, process) = try await scratch.runQuarterdeck(playground() + ["./script"])
        #expect(status == 127 && process.errors.contains(reason), "\(process.errors)")
    }

    @Test func leadingAssignmentsSetVariables() async throws {
        let scratch = try Scratch()
        try "#!/bin/sh\necho \"$A|$B|$ETCDCTL_ENDPOINTS|$1\"\n".write(
            toFile: scratch.file("own"), atomically: false, encoding: .utf8)
        chmod(scratch.file("own"), 0o755)
        try #require(link(scratch.file("own"), scratch.file("a=b")) == 0)
        let variables = ["A=0", "A=1=/2", "B=", "ETCDCTL_ENDPOINTS=mine"]
        for program in [["PATH=.", "own"], ["./a=b"]] {
            let (status, process) = try await scratch.runQuarterdeck(playground() + variables + program + ["C=3"])
            #expect(status == 0 && process.output == "1=/2||mine|C=3\n", "\(process.output)\(process.errors)")
        }
        #expect(try await scratch.runQuarterdeck(playground() + variables).status == 64)
    }

    @Test func theChildrenOfAScriptEndWithItsSignal() async throws {
        let scratch = try Scratch()
        let child = "trap 'touch ended; exit' TERM; echo ready; while :; do sleep 0.1; done"
        let process = try scratch.startQuarterdeck(playground() + ["sh", "-c", "sh -c \"$0\"; true", child])
        try await eventually("the child") { process.output.contains("ready") }
        process.signal(SIGTERM)
        try await eventually("its end") { FileManager.default.fileExists(atPath: scratch.file("ended")) }
        #expect(try await process.exit() == 128 + SIGTERM)
    }

    @Test func itsCertificatesPassAStrictReader() async throws {
        let script = """
            verify="openssl verify -x509_strict -check_ss_sig -CAfile $ETCDCTL_CACERT"
            $verify $ETCDCTL_CACERT
            $verify -purpose sslclient $ETCDCTL_CERT
            $verify -purpose sslserver -verify_ip 127.0.0.1 -verify_hostname localhost ${ETCDCTL_CERT%/*}/server.crt
            """
        let (status, process) = try await Scratch().runQuarterdeck(playground(["--tls"]) + ["sh", "-ec", script])
        #expect(status == 0, "\(process.output)\(process.errors)")
    }
}
