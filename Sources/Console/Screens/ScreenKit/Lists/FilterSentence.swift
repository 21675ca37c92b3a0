import QuarterdeckValues
import QuarterdeckWidgets

extension Screen {
    /// The screen's sentence, with the mistake of a filter in its place, and the grammar while a filter is typed.
    package var sentenceWithFilter: Sentence {
        var sentence = sentence
        for cursor in ([panel] + Self.panels).compactMap(list) where cursor.showsFilter {
            guard let facts = cursor.filterFacts else { continue }
            if let mistake = cursor.applied.mistake {
                sentence = Sentence(.warning, "Not applied: \(mistake).", "\(mistake)")
                sentence.offers = facts.grammar
                return sentence
            }
            // A problem of the cluster is more important.
            if cursor.isFiltering, [nil, .neutral].contains(sentence.next?.tone) {
                sentence.next = nil
                sentence.offers = facts.grammar
            }
        }
        return sentence
    }
}

extension Filter.Facts {
    /// The words that the list can apply. A narrow window drops them from the end.
    fileprivate var grammar: [[Span]] {
        let all: [(text: String, needs: Filter.Facts)] = [
            ("word", []), ("!word", []), ("a*b", []), ("~regex", []), ("=value", .values), (".lag>100", .values),
            ("is:del", .kinds), ("by:program", .writers), (">size", .sizes), (".changed", .changes),
            ("old.role=primary", .changes), ("key:word", .changes), ("\"two words\"", []),
        ]
        let words = all.filter { contains($0.needs) }.map(\.text)
        let keys = [Span].hints(contains(.keys) ? "↑ history · Tab path" : "↑ history")
        return (1...words.count).reversed().map {
            [Span(words.prefix($0).joined(separator: "  ") + " · ", .dim)] + keys
        }
    }
}
