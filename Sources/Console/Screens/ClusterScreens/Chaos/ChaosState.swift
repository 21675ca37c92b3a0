import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

/// The state of the Chaos screen. The row of the matrix is the console's selected node.
struct ChaosState: Hashable, Sendable {
    /// The ID of the node at the other end of the selected link. nil: the node of the row is selected, and not one of its links.
    var peer: MemberID?
    /// The list of `FaultAct.allCases`.
    var acts = ListCursor()
    /// The active faults, by ID.
    var active = ListPanel<Int>()
    /// By name.
    var scenarios = ListPanel<String>()
}
