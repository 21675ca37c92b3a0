import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Steps for a person on another machine: sentences, and commands to copy.
struct Guide: Overlay {
    let isPage = true
    enum Part: Hashable, Sendable {
        case heading(String)
        case text(String)
        case command(String)
    }

    let title: String
    let parts: [Part]
    private var scroll = 0

    init(_ title: String, _ parts: [Part]) {
        self.title = title
        self.parts = parts
    }

    var commands: [String] { parts.compactMap { if case .command(let line) = $0 { line } else { nil } } }

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        switch key.code {
        case .escape, .enter, .character("q"): return false
        case .character("y"):
            model.send(.copy(commands.joined(separator: "\n"), named: Format.plural(Int64(commands.count), "line")))
        case .down, .character("j"): scroll += 1
        case .up, .character("k"): scroll -= 1
        case .pageDown, .character(" "): scroll += 8
        case .pageUp: scroll -= 8
        default: break
        }
        scroll = min(max(0, scroll), max(0, lines(width: Guide.width(model.size) - 6).count - 4))
        return true
    }

    private static func width(_ size: Size) -> Int { min(size.columns - 4, 112) }

    private func lines(width: Int) -> [[Span]] {
        parts.flatMap { part -> [[Span]] in
            switch part {
            case .heading(let text): [[], [Span(text, .accent, .bold)]]
            case .text(let text): Format.wrapped(text, width).map { [Span($0, .text)] }
            case .command(let line): Format.wrapped(line, width - 2).map { [Span("  " + $0, .accent)] }
            }
        }
    }

    func draw(_ canvas: inout Canvas, _ model: Model) {
        let width = Guide.width(model.size)
        var lines = lines(width: width - 6)
        if lines.first?.isEmpty == true { lines.removeFirst() }
        let right = commands.isEmpty ? "Esc" : commands.count == 1 ? "y copies the line · Esc" : "y copies the lines · Esc"
        let inside = model.overlayBox(&canvas, columns: width, rows: lines.count + 4, title: title, right: .hints(right))
        let top = min(scroll, max(0, lines.count - max(1, inside.rows - 2)))
        for (index, line) in lines.dropFirst(top).prefix(max(0, inside.rows - 2)).enumerated() {
            canvas.put(line, inside.column + 2, inside.row + 1 + index, width: inside.columns - 3)
        }
        let more = lines.count - top - max(0, inside.rows - 2)
        guard more > 0 else { return }
        let mark = Span("▼ \(more) more ", .dim).with(.key(KeyPress(.pageDown)))
        canvas.put([mark], inside.endColumn - 1 - mark.text.cellWidth, inside.endRow, width: inside.columns)
    }
}

extension Guide {
    init(starting new: NewMember, in cluster: ClusterState) {
        let line: Part = .command(ClusterLines(cluster: cluster).start(new))
        var parts: [Part]
        if cluster.kind == .playground {
            parts = [.text("Run this in an empty directory, with the playground's --etcd-flags if it has any:"), line]
            if cluster.tls != nil { parts.append(.text("Put its certificates in place of the names in capitals.")) }
        } else {
            parts = [
                .text(
                    "Keep the unit or manifest of \(new.name), so that TLS, authentication and limits stay as they "
                        + "are. Stop it if it runs, move its old data directory away, and change only these flags:"),
                line,
                .text("If they are variables or entries of a file there, change those."),
                .text(
                    "On a new machine, copy another member's unit. Give it its own certificates, and its own address "
                        + "in --listen-peer-urls, --listen-client-urls and --advertise-client-urls."),
                .text(#"If it answers logins with "invalid auth token", as etcd 3.5.1 can, restart it once."#),
            ]
        }
        if new.isLearner { parts.append(.text("It gets the data as a learner, and votes once it is promoted.")) }
        self.init("Start \(new.name)", parts)
    }

    static let quorumTitle = "Recover the quorum"

    /// The voter with most of the log, of those that answer.
    static func survivor(of cluster: ClusterState, _ verdict: ClusterVerdict) -> MemberState? {
        let answering = cluster.members.filter { $0.role != .learner && verdict[$0.id]?.isReached == true }
        return answering.max { ($0.applied ?? 0, $1.id) < ($1.applied ?? 0, $0.id) }
    }

    init(withoutQuorum cluster: ClusterState, _ verdict: ClusterVerdict, _ sentence: String) {
        let lines = ClusterLines(cluster: cluster)
        let advice = Advice(cluster, verdict, isOnPage: true)
        var parts: [Part] = [.text(sentence)]
        guard !verdict.isOneSided else {
            let reason = "A new cluster beside one that still works would split the data, so no such step is shown yet."
            self.init("Look from the other side", parts + [.text(advice.secondView), .text(reason)])
            return
        }
        let away = advice.members.filter { $0.isVoter && (!$0.works || $0.repair != nil) }
        let steps = [advice.text(for: away), advice.needsRecovery ? "" : "If enough members return, nothing is lost."]
        let heading = !away.isEmpty && away.allSatisfy(\.canBeStarted) ? "Start them again" : "Bring them back"
        parts += [.heading("1  \(heading)"), .text(steps.filter { !$0.isEmpty }.joined(separator: " "))]
        let survivor = Guide.survivor(of: cluster, verdict)
        // Members that were probed only from another node may work, and those that fail a handshake run.
        let isHidden = survivor == nil && away.contains(where: \.isSeenOnlyFromPeers) && cluster.survey?.failures.isEmpty == true
        if isHidden || away.contains(where: \.failsHandshake) {
            self.init(Guide.quorumTitle, parts)
            return
        }
        let waiting = advice.members.filter { $0.isVoter && $0.state == .noLeader }
        guard let name = survivor?.name ?? (waiting.count == 1 ? waiting[0].name : nil) else {
            let known = cluster.survey?.members.first { $0.dataDirectory != nil }?.name
            parts += [
                .heading("2  From a snapshot"),
                .text("No member answers. Use a backup, or make a snapshot from a stopped member's data directory:"),
                .command(advice.rescue(of: known)),
            ]
            self.init(Guide.quorumTitle, parts + Guide.restoring(lines))
            return
        }
        let warning =
            "Only if the others are lost: writes that \(name) does not have are lost too, "
            + "and the others must never start again on their old data."
        parts.append(.heading("2  Continue with \(name) alone"))
        if case let silent = away.filter({ !$0.hasEnded && !$0.needsRepair && $0.name != name }), !silent.isEmpty {
            let names = Format.list(silent.map(\.name))
            parts.append(.text("\(names) may be unreachable but still running. Check the machines first."))
        }
        parts += [
            .text(warning),
            .text("Without a quorum, only its files have its last writes. Stop \(name), and save them on its machine:"),
            .command(advice.rescue(of: name)),
        ]
        parts += [
            .text("Start it once with its usual flags and --force-new-cluster. It leads a cluster of one then."),
            .text("Start it again without that flag, and add the others here (A) with empty data directories."),
            .heading("3  Build a new cluster from the snapshot"),
        ]
        self.init(Guide.quorumTitle, parts + Guide.restoring(lines))
    }

    init(reuniting cluster: ClusterState, _ sentence: String) {
        let lines = ClusterLines(cluster: cluster)
        var parts: [Part] = [
            .text(sentence), .heading("1  Choose the data"),
            .text("Stop the clients. Each cluster may have writes that the others lack, and only one can be kept."),
            .text("Save a snapshot of each, and take the one with the right data as backup.db. For this one:"),
        ]
        parts += cluster.members.first(where: \.isUp).flatMap(lines.snapshot).map { [.command($0)] } ?? []
        self.init("Restore one cluster", parts + [.heading("2  Restore it on every member")] + Guide.restoring(lines))
    }

    private static func restoring(_ lines: ClusterLines) -> [Part] {
        var parts: [Part] = [
            .text("All changes of keys and users after the snapshot are lost, and learners must be added again."),
            .text("Stop all members. Copy the snapshot to each machine, and run its command there as etcd's user:"),
        ]
        if lines.cluster.survey?.members.contains(where: \.isPod) == true {
            parts.insert(.text("A static pod stops while its manifest is moved out of kubelet's folder."), at: 1)
        }
        parts += lines.restores.map { Part.command($0) }
        if lines.knowsFounders, lines.usesSurvey {
            parts.append(.text("These members come from the nodes' settings, which may lack one that joined later."))
        }
        if !lines.knowsFounders {
            parts += [
                .text("The cluster has not listed its members. Take NAME and PEER_URL from each member's flags."),
                .text("MEMBERS is NAME=PEER_URL of every member that will run, separated by commas."),
            ]
        }
        parts += [
            .text("Move each old data directory away, and the restored one to its path: a pod sees only its volumes."),
            .text("Then start each member with its usual flags."),
            .text("The raised revision makes clients such as Kubernetes read all keys again."),
        ]
        if !lines.isOwn { parts.append(.text("If --bump-revision is unknown, use etcd's newest patch release.")) }
        return parts
    }

    init(upgrading cluster: ClusterState) {
        let newest = cluster.members.compactMap(cluster.programVersion).max { Release($0) < Release($1) } ?? ""
        let behind = cluster.members.filter { cluster.programVersion(of: $0) ?? newest != newest }
        let leader = cluster.leader
        let order = behind.filter { $0.id != leader?.id } + behind.filter { $0.id == leader?.id }
        var parts: [Part] = [
            .text("The cluster works as its oldest member does, until all run the same release. One minor version at a time."),
            .text("Left to do, in this order: \(order.map(\.name).joined(separator: ", ")). For each: stop it, start \(newest) on its data, wait until it is not behind."),
        ]
        parts += MinorRelease.advice(from: behind.compactMap(cluster.programVersion), to: newest).map { .text($0) }
        if let leader, behind.contains(where: { $0.id == leader.id }) {
            parts.append(.text("\(leader.name) leads: transfer leadership first (L), so that clients notice nothing."))
        }
        parts.append(.text("Save a snapshot first (b). While one member runs the old release, the others may return to it."))
        self.init("Finish the upgrade to \(newest)", parts)
    }
}
