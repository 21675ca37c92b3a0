import QuarterdeckModel
import QuarterdeckScreenKit

/// The person's choices on the Latency screen.
struct LatencyState: Hashable, Sendable {
    static let windows: [Int64] = [60, 300, 900, 3_600]

    /// A figure kept to compare with.
    struct Baseline: Hashable, Sendable {
        var source: LatencySource
        var node: MemberID?
        var at: Moment
        var histogram: LatencyHistogram
    }

    var source = LatencySource.put
    /// The operator has chosen the source. Otherwise it follows the data that there are.
    var hasChosenSource = false
    /// Index into `windows`.
    var window = 0
    /// nil: the leader.
    var node: MemberID?
    var baseline: Baseline?
    /// A column of the heat map that is looked at; nil: now.
    var cursor: Moment?
    var slow = ListPanel<LatencyScreen.SlowRow>()
    /// Since when the runtime reads `/metrics`; nil: it does not.
    var scrapingSince: Moment?

    var windowSeconds: Int64 { LatencyState.windows[window] }
}
