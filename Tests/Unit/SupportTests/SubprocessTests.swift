import Foundation
import QuarterdeckProcesses
import Testing

@Suite struct SubprocessTests {
    private func run(_ script: String, errors: Subprocess.File = .output) throws -> (String, Subprocess.End) {
        let (output, end) = try Subprocess(["sh", "-c", script], errors: errors).collect(limitBytes: 100)
        return (String(decoding: output, as: UTF8.self), end)
    }

    @Test func outputAndErrorsGoWhereTheyAreSent() throws {
        let script = "echo out; echo err >&2; exit 3"
        #expect(try run(script).0 == "out\nerr\n")
        #expect(try run(script, errors: .nothing).0 == "out\n")
        #expect(try run(script).1.code == 3)
    }

    @Test func outputBeyondTheLimitDoesNotStopTheProgram() throws {
        let (output, end) = try run("head -c 3000000 /dev/zero")
        #expect(output.utf8.count == 100 && end.status == 0)
    }

    @Test func aProgramGetsNoneOfOurOtherFiles() throws {
        let file = fcntl(STDERR_FILENO, F_DUPFD, 200)
        defer { close(file) }
        #expect(try run("test -e /proc/self/fd/\(file)").1.code == 1)
    }

    @Test func aSignalEndsIt() throws {
        let process = try Subprocess(["cat"], input: .pipe, output: .nothing)
        defer { close(process.input) }
        #expect(process.poll() == nil)
        process.signal(SIGTERM)
        #expect(process.wait().signal == SIGTERM && process.poll()?.signal == SIGTERM)
    }

    @Test func aMissingProgramIsNamed() {
        let error = #expect(throws: Subprocess.StartError.self) { try Subprocess(["/no/program"], input: .pipe) }
        #expect(error?.description == "/no/program: no such file or directory")
    }
}
