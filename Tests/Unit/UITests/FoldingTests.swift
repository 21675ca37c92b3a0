import Base
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite(.needs) struct FoldingTests {
    private static func opened(_ value: String) -> Session {
        var session = Session(Size(columns: 120, rows: 36))
        session.cluster.put("/v", value)
        session.type("2:go /v\n")
        session.wait(400)
        session.type("\t")
        return session
    }

    private static func lines(_ document: ValueDocument) -> [String] {
        document.rows.map { $0.spans.map(\.text).joined() }
    }

    @Test func largeJSONIsFoldedAndSearched() {
        let items = (0..<20_000).map { #"{"id":\#($0),"name":"item-\#($0)","tags":["a","b"],"none":{}}"# }
        var session = Self.opened(#"{"items":[\#(items.joined(separator: ","))],"last":true}"#)
        #expect(session.screen.contains("json · 1.1 MB"), "\(session.screen)")
        session.type("z")
        #expect(session.screen.contains(#""items": [ › 180,000 lines ],"#), "\(session.screen)")
        session.type("/ITEM")
        #expect(session.screen.contains("no match"))
        session.press(.escape)
        session.type("/item-1999\nN")
        #expect(session.screen.contains(#""name": "item-19999","#) && session.screen.contains("11 of 11"))
        session.type("cp")
        #expect(
            session.consoleCommands.contains {
                if case .copyToClipboard(_, ".items[19999].name") = $0 { true } else { false }
            })
    }

    @Test(arguments: [#"[]"#, #"{"a":{},"b":[[],[1,{"c":"}"}]],"d":"{"}"#, #" [ [ [ 1 ] ] , null ] "#])
    func theLinesAreThoseOfTheFormatter(text: String) throws {
        let document = ValueDocument(Array(text.utf8), mode: .json, columns: 80)
        #expect(try Self.lines(document).joined(separator: "\n") == JSON.formatted(Array(text.utf8)))
    }

    @Test func yamlKeepsItsTextAndFoldsByIndentation() {
        let text = "# top\nports:\n- name: \"a: #b\" # why\n  port: 80\nscript: |\n  x: 1\n\n  # y\nlast: true"
        var document = ValueDocument(Array(text.utf8), mode: .yaml, columns: 80)
        #expect(ShownValue(Array(text.utf8)).modes.first == .yaml)
        #expect(Self.lines(document).joined(separator: "\n") == text)
        let spans = document.rows.flatMap(\.spans)
        let expected: [(String, Slot)] = [
            ("name", .jsonKey), ("\"a: #b\"", .jsonString), ("# why", .dim), ("80", .jsonNumber),
            ("x: 1", .jsonString), ("# y", .jsonString), ("true", .jsonLiteral),
        ]
        for (text, slot) in expected { #expect(spans.contains(Span(text, slot)), "\(text)") }
        _ = document.toggleAllFolds(keeping: 0)
        #expect(Self.lines(document) == ["# top", "ports: › 2 lines ", "script: | › 3 lines ", "last: true"])
    }

    @Test func historyShowsTheFirstValue() {
        var session = Self.opened("a:\n  b: 1\n")
        session.meanwhile { $0.put("/v", "a:\n  b: 2\n") }
        session.wait(400)
        #expect(session.screen.contains("created  a: {b: 1}") && session.screen.contains("a.b  1 → 2"))
    }
}
