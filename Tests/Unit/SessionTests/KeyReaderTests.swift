import Base
import Client
import QuarterdeckSystem
import Synchronization
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct KeyReaderTests {
    private final class Keys: KeySource {
        static let compacted: Revision = 7

        let all: [KeyValue]
        /// The bytes of the values in each answer.
        let answers = Mutex<[Int]>([])

        init(_ values: [(key: String, value: String)]) {
            all = values.sorted { $0.key < $1.key }.map {
                KeyValue(key: Array($0.key.utf8), value: Array($0.value.utf8))
            }
        }

        func range(_ query: RangeQuery) async throws -> Client.RangeResult {
            if query.revision == Self.compacted { throw CommandFailure(description: "compacted") }
            let found = all.filter { kv in
                switch query.range {
                case .single(let key): kv.path == key
                case .from(let start): kv.path >= start
                case .bounded(let start, let end): kv.path >= start && kv.path < end
                }
            }
            var result = Client.RangeResult()
            result.header.revision = 1
            result.count = Int64(found.count)
            result.kvs = found.prefix(query.countOnly ? 0 : Int(query.limit)).map {
                query.keysOnly ? KeyValue(key: $0.key, value: []) : $0
            }
            result.more = result.kvs.count < found.count
            answers.withLock { $0.append(result.kvs.reduce(0) { $0 + $1.value.count }) }
            return result
        }

        func events(of read: (KeyReader) async -> Void) async -> [DataEvent] {
            let mailbox = Mailbox()
            await read(KeyReader(self, scope: nil, mailbox: mailbox, in: TaskTree()))
            return mailbox.take()
        }

        func search(_ pattern: KeyPattern, limit: Int = 10) async -> [KeySummary] {
            await search(SearchRequest(prefix: Key([]), pattern: pattern, limit: limit))
        }

        func search(_ request: SearchRequest) async -> [KeySummary] {
            let events = await events { await $0.search(RequestID(number: 1), request) }
            return if case .search(_, .found(let keys, _, true))? = events.last { Array(keys) } else { [] }
        }

        func page(_ request: NameRequest) async -> NamePage? {
            let events = await events { await $0.loadNames(RequestID(number: 1), request) }
            return if case .names(_, .page(let page))? = events.last { page } else { nil }
        }

        func table() async -> [KeyPreview]? {
            let command = PreviewCommand.table(
                RequestID(number: 1), prefix: Key("/d/"), names: all.map(\.path), separator: 0x2f, revision: 0)
            let events = await events { await $0.load(command) }
            return if case .preview(.table(_, let keys))? = events.first { keys } else { nil }
        }
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>) func theLargestKeysAreFoundPageByPage(seed: UInt64) async {
        var random = SeededGenerator(seed: seed)
        let sizes = (0..<400).map { _ in Int.random(in: 0...60_000, using: &random) }
        let keys = Keys(sizes.enumerated().map { ("/\($0)", String(repeating: "x", count: $1)) })
        let found = await keys.search(KeyPattern([], kind: .largest, isInValues: true))
        #expect(found.compactMap(\.valueSizeBytes).sorted().suffix(10) == sizes.sorted().suffix(10))
        #expect(found.count < 100 && keys.answers.withLock { $0.allSatisfy { $0 < 3 << 20 } })
    }

    @Test(arguments: ["/api/orders", "北京", "a=1&b", "привет", "\"status\": 0"])
    func valuesAreSearchedDecoded(text: String) async {
        let json = #"{"uri":"\/api\/orders?a=1\u0026b","city":"\u5317\u4eac Привет","status":0}"#
        let keys = Keys([("/a", json), ("/b", #"{"status":1}"#)])
        for sign in ["=", "=~"] where sign == "=" || text != "привет" {
            let found = await keys.search(KeyPattern(filter: sign + text, isInValues: true))
            #expect(found.map(\.key) == [Key("/a")])
        }
    }

    @Test func aSearchRequestsOnlyTheNamesThatTheIndexLacks() async throws {
        let keys = Keys((100..<400).map { ("/\($0)", "") })
        var request = SearchRequest(prefix: Key([]), pattern: KeyPattern(filter: "77"), limit: 10)
        request.index = KeyIndex(readable: KeyAccess.all.keys)
        for (prefix, requestCount) in [("/2", 2), ("", 0)] {
            let page = await keys.page(NameRequest(KeyBounds(prefix: Key(prefix)), limit: 1_000))
            request.index?.insert(try #require(page), missed: [])
            keys.answers.withLock { $0 = [] }
            #expect(await keys.search(request).map(\.key) == [Key("/177"), Key("/277"), Key("/377")])
            #expect(keys.answers.withLock { $0.count } == requestCount)
        }
    }

    @Test(arguments: [10, 16, 36]) func theLastNamesAreFoundWithoutReadingTheOthers(radix: Int) async throws {
        let keys = Keys((0..<3_000).map { ("/a/long/shared/beginning-000" + String($0 * 7, radix: radix), "") })
        let page = try #require(await keys.page(NameRequest(.everything, limit: 300, isFromEnd: true)))
        #expect((200...300).contains(page.keys.count))
        #expect(page.keys.map(\.key) == keys.all.suffix(page.keys.count).map(\.path))
        #expect(page.restCount == 3_000 - Int64(page.keys.count))
    }

    /// The key has changed in bursts, between long pauses.
    @Test(arguments: 1...10 as ClosedRange<UInt64>) func fortyVersionsTakeAFewRoundTrips(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var versions = [KeyValue(key: [1], value: [], createRevision: 2, modRevision: 2, version: 1)]
        for _ in 0..<200 {
            var next = versions[0]
            next.version += 1
            next.modRevision.rawValue += Int64.random(in: 1...(random.next() % 20 == 0 ? 100_000 : 30), using: &random)
            versions.insert(next, at: 0)
        }
        var (cache, next, roundTrips) = (VersionCache(), versions[0].modRevision, 0)
        for place in 0..<40 {
            if cache[next] == nil {
                roundTrips += 1
                for revision in [next] + cache.guesses(below: next, count: 40 - place, above: 0) {
                    cache.add(try #require(versions.first { $0.modRevision <= revision }), readAt: revision)
                }
            }
            #expect(cache[next] == versions[place])
            next = versions[place].modRevision - 1
        }
        #expect(roundTrips <= 10)
    }

    @Test func aReversedSearchFindsTheLastKeysThatPassItsFilter() async {
        let keys = Keys((100..<400).map { ("/\($0)", #"{"odd":\#($0 % 2)}"#) })
        var pattern = KeyPattern([], isInValues: true)
        (pattern.filter, pattern.isReversed) = (".odd=1 !397", true)
        #expect(await keys.search(pattern, limit: 3).map(\.key) == [Key("/399"), Key("/395"), Key("/393")])
    }

    @Test func aPartOfAKeyMatchesInEitherCaseUnlessItHasACapital() async {
        let keys = Keys([("/Über/Web", ""), ("/über/web", "")])
        let counts = [
            await keys.search(KeyPattern(filter: "über/web")).count,
            await keys.search(KeyPattern(filter: "Über")).count,
            await keys.search(KeyPattern(filter: "Web")).count,
        ]
        #expect(counts == [2, 1, 1])
    }

    @Test func aDirectoryIsReadWholeOnlyIfItsDocumentsAreAlike() async {
        let alike = await Keys((0..<300).map { ("/d/\($0)", #"{"id":\#($0)}"#) }).table()
        #expect(alike?.count == 300)
        for format in [#"{"fieldN":1}"#, "plain text N"] {
            let keys = Keys((100..<400).map { ("/d/\($0)", format.replacing("N", with: "\($0)")) })
            let table = await keys.table()
            #expect(table == [] && keys.answers.withLock { $0.reduce(0, +) } < 100 * 14)
        }
    }

    @Test func aComparisonFiltersByTheValuesOfEachKey() async {
        let keys = Keys([("/a/1", "x"), ("/a/2", "hit"), ("/a/4", "x"), ("/b/3", "x"), ("/b/4", "hit")])
        let other = KeyPoint.directory(Key("/b/"), asIfAt: Key("/a/"))
        let events = await keys.events { await $0.compare(RequestID(number: 1), Key("/a/"), other, .now, 9, "=hit") }
        var found: [KeyDifference] = []
        for case .differences(_, let news) in events { found += news.found }
        #expect(found.map(\.isFilteredOut) == [true, false, true, false])
    }

    @Test func aRowOfAComparisonSaysWhyItHasNoValues() async {
        let command = PreviewCommand.pairs(RequestID(number: 1), [Key("/a")], with: .revision(Keys.compacted))
        var remarks: [String?] = []
        let events = await Keys([]).events { await $0.load(command) }
        for case .preview(.pairs(_, let pairs)) in events { remarks += pairs.map(\.remark) }
        #expect(remarks == ["not read: compacted"])
    }
}

extension KeyPattern {
    fileprivate init(filter: String, isInValues: Bool = false) {
        self.init([], isInValues: isInValues)
        self.filter = filter
    }
}
