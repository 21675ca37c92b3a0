import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// State of the Watch view.
package struct WatchState: Sendable {
    /// The watches share one budget of memory.
    static let watchLimit = 16

    package var sessions: [WatchSession] = [] {
        didSet { if sessions.count != list.rows.count { list.show(sessions.map(\.id)) } }
    }
    var list = ListPanel<WatchID>()
    var offers = WatchOffers()
    var texts = RowTexts()
    var detail = ChangeDetail()
    /// The panel whose selected row the detail is about.
    var detailed = Panel.stream
    /// The view has just been entered.
    var isEntering = false
    /// The newest of the cluster's events that the streams have seen.
    var lastEventID: UInt64?
    /// The first revision that the console saw in this history. Earlier times have no known revision.
    var firstSeen: (revision: Revision, at: Moment)?
    var rangAt: Moment?
    /// The rows of the Overview's panel, which shows the selected watch.
    var previewRows = 0
    /// The watch that was opened for that panel. It ends with the Overview, unless the Watch view takes it over.
    package var previewID: WatchID?
    private var lastID = 0

    /// The budget that the watches share. The Overview shows only the newest rows, and one change of etcd's largest
    /// default value, 1.5 MiB, needs 3 MiB.
    var limitBytes: Int { previewID == nil ? WatchSession.limitBytes : 4 << 20 }

    /// The place of the selected watch in `sessions`. nil: no watch is open.
    var index: Int? { list.selected.flatMap { id in sessions.firstIndex { $0.id == id } } }
    package var selected: WatchSession? { index.map { sessions[$0] } }

    /// The watch that receives its events with the longest delay. nil: all keep up.
    package var furthestBehind: (title: String, seconds: Int64)? {
        let live = sessions.filter { $0.state == .live }
        return live.compactMap { session in session.behindSeconds.map { (session.target.title, $0) } }
            .max { $0.1 < $1.1 }
    }

    // The cursors of the panels.

    var watches: ListCursor {
        get { sessions.isEmpty ? offers.list.cursor : list.cursor }
        set { if sessions.isEmpty { offers.list.cursor = newValue } else { list.cursor = newValue } }
    }

    var stream: ListCursor {
        get { index.map { sessions[$0].list.cursor } ?? ListCursor() }
        set { if let index { sessions[index].list.cursor = newValue } }
    }

    var busy: ListCursor {
        get { index.map { sessions[$0].busy.panel.cursor } ?? ListCursor() }
        set { if let index { sessions[index].busy.panel.cursor = newValue } }
    }

    mutating func newID() -> WatchID {
        lastID += 1
        return WatchID(number: lastID)
    }
}
