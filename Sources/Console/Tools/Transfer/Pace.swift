/// How fast to write into a cluster that others use.
///
/// etcd puts all writes into one line. So only one request is under way, and after each one the writer rests as long as the request took: half of the
/// line's time is left to others, whatever the cluster's speed. When answers take longer than they did, it rests longer, up to eight times as long.
package struct Pace: Sendable {
    /// Keys a second, at most; nil: as fast as the above allows.
    package var limit: Double?
    /// Do not rest.
    package var isHurried = false
    /// The round trip to the cluster. The cluster is free for others during that part of a request.
    package var link = Duration.zero

    /// What a request takes while nothing is wrong: follows quicker ones at once, slower ones hardly.
    private var usual: Duration?
    /// Of the limit: when the next request may begin, counted from the first.
    private var due = Duration.zero

    package init(limit: Double? = nil, isHurried: Bool = false) {
        self.limit = limit
        self.isHurried = isHurried
    }

    private static let longest = Duration.seconds(5)

    /// - Parameters:
    ///   - took: how long the cluster needed for the last request.
    ///   - elapsed: since the first request.
    /// - Returns: how long to wait before the next.
    package mutating func rest(after took: Duration, keys: Int, elapsed: Duration) -> Duration {
        var rest = Duration.zero
        if !isHurried {
            let usual = self.usual.map { took < $0 ? took : $0 + ($0 * 0.02) } ?? took
            self.usual = usual
            let slowdown = usual > .zero ? min(8, max(1, took / usual)) : 1
            link = min(link, took)
            rest = min(Pace.longest, max(.zero, (took - link) * slowdown - link))
        }
        if let limit {
            // What was missed is not made up for by a burst.
            due = max(due, elapsed - .seconds(1)) + .seconds(Double(keys) / limit)
            rest = max(rest, due - elapsed)
        }
        return rest
    }
}
