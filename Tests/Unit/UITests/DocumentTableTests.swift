import Base
import QuarterdeckValues
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct DocumentTableTests {
    private static func route(_ index: Int, timeout: String = "5", using random: inout Seeded) -> String {
        func quoted(_ text: String) -> String { ValueWriters.quoted(text, using: &random) }
        return """
            {"uri":\(quoted("/api/\(index)")),\(quoted("upstream")):{"timeout":\(timeout),"type":\(quoted("北京"))},\
            "methods":["GET"\(index % 2 == 0 ? "," : " , ")"PUT"],"a.b":1,"a":{"b":{}}}
            """
    }

    /// 40 routes, each with its own escapes. Returns the one whose timeout differs.
    private static func opened(seed: UInt64, _ size: Size = Size(columns: 120, rows: 36)) -> (Session, odd: String) {
        var random = Seeded(seed)
        var session = Session(size)
        let odd = Int.random(in: 10..<50, using: &random)
        for index in 10..<50 {
            session.cluster.put("/routes/\(index)", route(index, timeout: index == odd ? "\"5\"" : "5", using: &random))
        }
        session.type("2:go /routes/\n")
        session.wait(400)
        session.type("\t")
        session.wait(400)
        return (session, "/routes/\(odd)")
    }

    @Test(arguments: Seeds.range(5)) func onlyTheOddFieldIsMarkedAndItsDocumentIsEdited(seed: UInt64) throws {
        var (session, odd) = Self.opened(seed: seed)
        let pane = try #require(session.model.keys.directory)
        #expect(pane.oddCount == 1 && pane.selectedPath == Key(odd))
        #expect(pane.selectedColumn?.field == ["upstream", "timeout"])
        #expect(Set(pane.columns.map(\.field)).isSuperset(of: [["a.b"], ["a", "b"], ["methods"]]))
        session.type("e")
        #expect(session.model.keys.editor?.key == Key(odd))
    }

    @Test(arguments: GoldenTests.sizes) func screenIsAsRecorded(size: Size) {
        expectGolden(Self.opened(seed: 1, size).0, "documents-\(size.columns)x\(size.rows)")
    }

    @Test func theTableFollowsChangedNewAndBrokenFields() throws {
        var (session, odd) = Self.opened(seed: 1)
        var random = Seeded(2)
        session.meanwhile { $0.put(odd, Self.route(1, timeout: "5,\"retries\":2", using: &random)) }
        session.wait(3_000)
        let odds = session.model.keys.directory?.columns.filter { !$0.oddRows.isEmpty }
        #expect(odds?.map(\.field) == [["upstream", "retries"]])
        session.meanwhile { $0.put(odd, "{broken") }
        session.wait(3_000)
        #expect(session.model.keys.directory?.oddCount == 5)
        session.type("e")
        #expect(session.model.keys.editor?.text.text == "{broken")
    }

    @Test func documentsWithDifferentFieldsStayAList() {
        var session = Session(Size(columns: 120, rows: 36))
        for index in 0..<9 { session.cluster.put("/mixed/\(index)", #"{"id":1,"a\#(index)":1,"b\#(index)":2}"#) }
        session.type("2:go /mixed/\n")
        session.wait(400)
        #expect(session.model.keys.directory?.isSettled == true && session.model.keys.directory?.table == nil)
    }
}
