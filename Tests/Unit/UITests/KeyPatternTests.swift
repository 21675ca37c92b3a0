import Base
import Foundation
import QuarterdeckValues
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// A word with a star selects the same keys in every list. The judge is the C library's `fnmatch`.
@Suite struct KeyPatternTests {
    private func isMatch(_ key: String, _ pattern: String) -> Bool {
        let segments = key.indices.filter { key[$0] == "/" }.map { String(key[$0...].dropFirst()) }
        return ([key] + (pattern.first == "/" ? [] : segments)).contains { fnmatch(pattern, $0, 0) == 0 }
    }

    @Test(arguments: UInt64(1)...4) func everyListAgreesWithTheShell(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        func text(_ counts: ClosedRange<Int>) -> String {
            String((0..<Int.random(in: counts, using: &random)).map { _ in "aabB/-/".randomElement(using: &random)! })
        }
        let names = Set((0..<150).map { _ in text(1...7) }).sorted()
        let start = SlowLink(showing: names)
        for round in 0..<25 {
            let pattern = (0...round % 2 + 1).map { _ in text(0...2) }.joined(separator: "*")
            let expected = names.filter { isMatch($0, pattern) }
            for facts in [Filter.Facts.keys, .search, .differences, .events] {
                let filter = Filter(pattern, for: facts)
                let value = Array(pattern.replacing("*", with: "").utf8)
                let passing = names.filter { filter.passes(FilterRow(keys: [Array($0.utf8)], value: value)) }
                #expect(passing == expected, "\(pattern)")
                #expect(expected.allSatisfy { $0.utf8.starts(with: filter.keyPrefix) }, "\(pattern)")
            }
            var link = start
            for keys in ["/\(pattern)\n", "s", "r"] {
                link.enter(keys)
                #expect(link.listedNames.sorted() == expected, "\(pattern) \(keys)")
            }
        }
    }

    @Test(arguments: ["~^/w", "w$", "w"]) func aWatchTakesAFilterWithoutAStar(text: String) throws {
        #expect(try WatchSpec.target(text) == .pattern(text, prefix: Key([])))
    }

    @Test func aWatchFromAFutureRevisionSaysSo() {
        var link = SlowLink(showing: ["/d/a"])
        link.enter(":watch /d/ @99999\n")
        #expect(link.session.screen.contains("The watch begins at revision 99,999"))
    }

    @Test(arguments: [
        ("test-*", ["/ci/test-2", "test-1"]), ("^test", ["test-1"]), ("*.tmp", ["x.tmp"]), (".tmp$", ["x.tmp"]),
        (#"a\x2a*"#, ["a*b"]), (#""*""#, ["a*b"]),
    ])
    func aDeletionTakesOnlyTheMatches(pattern: String, deleted: [String]) {
        let names = ["/ci/test-2", "a*b", "ab", "latest-release", "mail.tmpl", "test-1", "x.tmp", "x.tmp.d/keep"]
        var link = SlowLink(showing: names)
        link.enter("/\(pattern)\n", "aD", "y")
        #expect(link.storedNames == names.filter { !deleted.contains($0) })
    }
}
