import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Elections view's panels. An empty rectangle is a panel that has no place.
///
/// The panels are in bands across the window. The bands keep their order, and get rows by their importance for what
/// the user is looking at.
struct ElectionsLayout: Hashable {
    /// The user's interest.
    enum Subject: CaseIterable {
        /// The present at normal speed, when messages are too quick to see.
        case present
        case slowMotion
        /// The moment of a step.
        case step
        /// An election as a whole.
        case report
    }

    struct Contents {
        var subject: Subject
        var nodes: Int
        /// The lanes below those of the nodes.
        var clientLanes = 1
        /// The rows of an open entry or of the votes. 0: neither is shown.
        var detailRows = 0
        var hasMessages = true
    }

    private enum Band: CaseIterable { case nodes, messages, detail, timeline, report, list }

    var nodes = Rect.empty
    var messages = Rect.empty
    var detail = Rect.empty
    var timeline = Rect.empty
    var steps = Rect.empty
    var cost = Rect.empty
    var list = Rect.empty

    /// From this width on, two panels share a band.
    static let wideColumns = 110

    init(body: Rect, _ contents: Contents, focused: Panel, enlarged: Panel? = nil) {
        var rest = body
        if let enlarged {
            if enlarged == .nodes, contents.detailRows > 0 { detail = rest.takeBottom(contents.detailRows + 2) }
            nodes = enlarged == .nodes ? rest : .empty
            messages = enlarged == .messages ? body : .empty
            timeline = enlarged == .timeline ? body : .empty
            steps = enlarged == .steps ? body : .empty
            cost = enlarged == .cost ? body : .empty
            list = enlarged == .elections ? body : .empty
            return
        }
        // A blank row below the second line of the sentence.
        if SizeClass(body) != .small { _ = rest.takeTop(1) }
        let isWide = body.columns >= Self.wideColumns
        let rows = Self.rows(in: rest.rows, SizeClass(body), isWide: isWide, contents, focused)
        nodes = rest.takeTop(rows[.nodes] ?? 0)
        messages = rest.takeTop(rows[.messages] ?? 0)
        detail = rest.takeTop(rows[.detail] ?? 0)
        if detail.isEmpty, isWide, contents.detailRows > 0 { detail = messages.takeRight(body.columns * 4 / 10) }
        timeline = rest.takeTop(rows[.timeline] ?? 0)
        steps = rest.takeTop(rows[.report] ?? 0)
        if isWide {
            cost = steps.takeRight(body.columns * 4 / 10)
        } else if focused == .cost {
            swap(&steps, &cost)
        }
        list = rest
    }

    /// The rows of each band, with its title and the blank row below it.
    private static func rows(in all: Int, _ size: SizeClass, isWide: Bool, _ contents: Contents, _ focused: Panel)
        -> [Band: Int]
    {
        let count = max(1, contents.nodes)
        let detail = contents.detailRows > 0 ? contents.detailRows + 2 : 0
        let showsMessages =
            focused == .messages || contents.hasMessages && [.slowMotion, .step].contains(contents.subject)
        let isShared = isWide && showsMessages
        let least: [Band: Int] = [
            .nodes: count + 4, .messages: showsMessages ? max(4, isShared ? detail : 0) : 0,
            .detail: isShared ? 0 : detail, .timeline: count + 4, .report: size == .small ? 5 : 7, .list: 5,
        ]
        let phases = size == .small ? 2 : size == .medium ? 3 : 8
        let most: [Band: Int] = [
            .messages: count + (size == .large ? 6 : 3), .timeline: count + 3 + contents.clientLanes + phases,
            .report: size == .large ? 18 : 13,
        ]
        var rows: [Band: Int] = [:]
        var free = all
        func place(_ bands: Band...) {
            for band in bands where rows[band] == nil {
                guard let need = least[band], need > 0, need <= free || rows.isEmpty else { continue }
                rows[band] = min(need, free)
                free -= min(need, free)
            }
        }
        func grow(_ bands: Band...) {
            for band in bands {
                guard let now = rows[band] else { continue }
                let more = min(free, max(0, (most[band] ?? all) - now))
                rows[band] = now + more
                free -= more
            }
        }
        let bands: [Panel: Band] = [.nodes: .nodes, .messages: .messages, .timeline: .timeline, .elections: .list]
        place(bands[focused] ?? .report)
        switch contents.subject {
        case .present:
            place(.nodes, .detail, .timeline)
            grow(.timeline)
        case .slowMotion:
            place(.nodes, .detail, .messages)
            grow(.messages)
            place(.timeline)
            grow(.timeline)
        case .step: place(.nodes, .report, .messages, .detail, .timeline)
        case .report:
            place(.timeline)
            if isWide || focused != .elections { place(.report) }
            if isWide { place(.nodes, .detail) }
            grow(.timeline)
            place(.detail)
            if !isWide { grow(focused == .elections ? .list : .report) }
        }
        place(.report)
        if contents.subject == .step { grow(.messages, .timeline) }
        place(.list)
        grow(.report)
        if let last = Band.allCases.last(where: { rows[$0] != nil }) { rows[last, default: 0] += free }
        return rows
    }
}
