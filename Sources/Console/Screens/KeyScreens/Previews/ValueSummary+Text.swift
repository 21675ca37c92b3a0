import QuarterdeckModel
import QuarterdeckWidgets

extension ValueSummary {
    private static let warningMilliseconds: Int64 = 30 * 86_400_000

    /// The cells that it needs in a table.
    var columnWidth: Int {
        switch kind {
        case .text, .json, .yaml: sizeBytes == 0 ? 7 : text.count
        case .certificate, .binary, .privateKey, .object: 20
        }
    }

    /// - Parameter slot: the colour of the content. Descriptions of a kind are quieter.
    func spans(width: Int, now: Moment, _ slot: Slot) -> [Span] {
        func first(_ texts: [String], _ slot: Slot) -> [Span] {
            [Span(texts.first { $0.cellWidth <= width } ?? texts[texts.count - 1], slot)]
        }
        let size = Format.bytes(sizeBytes)
        let quiet: Slot = slot == .text ? .dim : slot
        switch kind {
        case .binary: return first(["binary, \(size)", size], quiet)
        case .privateKey: return [Span("private key", quiet)]
        case .object:
            let name = Format.text(text)
            return first(["\(name), \(size)", name], quiet)
        case .certificate(let expires):
            let left = expires - now
            let age = Format.age(milliseconds: abs(left))
            let state = left > 0 ? "expires in \(age)" : "expired \(age) ago"
            let texts = ["certificate, \(state)", "cert \(state)", state, left > 0 ? "cert \(age)" : "expired"]
            return first(texts, left <= 0 ? .bad : left < Self.warningMilliseconds ? .warn : quiet)
        case .text, .json, .yaml:
            if sizeBytes == 0 { return [Span("(empty)", slot == .text ? .faint : slot)] }
            let lines = text.split(separator: 0x0a, omittingEmptySubsequences: false)
            return Array(lines.map { ValueText.spans($0, slot) }.joined(separator: [Span("↵", .faint)]))
        }
    }
}

extension Canvas {
    /// A summary that does not fit ends with `…`, also where it is cut between two colours.
    mutating func summary(_ parts: [Span], _ column: Int, _ row: Int, width: Int) {
        guard width > 0 else { return }
        guard parts.cellWidth > width else {
            spans(parts, column, row)
            return
        }
        var rest = Substring(Format.fitted(parts.map(\.text).joined(), width))
        var x = column
        for part in parts where !rest.isEmpty {
            x += text(String(rest.prefix(part.text.count)), x, row, part.style)
            rest = rest.dropFirst(part.text.count)
        }
    }
}
