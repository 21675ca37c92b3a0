import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// `Session.grid` records text over text and cut numbers. These tests look at all views in many sizes.
@Suite(.needs) struct DrawingTests {
    private static let sizes = [(40, 10), (60, 20), (80, 24), (100, 30), (120, 36), (160, 44), (200, 60)]

    @Test(arguments: Scene.allCases) func noTextIsSpoiled(scene: Scene) {
        var random = Seeded(Seeds.range(1).lowerBound &+ UInt64(Scene.allCases.firstIndex(of: scene) ?? 0))
        let more = (0..<4).map { _ in
            (Int.random(in: 40...200, using: &random), Int.random(in: 10...60, using: &random))
        }
        let played = Scene.play(scene, Size(columns: 120, rows: 36))
        for (columns, rows) in Self.sizes + more {
            var session = played
            session.act(.resized(Size(columns: columns, rows: rows)))
            _ = session.grid
            guard [.mosaic, .elections, .attached].contains(scene) else { continue }
            for view in ViewID.allCases {
                _ = session.model.enter(view)
                for _ in 0..<3 {
                    session.press(.tab)
                    _ = session.grid
                }
            }
        }
    }

    @Test(arguments: Scene.allCases) func durationsHaveOneSpelling(scene: Scene) throws {
        // These show what a user types.
        guard ![.chaosForm, .help, .helpKeys, .palette].contains(scene) else { return }
        let screen = Scene.play(scene, Size(columns: 200, rows: 60)).screen.replacing("like 30s", with: "")
        #expect(screen.firstMatch(of: try Regex(#"\b\d+(\.\d+)?(ms|s|m\d+s|h\d+m)\b"#)) == nil, "\(screen)")
    }

    @Test func theAuditNoticesBothFaults() {
        let audit = DrawingAudit()
        var canvas = Canvas(size: Size(columns: 12, rows: 2), audit: audit)
        canvas.line(0, 0, width: 12)
        canvas.text("1,360 ms", 0, 0)
        #expect(audit.faults.isEmpty)
        canvas.glyph("✕", 0, 0, .plain)
        canvas.text("rev 48,213", 5, 1)
        #expect(audit.faults.count == 2)
    }

    @Test func aShortenedTextHasWholeNumbers() {
        let text = "waited 1,360 ms at rev 48,213, p99 12.5"
        let numbers = ["1,360", "48,213", "12.5"]
        for width in 1...text.count {
            let last = Format.fitted(text, width).split(separator: " ").last?.filter { $0 != "…" } ?? ""
            #expect(last.first?.isNumber != true || numbers.contains { last.hasPrefix($0) }, "\(width): \(last)")
        }
    }
}
