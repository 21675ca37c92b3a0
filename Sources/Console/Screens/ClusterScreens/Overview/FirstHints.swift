import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The hints of a new playground.
extension OverviewScreen {
    var offersGuide: Bool {
        cluster.kind == .playground && mode != .readOnly && replay == nil && scenario == nil && world.lesson == nil
    }

    /// A playground in which nothing has happened yet.
    var isUntouched: Bool {
        let hasLoad: Bool = !workload.samples.isEmpty || workload.isOn || isSwitchingWorkload || world.isShopOpen
        return offersGuide && !hasLoad && faults.isEmpty && elections.elections.allSatisfy { $0.cause == .firstLeader }
            && rates.perSecond.allSatisfy { $0 ?? 0 == 0 }
    }

    /// The most useful first, since a low panel drops the last ones.
    private static let hints: [(key: String, act: String, reason: String)] = [
        ("Z", "run a sample shop", "real programs with keys, leases, orders and one bug"),
        ("2", "see the keys", "A adds one; other programs' writes appear at once"),
        ("4", "watch a failover", "S starts slow motion, and K kills the leader"),
        ("^n", "take the course", "ten short lessons on etcd and Raft, on live nodes"),
        ("9", "inject faults", "cut links, slow disks, wrong clocks; H heals them"),
        ("W", "start a workload", "puts and gets; their rate is drawn here"),
        ("?", "open the menu", "all actions, and the meaning of the screen's words"),
    ]

    func drawGuide(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let inside: Rect = canvas.panel(rect, title: [Span("Begin here", .title, .bold)])
        // The last row is for the command line.
        let lines = Self.hints.dropFirst(shopOffer == nil ? 1 : 0).prefix(max(0, inside.rows - 1))
        // Blank rows where there is room for them.
        let step: Int = inside.rows >= 2 * lines.count + 3 ? 2 : 1
        var row: Int = inside.row + step - 1
        for (key, act, reason) in lines {
            let line: [Span] = [Span(key.padded(4), .key, .bold), Span(act.padded(20), .text), Span(reason, .dim)]
            canvas.spans(line, inside.column, row, width: inside.columns)
            row += step
        }
        row += step - 1
        guard let member = cluster.members.first, row < inside.endRow else { return }
        let endpoint: String = member.endpoint == "127.0.0.1:2379" ? "" : " --endpoints \(member.endpoint)"
        let command: String = "\(ctlCommand)\(endpoint) put /greeting hello"
        let long: String = "From another terminal".padded(24)
        let label: String = long.cellWidth + command.cellWidth <= inside.columns ? long : "A shell:  "
        canvas.spans([Span(label, .dim), Span(command, .text)], inside.column, row, width: inside.columns)
    }
}
