import ArgumentParser
import QuarterdeckServe
import Testing

@testable import QuarterdeckApp
@testable import QuarterdeckConsoleCommands
@testable import QuarterdeckRunner

/// The command lines and variables of the container image.
@Suite struct ContainerTests {
    @Test(arguments: [
        ("etcd", "serve"),
        ("/usr/local/bin/etcd -name a", "serve -name a"),
        ("etcd --version", "serve --version"),
        ("etcd serve --name a", "serve --name a"),
        ("/opt/etcd/quarterdeck --nodes 5", "--nodes 5"),
        ("not-etcd", ""),
    ]) func calledAsEtcdItServes(_ line: String, _ meant: String) {
        #expect(Quarterdeck.arguments(of: line.split(separator: " ").map(String.init)).joined(separator: " ") == meant)
    }

    @Test func onlyVariablesOfFlagsConfigureAMember() {
        #expect(ServeCommand.choosingVariable(in: ["ETCD_NAME": "a"]) == "ETCD_NAME")
        #expect(ServeCommand.choosingVariable(in: ["ETCD_CONFIG_FILE": "a"]) == "ETCD_CONFIG_FILE")
        let others = ["ETCD_ENDPOINTS": "a:1", "ETCD_PORT": "tcp://a:1", "ETCD_VERSION": "3.5", "ETCD_NAME": ""]
        #expect(ServeCommand.choosingVariable(in: others) == nil)
    }

    @Test func flagsTakePrecedenceOverVariables() throws {
        let variables = try PlaygroundVariables.arguments([
            "QUARTERDECK_NODES": "5", "QUARTERDECK_LISTEN": "0.0.0.0", "QUARTERDECK_AUTH": "true",
            "QUARTERDECK_TLS": "false", "QUARTERDECK_DATA_DIR": "",
        ])
        let command = try PlaygroundCommand.parse(variables + ["--listen", "127.0.0.1", "--auth"])
        #expect(command.playground.nodes == 5 && command.playground.auth && !command.playground.tls)
        #expect(command.playground.dataDirectory == nil && command.container.network == .loopback)
    }

    @Test(arguments: [
        ("NODES", "4"), ("TLS", "perhaps"), ("LISTEN", "everywhere"), ("ADVERTISE", "http://etcd:2379"),
        ("FAULT_LISTEN", "9380"), ("FAULT_LISTEN", ":0"),
    ]) func aWrongVariableIsNamed(_ name: String, _ value: String) throws {
        let error = try #require(throws: (any Error).self) {
            try PlaygroundVariables.arguments(["QUARTERDECK_" + name: value])
        }
        #expect("\(error)".hasPrefix("QUARTERDECK_\(name)=\(value): "))
    }

    /// The runner has its own list, because it does not link the program.
    @Test func theRunnerKeepsEveryVariableFromTheTests() {
        let words = PlaygroundCommand.helpMessage(includeHidden: true).split { !$0.isLetter && $0 != "-" }
        let names = words.filter { $0.hasPrefix("--") }.map { PlaygroundVariables.name(of: String($0.dropFirst(2))) }
        let variables = PlaygroundVariables.effective(Dictionary(names.map { ($0, "1") }) { $1 }, typed: [])
        #expect(variables["QUARTERDECK_TLS"] != nil && TestBundle.inherited(from: variables).isEmpty)
    }

    @Test func theFaultPortNeedsItsFlagAndAToken() throws {
        func isOpen(_ flags: [String], token: String?) throws -> Bool {
            let environment = token.map { ["QUARTERDECK_FAULT_TOKEN": $0] } ?? [:]
            let parsed = try PlaygroundContainerFlags.parse(flags)
            return try parsed.faultPort(environment, network: .loopback, isReadOnly: false) != nil
        }
        #expect(try !isOpen(["--listen", "0.0.0.0"], token: "secret"))
        #expect(try isOpen(["--fault-listen", ":9380"], token: "secret"))
        for token in [nil, "", "two words"] {
            #expect(throws: ValidationError.self) { try isOpen(["--fault-listen", ":9380"], token: token) }
        }
    }
}
