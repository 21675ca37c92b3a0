import Base
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckValues
@testable import QuarterdeckWidgets

/// Generated streams. The generator knows which events it has planted, and which fields it has written.
@Suite(.needs) struct WatchStreamTests {
    private static func word(_ number: Int) -> String {
        String(String(number, radix: 10).utf8.map { Character(Unicode.Scalar($0 + 55)) })
    }

    /// Ways to name many keys.
    private static let namings: [@Sendable (Int) -> String] = [
        { "/heartbeats/node-\($0)" }, { "/hosts/\(word($0))/status" }, { "user:\($0):session" }, { "key\($0)" },
        { "/jobs/\(String(UInt64($0) &* 0x9e37_79b9_7f4a_7c15, radix: 16))/state" },
        { "/a/\(word($0))/\(word($0 * 7))" },
    ]

    @Test(arguments: 0..<12) func rareEventsAreListedAndBusyOnesAreNot(seed: Int) {
        var random = Seeded(UInt64(seed))
        var feed = WatchFeed()
        let (name, keyCount) = (Self.namings[seed % Self.namings.count], seed < 6 ? 8 : 5_000)
        func state(_ tick: Int, _ phase: String = "up") -> String { #"{"phase":"\#(phase)","seen":\#(tick)}"# }
        for number in 0..<keyCount { feed.seed(name(number), state(0)) }
        var planted: Set<Revision> = []
        var tick = 0
        for second in 0..<12 {
            for _ in 0..<200 {
                tick += 1
                feed.put(name(Int.random(in: 0..<keyCount, using: &random)), state(tick))
            }
            let key = name(Int.random(in: 0..<keyCount, using: &random))
            if second >= 4 {
                switch Int.random(in: 0..<4, using: &random) {
                case 0: planted.formUnion([feed.put(key, nil), feed.put(key, state(tick))])
                case 1: planted.formUnion([feed.put(key, state(tick, "failed")), feed.put(key, state(tick))])
                case 2: planted.insert(feed.put("/deploys/\(tick)", "done"))
                default: planted.insert(feed.write((0..<3).map { (name($0), state(-tick)) }))
                }
            }
            feed.deliver(wait: 1_000)
        }
        let listed = Set(feed.listed.map(\.revision))
        #expect(planted.subtracting(listed).isEmpty)
        // Keys with two random words have no shape in common, and fold only when the table of families is full.
        #expect(listed.subtracting(planted).count <= (seed == 11 ? 400 : 0), "\(feed.session.screen)")
        #expect((1...8).contains(feed.busyNames.count), "\(feed.busyNames)")
    }

    @Test func aFloodDisplacesNeitherRareEventsNorASlowFamily() {
        var feed = WatchFeed()
        let filler = String(repeating: "x", count: 100_000)
        var rare: [Revision] = []
        for second in 0..<20 {
            for number in 0..<20 { feed.put("/blob", "\(second * 20 + number)" + filler) }
            feed.put("/slow", "\(second)")
            if second % 4 == 0 { rare.append(feed.put("/rare/\(second)", "seen")) }
            feed.deliver(wait: 1_000)
            #expect(feed.watch.log.weightBytes <= WatchSession.limitBytes)
        }
        let kept = feed.watch.log.lines.flatMap(\.changes)
        #expect(feed.watch.log.weightBytes == kept.reduce(0) { $0 + $1.event.weightBytes })
        #expect(
            Set(rare).isSubset(of: feed.listed.map(\.revision)) && kept.count { $0.event.key == Key("/slow") } == 20)
        let dropped = feed.watch.total - kept.count
        #expect(dropped > 200 && feed.session.screen.contains("Dropped the oldest \(dropped) busy events"))
    }

    @Test func largeRareEventsKeepTheirRows() {
        var feed = WatchFeed()
        for number in 0..<28 {
            feed.put("/\(Self.word(number))/file", String(repeating: "x", count: 1 << 20))
            feed.deliver()
        }
        #expect(feed.listed.count == 28 && feed.watch.log.weightBytes <= WatchSession.limitBytes)
        #expect(feed.session.screen.contains("Dropped the values of \(feed.watch.log.dropped.values) events"))
        feed.session.type("GB")
        #expect(feed.selectedRow.contains("1.0 MB, dropped to save memory") && feed.session.model.overlay == nil)
    }

    // MARK: The filter

    private struct Member: Equatable {
        var host: String
        var lag: Int
        var role: String

        func text(asYAML: Bool, padding: String) -> String {
            asYAML
                ? "note: \"\(padding)\"\nhost: \(host)\nstate:\n  lag: \(lag)\n  role: \(role)\n"
                : #"{"note":"\#(padding)","host":"\#(host)","state":{"lag":\#(lag),"role":"\#(role)"}}"#
        }
    }

    private struct Write {
        var revision: Revision
        var key: String
        var old: Member?
        var new: Member?

        var last: Member? { new ?? old }
        var both: [Member] { [old, new].compactMap(\.self) }
    }

    private static let terms: [(text: String, holds: @Sendable (Write) -> Bool)] = [
        ("10.0.0.7", { $0.both.contains { $0.host == "10.0.0.7" } }),
        ("/db/", { $0.key.contains("/db/") }),
        ("key:REPLICA", { _ in false }),
        ("=replica", { $0.both.contains { $0.role == "replica" } }),
        ("~^/web/[01]$", { ["/web/0", "/web/1"].contains($0.key) }),
        (#"=~10\.0\.0\.[89]"#, { $0.both.contains { $0.host != "10.0.0.7" } }),
        ("del", { $0.new == nil }),
        ("is:new", { $0.old == nil }),
        ("is:same", { $0.old == $0.new }),
        (".state.lag>100", { $0.last?.lag ?? 0 > 100 }),
        (".lag<=100", { $0.last?.lag ?? 0 <= 100 }),
        (".lag=0", { $0.last?.lag == 0 }),
        (#".role="primary""#, { $0.last?.role == "primary" }),
        (".role!=primary", { $0.last?.role == "replica" }),
        ("old.role=primary", { $0.old?.role == "primary" }),
        (".host~7$", { $0.last?.host == "10.0.0.7" }),
        (".role", { $0.old?.role != $0.new?.role }),
        (".missing", { _ in false }),
    ]

    @Test(arguments: 0..<2) func theFilterListsTheEventsThatAPlainModelDoes(seed: Int) {
        var random = Seeded(UInt64(seed))
        var feed = WatchFeed()
        var (members, writes) = ([String: Member](), [Write]())
        for _ in 0..<60 {
            let number = Int.random(in: 0..<6, using: &random)
            let key = "/\(number < 3 ? "web" : "db")/\(number % 3)"
            var new: Member? = Member(
                host: "10.0.0.\(Int.random(in: 7...9, using: &random))",
                lag: 50 * Int.random(in: 0...3, using: &random),
                role: Bool.random(using: &random) ? "primary" : "replica")
            if let old = members[key], case let draw = Int.random(in: 0..<5, using: &random), draw < 2 {
                new = draw == 0 ? nil : old
            }
            let padding = String(repeating: "x", count: number == 2 ? 5_000 : 0)
            let revision = feed.put(key, new?.text(asYAML: number % 2 == 1, padding: padding))
            writes.append(Write(revision: revision, key: key, old: members[key], new: new))
            members[key] = new
        }
        feed.deliver()
        feed.session.type("v")
        for first in Self.terms.indices {
            let chosen = [first, Int.random(in: Self.terms.indices, using: &random)].prefix(1 + seed).map {
                (term: Self.terms[$0], isNegated: seed > 0 && Bool.random(using: &random))
            }
            let text = chosen.map { ($0.isNegated ? "!" : "") + $0.term.text }.joined(separator: " ")
            feed.filter(text)
            let expected = writes.filter { write in chosen.allSatisfy { $0.term.holds(write) != $0.isNegated } }
            #expect(feed.listed.map(\.revision) == expected.map(\.revision), "\(text)")
        }
    }

    @Test(arguments: [".lag>many", "is:gone", "~(", ".a[x]", ".lag=", ">", "\"open", "!", "old.role", "by:", ".a!"])
    func aMistakeNamesItsWordAndTheOtherWordsApply(word: String) {
        var feed = WatchFeed()
        feed.put("/a", "1")
        feed.put("/b", "1")
        feed.deliver()
        feed.filter("/a")
        feed.session.type("/")
        feed.session.act(.paste(" " + word))
        #expect(feed.session.screen.contains("Not applied: \(word): "), "\(feed.session.screen)")
        #expect(feed.listed.map(\.key) == [Key("/a")])
    }

    // MARK: Fields

    @Test func theTraitsOfAnEventAreTheFieldsThatWereChanged() {
        var random = Seeded(7)
        let values = ["1", "10", "11", "-1", "1.5", "true", "null", #""a""#, #""aa""#, #""a,b""#, #""""#, #""\"""#]
        for _ in 0..<2_000 {
            let old = (0..<3).map { _ in values.randomElement(using: &random)! }
            let new = old.map { Bool.random(using: &random) ? $0 : values.randomElement(using: &random)! }
            let texts = [old, new].map { Array(#"{"a":\#($0[0]),"b":\#($0[1]),"c":\#($0[2])}"#.utf8) }
            let event = ReceivedEvent(
                at: Moment(milliseconds: 0), revision: 2, isDelete: false, key: Key("k"), value: texts[1],
                previousValue: texts[0], version: 2, lease: 0)
            let changed: [Int] = (0..<3).filter { old[$0] != new[$0] }
            let names: [String] = changed.map { ["a", "b", "c"][$0] }
            #expect(event.changedFields == names)
        }
    }

    @Test func fieldsOfDifferentFormatsHaveTheSamePaths() {
        let forms = [
            #"{"spec": {"ports": [{"name": "a\/b", "port": 80}], "labels": {"app.io/n": "x"}}}"#,
            "\u{feff}spec:\r\n  ports:\r\n  - name: a/b\r\n    port: 80\r\n  labels:\r\n    app.io/n: x\r\n",
        ]
        for form in forms {
            let document = FieldDocument(Array(form.utf8))
            let paths = document.leaves.map { document.path(of: $0).text }
            #expect(paths == ["spec.ports[0].name", "spec.ports[0].port", #"spec.labels["app.io/n"]"#])
            for (path, text) in zip(paths, ["a/b", "80", "x"]) {
                var rest = Substring("." + path)
                let read = DocumentPath(takingFrom: &rest)
                #expect(read.flatMap(document.text) == Array(text.utf8) && rest.isEmpty, "\(path)")
            }
        }
    }
}
