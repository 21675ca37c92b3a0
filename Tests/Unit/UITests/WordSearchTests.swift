import QuarterdeckValues
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel

@Suite struct WordSearchTests {
    private static func found(_ text: String, in keys: [String]) throws -> [String] {
        var search = KeySearch()
        search.text = text
        let words = WordSearch(try search.pattern)
        let ranked = keys.compactMap { key in words.rank(Array(key.utf8)).map { (key, $0) } }
        return ranked.sorted { $0.1 > $1.1 }.map(\.0)
    }

    @Test(arguments: ["prod payments log", "log payments prod", "pplog", "prodpaylog"])
    func theMeantKeyComesFirst(text: String) throws {
        let keys = ["dev", "prod", "qa"].flatMap { place in
            ["app", "catalog", "payments", "shipping"].flatMap { service in
                ["log_level", "db/pool", "tls/long_chain"].map { "/config/\(place)/\(service)/\($0)" }
            }
        }
        #expect(try Self.found(text, in: keys).first == "/config/prod/payments/log_level")
    }

    /// The judge works on characters and knows nothing of scores.
    @Test(arguments: Seeds.range(100)) func matchesAreThoseOfAPlainModel(seed: UInt64) throws {
        var random = Seeded(seed)
        func text(_ lengths: ClosedRange<Int>) -> String {
            let length = Int.random(in: lengths, using: &random)
            return String((0..<length).compactMap { _ in "abcA/_éê日".randomElement(using: &random) })
        }
        let keys = (0..<60).map { _ in text(1...14) }
        // A word that begins with a slash is a prefix, and is not ranked.
        let words = (0...Int.random(in: 0...1, using: &random)).map { _ in text(1...3) }
        let pattern = words.map { $0.first == "/" ? "a" + $0 : $0 }.joined(separator: " ")
        func folded(_ key: String) -> String { pattern.contains("A") ? key : key.lowercased() }
        let expected = keys.filter { key in
            pattern.split(separator: " ").allSatisfy { word in
                var rest = folded(key).makeIterator()
                return word.allSatisfy { letter in AnyIterator { rest.next() }.contains(letter) }
            }
        }
        let found = try Self.found(pattern, in: keys)
        #expect(found.sorted() == expected.sorted(), "\(pattern)")
        let literal = keys.filter { folded($0).contains(pattern) }
        #expect(found.prefix(literal.count).sorted() == literal.sorted(), "\(pattern)")
    }
}
