import QuarterdeckPlatform
import Testing

@Suite struct FileReaderTests {
    @Test(arguments: [0, 1, 65_536, 200_000]) func endlessFileEndsAtTheLimit(limit: Int) throws {
        #expect(try FileReader.bytes(at: "/dev/zero", limit: limit).count == limit)
    }

    @Test func fileWithoutASizeIsRead() throws {
        #expect(try FileReader.bytes(at: "/proc/self/status").starts(with: "Name:".utf8))
    }

    @Test func failureHasItsCause() {
        let failure = #expect(throws: FileReader.Failure.self) { try FileReader.bytes(at: "/") }
        #expect(failure?.description == "is a directory")
    }
}
