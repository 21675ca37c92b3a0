import CQuarterdeckNcurses
import Testing
@testable import QuarterdeckTerminal
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

private func decode(_ reads: [InputDecoder.Raw]...) -> [TerminalEvent] {
    var decoder = InputDecoder()
    var events: [TerminalEvent] = []
    for read in reads { decoder.feed(read, into: &events) }
    return events
}

private func text(_ string: String) -> [InputDecoder.Raw] { string.unicodeScalars.map { .character($0.value) } }
private func report(_ code: Int) -> InputDecoder.Raw { .key(UInt32(code)) }
private func key(_ kind: Int, _ modifiers: Int = 0) -> InputDecoder.Raw { .key(UInt32(QD_KEY_BASE + kind * 8 + modifiers)) }

@Suite struct InputDecoderTests {
    @Test func plainCharactersAreKeys() {
        #expect(decode(text("aZ/é♛")) == "aZ/é♛".map { .key(KeyPress($0)) })
    }

    @Test func controlCharactersBecomeTheirLetters() {
        #expect(decode([.character(3), .character(16), .character(0), .character(28)]) == [
            .key(.control("c")), .key(.control("p")), .key(.control(" ")), .key(.control("\\")),
        ])
    }

    @Test func namedControlCharactersAreNamedKeys() {
        #expect(decode([.character(9), .character(13), .character(10), .character(127), .character(8)]) == [
            .key(KeyPress(.tab)), .key(KeyPress(.enter)), .key(KeyPress(.enter)), .key(KeyPress(.backspace)), .key(KeyPress(.backspace)),
        ])
    }

    @Test func escapeAloneIsEscape() {
        #expect(decode([.character(27)]) == [.key(KeyPress(.escape))])
        #expect(decode([.character(27), .character(27)]) == [.key(KeyPress(.escape)), .key(KeyPress(.escape))])
    }

    @Test func escapeThenLaterCharacterAreTwoKeys() {
        #expect(decode([.character(27)], text("j")) == [.key(KeyPress(.escape)), .key(KeyPress("j"))])
    }

    @Test func escapeWithACharacterInOneReadIsAlt() {
        #expect(decode([.character(27)] + text("j")) == [.key(KeyPress(.character("j"), .alt))])
        #expect(decode([.character(27), key(QD_KEY_UP)]) == [.key(KeyPress(.up, .alt))])
        // It may also begin a report, so it waits for the next input.
        let bracket = TerminalEvent.key(KeyPress(.character("["), .alt))
        #expect(decode([.character(27)] + text("["), text("j")) == [bracket, .key(KeyPress("j"))])
    }

    @Test func unknownSequencesLeaveNoGarbage() {
        #expect(decode([.character(27)] + text("[27;5;9~x")) == [.key(KeyPress("x"))])
        #expect(decode([.character(27)] + text("Oxy")) == [.key(KeyPress("y"))])
        #expect(decode([.character(27)] + text("]11;rgb:0000/0000/0000") + [.character(7)] + text("q")) == [.key(KeyPress("q"))])
    }

    @Test func modifiersOfSpecialKeysAreRead() {
        #expect(decode([key(QD_KEY_UP, 4), key(QD_KEY_PAGE_DOWN), key(QD_KEY_TAB, 1), key(QD_KEY_F1 + 4), key(QD_KEY_LEFT, 3)]) == [
            .key(KeyPress(.up, .control)), .key(KeyPress(.pageDown)), .key(KeyPress(.backTab)), .key(KeyPress(.function(5))),
            .key(KeyPress(.left, [.shift, .alt])),
        ])
    }

    @Test func everyDefinedKeyHasAMeaning() {
        for kind in 0..<QD_KEY_KINDS {
            for modifiers in 0..<8 { #expect(InputDecoder.key(forCode: QD_KEY_BASE + kind * 8 + modifiers, alt: false) != nil) }
        }
        #expect(InputDecoder.key(forCode: QD_KEY_BASE + QD_KEY_KINDS * 8, alt: false) == nil)
        #expect(InputDecoder.key(forCode: 258, alt: false) == nil)
    }

    @Test(arguments: [
        ("0;1;1M", MouseEvent.Kind.leftPress, 0, 0), ("2;250;60M", .rightPress, 249, 59), ("0;3;4m", .release, 2, 3),
        ("32;5;6M", .drag, 4, 5), ("64;7;8M", .wheelUp, 6, 7), ("65;7;8M", .wheelDown, 6, 7), ("16;7;8M", .leftPress, 6, 7),
    ])
    func mouseReportsAreRead(_ report: String, _ kind: MouseEvent.Kind, _ column: Int, _ row: Int) {
        #expect(decode([.key(UInt32(QD_REPORT_MOUSE))] + text(report)) == [.mouse(MouseEvent(kind: kind, position: Position(column: column, row: row)))])
    }

    @Test func mouseReportMayArriveInPieces() {
        #expect(decode([report(QD_REPORT_MOUSE)] + text("0;1"), text("2;3"), text("M")) == [
            .mouse(MouseEvent(kind: .leftPress, position: Position(column: 11, row: 2))),
        ])
    }

    @Test(arguments: ["35;1;1M", "0;0;1M", "0;1M", "0;1;1;1M", "0;;1M", "0;99999999;1M", "66;1;1M", "x"])
    func meaninglessMouseReportsAreDropped(_ bad: String) {
        #expect(decode([report(QD_REPORT_MOUSE)] + text(bad) + text("k")) == [.key(KeyPress("k"))])
    }

    /// ncurses has not recognized them, since a slow link has split them.
    @Test(arguments: ["\u{1b}[<0;43;5M", "\u{1b}[M K%"]) func noSplitOfAMouseReportIsAKey(_ report: String) {
        let all = text(report)
        let click = TerminalEvent.mouse(MouseEvent(kind: .leftPress, position: Position(column: 42, row: 4)))
        for cuts in 0..<1 << (all.count - 1) {
            var decoder = InputDecoder()
            var events: [TerminalEvent] = []
            for (place, raw) in all.enumerated() {
                decoder.feed(raw, into: &events)
                if cuts >> place & 1 == 1 { decoder.feed(.pause, into: &events) }
            }
            decoder.feed(text("x"), into: &events)
            // A lone Escape cannot wait.
            #expect(
                events == (cuts & 1 == 1 ? [.key(KeyPress(.escape))] : []) + [click, .key(KeyPress("x"))], "\(cuts)")
        }
    }

    @Test func aBracketAfterEscapeIsStillAKey() {
        #expect(
            decode([.character(27)], text("["), text("j")) == [.key(KeyPress(.escape))]
                + "[j".map { .key(KeyPress($0)) })
    }

    @Test func pasteIsOneEventAndRunsNoKeys() {
        let paste = [report(QD_REPORT_PASTE_BEGIN)] + text("q\tD\r\u{1b}[ü") + [key(QD_KEY_UP), .character(3)] + text("!") + [report(QD_REPORT_PASTE_END)]
        #expect(decode(paste + text("z")) == [.refusedPaste("it has control characters"), .key(KeyPress("z"))])
    }

    @Test(arguments: [("q\tD\rü\r", "q\tD\nü\n"), ("a\r\nb\r\n", "a\r\nb\r\n"), ("a\nb\rc", "a\nb\rc")])
    func pasteKeepsItsLineEnds(sent: String, meant: String) {
        #expect(decode([report(QD_REPORT_PASTE_BEGIN)] + text(sent) + [report(QD_REPORT_PASTE_END)]) == [.paste(meant)])
    }

    @Test func pasteMayArriveInPieces() {
        #expect(decode([report(QD_REPORT_PASTE_BEGIN)] + text("a"), text("b"), text("c") + [report(QD_REPORT_PASTE_END)]) == [.paste("abc")])
    }

    @Test func hugePasteIsRefused() {
        var decoder = InputDecoder()
        var events: [TerminalEvent] = []
        decoder.feed(report(QD_REPORT_PASTE_BEGIN), into: &events)
        for _ in 0...InputDecoder.pasteLimitBytes / 4 { decoder.feed(.character(0x1f600), into: &events) }
        decoder.feed(report(QD_REPORT_PASTE_END), into: &events)
        #expect(events == [.refusedPaste("it is over 2 MiB")])
        decoder.feed(text("x"), into: &events)
        #expect(events.dropFirst() == [.key(KeyPress("x"))])
    }

    @Test func focusReportsAreRead() {
        #expect(decode([report(QD_REPORT_FOCUS_OUT), report(QD_REPORT_FOCUS_IN)]) == [.focused(false), .focused(true)])
    }

    @Test func answerAboutAPrivateModeIsRead() {
        #expect(decode([report(QD_REPORT_PRIVATE)] + text("2026;2$y")) == [.privateMode(2026, state: 2)])
        #expect(decode([report(QD_REPORT_PRIVATE)] + text("62;22c") + text("a")) == [.key(KeyPress("a"))])
    }
}

extension InputDecoder {
    /// Feeds all that one read gave, and the pause after it.
    mutating func feed(_ all: some Sequence<Raw>, into events: inout [TerminalEvent]) {
        for raw in all { feed(raw, into: &events) }
        feed(.pause, into: &events)
    }
}
