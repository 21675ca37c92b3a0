import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// The program beside another release of LMDB. It must name that release, change nothing, and not report damage.
@Suite(.serialized) struct LMDBReleaseTests {
    private let scratch: Scratch
    private let commands: [String]

    init() throws {
        scratch = try Scratch()
        let port = try TestPorts.base(1)
        let url = "http://127.0.0.1"
        let serve =
            "serve --name n1 --data-dir data/n1 --listen-client-urls \(url):\(port) "
            + "--advertise-client-urls \(url):\(port) --listen-peer-urls \(url):\(port + 1)"
        commands = [serve, "playground --data-dir data -- true", "check data/n1", "utl defrag --data-dir data/n1"]
        try succeed(#""$0" playground --nodes 1 --base-port \#(port) --data-dir data -- true"#)
    }

    @Test func anotherLibraryIsNamed() throws {
        let library = """
            const char *mdb_version(int *major, int *minor, int *patch) {
                if (major) *major = 1, *minor = 0, *patch = 2;
                return "LMDB 1.0.2: (a date)";
            }
            """
        try succeed("echo '\(library)' | clang -x c - -shared -fPIC -o lmdb.so")
        try expectRefusals(with: "LD_PRELOAD=$PWD/lmdb.so", naming: "has loaded LMDB 1.0.2,")
        try succeed(#""$0" check data/n1"#)
    }

    @Test func aFileOfALaterReleaseIsNamed() throws {
        // The start of a file of LMDB 1.0.2: a page header of 24 bytes, the magic number, and format 3.
        let start = [UInt8](repeating: 0, count: 18) + [8, 0, 0, 0, 0, 0, 0xde, 0xc0, 0xef, 0xbe, 3, 0, 0, 0]
        let file = try #require(FileHandle(forWritingAtPath: store))
        try file.write(contentsOf: start)
        try file.close()
        try expectRefusals(with: "", naming: "was written with LMDB 1.0")
    }

    private var store: String { scratch.file("data/n1/member/store/0000000000000001.lmdb") }

    private func expectRefusals(with variable: String, naming cause: String) throws {
        let before = try Data(contentsOf: URL(filePath: store))
        for command in commands {
            let end = try scratch.shell(#"\#(variable) "$0" \#(command)"#, Checkout.program)
            #expect(end.status != 0, "\(command)")
            #expect(end.output.contains(cause), "\(command)")
            #expect(!end.output.contains(#/damage|remove/#), "\(command): \(end.output)")
            #expect(try Data(contentsOf: URL(filePath: store)) == before, "\(command)")
        }
    }

    private func succeed(_ script: String) throws {
        let end = try scratch.shell(script, Checkout.program)
        try #require(end.status == 0, "\(end.output)")
    }
}
