import Foundation
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckLaunch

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

    private static let moreLines: [String] = [
        "true && A=chained", "true || B=never", "false && { A=never; C=never; }", "{ A=grouped; }", "set -a",
        "E=own", "export E", "export E=\"$B\" A=$B", "A=1 B=$A true", "case a in etcd) A=never;; esac",
        "if false; then etcd --no; fi", "cat <<-A <<'B' >/dev/null\netcd --no\n\tA\netcd --no\nB", "true 2>&-",
        "B=${A:+set}", "C=${N:-$(echo x)}", "C=${B##*o}", "A=$((1 + 2))", "E=${N-\"a b\"}",
    ]
    private static let morePieces: [String] = [
        "${N:-${B}}", "${A:+p}", "${A-d}", "\"${B}x\"", "\\$A", "$", "\"$\"", "${#A}", "${A:?}", "'\\'", "=", "é", "\t",
    ]
    private static let prefixes: [String] = ["", "", "E=$A ", "A=x E=$A ", "true && export E=c && ", "true &&\n"]

    private static func pick(_ choices: [String], _ state: inout UInt64) -> String {
        state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return choices[Int(state >> 33) % choices.count]
    }

    private func start(_ script: String, _ environment: [String: String] = [:]) -> EtcdCommand? {
        EtcdFinder.member(in: ["sh", "-ec", script], environment: environment)
    }

    private func output(of script: String) throws -> String {
        let (process, pipe) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: "/bin/sh")
        process.arguments = ["-c", script]
        process.environment = ["PATH": "/usr/bin:/bin"]
        process.standardOutput = pipe
        try process.run()
        defer { process.waitUntilExit() }
        return String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    }

    @Test func generatedScriptsGiveEtcdTheShellsVariables() throws {
        var state: UInt64 = 134
        func pick(_ count: Int, of choices: [String]) -> [String] {
            (0..<count).map { _ in Self.pick(choices, &state) }
        }
        var compared: Int = 0
        for _ in 0..<300 {
            let head: [String] = pick(3, of: Self.lines + Self.moreLines) + pick(1, of: Self.prefixes)
            let line: String = head.joined(separator: "\n")
            let arguments: String = pick(4, of: Self.pieces + Self.morePieces).joined()
            let script: String = line + "etcd " + arguments
            let found = try #require(start(script, ["A": "a", "B": "b", "C": "c"]), "\(script)")
            let words: [String] = [found.environment["E"] ?? ""] + found.arguments
            guard words.allSatisfy(Variables.isKnown) else { continue }
            // A child process sees only the exported variables.
            let program: String = #"sh -c 'printf "[%s]" "$E" "$@"' etcd "#
            let judged: String = try output(of: "export A=a B=b C=c\n" + line + program + arguments)
            #expect(words.map { "[\($0)]" }.joined() == judged, "\(script)")
            compared += 1
        }
        #expect(compared > 100)
    }

    @Test func generatedScriptsStartEtcdWithTheShellsWords() throws {
        var state: UInt64 = 48
        func pick(_ choices: [String]) -> String { Self.pick(choices, &state) }
        var compared = 0
        for _ in 0..<300 {
            let arguments = (0..<5).map { _ in pick(Self.pieces) }.joined()
            let script = (0..<3).map { _ in pick(Self.lines) + "\n" }.joined() + "etcd " + arguments
            let environment = ["A": "a", "B": "b", "C": "c"]
            let found = try #require(start(script, environment), "\(script)")
            guard found.arguments.allSatisfy(Variables.isKnown) else { continue }
            let judge = "A=a B=b C=c\netcd() { for w; do printf '[%s]' \"$w\"; done; }\n" + script
            let words = try output(of: judge)
            #expect(found.arguments.map { "[\($0)]" }.joined() == words, "\(script)")
            compared += 1
        }
        #expect(compared > 150)
    }

    @Test func aFunctionMayOrMayNotHaveAssigned() throws {
        let found = try #require(start("A=1; B=2; f() { A=3; }; etcd $A $B"))
        #expect(found.arguments.map(Variables.isKnown) == [false, true])
    }

    @Test(arguments: [
        ("set -- --name a; etcd \"$@\"", true), ("a=(--name a); etcd --debug=true \"${a[@]}\"", true),
        ("etcd --name $HOST --data-dir=$DATA", false),
    ])
    func anUnknownWordMayBeFlags(script: String, mayBeFlags: Bool) {
        #expect(start(script)?.hasUnknownFlags == mayBeFlags)
    }

    @Test func valuesThatDoubleBecomeUnknown() throws {
        let script = "A=x\n" + String(repeating: "A=$A$A\n", count: 100) + "etcd --name=$A"
        let found = try #require(start(script))
        #expect(!Variables.isKnown(found.arguments[0]))
    }
}
