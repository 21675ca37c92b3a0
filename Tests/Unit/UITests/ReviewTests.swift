import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The review describes the write, whichever action has opened it.
@Suite struct ReviewTests {
    private static func session(
        at key: String, _ size: Size = Size(columns: 80, rows: 24), mode: WriteMode = .readWrite,
        _ fill: (inout FakeCluster) -> Void = { _ in }
    ) -> Session {
        var session = Session(size, kind: .attached, mode: mode)
        fill(&session.cluster)
        session.cluster.changes = []
        session.type("2:go \(key)\n")
        session.wait(800)
        return session
    }

    private static func services(_ cluster: inout FakeCluster) {
        for service in 1...40 {
            for (name, value) in [("log_level", "info"), ("port", "80"), ("replicas", "3")] {
                cluster.put("/prod/s\(service)/\(name)", value)
                cluster.put("/staging/s\(service)/\(name)", service % 10 == 0 && name == "port" ? "81" : value)
            }
        }
    }

    /// Replaces the value in $EDITOR.
    private static func save(_ value: String, in session: inout Session) throws {
        session.type("v")
        let request = try #require(session.model.keys.external?.request)
        session.tell(.editorClosed(request, content: Array(value.utf8), message: nil))
    }

    // MARK: Conditions

    @Test func aDirectoryThatGrewIsShownAgain() {
        var session = Self.session(at: "/app/batch/")
        session.type("D")
        #expect(session.screen.contains("40 keys will be deleted"), "\(session.screen)")
        session.meanwhile { for index in 1...80 { $0.put("/app/batch/new/\(index)", "x") } }
        session.type("batch\n")
        #expect(session.values(below: "/app/batch/").count == 120)
        #expect(session.screen.contains("120 keys will be deleted") && session.screen.contains("80 conflicts"))
        session.type("tbatch\n")
        #expect(session.values(below: "/app/batch/").keys.count { $0.hasPrefix("new/") } == 80)
        #expect(session.values(below: "/app/batch/job/").isEmpty, "\(session.screen)")
    }

    @Test func aLargeSetSaysSoBeforeAndHowFarItCame() {
        var session = Self.session(at: "/big/") { for index in 100..<400 { $0.put("/big/\(index)", "x") } }
        session.type("C")
        session.press(.backspace)
        session.type("2\n")
        #expect(session.screen.contains("This takes 3 transactions"), "\(session.screen)")
        session.meanwhile { $0.put("/big2/300", "theirs") }
        session.type("y")
        #expect(session.screen.contains("127 of 300"), "\(session.screen)")
        session.type("ty")
        #expect(session.values(below: "/big2/").count == 300 && session.values(below: "/big2/")["300"] == "theirs")
    }

    @Test func droppingTheRestOfAWriteDoesNotDenyItsFirstPart() {
        var session = Self.session(at: "/big/") { for index in 100..<228 { $0.put("/big/\(index)", "x") } }
        session.type("C")
        session.press(.backspace)
        session.type("2\n")
        session.meanwhile { $0.put("/big2/227", "theirs") }
        session.type("yt")
        #expect(session.values(below: "/big2/").count == 128)
        #expect(session.screen.contains("nothing is left to write"), "\(session.screen)")
    }

    @Test func aRenameIsNeverSplitBetweenTransactions() throws {
        let keys = (0..<300).map { KeyValue(key: Array("a/\($0)".utf8), value: .init(repeating: 0, count: $0 * 200)) }
        let set = try KeyIntent.move(.folder(Key("a/")), to: Key("b/"), keepsOld: false).draft(from: KeyListing(keys))
        #expect(set.steps.flatMap(\.edits) == Array(0..<600))
        #expect(set.steps.allSatisfy { $0.edits.count.isMultiple(of: 2) && $0.transaction.comparisons.count <= 128 })
    }

    @Test func conflictsOfSeveralKeysAreMerged() {
        var session = Self.session(at: "/r/") { for name in ["a", "b"] { $0.put("/r/\(name)", #"{"x":1, "y":1}"#) } }
        session.model.review(KeyWrite(.set([Key("/r/a"), Key("/r/b")], field: ["x"], to: "2")))
        session.wait()
        session.meanwhile { $0.put("/r/b", #"{"x":1, "y":5}"#) }
        session.type("ymy")
        #expect(session.values(below: "/r/") == ["a": #"{"x":2, "y":1}"#, "b": #"{"x":2, "y":5}"#])
    }

    @Test func aKeyThatChangedSinceItWasFoundIsAConflict() {
        var session = Self.session(at: "/app/") { for name in ["a", "b", "c"] { $0.put("/j/\(name)", "finished") } }
        session.type("/=finished\n")
        session.wait()
        session.meanwhile { $0.put("/j/a", "running") }
        session.type("a")
        session.meanwhile { $0.put("/j/b", "running") }
        session.type("Dy")
        #expect(session.screen.contains("1 conflict"), "the first key had left the list: \(session.screen)")
        session.type("ty")
        #expect(session.values(below: "/j/") == ["a": "running", "b": "running"])
    }

    @Test func aChangeOnEitherSideOfAComparisonIsAConflict() {
        var session = Self.session(at: "/prod/") { Self.services(&$0) }
        session.type("=/staging/\na")
        session.meanwhile { for key in ["/prod/s10/port", "/staging/s20/port"] { $0.put(key, "later") } }
        session.type("Byty")
        #expect(["s10", "s20", "s30"].map { session.values(below: "/prod/")["\($0)/port"] } == ["later", "80", "81"])
    }

    @Test func theUndoOfARenameMovesALaterValue() {
        var session = Self.session(at: "/rn/c") { $0.put("/rn/c", "1") }
        session.type("R2\n")
        session.meanwhile { $0.put("/rn/c2", "edited") }
        session.type("Uoy")
        #expect(session.values(below: "/rn/") == ["c": "edited"])
    }

    @Test func aSecretIsNeitherInTheReviewNorInTheLog() {
        var session = Self.session(at: "/db/password", mode: .ask) { $0.put("/db/password", "hunter2") }
        session.type("ex")
        session.press(.control("s"))
        #expect(!session.screen.contains("hunter2") && session.screen.contains("A covered secret changes"))
        session.type("y")
        #expect(session.writes.count == 1 && !EtcdctlText.write(session.writes[0], revision: 9).contains("hunter2"))
    }

    // MARK: Leases

    @Test func anUndoKeepsALeaseThatAnotherClientAttached() {
        var session = Self.session(at: "/k") { $0.put("/k", "1") }
        session.type("e2")
        session.press(.control("s"))
        session.meanwhile { $0.put("/k", "21", lease: 0x99) }
        session.type("Umy")
        #expect(
            session.cluster.entry(Key("/k")).map { [$0.summary.lease.rawValue, Int64($0.value.count)] } == [0x99, 1])
    }

    @Test(arguments: ["t", "wy"]) func undoAsksBeforeALockBecomesPermanent(answer: String) {
        var session = Self.session(at: "/locks/")
        session.type("Dlocks\n")
        session.meanwhile { $0.expire(0x7a31) }
        session.type("Uy")
        #expect(session.screen.contains("the lease has ended") && session.values(below: "/locks/").isEmpty)
        session.type(answer)
        #expect(session.cluster.entry(Key("/locks/build/7a31"))?.summary.lease == (answer == "t" ? nil : 0))
        #expect(session.model.console.undo.last == nil && session.model.overlay == nil)
    }

    @Test func undoOfAnAttachmentAsks() {
        var session = Self.session(at: "/app/api/quota/eu")
        session.type("L30s\nU")
        #expect(session.screen.contains("the lease is detached") && session.writes.count == 1, "\(session.screen)")
    }

    @Test func anEditOutlivesItsLease() {
        var session = Self.session(at: "/locks/build/7a31")
        session.type("emy-")
        session.meanwhile { $0.expire(0x7a31) }
        session.press(.control("s"))
        session.type("owy")
        #expect(session.values(below: "/locks/") == ["build/7a31": "my-runner-12"] && session.model.keys.editor == nil)
    }

    @Test func anEditKeepsTheLeaseThatTheKeyHasNow() {
        var session = Self.session(at: "/locks/build/7a31")
        session.type("emy-")
        session.meanwhile { $0.put("/locks/build/7a31", "runner-12", lease: 0x99) }
        session.press(.control("s"))
        session.type("oy")
        #expect(session.cluster.entry(Key("/locks/build/7a31"))?.summary.lease == 0x99)
    }

    // MARK: Syntax

    @Test(arguments: [
        (#"{"a":1}"#, #"{"a":1"#, "no longer valid"), ("a:\n  b: 1\n", "a:\n\tb: 1\n", "It was YAML"),
        ("a: 1\nb: 2\n", "a: 1\na: 2\n", "occurs twice"), ("one", "\u{feff}two", "byte order mark"),
        ("old", "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n", "like a certificate"),
    ])
    func everyWayToWriteHasTheSameChecks(old: String, new: String, warning: String) throws {
        let start = Self.session(at: "/k") { $0.put("/k", old) }
        var (editing, importing) = (start, start)
        try Self.save(new, in: &editing)
        importing.cluster.imported = [KeyValue(key: Array("/k".utf8), value: Array(new.utf8))]
        importing.type("Ifile\n")
        for session in [editing, importing] {
            #expect(session.screen.contains(warning) && session.writes.isEmpty, "\(session.screen)")
        }
    }

    @Test func tabInYAMLInsertsBlanks() {
        var session = Self.session(at: "/k") { $0.put("/k", "a:\n  b: 1\n") }
        session.type("e\t")
        #expect(session.model.keys.editor?.text.text.contains("\t") == false)
    }

    // MARK: The whole difference

    @Test(arguments: [Size(columns: 40, rows: 10), Size(columns: 80, rows: 24), Size(columns: 200, rows: 60)])
    func everyChangedLineCanBeSeen(size: Size) throws {
        let old = (100..<190).map { "line\($0)" }
        var session = Self.session(at: "/k", size, mode: .ask) { $0.put("/k", old.joined(separator: "\n")) }
        try Self.save("new\n" + old[0], in: &session)
        var seen = session.screen
        #expect(seen.contains("more lines"))
        for _ in 0..<200 where session.screen.contains("▼") {
            session.press(.pageDown)
            seen += session.screen
        }
        #expect(old.dropFirst().allSatisfy { seen.contains("− \($0)") } && seen.contains("+ new"))
    }

    @Test func aLargeSetLaysOutOnlyTheKeysNearTheWindow() throws {
        var session = Self.session(at: "/app/")
        session.cluster.imported = (0..<3_000).map { KeyValue(key: Array("/n/\($0)".utf8), value: [0x31]) }
        session.type("Ifile\n")
        #expect(try #require((session.model.overlay as? Review)?.text).rows.count < 100)
        #expect(session.screen.contains("more keys"), "\(session.screen)")
    }

    // MARK: Daily tasks

    /// Returns the number of key presses. The texts at the odd places are typed, and do not count.
    private static func perform(_ parts: [String], in session: inout Session) -> Int {
        for part in parts {
            session.type(part)
            session.wait(400)
        }
        return parts.indices.filter { $0.isMultiple(of: 2) }.reduce(0) { $0 + parts[$1].count }
    }

    @Test func oneSettingInFortyServices() {
        var session = Self.session(at: "/prod/", Size(columns: 120, rows: 36), Self.services)
        let presses = Self.perform(["\t/", "log", "\nS", "debug", "\ny"], in: &session)
        #expect(presses == 6 && session.writes.map(\.transactionCount) == [1], "\(session.screen)")
        #expect(session.values(below: "/prod/").count { $0.value == "debug" && $0.key.hasSuffix("log_level") } == 40)
    }

    @Test func threeDifferencesFromStagingToProd() {
        var session = Self.session(at: "/prod/", Size(columns: 120, rows: 36), Self.services)
        let presses = Self.perform(["=", "/staging/", "\n j  By"], in: &session)
        let changed = session.values(below: "/prod/").filter { $0.value == "81" }.keys.sorted()
        #expect(presses == 8 && changed == ["s10/port", "s30/port", "s40/port"], "\(session.screen)")
        #expect(session.screen.contains("1 key differs"))
        session.type("Uy")
        #expect(session.screen.contains("4 keys differ"), "\(session.screen)")
    }

    @Test func sixtyKeysByAPattern() {
        var session = Self.session(at: "/app/") { cluster in
            for index in 1...60 { cluster.put("/d\(index % 7)/tmp-\(index)", "x") }
            cluster.put("/team/map-x", "has only the letters")
        }
        let before = session.cluster.entries.count
        let presses = Self.perform(["/", "tmp-", "\naD", "60", "\n"], in: &session)
        #expect(presses == 5 && session.cluster.entries.count == before - 60, "\(session.screen)")
        #expect(session.cluster.entry(Key("/team/map-x")) != nil)
    }

    @Test(
        arguments: [
            (#"{ "a" : {"b": 1 } }"#, "2", #"{ "a" : {"b": 2 } }"#), (#"{"a":{"b":"1"}}"#, "2", #"{"a":{"b":"2"}}"#),
            (#"{"\u0061":{"b":[1,{"b":2}],"c":0}}"#, "[]", #"{"\u0061":{"b":[],"c":0}}"#),
            ("{}", "x", #"{"a":{"b":"x"}}"#),
            (#"{"a":{"c":1}}"#, "true", #"{"a":{"c":1,"b":true}}"#), (#"{"a":{"b":1}}"#, "x", nil),
            (#"{"a":{"b":1,"b":2}}"#, "3", nil), (#"{"a":[]}"#, "3", nil), ("text", "3", nil),
        ] as [(String, String, String?)])
    func aFieldIsSetInPlaceOrRefused(old: String, typed: String, new: String?) {
        let document = KeyValue(key: [0x6b], value: Array(old.utf8))
        let edits = try? JSONField(path: ["a", "b"]).edits(of: [document], setting: typed)
        #expect(edits?.first?.value == new.map { Array($0.utf8) })
    }
}
