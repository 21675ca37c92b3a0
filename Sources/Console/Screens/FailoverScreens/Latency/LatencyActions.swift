import Base
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// What only the Latency screen does.
enum LatencyVerb: ScreenVerb {
    case source, widerWindow, narrowerWindow, nextNode
    case exportCSV
}

extension LatencyScreen {
    mutating func perform(_ verb: Verb) {
        switch verb {
        case .own(let own): if let verb = own.verb as? LatencyVerb { perform(verb) }
        case .left, .down: moveCursor(-1)
        case .right, .up: moveCursor(1)
        case .halfDown: moveCursor(-5)
        case .halfUp: moveCursor(5)
        case .pageDown: moveCursor(-10)
        case .pageUp: moveCursor(10)
        case .top: moveCursor(-100_000)
        case .bottom: state.cursor = nil
        case .open: openSelection()
        default: performOnNode(verb)
        }
    }

    private mutating func openSelection() {
        switch panel {
        case .callers:
            guard let caller = state.callers.selected else { return }
            (state.choices.program, state.choices.subject) = (caller.program, caller.subject)
            panel = .slow
        case .slow:
            guard let key = selectedCall?.key, !key.bytes.isEmpty else { return }
            open(KeysScreen.self) { $0.show(key) }
        default: isEnlarged.toggle()
        }
    }

    private mutating func perform(_ verb: LatencyVerb) {
        switch verb {
        case .source:
            let all = state.subjects
            guard !all.isEmpty else { return }
            let place = state.diagnosis.flatMap { all.firstIndex(of: $0.scope.subject) } ?? -1
            state.choices.subject = all[(place + 1) % all.count]
            panel = .heat
        case .widerWindow: state.choices.window = min(LatencyState.windows.count - 1, state.choices.window + 1)
        case .narrowerWindow: state.choices.window = max(0, state.choices.window - 1)
        case .nextNode: chooseNextNode()
        case .exportCSV:
            let hint = "CSV of the last hour, five seconds a line; an existing file is not overwritten"
            overlay = Form(file: "~/latency-\(clockDigits).csv", title: "Export metrics", hint: hint) { model, path in
                let content = LatencyScreen.seen(in: model).exportedCSV()
                model.send(.export(path, to: path, content))
            }
        }
    }

    /// All nodes (nil), then each one.
    private mutating func chooseNextNode() {
        let places: [MemberID?] = [nil] + cluster.members.map { $0.id }
        let index = places.firstIndex(of: state.choices.node) ?? 0
        state.choices.node = places[(index + 1) % places.count]
    }

    private mutating func moveCursor(_ delta: Int) {
        let axis = axis
        let column = (state.cursor.flatMap { axis.column(of: Second($0)) } ?? axis.count) + delta
        state.cursor = column >= axis.count ? nil : axis.start(of: max(0, column))
    }

    mutating func scroll(_ panel: Panel?, by rows: Int) { if panel == .heat { moveCursor(rows.signum()) } }

    mutating func stepBack() -> Bool {
        if state.cursor.take() != nil || state.choices.node.take() != nil { return true }
        if state.choices.program != nil || state.choices.subject != nil {
            (state.choices.program, state.choices.subject) = (nil, nil)
            return true
        }
        return exchange(&panel, with: .heat) != .heat
    }

    // MARK: Export

    /// A line for each series and each five seconds of the last hour.
    func exportedCSV() -> [UInt8] {
        func name(_ what: LatencyKey.What) -> String {
            switch what {
            case .calls(let kind, .workload): kind.rawValue
            case .calls(let kind, let source): "\(source)_\(kind)"
            case .program(let program, let kind): Format.cell("\(kind) of \(program)")
            case .stage(let stage): stage.rawValue
            case .peers: "peerRoundTrip"
            case .scraped(let source): "metrics_\(source)"
            case .workloadQueue, .reading, .trip, .localCall, .status, .ownWrite, .ownRead, .confirmation: "\(what)"
            }
        }
        let step = LatencySeries.coarseStep.count(of: .seconds(1))
        var text = "time_ms,what,node,seconds,count,p50_us,p90_us,p99_us,p999_us,max_us,mean_us\n"
        for key in latency.series.keys.sorted(by: { (name($0.what), $0.node) < (name($1.what), $1.node) }) {
            let head = "\(name(key.what)),\(key.node == 0 ? "" : Format.cell(self.name(of: key.node)))"
            for slot in latency.series[key]?.coarse ?? [] {
                let times =
                    [0.5, 0.9, 0.99, 0.999].map(slot.histogram.upperBound) + [slot.maximum, slot.histogram.mean]
                let cells = times.map { $0.map { String($0.microseconds) } ?? "" }.joined(separator: ",")
                text += "\(slot.second.start.milliseconds),\(head),\(step),\(slot.histogram.total),\(cells)\n"
            }
        }
        return Array(text.utf8)
    }
}
