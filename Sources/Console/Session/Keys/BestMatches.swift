import HeapModule
import QuarterdeckModel
import QuarterdeckValues

/// Decides during a scan which keys are among the best matches so far. It keeps only their ranks.
struct BestMatches {
    /// nil: keys rank by the size of their values.
    private let search: WordSearch?
    private let limit: Int
    private let isReversed: Bool
    private var ranks = Heap<Int>()

    /// nil: the pattern does not rank its matches.
    init?(_ pattern: KeyPattern, limit: Int) {
        guard pattern.kind == .words || pattern.kind == .largest else { return nil }
        search = pattern.kind == .words ? WordSearch(pattern) : nil
        self.limit = limit
        isReversed = pattern.isReversed
    }

    mutating func admits(_ kv: KeyValue) -> Bool {
        guard let score = search == nil ? kv.value.count : search?.rank(kv.key) else { return false }
        let rank = isReversed ? -score : score
        if ranks.count < limit {
            ranks.insert(rank)
            return true
        }
        guard let worst = ranks.min, rank > worst else { return false }
        _ = ranks.replaceMin(with: rank)
        return true
    }
}
