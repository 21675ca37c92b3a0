import QuarterdeckModel
import QuarterdeckScreenKit

/// All screens share the selected member, which is not part of this.
struct MembersState: Sendable {
    /// The selected one is shown in full.
    var problems = ListPanel<Problem.Kind>()
    /// The repair under way, until the person closes it.
    var procedure: Procedure?
    /// The procedure had not finished at the last frame. When it has, the table gets the focus back.
    var wasUnderWay = false
    var comparison: HistoryComparison?
    /// The worst problem at the last change, if it was urgent.
    var urgent: Problem.Kind?
    /// The alarm CORRUPT was on at the last change.
    var isCorrupt = false
    var snapshot: SnapshotUnderWay?
    /// The progress of `quarterdeck apply` on this cluster, until it is closed.
    var deployment: DeploymentProgress?
    var undoSteps: [MemberUndo] = []
    var learners: [MemberID: CatchUp] = [:]
    /// Members that were added here. The cluster knows their names only after they have started.
    var added: [NewMember] = []

    /// `/metrics` is read, since a playground's nodes report their quota only there.
    var readsMetrics = false

    static let undoLimit = 50
}

struct SnapshotUnderWay: Hashable, Sendable {
    /// nil: it has not been asked for yet.
    var request: RequestID?
    var member: String
    var doneBytes: Int64 = 0
    var totalBytes: Int64 = 0
}

/// Undoes an act on the members. Removals and promotions cannot be undone.
enum MemberUndo: Hashable, Sendable {
    case added(NewMember)
    case changedURLs(MemberID, name: String, before: [String])
    case led(before: MemberID, name: String)

    var title: String {
        switch self {
        case .added(let new): "add \(new.name)"
        case .changedURLs(_, let name, _): "change the peer URLs of \(name)"
        case .led(_, let name): "transfer leadership from \(name)"
        }
    }
}
