import Foundation

@testable import QuarterdeckTestProgram

/// Compares the warnings on the screens of a tour with those that its script expects.
struct TourWarnings {
    private var expected: [NSRegularExpression] = []
    private var lastTerm: Int?
    /// The machine has disturbed the cluster. Some warnings last for minutes, so none is judged from then on.
    private(set) var disturbance: String?
    /// Each warning without a cause, with the first screen that had it. Its numbers are left out.
    private(set) var unexplained: [String: String] = [:]

    /// The marked lines of the headline and of the last action, and a marked state of the connection.
    static func warnings(in lines: [String]) -> [String] {
        let marked = (lines.prefix(5) + lines.suffix(2)).filter { $0.hasPrefix("! ") || $0.hasPrefix("✕ ") }
        let footer = lines.last?.drop { $0 != "▲" && $0 != "✕" } ?? ""
        return marked + (footer.isEmpty ? [] : [String(footer)])
    }

    mutating func expect(_ pattern: String) throws { expected.append(try NSRegularExpression(pattern: pattern)) }

    mutating func expectNone() { (expected, lastTerm) = ([], nil) }

    mutating func observe(_ lines: [String], hasStalled: Bool) {
        if hasStalled { disturbance = disturbance ?? "a thread or a write to the disk was late" }
        if lines.last?.contains("catching up") == true { disturbance = disturbance ?? "the console was late" }
        if let term = lines[0].firstMatch(of: #/ term (\d+)/#).flatMap({ Int($0.1) }) {
            // The first leader may need several terms.
            if expected.isEmpty, term > lastTerm ?? term { disturbance = disturbance ?? "an election without a fault" }
            if lines[0].contains("♛") { lastTerm = term }
        }
        guard disturbance == nil else { return }
        for warning in Self.warnings(in: lines) where !expected.contains(where: { $0.isFound(in: warning) }) {
            let kind = warning.replacing(#/\d+/#, with: "N")
            unexplained[kind] = unexplained[kind] ?? lines.joined(separator: "\n")
        }
    }
}

extension NSRegularExpression {
    func isFound(in text: String) -> Bool { firstMatch(in: text, range: NSRange(text.startIndex..., in: text)) != nil }
}
