import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The messages between the nodes, each as a dot on its way and as a sentence.
extension ElectionsScreen {
    /// The rows of the panel. Heartbeats are last, except that in a held picture they come before the ended messages.
    var orderedTraffic: [Transit] {
        let all = state.scene.traffic
        var seen: Set<FrameMessage> = []
        let ended = all.filter { !$0.isOnTheWay && !($0.isRoutine && $0.fate == .arrived) }
            .filter { seen.insert($0.message).inserted }
        let urgent = all.filter { $0.isOnTheWay && !$0.isRoutine }
        let routine = all.filter { $0.isOnTheWay && $0.isRoutine }
        let (told, lostRoutine) = (ended.filter { !$0.isRoutine }, ended.filter(\.isRoutine))
        return urgent + (isHeld && moment == nil ? routine + told : told + routine) + lostRoutine
    }

    var selectedMessage: Transit? {
        state.traffic.indices.contains(state.messages.selection) ? state.traffic[state.messages.selection] : nil
    }

    func drawMessages(_ canvas: inout Canvas, _ rect: Rect) {
        let names = min(10, picture.nodes.map(\.name.cellWidth).max() ?? 2)
        let way = rect.columns >= 100 ? 16 : rect.columns >= 60 ? 9 : 4
        let columns: [Column<Transit>] = [
            Column("", names, rank: 0) { .tail(name(of: $0.message.from), .ink(.text)) },
            Column("", way, rank: 0) { .spans(Self.way(of: $0, width: way)) },
            Column("", names + 1, rank: 0) { .tail(name(of: $0.message.to), .ink(.text)) },
            Column("", 8, rank: 0, isFlexible: true) { transit in .fitted { Self.words(of: transit, width: $0) } },
        ]
        let count = state.traffic.count(where: \.isOnTheWay) + (moment == nil ? elections.time.now.omittedFlights : 0)
        let canDrop = moment == nil && timeMode != .normal && mode != .readOnly
        let keys = !canDrop ? "" : panel == .messages ? "`↑↓` select  `D` drop" : "`Tab` select  `D` drop"
        let empty =
            !picture.hasFrames
            ? "These nodes do not report their messages."
            : moment == nil && timeMode == .normal ? "Messages appear in slow motion: S starts it." : "No message."
        drawList(
            &canvas, rect, .messages,
            title: [Span("Messages", .title, .bold)], right: count > 0 ? [Span("\(count) on the way", .dim)] : [],
            keys: canDrop && rect.columns >= 44 ? Self.marked(keys) : [],
            Table(state.traffic, columns, empty: [.text(empty, .dim, keys: ["S"])]))
    }

    private static func way(of transit: Transit, width: Int) -> [Span] {
        func line(_ count: Int) -> Span { Span(String(repeating: "─", count: max(0, count)), .faint) }
        switch transit.fate {
        case .onTheWay(let percent):
            let behind = min(width - 2, (percent ?? 0) * (width - 1) / 100)
            let dot = Span("●", transit.isRoutine ? .dim : .accent, .bold)
            return [line(behind), dot, line(width - 2 - behind), Span("▸", .faint)]
        case .arrived: return [line(width - 1), Span("✓", .dim)]
        case .noLink: return [line(1), Span("✕", .warn)]
        case .dropped: return [line(width / 2), Span("✕", .warn)]
        }
    }

    private static func words(of transit: Transit, width: Int) -> [Span] {
        let fate =
            switch transit.fate {
            case .onTheWay, .arrived: ""
            case .noLink: " (no link)"
            case .dropped: " (lost)"
            }
        let texts = texts(of: transit.message)
        let text = texts.first { ($0 + fate).cellWidth <= width } ?? texts[texts.count - 1]
        return [Span(text, transit.isOnTheWay && !transit.isRoutine ? .text : .dim), Span(fate, .warn)]
    }

    /// The message in its sender's words, from the longest text to the shortest.
    private static func texts(of message: FrameMessage) -> [String] {
        let term = message.term
        switch message.kind {
        case .voteRequest(true, let last, _):
            return [
                "would you vote for me in term \(term)? My log ends at \(Format.count(last))",
                "would you vote for me in term \(term)?", "pre-vote?",
            ]
        case .voteRequest(false, let last, _):
            return [
                "vote for me in term \(term). My log ends at \(Format.count(last))", "vote for me in term \(term)",
                "vote for me",
            ]
        case .voteReply(true, nil): return ["yes, I would vote for you", "I would"]
        case .voteReply(false, nil): return ["you have my vote in term \(term)", "my vote"]
        case .voteReply(_, .logBehind?): return ["no: your log is behind mine", "no: short log"]
        case .voteReply(_, .alreadyVoted?): return ["no: I have already voted in term \(term)", "no: voted"]
        case .voteReply(_, .leaderIsFresh?):
            return ["no: my leader sent a heartbeat a moment ago", "no: I have a leader"]
        case .voteReply(_, .staleTerm?): return ["no: I am in term \(term) already", "no: old term"]
        case .voteReply(_, .notVoter?): return ["no: not a voter"]
        case .append(_, 0, let commit):
            return ["no new entry; committed up to \(Format.count(commit))", "no new entry"]
        case .append(let after, let count, _):
            let entries = PictureText.entries(after + 1...after + UInt64(max(1, count)))
            return ["store \(entries)", "store entries"]
        case .appendAccepted(let index): return ["my log equals yours up to \(Format.count(index))", "stored"]
        case .appendRejected(let index): return ["I do not have your entry \(Format.count(index))", "logs differ"]
        case .heartbeat: return ["heartbeat: I lead term \(term)", "heartbeat"]
        case .heartbeatReply: return ["heartbeat received", "received"]
        case .timeoutNow: return ["take over: start an election now", "take over"]
        case .forward(let count): return ["\(Format.plural(Int64(count), "write")) from my clients", "writes"]
        case .forwardReply: return ["answer to your clients' writes", "answer"]
        case .readRequest: return ["confirm a read of my clients", "read?"]
        case .readReply: return ["answer to your clients' read", "answer"]
        case .snapshotReply: return ["answer to your snapshot", "answer"]
        }
    }
}
