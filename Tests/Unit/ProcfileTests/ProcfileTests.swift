import Base
import Foundation
import QuarterdeckLaunch
import QuarterdeckSystem
import QuarterdeckTestSupport
import Synchronization
import Testing

@testable import QuarterdeckProcfile

@Suite struct ProcfileTests {
    @Test func linesAsGoremanReadsThem() throws {
        let file = try Procfile(
            """
            # Use goreman to run `go install github.com/mattn/goreman@latest`

            web:  ./server --listen http://127.0.0.1:$PORT  # kept: the shell's
              worker : sleep 1
            #proxy: bin/etcd grpc-proxy start
            nothing here
            """)
        #expect(
            file.entries == [
                .init(name: "web", command: "./server --listen http://127.0.0.1:$PORT  # kept: the shell's", line: 3), .init(name: "worker", command: "sleep 1", line: 4),
            ])
        #expect(file.remarks.map(\.description) == ["line 6: no \"name: command\", left out"])
    }

    @Test(arguments: [
        ("", "no service"), ("#a: b\n", "no service"), ("a: b\na: c", "line 2: a is in line 1 already"), ("a:", "line 1: a has no command"), ("a\u{1b}[m: b", "control character"),
    ]) func whatCannotRunIsRefused(_ text: String, _ mention: String) throws {
        let fault = try #require(throws: TextFile.Fault.self) { try Procfile(text) }
        #expect(fault.description.contains(mention), "\(fault)")
    }

    @Test func linesAreJoinedAtABackslash() throws {
        let file = try Procfile(
            """
            web: ./server \\
              --port $PORT \\
              --name a:b
            # off: ./old \\
                --key: x
            # a remark that ends with \\
            worker: echo 'two \\\\'
            last: true \\
            """)
        #expect(file.entries.map(\.name) == ["web", "worker", "last"])
        #expect(file.entries.map(\.command) == ["./server   --port $PORT   --name a:b", "echo 'two \\\\'", "true"])
        #expect(file.entries.map(\.line) == [1, 7, 8] && file.remarks.isEmpty)
    }

    @Test func filesAsEditorsSaveThem() throws {
        let path = NSTemporaryDirectory() + "qd-procfile-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let units = Array("\u{feff}web: echo é\r\nb: c\r\n".utf16).flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
        try Data(units).write(to: URL(fileURLWithPath: path))
        #expect(try Procfile.read(path).entries.map(\.command) == ["echo é", "c"])
        #expect(try #require(throws: CommandFailure.self) { try Procfile.read(path + ".none") }.description.contains("there is no such file"))
    }
}

@Suite struct EnvironmentFileTests {
    private func variables(_ text: String) throws -> [String: String] { try EnvironmentFile(text, outside: ["HOME": "/h"]).variables }

    @Test func valuesAsPeopleWriteThem() throws {
        #expect(
            try variables(
                """
                # comment
                export A=1 # the rest is a comment
                B = two words
                C='$A as it is # here'
                D="line\\none $A ${HOME}/x \\$A"
                E=$HOME/bin:${A}
                F=a#b
                G: yaml
                H=
                I="two
                lines" # and a comment
                J='{"a": 1}'
                """)
                == [
                    "A": "1", "B": "two words", "C": "$A as it is # here", "D": "line\none 1 /h/x $A", "E": "/h/bin:1", "F": "a#b", "G": "yaml", "H": "", "I": "two\nlines",
                    "J": "{\"a\": 1}",
                ])
    }

    @Test func noVariableOfALineIsLost() throws {
        let text: String = """
            export A=1 B="x y" C='z'  D= E=$A # F=1
            G=1; export H=2
            DSN=host=a port=1
            export OPTS=--x="a I=1" J=k;l=m
            K=1 L=2
            """
        let file = try EnvironmentFile(text)
        #expect(
            file.variables == [
                "A": "1", "B": "x y", "C": "z", "D": "", "E": "1", "G": "1", "H": "2", "DSN": "host=a port=1",
                "OPTS": "--x=\"a I=1\"", "J": "k;l=m", "K": "1 L=2",
            ])
        #expect(file.remarks.map(\.line) == [5])
    }

    /// A comment needs a blank before it, and text that names no variable stays.
    @Test func signsInValuesStay() throws {
        let found = try variables(
            """
            COLOUR=#ff8800
            EMPTY= # a comment
            SHADE= #123
            PASSWORD=s3cr$et
            OTHER="s3cr$et ${nothing} $5"
            PRICE=5$
            UNSET=[$NO_SUCH_NAME]
            lower=x
            USE=$lower${lower}
            """)
        #expect(
            found == [
                "COLOUR": "#ff8800", "EMPTY": "", "SHADE": "", "PASSWORD": "s3cr$et", "OTHER": "s3cr$et ${nothing} $5", "PRICE": "5$", "UNSET": "[]", "lower": "x", "USE": "xx",
            ])
    }

    @Test(arguments: [
        ("A", "line 1: no NAME=value"), ("\n1A=x", "line 2: \"1A\" is no name"), ("A=\"b\nc", "line 1: a quoted value that does not end"), ("A='b' c", "behind a quoted value"),
    ])
    func whatMeansNothingIsRefused(_ text: String, _ mention: String) throws {
        let fault = try #require(throws: TextFile.Fault.self) { try variables(text) }
        #expect(fault.description.contains(mention), "\(fault)")
    }

    /// An unset variable is empty, as in a shell. It may also be a part of a password, so that is said.
    @Test func unsetVariablesAreNamed() throws {
        let file = try EnvironmentFile("A=1\nPASSWORD=s3cr$ET\nB=$A$HOME\nC='$ET'\nD=\\$ET\nE=s3cr$et\n", outside: ["HOME": "/h"])
        #expect(file.variables["PASSWORD"] == "s3cr" && file.variables["C"] == "$ET" && file.variables["D"] == "$ET" && file.variables["E"] == "s3cr$et")
        #expect(file.remarks.map(\.line) == [2] && file.remarks[0].reason.contains("\\$ET"), "\(file.remarks)")
    }

    /// Random values in the quotes of people and programs come back as they were, and a shell that reads the same file agrees.
    @Test(arguments: 0..<UInt64(12))
    func quotedValuesComeBack(_ seed: UInt64) throws {
        let pieces = [
            "a", "two words", " ", "  ", "#", " #", "'", "\"", "\\", "\\n", "$", "$HOME", "${HOME}", "$(id)", "`id`", "=", ":", "\n", "\n\n", "\t", "é", "日本", "👩‍👩‍👧", "\u{1b}[31m",
            "%s", "//",
            "{\"a\": 1}", "!", "~", "export X=1\n", "&", ";", "*",
        ]
        var random = SeededGenerator(seed: seed), text = "", wanted: [String: String] = [:]
        for index in 0..<40 {
            let value = (0..<Int.random(in: 0...6, using: &random)).map { _ in pieces.randomElement(using: &random)! }.joined()
            var quoted = "'\(value)'"
            if value.contains("'") || Bool.random(using: &random) { quoted = "\"" + value.map { "\"\\$`".contains($0) ? "\\\($0)" : String($0) }.joined() + "\"" }
            wanted["V\(index)"] = value
            text += "\(index % 3 == 0 ? "export " : "")V\(index)=\(quoted)\(index % 4 == 0 ? " # a comment" : "")\n"
        }
        let found = try EnvironmentFile(text, outside: ["HOME": "/h"])
        for (name, value) in wanted where found.variables[name] != value { Issue.record("\(name) is \(found.variables[name] ?? "missing") instead of \(value)") }
        #expect(found.variables.count == wanted.count && found.remarks.isEmpty)

        let path = NSTemporaryDirectory() + "qd-env-\(UUID().uuidString)", process = Process(), output = Pipe()
        defer { try? FileManager.default.removeItem(atPath: path) }
        try Data(text.utf8).write(to: URL(fileURLWithPath: path))
        process.executableURL = URL(fileURLWithPath: "/bin/sh")
        process.arguments = ["-c", "set -a; . \"$0\"; exec env -0", path]
        process.environment = ["PATH": "/usr/bin:/bin", "HOME": "/h"]
        process.standardOutput = output
        try process.run()
        let lines = output.fileHandleForReading.readDataToEndOfFile().split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
        process.waitUntilExit()
        for (name, value) in wanted { #expect(lines.contains("\(name)=\(value)"), "\(name) in a shell") }
    }

    @Test func whatIsThereAlreadyWins() throws {
        let path = NSTemporaryDirectory() + "qd-env-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: path) }
        try Data("A=file\nB=file\n".utf8).write(to: URL(fileURLWithPath: path))
        #expect(try EnvironmentFile.merged([path, path + ".none"], isOptional: true, under: ["A": "shell"]) == ["A": "shell", "B": "file"])
        #expect(throws: CommandFailure.self) { try EnvironmentFile.merged([path + ".none"], isOptional: false, under: [:]) }
    }
}

@Suite struct MergedOutputTests {
    @Test func namesAreAlignedAndLinesBounded() {
        let plain = MergedOutput(["web", "worker"], .init(hasColours: false, hasTimes: false))
        #expect(plain.line(0, "hello\r", at: 0) == "   web | hello\n" && plain.line(1, "", at: 0) == "worker | \n")
        #expect(plain.line(0, String(repeating: "x", count: 64 << 10), at: 0).hasSuffix("x (cut)\n"))
        let coloured = MergedOutput(["web", "worker"], .init(hasColours: true, hasTimes: false))
        #expect(coloured.line(1, "\u{1b}[31mred", at: 0) == "\u{1b}[36mworker | \u{1b}[m\u{1b}[31mred\u{1b}[m\n")
        let timed = MergedOutput(["a"], .init(hasColours: false, hasTimes: true)).line(0, "x", at: 1_700_000_000)
        #expect(timed.wholeMatch(of: /\d\d:\d\d:\d\d a \| x\n/) != nil, "\(timed)")
    }

    @Test func aReaderWhoGoesIsNoticedOnce() {
        var ends: [Int32] = [0, 0]
        #expect(pipe(&ends) == 0)
        signal(SIGPIPE, SIG_IGN)
        let closings = Mutex(0)
        let output = MergedOutput(["a"], .init(hasColours: false, hasTimes: false), descriptor: ends[1]) { closings.withLock { $0 += 1 } }
        output.write(0, "x")
        #expect(closings.withLock { $0 } == 0)
        close(ends[0])
        for _ in 0..<3 { output.write(0, "x") }
        #expect(closings.withLock { $0 } == 1)
        close(ends[1])
    }
}
