import Base
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct PastTests {
    private static let now = Moment(milliseconds: 1_763_923_327_000)

    private static func phrase(_ text: String, zone: ZoneRules) -> PastPhrase? {
        try? PastPhrase.read(text, now: now, zone: zone)
    }

    /// A cluster whose keys changed since revision `then`.
    private static func open() -> (session: Session, then: Revision) {
        var session = Session(Size(columns: 120, rows: 36))
        session.cluster.put("/app/a", "one")
        session.cluster.put("/app/b", "one")
        session.cluster.put("/app/gone", "precious")
        let then = session.cluster.revision
        session.cluster.put("/app/b", "two")
        session.cluster.delete(Key("/app/gone"))
        session.cluster.put("/app/new", "one")
        session.cluster.changes = []
        session.model.world.cluster.revision = session.cluster.revision
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        session.wait()
        return (session, then)
    }

    @Test(
        arguments: [
            ("", PastPhrase.now), (" Now ", .now), ("48102", .revision(48_102)), ("#48,102", .revision(48_102)), ("rev 48 102", .revision(48_102)), ("-500", .back(500)),
            ("20m", .time(now.earlier(by: .minutes(20)))), ("20 minutes ago", .time(now.earlier(by: .minutes(20)))),
            ("1h30m", .time(now.earlier(by: .minutes(90)))), ("2 Days", .time(now.earlier(by: .minutes(2880)))),
            ("2025-11-23 18:40", .time(now.earlier(by: .seconds(127)))), ("2025-11-23T18:42:06.5Z", .time(now.earlier(by: .milliseconds(500)))),
            ("2025-11-23 19:40 +01:00", .time(now.earlier(by: .seconds(127)))), ("yesterday 18:40", .time(now.later(by: .milliseconds(-127_000 - 86_400_000)))),
            ("2024-02-29", .time(Moment(milliseconds: 1_709_164_800_000))), ("29.02.2024", .time(Moment(milliseconds: 1_709_164_800_000))),
            ("2024/02/29", .time(Moment(milliseconds: 1_709_164_800_000))), ("02/29/2024", .time(Moment(milliseconds: 1_709_164_800_000))),
            ("29/02/2024 00:01", .time(Moment(milliseconds: 1_709_164_860_000))), ("48.102", .revision(48_102)), ("1.5h", .time(now.earlier(by: .minutes(90)))),
        ] as [(String, PastPhrase)])
    func phrases(text: String, expected: PastPhrase) { #expect(Self.phrase(text, zone: 0) == expected) }

    @Test(arguments: [
        "0", "yesterday", "25:00", "12:61", "5 parsecs", "20", "m", "1.5x", "23.13.2026", "23.12.2", "48,1", "99999999999999999999", "backup.db", "2025-02-29", "2025-13-01 10:00",
        "2025-11-23 24:00",
    ])
    func whatIsNoPointInTheKeysPast(text: String) {
        let phrase = Self.phrase(text, zone: 0)
        #expect(phrase == (text == "20" ? .revision(20) : nil))
    }

    /// Never read as one of the two.
    @Test(arguments: [("01/02/2024", "2024-01-02 or 2024-02-01"), ("3-4-2024 10:00", "2024-03-04 or 2024-04-03"), ("20240102", "2024-01-02 or #20240102")])
    func whatCouldBeTwoThingsIsAskedFor(text: String, forms: String) {
        #expect(Self.phrase(text, zone: 0) == nil)
        #expect(PastPhrase.question(text)?.contains(forms) == true)
        #expect(PastPhrase.question("2024-01-02") == nil && PastPhrase.question("48102") == nil && PastPhrase.question("#20240102") == nil)
    }

    /// 18:42:07 UTC, in a zone an hour ahead.
    @Test func aTimeOfDayIsTheLastOneOfThatName() {
        #expect(Self.phrase("19:40", zone: 3_600) == .time(Self.now.earlier(by: .seconds(127))))
        let yesterday = Self.now.later(by: .milliseconds(-127_000 + 180_000 - 86_400_000))
        #expect(Self.phrase("19:43", zone: 3_600) == .time(yesterday))
    }

    @Test func theWholeTreeIsAsItWasAndNothingIsWrittenThere() {
        var (session, then) = Self.open()
        session.press(KeyPress("b"))
        session.type("\(then)")
        session.press(KeyPress(.enter))
        session.wait()
        session.press(KeyPress(":"))
        session.type("go /app/gone\n")
        session.wait(400)
        #expect(session.screen.contains("precious") && session.screen.contains("rev \(Format.count(then))"))
        let before = session.cluster.revision
        session.press(KeyPress("D"))
        session.press(KeyPress("A"))
        #expect(session.model.overlay == nil && session.cluster.revision == before)
        // What happens now changes nothing there.
        session.cluster.put("/app/newest", "x")
        session.wait()
        #expect(!session.screen.contains("newest"))
        session.press(KeyPress("B"))
        session.press(KeyPress("y"))
        session.wait()
        #expect(session.cluster.entry(Key("/app/gone"))?.value == Array("precious".utf8))
        session.press(KeyPress(.escape))
        session.wait()
        #expect(session.screen.contains("newest"))
    }

    @Test func whatChangedIsATreeWithCounts() {
        var (session, then) = Self.open()
        session.press(KeyPress("="))
        session.type("\(then)")
        session.press(KeyPress(.enter))
        session.wait()
        #expect(session.screen.contains(" / since rev \(Format.count(then))") && session.screen.contains("+1 ~1 −1"))
        let state = session.model.keys
        #expect(state.comparison?.counts.sum == 3)
        session.type("jj")
        session.wait()
        // The value is the one that it had then.
        #expect(session.model.keys.value.current?.value == Array("one".utf8))
        session.press(KeyPress("k"))
        session.press(KeyPress("B"))
        #expect(session.screen.contains("1 key will be changed and 1 key will be added"))
        session.press(KeyPress("y"))
        session.wait()
        #expect(session.cluster.entry(Key("/app/b"))?.value == Array("one".utf8) && session.cluster.entry(Key("/app/new")) != nil)
        session.press(KeyPress(.escape))
        #expect(session.model.keys.comparison == nil)
    }

    @Test(arguments: GoldenTests.sizes) func aComparisonNamesItsScopeAndOffersAllKeys(size: Size) {
        var (session, _) = Self.open()
        let then: Revision = session.cluster.revision
        session.act(.resized(size))
        session.meanwhile { $0.put("traefik/route", "new") }
        session.type(":go /app/\n=\(then)\n")
        session.wait()
        #expect(session.screen.contains("No key differs from rev \(Format.count(then)) in /app/."), "\(session.screen)")
        #expect(session.screen.contains("= all keys"))
        session.meanwhile { $0.put("/app/a", "two") }
        session.press(.function(5))
        #expect(session.model.keys.comparison?.tree.rows.map(\.path) == [Key("/app/"), Key("/app/a")])
        session.type("=")
        session.wait()
        #expect(session.screen.contains("2 keys differ") && session.screen.contains("in the whole store"))
        session.press(.escape)
        session.type("=\(then)")
        session.press(KeyPress(.down), KeyPress(.right), KeyPress(.enter))
        #expect(session.model.keys.comparison?.prefix == Key([]))
    }

    @Test(arguments: [("", ["b", "gone", "new"]), ("/gone\n", ["gone"]), ("G ", ["new"])])
    func aDiffHasTheListedOrMarkedKeys(keys: String, names: [String]) throws {
        var (session, then) = Self.open()
        session.type("=\(then)\n\(keys)xmy.diff\n")
        guard case .transfer(let command)? = session.commands.last(where: { if case .transfer = $0 { true } else { false } }),
            case .saveDiff(let diff, "my.diff") = command.act
        else { return #expect(Bool(false), "\(session.screen)") }
        #expect(diff.keys == names.map { Key("/app/" + $0) } && !diff.showsSecrets)
        #expect(diff.title.hasPrefix(names.count == 1 ? "1 of 3 differences in /" : "3 differences in /"))
    }

    @Test func markedKeysComeBackTogether() {
        var session = Session(GoldenTests.sizes[1])
        for name in ["a", "b", "c"] { session.cluster.put("/zz/\(name)", "old") }
        let then = session.cluster.revision
        session.press(KeyPress("2"))
        session.meanwhile { cluster in for name in ["a", "b", "c"] { cluster.delete(Key("/zz/\(name)")) } }
        session.press(KeyPress("="))
        session.type("\(then)\n")
        session.wait()
        while case .directory? = session.model.keys.selectedRow?.kind { session.press(KeyPress(.enter), KeyPress("j")) }
        session.press(KeyPress(" "), KeyPress(" "), KeyPress("B"))
        #expect(session.screen.contains("Review: restore") && session.screen.contains("/zz/b"), "\(session.screen)")
        session.press(KeyPress("y"))
        session.wait()
        #expect(["a", "b", "c"].map { session.cluster.entry(Key("/zz/\($0)")) != nil } == [true, true, false])
        #expect(session.model.keys.marks.isEmpty)
    }

    /// What is typed and clicked concerns the rows that are seen, and not the tree behind them.
    @Test func theMouseAndTheFilterKnowTheComparison() {
        var (session, then) = Self.open()
        session.press(KeyPress("="))
        session.type("\(then)")
        session.press(KeyPress(.enter))
        session.wait()
        let hidden = session.model.keys.selection
        func press(_ row: Int) {
            let area = session.model.keys.list.area
            session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: area.column + 5, row: area.row + row))))
        }
        #expect(session.model.keys.comparison?.tree.rows.count == 5)
        press(0)
        #expect(session.model.keys.comparison?.tree.rows.count == 1)
        session.press(.enter)
        press(1)
        #expect(session.model.keys.comparison?.cursor.selection == 1 && session.model.keys.selection == hidden)
        session.press(KeyPress("/"))
        #expect(session.model.keys.comparison?.cursor.isFiltering == true && session.model.keys.search == nil)
    }

    @Test func aNewComparisonHasNoMarks() {
        var (session, then) = Self.open()
        session.type("=\(then)\n")
        session.wait()
        session.type("a")
        #expect(!session.model.keys.marks.isEmpty)
        session.press(KeyPress(.function(5)))
        session.wait()
        #expect(session.model.keys.comparison != nil && session.model.keys.marks.isEmpty)
    }

    @Test func theSliderStaysWithinWhatIsKept() {
        var (session, then) = Self.open()
        session.cluster.keptFrom = then
        for _ in 0..<30 { session.press(KeyPress("[")) }
        #expect(session.model.keys.past?.revision == then)
        for _ in 0..<30 { session.press(KeyPress("]")) }
        #expect(session.model.keys.past == nil)
        session.press(KeyPress("b"))
        session.type("1")
        session.press(KeyPress(.enter))
        #expect(session.model.keys.past == nil && session.screen.contains("kept back to rev"))
    }

    @Test func aCompactedPastSaysSo() {
        var (session, then) = Self.open()
        session.type("b\(then)\n")
        session.wait()
        session.cluster.failure = "mvcc: required revision has been compacted"
        session.tell(.past(.kept(from: then + 1)))
        session.type(":go /app/gone\n")
        session.wait(600)
        #expect(session.screen.contains("was compacted. The oldest one is now"), "\(session.screen)")
        #expect(!session.screen.contains("mvcc") && !session.screen.contains("read again"), "\(session.screen)")
    }

    /// Against the plain list, with directories opened at random.
    @Test(arguments: [1, 2, 3, 4] as [UInt64])
    func theTreeOfDifferencesHasEachOnce(seed: UInt64) {
        var random = Seeded(seed)
        let parts = ["a", "b", "", "c"]
        let paths = Set((0..<300).map { _ in "/" + (0..<Int.random(in: 1...4, using: &random)).map { _ in parts.randomElement(using: &random)! }.joined(separator: "/") }).sorted {
            Key($0) < Key($1)
        }
        let all = paths.map { path in
            let summary = KeySummary(key: Key(path), createRevision: 1, modRevision: 1, version: 1)
            return KeyDifference(old: Bool.random(using: &random) ? summary : nil, new: summary)
        }
        var tree = DifferenceTree(separator: UInt8(ascii: "/"))
        tree.add(Array(all.prefix(100)))
        tree.add(Array(all.dropFirst(100)))
        while let closed = tree.rows.firstIndex(where: { if case .directory(false, _) = $0.kind { true } else { false } }) { tree.toggle(closed) }
        let keys = tree.rows.compactMap { row in if case .key(let difference) = row.kind { difference } else { nil } }
        #expect(keys == all)
        for row in tree.rows {
            guard case .directory(_, let counts) = row.kind else { continue }
            var expected = DifferenceCounts()
            for difference in all where difference.key.hasPrefix(row.path) { expected.count(difference.kind) }
            #expect(counts == expected)
        }
    }
}

@Suite struct CopyTests {
    @Test(
        arguments: [
            (1, "."), (2, ".a"), (3, ".a[0]"), (4, ".a[1]"), (5, ".a[1].b c"), (6, ".a[1]"), (7, ".a"), (8, ".d"), (9, ".d[\"x\\\"y\"]"), (10, ".d"), (11, "."),
        ] as [(Int, String)])
    func aLineOfJSONHasAPath(line: Int, path: String) throws {
        let text = try JSON.formatted(Array(#"{"a":[1,{"b c":2}],"d":{"x\"y":null}}"#.utf8))
        #expect(JSONPath.of(line: line, in: text) == path.replacingOccurrences(".b c", "[\"b c\"]"))
    }

    @Test func whatIsCopiedIsChosen() {
        var session = SessionTests.at("/app/web/cfg/limits")
        session.press(KeyPress("c"))
        #expect(session.screen.contains("the value") && session.screen.contains("the etcdctl put command"))
        session.press(KeyPress("v"))
        #expect(session.consoleCommands.contains { if case .copyToClipboard(_, #"{"rps":250}"#) = $0 { true } else { false } })
        session.press(KeyPress("c"), KeyPress("p"))
        #expect(session.consoleCommands.contains { if case .copyToClipboard(_, ".") = $0 { true } else { false } })
    }

    @Test func aDirectoryIsRenamedCopiedAndRenamedBack() {
        var session = SessionTests.at("/app/web/cfg/limits")
        session.press(KeyPress("h"), KeyPress("R"))
        for _ in 0..<5 { session.press(.backspace) }
        session.type("/old")
        session.press(.enter)
        #expect(session.screen.contains("3 keys will be renamed"))
        session.press(KeyPress("y"))
        #expect(SessionTests.value(session, "/app/web/old/limits") != nil && SessionTests.value(session, "/app/web/cfg/limits") == nil)
        session.press(KeyPress("U"), KeyPress("y"))
        #expect(SessionTests.value(session, "/app/web/old/limits") == nil && SessionTests.value(session, "/app/web/cfg/limits") != nil)
        session.wait(400)
        session.press(KeyPress("C"))
        for _ in 0..<4 { session.press(.backspace) }
        session.type("x")
        session.press(.enter)
        session.press(KeyPress("y"))
        #expect(session.cluster.entries.contains { Format.text($0.summary.key).contains("x/limits") })
        session.press(KeyPress("C"))
        session.type("in/it")
        session.press(.enter)
        session.press(KeyPress("y"))
        #expect(session.cluster.entries.contains { Format.text($0.summary.key).contains("x/in/it/limits") })
    }
}

extension String {
    fileprivate func replacingOccurrences(_ text: String, _ other: String) -> String { split(separator: text, omittingEmptySubsequences: false).joined(separator: other) }
}
