import HeapModule
import QuarterdeckModel
import QuarterdeckValues

/// Decides during a scan which keys are among the best matches so far. It keeps only their ranks.
struct BestMatches {
    private let search: WordSearch
    private let limit: Int
    private var ranks = Heap<Int>()

    init(_ pattern: KeyPattern, limit: Int) {
        search = WordSearch(pattern)
        self.limit = limit
    }

    mutating func admits(_ key: [UInt8]) -> Bool {
        guard let rank = search.rank(key) else { return false }
        if ranks.count < limit {
            ranks.insert(rank)
            return true
        }
        guard let worst = ranks.min, rank > worst else { return false }
        _ = ranks.replaceMin(with: rank)
        return true
    }
}
