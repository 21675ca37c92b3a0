import QuarterdeckSystem
import Testing

@testable import QuarterdeckLaunch

/// The differences between the programs whose files the readers take.
@Suite struct DialectTests {
    @Test(
        arguments: [
            ("A=$B$$B", "out$out", "out$B", "$B$$B"), ("A=${N:-d} # c", "d", "d", "${N:-d} # c"),
            ("A=s3cr$et", "s3cr$et", "s3cr", "s3cr$et"), ("A= #f", "", "#f", "#f"),
            (#"A="\$B\x\n""#, "$Bx\n", "$B\\x\n", #"\$B\x\n"#), ("export A='$B'", "$B", "$B", "$B"),
            ("B=own\nA=$B", "own", "out", "$B"), ("A: 1", "1", "1", nil),
        ] as [(String, String, String, String?)])
    func aFileOfVariablesIsReadAsItsProgramDoes(text: String, dotenv: String, compose: String, systemd: String?) throws
    {
        func value(_ dialect: EnvironmentFile.Dialect) throws -> String? {
            try EnvironmentFile(text, dialect, outside: ["B": "out"]).variables["A"]
        }
        #expect(
            try [value(.dotenv), value(.mixed), value(.compose), value(.systemd)] == [dotenv, dotenv, compose, systemd])
    }

    @Test func composePassesOnANameAndHasARawFormat() throws {
        let file = try EnvironmentFile("A\nN\nB='it\\'s'\nC=$E", .compose, outside: ["A": "a"], earlier: ["E": "e"])
        #expect(file.variables == ["A": "a", "B": "it's", "C": "e"])
        #expect(try EnvironmentFile("A='$B' # c", .raw).variables == ["A": "'$B' # c"])
    }

    @Test func systemdSkipsWhatItCannotRead() {
        let text: String = "[Service]\r\n; A=0\r\nA=\"open\r\nB=1,\\\r\n  2\r\nC=${"
        #expect(EnvironmentFile.systemdVariables(in: text) == ["A": "\"open", "B": "1,2", "C": "${"])
    }

    @Test(
        arguments: [
            (#"a "b c" '' d\ e"#, ["a", "b c", "", "d e"]),
            ("a $B $(c d) `e f` #g", ["a", "$B", "$(c d)", "`e f`", "#g"]),
            ("a\n  b 2>&1 c", ["a", "b"]), (#""a\tb;" c; d"#, ["a\tb;", "c"]), ("a 'b", nil), ("a $(b", nil),
        ] as [(String, [String]?)])
    func composeSplitsACommandWithoutAShell(line: String, words: [String]?) {
        #expect(ShellWords.split(line, operators: ";&|<>") == words)
    }
}
