import Base
import Client
import Foundation
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct WatchPatternTests {
    private static func matches(_ pattern: String, _ key: String) -> Bool {
        let starts = [key.startIndex] + key.indices.filter { key[$0] == "/" }.map(key.index(after:))
        return starts.contains { fnmatch(pattern, String(key[$0...]), 0) == 0 }
    }

    @Test func aPatternsWatchAgreesWithFnmatch() async throws {
        try await PlaygroundSession.run(nodes: 1) { session in
            var random = SeededGenerator(seed: 92)
            func path(_ segments: [String]) -> String {
                let parts = (0...Int.random(in: 0...2, using: &random)).map { _ in
                    segments.randomElement(using: &random)!
                }
                return (Bool.random(using: &random) ? "/" : "") + parts.joined(separator: "/")
            }
            let keys = Set((0..<120).map { _ in path(["a", "b", "ab", "ba", "A"]) }).sorted()
            let patterns = (0..<60).map { _ in path(["a", "b", "*", "a*", "*b"]) }.filter { $0.contains("*") }
            let client = try session.client(of: session.ids[0])
            // One revision, so that each watch reports its events at once.
            let puts = Transaction(then: keys.map { .put(PutCommand(Array($0.utf8), [])) })
            let revision = try await client.txn(puts).header.revision
            for (number, pattern) in (patterns + ["/a/*/none", "/none/*"]).enumerated() {
                let (id, start) = (WatchID(number: number), session.watchUpdates.count)
                let expected = keys.filter { Self.matches(pattern, $0) }
                session.runner.perform(.openWatch(id, target: try WatchSpec.target(pattern), fromRevision: revision))
                var seen: [String]?
                try await session.wait(pattern) {
                    for update in session.watchUpdates[start...] {
                        if case .events(let events) = update { seen = events.map { Format.text($0.key) } }
                        if case .noKeys = update { seen = seen ?? [] }
                    }
                    return seen != nil
                }
                #expect(seen == expected, "\(pattern)")
                session.runner.perform(.closeWatch(id))
            }
            await client.close()
        }
    }
}
