import QuarterdeckModel
import QuarterdeckWidgets

extension ValueSummary {
    private static let warningMilliseconds: Int64 = 30 * 86_400_000

    /// The cells that it needs in a table.
    var columnWidth: Int {
        switch kind {
        case .text, .json, .yaml:
            sizeBytes == 0
                ? 7 : max(text.count + 3 * outerBlanks.count, coveredText?.count ?? 0) + (isCompressed ? 5 : 0)
        case .certificate, .protobuf, .binary, .privateKey, .object: 20
        }
    }

    /// The offsets of a blank at the start and at the end, which would be invisible.
    private var outerBlanks: Set<Int> {
        Set([0, text.count - 1].filter { $0 >= 0 && text.dropFirst($0).first == 0x20 })
    }

    /// The summary as it may be drawn.
    func shown(withSecrets: Bool) -> ValueSummary {
        var summary = self
        if !withSecrets, let coveredText { summary.text = coveredText }
        return summary
    }

    /// - Parameter slot: the colour of the content. Descriptions of a kind are quieter.
    func spans(width: Int, now: Moment, _ slot: Slot) -> [Span] {
        let mark = isCompressed ? [Span("gzip ", .faint)] : []
        return mark + content(width: width - mark.cellWidth, now: now, slot)
    }

    private func content(width: Int, now: Moment, _ slot: Slot) -> [Span] {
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
            let left = expires.since(now).milliseconds
            let age = Format.age(milliseconds: abs(left))
            let state = left > 0 ? "expires in \(age)" : "expired \(age) ago"
            let texts = ["certificate, \(state)", "cert \(state)", state, left > 0 ? "cert \(age)" : "expired"]
            return first(texts, left <= 0 ? .bad : left < Self.warningMilliseconds ? .warn : quiet)
        case .text, .json, .yaml, .protobuf:
            if text.isEmpty { return [Span("(empty)", slot == .text ? .faint : slot)] }
            let (blanks, sign) = (outerBlanks, [Span("\\x20", .change)])
            let rest = text.dropFirst(blanks.contains(0) ? 1 : 0)
            let hasEnd = blanks.contains(text.count - 1) && !rest.isEmpty
            let lines = rest.dropLast(hasEnd ? 1 : 0).split(separator: 0x0a, omittingEmptySubsequences: false)
            let body = lines.map { ValueText.spans($0, slot) }.joined(separator: [Span("↵", .faint)])
            return (blanks.contains(0) ? sign : []) + Array(body) + (hasEnd ? sign : [])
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
