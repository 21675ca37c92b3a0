import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

/// The part of the timeline and the election that the person looks at.
struct ElectionsState: Sendable {
    /// Index into `zooms`.
    var zoom = ElectionsState.liveZoom
    /// The zoom to come back to when following again.
    var liveZoomNow = ElectionsState.liveZoom
    /// The right edge of the timeline; nil: now, always.
    var right: Moment?
    /// Number of the election shown; nil: the newest.
    var selection: Int?
    /// The election that fills the timeline by itself, since it has just ended. The first key ends that.
    var passing: Int?
    /// The last one that did. Each does it once.
    var passed: Int?
    /// All elections, by their numbers. The row of the election that is shown is selected.
    var list = ListPanel<Int>()
    /// The steps of the election that is shown.
    var steps = ListCursor()
    /// Their panel only grows, so that the list of elections does not move with its selection.
    var mostSteps = 0

    /// The nodes at the moment that is shown, and the rows of Messages. `settle` derives them.
    var scene = ElectionScene()
    var traffic: [Transit] = []
    var messages = ListPanel<UInt64>()
    /// The open entry. It stays open when its node loses it.
    var entry: EntryID?
    /// The time ran slowly before it was held.
    var runsSlowly = false
    var effects = ProgramEffects()

    /// The time of a column.
    static let zooms: [TimeSpan] = [
        100, 200, 300, 500, 700, 1_000, 2_000, 3_000, 5_000, 7_000, 10_000, 15_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000, 2_500_000, 5_000_000, 15_000_000,
        60_000_000,
    ].map(TimeSpan.microseconds)
    /// A failover of a second is ten columns.
    static let liveZoom = zooms.firstIndex(of: .milliseconds(100))!
    static let slowZoom = zooms.firstIndex(of: .milliseconds(250))!

    init() { steps.isUnmarked = true }

    /// The chosen step.
    var step: Int? {
        get { steps.isUnmarked ? nil : steps.selection }
        set { if let newValue { steps.select(newValue) } else { steps.isUnmarked = true } }
    }

    var perColumn: TimeSpan { ElectionsState.zooms[zoom] }
}
