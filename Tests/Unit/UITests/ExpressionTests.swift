import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckValues

@Suite struct ExpressionTests {
    private func matches(_ pattern: String, _ text: [UInt8]) throws -> Bool {
        let filter = Filter("~" + pattern, for: .search)
        if let mistake = filter.mistake { throw mistake }
        return filter.passes(FilterRow(keys: [text]))
    }

    @Test func expressionsAreThoseOfGrep() throws {
        #expect(try matches("^/app/[0-9]+$", Array("/app/42".utf8)) && !matches("^/app/[0-9]+$", Array("/app/4x".utf8)))
        #expect(try matches("err(or)?", Array("an ERROR".utf8)) && !matches("Err(or)?", Array("an error".utf8)))
        // A line each, and bytes behind a zero count.
        #expect(
            try matches("^b$", Array("a\nb\nc".utf8)) && matches("tail", [0x61, 0, 0xff] + Array("tail".utf8))
                && matches("^$", []))
    }

    @Test func whatIsNoExpressionIsSaid() {
        #expect(throws: (any Error).self) { try matches("a(b", []) }
    }
}
