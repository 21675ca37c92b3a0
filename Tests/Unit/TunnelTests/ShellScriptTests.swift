import Foundation
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckTunnels

/// The reader of start scripts, with the system's shell as the judge.
@Suite(.needs) struct ShellScriptTests {
    private static let lines = [
        "A=one", "B='two words'", "export C=$A/x", "A=\"$B\" B=$A", "# it's etcd --no", "echo 'etcd --no' >/dev/null",
        "if false; then A=never; fi", "false && B=never", "C=$(echo 'a ) b' | tr -d ')')", "A=`echo up`", "C=$B",
        "cat >/dev/null <<EOF\netcd --no 'open\nEOF", "for x in 1; do C=loop; done", "A=", "true 2>&1 || exit 1",
    ]
    private static let pieces = [
        "--name=", "x", "$A", "${B}", "\"$C\"", "'$A'", "\"a\\\"b\"", "\\ ", "${D:-default}", "${A:-d}", " ", " ",
        " \\\n ", "\"a b\"", "''", "a#b", " 2>/dev/null ", "\"\\x\"",
    ]

    @Test func generatedScriptsStartEtcdWithTheShellsWords() throws {
        var state: UInt64 = 48
        func pick(_ choices: [String]) -> String {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return choices[Int(state >> 33) % choices.count]
        }
        var compared = 0
        for _ in 0..<300 {
            let arguments = (0..<5).map { _ in pick(Self.pieces) }.joined()
            let script = (0..<3).map { _ in pick(Self.lines) + "\n" }.joined() + "etcd " + arguments
            let environment = ["A": "a", "B": "b", "C": "c"]
            let found = try #require(EtcdCommand.find(in: ["sh", "-ec", script], environment: environment), "\(script)")
            guard found.arguments.allSatisfy(Variables.isKnown) else { continue }
            let judge = "A=a B=b C=c\netcd() { for w; do printf '[%s]' \"$w\"; done; }\n" + script
            let words = String(decoding: try TunnelProcess.run(["sh", "-c", judge], seconds: 60).output, as: UTF8.self)
            #expect(found.arguments.map { "[\($0)]" }.joined() == words, "\(script)")
            compared += 1
        }
        #expect(compared > 150)
    }

    @Test func valuesThatDoubleBecomeUnknown() throws {
        let script = "A=x\n" + String(repeating: "A=$A$A\n", count: 100) + "etcd --name=$A"
        let found = try #require(EtcdCommand.find(in: ["sh", "-c", script], environment: [:]))
        #expect(!Variables.isKnown(found.arguments[0]))
    }
}
