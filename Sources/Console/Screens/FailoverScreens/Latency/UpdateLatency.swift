import Base
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// What only the Latency screen does.
enum LatencyVerb: ScreenVerb {
    case source, widerWindow, narrowerWindow, previousNode, nextNode
    case baseline, clearBaseline, exportCSV
}

extension LatencyScreen {
    static let entries: [CatalogueEntry] = [
        LatencyVerb.row(.source, "latency-source", .latency, "m", "op", "heat map of puts, gets, wal fsync, backend commit, peer round trip", rank: 10),
        LatencyVerb.row(.narrowerWindow, "shorter-window", .latency, "<", "window", "a shorter time: 1m, 5m, 15m, 1h", rank: 13),
        LatencyVerb.row(.widerWindow, "longer-window", .latency, ">", nil, "a longer time: 1m, 5m, 15m, 1h"),
        LatencyVerb.row(.previousNode, "latency-node-before", .latency, "(", "node", "previous node; before the first: the current leader", rank: 14),
        LatencyVerb.row(.nextNode, "latency-node", .latency, ")", nil, "next node; after the last: the current leader"),
        LatencyVerb.row(.baseline, "mark-baseline", .latency, "b", "baseline", "mark these figures as the baseline", rank: 15),
        LatencyVerb.row(.clearBaseline, "clear-baseline", .latency, "c", nil, "compare with nothing"),
        .workloadSettings(.latency, rank: 12),
        LatencyVerb.row(.exportCSV, "export-latency", .latency, "o", "export", "save all figures of the last hour as CSV", rank: 20),
        CatalogueEntry(.open, "open-slow-key", .latency, KeyPress(.enter), "open", "show the slow request's key in Keys, or enlarge the panel", rank: 30),
        .onNode(.workload, .latency, rank: 11),
    ]
}

extension LatencyScreen {
    mutating func perform(_ verb: Verb) {
        switch verb {
        case .own(let own): if let verb = own.verb as? LatencyVerb { perform(verb) }
        case .down: moveInLatency(1)
        case .up: moveInLatency(-1)
        case .halfDown: moveInLatency(5)
        case .halfUp: moveInLatency(-5)
        case .pageDown: moveInLatency(10)
        case .pageUp: moveInLatency(-10)
        case .top: if panel == .heat { moveCursor(-100_000) } else { moveInLatency(-100_000) }
        case .bottom: if panel == .heat { state.cursor = nil } else { moveInLatency(100_000) }
        case .left: moveCursor(-1)
        case .right: moveCursor(1)
        case .open:
            guard panel == .slow else { isEnlarged.toggle(); return }
            guard let slow = state.slow.selected?.request else { return }
            open(KeysScreen.self) { $0.show(Key(slow.request.key)) }
        default: performOnNode(verb)
        }
    }

    private mutating func perform(_ verb: LatencyVerb) {
        switch verb {
        case .source:
            // Without a workload, the page of gets would only repeat the invitation on that of puts.
            let all = LatencySource.allCases.filter { $0 != .get || hasWorkload || $0 == state.source }
            state.source = all[(all.firstIndex(of: state.source)! + 1) % all.count]
            state.hasChosenSource = true
            panel = .heat
        case .widerWindow: state.window = min(LatencyState.windows.count - 1, state.window + 1)
        case .narrowerWindow: state.window = max(0, state.window - 1)
        case .nextNode: chooseNode(1)
        case .previousNode: chooseNode(-1)
        case .baseline:
            guard let shown = shownHistogram else { return }
            state.baseline = LatencyState.Baseline(source: state.source, node: state.node, at: now, histogram: shown)
            say("baseline marked: p50 \(Format.milliseconds(shown.quantile(0.5) ?? 0)) p99 \(Format.milliseconds(shown.quantile(0.99) ?? 0)) ms")
        case .clearBaseline: state.baseline = nil
        case .exportCSV:
            overlay = Form(file: "~/latency-\(clockDigits).csv", title: "Export figures", hint: "CSV of the last hour, five seconds a line; an existing file is not overwritten") { model, path in
                let content = LatencyScreen.seen(in: model).exportedCSV()
                model.send(.export(path, to: path, content))
            }
        }
    }

    private var heatColumnCount: Int { max(1, Self.heatColumns(layout.heat.isEmpty ? bodyRect : layout.heat).columns) }

    /// All of what the heat map shows.
    var shownHistogram: LatencyHistogram? {
        let time = heatTime(columns: heatColumnCount)
        return latency.sum(heatKeys(state.source), from: time.from, to: time.to, isFine: time.isFine)?.histogram
    }

    /// The leader (nil), then each node.
    private mutating func chooseNode(_ step: Int) {
        let places: [MemberID?] = [nil] + cluster.members.map { $0.id }
        let index = places.firstIndex(of: state.node) ?? 0
        state.node = places[(index + step + places.count) % places.count]
    }

    private mutating func moveInLatency(_ delta: Int) {
        if panel == .stages || panel == .fsync { chooseNode(delta.signum()) } else { moveCursor(-delta) }
    }

    private mutating func moveCursor(_ delta: Int) {
        let time = heatTime(columns: heatColumnCount)
        let column = (state.cursor.flatMap { time.column(of: $0) } ?? time.columns) + delta
        state.cursor = column >= time.columns ? nil : Moment(milliseconds: time.start(max(0, column)) * 1_000)
    }

    func obstacle(to verb: LatencyVerb) -> String? {
        switch verb {
        case .baseline: shownHistogram == nil ? "nothing to keep yet: no figures of \(state.source.title.lowercased())" : nil
        case .clearBaseline: state.baseline == nil ? "no baseline: b marks one" : nil
        case .exportCSV: latency.series.isEmpty ? "no figures to export yet" : nil
        case .widerWindow: state.window == LatencyState.windows.count - 1 ? "an hour is all that is kept" : nil
        case .narrowerWindow: state.window == 0 ? "a minute is the shortest" : nil
        case .previousNode, .nextNode: cluster.members.isEmpty ? "no node yet" : nil
        case .source: nil
        }
    }

    /// One step back inside the view; false when there is none.
    mutating func stepBack() -> Bool {
        if state.cursor != nil { state.cursor = nil; return true }
        if state.node != nil { state.node = nil; return true }
        if panel != .heat { panel = .heat; return true }
        return false
    }

    mutating func settle() {
        // Without a workload an attached cluster has only the figures of its members.
        if !state.hasChosenSource { state.source = cluster.kind == .attached && !hasWorkload ? .walFsync : .put }
        state.slow.show(slowRows)
        // The newest rows are in sight until the person moves in the list.
        if panel != .slow { state.slow.cursor.select(0) }
        if let node = state.node, !cluster.members.isEmpty, !cluster.members.contains(where: { $0.id == node }) { state.node = nil }
        // `/metrics` is read while it is looked at; a recording has it already.
        if replay == nil, state.scrapingSince == nil {
            state.scrapingSince = now
            ask(.scrapeMetrics(true))
        }
    }

    mutating func leave() {
        guard state.scrapingSince != nil else { return }
        state.scrapingSince = nil
        ask(.scrapeMetrics(false))
    }

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] { [(.slow, layout(body).slow)] }

    mutating func point(at position: Position, step: Int, in body: Rect) {
        let layout = layout(body)
        if [layout.heat, layout.companion, layout.third].contains(where: { $0.contains(position) }) {
            panel = .heat
            if step != 0 { moveCursor(step.signum()); return }
            let area = Self.heatColumns(layout.heat)
            guard position.column >= area.column, position.column < area.endColumn else { state.cursor = nil; return }
            let time = heatTime(columns: area.columns)
            let start = Moment(
                milliseconds: time.start(max(0, position.column - area.column - time.margin) / time.width) * 1_000)
            state.cursor = state.cursor == start ? nil : start
        } else if layout.fsync.contains(position) {
            panel = .fsync
            let row = position.row - layout.fsync.row - 2
            if step == 0, cluster.members.indices.contains(row) { state.node = state.node == cluster.members[row].id ? nil : cluster.members[row].id }
        } else if layout.stages.contains(position) {
            panel = .stages
            if step != 0 { chooseNode(step.signum()) }
        } else if layout.rates.contains(position) {
            panel = .rates
        }
    }

    // MARK: Export

    /// Every slot of five seconds of the last hour: one line for each thing that was measured.
    func exportedCSV() -> [UInt8] {
        var text = "time_ms,what,node,seconds,count,p50_us,p90_us,p99_us,p999_us,max_us,mean_us\n"
        func name(_ what: LatencyKey.What) -> String {
            switch what {
            case .put: "put"
            case .get: "get"
            case .stage(let stage): stage.rawValue
            case .peers: "peerRoundTrip"
            case .scraped(let source): "metrics_\(source)"
            }
        }
        let order = latency.series.keys.sorted { (name($0.what), $0.node) < (name($1.what), $1.node) }
        for key in order {
            let node = key.node == 0 ? "" : cluster.members.first { $0.id == key.node }?.name ?? Format.hex(key.node)
            let quoted = Format.cell(node)
            for slot in latency.series[key]?.coarse ?? [] {
                let h = slot.histogram
                let quantiles = [0.5, 0.9, 0.99, 0.999].map { h.quantile($0).map(String.init) ?? "" }.joined(separator: ",")
                text += "\(slot.second * 1_000),\(name(key.what)),\(quoted),\(LatencySeries.coarseStep),\(h.total),\(quantiles),\(h.maximum.map(String.init) ?? ""),\(h.total > 0 ? String(h.sum / Int64(h.total)) : "")\n"
            }
        }
        return Array(text.utf8)
    }
}
