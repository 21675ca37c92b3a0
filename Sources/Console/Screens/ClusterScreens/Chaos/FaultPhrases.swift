import Algorithms
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The menu's rows for the phrases of `FaultGrammar`. Tab and Enter lead through a phrase word by word.
extension Model {
    private static let sharedHeads = ["restart", "lead", "reset", "compact", "save", "restore", "add", "remove"]

    var faultScene: FaultScene {
        let members = cluster.members
        var scene = FaultScene(
            nodes: members.map(\.id), running: Set(members.filter(\.isUp).map(\.id)),
            down: Set(members.filter { condition(of: $0) == .down }.map(\.id)), leader: cluster.leader?.id)
        scene.picked = Dictionary(members.map { ($0.name, [$0.id]) }) { first, _ in first }
        return scene
    }

    private func choices(for expectation: FaultGrammar.Expectation) -> [String] {
        let names = cluster.members.map(\.name)
        return switch expectation {
        case .node: names + ["leader", "follower"]
        case .linkEnd: choices(for: .node) + ["all"]
        case .program: Set(clients.userPrograms.map(\.report.identity.word)).sorted() + ["all"]
        case .word(let word): [word]
        case .groups: names.map { first in "\(first) | " + names.filter { $0 != first }.joined(separator: " ") }
        }
    }

    private var memberNames: Set<String> { Set(cluster.members.map(\.name)) }

    private func order(_ text: String) throws(FaultMistake) -> FaultOrder {
        try FaultGrammar.exactOrder(text, nodeCount: cluster.members.count, names: memberNames)
    }

    /// Whether the text describes a fault, even one that cannot be injected now.
    package func isFault(_ text: String) -> Bool {
        (try? FaultGrammar.order(text, nodeCount: cluster.members.count, names: memberNames)) != nil
    }

    /// Writes `node 2` as `n2`. Other texts stay as they are.
    package func withNodeNames(_ text: String) -> String {
        guard let words = PlainWords(text, nodeCount: cluster.members.count, names: memberNames) else { return text }
        let typed = text.split(separator: " ")
        return words.namedNodes.allSatisfy { typed.contains($0[...]) } ? text : words.text
    }

    /// The items of the phrase that plain English translates to. One is a guess if it has a word that was not typed.
    package func translatedItems(_ text: String) -> [MenuItem] {
        let phrase = FaultGrammar.phrase(for: text, nodeCount: cluster.members.count, names: memberNames) ?? text
        var items = phraseItems(phrase)
        // The last word is complete, so the next one is offered.
        if items.first?.run == nil, items.first?.detail.isEmpty != false || phrase != text {
            let next = phraseItems(phrase + " ").filter { !$0.detail.isEmpty && $0.run == nil }
            if !next.isEmpty { items = next }
        }
        let known = memberNames.union(text.lowercased().split(separator: " ").map(String.init))
        let isGuess = phrase.split(separator: " ").contains {
            $0.first?.isLetter == true && !known.contains(String($0))
        }
        for place in items.indices where isGuess { items[place].isGuess = true }
        return items
    }

    /// Items for a phrase that is being typed: the phrase if it is complete, or else its continuations, or else its
    /// mistake. Empty if `text` is not a phrase.
    package func phraseItems(_ text: String) -> [MenuItem] {
        let words = text.split(separator: " ").map(String.init)
        guard cluster.kind == .playground, text.contains(" "), let head = words.first else { return [] }
        if head == "scenario" { return scenarioItems(words.dropFirst().joined(separator: " ")) }
        guard FaultGrammar.heads.contains(head), words.count < 2 || !"scenario".hasPrefix(words[1]) || head != "stop"
        else { return [] }
        let offers = head == "heal" ? healItems(words.dropFirst().joined(separator: " ")) : continuations(of: text)
        do {
            let order = try order(text)
            if head == "heal", !offers.isEmpty { return offers }
            return [try item(for: order, text.trimmed)]
        } catch {
            // An offer that only repeats the text would hide its mistake.
            let others = offers.filter { $0.completion != text }
            // The menu has items of its own for each node, and for other things that begin with these words.
            guard others.isEmpty, words.count > 1, !Self.sharedHeads.contains(head) else { return offers }
            return [MenuItem(title: text.trimmed, detail: "", completion: text.trimmed, obstacle: "\(error)")]
        }
    }

    /// The words that can follow, or that complete the last word. Names come before keywords.
    private func continuations(of text: String) -> [MenuItem] {
        var words = text.split(separator: " ").map(String.init)
        let typed = text.last == " " || words.count == 1 ? "" : words.removeLast()
        // The menu has rows of its own for each node.
        guard !["restart", "lead"].contains(words[0]) else { return [] }
        let start = words.joined(separator: " ")
        let expected = FaultGrammar.expectations(after: start, nodeCount: cluster.members.count, names: memberNames)
        func isWord(_ each: FaultGrammar.Expectation) -> Bool { if case .word = each { true } else { false } }
        let ordered = expected.filter { !isWord($0) } + expected.filter(isWord)
        return ordered.flatMap(choices(for:)).uniqued().filter { $0.hasPrefix(typed) }.map { word in
            let line = start + " " + word
            let isComplete = (try? order(line)) != nil
            let detail = FaultUsage.of(words + [word])?.explanation ?? "Continue this phrase."
            return MenuItem(title: line, detail: detail, completion: isComplete ? line : line + " ")
        }
    }

    /// A complete phrase with its effect.
    private func item(for order: FaultOrder, _ text: String) throws(FaultMistake) -> MenuItem {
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
            item.key = pattern.kind == .isolate ? "X" : pattern.kind.act.map { String($0.key) } ?? ""
        case .heal(let healing):
            let last = faults.suffix(1).map(\.fault)
            let list = faults.filter { healing.includes($0.fault, number: $0.id, last: last) }.map(\.fault)
            item.detail = list.map(faultLine).joined(separator: ", ")
            item.obstacle = list.isEmpty ? "no such fault is on" : readOnlyObstacle
            item.run = { model in for fault in list { model.heal(fault) } }
        case .restart(let selector), .lead(let selector):
            let verb: Verb = order == .restart(selector) ? .restart : .lead
            let nodes = try faultScene.nodes(selector)
            let members = cluster.members.filter { nodes.contains($0.id) }
            guard let member = members.first, members.count == 1 || verb == .restart else {
                throw FaultMistake("only one node can lead")
            }
            let names = members.map(\.name).joined(separator: ", ")
            item.detail =
                verb == .lead ? "Transfer leadership to \(names)." : "Stop \(names) if running, and start again."
            item.key = verb == .lead ? "L" : "R"
            item.obstacle =
                readOnlyObstacle ?? (verb == .lead ? obstacle(toMakingLeader: member) : obstacle(toRestarting: member))
            item.isGuess = members.count > 1
            item.run = { model in
                guard members.count == 1 else { return members.forEach { model.restart($0) } }
                if model.enter(.overview) { model.perform(verb, on: member) }
            }
        case .members(let order): try describe(order, in: &item)
        }
        return item
    }

    /// The Members view asks the same questions as for its keys, and shows the steps.
    private func describe(_ order: MemberOrder, in item: inout MenuItem) throws(FaultMistake) {
        item.obstacle = readOnlyObstacle ?? MembersScreen.seen(in: self).busyObstacle
        switch order {
        case .add(let wanted):
            item.key = "A"
            item.detail = "Start a new node, and make it a voter."
            do {
                guard ownsNodes else { throw FaultMistake("another process runs these nodes: use quarterdeck fault") }
                let names = try MemberOrder.newNames(wanted, besides: cluster.members.map(\.name))
                item.detail = "Start \(names.joined(separator: ", ")), and promote after the catch-up."
                item.run = { model in
                    if model.enter(.members) { MembersScreen.act(in: &model) { $0.askToAdd(nodes: names) } }
                }
            } catch {
                item.obstacle = Obstacle("\(error)")
                item.run = { _ in }
            }
        case .remove(let selector):
            let members = try faultScene.leaving(selector).compactMap { id in cluster.members.first { $0.id == id } }
            item.key = "D"
            item.detail = "Remove \(members.map(\.name).joined(separator: ", ")) from the cluster permanently."
            item.run = { model in
                if model.enter(.members) { MembersScreen.act(in: &model) { $0.askRemoval(of: members) } }
            }
        }
    }

    /// nil: the fault destroys no data.
    private static func loss(by fault: DataFault) -> String? {
        switch fault {
        case .reset: "All changes since the start, or since save data, are lost."
        case .resetPoint: "After this, reset data cannot return to the earlier keys."
        case .restore: "All changes since the snapshot are lost."
        case .compaction: "All earlier revisions are lost."
        case .leaseExpiry: "The keys of these leases are deleted."
        case .tokenExpiry, .fullQuota, .stolenLock, .snapshot: nil
        }
    }

    private func healItems(_ typed: String) -> [MenuItem] {
        var items = [MenuItem(title: "heal all", detail: faults.isEmpty ? "end every fault, restart down nodes" : "\(Format.plural(Int64(faults.count), "fault")) on", key: "H", completion: "heal all", obstacle: healObstacle, changes: true) { $0.healAll() }]
        items += faults.map { fault in
            MenuItem(title: "heal #\(fault.id)", detail: faultLine(fault.fault), key: "D", completion: "heal #\(fault.id)", obstacle: readOnlyObstacle, changes: true) { $0.heal(fault.fault) }
        }
        return items.filter { typed.isEmpty || $0.title.hasPrefix("heal \(typed)") }
            .map { $0.guessed(from: "heal " + (typed.isEmpty ? "all" : typed)) }
    }

    private func scenarioItems(_ typed: String) -> [MenuItem] {
        let found = scenarios.map { scenario in
            MenuItem(title: "scenario \(scenario.name)", detail: scenario.title, completion: "scenario \(scenario.name)",
                        obstacle: readOnlyObstacle ?? (runningScenario.map { "\($0.name) runs: stop it first" } ?? scenario.obstacle).map { Obstacle($0) }, changes: true) { $0.run(scenario: scenario.name) }
        }
        func hasTypedLettersInOrder(_ item: MenuItem) -> Bool {
            var rest = item.title.lowercased().makeIterator()
            return "scenario \(typed)".lowercased().allSatisfy { letter in
                while let next = rest.next() { if next == letter { return true } }
                return false
            }
        }
        return found.filter(hasTypedLettersInOrder)
            .map { $0.guessed(from: "scenario \(typed)") }.sorted { !$0.isGuess && $1.isGuess }
    }

    /// Heads of phrases, for the menu while the text matches no phrase.
    package var faultItems: [MenuItem] {
        guard cluster.kind == .playground else { return [] }
        // The catalogue has rows for the faults that need only a node.
        var items = FaultUsage.all.filter { $0.text != $0.keywords[0] + " NODE" }.map { usage in
            MenuItem(
                title: usage.text, detail: usage.explanation, completion: usage.keywords.joined(separator: " ") + " ",
                obstacle: readOnlyObstacle, changes: true)
        }
        items += healItems("#") + scenarioItems("")
        if let running = runningScenario { items.append(MenuItem(title: "stop scenario", detail: "\(running.title), step \(running.step) of \(running.steps)", key: "D", completion: "stop scenario", obstacle: readOnlyObstacle, changes: true) { $0.stopScenario() }) }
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
