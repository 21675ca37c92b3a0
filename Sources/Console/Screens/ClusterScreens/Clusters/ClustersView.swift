import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension ClusterColour {
    /// The theme has a colour for each meaning, and each terminal shows those apart.
    package var slot: Slot {
        switch self {
        case .red: .bad
        case .orange: .warn
        case .yellow: .leader
        case .green: .ok
        case .cyan: .learner
        case .blue: .accent
        case .purple: .candidate
        case .grey: .dim
        }
    }
}

extension ClusterHealth.Status {
    fileprivate var look: (text: String, slot: Slot) {
        switch self {
        case .ok: ("✓ ok", .dim)
        case .warning: ("! warning", .warn)
        case .unknown: ("? unknown", .warn)
        case .critical: ("✕ critical", .bad)
        }
    }
}

extension ClustersScreen {
    package var sentence: Sentence {
        let all = state.clusters ?? [], judged = all.compactMap { cluster in cluster.health.map { (name: cluster.name, health: $0) } }
        guard let worst = judged.max(by: { $0.health.rank < $1.health.rank }) else { return clusterSentence }
        let troubled = judged.count { $0.health.status != .ok }, waiting = all.count - judged.count
        let facts = waiting > 0 ? [[Span("\(waiting) not answered yet", .dim)]] : []
        guard troubled > 0 else {
            let healthy = "\(judged.count) of \(Format.plural(Int64(all.count), "cluster")): healthy."
            let partly = judged.filter { !$0.health.text.isEmpty }.map(\.name)
            let texts = [Format.list(partly), "\(partly.count)"].map { "\(healthy) Not all is checked in \($0)." }
            let line = Sentence.Line(tone: waiting > 0 ? .neutral : .good, texts: partly.isEmpty ? [healthy] : texts)
            return Sentence(line: line, facts: facts)
        }
        let count = "\(troubled) of \(Format.plural(Int64(all.count), "cluster")) \(troubled == 1 ? "needs" : "need") attention."
        return Sentence(
            worst.health.status == .critical ? .bad : .warning, "\(count) \(worst.name): \(worst.health.text)", "\(count) The worst is \(worst.name).", count, facts: facts)
    }

    /// Below the list: everything about the selected cluster, in so many lines.
    private static let detailRows = 3

    package func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        var list = body
        if body.rows > 11, state.clusters?.isEmpty == false { _ = list.takeBottom(Self.detailRows + 2) }
        return [(.clusters, list)]
    }

    package func draw(_ canvas: inout Canvas, _ body: Rect) {
        let all = state.clusters ?? [], shown = state.failure == nil ? rows : []
        var facts: [Span] = []
        if shown.count < all.count { facts.append(Span("\(shown.count) of ", .dim)) }
        if !all.isEmpty { facts.append(Span(Format.plural(Int64(all.count), "cluster"), .dim)) }
        var table = Table(shown, columns, empty: emptyLines)
        table.remark = { cluster in notice(of: cluster).map { (cluster.health == nil ? 1 : 2, [$0]) } }
        var rest = body
        let list = rest.takeTop(places(body)[0].rect.rows)
        drawList(&canvas, list, .clusters, title: [Span("Clusters", .title, .bold)], right: facts, table)
        drawDetail(&canvas, rest)
    }

    private var emptyLines: [[Span]] {
        if let failure = state.failure { return [[Span(failure, .bad)]] }
        if state.list.isFiltered { return [[Span("no cluster has \(state.list.filter.text) in its name or endpoints", .faint)]] }
        guard state.clusters != nil else { return [[Span("reading the configuration…", .dim)]] }
        return [
            [Span("No cluster has a name yet. In a shell:", .text)], [],
            [Span("quarterdeck clusters add staging host1:2379,host2:2379", .accent)],
            [Span("quarterdeck clusters import /etc/kubernetes/manifests/etcd.yaml", .accent)], [],
            [Span("F5", .key, .bold), Span(" reads them again", .dim)],
        ]
    }

    // MARK: Rows

    private var columns: [Column<NamedCluster>] {
        let name = min(24, max(12, (state.clusters ?? []).map { $0.name.cellWidth + 2 }.max() ?? 0))
        func column(_ title: String, _ width: Int, _ side: Column<NamedCluster>.Side = .left, rank: Int, _ text: @escaping (ClusterSight) -> (String, Slot)) -> Column<NamedCluster>
        {
            Column(title, width, side, rank: rank, of: \.sight) { sight in
                let (text, slot) = text(sight)
                return .text(text, slot)
            }
        }
        return [
            Column("CLUSTER", name, rank: 0) { cluster in
                let text = Format.fitted(cluster.name, name - 2), isHere = isShown(cluster)
                return .spans([
                    Span(text, cluster.colour?.slot ?? .text, .bold), Span(String(repeating: " ", count: name - 1 - text.cellWidth)), Span(isHere ? "◆" : "", .accent),
                ])
            },
            Column("VERDICT", 10, rank: 1, of: \.health) { .text($0.status.look.text, $0.status.look.slot) },
            column("LEADER", 10, rank: 6, leader), column("QUORUM", 11, rank: 5, quorum), column("DATABASE", 10, .right, rank: 3, database),
            column("VERSION", 8, .right, rank: 9) { ($0.version ?? "—", $0.version == nil ? .faint : .dim) },
            Column("OPENS", 10, rank: 7) { .text($0.mode.written, .dim) },
            column("SEEN", 6, .right, rank: 8) { replay == nil ? (Format.age(now.since($0.at)), now.since($0.at) > .seconds(15) ? .warn : .dim) : ("—", .faint) },
            Column("SINCE", 7, .right, rank: 4, of: \.troubleSince) { .text(replay == nil ? Format.age(now.since($0)) : nil, .dim) },
            Column("WORST PROBLEM", 33, rank: 2, isFlexible: true, of: \.health) { .text($0.text) },
        ]
    }

    private func leader(_ sight: ClusterSight) -> (String, Slot) {
        switch sight.leader {
        case .member(let name): ("♛ \(name)", .leader)
        case .unnamed: ("♛ unnamed", .dim)
        case .nobody: ("none", .bad)
        case .unknown: ("unknown", .warn)
        }
    }

    private func quorum(_ sight: ClusterSight) -> (String, Slot) {
        let seen = "\(sight.answering)/" + (sight.members.map(String.init) ?? "?")
        return switch sight.quorum {
        case .holds: ("yes \(seen)", sight.answering == sight.members ? .ok : .warn)
        case .missing: ("no \(seen)", .bad)
        case .unknown: ("unknown \(seen)", .warn)
        }
    }

    private func database(_ sight: ClusterSight) -> (String, Slot) {
        guard let text = sight.databaseText else { return ("unknown", .warn) }
        let share = sight.quotaPercent ?? 0
        return (text, share >= Limit.criticalShare ? .bad : share >= Limit.warningShare ? .warn : .dim)
    }

    /// Why there are no figures; nil: there are.
    private func notice(of cluster: NamedCluster) -> Span? {
        if let fault = cluster.fault { return Span("its file cannot be used: \(fault)", .bad) }
        if let silence = cluster.silence {
            return Span("no answer" + (replay == nil ? " for \(Format.age(now.since(cluster.troubleSince ?? silence.since)))" : "") + " · \(silence.reason)", .warn)
        }
        if let refusal = cluster.sight?.refusal, cluster.sight?.members == nil { return Span("it answers, and shows its members only after a login · \(refusal)", .warn) }
        return cluster.sight == nil ? Span("asking…", .dim) : nil
    }

    // MARK: The selected one

    private func drawDetail(_ canvas: inout Canvas, _ place: Rect) {
        let rect = canvas.panel(place, title: [Span(selectedCluster?.name ?? "Cluster", .title, .bold)])
        guard let cluster = selectedCluster else { return }
        var facts = [cluster.endpoints.joined(separator: ", ")]
        if let user = cluster.user { facts.append("user \(user)" + (cluster.asksPassword ? ", whose password is asked for" : "")) }
        facts.append(cluster.isProduction ? "production: opens read-only" : "opens \(cluster.mode == .ask ? "asking before each write" : cluster.mode.written)")
        let problems = cluster.silence == nil ? cluster.sight?.problems ?? [] : []
        let worst = problems.first.map { Span("! \($0)" + (problems.count > 1 ? " (1 of \(problems.count))" : ""), cluster.sight?.isUrgent == true ? .bad : .warn) }
        let text = [notice(of: cluster) ?? worst].compactMap(\.self)
        let lines = (text + (cluster.fault == nil ? [Span(facts.filter { !$0.isEmpty }.joined(separator: " · "), .dim)] : [])).flatMap { span in
            Format.wrapped(span.text, rect.columns).map { Span($0, span.style) }
        }
        for (index, line) in lines.prefix(rect.rows).enumerated() { canvas.spans([line], rect.column, rect.row + index, width: rect.columns) }
    }
}
