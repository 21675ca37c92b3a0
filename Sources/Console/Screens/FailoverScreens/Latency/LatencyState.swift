import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

/// The person's choices on the Latency screen, and the figures that follow from them.
struct LatencyState: Hashable, Sendable {
    static let windows: [TimeSpan] = [.minutes(1), .minutes(5), .minutes(15), .minutes(60)]

    struct Choices: Hashable, Sendable {
        /// nil: the calls that matter most.
        var subject: LatencyScope.Subject?
        /// nil: all.
        var program: String?
        var node: MemberID?
        /// An index into `windows`.
        var window = 0
    }

    /// The figures are computed again when one of these changes, and not for each frame.
    struct Inputs: Hashable, Sendable {
        var choices: Choices
        var judged: Range<Second>
        var second: Second
        var filter: String
        var layout: LatencyLayout
    }

    /// The history grows with each report of each member. The figures follow it at this interval.
    static let refreshInterval = TimeSpan.milliseconds(500)

    var choices = Choices()
    /// The start of the column that is looked at. nil: now.
    var cursor: Moment?
    var callers = ListPanel<LatencyScreen.Caller.ID>()
    var slow = ListPanel<LatencyScreen.SlowRow.ID>()
    /// Since when the runtime reads `/metrics` each second. nil: it does not.
    var scrapingSince: Moment?

    var inputs: Inputs?
    /// When the figures below were computed, and from which version of the history.
    var computedAt = Moment.epoch
    var version = 0
    var diagnosis: LatencyDiagnosis?
    /// The diagnosis of the last slowdown on the chart, if that is over.
    var earlier: LatencyDiagnosis?
    /// The subjects that `m` goes through.
    var subjects: [LatencyScope.Subject] = []
    /// The calls a second of the diagnosis. nil: not known, or it is not about calls.
    var rate: Int?
    var plot = LatencyPlot()
    /// The calls of the diagnosis.
    var sum: LatencySeries.Slot?
    var nodeRows: [LatencyScreen.NodeRow] = []
    var callerRows: [LatencyScreen.Caller] = []
    var slowRows: [LatencyScreen.SlowRow] = []
}
