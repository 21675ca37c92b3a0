import Base
import Foundation
import QuarterdeckTestSupport
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckSession
@testable import QuarterdeckSystem

@Suite struct BookmarksTests {
    private func withFile(_ body: (String) throws -> Void) throws {
        let directory = NSTemporaryDirectory() + "bookmarks-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try body(directory + "/bookmarks.json")
    }

    @Test func eachClusterHasItsOwn() throws {
        try withFile { path in
            let staging = Bookmarks(cluster: "staging", path: path), other = Bookmarks(cluster: "other", path: path)
            #expect(try staging.perform(.setSeparator(UInt8(ascii: ":"))).isEmpty)
            #expect(try [staging.separator(), other.separator()] == [UInt8(ascii: ":"), nil])
            let odd = Key([0xff, 0x0a, 0x22])
            #expect(try staging.perform(.list) == [])
            _ = try staging.perform(.add(odd))
            #expect(try staging.perform(.add(Key("/app/"))) == [Key("/app/"), odd])
            #expect(try other.perform(.add(Key("/b"))) == [Key("/b")])
            #expect(try staging.perform(.remove(Key("/app/"))) == [odd])
            #expect(try other.perform(.list) == [Key("/b")])
        }
    }

    /// A file that somebody broke is theirs to mend: nothing is lost by a key press.
    @Test func brokenFileStays() throws {
        try withFile { path in
            let marks = Bookmarks(cluster: "a", path: path)
            _ = try marks.perform(.add(Key("/a")))
            try Data("{\"a\": [".utf8).write(to: URL(fileURLWithPath: path))
            #expect(throws: CommandFailure.self) { try marks.perform(.add(Key("/b"))) }
            #expect(try String(contentsOfFile: path, encoding: .utf8) == "{\"a\": [")
        }
    }

    @Test func thereIsALimit() throws {
        try withFile { path in
            let marks = Bookmarks(cluster: "a", path: path)
            for number in 0..<Bookmarks.limit { _ = try marks.perform(.add(Key("/\(number)"))) }
            #expect(throws: CommandFailure.self) { try marks.perform(.add(Key("/more"))) }
        }
    }
}
