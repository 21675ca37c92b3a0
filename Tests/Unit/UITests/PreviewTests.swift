import Base
import QuarterdeckValues
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct PreviewTests {
    /// 60 services in three environments. Returns the one whose log level is `debug`.
    static func configure(_ session: inout Session, seed: UInt64) -> String {
        var random = Seeded(seed)
        let odd = Int.random(in: 0..<60, using: &random)
        func place(_ index: Int) -> String { "/config/\(["dev", "prod", "qa"][index / 20])/service\(index % 20)/" }
        session.cluster.entries = []
        for index in 0..<60 {
            session.cluster.put(place(index) + "log_level", index == odd ? "debug" : "info")
            session.cluster.put(place(index) + "replicas", "\(Int.random(in: 1...4, using: &random))")
            session.cluster.put(place(index) + "db/pool", index % 9 == 0 ? "50" : "20")
            session.cluster.put(place(index) + "deploy.yaml", "replicas: 3\nimage: s\(index):1.4\n")
        }
        session.cluster.changes = []
        return place(odd) + "log_level"
    }

    private static func opened(seed: UInt64 = 1) -> (session: Session, odd: String) {
        var session = Session(Size(columns: 120, rows: 36))
        let odd = configure(&session, seed: seed)
        session.type("2:go /config/\n")
        session.wait(400)
        return (session, odd)
    }

    @Test(arguments: Seeds.range(5)) func theOddValueOf60IsFoundAndCorrected(seed: UInt64) {
        var session = Session(Size(columns: 120, rows: 36))
        let odd = Self.configure(&session, seed: seed)
        let presses = [KeyPress("2"), KeyPress(.tab), KeyPress("e"), .control("k")] + "info".map { KeyPress($0) }
        for key in presses + [.control("s")] {
            session.press(key)
            session.wait(400)
        }
        #expect(SessionTests.value(session, odd) == "info", "\(session.screen)")
        #expect(session.screen.contains("60 alike") && !session.screen.contains("▎debug"), "\(session.screen)")
    }

    @Test(arguments: GoldenTests.sizes) func tableScreenIsAsRecorded(size: Size) {
        var session = Self.opened().session
        session.act(.resized(size))
        session.type("\t")
        session.wait(400)
        expectGolden(session, "table-\(size.columns)x\(size.rows)")
    }

    @Test func aMissingCellCannotBeDeletedAndCanBeWritten() {
        var (session, odd) = Self.opened()
        session.type("\t")
        session.meanwhile { $0.delete(Key(odd)) }
        session.wait(3_000)
        let count = session.cluster.entries.count
        session.type("Dy")
        #expect(session.cluster.entries.count == count)
        session.type("einfo")
        session.press(.control("s"))
        #expect(SessionTests.value(session, odd) == "info")
    }

    @Test func aDeletionInTheContentOfADirectoryIsOfTheSelectedChild() {
        var session = SessionTests.at("/app/api/quota/")
        session.wait(400)
        session.type("\tj")
        session.wait(400)
        session.type("Dy")
        #expect(SessionTests.value(session, "/app/api/quota/eu") == "12")
        #expect(SessionTests.value(session, "/app/api/quota/us") == nil)
    }

    @Test func theListShowsEachKindAndFollowsChanges() {
        var session = Session(Size(columns: 200, rows: 60))
        session.cluster.put("/k/a.json", "{\n  \"a\": [1,2]\n}")
        session.cluster.put("/k/b.yaml", "# note\nreplicas: 3\ndb:\n  pool: 20\n")
        session.cluster.put(Key("/k/c"), [0, 1, 2])
        session.cluster.put("/k/d", "-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----\n")
        session.cluster.put("/k/e", "info")
        session.type("2:go /k/a.json\n")
        session.wait(400)
        for text in [#"{"a": [1, 2]}"#, "replicas: 3, db: {pool: 20}", "binary, 3 B", "private key", " info"] {
            #expect(session.screen.contains(text), "\(text)\n\(session.screen)")
        }
        session.meanwhile { $0.put("/k/e", "warn") }
        session.wait(400)
        #expect(session.screen.contains(" warn") && !session.screen.contains("c2VjcmV0"))
    }

    @Test func aCertificateShowsItsExpiry() {
        let now = Moment(milliseconds: 0)
        func text(days: Int64) -> String {
            let kind = ValueSummary.Kind.certificate(expires: now.later(by: .milliseconds(days * 86_400_000)))
            return ValueSummary(kind: kind, text: [], sizeBytes: 1, digest: 0).spans(width: 40, now: now, .dim)[0].text
        }
        #expect(text(days: 212) == "certificate, expires in 212 d" && text(days: -3) == "certificate, expired 3 d ago")
    }

    @Test func onlyValuesInSightAreRead() {
        var session = Session()
        for index in 0..<900 { session.cluster.put("/many/\(Format3.pad(index))", "v") }
        session.type("2:go /many/500\n")
        session.wait(2_000)
        var read = 0
        for case .preview(.values(_, let keys, _)) in session.commands { read += keys.count }
        #expect((1...24).contains(read))
    }

    @Test func escapeAfterAnEditOfAResultStaysAtThatKey() {
        var (session, odd) = Self.opened()
        session.type("/" + odd.split(separator: "/").reversed().joined(separator: " "))
        session.wait(400)
        session.type("\n")
        session.wait(400)
        session.type("ex")
        session.press(.control("s"), KeyPress(.escape))
        session.wait(400)
        #expect(SessionTests.value(session, odd) == "xdebug" && session.model.keys.selectedKey == Key(odd))
    }

    @Test func anEditRightAfterAMoveWaitsForTheValue() {
        var session = SessionTests.at("/app/api/quota/eu")
        session.type("je")
        #expect(session.model.keys.editor?.text.text == "88")
    }

    @Test func aLineEndInAOneLineValueIsAskedAbout() {
        var session = SessionTests.at("/app/api/quota/eu")
        session.type("e")
        session.press(KeyPress(.end), KeyPress(.enter), .control("s"))
        #expect(session.screen.contains("This one-line value gets a line end"))
        #expect(SessionTests.value(session, "/app/api/quota/eu") == "12")
    }
}
