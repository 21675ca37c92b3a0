import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// A form of `FaultGrammar` that the menu completes word by word, so that Tab and Enter lead through it.
struct FaultPhrase: Sendable {
    enum Place: Sendable {
        case node
        /// A node, or `all`.
        case nodeOrAll
        case program
        case word(String)
        /// The texts that are offered show the form of the figure.
        case figure([String])
        /// The rest of the line.
        case groups
    }

    var head: String
    var places: [Place]
    var detail: String

    init(_ head: String, _ places: [Place], _ detail: String) {
        self.head = head
        self.places = places
        self.detail = detail
    }

    private static let delays = Place.figure(["40ms", "200ms"])
    private static let disk = Place.word("disk")
    private static let clock = Place.word("clock")
    private static let client = Place.word("client")

    static let all: [FaultPhrase] = [
        FaultPhrase("kill", [.node], "Kill the node without warning, as SIGKILL does."),
        FaultPhrase("stop", [.node], "Stop the node gracefully. A leader hands over first."),
        FaultPhrase("pause", [.node], "Pause the node, as SIGSTOP does."),
        FaultPhrase("tear", [.node], "Kill the node, and leave its last log record half written."),
        FaultPhrase("isolate", [.node], "Cut the node off from its peers."),
        FaultPhrase("cut", [.node, .node], "Drop all messages from the first node to the second."),
        FaultPhrase("partition", [.groups], "Split the nodes into groups, separated by |."),
        FaultPhrase("delay", [.nodeOrAll, .nodeOrAll, delays], "Delay messages from the first node to the second."),
        FaultPhrase("lose", [.nodeOrAll, .nodeOrAll, .figure(["5%", "50%"])], "Drop a share of a link's messages."),
        FaultPhrase("slow", [disk, .node, .figure(["20ms", "200ms"])], "Make each fsync take this much longer."),
        FaultPhrase("stuck", [disk, .node], "Make the node's fsync hang."),
        FaultPhrase("full", [disk, .node], "Make the node's disk writes fail with ENOSPC."),
        FaultPhrase("broken", [disk, .node], "Make the node's disk writes fail with EIO."),
        FaultPhrase("jump", [clock, .node, .figure(["+5s", "-30s"])], "Move the node's clock once."),
        FaultPhrase("drift", [clock, .node, .figure(["100ppm", "-500ppm"])], "Make the node's clock run fast or slow."),
        FaultPhrase("cut", [client, .program], "Cut a program off from all nodes."),
        FaultPhrase("delay", [client, .program, delays], "Delay a program's calls."),
        FaultPhrase("reset", [client, .program], "Reset a program's connections."),
        FaultPhrase("lose", [.word("answer"), .program], "Drop the response to a program's next write."),
        FaultPhrase("pause", [client, .program], "Pause a program, as SIGSTOP does."),
        FaultPhrase("compact", [.word("history")], "Compact all history. Watches that are behind fail."),
        FaultPhrase("expire", [.word("leases")], "End all leases, and delete their keys."),
        FaultPhrase("expire", [.word("tokens")], "End all auth tokens, so that programs must log in again."),
        FaultPhrase("fill", [.word("quota")], "Fill the database, so that writes fail with NOSPACE."),
        FaultPhrase("steal", [.word("lock"), .figure([])], "Take the lock of this name from its holder."),
        FaultPhrase("save", [.word("snapshot")], "Keep the playground's data, for restore snapshot."),
        FaultPhrase("restore", [.word("snapshot")], "Return to the data and revision of save snapshot."),
        FaultPhrase("reset", [.word("data")], "Return to the keys that the playground started with."),
    ]
}

extension Model {
    private static let sharedHeads = ["restart", "lead", "reset", "compact", "save", "restore"]

    private var faultScene: FaultScene {
        let members = cluster.members
        var scene = FaultScene(
            nodes: members.map(\.id), running: Set(members.filter(\.isUp).map(\.id)),
            down: Set(members.filter { condition(of: $0) == .down }.map(\.id)), leader: cluster.leader?.id)
        scene.picked = Dictionary(members.map { ($0.name, [$0.id]) }) { first, _ in first }
        return scene
    }

    private func choices(for place: FaultPhrase.Place) -> [String] {
        let nodes = cluster.members.map(\.name) + ["leader", "follower"]
        return switch place {
        case .node: nodes
        case .nodeOrAll: nodes + ["all"]
        case .program: Set(clients.userPrograms.map(\.report.identity.word)).sorted() + ["all"]
        case .word(let word): [word]
        case .figure(let examples): examples
        case .groups: []
        }
    }

    /// Items for a phrase that is being typed: the phrase if it is complete, or else its continuations, or else its
    /// mistake. Empty if `text` is not a phrase.
    package func phraseItems(_ text: String) -> [MenuItem] {
        let words = text.split(separator: " ").map(String.init)
        guard cluster.kind == .playground, text.contains(" "), let head = words.first else { return [] }
        if head == "scenario" { return scenarioItems(words.dropFirst().joined(separator: " ")) }
        guard FaultGrammar.heads.contains(head), words.count < 2 || !"scenario".hasPrefix(words[1]) || head != "stop"
        else { return [] }
        let offers =
            head == "heal"
            ? healItems(words.dropFirst().joined(separator: " "))
            : FaultPhrase.all.filter { $0.head == head }.flatMap { continuations(of: $0, text) }
        do {
            let names = Set(cluster.members.map(\.name))
            let order = try FaultGrammar.order(text, nodeCount: cluster.members.count, names: names)
            return head == "heal" && !offers.isEmpty ? offers : try items(for: order, text.trimmed)
        } catch {
            // An offer that only repeats the text would hide its mistake.
            let others = offers.filter { $0.completion != text }
            // The menu has items of its own for each node, and for other things that begin with these words.
            guard others.isEmpty, words.count > 1, !Self.sharedHeads.contains(head) else { return offers }
            return [MenuItem(title: text.trimmed, detail: "", completion: text.trimmed, obstacle: "\(error)")]
        }
    }

    /// The words that can follow in this form, or that complete the last word.
    private func continuations(of phrase: FaultPhrase, _ text: String) -> [MenuItem] {
        var words = text.split(separator: " ").map(String.init)
        let typed = text.last == " " || words.count == 1 ? "" : words.removeLast()
        let index = words.count - 1
        guard index < phrase.places.count,
            zip(phrase.places, words.dropFirst()).allSatisfy({ choices(for: $0).contains($1) })
        else { return [] }
        if case .groups = phrase.places[index], typed.isEmpty {
            let names = cluster.members.map(\.name)
            return names.map { first in
                let line = "\(phrase.head) \(first) | \(names.filter { $0 != first }.joined(separator: " "))"
                return MenuItem(title: line, detail: phrase.detail, key: "B", completion: line)
            }
        }
        let hasMore = index + 1 < phrase.places.count
        return choices(for: phrase.places[index]).filter { $0.hasPrefix(typed) }.map { word in
            let line = (words + [word]).joined(separator: " ")
            return MenuItem(
                title: line, detail: phrase.detail, completion: hasMore ? line + " " : line)
        }
    }

    /// A complete phrase with its effect. Empty: the menu's items of the nodes have it.
    private func items(for order: FaultOrder, _ text: String) throws(FaultMistake) -> [MenuItem] {
        var item = MenuItem(title: text, detail: "", completion: text)
        item.changes = true
        switch order {
        case .add(let pattern, let milliseconds):
            let list = try faultScene.faults(pattern)
            let lifetime = milliseconds.map { " for \(Format.period(milliseconds: $0))" } ?? ""
            item.detail = "result: " + list.map(faultLine).joined(separator: ", ") + lifetime
            item.obstacle = obstacle(to: list)
            item.run = { $0.add(list, milliseconds: milliseconds) }
            if case .client(let word, _) = pattern, let rule = list[0].clientFault, programs(under: rule).isEmpty {
                item.detail = ClientText.noMatch(for: word, among: clients.userPrograms.map(\.report))
            }
            if case .data(let fault) = pattern, let loss = Self.loss(by: fault) {
                item.run = {
                    $0.overlay = Confirmation("\(text)?", [[Span(loss, .text)]]) { $0.add(list, milliseconds: nil) }
                }
            }
            item.key = FaultAct.allCases.first { $0.kinds.contains(pattern.kind) }.map { String($0.key) } ?? ""
        case .heal(let healing):
            let last = faults.suffix(1).map(\.fault)
            let list = faults.filter { healing.includes($0.fault, number: $0.id, last: last) }.map(\.fault)
            item.detail = list.map(faultLine).joined(separator: ", ")
            item.obstacle = list.isEmpty ? "no such fault is on" : readOnlyReason
            item.run = { model in for fault in list { model.heal(fault) } }
        case .restart(.picked), .lead(.picked): return []
        case .restart(let selector), .lead(let selector):
            let verb: Verb = order == .restart(selector) ? .restart : .lead
            let nodes = try faultScene.nodes(selector)
            guard nodes.count == 1, let index = cluster.members.firstIndex(where: { $0.id == nodes[0] }) else {
                throw FaultMistake("the menu takes one node here")
            }
            item.detail = cluster.members[index].name
            item.obstacle = readOnlyReason ?? nodeObstacle(to: verb, cluster.members[index])
            item.run = { model in
                model.console.member = index
                if model.enter(.overview) { model.performOnNode(verb) }
            }
        }
        return [item]
    }

    /// nil: the fault destroys no data.
    private static func loss(by fault: DataFault) -> String? {
        switch fault {
        case .reset: "All changes since the playground's start are lost."
        case .restore: "All changes since the snapshot are lost."
        case .compaction: "All earlier revisions are lost."
        case .leaseExpiry: "The keys of these leases are deleted."
        case .tokenExpiry, .fullQuota, .stolenLock, .snapshot: nil
        }
    }

    private func healItems(_ typed: String) -> [MenuItem] {
        let off = nodeObstacle(to: .healAll, nil)
        var items = [MenuItem(title: "heal all", detail: faults.isEmpty ? "end every fault, restart down nodes" : "\(Format.plural(Int64(faults.count), "fault")) on", key: "H", completion: "heal all", obstacle: off, changes: true) { $0.healAll() }]
        items += faults.map { fault in
            MenuItem(title: "heal #\(fault.id)", detail: faultLine(fault.fault), key: "D", completion: "heal #\(fault.id)", obstacle: mode == .readOnly ? "read-only" : nil, changes: true) { $0.heal(fault.fault) }
        }
        return items.filter { typed.isEmpty || $0.title.hasPrefix("heal \(typed)") }
            .map { $0.guessed(from: "heal " + (typed.isEmpty ? "all" : typed)) }
    }

    private func scenarioItems(_ typed: String) -> [MenuItem] {
        let found = scenarios.map { scenario in
            MenuItem(title: "scenario \(scenario.name)", detail: scenario.title, key: "R", completion: "scenario \(scenario.name)",
                        obstacle: mode == .readOnly ? "read-only" : runningScenario.map { "\($0.name) runs: stop it first" } ?? scenario.obstacle, changes: true) { $0.run(scenario: scenario.name) }
        }
        return found.filter { Fuzzy.score("scenario \(typed)", $0.title) != nil }
            .map { $0.guessed(from: "scenario \(typed)") }.sorted { !$0.isGuess && $1.isGuess }
    }

    /// Heads of phrases, for the menu while the text matches no phrase.
    package var faultItems: [MenuItem] {
        guard cluster.kind == .playground else { return [] }
        let isOff = mode == .readOnly
        var items: [MenuItem] = []
        for phrase in FaultPhrase.all {
            // The catalogue has rows for these.
            if ["kill", "stop", "pause", "isolate", "tear"].contains(phrase.head), phrase.places.count == 1 { continue }
            let words = phrase.places.map { place in
                switch place {
                case .node: "NODE"
                case .nodeOrAll: "NODE"
                case .program: "PROGRAM"
                case .word(let word): word
                case .figure(let examples): examples.first ?? "KEY"
                case .groups: "A | B"
                }
            }
            let isWord = if case .word? = phrase.places.first { true } else { false }
            items.append(MenuItem(title: ([phrase.head] + words).joined(separator: " "), detail: phrase.detail, completion: phrase.head + (isWord ? " \(words[0]) " : " "),
                                     obstacle: isOff ? "read-only" : nil))
        }
        items += healItems("#") + scenarioItems("")
        if let running = runningScenario { items.append(MenuItem(title: "stop scenario", detail: "\(running.title), step \(running.step) of \(running.steps)", key: "D", completion: "stop scenario", obstacle: isOff ? "read-only" : nil, changes: true) { $0.stopScenario() }) }
        return items
    }
}

extension MenuItem {
    fileprivate func guessed(from text: String) -> MenuItem {
        var item = self
        item.isGuess = text != title
        return item
    }
}
