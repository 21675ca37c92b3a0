import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The diagram of Elections: each box has its node's vote and the end of its log, and a legend names the signs.
extension ClusterDiagram {
    /// The corners of a box, the blanks beside its caption, and the word before the cells.
    private static let logFrameColumns: Int = 9

    /// - Parameter open: the entry to mark in the log of a node.
    package mutating func showLogs(of picture: ClusterPicture, boxColumns: Int, open: (node: MemberID, index: UInt64)?)
    {
        func text(_ index: UInt64) -> String { index < 100_000 ? "\(index)" : "…" + "\(index)".suffix(4) }
        let digits: Int = text(picture.nodes.compactMap(\.logEnd).max() ?? 0).count
        let indexes: [UInt64] = picture.logIndexes(count: boxColumns - Self.logFrameColumns - digits, open: open?.index)
        for place in nodes.indices {
            guard let seen = picture[nodes[place].id] else { continue }
            nodes[place].showBallot(of: seen, in: picture)
            guard let end = seen.logEnd else { continue }
            var log = Log(length: indexes.count, lastIndex: text(end).leftPadded(digits))
            log.entries = indexes.filter { $0 <= end }.map { Self.entry($0, of: seen, leader: picture.leader) }
            if let open, open.node == seen.id { log.marked = indexes.firstIndex(of: open.index) }
            nodes[place].log = log
        }
    }

    private static func entry(_ index: UInt64, of node: ClusterPicture.Node, leader: ClusterPicture.Node?) -> Log.Entry
    {
        guard index > node.commit ?? 0 else { return .committed }
        guard let entry = node.entry(at: index), let leader, let frame = leader.frame, entry.term < frame.term else {
            return .open
        }
        let differs: Bool = index > frame.lastIndex || frame.term(at: index).map { $0 != entry.term } ?? false
        return differs ? .conflicting : .open
    }

    /// The signs that are drawn without a word, the most important first.
    /// - Parameter layout: its links may have room for the names of the messages.
    package func legend(for layout: DiagramLayout) -> [LegendEntry] {
        var all: [LegendEntry] = []
        let hasLabels: Bool = layout.paths.allSatisfy { $0.label.columns > 9 }
        let moving: [MessageKind] = messages.filter { $0.percent != nil }.map(\.kind)
        for kind in MessageKind.allCases where !hasLabels && moving.contains(kind) {
            let (sign, slot, labels) = kind.look
            if kind != .entries, let word = labels.first { all.append(LegendEntry(String(sign), slot, word)) }
        }
        let entries: [Log.Entry] = nodes.compactMap(\.log).flatMap(\.entries)
        if entries.contains(.conflicting) { all.append(LegendEntry("x", .warn, "not in the leader's log")) }
        if links.values.contains(where: { $0 != .open && !$0.isSlow }) {
            let names: [String] = nodes.filter(\.isOutside).map(\.name)
            all.append(LegendEntry("✕", .bad, names.isEmpty ? "cut" : "cut: no quorum for \(Format.list(names))"))
        }
        if !entries.isEmpty { all.append(LegendEntry("■", .follower, "committed")) }
        if nodes.contains(where: { $0.timer != nil }) || entries.contains(.open) {
            all += [LegendEntry("□", .series1, "not yet"), LegendEntry("━─", .follower, "election timer")]
            all.append(LegendEntry("•", .leader, "heartbeat"))
        }
        let programs: [Program] = zip(nodes, layout.programRows).flatMap { $1.isEmpty ? [] : $0.programs }
        if programs.contains(where: { $0.state == .waiting }) { all.insert(LegendEntry("~", .warn, "waits"), at: 0) }
        if programs.contains(where: \.leads) { all.append(LegendEntry("★", .leader, "has a lock")) }
        return all
    }
}

extension ClusterDiagram.Link {
    fileprivate var isSlow: Bool { if case .slow = self { true } else { false } }
}

extension ClusterDiagram.Node {
    fileprivate mutating func showBallot(of seen: ClusterPicture.Node, in picture: ClusterPicture) {
        // The logs show the lag, at the picture's own instant.
        lag = nil
        figures = figures.filter { ["timer", "committed"].contains($0.title) }
        if figures.isEmpty, isRunning, let commit = seen.commit {
            figures = [ClusterDiagram.Figure(title: "committed", value: Span(Format.count(commit), .text))]
        }
        guard let own = seen.term, isRunning else { return }
        let candidate: String? = seen.vote.flatMap { picture[$0]?.name }
        term = state == .leader ? own : nil
        choice = seen.vote == id ? nil : candidate
        if seen.frame?.role == .leader, state != .leader {
            ballot = ["term \(own), thinks it leads", "thinks it leads"]
        } else if state == .leader, seen.frame != nil {
            let voters: [String] = picture.nodes.filter { $0.term == own && $0.vote == id }.map(\.name)
            ballot = ["votes: " + voters.joined(separator: " "), "has \(Format.plural(Int64(voters.count), "vote"))"]
        } else if state != .leader, let candidate {
            ballot = ["term \(own), voted for \(candidate)", "term \(own), voted \(candidate)", "voted \(candidate)"]
        }
        if state != .leader { ballot.append("term \(own)") }
    }
}
