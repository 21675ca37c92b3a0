import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The line of things to try in a playground. Each offer stays until it has been used.
extension OverviewScreen {
    private struct Offer {
        var key: String
        var text: String
        var shortText: String
    }

    private var isGuiding: Bool {
        cluster.kind == .playground && mode != .readOnly && runningScenario == nil && world.lesson == nil
    }

    /// From the longest line to the shortest. Empty: no offer is left.
    var offerLines: [[Span]] {
        let offers = isGuiding ? offers : []
        guard !offers.isEmpty else { return [] }
        return [offers.map(\.text), offers.map(\.shortText)].map { texts in
            [Span("Try:", .dim)]
                + zip(offers, texts).flatMap { [Span("  " + $0.key, .key, .bold), Span(" \($1) ", .text)] }
        }
    }

    private var offers: [Offer] {
        let history: ElectionHistory = world.elections
        var offers: [Offer] = []
        if timeObstacle == nil, !history.time.wasSlowed(from: .distantPast, to: .distantFuture) {
            offers.append(Offer(key: "S", text: "slow motion", shortText: "slow motion"))
        }
        if lastElection == nil, recentElection == nil {
            let isLeader = chosenMember.map { $0.id == world.leader?.id } ?? true
            let text = isLeader ? "kill the leader" : "kill the selected node"
            offers.append(Offer(key: "K", text: text, shortText: isLeader ? text : "kill a node"))
        }
        guard cluster.isGuest != true else { return offers }
        if !console.hasSwitchedShop, shopObstacle == nil {
            let isOpen = world.isShopOpen
            let text = isOpen ? "stop the sample shop" : "start a sample shop"
            offers.append(Offer(key: "Z", text: text, shortText: isOpen ? "stop the shop" : "sample shop"))
        }
        return offers + [Offer(key: "^n", text: "take the course", shortText: "course")]
    }

    /// Says how to start without the shop, in the lower border of a panel.
    func drawEmptyStartHint(_ canvas: inout Canvas, below rect: Rect) {
        guard isGuiding, world.isShopOpen, !console.hasSwitchedShop, console.toast == nil else { return }
        let command = Span("\(world.programCommand) playground", .text)
        let lines = ["To start without the shop: ", "To start empty: "].map { [Span($0, .dim), command] }
        canvas.caption(lines.first { $0.cellWidth <= rect.content.columns } ?? [], below: rect)
    }
}
